package worker

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"storebench/internal/sys/reexec"
	"storebench/internal/upstream"
)

// StallTimeout is how long a volume may be unresponsive before it counts as stalled. After that time, a Raft leader
// considers its quorum lost.
const StallTimeout = upstream.LostQuorumInterval

// ExitGrace is how long a worker gets to exit by itself before it is killed.
const ExitGrace = 100 * time.Millisecond

// Task is an operation that runs in a worker. It takes an In and emits events of type E, both as JSON.
type Task[In, E any] struct {
	name    string
	command []string // see Via
}

// None is the event of a task that returns no data. Sending one shows that the task is alive.
type None struct{}

// Define registers the worker side of a task under a unique name. Call it in a package-level
// declaration, so that the worker process registers the task too. The context of handle is canceled when
// the parent stops waiting, and its error reaches the parent as an *Error with a Kind.
func Define[In, E any](name string, handle func(context.Context, In, Out[E]) error) Task[In, E] {
	serve := func(ctx context.Context, text json.RawMessage, out *encoder) error {
		var in In
		if err := json.Unmarshal(text, &in); err != nil {
			return fmt.Errorf("read the task: %w", err)
		}
		if err := handle(ctx, in, Out[E]{out}); err != nil {
			return toWorkerError(err)
		}
		return nil
	}
	handlers[name] = serve
	return Task[In, E]{name: name}
}

// Via returns the task for a worker that command starts, such as kubectl exec. The command gets the arguments of
// a worker, and must pass on its stdin and stdout. A nil command stands for this program.
func (t Task[In, E]) Via(command []string) Task[In, E] {
	t.command = command
	return t
}

// ExitOnCancel makes the worker exit ExitGrace after ctx is done. It is for a task that has nothing to
// clean up and may block forever, such as on a pipe, so that its worker does not outlive a killed parent.
func ExitOnCancel(ctx context.Context) {
	context.AfterFunc(ctx, func() {
		time.Sleep(ExitGrace) // the task may have child processes to end
		os.Exit(1)            //nolint:forbidigo // the task may never return
	})
}

// Out sends a task's events to the parent process.
type Out[E any] struct{ out *encoder }

// Send emits an event.
func (o Out[E]) Send(event E) { o.out.Send(event) }

// Write sends raw bytes, which the parent receives as Message.Data.
func (o Out[E]) Write(data []byte) (int, error) { return o.out.Write(data) }

// Fail reports an error immediately. The task may go on to clean up.
func (o Out[E]) Fail(err error) { o.out.Fail(toWorkerError(err)) }

// Requests returns what the parent sends with Process.Send, until ctx is done. A task may call it once.
func Requests[R, E any](ctx context.Context, o Out[E]) <-chan R {
	requests := make(chan R, queueLength)
	go func() {
		for {
			select {
			case text := <-o.out.requests:
				var request R
				_ = json.Unmarshal(text, &request) // the parent is the same program
				requests <- request
			case <-ctx.Done():
				return
			}
		}
	}()
	return requests
}

// Args returns the arguments with which storebench runs the task.
func (t Task[In, E]) Args() []string { return []string{Command, t.name} }

// Start starts a worker for the task. Errors refer to it by label. The worker inherits files, from
// InheritedFD on (not on Windows). It has its own process group, so that Ctrl-C reaches only this program.
func (t Task[In, E]) Start(label string, in In, files ...*os.File) (*Process[E], error) {
	return t.StartWith(label, in, func(args []string) (*Child, error) {
		command := t.command
		if command == nil {
			path, err := reexec.Path()
			if err != nil {
				return nil, err
			}
			command = []string{path}
		}
		cmd := exec.Command(command[0], slices.Concat(command[1:], args)...)
		cmd.SysProcAttr = reexec.NewProcessGroup()
		cmd.ExtraFiles = files
		child, err := Spawn(cmd)
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", label, err)
		}
		return child, nil
	})
}

// StartWith is Start for a worker that launch starts, by running storebench with args.
func (t Task[In, E]) StartWith(label string, in In, launch func(args []string) (*Child, error)) (*Process[E], error) {
	input, err := json.Marshal(in)
	if err != nil {
		return nil, fmt.Errorf("encode the task of %s: %w", label, err)
	}
	child, err := launch(t.Args())
	if err != nil {
		return nil, err
	}
	return attach[E](child, label, input), nil
}

// FirstEvent returns the first event in the output of a worker that has run the task. It reports false if there is none.
func (t Task[In, E]) FirstEvent(output string) (event E, ok bool) {
	m, err := readMessage[E](bufio.NewReader(strings.NewReader(output)), t.name)
	return m.Event, err == nil && m.Err == nil && !m.Done
}

// Call runs the task and returns the last event that it sent, even if it then failed.
func (t Task[In, E]) Call(ctx context.Context, label string, in In, timeouts Timeouts) (last E, err error) {
	p, err := t.Start(label, in)
	if err != nil {
		return last, err
	}
	err = p.Await(ctx, timeouts, func(m Message[E]) { last = m.Event })
	p.Stop(ExitGrace)
	return last, err
}
