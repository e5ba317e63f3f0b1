package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// measure runs all rounds while watchers look at the keepers' events.
func (e *engine) measure(ctx context.Context) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	e.awaitBaselines(ctx, stop, e.watchAll(stop))
	if e.req.Precondition {
		e.precondition(ctx)
	}
	e.awaitStart(ctx)
	if e.req.Plan {
		e.search(ctx)
		return
	}
	if e.run.Profile.Steady {
		e.steadily(ctx)
	} else {
		e.check(ctx)
	}
	e.compare()
}

// compare holds what was measured against the baseline, if there is one.
func (e *engine) compare() {
	if e.req.Baseline != nil && !e.run.Interrupted {
		e.req.Baseline.Apply(e.end())
	}
}

// watchAll starts the watchers. Each canary that has a baseline is told of on
// ready.
func (e *engine) watchAll(stop context.CancelCauseFunc) (ready <-chan struct{}) {
	baselines := make(chan struct{}, len(e.grounds))
	for _, g := range e.grounds {
		go e.watch(g, stop, baselines)
	}
	return baselines
}

// awaitBaselines waits until every canary has a baseline, so that it is taken
// before our load begins.
func (e *engine) awaitBaselines(ctx context.Context, stop context.CancelCauseFunc, ready <-chan struct{}) {
	timeout := time.After(e.within(silence))
	for _, g := range e.grounds {
		if !e.canaried(g) {
			continue
		}
		select {
		case <-ready:
		case <-ctx.Done():
			return
		case <-timeout:
			stop(fmt.Errorf("the canary's first fsyncs: %w", errNoAnswer))
			return
		}
	}
}

// watch ends the run when a ground's reserve is reached, its canary slows down, or
// its keeper meets an error. It tells ready of the canary's baseline.
func (e *engine) watch(g *ground, stop context.CancelCauseFunc, ready chan<- struct{}) {
	var c canaryWatch
	for m := range g.keeper.Messages {
		ev := m.Event
		hadBaseline := c.baseline > 0
		switch {
		case m.Err != nil:
			stop(g.mark(m.Err))
		case ev.Space != nil && ev.Space.Bytes < g.reserve:
			stop(fmt.Errorf("%w: %s has %s %s, %s is kept", errReserve, g.Facts.Path, size(ev.Space.Bytes), ev.Space.Available(), size(g.reserve)))
		case ev.Space != nil && ev.Space.InodesKnown && ev.Space.Inodes < g.spare:
			stop(fmt.Errorf("%w: %s has %d inodes free, %d are kept", errReserve, g.Facts.Path, ev.Space.Inodes, g.spare))
		case e.canaried(g) && c.slow(ev.Canary):
			stop(fmt.Errorf("%w: median %.1f ms, at the start %.1f ms", errHurting, c.recent()*1e3, c.baseline*1e3))
		}
		if !hadBaseline && c.baseline > 0 {
			ready <- struct{}{}
		}
	}
	// Its events end with the run; before that nobody guards the ground.
	stop(&workerError{Kind: kindTool, Text: "the keeper of " + g.scratch.Path + " ended before the run did"})
}

// firstSets is after how many sets of rounds the limits are first held against what was
// measured, to see where time is needed. Three rounds are the least that tell how much rounds differ.
const firstSets = 3

// planned runs the rounds of the profile. The rounds of a step lie apart in
// time and the steps' order changes from set to set, so that neither a
// bad moment nor what the step before left is taken for the volume. The first set
// keeps the profile's order, in which storms come last: on a volume that is slow
// enough a storm leaves writes in flight that nothing ends, and what follows it
// could not be measured. The cells of a benchmark are all alike, and have no order.
//
// The steps whose limits are undecided after the first sets, and after each one that
// follows, get the time that further rounds of the others would take. Runs that begin
// together are to be compared, and that takes all rounds of each step.
func (e *engine) planned(ctx context.Context) {
	sets := 0
	for _, s := range e.plan.steps {
		sets = max(sets, s.Rounds)
	}
	for set := 1; set <= sets; set++ {
		if e.plan.checks() && e.req.StartAt.IsZero() && set > firstSets {
			e.focus()
		}
		order := e.plan.steps
		if set > 1 || !e.plan.checks() {
			order = e.shuffled(order)
		}
		for _, s := range order {
			if s.due(set, sets) && e.round(ctx, s) {
				e.confirm(ctx)
			}
		}
	}
}

// due says whether the step has a round in one of so many sets. It has its share of them after each set, or
// more, so that a run that ends before its last set leaves no step with too few.
func (s *plannedStep) due(set, sets int) bool { return s.done*sets < s.Rounds*set }

func (e *engine) shuffled(steps []*plannedStep) []*plannedStep {
	order := slices.Clone(steps)
	e.rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}

// focus leaves out what is planned beyond the first sets of the steps whose limits are
// decided, where those of others are not. A longest operation is only known for the rounds that
// were run: where one is judged, they stay.
func (e *engine) focus() {
	undecided := e.undecided(measure.Early)
	wanted := func(s *plannedStep) bool { return undecided[s.Title()] && !s.stopped && !s.Beside }
	if !slices.ContainsFunc(e.plan.steps, wanted) {
		return
	}
	for _, s := range e.plan.steps {
		if planned := min(s.Rounds, max(s.done, firstSets)); !wanted(s) && !s.judged(e.run.Profile.Limits, ofLongest) {
			e.total -= s.Rounds - planned
			s.Rounds = planned
		}
	}
}

// undecided are the steps that further rounds could decide, by a limit or against the baseline.
func (e *engine) undecided(sure measure.Confidence) map[string]bool {
	run := e.end()
	undecided := evaluate.UndecidedSteps(run, sure)
	if e.req.Baseline != nil {
		maps.Copy(undecided, e.req.Baseline.Undecided(run, sure))
	}
	return undecided
}

// extend gives each step that is undecided further rounds until it is decided, as far as
// the budget reaches. The limits are held against what was measured after the planned
// rounds, after each further set of rounds, and at the end. The first of these looks and
// the last are as sure as a verdict is; those in between, and those of focus, are surer,
// so that looking often does not make an answer by chance.
func (e *engine) extend(ctx context.Context) {
	undecided := e.undecided(measure.Final)
	for more := true; more; {
		more = false
		for _, s := range e.shuffled(e.furtherSet(undecided)) {
			more = e.round(ctx, s) || more
		}
		still := e.undecided(measure.Early)
		maps.DeleteFunc(undecided, func(title string, _ bool) bool { return !still[title] })
		if canary := e.plan.watching(); canary != nil && still[canary.Title()] { // what the further rounds met may ask for it
			undecided[canary.Title()] = true
		}
	}
}

// mostInSet bounds the rounds of a step between two looks, so that a short one is not run long after it is decided.
const mostInSet = 5

// furtherSet has each undecided step as often as its round fits into the longest of theirs. With one round
// each, a Raft group would leave a step of a second little of the budget. The canary gets what the others leave: its writes can take
// a pass away, and theirs have to earn it first.
func (e *engine) furtherSet(undecided map[string]bool) (set []*plannedStep) {
	steps := slices.DeleteFunc(slices.Clone(e.plan.steps), func(s *plannedStep) bool { return !undecided[s.Title()] || s.stopped })
	if len(steps) > 1 {
		steps = slices.DeleteFunc(steps, func(s *plannedStep) bool { return s.Beside })
	}
	var longest time.Duration
	for _, s := range steps {
		longest = max(longest, s.longest)
	}
	for _, s := range steps {
		times := max(1, min(longest/max(s.longest, 1), mostInSet))
		set = append(set, slices.Repeat([]*plannedStep{s}, int(times))...)
	}
	return set
}

// round runs one round of a step unless the run is halted or the step is
// stopped, and says whether it ran.
func (e *engine) round(ctx context.Context, s *plannedStep) bool {
	if e.halted == nil && ctx.Err() != nil {
		e.halt(s, context.Cause(ctx))
	}
	if e.halted != nil || s.stopped {
		return false
	}
	if !e.timeFor(s) {
		e.outOfTime(s)
		return false
	}
	s.done++
	title, most := s.Title(), max(s.done, s.Rounds)
	if s.done > s.Rounds {
		e.total++
	}
	e.tell(Progress{Step: title, Round: s.done, Rounds: most})
	began := time.Now()
	if s.done == 1 {
		s.first = began
	}
	err := e.perform(ctx, s)
	s.longest = max(s.longest, time.Since(began))
	e.done++
	e.tell(Progress{Step: title, Round: s.done, Rounds: most, Done: true})
	if err != nil {
		e.failed(ctx, s, err)
		e.judgeEarly(s)
	}
	s.Extended = s.done > s.Rounds && !e.run.Profile.Steady // which fills its budget
	e.endEarly()
	return true
}

// outOfTime ends a step, and notes it when not even its first rounds fitted.
func (e *engine) outOfTime(s *plannedStep) {
	s.stopped = true
	if s.done < s.Rounds && !(e.run.Profile.Steady && s.done > 0) {
		e.incident(results.OutOfTime, s.Title(), s.done+1, fmt.Errorf("%d of %d rounds fitted into the budget of %v", s.done, s.Rounds, time.Duration(e.run.Budget*float64(time.Second))))
	}
}

// work is one round in a worker of its own.
func (e *engine) work(ctx context.Context, s *plannedStep) error {
	name := fmt.Sprintf("%s-%d-%d", s.Name, e.done, s.done)
	p, err := start(s.Name, task{Round: &roundTask{
		Scratch: e.main().scratch, Raft: e.raftTask(s), Name: name, Left: s.left, Slice: e.sliceOf(), Probe: s.Probe, Set: s.Parameters,
		Duration: s.Duration, Warmup: s.Warmup, Devices: results.Devices(e.run.Volumes(s.Step)), Seed: e.rand.Uint64(),
		Servers: e.serversOf(s), Canary: e.plan.canary(s),
	}})
	if err != nil {
		return err
	}
	s.left = ""
	sampler := measure.StartContext(nil, p.PID())
	whole := s.Warmup + s.Duration + s.probe.Info().Extra + e.patience()
	wait := e.within(whole)
	err = await(ctx, p, wait, func(ev event) {
		e.add(s, ev.Measurements)
		e.add(e.plan.watching(), ev.Beside)
		s.Peak = max(s.Peak, ev.Peak)
		if ev.Cut {
			s.left = name
			e.cut(s)
		}
	})
	lost := sampler.Stop().CPULost()
	err = excused(errors.Join(err, e.bury(p, s, err, lost)), lost)
	if errors.Is(err, errNoAnswer) && !errors.Is(err, errStarved) && wait < whole && !errors.Is(err, errBlocked) && e.answer(ctx, s) {
		why := errNoTimeLeft
		if s.Raft && wait < s.Warmup+s.Duration+formTime {
			why = errNoTimeToForm
		}
		return fmt.Errorf("%w: it was ended after %v", why, wait.Round(time.Millisecond))
	}
	return err
}

// serversOf are who serve the volumes that a step writes to.
func (e *engine) serversOf(s *plannedStep) (all measure.Servers) {
	for _, g := range e.grounds {
		if g.kind == groundVolume || g.kind == groundTarget && s.hasPeers() {
			all.Processes = append(all.Processes, g.Servers.Processes...)
			all.Threads = append(all.Threads, g.Servers.Threads...)
		}
	}
	return all
}

// raftTask is what the Raft group of a step stands on besides the volume; nil for
// a step without one.
func (e *engine) raftTask(s *plannedStep) *raftTask {
	if !s.Raft {
		return nil
	}
	t := &raftTask{Program: e.req.Server.Program, Version: e.req.Server.Version}
	if !s.hasPeers() {
		return t
	}
	for _, g := range e.grounds {
		switch g.kind {
		case groundTarget:
			t.Targets = append(t.Targets, g.scratch)
		case groundMemory:
			t.Memory = &g.scratch
		}
	}
	return t
}

// cut ends a step whose round was ended with writes in flight. The limits of an
// informative step change nothing, and neither does this. A steady run goes on: what
// comes after a bad minute is what it is for, and its limits count what was given up.
func (e *engine) cut(s *plannedStep) {
	if e.run.Profile.Steady {
		return
	}
	s.stopped = true
	if !s.Informative {
		e.incident(results.Cut, s.Title(), s.done, errors.New("its writes were still in flight, so this step got no further round"))
	}
}

// failed makes an incident of a round's error and decides what may follow it.
func (e *engine) failed(ctx context.Context, s *plannedStep, err error) {
	var we *workerError
	switch {
	case errors.Is(err, errNoAnswer), errors.Is(err, errStarved):
		e.halt(s, err)
	case errors.Is(err, errNoTimeToForm):
		s.done--
		e.outOfTime(s)
	case errors.Is(err, errNoTimeLeft):
		e.cut(s)
	case ctx.Err() != nil:
		e.halt(s, context.Cause(ctx))
	case errors.As(err, &we) && we.Kind == kindVolume:
		s.stopped = true
		e.incident(results.VolumeError, s.Title(), s.done, we)
	case errors.As(err, &we) && we.Kind == kindSpace:
		e.halt(s, fmt.Errorf("%w: %s", errFull, we.Text))
	default:
		s.stopped = true
		e.incident(results.ToolError, s.Title(), s.done, err)
	}
}

// halt ends the run: no further round starts.
func (e *engine) halt(s *plannedStep, why error) { e.haltAt(s.Title(), s.done, why) }

// haltAt is halt in the given round of the step with that title.
func (e *engine) haltAt(title string, round int, why error) {
	e.halted = why
	if errors.Is(why, errCertain) {
		e.tellCertain()
		return
	}
	var we *workerError
	kind := results.Interrupted
	switch {
	case errors.Is(why, errStarved):
		kind = results.ToolError
	case errors.Is(why, errNoAnswer):
		kind = results.Stalled
	case errors.Is(why, errReserve), errors.Is(why, errFull):
		kind = results.Full
	case errors.Is(why, errHurting):
		kind = results.LiveImpact
	case errors.As(why, &we):
		kind = results.ToolError
		switch we.Kind {
		case kindVolume:
			kind = results.VolumeError
		case kindSpace:
			kind = results.Full
		}
	default:
		e.run.Interrupted = true
	}
	e.incident(kind, title, round, why)
}
