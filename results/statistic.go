package results

import (
	"math"

	"storebench/internal/measure"
	"storebench/profiles"
)

// statOf takes a statistic of one round; ok is false where the round has none. An operation
// that was given up counts as if it had ended then, so where there is one the statistic is at
// least that long; it is NaN where no time is known at all.
func statOf(stat profiles.Stat, r measure.Round) (x float64, ok bool) {
	if stat.Name == profiles.StatValue {
		if r.Value == nil || finite(*r.Value) == nil {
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

// finiteStats are a statistic of each round that has a finite one.
func finiteStats(stat profiles.Stat, rounds []measure.Round) (values []float64) {
	for _, r := range rounds {
		if x, ok := statOf(stat, r); ok && finite(x) != nil {
			values = append(values, x)
		}
	}
	return values
}

// finite keeps what JSON can carry and a reader can use.
func finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}
