package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"storebench/results/evaluate"
	"storebench/results/measure"
)

// errCertain is why a run ends before its last round.
var errCertain = errors.New("the verdict is certain")

// A run whose failure is certain goes on until each step had a round, so that its report shows what is
// wrong. But it is to be over after 1/toldShare of the planned time, or after toldLeast where that is longer:
// 9 s for quick. Profiles planned for up to shortProfile, such as raft in either sync mode, end within toldMost.
const (
	toldShare    = 3
	toldLeast    = 9 * time.Second
	toldMost     = 29 * time.Second
	shortProfile = 2 * time.Minute
)

// began is when the budget of the run began.
func (e *engine) began() time.Time {
	return e.deadline.Add(-time.Duration(e.run.Budget * float64(time.Second)))
}

// toldBy is when a run is to be over whose failure is certain.
func (e *engine) toldBy() time.Time {
	planned := e.run.Profile.PlannedTime()
	after := max(toldLeast, planned/toldShare)
	if planned <= shortProfile {
		after = min(after, toldMost)
	}
	return e.began().Add(after)
}

// check runs the rounds of a check. Runs that begin together are to be compared, and that takes
// all rounds of each step: they do not end early.
func (e *engine) check(ctx context.Context) {
	if e.req.FailFast && e.req.StartAt.IsZero() {
		ctx, e.stop = context.WithCancelCause(ctx)
		defer e.stop(nil)
	}
	e.planned(ctx)
	if e.plan.bench == nil {
		e.extend(ctx)
	}
}

// add adds what a step measured to the run.
func (e *engine) add(s *plannedStep, measured []measure.Measurement) {
	if s != nil && len(measured) > 0 {
		s.merge(shared(measured))
		e.judgeEarly(s)
	}
}

// judgeEarly looks for a failure that is certain, now that a step measured something or met an error. A
// round on a slow volume takes long, so the end comes within it where it must.
func (e *engine) judgeEarly(s *plannedStep) {
	if e.stop == nil || e.certain != nil {
		return
	}
	if e.certain, s.suspect = evaluate.EarlyFailure(e.end(), s.Step); e.certain != nil {
		stop := e.stop
		time.AfterFunc(time.Until(e.toldBy())-closing, func() { stop(errCertain) })
	}
}

// confirm runs the next rounds of a step that looks like failing now: in their turn they would come too late to tell
// a volume early that is sick all of the time. They lie a third of the time until then after its first one, so that no
// short spell or first use of blocks meets them all. They end with the first third of the budget: other steps need the rest.
// A Raft group waits for its turn: one round of it takes what several others need.
func (e *engine) confirm(ctx context.Context) {
	apart, until := e.toldBy().Sub(e.began())/toldShare, e.began().Add(e.deadline.Sub(e.began())/toldShare)
	due := func(s *plannedStep) bool { return s.suspect && !s.Raft && time.Since(s.first) >= apart }
	for _, s := range e.plan.steps {
		for due(s) && e.certain == nil && time.Now().Before(until) {
			if !e.round(ctx, s) {
				break
			}
		}
	}
}

// endEarly ends a run whose failure is certain once each step had a round.
func (e *engine) endEarly() {
	if e.certain == nil {
		return
	}
	for _, s := range e.plan.steps {
		if s.done == 0 && !s.stopped && !s.Beside {
			return
		}
	}
	e.stop(errCertain)
}

// tellCertain says that the run ends early, and what that means for its report.
func (e *engine) tellCertain() {
	e.deadline = e.toldBy()
	e.record("the run ended after %.0f s, since the verdict was certain (%s): what was not measured by then changes nothing in it; --fail-fast=false runs all rounds",
		time.Since(e.run.Started).Seconds(), cmp.Or(e.certain.Title, e.certain.Name))
}
