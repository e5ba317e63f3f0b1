package render

import (
	"time"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// The maximum number of intervals in the table and in the chart of a soak test.
const (
	maxTableIntervals = 30
	maxChartIntervals = 180
)

func toDuration(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// timelinePart returns a row per interval of a soak test, and one for the whole run.
func timelinePart(r Report, timeline *evaluate.Timeline, figures *chartSet) page.Part {
	clock := func(seconds float64) string { return page.Clock(r.Run.Started.Add(toDuration(seconds)).UTC()) }
	stalled := func(share float64) string { return page.If(share != 0, "%.2g%%", 100*share) }
	p, total := page.Part{Title: "Results over time", Columns: []string{"start (UTC)"}}, []string{"overall"}
	for _, f := range timeline.Metrics {
		p.Columns, total = append(p.Columns, "#"+f.Title), append(total, formatMetricValue(f))
	}
	for _, interval := range timeline.Intervals {
		row := []string{clock(interval.At)}
		for _, f := range interval.Metrics {
			if f == nil {
				row = append(row, "")
				continue
			}
			row = append(row, formatMetricValue(*f))
		}
		p.Rows = append(p.Rows, append(row, stalled(interval.Stalled)))
	}
	p.Columns, p.Rows = append(p.Columns, "#stalled"), append(p.Rows, append(total, stalled(timeline.Stalled)))
	c := timelineChart(r.Run)
	if r.Verdict.ChangePoint != nil {
		label := "degraded from " + clock(r.Verdict.ChangePoint.At)
		p.Text = capitalize(label) + "."
		c.Syncs, c.marks = []float64{r.Verdict.ChangePoint.At}, []legendMark{{"sync", label}}
	}
	p.Figure = figures.add(c)
	return p
}

// timelineChart plots the latency metrics of a soak test over time.
func timelineChart(run *results.Run) chart {
	timeline := evaluate.NewTimeline(run, maxChartIntervals)
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "Latency over time", xLabel: "elapsed time",
		formatX: func(x float64) string { return toDuration(x).Round(time.Second).String() }, Data: make([][]*float64, 1),
	}
	for _, s := range timeline.Intervals {
		c.Data[0] = append(c.Data[0], roundForJSON(s.At))
		c.Rounds = append(c.Rounds, [2]float64{s.At, s.At})
	}
	for i, f := range timeline.Metrics {
		if f.Unit != measure.Seconds {
			continue
		}
		var column []*float64
		for _, s := range timeline.Intervals {
			var y *float64
			if s.Metrics[i] != nil {
				y = logAxisValue(s.Metrics[i].Value)
			}
			column = append(column, y)
		}
		c.Series, c.Data = append(c.Series, f.Title), append(c.Data, column)
	}
	return c
}
