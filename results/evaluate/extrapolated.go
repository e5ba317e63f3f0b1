package evaluate

import (
	"fmt"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// extrapolated judges what the workload asks and no step could measure.
func extrapolated(run *results.Run) []results.Finding {
	d := run.Extrapolated
	if d == nil {
		return nil
	}
	var all []results.Finding
	for _, g := range capacity.Growths(run, *d) {
		f := newFinding(g.Limit, g.Largest)
		f.Title += fmt.Sprintf(", extrapolated to %s", d.Amount(d.Asked))
		f.Step, f.Asked, f.Unit = fmt.Sprintf("%s %s=%s", g.Of, d.Name, d.Text(d.Asked)), "", measure.Seconds
		e, reason := g.At(d.Asked)
		f.Observed, f.Low, f.High = e.Value, e.Low, e.High
		setStatus(&f, g.Meets(e.High), e.Low != nil && !g.Meets(e.Low), "the limit lies within the interval")
		if e.Value == nil {
			setReason(&f, "it cannot be extrapolated")
		} else if e.Low != nil && e.High != nil {
			addReason(&f, "extrapolated: %s to %s", measure.Amount(*e.Low, measure.Seconds), measure.Amount(*e.High, measure.Seconds))
		}
		addReason(&f, "%s", reason)
		f.Headroom = results.Headroom(g.Limit, f.Observed, f.AtLeast)
		explainGrowth(&f, run, g)
		all = append(all, f)
	}
	if len(all) == 0 {
		return []results.Finding{{
			Name: d.Title, Title: fmt.Sprintf("%s: %s", d.Title, d.Amount(d.Asked)), Status: results.Inconclusive, NoData: true,
			Reasons: []string{"no data to extrapolate from: nothing smaller was measured"},
		}}
	}
	return all
}

// explainGrowth finds why a time would grow over its limit in the largest that was measured, which was over its part of it.
func explainGrowth(f *results.Finding, run *results.Run, g capacity.Growth) {
	part := *g.Limit
	if f.Observed != nil {
		part.Bound *= g.LargestValue() / *f.Observed
	}
	explainFinding(f, run, &part, g.Largest, g.Measurement, diskEvidence{})
}
