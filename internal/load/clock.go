package load

import (
	"context"
	"time"
)

// Clock is a monotonic clock.
type Clock interface {
	// Now returns the time since an arbitrary fixed origin.
	Now() time.Duration
	// SleepUntil returns once Now is at least t, or soon after ctx is done.
	SleepUntil(ctx context.Context, t time.Duration)
}

// NewClock returns the most precise clock available. On Linux it wakes within tens of microseconds.
// Elsewhere it is the same as NewTimerClock.
func NewClock() Clock { return newPreciseClock() }

// NewTimerClock returns a clock based on Go timers, which wake up to a millisecond late. It follows
// the virtual time of testing/synctest.
func NewTimerClock() Clock { return &timerClock{start: time.Now()} }

type timerClock struct{ start time.Time }

func (c *timerClock) Now() time.Duration { return time.Since(c.start) }

func (c *timerClock) SleepUntil(ctx context.Context, t time.Duration) {
	for wait := t - c.Now(); wait > 0 && ctx.Err() == nil; wait = t - c.Now() {
		sleep(ctx, wait)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
