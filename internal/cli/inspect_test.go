package cli

import (
	"context"
	"errors"
	"testing"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// TestInspectionCode: a reading that was stopped is not one that found nothing.
func TestInspectionCode(t *testing.T) {
	stopped := &storedir.Store{Deep: &storedir.Deep{Stopped: &storedir.Stopped{}}}
	for _, test := range []struct {
		i          *store.Inspection
		failOnWarn bool
		want       error
	}{
		{&store.Inspection{Store: &storedir.Store{Deep: &storedir.Deep{}}, Status: results.Warn}, false, nil},
		{&store.Inspection{Store: stopped, Status: results.Warn}, false, codeError(exitTool)},
		{&store.Inspection{Store: stopped, Status: results.Warn}, true, codeError(exitFail)},
		{&store.Inspection{Store: stopped, Status: results.Fail}, false, codeError(exitFail)},
	} {
		if got := inspectionCode(test.i, test.failOnWarn); got != test.want {
			t.Errorf("%+v, %v: %v, want %v", test.i, test.failOnWarn, got, test.want)
		}
	}
}

// TestInterruptible: what hangs, and what fails because the user ended it, ends with the
// exit code of an interrupted program; any other error is its own.
func TestInterruptible(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	own := errors.New("own")
	if err := cmderr.Interruptible(ctx, func() error { return own }); !errors.Is(err, own) {
		t.Errorf("%v", err)
	}
	cancel()
	hung := make(chan struct{})
	defer close(hung)
	for name, do := range map[string]func() error{"hangs": func() error { <-hung; return nil }, "fails": func() error { return ctx.Err() }} {
		if err := cmderr.Interruptible(ctx, do); exitCode(err) != exitInterrupted {
			t.Errorf("%s: %v", name, err)
		}
	}
}
