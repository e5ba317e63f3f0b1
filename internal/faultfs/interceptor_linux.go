package faultfs

import (
	"errors"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// interceptor applies the current faults to every operation of a FUSE server, and counts the
// operations.
type interceptor struct {
	mu         sync.Mutex
	injectors  chain
	armed      time.Time
	released   chan struct{} // closed to wake delayed operations
	paused     bool          // faults are disabled but keep their state
	poweredOff bool          // every operation fails
	counts     Counts
}

func newInterceptor() *interceptor {
	return &interceptor{released: make(chan struct{}), armed: time.Now(), paused: true}
}

// set replaces the faults and wakes the operations that the old ones delayed.
func (g *interceptor) set(faults []Fault, seed uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.injectors = armAll(faults, seed)
	g.armed = time.Now()
	g.release()
}

// pause disables or re-enables the faults without resetting their state.
func (g *interceptor) pause(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paused = on
	g.release()
}

// setPowerOff sets whether all operations, including delayed ones, fail with EIO.
func (g *interceptor) setPowerOff(poweredOff bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.poweredOff = poweredOff
	g.release()
}

// release wakes all delayed operations. The caller holds mu.
func (g *interceptor) release() {
	close(g.released)
	g.released = make(chan struct{})
}

// snapshot returns a copy of the counters.
func (g *interceptor) snapshot() Counts {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.counts
}

// errSkip means that an operation must be acknowledged without being performed.
var errSkip = errors.New("operation skipped")

// errFlip means that a read must return its data with one bit flipped.
var errFlip = errors.New("bit flipped")

// intercept delays an operation as the faults require. It returns nil if the caller should perform
// it, errSkip, errFlip, or the injected errno.
func (g *interceptor) intercept(o operation) error {
	began := time.Now()
	e, released := g.decide(o, began)
	wait(began.Add(e.delay), released)
	spin(e.cpu, released)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.poweredOff:
		g.counts.Errors++
		return syscall.EIO
	case e.errno != 0:
		g.counts.Errors++
		return e.errno
	}
	g.counts.add(o)
	if e.flip {
		return errFlip
	}
	if e.skip {
		return errSkip
	}
	return nil
}

// decide returns the effect of the faults on o, and a channel whose closing cancels the delay.
func (g *interceptor) decide(o operation, at time.Time) (effect, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.paused || g.poweredOff {
		return effect{}, g.released
	}
	return g.injectors.inject(o, at.Sub(g.armed)), g.released
}

func (c *Counts) add(o operation) {
	switch o.op {
	case opRead:
		c.Reads++
		c.ReadBytes += uint64(o.bytes)
	case opWrite:
		c.Writes++
		c.WrittenBytes += uint64(o.bytes)
	case opFlush, opFsync:
		c.Flushes++
	case opFsyncDir:
		c.DirSyncs++
	}
}

// preciseSleep is the final part of a wait, which uses clock_nanosleep because a Go timer can fire
// a millisecond late.
const preciseSleep = 3 * time.Millisecond

// wait returns at the given time, or soon after released is closed.
func wait(until time.Time, released <-chan struct{}) {
	if d := time.Until(until); d > preciseSleep {
		timer := time.NewTimer(d - preciseSleep)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-released:
			return
		}
	}
	sleepUntil(until)
}

// spin consumes d of CPU time, or returns early when released is closed.
func spin(d time.Duration, released <-chan struct{}) {
	if d <= 0 {
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for end := threadTime() + d; threadTime() < end; {
		select {
		case <-released:
			return
		default:
		}
	}
}

// threadTime returns the CPU time used by the calling thread.
func threadTime() time.Duration {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used) // always supported
	return time.Duration(used.Nano())
}

// sleepUntil sleeps with clock_nanosleep. The deadline is absolute, so that the call can be
// restarted after Go's preemption signals.
func sleepUntil(until time.Time) {
	d := time.Until(until)
	if d <= 0 {
		return
	}
	var now unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) != nil {
		time.Sleep(d)
		return
	}
	end := unix.NsecToTimespec(now.Nano() + int64(d))
	for unix.ClockNanosleep(unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, &end, nil) == unix.EINTR {
	}
}
