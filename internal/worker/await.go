package worker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/sys/linux"
)

// Timeouts bounds the wait for a worker. Zero means no timeout.
type Timeouts struct {
	Total time.Duration // until the task ends
	Idle  time.Duration // without progress, which is a message, a completed I/O wait, or CPU use
}

// OnIdle is called once per worker that has an idle timeout and has been idle for idleNotice, so
// that the user is notified before the timeout. Set it before the first worker starts.
var OnIdle = func(string) {}

// busyCPUDivisor defines progress by CPU time: a worker that uses 1/20 of a CPU is busy. On a hung
// volume it uses at most 3%, to sample the machine.
const busyCPUDivisor = 20

// idleNotice is the idle time after which OnIdle is called.
const idleNotice = 2 * time.Second

// Await calls each for every message until the task ends, a timeout expires or ctx is done. It
// does not stop the process.
func (p *Process[E]) Await(ctx context.Context, wait Timeouts, each func(Message[E])) error {
	const parts = 20
	part, partsLeft := time.Tick(wait.Total/parts), parts // nil for 0
	poll := newTimer(wait.Idle / 10)
	defer poll.Stop()
	// Time is counted in ticks rather than by the clock, so that it does not advance while this
	// process is suspended, as by Ctrl-Z.
	idle, notified := time.Duration(0), false
	var before []string
	lastCPU := time.Duration(math.MaxInt64) // starting up is not progress
	for {
		select {
		case m, ok := <-p.Messages:
			if !ok {
				return p.Crashed()
			}
			if m.Err != nil {
				return m.Err
			}
			if m.Done {
				return nil
			}
			each(m)
			idle = 0
		case <-poll.C:
			idle += wait.Idle / 10
			now, cpu := kernelWaits(p.PID()), cpuTime(p.PID())
			waitEnded := slices.ContainsFunc(before, func(wait string) bool { return !slices.Contains(now, wait) })
			if waitEnded || cpu-lastCPU >= wait.Idle/10/busyCPUDivisor {
				idle = 0 // slow or busy, not hung
			}
			before, lastCPU = now, cpu
			if idle >= wait.Idle {
				return p.timedOut(wait.Idle, len(now) > 0)
			} else if idle >= idleNotice && !notified {
				notified = true
				OnIdle(p.name)
			}
			poll.Reset(wait.Idle / 10)
		case <-part:
			if partsLeft--; partsLeft == 0 {
				return p.timedOut(wait.Total, idle >= wait.Idle/2 && len(before) > 0)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// newTimer returns a newTimer that never fires if after is 0.
func newTimer(after time.Duration) *time.Timer {
	if after <= 0 {
		after = math.MaxInt64
	}
	return time.NewTimer(after)
}

// timedOut returns the error for a worker that exceeded timeout. It matches ErrTimeout unless the
// worker was stopped by a signal, and also ErrBlocked if blocked is set or the file system is frozen.
func (p *Process[E]) timedOut(timeout time.Duration, blocked bool) error {
	if wasStopped(p.PID()) && len(kernelWaits(p.PID())) == 0 { // the volume is not the cause
		return &Error{Text: fmt.Sprintf("%s: worker process %d was stopped by a signal and did not finish in time", p.name, p.PID())}
	}
	t := &timeoutError{text: fmt.Sprintf("%s: %v after %v", p.name, ErrTimeout, timeout.Round(time.Millisecond))}
	if why := p.Blocked(); why == ErrFrozen {
		t.text, t.blocked = fmt.Sprintf("%s, %v", t.text, why), why
	} else if blocked {
		t.blocked = why
	}
	return t
}

// Blocked returns ErrFrozen if the worker waits for a frozen file system, and ErrBlocked
// otherwise.
func (p *Process[E]) Blocked() error {
	if linux.Host.Frozen(p.PID()) {
		return ErrFrozen
	}
	return ErrBlocked
}
