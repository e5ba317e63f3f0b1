package render

import (
	"time"

	"storebench/internal/measure"
	"storebench/results"
	"storebench/results/page"
)

// How many stretches of a long run a table has at most, and a chart.
const (
	tableStretches = 30
	chartStretches = 180
)

// after is so many seconds.
func after(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// stood is a share of time in which operations stood still; none is no word.
func stood(share float64) string {
	return page.If(share != 0, "%.2g %%", 100*share)
}

// clock is the time of day so many seconds into the run.
func (s story) clock(seconds float64) string {
	return page.Clock(s.Run.Started.Add(after(seconds)).UTC())
}

// overTime is a long run stretch by stretch, and last as a whole.
func (s story) overTime() page.Part {
	p, whole := page.Part{Title: "What this volume gave over time", Columns: []string{"from (UTC)"}}, []string{"all"}
	for _, f := range s.timeline.Figures {
		p.Columns, whole = append(p.Columns, "#"+f.Title), append(whole, carried(f))
	}
	for _, stretch := range s.timeline.Stretches {
		row := []string{s.clock(stretch.At)}
		for _, f := range stretch.Figures {
			if f == nil {
				row = append(row, "")
				continue
			}
			row = append(row, carried(*f))
		}
		p.Rows = append(p.Rows, append(row, stood(stretch.Stalled)))
	}
	p.Columns, p.Rows = append(p.Columns, "#stood still"), append(p.Rows, append(whole, stood(s.timeline.Stalled)))
	c := timelineChart(s.Run)
	if s.Verdict.Cliff != nil {
		slower := "slower from " + s.clock(s.Verdict.Cliff.At) + " on"
		p.Text = capital(slower) + "."
		c.Syncs, c.marks = []float64{s.Verdict.Cliff.At}, []htmlMark{{"sync", slower}}
	}
	p.Figure = s.draw(c)
	return p
}

// timelineChart draws the latencies among a run's figures over its time.
func timelineChart(run *results.Run) chart {
	line := results.TimelineOf(run, chartStretches)
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "The figures over time", x: "time of the run",
		words: func(x float64) string { return after(x).Round(time.Second).String() }, Data: make([][]*float64, 1),
	}
	for _, s := range line.Stretches {
		c.Data[0] = append(c.Data[0], short(s.At))
		c.Rounds = append(c.Rounds, [2]float64{s.At, s.At})
	}
	for i, f := range line.Figures {
		if f.Unit != measure.Seconds {
			continue
		}
		var column []*float64
		for _, s := range line.Stretches {
			var at *float64
			if s.Figures[i] != nil {
				at = positive(s.Figures[i].Value)
			}
			column = append(column, at)
		}
		c.Series, c.Data = append(c.Series, f.Title), append(c.Data, column)
	}
	return c.fewTicks()
}

// maxTicks is how many rounds the axis of a chart names.
const maxTicks = 12

// fewTicks leaves out names of an axis where there is no room for all.
func (c chart) fewTicks() chart {
	every := (len(c.Rounds) + maxTicks - 1) / maxTicks
	var few [][2]float64
	for i, r := range c.Rounds {
		if i%max(1, every) == 0 {
			few = append(few, r)
		}
	}
	c.Rounds = few
	return c
}
