package runner

import (
	"context"
	"fmt"
	"time"
)

// lateStart is the smallest delay that is reported. Synchronized runs last much longer.
const lateStart = time.Second

// awaitStart waits for the synchronized start or the end of ctx, and restarts the budget.
func (r *Runner) awaitStart(ctx context.Context) {
	at := r.result.StartAt
	if at.IsZero() || r.halted != nil {
		return
	}
	r.checkClock()
	if left := time.Until(at); left > 0 {
		r.progress(Progress{Note: fmt.Sprintf("ready; measuring begins at %s, in %v", at.Format(time.RFC3339), left.Round(time.Second))})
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
		r.warn("measuring began %v after the moment that was asked for: leave more time before --start-at", late.Round(100*time.Millisecond))
	}
	r.result.Started = now.UTC()
	r.Deadline = now.Add(r.Budget)
}

// checkClock warns if this machine's clock may differ from those of others.
func (r *Runner) checkClock() {
	clock := r.result.Host.Clock
	switch {
	case clock == nil || clock.Synchronised == nil:
		r.warn("it is unknown whether this machine's clock is synchronised: runs on other machines may begin at another moment")
	case !*clock.Synchronised:
		r.warn("this machine's clock is not synchronised: runs on other machines may begin at another moment; chrony or another NTP client keeps it right")
	case clock.MaxError >= lateStart.Seconds():
		r.warn("this machine's clock may be off by up to %.1f s, and measuring begins as much earlier or later than on other machines", clock.MaxError)
	}
}
