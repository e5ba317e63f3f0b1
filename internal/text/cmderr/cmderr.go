// Package cmderr classifies the errors of a command as usage errors or interruptions, and formats
// them for the terminal without credentials. Package cli maps them to exit codes.
package cmderr

import (
	"context"
	"errors"
	"fmt"
)

// usageError is a mistake in the command's arguments.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

// Usagef returns a usage error with a formatted message.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// AsUsage marks err, unless nil, as a usage error.
func AsUsage(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}

// IsUsage reports whether err was made by Usagef or AsUsage.
func IsUsage(err error) bool { return errors.As(err, new(usageError)) }

// ErrNoVerdict starts the error of a command that has found, before it measured anything, that the hosts lack what a
// verdict needs.
var ErrNoVerdict = errors.New("no verdict")

// ErrInterrupted means that the user interrupted the command. [Message] returns "" for it.
var ErrInterrupted = errors.New("interrupted")

// Interruptible runs fn, which may block on a pipe or a hung volume, and abandons it when ctx is
// done. After cancellation, any error becomes ErrInterrupted.
func Interruptible(ctx context.Context, fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case <-ctx.Done():
		return ErrInterrupted
	case err := <-done:
		if err != nil && ctx.Err() != nil {
			return ErrInterrupted
		}
		return err
	}
}
