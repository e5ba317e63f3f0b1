package engine

import (
	"context"
	"fmt"
	"time"
)

// lateStart is from when on a run that began late says so: runs that are compared with each
// other are longer than that by far.
const lateStart = time.Second

// awaitStart waits for the moment at which measuring is to begin, and lets the budget count
// from then. It returns early when ctx ends.
func (e *engine) awaitStart(ctx context.Context) {
	at := e.req.StartAt
	if at.IsZero() || e.halted != nil {
		return
	}
	e.tellClock()
	if left := time.Until(at); left > 0 {
		e.tell(Progress{Note: fmt.Sprintf("ready; measuring begins at %s, in %v", at.Format(time.RFC3339), left.Round(time.Second))})
		e.tell(Progress{Step: "waiting until " + at.Format(time.TimeOnly)})
	}
	for left := time.Until(at); left > 0 && ctx.Err() == nil; left = time.Until(at) {
		select {
		case <-ctx.Done():
		case <-time.After(min(left, time.Second)): // the clock may be set meanwhile
		}
	}
	now := time.Now()
	if late := now.Sub(at); late >= lateStart {
		e.note("measuring began %v after the moment that was asked for: leave more time before --start-at", late.Round(100*time.Millisecond))
	}
	e.run.Started = now.UTC()
	e.deadline = now.Add(time.Duration(e.run.Budget * float64(time.Second)))
}

// tellClock says how well this machine's clock may agree with those of others.
func (e *engine) tellClock() {
	clock := e.req.Host.Clock
	switch {
	case clock == nil || clock.Synchronised == nil:
		e.note("it is unknown whether this machine's clock is synchronised: runs on other machines may begin at another moment")
	case !*clock.Synchronised:
		e.note("this machine's clock is not synchronised: runs on other machines may begin at another moment; chrony or another NTP client keeps it right")
	case clock.Off >= lateStart.Seconds():
		e.note("this machine's clock may be off by up to %.1f s, and measuring begins as much earlier or later than on other machines", clock.Off)
	}
}
