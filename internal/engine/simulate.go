package engine

import (
	"context"

	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// Round is one round of a step, for a caller of Simulate to perform. Its functions
// must be called from the goroutine that received it.
type Round struct {
	Step   results.Step
	Probe  probes.Probe   // with the step's parameters applied
	Canary *probes.Canary // nil if the profile has none
	// Record adds measurements to the step, and RecordCanary to the canary's step.
	Record, RecordCanary func([]measure.Measurement)
	// Cut reports that the round ended with writes in flight.
	Cut func()
}

// Simulate schedules a check as Run does, but calls perform for each round. It starts no
// process and touches no volume.
func Simulate(ctx context.Context, req Request, facts system.Volume, perform func(context.Context, Round) error) (*results.Run, error) {
	plan, profile, err := req.prepare()
	if err != nil {
		return nil, err
	}
	e := newEngine(req, plan, profile)
	e.run.Volume = facts
	e.perform = func(ctx context.Context, s *plannedStep) error {
		canary := plan.watching()
		r := Round{
			Step: s.Step, Probe: s.probe,
			Record:       func(m []measure.Measurement) { e.add(s, m) },
			RecordCanary: func(m []measure.Measurement) { e.add(canary, m) },
			Cut:          func() { e.cut(s) },
		}
		if canary != nil {
			r.Canary = canary.probe.(*probes.Canary)
		}
		return perform(ctx, r)
	}
	e.check(ctx)
	e.compare()
	return e.end(), nil
}
