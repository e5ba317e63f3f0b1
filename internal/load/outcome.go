package load

import (
	"time"

	"storebench/results/measure"
)

// Outcome is the result of Run. Only FirstError includes the warm-up.
type Outcome struct {
	Done       int64 // succeeded
	Failed     int64 // returned an error
	Missed     int64 // were due, but had not started by the end of the grace period
	Unfinished int64 // were abandoned while running
	// Elapsed is the time from the end of the warm-up until the last operation ended or was
	// abandoned. It is at least Duration unless the run ended early. The throughput is
	// Done/Elapsed.
	Elapsed time.Duration
	// Response holds the latencies from the scheduled start, including the wait for a free worker,
	// and the counts of failed, missed and unfinished operations. Its timestamps are relative to
	// the end of the warm-up.
	Response *measure.Distribution
	// SchedDelay holds the delays from waking an idle worker late. The machine causes them, so they are
	// excluded from Response. It is nil in closed loop.
	SchedDelay *measure.Distribution
	// FirstError is the earliest error of an operation.
	FirstError error
}

// outcome combines the workers' results. It must be called after abandon.
func (r *run) outcome(now time.Duration) Outcome {
	out := Outcome{Response: r.response.Distribution()}
	if !r.closed {
		out.SchedDelay = r.schedDelay.Distribution()
	}
	lastEnd, errorAt, reachedEnd := r.warmup, time.Duration(0), false
	early := int64(0) // unfinished operations that were due in the warm-up
	for _, w := range r.workers {
		out.Done += w.done
		out.Failed += w.failed
		lastEnd = max(lastEnd, w.lastEnd)
		reachedEnd = reachedEnd || w.reachedEnd
		if w.firstError != nil && (out.FirstError == nil || w.errorAt < errorAt) {
			out.FirstError, errorAt = w.firstError, w.errorAt
		}
		// A hung operation counts even if it was due in the warm-up: it blocks its worker, so no
		// later operation would reveal the hang.
		if w.state.Load() == abandoned && now > r.warmup {
			if w.due < r.warmup {
				early++
			}
			out.censor(now-r.warmup, now-w.from)
			lastEnd = now
		}
	}
	out.Missed = r.missed(out.Done + out.Failed + out.Unfinished - early)
	out.Elapsed = max(lastEnd, r.measuredEnd(now, reachedEnd)) - r.warmup
	out.Response.Failed, out.Response.Missed = out.Failed, out.Missed
	return out
}

// censor records an operation that is still running. Its latency is only a lower bound, so it
// counts as a stall but is in no quantile.
func (out *Outcome) censor(at, response time.Duration) {
	out.Unfinished++
	out.Response.Censor(at.Seconds(), response.Seconds(), 1)
}

// missed returns the number of measured operations that were due before cancellation but not
// started. This includes those of workers that stopped after errors.
func (r *run) missed(begun int64) int64 {
	if r.closed {
		return 0
	}
	until := min(r.end, time.Duration(r.canceledAt.Load()))
	due := dueBefore(r.cfg.Pacer, until) - dueBefore(r.cfg.Pacer, r.warmup)
	return max(due-begun, 0)
}

// measuredEnd returns the end of the measured interval, which is early if the run was canceled or
// all workers stopped.
func (r *run) measuredEnd(now time.Duration, reachedEnd bool) time.Duration {
	if canceled := time.Duration(r.canceledAt.Load()); canceled < r.end {
		return max(canceled, r.warmup)
	}
	if reachedEnd {
		return r.end
	}
	return min(max(now, r.warmup), r.end)
}
