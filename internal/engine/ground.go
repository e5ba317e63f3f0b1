package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/sys/volume"
	processes "storebench/internal/worker"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// groundKind is what a ground is to the run.
type groundKind int

const (
	groundVolume groundKind = iota // the volume that is judged
	groundTarget                   // a further one, under another server of a Raft group
	groundMemory                   // under the servers of a Raft group that have no volume
)

// ground is a directory below which the run writes, in a scratch directory of its
// own with a keeper. What is known of it, its workers found out.
type ground struct {
	inspection
	kind    groundKind
	asked   string      // the directory as the user named it; empty where one is looked for
	need    probes.Need // of the whole run
	reserve int64       // bytes that stay free
	spare   int64       // inodes that stay free
	keeper  *process    // nil until it holds the lock
	scratch volume.Place
	stood   func(when string) bool // ends the look at its keeper; nil while there is none
}

// groundsOf are what the steps of a plan write to.
func groundsOf(req Request, p *plan) []*ground {
	all := []*ground{{kind: groundVolume, asked: req.Dir, need: p.need}}
	for _, dir := range req.Targets {
		all = append(all, &ground{kind: groundTarget, asked: dir, need: p.target})
	}
	if servers := int64(p.inMemory(req.Options)); servers > 0 {
		need := probes.Need{Bytes: servers * p.peer.Bytes, Files: servers * p.peer.Files}
		all = append(all, &ground{kind: groundMemory, asked: req.MemoryDir, need: need})
	}
	return all
}

// String names the ground for a person.
func (g *ground) String() string {
	path := g.Facts.Path
	if path == "" {
		path = g.asked
	}
	switch {
	case g.kind == groundVolume:
		return "the volume"
	case g.kind == groundTarget:
		return "the target " + path
	case path == "":
		return "the memory directory"
	}
	return "the memory directory " + path
}

// unanswered explains an error that was met while doing something on the ground.
// Memory that gives no answer says nothing of the volumes.
func (g *ground) unanswered(doing string, err error) error {
	switch {
	case !errors.Is(err, errNoAnswer), errors.Is(err, errStarved):
		return err
	case g.kind == groundMemory:
		return fmt.Errorf("%s %s: %w: name another one with --memory-dir", doing, g, err)
	}
	return g.mark(stalledError{fmt.Errorf("%s %s: %w", doing, g, err)})
}

// mark tells an error of a further volume from one of the volume that is judged.
func (g *ground) mark(err error) error {
	if g.kind != groundTarget {
		return err
	}
	return targetError{err, g.Facts.Path}
}

// main is the volume that is judged.
func (e *engine) main() *ground { return e.grounds[0] }

// look finds out what the grounds are.
func (e *engine) look(ctx context.Context) error {
	return e.onEach("the first look at", func(g *ground) error { return e.inspect(ctx, g) })
}

// onEach does something on each ground, up to the first error. One that gives no answer while
// this machine is short of CPU is not blamed.
func (e *engine) onEach(doing string, do func(*ground) error) error {
	for _, g := range e.grounds {
		around := measure.StartContext(nil)
		err := do(g)
		if lost := around.Stop().CPULost(); err != nil {
			return g.unanswered(doing, excused(err, lost))
		}
	}
	return nil
}

// inspect looks at a ground. It runs where the user stands, so that a relative
// directory means what the user meant; only the worker resolves it.
func (e *engine) inspect(ctx context.Context, g *ground) error {
	look := inspectTask{Dir: g.asked, Memory: g.kind == groundMemory}
	err := ask(ctx, "the volume of "+g.asked, task{Inspect: &look}, processes.Timeouts{Total: e.within(patient), Idle: e.within(silence)}, func(ev event) {
		if ev.Inspection != nil {
			g.inspection = *ev.Inspection
		}
	})
	err = asUserError(err)
	if g.kind == groundMemory && errors.Is(err, ErrUsage) {
		err = fmt.Errorf("%s: %w (--memory-dir names another)", g, err)
	}
	if err == nil && g.Waited >= standstill && e.judges(g) {
		e.incident(results.Waited, "", 0, g.mark(fmt.Errorf("it took %.1f s to create the first file on %s", g.Waited.Seconds(), g)))
	}
	e.describe()
	return err
}

// describe writes what is known of the grounds into the run.
func (e *engine) describe() {
	e.run.Volume = e.main().Facts
	if e.run.Volume.Path == "" { // it gave no answer
		e.run.Volume, _ = volume.Glance(e.main().asked)
		e.run.Volume.Path, e.run.Volume.Silent = cmp.Or(e.run.Volume.Path, e.main().asked), true
	}
	// Without root the search is always incomplete, so these are details and not warnings.
	for _, g := range e.grounds {
		for _, gap := range g.Guard.Blind {
			if note := "search for live JetStream data: " + gap; !slices.Contains(e.run.Volume.Notes, note) {
				e.run.Volume.Notes = append(slices.Clip(e.run.Volume.Notes), note)
			}
		}
	}
	if e.req.PowerCuts != nil && e.run.Volume.Persistence.State != system.NotPersistent {
		e.run.Volume.Persistence = *e.req.PowerCuts
	}
	if !e.plan.raft() {
		return
	}
	raft := &results.Raft{Server: e.req.Server.Version}
	if e.req.Server.Program == "" {
		raft.Server, raft.Linked = e.req.Tool.NATSServer, true
	}
	for _, g := range e.grounds[1:] {
		switch {
		case g.Facts.Path == "": // nothing is known of it yet
		case g.kind == groundTarget:
			raft.Targets = append(raft.Targets, g.Facts)
		default:
			raft.Peers = &g.Facts
		}
	}
	e.run.Raft = raft
}

// lock starts the keepers, and waits until each holds its scratch directory.
func (e *engine) lock(ctx context.Context) error {
	return e.onEach("making the scratch directory on", func(g *ground) error { return e.startKeeper(ctx, g) })
}

func (e *engine) startKeeper(ctx context.Context, g *ground) error {
	keeper, err := start("the volume of "+g.Facts.Path, task{Keep: e.keepTask(g)})
	if err != nil {
		return err
	}
	stood := e.standstills(g, keeper, false)
	first, err := e.firstWord(ctx, keeper)
	stood("while the scratch directory was made")
	if err == nil {
		g.keeper, g.scratch = keeper, first.Scratch
		if g.kind == groundTarget {
			g.stood = e.standstills(g, keeper, false)
		}
		if first.Lockless {
			e.record("%s has no directory locks: two runs at the same time would not notice each other, and leftovers are not removed automatically", g)
		}
		return e.roomBeside(g, first.Others)
	}
	_ = keeper.Finish(spentClosing) // what it has made it removes
	return err
}

func (e *engine) keepTask(g *ground) *keepTask {
	keep := &keepTask{
		Dir: volume.Place{Path: g.Facts.Path, ID: g.ID}, Interval: watchInterval, Reserve: g.reserve, Canary: e.canaried(g), Shared: g.kind == groundMemory,
		Marker: volume.Marker{Version: e.req.Tool.Version, RunID: e.run.ID, Started: e.run.Started, PID: os.Getpid(), Bytes: g.need.Bytes},
	}
	if keep.Canary {
		keep.Interval = canaryInterval
	}
	// The canary of the rounds does not write to a target. On the volume's own disk a second one would disturb what is measured.
	keep.Canary = keep.Canary || g.kind == groundTarget && e.judges(g) && g.shares(e.main()) == ""
	return keep
}

// canaried says whether a ground gets a canary: live data may lie beside it.
func (e *engine) canaried(g *ground) bool {
	return e.req.BesideLiveData && g.kind != groundMemory
}

// firstWord waits for the keeper's word that it holds the lock.
func (e *engine) firstWord(ctx context.Context, keeper *process) (first *kept, err error) {
	ctx, heard := context.WithCancel(ctx)
	defer heard()
	wait := processes.Timeouts{Total: e.within(patient), Idle: e.within(silence)}
	err = keeper.Await(ctx, wait, func(m message) {
		if first == nil {
			first = m.Event.Kept
			heard()
		}
	})
	if first != nil {
		return first, nil
	}
	return nil, asUserError(cmp.Or(err, errors.New("the process that keeps the lock did not report that it has it")))
}

// close ends the keepers, which remove the scratch directories, all at once: one
// that does not answer must not take the others' time. A volume that gave no
// answer gets only what is left of the budget for that; one that is merely slow
// may take a little longer than the budget. A keeper that takes longer still is left to
// finish by itself.
func (e *engine) close() {
	wait := silence
	switch {
	case e.ended:
		wait = afterInterrupt
	case e.halted == nil:
		wait = e.patience()
	case errors.Is(e.halted, errNoAnswer) && !errors.Is(e.halted, errStarved), errors.Is(e.halted, errCertain):
		wait = max(spentClosing, min(silence, time.Until(e.deadline)))
	}
	var ends errgroup.Group
	kept := make([]error, len(e.grounds))
	for i, g := range e.grounds {
		if g.keeper == nil {
			continue
		}
		if g.stood == nil && e.halted == nil {
			g.stood = e.standstills(g, g.keeper, false)
		}
		ends.Go(func() error {
			kept[i] = g.keeper.Finish(wait)
			if kept[i] != nil && !errors.Is(kept[i], errNoAnswer) { // it was killed, or the volume failed for a moment
				kept[i] = clear(context.Background(), volume.Leftover{Path: g.scratch.Path}, volume.Asked{}, wait)
			}
			return nil
		})
	}
	_ = ends.Wait() // none returns an error
	for i, err := range kept {
		g := e.grounds[i]
		e.lastAnswer(g, err)
		switch {
		case errors.Is(err, errNoAnswer):
			e.note("the scratch directory %s goes when the volume answers, or with: storebench clean %s", g.scratch.Path, g.Facts.Path)
		case err != nil:
			e.note("the scratch directory %s could not be removed (%v); remove it with: storebench clean %s", g.scratch.Path, err, g.Facts.Path)
		}
	}
}
