package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"storebench/results/system"
)

// TestAwaitStart: measuring begins at the moment asked for, and the budget counts from then.
func TestAwaitStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := engineOf(t, Options{}, t.TempDir())
		at := time.Now().Add(90*time.Second + 300*time.Millisecond)
		e.req.StartAt, e.req.Host.Clock = at, &system.Clock{Synchronised: new(true), Off: .01}
		e.awaitStart(t.Context())
		if now := time.Now(); !now.Equal(at) || !e.run.Started.Equal(at) || !e.deadline.Equal(at.Add(time.Minute)) {
			t.Errorf("at %v: began at %v, until %v; want to begin at %v", now, e.run.Started, e.deadline, at)
		}
		if len(e.run.Notes) > 0 {
			t.Errorf("notes %q of a run that began in time, by a good clock", e.run.Notes)
		}

		time.Sleep(3 * time.Second)
		e.awaitStart(t.Context()) // as if getting ready had taken that long
		requireNote(t, e, "began 3s after the moment")

		e.req.Host.Clock.Synchronised = new(false)
		ctx, stop := context.WithTimeout(t.Context(), time.Second/2)
		defer stop()
		e.req.StartAt = time.Now().Add(time.Hour)
		before := time.Now()
		e.awaitStart(ctx)
		if waited := time.Since(before); waited != time.Second/2 {
			t.Errorf("it waited %v after it was told to end", waited-time.Second/2)
		}
		requireNote(t, e, "clock is not synchronised")
	})
}
