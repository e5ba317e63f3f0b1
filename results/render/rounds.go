package render

import (
	"fmt"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// rounds is a row a round of each metric: when it was, what it found, and what else the machine did meanwhile.
func rounds(run *results.Run) page.Part {
	p := page.Part{Title: "Rounds", Folded: true, Columns: []string{"step and metric", "#at", "#took", "#operations", "#p50", "#p99", "#max", "#CPU lost", "#I/O wait", "#device busy"}}
	for step, m := range run.Measurements() {
		if m.Kind == measure.Part {
			continue
		}
		for _, round := range m.Rounds {
			row := []string{step.Title() + " " + metricName(m), tenths(round.Start.Sub(run.Started).Seconds()), tenths(round.Elapsed)}
			p.Rows = append(p.Rows, append(append(row, roundCells(round, m.Unit)...), contextCells(round.Context)...))
		}
	}
	return p
}

// metricName is the metric with what the probe itself tells apart, in brackets.
func metricName(m measure.Measurement) string {
	if len(m.Labels) == 0 {
		return m.Metric
	}
	return m.Metric + " (" + joinLabels(m.Labels) + ")"
}

// tenths writes seconds with one digit after the dot.
func tenths(s float64) string { return fmt.Sprintf("%.1f s", s) }

// roundCells are operations, p50, p99 and the longest of a round; a
// value stands alone.
func roundCells(r measure.Round, unit measure.Unit) []string {
	switch {
	case r.Distribution != nil:
		d := r.Distribution
		at := func(q float64) string { x := d.Quantile(q); return figure(&x, unit) }
		return []string{measure.Number(float64(d.Count())), at(.5), at(.99), longest(d, unit)}
	case r.Value != nil:
		return []string{"", figure(r.Value, unit), "", ""}
	}
	return []string{"", "", "", ""}
}

func contextCells(c measure.Context) []string {
	cells := []string{"", "", ""}
	percent := func(x float64) string { return fmt.Sprintf("%.0f %%", 100*x) }
	if c.CPU != nil {
		cells[0] = percent(c.CPULost())
	}
	if c.Pressure != nil {
		cells[1] = percent(c.Pressure.IO)
	}
	if c.Device != nil {
		cells[2] = percent(c.Device.Busy)
	}
	return cells
}

// percent formats a fraction; empty if it is unknown.
func percent(fraction *float64) string {
	if fraction == nil {
		return ""
	}
	return fmt.Sprintf("%.0f%%", 100**fraction)
}
