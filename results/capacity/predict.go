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

// Extrapolation needs at least minValues parameter values. The largest is held out: a model fitted
// to the others must predict it with a relative error of at most maxError.
const (
	minValues = 3
	maxError  = 0.2
)

// PredictionTarget validates an extrapolation target. It returns an error unless the benchmark
// varies parameter over at least three positive quantities, all smaller than value.
func PredictionTarget(o results.BenchOp, parameter, value string) (*results.Target, error) {
	values := o.Values(parameter)
	target, ok := results.ParseQuantity(value)
	switch {
	case values == nil:
		return nil, fmt.Errorf("%s is not varied: use a parameter passed to --vary", parameter)
	case !ok:
		return nil, fmt.Errorf("%s is not a number, size or duration", value)
	case len(values) < minValues:
		return nil, fmt.Errorf("too few values to extrapolate from (%d): --vary %s needs at least %d", len(values), parameter, minValues)
	}
	for _, v := range values {
		switch x, valid := results.ParseQuantity(v); {
		case !valid:
			return nil, fmt.Errorf("%s is not a positive number, size or duration: remove it from --vary", v)
		case x >= target:
			return nil, fmt.Errorf("%s is already measured: choose a larger target", v)
		}
	}
	return &results.Target{Parameter: parameter, Value: value}, nil
}

// model is a growth model: the metric is linear in transform(parameter).
type model struct {
	transform   func(float64) float64
	description string
}

// sample holds a metric's per-round values at one parameter value.
type sample struct {
	at     string  // the parameter value as text
	x      float64 // the same, parsed
	values []float64
}

// predictions extrapolates the mean latency and the memory metrics to the benchmark's target. If a
// step breaks memory down into parts, only the memory metrics with such a breakdown are used.
func (g *grid) predictions(run *results.Run) (all []results.Prediction) {
	want := run.Bench.Target
	if want == nil {
		return nil
	}
	target, _ := results.ParseQuantity(want.Value)
	for _, line := range g.lines(want.Parameter) {
		step := run.Step(line[0].Step)
		hasParts := slices.ContainsFunc(step.Measurements, func(m measure.Measurement) bool { return m.Kind == measure.Part })
		for _, m := range step.Measurements {
			memory := m.Kind == measure.Memory && (!hasParts || len(step.PartsOf(m)) > 0)
			if m.Metric != g.Metric && !memory {
				continue
			}
			p := results.Prediction{Metric: m.Metric, Labels: m.Labels, Unit: m.Unit, At: maps.Clone(line[0].At)}
			p.At[want.Parameter] = want.Value
			samples, complete := samplesOf(run, line, want.Parameter, m)
			p.Extrapolated, p.Reason = predict(samples, complete, m.Unit, target, measure.Final)
			all = append(all, p)
		}
	}
	return all
}

// predict extrapolates samples to target. complete is false if a round has no value. reason
// describes the model, or why there is no estimate.
func predict(samples []sample, complete bool, unit measure.Unit, target float64, confidence measure.Confidence) (e results.Estimate, reason string) {
	switch {
	case !complete:
		return e, "a round has no value or timed out"
	case len(samples) < minValues:
		return e, fmt.Sprintf("only %s measured, need %d", measure.Plural(len(samples), "value"), minValues)
	}
	return extrapolate(samples, candidateModels(samples, unit), unit != measure.Seconds, target, confidence)
}

// samplesOf returns a measurement's values in each cell of a line. complete is false if any round
// has no value.
func samplesOf(run *results.Run, line []gridCell, parameter string, like measure.Measurement) (samples []sample, complete bool) {
	for _, cell := range line {
		s := sample{at: cell.At[parameter]}
		s.x, _ = results.ParseQuantity(s.at)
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

// candidateModels returns the models to try. Time grows linearly with the work. Memory may also
// grow logarithmically, or level off at one of the inner sample points, since buffers are bounded.
func candidateModels(samples []sample, unit measure.Unit) []model {
	all := []model{{func(x float64) float64 { return x }, "linear growth"}}
	if unit == measure.Seconds {
		return all
	}
	all = append(all, model{math.Log, "logarithmic growth"})
	for _, s := range samples[1 : len(samples)-1] {
		all = append(all, model{func(x float64) float64 { return min(x, s.x) }, "no growth beyond " + measure.FormatParameter(s.at)})
	}
	return all
}

// holdout is the error of a model on the largest sample, when fitted without it.
type holdout struct {
	model
	relativeError float64 // as a fraction of the measured value
}

// extrapolate predicts the value at target with the model that has the lowest holdout error. The
// interval spans the prediction intervals of all models within maxError, each widened by its error.
// A bounded metric may stop growing after the largest sample, so its interval extends down to that.
func extrapolate(samples []sample, models []model, bounded bool, target float64, confidence measure.Confidence) (e results.Estimate, reason string) {
	rest, last := samples[:len(samples)-1], samples[len(samples)-1]
	measured := measure.Mean(last.values)
	var holdouts []holdout
	for _, s := range models {
		predicted, _ := fit(rest, s).At(s.transform(last.x), confidence)
		holdouts = append(holdouts, holdout{s, math.Abs(predicted-measured) / measured})
	}
	slices.SortStableFunc(holdouts, func(a, b holdout) int { return cmp.Compare(a.relativeError, b.relativeError) })
	best := holdouts[0]
	if !(best.relativeError <= maxError) {
		return e, fmt.Sprintf("the best model's holdout error at %s is %.0f%% (max %.0f%%); measure larger values or more rounds",
			measure.FormatParameter(last.at), 100*best.relativeError, 100*maxError)
	}
	reason = fmt.Sprintf("assuming %s; holdout error at %s is %.0f%%", best.description, measure.FormatParameter(last.at), 100*best.relativeError)
	low, high, others := math.Inf(1), math.Inf(-1), 0
	for i, t := range holdouts {
		if !(t.relativeError <= maxError) {
			break
		}
		line := fit(samples, t.model)
		value, next := line.At(t.transform(target), confidence)
		if _, here := line.At(t.transform(last.x), confidence); bounded {
			next.Low = min(next.Low, here.Low)
		}
		low, high = min(low, next.Low*(1-t.relativeError)), max(high, next.High*(1+t.relativeError))
		if i == 0 {
			e.Value = results.Finite(value)
		} else {
			others++
		}
	}
	if others > 0 {
		reason += fmt.Sprintf("; the range includes %s within %.0f%%", measure.Plural(others, "other model"), 100*maxError)
	}
	if bounded {
		reason += "; the low end assumes no further growth"
	}
	e.Low, e.High = results.Finite(max(0, low)), results.Finite(high)
	return e, reason
}

// fit fits a model to all values of samples.
func fit(samples []sample, s model) measure.Line {
	var x, y []float64
	for _, v := range samples {
		for _, value := range v.values {
			x, y = append(x, s.transform(v.x)), append(y, value)
		}
	}
	return measure.FitLine(x, y)
}
