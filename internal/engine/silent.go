package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	processes "storebench/internal/worker"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

// What a worker that gives no answer says of the volume.

// errNoTimeLeft is the error of a round that the end of the budget cut short, seconds after
// it should have ended, while the volume answered: it would have had more time, so
// that it is no stall for certain.
var errNoTimeLeft = errors.New("the round did not fit into the rest of the budget")

// errNoTimeToForm is that of a round whose Raft group had no more time than the servers on
// sound disks may need to form one, so that it tells nothing.
var errNoTimeToForm = errors.New("the Raft group had too little of the budget left to form")

// formTime is how long three servers may take to form a group (formBound in probes).
const formTime = 20 * time.Second

// answer says whether the volumes that a step writes to take a small durable write each
// at once. All are asked at the same time: the run is past its budget.
func (e *engine) answer(ctx context.Context, s *plannedStep) bool {
	var asked sync.WaitGroup
	var silent atomic.Bool
	for _, g := range e.grounds {
		if g.kind != groundVolume && !(g.kind == groundTarget && s.hasPeers()) {
			continue
		}
		touch := touchTask{Scratch: g.scratch, Bytes: probes.CanaryBytes}
		asked.Go(func() {
			if call(ctx, "touch", task{Touch: &touch}, answerWait, func(event) {}) != nil {
				silent.Store(true)
			}
		})
	}
	asked.Wait()
	return !silent.Load()
}

// standstill is from when on a wait that no measurement sees takes a pass away: the 2 s at which nats-server warns. It fails nothing,
// since a volume may have to be woken, and its server may lack a CPU.
const standstill = 2 * time.Second

// judges says whether the run gives a verdict on a ground.
func (e *engine) judges(g *ground) bool {
	return g.kind != groundMemory && e.plan.checks() && !e.req.Needs
}

// standstills looks at a worker on a ground where no canary is judged, and tells the run of one at its end. That says whether it
// still lasts. A worker that waits for the data of others, too, stands still only while the device has a request: the data may
// move on another device, or on one that counts nothing.
func (e *engine) standstills(g *ground, p *process, forOthers bool) (end func(when string) (lasts bool)) {
	if !e.judges(g) {
		return func(string) bool { return false }
	}
	completed, idle := measure.Completions(g.Facts.Device.Name), uint64(0)
	stop := p.WatchStalls(func() uint64 {
		requests, more := completed()
		if forOthers && !more {
			idle++
		}
		return requests + idle
	})
	return func(when string) bool {
		const unseen = 2 * processes.PollInterval
		longest, now := stop()
		if longest+unseen >= standstill {
			e.incident(results.Waited, "", 0, g.mark(fmt.Errorf("%s stood still for about %.1f s %s", g, (longest+unseen).Seconds(), when)))
		}
		return now+unseen >= standstill
	}
}

// settle asks at the end of a check whether a write has failed that nobody waited for: most messages and states are
// never flushed. That writes out what others have in memory, too, so it may take long, and live data is spared it.
func (e *engine) settle(ctx context.Context) {
	if e.halted != nil || !e.plan.checks() || e.req.BesideLiveData {
		return
	}
	p, err := start("settle", task{Settle: e.main().Facts.Path})
	if err != nil {
		return
	}
	defer p.Stop(100 * time.Millisecond)
	defer e.standstills(e.main(), p, true)("in the last sync")
	err = await(ctx, p, max(e.within(silence), standstill+answerWait), func(event) {})
	if we, ok := errors.AsType[*workerError](err); ok && we.Kind == kindVolume {
		e.incident(results.VolumeError, "", 0, fmt.Errorf("a write in the background has failed: %w", we))
	}
}

// lastAnswer tells the run what the keeper of a ground met, whose end had this error.
func (e *engine) lastAnswer(g *ground, err error) {
	if g.stood == nil {
		return
	}
	when := "while the scratch directory was removed"
	if g.kind == groundTarget {
		when = "during the run"
	}
	if g.stood(when) && errors.Is(err, errNoAnswer) && e.halted == nil && !e.ended {
		e.incident(results.Stalled, "", 0, g.mark(fmt.Errorf("removing the scratch directory: %w", err)))
	}
	g.stood = nil
}

var errStarved = errors.New("no answer in time while this machine was short of CPU")

// excused is an error of a worker that gave no answer while this share of the
// CPUs was lost. Who is blocked in the kernel needs no CPU.
func excused(err error, lost float64) error {
	if errors.Is(err, errNoAnswer) && !errors.Is(err, errBlocked) && lost >= measure.CPUMuch {
		return fmt.Errorf("%w %.0f %% of the time, so this run cannot say whether the volume or the CPU is the cause (%w)", errStarved, 100*lost, err)
	}
	return err
}

// bury waits for the worker's end. A worker that is done but blocked in the
// kernel, with writes in flight, gets the time that a volume has; after that the
// volume counts as stalled. Where much of the CPUs was lost, a killed worker may also take
// long to end for want of one.
func (e *engine) bury(p *process, s *plannedStep, outcome error, lost float64) error {
	grace := 100 * time.Millisecond
	if outcome == nil {
		grace = e.within(e.patience())
	}
	pid := p.PID()
	switch {
	case p.Stop(grace):
		return nil
	case outcome != nil && !errors.Is(outcome, errNoAnswer):
		e.note("process %d of %s is still blocked in the kernel and was left behind", pid, s.Title())
		return nil // it was not given the time that a volume has
	case lost >= measure.CPUMuch && !p.Stuck():
		return fmt.Errorf("%w from process %d, which was killed", errNoAnswer, pid)
	}
	return fmt.Errorf("%w from process %d, which is %w and was left behind", errNoAnswer, pid, p.Blocked())
}

// errBlocked is in the error of a process that nothing ends: it waits for the
// volume.
var errBlocked, errFrozen = processes.ErrBlocked, processes.ErrFrozen
