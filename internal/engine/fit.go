package engine

import (
	"time"

	"storebench/internal/engine/runner"
	"storebench/probes"
)

// Prepare implements runner.Driver.
func (d *profileDriver) Prepare(r *runner.Runner) { d.fit(r, r.Space()) }

// fit shrinks the steps that adapt to the available space, memory and time, and notes how.
func (d *profileDriver) fit(r *runner.Runner, space runner.Space) {
	limits := probes.Limits{Volume: space.Usable, Memory: runner.FreeMemory(), Time: timePerClusterRound(r), ServersInMemory: space.ServersInMemory}
	if d.testStore {
		d.addStoreSteps(r, space.Usable-space.Needed)
	}
	for _, s := range r.Steps {
		if change := probes.Fit(s.Instance, limits); change != "" {
			r.Note("%s: %s", s.Title(), change)
			syncParameters(s)
		}
	}
}

// timePerClusterRound divides the remaining time among the rounds that run a cluster, after
// subtracting the planned time of all other rounds.
func timePerClusterRound(r *runner.Runner) time.Duration {
	left, rounds := time.Until(r.Deadline)-runner.CleanupTime, 0
	for _, s := range r.Steps {
		if s.Raft {
			rounds += s.Rounds
		} else {
			left -= time.Duration(s.Rounds) * (s.Duration + s.Warmup + runner.RoundOverhead)
		}
	}
	return left / time.Duration(max(1, rounds))
}
