package render

import (
	"fmt"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// The maximum number of intervals in the table and in the chart of a soak test.
const maxTableIntervals, maxChartIntervals = 30, 180

// timelineColumns are the latencies that a soak test shows over time. A quantile of 1 is the maximum.
var timelineColumns = []struct {
	title    string
	metric   measure.Metric
	quantile float64
}{
	{"fsync p50", measure.Fsync, .5},
	{"fsync p99", measure.Fsync, .99},
	{"block write p99", measure.BlockWrite, .99},
	{"block write max", measure.BlockWrite, 1},
}

// clock returns the time of day at some seconds into a run.
func clock(run *results.Run, seconds float64) string {
	return page.Clock(run.Started.Add(measure.Duration(seconds)).UTC())
}

// timelinePart returns a row per interval of a soak test, and one for the whole run.
func (r Check) timelinePart(figures *chartSet) page.Part {
	p := page.Part{Title: "Results over time", Columns: []string{"start (UTC)"}}
	for _, c := range timelineColumns {
		p.Columns = append(p.Columns, "#"+c.title)
	}
	p.Columns = append(p.Columns, "#stalled")
	addRow := func(name string, rounds measure.Rounds) {
		row := []string{name}
		for _, c := range timelineColumns {
			x, atLeast := rounds.Readings(c.metric).Merged().QuantileOfAll(c.quantile)
			if row = append(row, formatValue(x, measure.Seconds)); atLeast {
				row[len(row)-1] = "> " + row[len(row)-1]
			}
		}
		var stalled string
		if share := evaluate.StalledShare(rounds); share > 0 {
			stalled = fmt.Sprintf("%.2g%%", 100*share)
		}
		p.Rows = append(p.Rows, append(row, stalled))
	}
	for _, interval := range evaluate.Timeline(r.Run, maxTableIntervals) {
		addRow(clock(r.Run, interval.At), interval.Rounds)
	}
	addRow("overall", r.Run.Rounds)

	c := timelineChart(r.Run)
	for _, f := range r.Verdict.Findings {
		if s := f.Slowdown; s != nil {
			label := "degraded from " + clock(r.Run, s.At)
			p.Text, c.Syncs, c.marks = capitalize(label)+".", []float64{s.At}, []legendMark{{"sync", label}}
		}
	}
	p.Figure = figures.add(c)
	return p
}

// timelineChart plots the latencies of a soak test over time.
func timelineChart(run *results.Run) chart {
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "Latency over time", xLabel: "elapsed time",
		formatX: formatWholeSeconds,
		Data:    make([][]*float64, 1+len(timelineColumns)),
	}
	for _, column := range timelineColumns {
		c.Series = append(c.Series, column.title)
	}
	for _, interval := range evaluate.Timeline(run, maxChartIntervals) {
		c.Data[0] = append(c.Data[0], roundForJSON(interval.At))
		for i, column := range timelineColumns {
			x, _ := interval.Rounds.Readings(column.metric).Merged().QuantileOfAll(column.quantile)
			c.Data[1+i] = append(c.Data[1+i], logAxisValue(x))
		}
	}
	return c
}
