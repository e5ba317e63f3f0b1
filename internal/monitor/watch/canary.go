package watch

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"
	"time"

	"storebench/internal/engine/leftover"
	"storebench/internal/engine/task"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/probes"
	"storebench/results/system"
)

// Canary configures a small write with fsync at a fixed rate.
type Canary struct {
	Dir      string
	Interval time.Duration // between writes
	Size     int64         // of a write and of the file, in bytes
	Reserve  int64         // writes pause while fewer bytes are free
	Version  string        // of storebench, for the scratch directory's marker
}

// Event is one report of a canary. Exactly one of the first four fields is set.
type Event struct {
	// Removed describes a leftover that was removed. These events precede Volume.
	Removed string
	Volume  *system.Volume // sent when the canary's process starts
	Free    *system.Free
	// Err is why the canary failed. It is then restarted.
	Err error `json:"-"`
	// Latency accompanies Free, unless there was too little free space to write.
	Latency *WriteLatency
}

// WriteLatency is the latency of a canary's write, in seconds.
type WriteLatency struct {
	Total float64 // open, write and fsync
	Fsync float64
}

// Volume runs a canary until ctx ends, and calls emit for each event; there are none while the
// volume hangs. It returns a usage error if the directory is unusable from the start, and an error
// if the volume hangs at the end. The worker then removes its scratch directory when it can.
func Volume(ctx context.Context, c Canary, emit func(Event)) error {
	failed := false
	err := supervise(ctx, "canary", canaryTask, c, emit, func(err error) { failed = true; emit(Event{Err: err}) })
	if errors.Is(err, worker.ErrTimeout) {
		return fmt.Errorf("%s is not responding (%w); its scratch directory will be removed when it responds, or run: storebench clean %s", c.Dir, err, c.Dir)
	}
	if err != nil || failed {
		err = errors.Join(err, leftover.CleanCanaries(context.WithoutCancel(ctx), c.Dir))
	}
	return err
}

// ErrorLabels are the values of ErrorLabel.
var ErrorLabels = []string{"io", "full", "directory", "other"}

// ErrorLabel returns the metric label for an Event's Err. "directory" means missing or not writable.
func ErrorLabel(err error) string {
	if we, ok := errors.AsType[*worker.Error](err); ok {
		switch we.Kind {
		case task.KindVolume:
			return "io"
		case task.KindSpace:
			return "full"
		case task.KindUsage:
			return "directory"
		}
	}
	return "other"
}

// spareInodes are left free; the canary uses three.
const spareInodes = 16

// canaryFile is the file in the scratch directory that each canary write overwrites.
const canaryFile = "canary"

var canaryTask = task.Define("canary", runCanary)

// runCanary writes until ctx ends. It removes its scratch directory even if the parent was
// killed, or the volume recovers much later.
func runCanary(ctx context.Context, c Canary, out task.Out[Event]) (err error) {
	signal.Ignore(syscall.SIGPIPE) // clean up even if the parent is gone
	facts, err := prepareDir(ctx, c.Dir, out)
	if err != nil {
		return err
	}
	id, err := volume.Identify(facts.Path)
	if err != nil {
		return err
	}
	dir := volume.DirRef{Path: facts.Path, ID: id}
	out.Send(Event{Volume: &facts})
	var scratch *volume.Scratch
	defer func() {
		if scratch != nil {
			err = errors.Join(err, leftover.RemoveOwn(scratch))
		}
	}()
	tick := time.NewTicker(c.Interval)
	defer tick.Stop()
	freeSpace := volume.FreeSpaceFunc(facts.Path)
	for {
		free, err := freeSpace()
		if err != nil {
			return err
		}
		event := Event{Free: &free}
		if free.Bytes >= c.Reserve+c.Size && (free.Inodes > spareInodes || !free.InodesKnown) {
			if scratch == nil {
				if scratch, err = volume.CreateSharedScratch(ctx, dir, c.marker()); err != nil {
					return err
				}
				if err := scratch.Chdir(); err != nil {
					return err
				}
			}
			total, fsync, err := probes.WriteDurably(canaryFile, c.Size)
			if err != nil {
				return err
			}
			event.Latency = &WriteLatency{total.Seconds(), fsync.Seconds()}
		}
		out.Send(event)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// prepareDir inspects dir and removes leftovers. It fails if one cannot be removed, because each
// restart would then add another.
func prepareDir(ctx context.Context, dir string, out task.Out[Event]) (system.Volume, error) {
	if err := volume.CheckTarget(dir); err != nil && !task.IsFull(err) {
		return system.Volume{}, err
	}
	facts, err := volume.Inspect(dir)
	if err != nil {
		return facts, err
	}
	found, err := leftover.Scan(ctx, facts.Path)
	if err != nil {
		return facts, err
	}
	for _, old := range found {
		if !old.Removable() {
			continue
		}
		if err := volume.Clear(ctx, old.Path, volume.ClearOptions{}); err != nil {
			return facts, fmt.Errorf("cannot remove leftover %s: %w", old.Path, err)
		}
		out.Send(Event{Removed: leftover.RemovedMessage(old)})
	}
	return facts, nil
}

// marker returns the marker that identifies the canary's scratch directory.
func (c Canary) marker() volume.Marker {
	now := time.Now().UTC()
	return volume.Marker{Version: c.Version, Started: now, Canary: true, RunID: volume.NewRunID("watch-", now)}
}
