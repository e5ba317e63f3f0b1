package load

import (
	"context"
	"errors"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// timerSlack is how late a Go timer may wake, since the poller counts whole milliseconds.
	// Longer waits start with a timer, which can be canceled and holds no thread.
	timerSlack = 2 * time.Millisecond
	// kernelSlack is how late clock_nanosleep may wake. The remainder is spent spinning.
	kernelSlack = 20 * time.Microsecond
	// minSleep is the shortest wait that is worth a system call.
	minSleep = 60 * time.Microsecond
)

// preciseClock sleeps in the kernel, because Go timers are too coarse for 1,000 operations per
// second.
type preciseClock struct {
	timerClock
	origin int64 // CLOCK_MONOTONIC at start, nanoseconds
}

func newPreciseClock() Clock {
	c := &preciseClock{timerClock: timerClock{start: time.Now()}}
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return &c.timerClock
	}
	c.origin = now.Nano()
	return c
}

func (c *preciseClock) SleepUntil(ctx context.Context, t time.Duration) {
	for ctx.Err() == nil {
		switch wait := t - c.Now(); {
		case wait <= 0:
			return
		case wait > timerSlack:
			sleep(ctx, wait-timerSlack)
		case wait > minSleep:
			if !c.nanosleep(t - kernelSlack) {
				sleep(ctx, wait)
			}
		default:
			for c.Now() < t { // too short to sleep
				runtime.Gosched()
			}
		}
	}
}

// nanosleep sleeps until t or a signal, and reports whether the kernel supports the call.
func (c *preciseClock) nanosleep(t time.Duration) bool {
	// The default timer slack is 50 µs. It is set per thread, and the goroutine may have moved.
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	at := unix.NsecToTimespec(c.origin + int64(t))
	err := unix.ClockNanosleep(unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, &at, nil)
	return err == nil || errors.Is(err, unix.EINTR)
}
