package results

import (
	"storebench/profiles"
	"storebench/results/measure"
)

// StatOf returns a statistic of one reading; ok is false if that has no data. Censored operations count
// at their lower bound, which makes the statistic a lower bound too. It is NaN if no latency is known.
func StatOf(s profiles.Stat, r measure.Reading) (x float64, ok bool) {
	if s.Name == profiles.StatValue {
		if r.Value == nil || measure.Finite(*r.Value) == nil {
			return 0, false
		}
		return *r.Value, true
	}
	d := r.Latency
	if d == nil || d.Count()+d.Lost() == 0 {
		return 0, false
	}
	switch s.Name {
	case profiles.StatRate:
		return d.Rate(r.Elapsed), r.Elapsed > 0
	case profiles.StatMax:
		return d.AtLeast().Max(), true
	case profiles.StatMin:
		return d.AtLeast().Min(), true
	case profiles.StatMean:
		return d.AtLeast().Mean(), true
	}
	x, _ = d.QuantileOfAll(s.Quantile)
	return x, true
}
