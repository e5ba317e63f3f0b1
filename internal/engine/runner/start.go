package runner

import (
	"context"
	"fmt"
	"time"
)

// lateStart is the smallest delay of a synchronized start that gets a warning. Synchronized runs last much longer.
const lateStart = time.Second

// awaitStart waits for the synchronized start or the end of ctx, and restarts the time limit.
func (r *Runner) awaitStart(ctx context.Context) {
	at := r.result.StartAt
	if at.IsZero() || r.halted != nil {
		return
	}
	r.checkClock()
	if left := time.Until(at); left > 0 {
		r.progress(Progress{Note: fmt.Sprintf("ready; measurement starts at %s, in %v", at.Format(time.RFC3339), left.Round(time.Second))})
		r.progress(Progress{Step: "waiting until " + at.Format(time.TimeOnly)})
	}
	for left := time.Until(at); left > 0 && ctx.Err() == nil; left = time.Until(at) {
		select {
		case <-ctx.Done():
		case <-time.After(min(left, time.Second)): // the clock may be set meanwhile
		}
	}
	now := time.Now()
	if late := now.Sub(at); late >= lateStart {
		r.warn("measurement started %v late: choose a later --start-at", late.Round(100*time.Millisecond))
	}
	r.result.Started = now.UTC()
	r.Deadline = now.Add(r.MaxDuration)
}

// checkClock warns if this machine's clock may differ from those of others.
func (r *Runner) checkClock() {
	clock := r.result.Host.Clock
	switch {
	case clock == nil || clock.Synchronized == nil:
		r.warn("cannot determine whether this machine's clock is synchronized: runs on other machines may start at a different time")
	case !*clock.Synchronized:
		r.warn("this machine's clock is not synchronized: runs on other machines may start at a different time; use chrony or another NTP client")
	case clock.MaxError >= lateStart.Seconds():
		r.warn("this machine's clock may be off by up to %.1f s: runs on other machines may start that much earlier or later", clock.MaxError)
	}
}
