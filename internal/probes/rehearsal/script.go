package rehearsal

// This file has the order of the steps that every host runs, and the meetings that keep the hosts in step.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"storebench/internal/probes"
	"storebench/internal/probes/blocking"
	"storebench/internal/results/measure"
)

// script is one host's part in a rehearsal. Only the director's clients run, and only its result is saved.
type script struct {
	*Probe
	plan    *plan
	env     *probes.Env
	cluster string
	host    *host
	clients *clients
	acks    *ackLog
	result  measure.Rehearsal

	// now is the director's time at the last meeting, and latest is the last survey.
	now    time.Time
	latest survey
}

// outOfMemoryError ends a rehearsal in which the servers with these indexes were killed for their memory.
type outOfMemoryError []int

func (e outOfMemoryError) Error() string { return "a server was killed for lack of memory" }

// errTimeout ends a rehearsal whose servers did not reach a state in time.
var errTimeout = errors.New("timed out")

// run runs the whole rehearsal.
func (s *script) run(ctx context.Context) error {
	err := s.setUp(ctx)
	if killed, isKilled := errors.AsType[outOfMemoryError](err); isKilled {
		s.acks.nextPeriod(time.Now())
		return s.endPhase(ctx, measure.Phase{Name: measure.SteadyPhase, OutOfMemory: killed})
	}
	if err != nil {
		return err
	}
	type phase struct {
		name measure.PhaseName
		run  phaseFunc
	}
	phases := []phase{{measure.SteadyPhase, s.steady}, {measure.RestartPhase, s.restartInPlace}}
	if s.plan.replaces {
		phases = []phase{
			{measure.SteadyPhase, s.steady}, {measure.KillPhase, s.failOver},
			{measure.RestartPhase, s.restart}, {measure.ReplacePhase, s.replace},
		}
	}
	s.acks.nextPeriod(time.Now())
	for i, next := range phases {
		p := measure.Phase{Name: next.name}
		err := s.observe(ctx, &p, next.run)
		killed, isKilled := errors.AsType[outOfMemoryError](err)
		p.OutOfMemory = killed
		p.TimedOut = errors.Is(err, errTimeout)
		if err != nil && !isKilled && !p.TimedOut {
			return err
		}
		if err == nil {
			s.result.AddGaps(s.latest.lostOldMessages(s.plan.streams)...)
		}
		if err != nil || i == len(phases)-1 {
			s.clients.stopLoad()
		}
		if saveErr := s.endPhase(ctx, p); saveErr != nil || err != nil {
			return saveErr
		}
	}
	return s.verify(ctx)
}

// endPhase adds a phase to the result. The next one begins at once, so that every publish belongs to one.
func (s *script) endPhase(ctx context.Context, p measure.Phase) error {
	s.acks.nextPeriod(time.Now())
	s.result.Phases = append(s.result.Phases, p)
	return s.save(ctx)
}

// report is what a host says at a meeting.
type report struct {
	Now         time.Time
	OutOfMemory bool
	Failed      bool
	State       serverState
}

// meet waits for all hosts, and returns an error if a step has failed on any of them. own is the error of this one.
func (s *script) meet(ctx context.Context, state serverState, own error) (survey, error) {
	outOfMemory, err := s.host.check()
	own = errors.Join(own, err)
	reports, err := exchange(ctx, s.env, report{time.Now(), outOfMemory, own != nil, state})
	if err != nil {
		return nil, err
	}
	s.now = reports[s.plan.director].Now
	var states survey
	var killed outOfMemoryError
	for i, r := range reports {
		states = append(states, r.State)
		if r.OutOfMemory {
			killed = append(killed, i)
		}
	}
	switch {
	case killed != nil: // which explains any other failure
		return nil, killed
	case own != nil:
		return nil, own
	case slices.ContainsFunc(reports, func(r report) bool { return r.Failed }):
		<-ctx.Done() // that host reports its error, which stops the round everywhere
		return nil, context.Cause(ctx)
	}
	return states, nil
}

// onAll runs a step on every host.
func (s *script) onAll(ctx context.Context, step func(context.Context) error) error {
	_, err := s.meet(ctx, serverState{}, step(ctx))
	return err
}

// on runs a step on the host of one server, while the others wait.
func (s *script) on(ctx context.Context, server int, step func(context.Context) error) error {
	if server != s.env.Index {
		step = func(context.Context) error { return nil }
	}
	return s.onAll(ctx, step)
}

// survey asks all servers for their state.
func (s *script) survey(ctx context.Context) (err error) {
	state := s.host.state(ctx)
	state.Overdue = s.clients.consumers.Overdue()
	s.latest, err = s.meet(ctx, state, nil)
	return err
}

// await surveys the servers until done returns true, and returns errTimeout if that takes too long.
func (s *script) await(ctx context.Context, timeout time.Duration, done func() bool) error {
	for start := s.now; s.now.Sub(start) < timeout; {
		if err := s.survey(ctx); err != nil || done() {
			return err
		}
		if err := blocking.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w after %v", errTimeout, timeout)
}

// pause lets some time pass, in which the servers are not asked anything.
func (s *script) pause(ctx context.Context, d time.Duration) error {
	for start := s.now; s.now.Sub(start) < d; {
		if err := s.onAll(ctx, func(ctx context.Context) error { return blocking.Sleep(ctx, 2*pollInterval) }); err != nil {
			return err
		}
	}
	return nil
}

// announce shows the part that begins, and the time that the rest should take.
func (s *script) announce(part string, left time.Duration) {
	if s.env.Index == s.plan.director {
		s.env.Announce("rehearsal: "+part, left)
	}
}

// save keeps what has been observed so far.
func (s *script) save(ctx context.Context) (err error) {
	s.result.Hosts, err = exchange(ctx, s.env, s.host.observed())
	if err == nil && s.env.Index == s.plan.director {
		s.acks.describe(&s.result)
		s.env.SaveRehearsal(&s.result)
	}
	return err
}
