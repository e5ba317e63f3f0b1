package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"storebench/internal/cmderr"
)

// Call runs the named handler in a worker and returns its last event. Errors refer to the worker
// as name.
func Call[A any](ctx context.Context, name, handler string, task any) (result A, err error) {
	p, err := Start[A](name, handler, task)
	if err == nil {
		err = p.Await(ctx, Timeouts{Idle: IdleTimeout}, func(m Message[A]) { result = m.Event })
		p.Stop(2 * ExitGrace)
	}
	return result, CommandError(ctx, err)
}

// CallOnFile reads a file through a FileHandler in a worker. A descriptor inherited from the
// shell, such as /dev/stdin, is read in this process.
func CallOnFile[A any](ctx context.Context, name, handler string, read func(name string) (A, error)) (A, error) {
	if _, open := Descriptor(name); open {
		result, err := read(name)
		return result, cmderr.AsUsage(err)
	}
	return Call[A](ctx, name, handler, name)
}

// FileHandler returns the handler for CallOnFile. Errors of read are usage errors.
func FileHandler[A any](read func(name string) (A, error)) Handler {
	return Handle(func(_ context.Context, name string, out *Encoder) error {
		result, err := read(name)
		out.Send(result)
		return cmderr.AsUsage(err)
	})
}

// kindUsage marks a usage error on the pipe.
const kindUsage Kind = "usage"

// CommandError converts the error of a worker to that of the command: an interruption, a usage
// error, or a timeout with advice.
func CommandError(ctx context.Context, err error) error {
	var remote *Error
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		return cmderr.ErrInterrupted
	case errors.Is(err, ErrTimeout):
		return fmt.Errorf("%w: the volume is hung; check dmesg -T", err)
	case errors.As(err, &remote) && remote.Kind == kindUsage:
		return cmderr.AsUsage(err)
	}
	return err
}

// Handle adapts a typed function to a Handler. The process exits on cancellation, so do must not
// need to clean up.
func Handle[T any](do func(context.Context, T, *Encoder) error) Handler {
	return func(ctx context.Context, text json.RawMessage, out *Encoder) error {
		context.AfterFunc(ctx, func() { // there is nothing to clean up
			time.Sleep(ExitGrace)
			os.Exit(1) //nolint:forbidigo // a worker's handler may be blocked forever
		})
		var task T
		err := json.Unmarshal(text, &task)
		if err == nil {
			err = do(ctx, task, out)
		}
		if cmderr.IsUsage(err) {
			return &Error{Text: err.Error(), Kind: kindUsage}
		}
		return err
	}
}
