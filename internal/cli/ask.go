package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"storebench/internal/worker"
)

// ask has a worker do what ends with one answer. Errors name it as name does.
func ask[A any](ctx context.Context, name, work string, task any) (answer A, err error) {
	p, err := worker.Start[A](name, work, task)
	if err == nil {
		err = p.Await(ctx, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[A]) { answer = m.Event })
		p.Stop(2 * endsWithin)
	}
	return answer, ofWorker(ctx, err)
}

// askOfFile has a worker read a file that the user names. What the shell has opened is no
// worker's to read.
func askOfFile[A any](ctx context.Context, name, work string, read func(name string) (A, error)) (A, error) {
	if _, open := descriptor(name); open {
		answer, err := read(name)
		return answer, asUsage(err)
	}
	return ask[A](ctx, name, work, name)
}

// answers is the worker's side of askOfFile.
func answers[A any](read func(name string) (A, error)) worker.Handler {
	return looks(func(_ context.Context, name string, out *worker.Encoder) error {
		answer, err := read(name)
		out.Send(answer)
		return asUsage(err)
	})
}

// usageKind is that of a worker's usageError.
const usageKind worker.Kind = "usage"

// ofWorker is a worker's error as this program's own.
func ofWorker(ctx context.Context, err error) error {
	var told *worker.Error
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		return codeError(exitInterrupted)
	case errors.Is(err, worker.ErrTimeout):
		return fmt.Errorf("%w: its volume hangs; dmesg -T may show why", err)
	case errors.As(err, &told) && told.Kind == usageKind:
		return usageError{err}
	}
	return err
}

// endsWithin is how long a worker that only looks has to end a program that it runs.
const endsWithin = 100 * time.Millisecond

// looks is the worker's side of what only looks.
func looks[T any](do func(context.Context, T, *worker.Encoder) error) worker.Handler {
	return func(ctx context.Context, text json.RawMessage, out *worker.Encoder) error {
		context.AfterFunc(ctx, func() { // it has nothing to put away
			time.Sleep(endsWithin)
			os.Exit(exitTool)
		})
		var task T
		err := json.Unmarshal(text, &task)
		if err == nil {
			err = do(ctx, task, out)
		}
		if err != nil && exitCode(err) == exitUsage {
			return &worker.Error{Text: err.Error(), Kind: usageKind}
		}
		return err
	}
}

// news is how far a worker is, or what it found in the end.
type news[A any] struct {
	Progress string `json:"progress,omitempty"`
	Found    *A     `json:"found,omitempty"`
}

// askAtLength is ask for what takes long: say hears how far it is. A volume that hangs is an
// ErrNoAnswer of the worker's, which has grace to end.
func askAtLength[A any](ctx context.Context, name, work string, task any, grace time.Duration, say func(string, ...any)) (found *A, err error) {
	p, err := worker.Start[news[A]](name, work, task)
	if err != nil {
		return nil, err
	}
	err = p.Await(ctx, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[news[A]]) {
		if m.Event.Found == nil {
			say("%s", m.Event.Progress)
			return
		}
		found = m.Event.Found
	})
	p.Stop(grace)
	return found, ofWorker(ctx, err)
}

// progressEvery is how often a person and the waiting process hear of a store that is read.
const progressEvery = 200 * time.Millisecond

// reporter is the worker's side of askAtLength.
type reporter struct {
	out  *worker.Encoder
	last time.Time
}

// say tells how far the worker is, unless it has just done so.
func (r *reporter) say(progress string) {
	if time.Since(r.last) >= progressEvery {
		r.last = time.Now()
		r.out.Send(news[any]{Progress: progress})
	}
}

// seen tells how much of a store was read.
func (r *reporter) seen(files, bytes int64) {
	r.say(fmt.Sprintf("%d files, %d MiB seen", files, bytes>>20))
}
