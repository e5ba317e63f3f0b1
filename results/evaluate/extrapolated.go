package evaluate

import (
	"fmt"
	"math"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// extrapolated evaluates the part of the workload that was too large to measure.
func extrapolated(run *results.Run) (all []results.Finding) {
	d := run.Extrapolated
	if d == nil {
		return nil
	}
	for _, g := range capacity.Growths(run, *d) {
		f := explain(hostShortage(extrapolate(run, g, d.Required)))
		f.Threshold, f.Headroom = g.Limit, results.Headroom(g.Limit, f.Observed, false)
		f.Title += ", extrapolated to " + d.Format(d.Required)
		f.Step, f.Load = fmt.Sprintf("%s %s=%s", g.Of, d.Name, d.FormatParameter(d.Required)), ""
		all = append(all, f)
	}
	if len(all) == 0 {
		return []results.Finding{{
			Name: d.Title, Title: fmt.Sprintf("%s: %s", d.Title, d.Format(d.Required)), Status: results.Inconclusive, NoData: true,
			Reasons: []string{"no data to extrapolate from: nothing smaller was measured"},
		}}
	}
	return all
}

// extrapolate replaces stages 1 and 2 for a duration at a size that was not measured. The
// outcome refers to the largest measured size, with the threshold scaled down to match, so
// that the cause can be found there.
func extrapolate(run *results.Run, g capacity.Growth, size float64) outcome {
	predicted, method := g.At(size)
	scaled := *g.Limit
	status := statusOf(g.Meets(predicted.High), predicted.Low != nil && !g.Meets(predicted.Low))
	o := outcome{
		check:    check{run: run, step: g.Largest, m: g.Measurement, limit: &scaled},
		estimate: estimate{rounds: len(g.Measurement.Rounds), value: predicted.Value, interval: measure.Interval{Low: orNaN(predicted.Low), High: orNaN(predicted.High)}},
		compared: status, status: status, undecided: status == results.Inconclusive,
		reason: describeDecided(g.Limit, status),
	}
	if predicted.Value == nil {
		return o.withReason("it cannot be extrapolated").withNote("%s", method)
	}
	scaled.Bound *= g.LargestValue() / *predicted.Value
	if o.undecided {
		o = o.withReason("the threshold lies within the prediction interval")
	}
	if predicted.Low != nil && predicted.High != nil {
		o = o.withNote("extrapolated: %s to %s", o.amount(*predicted.Low), o.amount(*predicted.High))
	}
	return o.withNote("%s", method)
}

func orNaN(x *float64) float64 {
	if x == nil {
		return math.NaN()
	}
	return *x
}
