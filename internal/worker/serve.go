package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
)

// Work does a task. Its context ends when nobody waits for it any more. An error that is no
// *Error is the tool's.
type Work func(ctx context.Context, task json.RawMessage, out *Out) error

// Serve is a worker: it reads one task from stdin, does it, and writes messages to stdout.
func Serve(work Work, stdin io.Reader, stdout io.Writer) error {
	in := json.NewDecoder(stdin)
	var task json.RawMessage
	if err := in.Decode(&task); err != nil {
		return fmt.Errorf("read the task (this command is for storebench itself): %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, stdin) // it ends with the process that holds the other end
		cancel()
	}()
	out := NewOut(stdout)
	err := work(ctx, task, out)
	end := line{Done: err == nil}
	if err != nil && !errors.As(err, &end.Err) {
		end.Err = &Error{Text: err.Error()}
	}
	out.send(end, nil)
	return nil // who waits has the error
}

// Out is where a worker says what it found. With nobody there to hear it, it is lost.
type Out struct {
	mu sync.Mutex
	to io.Writer
}

// NewOut has it said there.
func NewOut(to io.Writer) *Out { return &Out{to: to} }

// Say sends an event.
func (o *Out) Say(event any) {
	text, err := json.Marshal(event)
	if err != nil {
		o.send(line{Err: &Error{Text: fmt.Sprintf("encode %T: %v", event, err)}}, nil)
		return
	}
	o.send(line{Event: text}, nil)
}

// Fail says at once why the task has failed. The worker may go on to clean up: how that ends
// is its last message.
func (o *Out) Fail(why *Error) { _ = o.send(line{Err: why}, nil) }

// Write sends data.
func (o *Out) Write(data []byte) (int, error) {
	if len(data) == 0 {
		return 0, nil
	}
	return len(data), o.send(line{Data: len(data)}, data)
}

func (o *Out) send(l line, data []byte) error {
	head, err := json.Marshal(l)
	if err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, err = o.to.Write(append(head, '\n')); err == nil && data != nil {
		_, err = o.to.Write(data)
	}
	return err
}
