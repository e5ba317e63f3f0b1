package results

import (
	"math"

	"storebench/profiles"
	"storebench/results/measure"
)

// StatOf takes a statistic of one round; ok is false where the round has none. An operation
// that was given up counts as if it had ended then, so where there is one the statistic is at
// least that long; it is NaN where no time is known at all.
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

// FiniteStats are a statistic of each round that has a finite one.
func FiniteStats(stat profiles.Stat, rounds []measure.Round) (values []float64) {
	for _, r := range rounds {
		if x, ok := StatOf(stat, r); ok && Finite(x) != nil {
			values = append(values, x)
		}
	}
	return values
}

// Finite keeps what JSON can carry and a reader can use.
func Finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// Headroom returns the factor between an observed value and its threshold; below 1 the
// threshold is violated. For a lower bound (atLeast) it is known only in that case.
func Headroom(limit *profiles.Threshold, observed *float64, atLeast bool) *float64 {
	if observed == nil || *observed <= 0 || limit.Bound <= 0 {
		return nil
	}
	ratio := limit.Bound / *observed
	if limit.Op.HigherIsBetter() {
		ratio = 1 / ratio
	}
	if atLeast && ratio >= 1 {
		return nil
	}
	return Finite(ratio)
}
