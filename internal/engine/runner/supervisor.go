package runner

// Each target has a supervisor: a worker that creates and locks the scratch directory, reports
// the free space during the run, and removes the directory at the end.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes"
	"storebench/internal/results"
	"storebench/internal/results/system"
	"storebench/internal/sys/volume"
)

const (
	// pollInterval is how often a supervisor reads the free space. With live data it uses
	// livePollInterval, and times an fsync at each poll.
	pollInterval     = 200 * time.Millisecond
	livePollInterval = 50 * time.Millisecond
	// shortCleanupTimeout bounds cleanup after Ctrl-C or a hang.
	shortCleanupTimeout = 2 * time.Second
	// minCleanupTimeout bounds cleanup if the scratch directory could not be created.
	minCleanupTimeout = 700 * time.Millisecond
)

// startSupervisors starts a supervisor for each target, and returns when every scratch directory is locked.
func (r *session) startSupervisors(ctx context.Context) error {
	return r.eachTarget("creating the scratch directory on", func(t *target) error { return r.startSupervisor(ctx, t) })
}

// startSupervisor starts the worker that creates and locks t's scratch directory, and waits for the lock.
func (r *session) startSupervisor(ctx context.Context, t *target) error {
	p, err := supervisorTask.Start("the volume of "+t.Facts.Path, r.supervisorInput(t))
	if err != nil {
		return err
	}
	endWatch := r.watchWaits(t, p, allWaits)
	locked, err := r.awaitLock(ctx, p)
	endWatch("while the scratch directory was created")
	if err != nil {
		_ = p.Finish(minCleanupTimeout) // it removes whatever it created
		return err
	}
	t.supervisor = p
	t.scratch = locked.Scratch
	if locked.Lockless {
		r.note("%s does not support directory locks: "+
			"concurrent runs cannot detect each other, and leftovers are not removed automatically", t)
	}
	if t.role == rolePrimary && r.MaxWait > 0 && len(locked.Others) > 0 {
		return &busyError{t.Facts.Path, locked.Others}
	}
	return r.checkSharedSpace(t, locked.Others)
}

func (r *session) supervisorInput(t *target) supervisorInput {
	in := supervisorInput{
		Dir:      volume.DirRef{Path: t.Facts.Path, ID: t.ID},
		Interval: pollInterval, Reserve: t.reserve, Shared: t.role == roleMemory,
		Marker: volume.Marker{
			Version: r.result.Tool.Version, RunID: r.result.ID, Started: r.result.Started,
			PID: os.Getpid(), Bytes: t.need.Bytes,
		},
	}
	if r.leader != nil {
		in.Marker.Group = r.leader.runID
	}
	if r.guardsLiveData(t) {
		in.TimeFsync = true
		in.Interval = livePollInterval
	}
	return in
}

// guardsLiveData reports whether a slowdown of t ends the run.
func (r *session) guardsLiveData(t *target) bool { return r.AllowLive && t.role != roleMemory }

// awaitLock waits for a supervisor's first event, which describes the scratch directory that it has locked.
func (r *session) awaitLock(ctx context.Context, p *worker.Process[supervisorEvent]) (*lockedScratch, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var locked *lockedScratch
	err := p.Await(ctx, r.setupTimeouts(), func(m worker.Message[supervisorEvent]) {
		if locked == nil {
			locked = m.Event.Locked
			cancel()
		}
	})
	if locked != nil {
		return locked, nil
	}
	err = cmp.Or(err, errors.New("the supervisor exited without locking the scratch directory"))
	return nil, worker.RestoreUsage(err)
}

// watchAll runs watch for every target in the background. With AllowLive, the channel receives a value once
// the baseline is known: the volume's fsync latency without this run's load.
func (r *session) watchAll(cancel context.CancelCauseFunc) <-chan struct{} {
	baseline := make(chan struct{}, 1)
	for _, t := range r.targets {
		go r.watch(t, cancel, baseline)
	}
	return baseline
}

// awaitBaseline delays the load until the idle latency of a live volume is known.
func (r *session) awaitBaseline(ctx context.Context, cancel context.CancelCauseFunc, baseline <-chan struct{}) {
	if !r.AllowLive {
		return
	}
	select {
	case <-baseline:
	case <-ctx.Done():
	case <-time.After(r.capToDeadline(worker.StallTimeout)):
		cancel(fmt.Errorf("measuring the baseline fsync latency: %w", worker.ErrTimeout))
	}
}

// watch cancels the run if t reaches its reserve, its live data slows down, or its supervisor fails.
func (r *session) watch(t *target, cancel context.CancelCauseFunc, baseline chan<- struct{}) {
	var live liveGuard
	for m := range t.supervisor.Messages {
		free := m.Event.Free
		hadBaseline := live.hasBaseline()
		switch {
		case m.Err != nil:
			cancel(m.Err)
		case free != nil && free.Bytes < t.reserve:
			cancel(fmt.Errorf("%w: %s has %s %s, %s is reserved",
				worker.ErrReserve, t.Facts.Path, formatSize(free.Bytes), free.Available(), formatSize(t.reserve)))
		case free != nil && free.InodesKnown && free.Inodes < t.spareInodes:
			cancel(fmt.Errorf("%w: %s has %d inodes free, %d are reserved",
				worker.ErrReserve, t.Facts.Path, free.Inodes, t.spareInodes))
		case r.guardsLiveData(t) && live.observe(m.Event.Fsync):
			cancel(fmt.Errorf("%w: median %.1f ms, baseline %.1f ms",
				errLiveImpact, live.median()*1e3, live.baseline*1e3))
		}
		if !hadBaseline && live.hasBaseline() {
			baseline <- struct{}{}
		}
	}
	// Without its supervisor the target is unguarded, so the rounds must end. Once they have, this does nothing.
	cancel(&worker.Error{Kind: worker.KindTool, Text: "the supervisor of " + t.scratch.Path + " exited unexpectedly"})
}

// close ends the supervisors, which remove their scratch directories, and warns of any directory that remains.
// The supervisors end in parallel, so that a hung one does not use up the others' time.
func (r *session) close(interrupted bool) {
	timeout := r.cleanupTimeout(interrupted)
	var wg sync.WaitGroup
	errs := make([]error, len(r.targets))
	endWatch := make([]func(when string) bool, len(r.targets))
	for i, t := range r.targets {
		if t.supervisor == nil { // no scratch directory was locked
			continue
		}
		if r.halted == nil {
			endWatch[i] = r.watchWaits(t, t.supervisor, allWaits)
		}
		wg.Go(func() { errs[i] = t.finishSupervisor(timeout) })
	}
	wg.Wait()

	for i, t := range r.targets {
		if endWatch[i] != nil {
			stillBlocked := endWatch[i]("while the scratch directory was removed")
			timedOut := errors.Is(errs[i], worker.ErrTimeout)
			if stillBlocked && timedOut && !interrupted {
				r.checkCleanupHang(t)
			}
		}
		r.warnOfRemains(t, errs[i])
	}
}

// cleanupTimeout returns how long to wait for the removal of the scratch directories.
func (r *session) cleanupTimeout(interrupted bool) time.Duration {
	switch {
	case interrupted, isStall(r.halted):
		return shortCleanupTimeout
	case r.halted == nil:
		return r.maxOverrun()
	}
	return worker.StallTimeout
}

// finishSupervisor has t's supervisor remove the scratch directory and exit. A supervisor that exceeds the
// timeout is left running, and removes the directory when the volume recovers.
func (t *target) finishSupervisor(timeout time.Duration) error {
	err := t.supervisor.Finish(timeout)
	if err == nil || errors.Is(err, worker.ErrTimeout) {
		return err
	}
	// The supervisor was killed, or its error may be transient, so a new worker tries again.
	scratch := volume.Leftover{Path: t.scratch.Path}
	return removeScratch(context.Background(), scratch, volume.ClearOptions{}, timeout)
}

// checkCleanupHang records an incident if t's supervisor is blocked by a hung volume, rather than a slow one.
func (r *session) checkCleanupHang(t *target) {
	if hang := awaitWorker(context.Background(), t, t.supervisor); isStall(hang) {
		r.addIncidentOutsideRounds(results.Stalled, fmt.Errorf("removing the scratch directory: %w", hang))
	}
}

// warnOfRemains tells the user how to remove t's scratch directory if its removal ended with an error.
func (r *session) warnOfRemains(t *target, err error) {
	switch {
	case errors.Is(err, worker.ErrTimeout):
		r.warn("the scratch directory %s will be removed when the volume responds, or run: %s",
			t.scratch.Path, r.CleanAddress.command(t.Facts.Path))
	case err != nil:
		r.warn("the scratch directory %s could not be removed (%v); remove it with: %s",
			t.scratch.Path, err, r.CleanAddress.command(t.Facts.Path))
	}
}

// supervisorInput is the input of supervisorTask.
type supervisorInput struct {
	Dir       volume.DirRef
	Marker    volume.Marker
	Interval  time.Duration // longest time between polls
	TimeFsync bool          // time an fsync at each poll
	Reserve   int64         // bytes that stay free
	Shared    bool          // other runs may be alive in Dir
}

// supervisorEvent is a message from a supervisor. Locked is set in the first, and the other fields
// in all later ones.
type supervisorEvent struct {
	Locked *lockedScratch
	Free   *system.Free
	Fsync  float64 // latency in seconds; 0 without TimeFsync
}

// lockedScratch describes the scratch directory that a supervisor has created and locked.
type lockedScratch struct {
	Scratch  volume.DirRef
	Lockless bool
	Others   []volume.OtherRun // runs in other directories of the same file system
}

var supervisorTask = worker.Define("supervise", supervise)

// supervise is the worker side of a supervisor. It removes its scratch directory even if the
// parent was killed, or the volume recovers much later.
func supervise(ctx context.Context, in supervisorInput, out worker.Out[supervisorEvent]) error {
	signal.Ignore(syscall.SIGPIPE) // clean up even if the parent is gone
	create := volume.CreateScratch
	if in.Shared {
		create = volume.CreateSharedScratch
	}
	scratch, err := create(ctx, in.Dir, in.Marker)
	if err != nil {
		return err
	}
	if err := poll(ctx, in, scratch, out); err != nil {
		out.Fail(err) // now, since the removal may hang
	}
	return removeOwnScratch(scratch)
}

// poll sends the locked scratch directory as the first event. Until ctx ends, it then sends the free space
// and, with in.TimeFsync, the latency of a small synced write.
func poll(ctx context.Context, in supervisorInput, scratch *volume.Scratch, out worker.Out[supervisorEvent]) error {
	if err := scratch.Chdir(); err != nil {
		return err
	}
	// Our marker is visible by now, so of two runs that start together at least one sees the other.
	others, err := otherRuns(ctx, scratch)
	if err != nil {
		return err
	}
	out.Send(supervisorEvent{Locked: &lockedScratch{
		Scratch: scratch.DirRef, Lockless: scratch.Lockless, Others: others,
	}})
	freeSpace := volume.FreeSpaceFunc(".")
	for {
		free, err := freeSpace()
		if err != nil {
			return err
		}
		event := supervisorEvent{Free: &free}
		if in.TimeFsync {
			fsync, err := probes.WriteDurably(canaryFile, probes.SmallWrite)
			if err != nil {
				return err
			}
			event.Fsync = fsync.Seconds()
		}
		out.Send(event)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(in.nextPoll(free.Bytes)):
		}
	}
}

// otherRuns returns the other runs on the same file system. A timeout is not an error.
func otherRuns(ctx context.Context, scratch *volume.Scratch) ([]volume.OtherRun, error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	others, err := scratch.OtherRuns(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil // polling still protects the reserve
	}
	return others, err
}

// maxFillRate is an upper bound on how fast a volume can fill up, in bytes per second.
const maxFillRate = 4e9

// nextPoll returns the delay until the next poll, which shrinks as free space nears the reserve.
// With TimeFsync the interval is fixed, because each poll also writes to the volume.
func (in supervisorInput) nextPoll(free int64) time.Duration {
	if in.TimeFsync {
		return in.Interval
	}
	untilReserve := time.Duration(float64(free-in.Reserve) / maxFillRate * float64(time.Second))
	shortest := in.Interval / 20
	delay := max(untilReserve, shortest)
	return min(delay, in.Interval)
}
