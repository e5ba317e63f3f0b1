package compare

import (
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Latency is how long the operations of a step took on a volume, in seconds, those of all runs
// together. Where operations were lost they are the slowest, and a quantile that falls among
// them is absent.
type Latency struct {
	Name string `json:"name"` // the step's title and the metric

	P50  *float64 `json:"p50_seconds"`
	P90  *float64 `json:"p90_seconds"`
	P99  *float64 `json:"p99_seconds"`
	P999 *float64 `json:"p999_seconds"`
	// Least and Most are the p99 of the run where it was shortest, and longest.
	Least *float64 `json:"p99_least_seconds"`
	Most  *float64 `json:"p99_most_seconds"`
}

// latenciesOf are those that a limit is about, with the spread between the runs that whole is
// made of.
func latenciesOf(whole *results.Run, runs []*results.Run) []Latency {
	var all []Latency
	for step, m := range whole.Measurements() {
		if m.Unit != measure.Seconds || step.Informative || !hasThreshold(whole, step, m) {
			continue
		}
		d := measure.MergedRounds(m.Rounds)
		if d.Count()+d.Lost() == 0 {
			continue
		}
		l := Latency{Name: step.Title() + " " + m.Metric, P50: exactQuantile(d, .5), P90: exactQuantile(d, .9), P99: exactQuantile(d, .99), P999: exactQuantile(d, .999)}
		l.Least, l.Most = l.P99, l.P99
		if len(runs) > 1 {
			l.Least, l.Most = spread(step, m, runs)
		}
		all = append(all, l)
	}
	return all
}

// hasThreshold reports whether a threshold of the run applies to m.
func hasThreshold(run *results.Run, step results.Step, m measure.Measurement) bool {
	subject := step.Subject(m)
	return slices.ContainsFunc(run.Profile.Limits, func(l profiles.Limit) bool { return l.Matches(subject) })
}

// exactQuantile is a quantile, nil where it falls among lost operations.
func exactQuantile(d *measure.Distribution, q float64) *float64 {
	value, atLeast := d.QuantileOfAll(q)
	if atLeast {
		return nil
	}
	return results.Finite(value)
}

// spread is the least and the greatest p99 that one of several runs has; the greatest is nil
// where it is not known.
func spread(step results.Step, m measure.Measurement, runs []*results.Run) (least, most *float64) {
	var values []float64
	unknown := false
	for _, run := range runs {
		for other, same := range run.Measurements() {
			if !step.Same(other) || same.Metric != m.Metric || identity(same.Labels) != identity(m.Labels) {
				continue
			}
			if d := measure.MergedRounds(same.Rounds); d.Count()+d.Lost() > 0 {
				if x := exactQuantile(d, .99); x != nil {
					values = append(values, *x)
				} else {
					unknown = true
				}
			}
		}
	}
	if len(values) > 0 {
		least, most = new(slices.Min(values)), new(slices.Max(values))
	}
	if unknown {
		most = nil
	}
	return least, most
}
