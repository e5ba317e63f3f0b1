package engine

import (
	"context"
	"time"

	"storebench/internal/engine/runner"
	"storebench/results"
	"storebench/results/measure"
)

// soakPolicy adapts a check's policy to a run of hours, which must continue after a slow period:
// a storm on a volume without burst credit leaves thousands of writes in flight.
func soakPolicy(p runner.Policy) runner.Policy {
	p.MaxOverrun = runner.MaxStallTimeout
	p.ContinueAfterAbort = true // the thresholds count the abandoned operations
	p.OpenEnded, p.OneRoundSuffices = true, true
	p.MaxSlices = 36000 // as many as a one-hour run has; this bounds the size of the result file
	return p
}

// roundsFactor scales the number of rounds of a soak profile with the time limit. It is at least a
// half, so that a short run can show a change, and at most 6, to bound the result file. Beyond
// those limits the length of the rounds changes instead.
func roundsFactor(o Options) float64 {
	if !o.Profile.Soak || o.MaxDuration <= 0 {
		return 1
	}
	return min(6, max(0.5, float64(o.MaxDuration)/float64(o.Profile.MaxDuration)))
}

// soakDriver runs sets of rounds until the time limit.
type soakDriver struct{ profileDriver }

// Schedule implements runner.Driver.
func (d *soakDriver) Schedule(ctx context.Context, r *runner.Runner) {
	run := r.Result()
	sampler, sets, order := measure.StartContext(run.Volume.Device.Name), countSets(r.Steps), r.Steps
	for set, ran := 1, true; ran; set++ {
		ran = false
		for _, s := range order {
			if isDue(s, set, sets) && r.Round(ctx, s) {
				ran = true
				recordTraffic(run, sampler)
			}
		}
		order = shuffled(r.Steps)
	}
	d.applyBaseline(r)
}

// recordTraffic appends the device's cumulative I/O to the result.
func recordTraffic(run *results.Run, sampler *measure.ContextSampler) {
	lap, _ := sampler.Lap()
	if lap.Device == nil {
		return
	}
	var total results.Traffic
	if n := len(run.Traffic); n > 0 {
		total = run.Traffic[n-1]
	}
	total.At = time.Since(run.Started).Seconds()
	total.Operations += lap.Device.Reads + lap.Device.Writes
	total.Bytes += lap.Device.ReadBytes + lap.Device.WrittenBytes
	run.Traffic = append(run.Traffic, total)
}
