package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/sys/volume"
	"storebench/results/system"
)

// Canary is a small durable write at a fixed rate, for the life of a volume.
type Canary struct {
	Dir     string
	Every   time.Duration // from one write to the next
	Size    int64         // of a write in bytes; the file stays as large
	Reserve int64         // no write while less than that is available, in bytes
	Version string        // of storebench, for the marker of the scratch directory
}

// Beat is what a canary saw of its volume at one turn. One of the first four is set.
type Beat struct {
	// Removed says which directory of a dead run is gone, and whose it was. There is a
	// beat for each before the first Volume.
	Removed string         `json:"removed,omitempty"`
	Volume  *system.Volume `json:"volume,omitempty"` // when the canary's process begins
	Free    *system.Free   `json:"free,omitempty"`
	// Fault is why a turn failed. The canary begins anew.
	Fault error `json:"-"`
	// Wrote is nil beside Free where there was no room for a write.
	Wrote *Write `json:"wrote,omitempty"`
}

// Write is how long a canary's small durable write took, in seconds.
type Write struct {
	Whole float64 `json:"whole_seconds"` // to open the file, write to it and flush it
	Flush float64 `json:"flush_seconds"` // of that the flush
}

// retryWait is how long a worker that failed is not started again.
const retryWait = 2 * time.Second

// Watch keeps a canary on a volume until ctx ends, whatever the volume does, and tells
// each of its beats; while the volume hangs there are none. It returns an ErrUsage where
// the directory cannot be used from the beginning, and an error at the end where the
// volume gives no answer: then the canary's process removes the scratch directory when
// it does.
func Watch(ctx context.Context, c Canary, beat func(Beat)) error {
	t, failed := task{Watch: &watchTask{Canary: c}}, false
	err := attend(ctx, "canary", t, func(ev event) {
		if ev.Beat != nil {
			beat(*ev.Beat)
		}
	}, func(err error) { failed = true; beat(Beat{Fault: err}) })
	if errors.Is(err, errNoAnswer) {
		return fmt.Errorf("%s gives no answer (%w); its scratch directory goes when it does, or with: storebench clean %s", c.Dir, err, c.Dir)
	}
	if err != nil || failed {
		err = errors.Join(err, removeCanaries(context.WithoutCancel(ctx), c.Dir))
	}
	return err
}

// removeCanaries removes the scratch directories of canaries whose processes were killed.
func removeCanaries(ctx context.Context, dir string) error {
	left, err := lookForLeftovers(ctx, dir)
	for _, old := range left.Found {
		if old.Marker.Canary && old.Removable() {
			err = errors.Join(err, clear(ctx, old, volume.Asked{}, silence))
		}
	}
	return err
}

// FollowLog counts the lines that a nats-server writes to a log from now on, by what they
// tell (serverlog.Kind), until ctx ends. count is called each second while the log is
// read to its end, with nil where nothing was written.
func FollowLog(ctx context.Context, file string, count func(lines map[string]int64), failed func(error)) error {
	err := attend(ctx, "log", task{Follow: &followTask{File: file}}, func(ev event) { count(ev.Lines) }, failed)
	if errors.Is(err, errNoAnswer) {
		return nil // it has nothing to clean up
	}
	return err
}

// attend keeps one worker for a task alive until ctx ends, and starts another one when it
// failed and is gone: however long a volume hangs, it is one process that waits for it.
// What cannot work from the beginning is an ErrUsage.
func attend(ctx context.Context, name string, t task, each func(event), failed func(error)) error {
	heard := false
	for {
		err := attendOnce(ctx, name, t, func(ev event) {
			heard = true
			each(ev)
		})
		if ctx.Err() != nil {
			return err
		}
		if err = asUserError(err); errors.Is(err, ErrUsage) && !heard {
			return err
		}
		failed(err)
		select {
		case <-time.After(retryWait):
		case <-ctx.Done():
			return nil
		}
	}
}

// attendOnce runs a worker and returns when it is gone. Where ctx has ended and it gives no
// answer, it is left behind: it goes when it gets one.
func attendOnce(ctx context.Context, name string, t task, each func(event)) error {
	p, err := start(name, t)
	if err != nil {
		return err
	}
	messages, ending := p.Messages, ctx.Done()
	var exited <-chan struct{}
	var late <-chan time.Time
	done := false
	for {
		select {
		case m, ok := <-messages:
			switch {
			case !ok:
				messages, exited = nil, p.Exited
			case m.Err != nil:
				err, done = m.Err, true
			case m.Done:
				done = true
			default:
				each(m.Event)
			}
		case <-exited:
			if !done {
				return p.Crashed()
			}
			return err
		case <-ending:
			p.Release()
			ending, late = nil, time.After(silence+time.Second) // it gives itself silence to clean up
		case <-late:
			go p.Drain()
			return fmt.Errorf("%s: %w within %v", name, errNoAnswer, silence)
		}
	}
}

// FaultReason puts what a canary failed at into one of a few words: "io" where the volume
// gave an I/O error, "full", "directory" where it is missing or cannot be written, "other".
func FaultReason(err error) string {
	var we *workerError
	if !errors.As(err, &we) {
		return "other"
	}
	switch we.Kind {
	case kindVolume:
		return "io"
	case kindSpace:
		return "full"
	case kindUsage:
		return "directory"
	}
	return "other"
}

// FaultReasons are all that FaultReason returns.
var FaultReasons = []string{"io", "full", "directory", "other"}
