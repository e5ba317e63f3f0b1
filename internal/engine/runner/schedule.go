package runner

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Once a failure is certain, a round takes at most briefRound, of which at most briefWarmup is warm-up.
const (
	briefRound  = 5 * time.Second
	briefWarmup = time.Second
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
	traffic := measure.StartSampler(r.result.Volume.Device.Name)
	for set, ran := 1, true; set <= sets || r.Soak && ran; set++ {
		ran = false
		for _, s := range order {
			// After every set, a step has had at least its proportional share of rounds. A run that ends
			// early therefore leaves none with too few.
			if due := s.done*sets < s.Rounds*set; !due || s.stopped || r.halted != nil {
				continue
			}
			if r.Failed != nil && r.Failed(r.recording()) {
				r.runUnmeasuredBriefly(ctx)
				return
			}
			if r.round(ctx, s) && r.Soak {
				ran = true
				r.recordTraffic(traffic)
			}
		}
		rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
}

// runUnmeasuredBriefly gives each step that has had no round a short one. It leaves out cluster steps,
// whose setup is long on a slow volume.
func (r *session) runUnmeasuredBriefly(ctx context.Context) {
	for _, s := range r.steps {
		if s.done > 0 || s.Rounds == 0 || s.runsCluster() {
			continue
		}
		if s.Warmup+s.Duration > briefRound {
			s.Warmup = min(s.Warmup, briefWarmup)
			s.Duration = min(s.Duration, briefRound-s.Warmup)
		}
		r.round(ctx, s)
	}
}

// recordTraffic appends the device's cumulative I/O to the result.
func (r *session) recordTraffic(sampler *measure.Sampler) {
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
