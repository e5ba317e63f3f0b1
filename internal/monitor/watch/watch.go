// Package watch keeps the long-running workers of storebench monitor alive: the canary and the log follower.
package watch

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/task"
	"storebench/internal/worker"
)

// restartDelay is the pause before a failed worker is replaced.
const restartDelay = 2 * time.Second

// supervise runs a task until ctx ends. It replaces a failed worker only after that has exited,
// so at most one process waits for a hung volume. It returns a usage error that precedes the
// first event, and passes other errors to failed.
func supervise[In, E any](ctx context.Context, label string, t task.Task[In, E], in In, each func(E), failed func(error)) error {
	started := false
	for {
		p, err := t.Start(label, in)
		if err == nil {
			err = awaitExit(ctx, label, p, func(event E) {
				started = true
				each(event)
			})
		}
		if ctx.Err() != nil {
			return err
		}
		if err = task.RestoreUsage(err); cmderr.IsUsage(err) && !started {
			return err
		}
		failed(err)
		select {
		case <-time.After(restartDelay):
		case <-ctx.Done():
			return nil
		}
	}
}

// awaitExit passes on a worker's events until it has exited. A worker that hangs after ctx has
// ended is abandoned; it exits when the volume recovers.
func awaitExit[E any](ctx context.Context, label string, p *worker.Process[E], each func(E)) (err error) {
	messages, canceled := p.Messages, ctx.Done()
	var exited <-chan struct{}
	var timeout <-chan time.Time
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
		case <-canceled:
			p.Release()
			canceled, timeout = nil, time.After(task.StallTimeout+time.Second) // time to clean up
		case <-timeout:
			go p.Drain()
			return fmt.Errorf("%s: %w after %v", label, worker.ErrTimeout, task.StallTimeout)
		}
	}
}
