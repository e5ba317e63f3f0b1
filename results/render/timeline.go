package render

import (
	"time"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// How many stretches of a long run a table has at most, and a chart.
const (
	tableStretches = 30
	chartStretches = 180
)

// after is so many seconds.
func after(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// overTimePart is a long run stretch by stretch, and last as a whole.
func overTimePart(r Report, timeline *evaluate.Timeline, d *drawing) page.Part {
	clock := func(seconds float64) string { return page.Clock(r.Run.Started.Add(after(seconds)).UTC()) }
	stalled := func(share float64) string { return page.If(share != 0, "%.2g %%", 100*share) }
	p, whole := page.Part{Title: "Results over time", Columns: []string{"from (UTC)"}}, []string{"all"}
	for _, f := range timeline.Figures {
		p.Columns, whole = append(p.Columns, "#"+f.Title), append(whole, carried(f))
	}
	for _, stretch := range timeline.Intervals {
		row := []string{clock(stretch.At)}
		for _, f := range stretch.Figures {
			if f == nil {
				row = append(row, "")
				continue
			}
			row = append(row, carried(*f))
		}
		p.Rows = append(p.Rows, append(row, stalled(stretch.Stalled)))
	}
	p.Columns, p.Rows = append(p.Columns, "#stalled"), append(p.Rows, append(whole, stalled(timeline.Stalled)))
	c := timelineChart(r.Run)
	if r.Verdict.ChangePoint != nil {
		slower := "slower from " + clock(r.Verdict.ChangePoint.At) + " on"
		p.Text = capital(slower) + "."
		c.Syncs, c.marks = []float64{r.Verdict.ChangePoint.At}, []htmlMark{{"sync", slower}}
	}
	p.Figure = d.draw(c)
	return p
}

// timelineChart draws the latencies among a run's figures over its time.
func timelineChart(run *results.Run) chart {
	line := evaluate.NewTimeline(run, chartStretches)
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "Latency over time", x: "time of the run",
		words: func(x float64) string { return after(x).Round(time.Second).String() }, Data: make([][]*float64, 1),
	}
	for _, s := range line.Intervals {
		c.Data[0] = append(c.Data[0], short(s.At))
		c.Rounds = append(c.Rounds, [2]float64{s.At, s.At})
	}
	for i, f := range line.Figures {
		if f.Unit != measure.Seconds {
			continue
		}
		var column []*float64
		for _, s := range line.Intervals {
			var at *float64
			if s.Figures[i] != nil {
				at = positive(s.Figures[i].Value)
			}
			column = append(column, at)
		}
		c.Series, c.Data = append(c.Series, f.Title), append(c.Data, column)
	}
	return c
}
