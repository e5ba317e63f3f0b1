package results

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"storebench/internal/measure"
)

// Wanted is a value of a varied parameter, beyond all that were measured, at which figures
// are to be extrapolated.
type Wanted struct {
	Parameter string `json:"parameter"`
	Value     string `json:"value"`
}

// Prediction is what a figure would be at a value that was not measured.
type Prediction struct {
	Metric string            `json:"metric"`
	Labels map[string]string `json:"labels,omitempty"` // of its measurement
	Unit   measure.Unit      `json:"unit"`
	At     map[string]string `json:"at"` // the values on the axes
	// Extrapolated has no value where the cells do not carry one.
	Extrapolated Estimate `json:"extrapolated"`
	Reason       string   `json:"reason"` // by what rule, and how far that was off where it could be held against a measurement
}

// A figure is extrapolated from so many values at least. The largest stands aside first:
// a rule that is found without it must come as near to it as mostMissed.
const (
	leastValues = 3
	mostMissed  = 0.2
)

// Beyond is a value that figures can be extrapolated to. It is an error where the parameter
// was varied over too few quantities, or the value lies among them.
func (o BenchOp) Beyond(parameter, value string) (*Wanted, error) {
	values := o.Values(parameter)
	target, ok := quantity(value)
	switch {
	case values == nil:
		return nil, fmt.Errorf("%s is not varied: name a parameter of --vary", parameter)
	case !ok:
		return nil, fmt.Errorf("%s is no quantity", value)
	case len(values) < leastValues:
		return nil, fmt.Errorf("%d values are too few to extrapolate from: give --vary %s at least %d", len(values), parameter, leastValues)
	}
	for _, each := range values {
		switch x, is := quantity(each); {
		case !is:
			return nil, fmt.Errorf("%s is no quantity above 0: leave it out of --vary", each)
		case x >= target:
			return nil, fmt.Errorf("%s is measured already: name a larger value", each)
		}
	}
	return &Wanted{Parameter: parameter, Value: value}, nil
}

// shape is how a figure may follow a parameter: in a line with what of returns.
type shape struct {
	of    func(float64) float64
	words string
}

// sample is what was measured at one value of a parameter, a figure a round.
type sample struct {
	at      string
	x       float64
	figures []float64
}

// predictions extrapolate to what is wanted the mean of the latency that cells are compared by,
// and memory, of which that whose parts are known will do.
func (g *grid) predictions(run *Run) (all []Prediction) {
	want := run.Bench.Wanted
	if want == nil {
		return nil
	}
	target, _ := quantity(want.Value)
	for _, line := range g.lines(want.Parameter) {
		step := run.Step(line[0].Step)
		apart := slices.ContainsFunc(step.Measurements, func(m measure.Measurement) bool { return m.Kind == measure.Part })
		for _, m := range step.Measurements {
			memory := m.Kind == measure.Memory && (!apart || len(step.PartsOf(m)) > 0)
			if m.Metric != g.Metric && !memory {
				continue
			}
			p := Prediction{Metric: m.Metric, Labels: m.Labels, Unit: m.Unit, At: maps.Clone(line[0].At)}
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
func predict(samples []sample, whole bool, unit measure.Unit, target float64, sure measure.Confidence) (e Estimate, reason string) {
	switch {
	case !whole:
		return e, "a round has no value, or was given up before its end"
	case len(samples) < leastValues:
		return e, fmt.Sprintf("%s are too few: it takes %d", measure.Counted(len(samples), "value"), leastValues)
	}
	return extrapolate(samples, shapesOf(samples, unit), unit != measure.Seconds, target, sure)
}

// samplesOf are the figures of a measurement in the cells of a line. They are whole where
// each round of each cell has one.
func samplesOf(run *Run, line []gridCell, parameter string, like measure.Measurement) (samples []sample, whole bool) {
	for _, cell := range line {
		s := sample{at: cell.At[parameter]}
		s.x, _ = quantity(s.at)
		for _, m := range run.Step(cell.Step).Measurements {
			if m.Metric != like.Metric || !maps.Equal(m.Labels, like.Labels) {
				continue
			}
			for _, r := range m.Rounds {
				switch d := r.Distribution; {
				case r.Value != nil && finite(*r.Value) != nil:
					s.figures = append(s.figures, *r.Value)
				case d != nil && d.Count() > 0 && d.Lost() == 0:
					s.figures = append(s.figures, d.Mean())
				default:
					return nil, false
				}
			}
		}
		if len(s.figures) == 0 {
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
		all = append(all, shape{func(x float64) float64 { return min(x, s.x) }, "it stays as it is from " + measure.Readable(s.at) + " on"})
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
func extrapolate(samples []sample, shapes []shape, bounded bool, target float64, sure measure.Confidence) (e Estimate, reason string) {
	rest, last := samples[:len(samples)-1], samples[len(samples)-1]
	measured := measure.Mean(last.figures)
	var trials []trial
	for _, s := range shapes {
		guess, _ := fit(rest, s).At(s.of(last.x), sure)
		trials = append(trials, trial{s, math.Abs(guess-measured) / measured})
	}
	slices.SortStableFunc(trials, func(a, b trial) int { return cmp.Compare(a.missed, b.missed) })
	best := trials[0]
	if !(best.missed <= mostMissed) {
		return e, fmt.Sprintf("a rule that is found without %s misses it by %.0f %%, and %.0f %% is the most: measure larger values, or more rounds",
			measure.Readable(last.at), 100*best.missed, 100*mostMissed)
	}
	reason = fmt.Sprintf("if %s; found without %s, this rule misses it by %.0f %%", best.words, measure.Readable(last.at), 100*best.missed)
	low, high, others := math.Inf(1), math.Inf(-1), 0
	for i, t := range trials {
		if !(t.missed <= mostMissed) {
			break
		}
		line := fit(samples, t.shape)
		value, next := line.At(t.of(target), sure)
		if _, here := line.At(t.of(last.x), sure); bounded {
			next.Low = min(next.Low, here.Low)
		}
		low, high = min(low, next.Low*(1-t.missed)), max(high, next.High*(1+t.missed))
		if i == 0 {
			e.Value = finite(value)
		} else {
			others++
		}
	}
	if others > 0 {
		reason += fmt.Sprintf("; the range includes %s within %.0f %%", measure.Counted(others, "other rule"), 100*mostMissed)
	}
	if bounded {
		reason += "; the low end is for no further growth"
	}
	e.Low, e.High = finite(max(0, low)), finite(high)
	return e, reason
}

// fit finds the line of a shape through all figures.
func fit(samples []sample, s shape) measure.Line {
	var x, y []float64
	for _, each := range samples {
		for _, figure := range each.figures {
			x, y = append(x, s.of(each.x)), append(y, figure)
		}
	}
	return measure.FitLine(x, y)
}
