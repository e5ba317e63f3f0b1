package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"storebench/results"
	"storebench/results/measure"
)

// A figure is extrapolated from so many values at least. The largest stands aside first:
// a rule that is found without it must come as near to it as mostMissed.
const (
	minValues = 3
	maxError  = 0.2
)

// PredictionTarget is a value that figures can be extrapolated to. It is an error where the parameter
// was varied over too few quantities, or the value lies among them.
func PredictionTarget(o results.BenchOp, parameter, value string) (*results.Target, error) {
	values := o.Values(parameter)
	target, ok := results.Quantity(value)
	switch {
	case values == nil:
		return nil, fmt.Errorf("%s is not varied: name a parameter of --vary", parameter)
	case !ok:
		return nil, fmt.Errorf("%s is no quantity", value)
	case len(values) < minValues:
		return nil, fmt.Errorf("%d values are too few to extrapolate from: give --vary %s at least %d", len(values), parameter, minValues)
	}
	for _, each := range values {
		switch x, is := results.Quantity(each); {
		case !is:
			return nil, fmt.Errorf("%s is no quantity above 0: leave it out of --vary", each)
		case x >= target:
			return nil, fmt.Errorf("%s is measured already: name a larger value", each)
		}
	}
	return &results.Target{Parameter: parameter, Value: value}, nil
}

// shape is how a figure may follow a parameter: in a line with what of returns.
type shape struct {
	of    func(float64) float64
	words string
}

// sample is what was measured at one value of a parameter, a figure a round.
type sample struct {
	at     string
	x      float64
	values []float64
}

// predictions extrapolate to what is wanted the mean of the latency that cells are compared by,
// and memory, of which that whose parts are known will do.
func (g *grid) predictions(run *results.Run) (all []results.Prediction) {
	want := run.Bench.Target
	if want == nil {
		return nil
	}
	target, _ := results.Quantity(want.Value)
	for _, line := range g.lines(want.Parameter) {
		step := run.Step(line[0].Step)
		apart := slices.ContainsFunc(step.Measurements, func(m measure.Measurement) bool { return m.Kind == measure.Part })
		for _, m := range step.Measurements {
			memory := m.Kind == measure.Memory && (!apart || len(step.PartsOf(m)) > 0)
			if m.Metric != g.Metric && !memory {
				continue
			}
			p := results.Prediction{Metric: m.Metric, Labels: m.Labels, Unit: m.Unit, At: maps.Clone(line[0].At)}
			p.At[want.Parameter] = want.Value
			samples, whole := samplesOf(run, line, want.Parameter, m)
			p.Extrapolated, p.Reason = predict(samples, whole, m.Unit, target, measure.Final)
			all = append(all, p)
		}
	}
	return all
}

// predict extrapolates a figure from its samples, which are whole where no round is without it. It says by what rule,
// or why there is none.
func predict(samples []sample, whole bool, unit measure.Unit, target float64, confidence measure.Confidence) (e results.Estimate, reason string) {
	switch {
	case !whole:
		return e, "a round has no value, or was given up before its end"
	case len(samples) < minValues:
		return e, fmt.Sprintf("%s are too few: it takes %d", measure.Plural(len(samples), "value"), minValues)
	}
	return extrapolate(samples, shapesOf(samples, unit), unit != measure.Seconds, target, confidence)
}

// samplesOf are the figures of a measurement in the cells of a line. They are whole where
// each round of each cell has one.
func samplesOf(run *results.Run, line []gridCell, parameter string, like measure.Measurement) (samples []sample, whole bool) {
	for _, cell := range line {
		s := sample{at: cell.At[parameter]}
		s.x, _ = results.Quantity(s.at)
		for _, m := range run.Step(cell.Step).Measurements {
			if m.Metric != like.Metric || !maps.Equal(m.Labels, like.Labels) {
				continue
			}
			for _, r := range m.Rounds {
				switch d := r.Distribution; {
				case r.Value != nil && results.Finite(*r.Value) != nil:
					s.values = append(s.values, *r.Value)
				case d != nil && d.Count() > 0 && d.Lost() == 0:
					s.values = append(s.values, d.Mean())
				default:
					return nil, false
				}
			}
		}
		if len(s.values) == 0 {
			return nil, false
		}
		samples = append(samples, s)
	}
	return samples, true
}

// shapesOf are those that are tried. A time grows in a line with the work. Memory may do so
// too, or grow by as much with each doubling, or in a line up to one of the values between the
// first and the last, from where on it stays as it is: buffers are bounded.
func shapesOf(samples []sample, unit measure.Unit) []shape {
	all := []shape{{func(x float64) float64 { return x }, "it goes on to grow in a line"}}
	if unit == measure.Seconds {
		return all
	}
	all = append(all, shape{math.Log, "each doubling goes on to add as much"})
	for _, s := range samples[1 : len(samples)-1] {
		all = append(all, shape{func(x float64) float64 { return min(x, s.x) }, "it stays as it is from " + measure.FormatParameter(s.at) + " on"})
	}
	return all
}

// trial is how a shape that was found without the largest value did there.
type trial struct {
	shape
	missed float64 // by this share of what was measured
}

// extrapolate takes the shape that, found without the largest value, comes nearest to what
// was measured there. The interval spans those of all shapes that come near enough, each made
// wider by the share by which the shape was off. What is bounded may stop growing right after the
// largest value, so its interval reaches down to there.
func extrapolate(samples []sample, shapes []shape, bounded bool, target float64, confidence measure.Confidence) (e results.Estimate, reason string) {
	rest, last := samples[:len(samples)-1], samples[len(samples)-1]
	measured := measure.Mean(last.values)
	var trials []trial
	for _, s := range shapes {
		guess, _ := fit(rest, s).At(s.of(last.x), confidence)
		trials = append(trials, trial{s, math.Abs(guess-measured) / measured})
	}
	slices.SortStableFunc(trials, func(a, b trial) int { return cmp.Compare(a.missed, b.missed) })
	best := trials[0]
	if !(best.missed <= maxError) {
		return e, fmt.Sprintf("a rule that is found without %s misses it by %.0f %%, and %.0f %% is the most: measure larger values, or more rounds",
			measure.FormatParameter(last.at), 100*best.missed, 100*maxError)
	}
	reason = fmt.Sprintf("if %s; found without %s, this rule misses it by %.0f %%", best.words, measure.FormatParameter(last.at), 100*best.missed)
	low, high, others := math.Inf(1), math.Inf(-1), 0
	for i, t := range trials {
		if !(t.missed <= maxError) {
			break
		}
		line := fit(samples, t.shape)
		value, next := line.At(t.of(target), confidence)
		if _, here := line.At(t.of(last.x), confidence); bounded {
			next.Low = min(next.Low, here.Low)
		}
		low, high = min(low, next.Low*(1-t.missed)), max(high, next.High*(1+t.missed))
		if i == 0 {
			e.Value = results.Finite(value)
		} else {
			others++
		}
	}
	if others > 0 {
		reason += fmt.Sprintf("; the range includes %s within %.0f %%", measure.Plural(others, "other rule"), 100*maxError)
	}
	if bounded {
		reason += "; the low end is for no further growth"
	}
	e.Low, e.High = results.Finite(max(0, low)), results.Finite(high)
	return e, reason
}

// fit finds the line of a shape through all figures.
func fit(samples []sample, s shape) measure.Line {
	var x, y []float64
	for _, each := range samples {
		for _, figure := range each.values {
			x, y = append(x, s.of(each.x)), append(y, figure)
		}
	}
	return measure.FitLine(x, y)
}
