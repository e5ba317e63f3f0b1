package engine

import (
	"cmp"
	"context"
	"time"

	"storebench/internal/engine/runner"
)

// Once a failure is certain, a round takes at most briefRound, of which at most briefWarmup is warm-up.
const (
	briefRound  = 5 * time.Second
	briefWarmup = time.Second
)

// runUntilFailure runs the planned rounds, but ends early if a failure is certain before one of
// them. It never cancels a round.
func (d *checkDriver) runUntilFailure(ctx context.Context, r *runner.Runner) {
	for s := range plannedRounds(r) {
		if r.Halted() != nil {
			return
		}
		failure := d.certainFailure(r.Result())
		if failure == nil {
			r.Round(ctx, s)
			continue
		}
		runUnmeasuredBriefly(ctx, r)
		r.Note("stopped early after %.0f s because failure was certain (%s); use --fail-fast=false to run all rounds",
			time.Since(r.Result().Started).Seconds(), cmp.Or(failure.Title, failure.Name))
		return
	}
}

// runUnmeasuredBriefly gives each step that has had no round a short one, so that the report can
// show a second fault. It leaves out cluster steps, whose setup is long on a slow volume.
func runUnmeasuredBriefly(ctx context.Context, r *runner.Runner) {
	for _, s := range r.Steps {
		if s.Done > 0 || s.Background || s.Raft {
			continue
		}
		if s.Warmup+s.Duration > briefRound {
			s.Warmup = min(s.Warmup, briefWarmup)
			s.Duration = min(s.Duration, briefRound-s.Warmup)
		}
		r.Round(ctx, s)
	}
}
