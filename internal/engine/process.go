package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	processes "storebench/internal/worker"
)

// Work is the name of what the engine has workers do, and Serve does it.
const Work = "engine"

// process is a worker as the engine sees it.
type process = processes.Process[event]

// message is what it says at a time.
type message = processes.Message[event]

// workerError is an error that crossed the pipe.
type workerError = processes.Error

type errorKind = processes.Kind

// errNoAnswer is in the error of a worker that was killed at its deadline.
var errNoAnswer = processes.ErrTimeout

func start(name string, t task) (*process, error) { return processes.Start[event](name, Work, t) }

// await hands each event of a worker to each until its task ends, or the wait, or ctx.
func await(ctx context.Context, p *process, wait time.Duration, each func(event)) error {
	return p.Await(ctx, processes.Timeouts{Total: wait}, func(m message) { each(m.Event) })
}

// call runs a worker for a short task and waits for its end.
func call(ctx context.Context, name string, t task, wait time.Duration, each func(event)) error {
	return ask(ctx, name, t, processes.Timeouts{Total: wait}, each)
}

// ask is call with any patience.
func ask(ctx context.Context, name string, t task, wait processes.Timeouts, each func(event)) error {
	p, err := start(name, t)
	if err != nil {
		return err
	}
	err = p.Await(ctx, wait, func(m message) { each(m.Event) })
	p.Stop(100 * time.Millisecond)
	return err
}

// Serve is the worker's side: it does a task and says who is to blame for its error.
func Serve(ctx context.Context, text json.RawMessage, out *processes.Encoder) error {
	var t task
	if err := json.Unmarshal(text, &t); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	w := &worker{out}
	if err := w.do(ctx, t); err != nil {
		return asWorkerError(err)
	}
	return nil
}

// worker does one task.
type worker struct{ out *processes.Encoder }

func asWorkerError(err error) *workerError { return &workerError{Text: err.Error(), Kind: kindOf(err)} }

func (w *worker) send(ev event) { w.out.Send(ev) }
