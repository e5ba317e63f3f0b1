package engine

import (
	"time"

	"storebench/internal/engine/runner"
	"storebench/profiles"
)

const (
	// clusterOverhead is the time to form a cluster and create its streams on a healthy volume.
	clusterOverhead = 2500 * time.Millisecond
	// spareTimeUsed is the fraction of a time limit's excess over the planned time that lengthens
	// the rounds. The rest is a margin for setup and cleanup, which grow with the data written.
	spareTimeUsed = 0.8
)

// durationFactor returns the factor for the length of the rounds with which an unscaled plan fills
// the time limit o.MaxDuration. Setup does not shrink with the rounds, so its time is set aside;
// if that leaves too little, the rounds get half of their proportional share.
func (p *plan) durationFactor(o Options) float64 {
	if o.Profile.Soak {
		return float64(o.MaxDuration) / float64(o.Profile.MaxDuration) / roundsFactor(o)
	}
	planned := p.plannedTime(o.Profile)
	spare := float64(o.MaxDuration-planned) / float64(p.measuringTime())
	if spare >= 0 {
		return 1 + spareTimeUsed*spare
	}
	proportional := float64(o.MaxDuration) / float64(planned)
	return max(1+spare, proportional/2)
}

// timeLimit returns the time limit of the run. Unless the user set one, it is the profile's
// max-duration, in proportion to the steps that variants have added.
func (p *plan) timeLimit(o Options) time.Duration {
	switch {
	case o.MaxDuration > 0:
		return o.MaxDuration
	case o.Profile.Soak:
		return time.Duration(o.Profile.MaxDuration)
	}
	return scaleDuration(o.Profile.MaxDuration, max(1, p.relativeSize(o.Profile)))
}

// plannedTime returns how long the plan takes on a healthy volume: its share of the profile's
// planned time, and at least the time of its rounds with a minimal setup.
func (p *plan) plannedTime(profile *profiles.Profile) time.Duration {
	least := p.measuringTime() + runner.CleanupTime
	for _, s := range p.steps {
		setup := runner.RoundOverhead
		if s.Raft {
			setup += clusterOverhead
		}
		least += time.Duration(s.Rounds) * setup
	}
	return max(least, scaleDuration(profiles.Duration(profile.PlannedTime()), p.relativeSize(profile)))
}

// relativeSize returns the plan's measuring time as a multiple of the profile's. Variants raise it,
// and skipped steps lower it.
func (p *plan) relativeSize(profile *profiles.Profile) float64 {
	return float64(p.measuringTime()) / float64(profile.MeasuringTime())
}

// measuringTime returns the total duration and warm-up of all rounds.
func (p *plan) measuringTime() (total time.Duration) {
	for _, s := range p.steps {
		total += time.Duration(s.Rounds) * (s.Duration + s.Warmup)
	}
	return total
}

func scaleDuration(d profiles.Duration, factor float64) time.Duration {
	return time.Duration(float64(d) * factor).Round(time.Millisecond)
}
