package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"storebench/internal/text/cmderr"
)

// handler runs a task in the worker. Its context is canceled when the parent stops waiting. An
// error other than *Error is reported as an internal error.
type handler func(ctx context.Context, task json.RawMessage, out *encoder) error

// handlers is the registry of all handlers, by name.
var handlers = map[string]handler{}

// UnknownTask is in the error of a worker that does not have a task, as with an older version of storebench.
const UnknownTask = "unknown handler"

// IsTask reports whether a task was defined under name.
func IsTask(name string) bool { return handlers[name] != nil }

// Serve is the main function of a worker. It runs the task that was defined under name.
func Serve(name string, stdin io.Reader, stdout io.Writer) error {
	handle, known := handlers[name]
	if !known {
		return cmderr.Usagef("%s %q (this command is internal to storebench)", UnknownTask, name)
	}
	return serveTask(handle, stdin, stdout)
}

// serveTask reads the input of a task from stdin, runs handle on it, and
// writes messages to stdout. It returns an error only if the task cannot be read.
func serveTask(handle handler, stdin io.Reader, stdout io.Writer) error {
	in := json.NewDecoder(stdin)
	var task json.RawMessage
	if err := in.Decode(&task); err != nil {
		return fmt.Errorf("read the task (this command is internal to storebench): %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	out := newEncoder(stdout)
	go func() {
		defer cancel()
		for {
			var request json.RawMessage
			if err := in.Decode(&request); err != nil { // the parent has closed the pipe or exited
				return
			}
			out.requests <- request
		}
	}()
	err := handle(ctx, task, out)
	end := frame{Done: err == nil}
	if err != nil && !errors.As(err, &end.Err) {
		end.Err = &Error{Text: err.Error()}
	}
	out.sendFrame(end)
	return nil // the parent reports the error
}

// encoder sends a worker's messages to its parent. They are dropped if the parent is gone.
type encoder struct {
	mu sync.Mutex
	w  io.Writer
	// requests has the messages in the other direction.
	requests chan json.RawMessage
}

// newEncoder returns an encoder that writes to w.
func newEncoder(w io.Writer) *encoder {
	return &encoder{w: w, requests: make(chan json.RawMessage, queueLength)}
}

// Send sends event as JSON. An event that cannot be encoded fails the task.
func (e *encoder) Send(event any) {
	text, err := json.Marshal(event)
	if err != nil {
		e.Fail(&Error{Text: fmt.Sprintf("encode %T: %v", event, err)})
		return
	}
	e.sendFrame(frame{Event: text})
}

// Fail reports the failure of the task immediately. The worker may go on to clean up; its last
// message has the outcome of that.
func (e *encoder) Fail(err *Error) { e.sendFrame(frame{Err: err}) }

// Write sends raw bytes, which the parent receives as Message.Data.
func (e *encoder) Write(data []byte) (int, error) {
	if len(data) == 0 {
		return 0, nil
	}
	return len(data), e.writeFrame(frame{Data: len(data)}, data)
}

// sendFrame writes a frame without data. A write fails only if the parent is gone, so nobody is left to inform.
func (e *encoder) sendFrame(f frame) { _ = e.writeFrame(f, nil) }

func (e *encoder) writeFrame(f frame, data []byte) error {
	head, err := json.Marshal(f)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	// The first newline ends any line that another program has begun on the same stream.
	_, err = fmt.Fprintf(e.w, "\n%s\n", head)
	if err == nil && data != nil {
		_, err = e.w.Write(data)
	}
	return err
}
