package checkreport

import (
	"fmt"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// maxTableIntervals is the maximum number of intervals in the table of a soak test.
const maxTableIntervals = 30

// timelineColumns are the latencies that a soak test shows over time. A quantile of 1 is the maximum.
var timelineColumns = []struct {
	title    string
	metric   metrics.Metric
	quantile float64
}{
	{"fsync p50", metrics.Fsync, .5},
	{"fsync p99", metrics.Fsync, .99},
	{"block write p99", metrics.BlockWrite, .99},
	{"block write max", metrics.BlockWrite, 1},
}

// clockTime returns the time of day in UTC at some seconds into a run.
func clockTime(run *results.Run, seconds float64) string {
	return page.Clock(run.Started.Add(units.FromSeconds(seconds)).UTC())
}

// timelinePart returns a row per interval of a soak test, and one for the whole run.
func (r Builder) timelinePart() page.Part {
	if !r.Run.Profile.Soak || len(r.Run.Rounds) == 0 {
		return page.Part{}
	}
	p := page.Part{Title: "Results over time", Columns: []string{"start (UTC)"}}
	for _, c := range timelineColumns {
		p.Columns = append(p.Columns, "#"+c.title)
	}
	p.Columns = append(p.Columns, "#stalled")
	addRow := func(name string, rounds measure.Rounds) {
		row := []string{name}
		for _, c := range timelineColumns {
			seconds, atLeast := rounds.Readings(c.metric).Merged().QuantileOfAll(c.quantile)
			cell := prose.FormatValue(seconds, units.Seconds)
			if atLeast {
				cell = "> " + cell
			}
			row = append(row, cell)
		}
		var stalled string
		if fraction := evaluate.StalledFraction(rounds); fraction > 0 {
			stalled = fmt.Sprintf("%.2g%%", 100*fraction)
		}
		p.Rows = append(p.Rows, append(row, stalled))
	}
	for _, interval := range evaluate.Timeline(r.Run, maxTableIntervals) {
		addRow(clockTime(r.Run, interval.At), interval.Rounds)
	}
	addRow("overall", r.Run.Rounds)

	for _, f := range r.Verdict.Findings {
		if s := f.Slowdown; s != nil {
			p.Text = "Degraded from " + clockTime(r.Run, s.At) + "."
		}
	}
	return p
}
