package engine

import (
	"time"

	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/results"
)

// Prepare implements runner.Driver.
func (*profileDriver) Prepare(r *runner.Runner) {
	for _, note := range shrinkToFit(r, r.Steps, r.Space()) {
		r.Note("%s", note)
	}
}

// shrinkToFit shrinks the steps that adapt to the available space, memory, CPUs and time, and returns how.
func shrinkToFit(r *runner.Runner, steps []*runner.Step, space runner.Space) (notes []string) {
	limits := probes.Limits{
		Volume: space.Usable, Memory: runner.FreeMemory(), CPUs: availableCPUs(r.Result().Host), Time: timePerClusterRound(r),
		ServersInMemory: space.ServersInMemory, Thin: space.Thin,
	}
	for _, s := range steps {
		if change := probes.Fit(s.Instance, limits); change != "" {
			notes = append(notes, s.Title()+": "+change)
		}
		s.Describe()
	}
	return notes
}

// availableCPUs returns the number of CPUs that the run may use, which a quota can make fractional.
func availableCPUs(host results.Host) float64 {
	if host.Limits != nil && host.Limits.CPUs > 0 {
		return min(host.Limits.CPUs, float64(host.CPUs))
	}
	return float64(host.CPUs)
}

// MinimumNeeds validates a check without running it, and returns the resources that it needs once its
// adaptive steps have shrunk as far as they can.
func MinimumNeeds(req Request) (runner.Needs, error) {
	r, _, err := newRunner(req)
	if err != nil {
		return runner.Needs{}, err
	}
	for _, s := range r.Steps {
		probes.Fit(s.Instance, probes.Limits{})
	}
	return r.Needs(), nil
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
