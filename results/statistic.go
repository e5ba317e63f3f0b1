package results

import (
	"math"

	"storebench/profiles"
	"storebench/results/measure"
)

// StatOf returns a statistic of one round; ok is false if the round has no data. Censored
// operations count at their lower bound, which makes the statistic a lower bound too. It is NaN if
// no latency is known.
func StatOf(stat profiles.Stat, r measure.Round) (x float64, ok bool) {
	if stat.Name == profiles.StatValue {
		if r.Value == nil || Finite(*r.Value) == nil {
			return 0, false
		}
		return *r.Value, true
	}
	d := r.Distribution
	if d == nil || d.Count()+d.Lost() == 0 {
		return 0, false
	}
	switch stat.Name {
	case profiles.StatRate:
		return d.Rate(r.Elapsed), r.Elapsed > 0
	case profiles.StatMax:
		return d.AtLeast().Max(), true
	case profiles.StatMin:
		return d.AtLeast().Min(), true
	case profiles.StatMean:
		return d.AtLeast().Mean(), true
	case profiles.StatQuantile:
		x, _ = d.QuantileOfAll(stat.Quantile)
		return x, true
	}
	return 0, false
}

// FiniteStats returns a statistic of each round for which it is finite.
func FiniteStats(stat profiles.Stat, rounds []measure.Round) (values []float64) {
	for _, r := range rounds {
		if x, ok := StatOf(stat, r); ok && Finite(x) != nil {
			values = append(values, x)
		}
	}
	return values
}

// Finite returns a pointer to x, or nil if x is NaN or infinite, which JSON cannot represent.
func Finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// Margin returns the factor between an observed value and its threshold; below 1 the
// threshold is violated. It returns nil if that is unknown.
func Margin(t *profiles.Threshold, observed *float64, atLeast bool) *float64 {
	if observed == nil || *observed <= 0 || t.Value <= 0 {
		return nil
	}
	ratio := t.Value / *observed
	if t.Op.HigherIsBetter() {
		ratio = 1 / ratio
	}
	if atLeast && ratio >= 1 {
		return nil
	}
	return Finite(ratio)
}
