package runner

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"storebench/internal/results"
	"storebench/internal/sys/sampling"
)

// schedule runs the rounds in sets. A set is one pass over the steps, in which each step has at most one round:
//
//	set 1   A B C    in the given order
//	set 2   C A      shuffled; B has only two rounds
//	set 3   B A C
//
// Sets spread a step's rounds over the run, and shuffling varies their order, so that neither a slow period nor
// the preceding step biases a result. The first set keeps the given order, which has the simulated failovers
// last: on a very slow volume their elections leave writes in flight for a long time.
//
// A soak continues with further sets for as long as a round fits in the time limit, or until its Final
// steps are due.
func (r *session) schedule(ctx context.Context) {
	r.runSets(ctx)
	for _, s := range r.steps {
		for s.Final && s.roundsStarted < s.Rounds {
			if !r.round(ctx, s) {
				break
			}
		}
	}
	r.repeatUndecided(ctx)
}

// runSets runs the rounds of the steps that are not Final.
func (r *session) runSets(ctx context.Context) {
	order := slices.DeleteFunc(slices.Clone(r.steps), func(s *step) bool { return s.Final })
	plannedSets := 0
	for _, s := range order {
		plannedSets = max(plannedSets, s.Rounds)
	}
	traffic := sampling.StartSampler(r.result.Volume.Device.Name)
	soakContinues := r.Soak
	for set := 1; set <= plannedSets || soakContinues; set++ {
		soakContinues = false
		for _, s := range order {
			if !s.isDue(set, plannedSets) || s.stopped || r.halted != nil {
				continue
			}
			followsWorkload := s.Saturates && !slices.ContainsFunc(order, hasSaturated) // without a pause
			if !followsWorkload && r.confirmFailure(ctx) {
				return
			}
			if s.roundsStarted >= s.Rounds && !r.Soak { // confirmFailure has run this step's remaining rounds
				continue
			}
			ran := r.round(ctx, s)
			if ran && r.Soak {
				soakContinues = true
				r.recordTraffic(traffic)
			}
			if set > 1 && r.finalStepsDue(s) { // the first set gives every step a round
				return
			}
		}
		rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
}

func hasSaturated(s *step) bool { return s.Saturates && s.roundsStarted > 0 }

// finalStepsDue reports whether the Final steps should follow a round of last: it ran the workload, if any step
// still does, and another set may not end before FinalTime.
func (r *session) finalStepsDue(last *step) bool {
	if r.FinalTime == 0 {
		return false
	}
	var setTime time.Duration
	for _, s := range r.steps {
		if s != last && !s.stopped && s.Probe.Info().MeasuresDemand {
			return false
		}
		if s.Rounds >= last.Rounds { // the other steps are in only a few sets
			setTime += s.maxRoundTime
		}
	}
	return time.Until(r.deadline)-r.FinalTime < setTime
}

// isDue reports whether s gets a round in the given set, which is when roundsStarted/Rounds is below
// set/plannedSets. A run that ends early thus leaves every step with at least its proportional share of rounds.
func (s *step) isDue(set, plannedSets int) bool {
	return s.roundsStarted*plannedSets < s.Rounds*set
}

// confirmFailure reports whether the run has certainly failed. While Runner.Failed only suspects a step,
// confirmFailure runs that step's remaining rounds to confirm or clear the suspicion.
func (r *session) confirmFailure(ctx context.Context) bool {
	if r.Failed == nil {
		return false
	}
	for {
		certain, suspect := r.Failed(r.recording())
		if certain {
			return true
		}
		i := slices.IndexFunc(r.steps, func(s *step) bool { return s.Name == suspect && s.roundsStarted < s.Rounds })
		if i < 0 {
			return false
		}
		if ran := r.round(ctx, r.steps[i]); !ran {
			return false
		}
	}
}

// repeatUndecided runs extra rounds for the steps whose results are not yet conclusive. It asks
// Runner.Undecided for those steps, gives each one round, and repeats until no round runs: because no step is
// undecided, or because those steps are stopped, the run is halted or time has run out.
func (r *session) repeatUndecided(ctx context.Context) {
	if r.Undecided == nil {
		return
	}
	for {
		undecided := r.Undecided(r.recording())
		ranAny := false
		for _, s := range r.steps {
			hadAllTime := r.Soak && !s.Final
			if s.IsCanary() || hadAllTime || !slices.Contains(undecided, s.Name) {
				continue
			}
			if r.round(ctx, s) {
				ranAny = true
			}
		}
		if !ranAny {
			return
		}
	}
}

// recordTraffic appends the device's cumulative I/O to the result.
func (r *session) recordTraffic(sampler *sampling.Sampler) {
	lap, _ := sampler.Lap()
	if lap.Device == nil {
		return
	}
	var total results.Traffic
	if n := len(r.result.Traffic); n > 0 {
		total = r.result.Traffic[n-1]
	}
	total.At = r.result.Since(time.Now())
	total.Operations += lap.Device.Reads + lap.Device.Writes
	total.Bytes += lap.Device.ReadBytes + lap.Device.WrittenBytes
	r.result.Traffic = append(r.result.Traffic, total)
}
