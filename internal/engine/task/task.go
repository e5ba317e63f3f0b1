// Package task defines typed operations that run in a worker process.
//
// A hung disk blocks a thread that no signal can end, so the parent process makes no system
// call on a volume and holds no descriptor on it. Whatever touches a volume is a Task, and the
// parent waits for it with a timeout.
package task

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"storebench/internal/worker"
)

// HandlerName is the name under which the worker command must run Serve.
const HandlerName = "engine"

// StallTimeout is how long a volume may be unresponsive before it counts as stalled. After
// 10 s a Raft leader considers its quorum lost (lostQuorumInterval in nats-server's raft.go).
const StallTimeout = 10 * time.Second

// ExitGrace is how long a worker gets to exit by itself before it is killed.
const ExitGrace = 100 * time.Millisecond

// Task is an operation that takes an In and emits events of type E.
type Task[In, E any] struct{ name string }

// None is the event of a task that returns no data. Sending one shows that the task is alive.
type None struct{}

// handlers are the worker sides of all tasks, by name.
var handlers = map[string]worker.Handler{}

// Define registers the worker side of a task under a unique name. Call it in a package-level
// declaration, so that the worker process registers it too.
func Define[In, E any](name string, handle func(context.Context, In, Out[E]) error) Task[In, E] {
	handlers[name] = func(ctx context.Context, text json.RawMessage, out *worker.Encoder) error {
		var in In
		if err := json.Unmarshal(text, &in); err != nil {
			return fmt.Errorf("read the task: %w", err)
		}
		return handle(ctx, in, Out[E]{out})
	}
	return Task[In, E]{name}
}

// envelope is the JSON form of a task on the worker's stdin: its name and its input.
type envelope[In any] struct {
	Name  string `json:"name"`
	Input In     `json:"input"`
}

// Serve runs one task in the worker process and classifies its error.
func Serve(ctx context.Context, text json.RawMessage, out *worker.Encoder) error {
	var t envelope[json.RawMessage]
	if err := json.Unmarshal(text, &t); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	handle := handlers[t.Name]
	if handle == nil {
		return fmt.Errorf("unknown task %q", t.Name)
	}
	if err := handle(ctx, t.Input, out); err != nil {
		return toWorkerError(err)
	}
	return nil
}

// Out sends a task's events to the parent process.
type Out[E any] struct{ out *worker.Encoder }

// Send emits an event.
func (o Out[E]) Send(event E) { o.out.Send(event) }

// Fail reports an error immediately. The task may go on to clean up.
func (o Out[E]) Fail(err error) { o.out.Fail(toWorkerError(err)) }

// Start starts a worker for the task. Errors refer to it by label.
func (t Task[In, E]) Start(label string, in In) (*worker.Process[E], error) {
	return worker.Start[E](label, HandlerName, envelope[In]{t.name, in})
}

// Call runs the task and returns the last event that it sent, even if it then failed.
func (t Task[In, E]) Call(ctx context.Context, label string, in In, timeouts worker.Timeouts) (last E, err error) {
	p, err := t.Start(label, in)
	if err != nil {
		return last, err
	}
	err = p.Await(ctx, timeouts, func(m worker.Message[E]) { last = m.Event })
	p.Stop(ExitGrace)
	return last, err
}
