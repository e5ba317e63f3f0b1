package runner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"storebench/results/system"
)

// Measurement and the time limit start at the requested time.
func TestAwaitStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestRunner(Config{}, t.TempDir())
		at := time.Now().Add(90*time.Second + 300*time.Millisecond)
		r.result.StartAt, r.result.Host.Clock = at, &system.Clock{Synchronized: new(true), MaxError: .01}
		r.awaitStart(t.Context())
		if now := time.Now(); !now.Equal(at) || !r.result.Started.Equal(at) || !r.Deadline.Equal(at.Add(time.Minute)) {
			t.Errorf("returned at %v with start %v and deadline %v, want start %v", now, r.result.Started, r.Deadline, at)
		}
		if len(r.result.Notes) > 0 {
			t.Errorf("notes = %q, want none for a punctual start with a synchronized clock", r.result.Notes)
		}

		time.Sleep(3 * time.Second)
		r.awaitStart(t.Context()) // as if preflight had taken that long
		requireNote(t, r, "started 3s late")

		r.result.Host.Clock.Synchronized = new(false)
		ctx, stop := context.WithTimeout(t.Context(), time.Second/2)
		defer stop()
		r.result.StartAt = time.Now().Add(time.Hour)
		before := time.Now()
		r.awaitStart(ctx)
		if waited := time.Since(before); waited != time.Second/2 {
			t.Errorf("awaitStart returned %v after cancellation", waited-time.Second/2)
		}
		requireNote(t, r, "clock is not synchronized")
	})
}
