package engine

// A check that fails fast lets its workload end as soon as the emulator suspects a failure. The evaluation then decides, after
// the saturations. If it finds none, the check starts again with the whole time of its workload.

import (
	"context"
	"slices"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// endOnSuspicion sets whether the workload may end early.
func (c *Prepared) endOnSuspicion(allowed bool) {
	for _, s := range c.Steps {
		if p, is := s.Probe.(*probes.Workload); is {
			p.EndsOnSuspicion = allowed
		}
	}
	c.endsOnSuspicion = allowed
}

// endedOnSuspicion reports whether the workload of a check has ended early, and neither for a backlog nor for an incident.
func (c *Prepared) endedOnSuspicion(check *results.Check) bool {
	var endedEarly bool
	for _, run := range check.Volumes {
		for _, r := range run.Rounds.Readings(metrics.Backlog) {
			if r.Value != nil && *r.Value >= probes.MaxBacklog.Seconds() {
				return false
			}
			endedEarly = endedEarly || r.Elapsed < run.WorkloadStep().Seconds
		}
		if len(run.Incidents) > 0 {
			return false
		}
	}
	return c.endsOnSuspicion && endedEarly
}

// runToVerdict is like run, and ends as early as a failure is certain if failFast is set.
func (c *Prepared) runToVerdict(ctx context.Context, failFast bool) (*results.Check, error) {
	// The emulator knows only the default thresholds.
	c.endOnSuspicion(failFast && evaluate.Loosened(&c.Run) == nil)
	short, err := c.run(ctx, failFast)
	if err != nil || !c.endedOnSuspicion(short) || evaluate.WorstVolume(short).Verdict.Status == results.Fail {
		return short, err
	}
	// The first run lacks the phases after the steady load, so it cannot exit 0 if it has to stand.
	timeLeft := c.Runner.TimeLimit - time.Since(short.Volumes[0].Rounds[0].Start)
	if planned, _ := runner.PlannedTime(c.Steps); timeLeft < planned {
		return withNote(short, "no time was left to run the whole workload"), nil
	}
	c.endOnSuspicion(false)
	c.Runner.TimeLimit = timeLeft
	c.Runner.Precondition = false
	c.Runner.Notes = append(slices.Clip(c.Runner.Notes),
		"the check ran twice: the first run ended early, because the volume seemed to fail, but it did not show that")
	whole, err := c.run(ctx, failFast)
	if err != nil && ctx.Err() == nil {
		return withNote(short, "a second run with the whole workload did not start: "+err.Error()), nil
	}
	return whole, err
}

// withNote adds a note to every volume of a check, and returns the check.
func withNote(check *results.Check, note string) *results.Check {
	for _, run := range check.Volumes {
		run.Notes = append(run.Notes, note)
	}
	return check
}
