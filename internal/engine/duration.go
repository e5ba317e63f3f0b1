package engine

import (
	"time"

	"storebench/internal/engine/runner"
	"storebench/profiles"
)

// durationFactor returns the factor for the length of the rounds. They shrink if the time limit
// is below the planned time, and grow if it exceeds the profile's max-duration. In between, the
// spare time goes to undecided thresholds.
//
// Cluster steps are a large part of the planned time, so skipping them reduces it, but not below
// the time that the selected steps measure.
func (p *plan) durationFactor(o Options) float64 {
	if o.MaxDuration <= 0 {
		return 1
	}
	ratio := float64(o.MaxDuration) / float64(o.Profile.MaxDuration)
	if o.Profile.Soak {
		return ratio / roundsFactor(o)
	}
	if ratio > 1 {
		return ratio
	}
	planned, measured := o.Profile.PlannedTime(), time.Duration(0)
	for _, s := range p.specs {
		rounds, each := time.Duration(s.RoundsOf(o.Profile)), time.Duration(s.Duration+s.Warmup)
		switch {
		case isSelected(o, s.Step):
			measured += rounds * (each + runner.RoundOverhead)
		case s.probe.Info().Raft:
			planned -= rounds * (each + clusterOverhead)
		}
	}
	return min(1, float64(o.MaxDuration)/float64(max(planned, measured)))
}

// clusterOverhead is the time to form a cluster and create its streams on a healthy volume.
const clusterOverhead = 2500 * time.Millisecond

func scaleDuration(d profiles.Duration, factor float64) time.Duration {
	return time.Duration(float64(d) * factor).Round(time.Millisecond)
}
