package runner

import (
	"context"

	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// SimulatedRound is one round of a step, for a caller of Simulate to perform. Its functions
// must be called from the goroutine that received it.
type SimulatedRound struct {
	Step   results.Step
	Probe  probes.Probe   // with the step's parameters applied
	Canary *probes.Canary // nil if the run has none
	// Record adds measurements to the step, and RecordCanary to the canary's step.
	Record, RecordCanary func([]measure.Measurement)
	// Abort reports that the round ended with writes in flight.
	Abort func()
}

// Simulate lets d schedule rounds as Run does, but calls perform for each. It starts no process
// and touches no volume, so it skips preflight and d.Prepare.
func (r *Runner) Simulate(ctx context.Context, d Driver, facts system.Volume, perform func(context.Context, SimulatedRound) error) *results.Run {
	r.result.Volume = facts
	r.execute = func(ctx context.Context, s *Step) error {
		canary := CanaryOf(r.Steps)
		round := SimulatedRound{
			Step: s.Step, Probe: s.Instance,
			Record:       func(m []measure.Measurement) { r.record(s, m) },
			RecordCanary: func(m []measure.Measurement) { r.record(canary, m) },
			Abort:        func() { r.recordAbort(s) },
		}
		if canary != nil {
			round.Canary = canary.Instance.(*probes.Canary)
		}
		return perform(ctx, round)
	}
	d.Schedule(ctx, r)
	d.Finish(r.Result())
	return r.result
}
