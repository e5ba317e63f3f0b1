package render

import (
	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// loadMarks are the lines in a chart of a latency over the load. One that is 0 is not there.
type loadMarks struct {
	Unit    measure.Unit `json:"unit"` // of the load
	Limit   float64      `json:"limit,omitempty"`
	Carried float64      `json:"carried,omitempty"`
	Knee    float64      `json:"knee,omitempty"`
}

// curves draw what each dimension of a plan does to the latency that its limit is about.
func curves(run *results.Run, d *drawing) html.Figure {
	var all []chart
	for _, c := range capacity.Curves(run, evaluate.Step) {
		all = append(all, curveChart(c))
	}
	return d.draw(all...)
}

// curveChart draws a latency over the values of a dimension of a plan: its p99, and what the
// limit is about where that is something else.
func curveChart(c capacity.Curve) chart {
	d := c.Dimension
	over := chart{
		Kind: "load", Unit: measure.Seconds, caption: d.Words() + ", and how long " + c.Step + " took", x: d.Name,
		words:  func(x float64) string { return measure.FormatValue(x, d.Unit) },
		Series: []string{c.Metric + " p99"}, Data: make([][]*float64, 2),
		Load: &loadMarks{Unit: d.Unit, Limit: c.Limit.Bound, Carried: c.Sustained, Knee: c.Knee}, marks: curveMarks(c),
	}
	other := c.Limit.Stat.String() != "p99"
	if other {
		over.Series, over.Data = append(over.Series, c.Metric+" "+c.Limit.Stat.String()), append(over.Data, nil)
	}
	for _, p := range c.Points {
		over.Data[0], over.Data[1] = append(over.Data[0], short(p.Value)), append(over.Data[1], positive(p.P99))
		if other {
			over.Data[2] = append(over.Data[2], positive(p.Judged))
		}
	}
	return over
}

// curveMarks say what the lines in that chart stand for.
func curveMarks(c capacity.Curve) []htmlMark {
	marks := []htmlMark{{"limit", "limit: " + c.Limit.Stat.String() + " " + string(c.Limit.Op) + " " + measure.FormatValue(c.Limit.Bound, measure.Seconds)}}
	if c.Sustained > 0 {
		marks = append(marks, htmlMark{"carried", "carried: " + figure(&c.Sustained, c.Dimension.Unit)})
	}
	if c.Knee > 0 {
		marks = append(marks, htmlMark{"sync", "knee: " + figure(&c.Knee, c.Dimension.Unit) + ", above which the latency grows faster than the load"})
	}
	return marks
}
