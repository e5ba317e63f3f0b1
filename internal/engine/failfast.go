package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"storebench/internal/engine/runner"
	"storebench/results"
	"storebench/results/evaluate"
)

// A check that is certain to fail continues until every step has had a round, so that its report
// shows what is wrong, but not beyond a cutoff. That is a third of the planned time and at least
// minCutoff. For profiles of up to shortProfile, such as raft, it is at most maxCutoff.
const (
	minCutoff    = 9 * time.Second
	maxCutoff    = 29 * time.Second
	shortProfile = 2 * time.Minute
)

// failFast ends a check early once no further round can prevent its failure.
type failFast struct {
	runner  *runner.Runner
	cancel  context.CancelCauseFunc // ends the rounds
	start   time.Time               // when the time limit began to count
	cutoff  time.Duration           // from start
	failure *results.Finding        // nil until one is certain
	// suspect steps exceed a threshold so far, but have too few rounds to be certain.
	suspect map[*runner.Step]bool
}

func newFailFast(r *runner.Runner, planned time.Duration, cancel context.CancelCauseFunc) *failFast {
	f := &failFast{runner: r, cancel: cancel, start: r.Deadline.Add(-r.MaxDuration), cutoff: max(minCutoff, planned/3), suspect: map[*runner.Step]bool{}}
	if planned <= shortProfile {
		f.cutoff = min(f.cutoff, maxCutoff)
	}
	r.OnUpdate = f.evaluate
	return f
}

// evaluate looks for a certain failure of s. Rounds on a slow volume are long, so the cutoff is
// a timer that may end the run in the middle of one.
func (f *failFast) evaluate(s *runner.Step) {
	if f.failure != nil {
		return
	}
	if f.failure, f.suspect[s] = evaluate.EarlyFailure(f.runner.Result(), s.Step); f.failure != nil {
		time.AfterFunc(time.Until(f.start.Add(f.cutoff))-runner.CleanupTime, func() { f.cancel(runner.ErrStopped) })
	}
}

// round runs a round of s. It then ends the run if failure is certain and every step has had one.
func (f *failFast) round(ctx context.Context, s *runner.Step) bool {
	ran := runRound(ctx, f.runner, s)
	pending := func(s *runner.Step) bool { return s.Done == 0 && !s.Stopped && !s.Background }
	if ran && f.failure != nil && !slices.ContainsFunc(f.runner.Steps, pending) {
		f.cancel(runner.ErrStopped)
	}
	return ran
}

// confirmSuspects runs the rounds of suspect steps out of turn, to fail a bad volume before the
// cutoff. It waits a third of the cutoff after a step's first round, so that one slow period or
// a first-write penalty does not affect all of them. It uses only the first third of the time limit,
// and skips cluster steps, whose rounds are long.
func (f *failFast) confirmSuspects(ctx context.Context) {
	until := f.start.Add(f.runner.MaxDuration / 3)
	ready := func(s *runner.Step) bool { return f.suspect[s] && !s.Raft && time.Since(s.Started) >= f.cutoff/3 }
	for _, s := range f.runner.Steps {
		for ready(s) && f.failure == nil && time.Now().Before(until) {
			if !f.round(ctx, s) {
				break
			}
		}
	}
}

// finish notes an early end in the result, and limits the cleanup to the cutoff.
func (f *failFast) finish() {
	r := f.runner
	if !errors.Is(r.Halted(), runner.ErrStopped) {
		return
	}
	r.Deadline = f.start.Add(f.cutoff)
	r.Note("stopped early after %.0f s because failure was certain (%s); use --fail-fast=false to run all rounds",
		time.Since(r.Result().Started).Seconds(), cmp.Or(f.failure.Title, f.failure.Name))
}
