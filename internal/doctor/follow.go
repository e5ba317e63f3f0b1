package doctor

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/logs"
	"storebench/internal/input"
	"storebench/internal/nats/serverlog"
	"storebench/internal/worker"
)

const (
	// FollowEvery is how often the diagnosis is made while lines come.
	FollowEvery = time.Second
	// followWait is how long the ends of the files are waited for: one may lie on a volume
	// that hangs, or be long.
	followWait = 5 * time.Second
)

// follower are logs that grow while they are read.
type follower struct {
	FollowOutput
	mu     sync.Mutex
	logs   *logs.Lines
	behind sync.WaitGroup // files whose end was not reached yet
	latest *logs.Diagnosis
	lines  int64           // when it was made, and logs that hung
	told   *logs.Diagnosis // the last one that was told
	broken error           // the fatal error of Write
	stdin  io.Reader
	warned bool // that an output could not be written
}

// FollowOutput is where a followed diagnosis goes.
type FollowOutput struct {
	// Write writes a diagnosis. again is false for the first one, and final is true for the last.
	// Following goes on after err, and ends after fatal.
	Write func(d *logs.Diagnosis, again, final bool) (err, fatal error)
	// Warn is called with the first error of Write.
	Warn func(error)
}

// Follow writes the diagnosis of the logs, again when it changes, and once more when all pipes
// have ended or ctx is done. It returns the last diagnosis and the error of writing it.
func Follow(ctx context.Context, lines *logs.Lines, names []string, stdin io.Reader, out FollowOutput) (d *logs.Diagnosis, unwritten, err error) {
	f := &follower{FollowOutput: out, stdin: stdin, logs: lines}
	ended := f.read(ctx, names)
	caughtUp := make(chan struct{})
	go func() {
		f.behind.Wait()
		close(caughtUp)
	}()
	// Ctrl-C ends the readers, too, and watch may hear of that first.
	if err := f.watch(ctx, caughtUp, ended); err != nil && ctx.Err() == nil {
		return nil, nil, err
	}
	unwritten = f.tell(true)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.told == nil && ctx.Err() != nil {
		return nil, nil, cmderr.ErrInterrupted
	}
	return f.told, unwritten, recognised(lines, names)
}

// read reads all logs at once. The channel gets the first error, or nil when all have
// ended. What still waits when the program ends is left behind.
func (f *follower) read(ctx context.Context, names []string) <-chan error {
	labels, read := logLabels(names), make(chan error, len(names))
	for i, name := range names {
		source := f.logs.Source(labels[i])
		f.behind.Add(1)
		caughtUp := sync.OnceFunc(f.behind.Done)
		go func() {
			read <- f.readOne(ctx, name, caughtUp, func(e serverlog.Event) {
				f.mu.Lock()
				defer f.mu.Unlock()
				source.Add(e)
			})
		}()
	}
	ended := make(chan error, 1)
	go func() {
		for range names {
			if err := <-read; err != nil {
				ended <- err
				return
			}
		}
		ended <- nil
	}()
	return ended
}

// readOne reads a log, a file on at its end. A pipe is caught up with at once. One that hangs
// is a finding, and is not read any further.
func (f *follower) readOne(ctx context.Context, name string, caughtUp func(), add func(serverlog.Event)) error {
	in, err := input.Log{Name: name, Stdin: f.stdin, IdleTimeout: worker.IdleTimeout}.Open(ctx, true, caughtUp)
	if err == nil {
		err = errors.Join(input.ParseLog(name, in, add), in.Close())
	}
	if errors.Is(err, worker.ErrTimeout) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.logs.Hung(err.Error())
		caughtUp()
		return nil
	}
	return err
}

// watch tells the diagnosis when it changes, first when every file was read to its end, or
// should have been.
func (f *follower) watch(ctx context.Context, caughtUp <-chan struct{}, ended <-chan error) error {
	select {
	case <-caughtUp:
	case <-time.After(followWait):
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
	tick := time.NewTicker(FollowEvery)
	defer tick.Stop()
	for {
		if err := f.tell(false); err != nil && !f.warned {
			f.warned = true // the next one may be written
			f.Warn(err)
		}
		if f.broken != nil {
			return f.broken
		}
		select {
		case <-tick.C:
		case err := <-ended:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// tell writes the diagnosis if it has changed, and at the end also if there are further lines.
func (f *follower) tell(end bool) (err error) {
	d := f.diagnose()
	if d == f.told || f.told != nil && !end && d.Same(f.told) {
		return nil
	}
	err, f.broken = f.Write(d, f.told != nil, end)
	f.told = d
	return err
}

// diagnose makes the diagnosis of all lines so far, nil where there are none.
func (f *follower) diagnose() *logs.Diagnosis {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, lines := f.logs.Recognised()
	if lines += int64(f.logs.Hangs()); lines != f.lines { // both only grow
		f.latest, f.lines = f.logs.Diagnose(), lines
	}
	return f.latest
}
