package runner

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"storebench/internal/sys/sampling"
	"storebench/results"
)

// schedule runs the rounds in sets. A set is one pass over the steps, in which each has at most one round.
// That spreads a step's rounds over the run, and each set is shuffled, so that neither a slow period nor
// the preceding step biases a result. The first set keeps the given order, in which storms come last: on
// a very slow volume they leave writes in flight for a long time.
func (r *session) schedule(ctx context.Context) {
	sets, order := 0, slices.Clone(r.steps)
	for _, s := range r.steps {
		sets = max(sets, s.Rounds)
	}
	traffic := sampling.StartSampler(r.result.Volume.Device.Name)
	for set, ran := 1, true; set <= sets || r.Soak && ran; set++ {
		ran = false
		for _, s := range order {
			// After every set, a step has had at least its proportional share of rounds. A run that ends
			// early therefore leaves none with too few.
			if due := s.done*sets < s.Rounds*set; !due || s.stopped || r.halted != nil {
				continue
			}
			if r.confirmFailure(ctx) {
				return
			}
			if s.done >= s.Rounds && !r.Soak { // a suspected failure has used its rounds
				continue
			}
			if r.round(ctx, s) && r.Soak {
				ran = true
				r.recordTraffic(traffic)
			}
		}
		rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	r.repeatUndecided(ctx)
}

// confirmFailure reports whether a failure is certain. It first runs the planned rounds that settle a suspected one.
func (r *session) confirmFailure(ctx context.Context) bool {
	if r.Failed == nil {
		return false
	}
	for {
		certain, suspect := r.Failed(r.recording())
		if certain {
			return true
		}
		i := slices.IndexFunc(r.steps, func(s *step) bool { return s.Name == suspect && s.done < s.Rounds })
		if i < 0 || !r.round(ctx, r.steps[i]) {
			return false
		}
	}
}

// repeatUndecided gives further rounds to the steps that Runner.Undecided names.
func (r *session) repeatUndecided(ctx context.Context) {
	for ran := r.Undecided != nil; ran; {
		ran = false
		names := r.Undecided(r.recording())
		for _, s := range r.steps {
			if s.Rounds > 0 && slices.Contains(names, s.Name) && r.round(ctx, s) {
				ran = true
			}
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
