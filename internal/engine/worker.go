package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/results/measure"
)

func (w *worker) do(ctx context.Context, t task) error {
	switch {
	case t.Inspect != nil:
		return w.inspect(ctx, *t.Inspect)
	case t.Keep != nil:
		return w.keep(ctx, *t.Keep)
	case t.Round != nil:
		return w.round(ctx, *t.Round)
	case t.Touch != nil:
		return w.touch(ctx, *t.Touch)
	case t.Settle != "":
		return probes.Settle(t.Settle)
	case t.Clear != nil:
		ctx, cancel := context.WithTimeout(ctx, t.Clear.Wait)
		defer cancel()
		return volume.Clear(ctx, t.Clear.Scratch, t.Clear.Asked)
	case t.Save != nil:
		return w.save(*t.Save)
	case t.Output != nil:
		return w.output(*t.Output)
	case t.Facts != nil:
		return w.facts(*t.Facts)
	case t.Host != nil:
		w.host(ctx, *t.Host)
		return nil
	case t.Store != nil:
		return t.Store.addUp(ctx, w.send)
	case t.Watch != nil:
		return w.watch(ctx, *t.Watch)
	case t.Follow != nil:
		return w.follow(ctx, *t.Follow)
	case t.Leftovers != nil:
		return w.leftovers(ctx, *t.Leftovers)
	}
	return errors.New("the task names nothing to do")
}

// inspect looks at a directory; only the writability check writes, and removes
// what it wrote.
func (w *worker) inspect(ctx context.Context, t inspectTask) error {
	found, err := look(ctx, t)
	if err != nil {
		return err
	}
	if t.Memory && found.Facts.InMemory() {
		found.FreeMemory = freeMemory()
	} else if found.Guard, err = liveStores(ctx, found.Facts.Path); err != nil {
		return err
	}
	w.send(event{Inspection: found})
	return nil
}

// look finds out what a directory is and whether it can be used. One that is full of
// leftovers can: they are removed, and it is looked at again.
func look(ctx context.Context, t inspectTask) (found *inspection, err error) {
	if t.Memory && t.Dir == "" {
		t.Dir = memoryDir()
	}
	began := time.Now()
	unusable := volume.CheckTarget(t.Dir)
	if unusable != nil && !full(unusable) {
		return nil, unusable
	}
	found = &inspection{Waited: time.Since(began)}
	if found.Facts, err = volume.Inspect(t.Dir); err != nil {
		return nil, err
	}
	if found.ID, err = volume.Identify(found.Facts.Path); err != nil {
		return nil, err
	}
	found.Servers.Processes, found.Servers.Threads = volume.Servers(found.Facts)
	if found.Leftovers, err = leftoversIn(ctx, found.Facts.Path); err != nil {
		return nil, err
	}
	if unusable != nil && !slices.ContainsFunc(found.Leftovers, volume.Leftover.Removable) {
		return nil, unusable
	}
	return found, nil
}

// sharedMemory is where Linux has a file system in memory for everybody.
const sharedMemory = "/dev/shm"

// memoryDir is a directory in memory or, where this system has none, the one for
// temporary files.
func memoryDir() string {
	if facts, err := volume.Inspect(sharedMemory); err == nil && facts.InMemory() {
		return sharedMemory
	}
	return os.TempDir()
}

func liveStores(ctx context.Context, dir string) (volume.Guard, error) {
	ctx, stop := context.WithTimeout(ctx, searchWait)
	defer stop()
	return volume.LiveStores(ctx, dir)
}

// Bounds of what looks around on the volume: it must not be taken for a volume
// that gives no answer.
const (
	lockWait   = 2 * time.Second // for the lock on DIR, which is held only while a run starts
	searchWait = 5 * time.Second // for JetStream stores; that it ended early is told
)

func leftoversIn(ctx context.Context, dir string) ([]volume.Leftover, error) {
	ctx, stop := context.WithTimeout(ctx, lockWait)
	defer stop()
	return volume.Leftovers(ctx, dir)
}

// round runs a probe in directories of its own and removes them.
func (w *worker) round(ctx context.Context, t roundTask) error {
	defer measure.StartSentinel(t.Servers, t.Devices)()
	probe, err := probes.With(t.Probe, t.Set)
	if err != nil {
		return err
	}
	return w.exercise(ctx, t, probe)
}

func (w *worker) exercise(ctx context.Context, t roundTask, probe probes.Probe) error {
	var entered sites
	defer entered.release()
	canary, err := w.watched(t, func() error { return entered.begin(ctx, t) })
	if err != nil {
		return err
	}
	env, err := entered.prepare(ctx, t)
	if err != nil {
		return errors.Join(err, canary.End(false))
	}
	env.Probe, env.Canary = probe.Info(), canary
	if t.Left != "" {
		if err := entered.removeLeft(t.Left); err != nil {
			return err
		}
	}
	measured, err := probe.Run(ctx, env)
	if notOfVolume(err) || stopped() != nil { // the operations that failed or waited for it would count against the volume
		measured = nil
	}
	if t.Slice > 0 {
		measure.Coarsen(measured, t.Slice)
	}
	// What was measured is told before the directories are removed: a volume that
	// hangs in the removal must not take the figures with it.
	cut := errors.Is(err, probes.ErrCut)
	probe.Info().Describe(measured)
	w.send(event{Measurements: measured, Cut: cut, Peak: peakMemory()})
	if cut {
		err = nil // writes are in flight; the directories go with the scratch directories
	} else {
		err = errors.Join(err, entered.remove())
	}
	return errors.Join(err, env.Canary.End(cut), stopped())
}

var stoppedFor = measure.Stopped // a test has its own

// stopped is the error of a round whose process somebody has stopped for a while.
func stopped() error {
	if took := stoppedFor(); took > 0 {
		return fmt.Errorf("storebench itself was stopped for %.1f s, as when its container or its machine is paused", took.Seconds())
	}
	return nil
}

// watched begins a round, and its canary where it has one. That writes in the scratch directory, and so goes on
// while the round's own directory is removed.
func (w *worker) watched(t roundTask, begin func() error) (*probes.Watching, error) {
	if t.Canary == nil {
		return nil, begin()
	}
	probe, err := probes.With("canary", t.Canary)
	if err != nil {
		return nil, err
	}
	canary, tell := probe.(*probes.Canary), func(r measure.Round) {
		if stopped() == nil {
			w.send(event{Beside: probes.Seen(r)})
		}
	}
	if err := canary.Await(begin, t.Devices, tell); err != nil {
		return nil, err
	}
	return canary.Watch(canaryFile, t.Devices, tell), nil
}

// kindOf says who is to blame for an error.
func kindOf(err error) errorKind {
	switch {
	case errors.Is(err, volume.ErrUnusable), errors.Is(err, ErrUsage):
		return kindUsage
	case full(err), errors.Is(err, errReserve):
		return kindSpace
	}
	isFault := func(fault error) bool { return errors.Is(err, fault) }
	if slices.ContainsFunc(faults, isFault) || slices.ContainsFunc(systemFaults, isFault) || deadServer(err) || errors.Is(err, probes.ErrVolume) {
		return kindVolume
	}
	return kindTool
}

// full says whether an error is that of a volume without room.
func full(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// notOfVolume says whether an error is one that any volume can give: a lack of room, a file that somebody removed, or
// a limit on this process's open files, memory or size of a file.
func notOfVolume(err error) bool {
	is := func(other error) bool { return errors.Is(err, other) }
	return kindOf(err) != kindVolume && (full(err) || slices.ContainsFunc([]error{fs.ErrNotExist, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EFBIG}, is))
}

// faults are the errors of a disk, or of the server behind it. systemFaults are
// those that mean this on one system alone.
var faults = []error{syscall.EIO, syscall.EROFS, syscall.ESTALE, syscall.ENODEV, syscall.ENXIO, syscall.ETIMEDOUT}

// deadServer says whether an error is that of a file whose FUSE server died. The
// same of a connection is none of the volume's.
func deadServer(err error) bool {
	switch e := err.(type) {
	case *fs.PathError, *os.LinkError:
		return errors.Is(err, syscall.ENOTCONN) || errors.Is(err, syscall.ECONNABORTED)
	case interface{ Unwrap() error }:
		return deadServer(e.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), deadServer)
	}
	return false
}

// canaryFile is what canaries write to, in the scratch directory that their process has entered.
const canaryFile = "canary"

// tidyWait is how long the last process of a run may take to let go of a scratch directory
// that is to be removed. A volume that ever answers again has done it by then.
const tidyWait = time.Hour

// keep makes the scratch directory, watches the volume, and removes the directory at the
// end. That holds when storebench was killed, and when the volume answers only long after.
func (w *worker) keep(ctx context.Context, t keepTask) error {
	signal.Ignore(syscall.SIGPIPE) // nobody may be left to tell, and the directory must go all the same
	create := volume.CreateScratch
	if t.Shared {
		create = volume.CreateSharedScratch
	}
	scratch, err := create(ctx, t.Dir, t.Marker)
	if err != nil {
		return err
	}
	if err := w.guard(ctx, t, scratch); err != nil {
		w.out.Fail(asWorkerError(err)) // now, and not when the directory is gone
	}
	return tidy(scratch)
}

func othersOn(ctx context.Context, scratch *volume.Scratch) ([]volume.Marker, error) {
	ctx, stop := context.WithTimeout(ctx, lockWait)
	defer stop()
	others, err := scratch.Others(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil // the keeper sees in time what they take
	}
	return others, err
}

// guard tells of the free space, and of the canary, until ctx ends.
func (w *worker) guard(ctx context.Context, t keepTask, scratch *volume.Scratch) error {
	if err := scratch.Enter(); err != nil {
		return err
	}
	// Now that others see what this run needs: of two that look at once at least one sees both.
	others, err := othersOn(ctx, scratch)
	if err != nil {
		return err
	}
	w.send(event{Kept: &kept{Scratch: scratch.Place, Lockless: scratch.Lockless, Others: others}})
	room := volume.Gauge(".")
	for {
		free, err := room()
		if err != nil {
			return err
		}
		ev := event{Space: &free}
		if t.Canary {
			_, flush, err := probes.WriteDurably(canaryFile, probes.CanaryBytes)
			if err != nil {
				return err
			}
			ev.Canary = flush.Seconds()
		}
		w.send(ev)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(t.next(free.Bytes)):
		}
	}
}

func tidy(scratch *volume.Scratch) error {
	ctx, stop := context.WithTimeout(context.Background(), tidyWait)
	defer stop()
	return scratch.Remove(ctx)
}

// fillRate is more than volumes take, in bytes a second.
const fillRate = 4e9

// next is when to read the free space again: before the reserve can be reached. A canary
// keeps its rate.
func (t keepTask) next(free int64) time.Duration {
	if t.Canary {
		return t.Interval
	}
	left := time.Duration(float64(free-t.Reserve) / fillRate * float64(time.Second))
	return min(t.Interval, max(left, t.Interval/20))
}
