package load

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"storebench/internal/activity"
	"storebench/results/measure"
)

const (
	// maxFailures consecutive errors stop a worker. On a dead disk every operation fails at once,
	// and continuing would only burn CPU.
	maxFailures = 100
	// cancelTimeout is how long running operations may take to return after ctx is done.
	cancelTimeout = time.Second
	// maxQuiesce limits awaitOtherRuns. An operation that takes longer is slow with or without the
	// added CPU wait.
	maxQuiesce = 100 * time.Millisecond
)

// activeRuns counts the calls of Run in this process that are still running operations.
var activeRuns atomic.Int64

// Config describes a load.
type Config struct {
	Workers  int           // goroutines, at least 1
	Pacer    Pacer         // nil means Closed{}
	Duration time.Duration // how long to measure, after the warm-up
	// Warmup is how long to run before measuring. An operation is measured if it was due after the
	// warm-up. In closed loop, one that spans the end of the warm-up is also measured in full. One
	// that never returns always counts as unfinished.
	Warmup time.Duration
	// Grace is how long after Duration the operations that were due may still start and finish.
	// After it, they count as missed or unfinished. Zero waits until ctx is done.
	Grace time.Duration
	Clock Clock // nil means NewClock()
	// Counter counts the successful operations, including those of the warm-up. Run starts and stops it.
	Counter activity.Counter
	// Started, if set, is called before the first operation with the time from which the Pacer counts.
	Started func(time.Time)
	// Observe, if set, is called by the worker after each successful measured operation, but never
	// after Run has returned. from and end delimit the response time, relative to the end of the
	// warm-up; in closed loop from may be negative. It must not block, and should not allocate.
	Observe func(worker int, from, end time.Duration)
}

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

// Run calls op from cfg.Workers goroutines as operations become due, and records the latencies. op
// receives the numbers of the worker and the operation. In open loop the response time counts from
// the scheduled start, which avoids coordinated omission.
//
// op cannot be interrupted. If it is still running after the grace period, or a second after ctx is
// done, it counts as unfinished and its goroutine is abandoned, so whatever it uses must outlive
// Run. A worker stops after 100 consecutive errors.
//
// Run returns an error if cfg is invalid or ctx ends the run early. In the latter case, the outcome
// holds the measurements so far.
func Run(ctx context.Context, cfg Config, op func(worker int, n int64) error) (Outcome, error) {
	if cfg.Pacer == nil {
		cfg.Pacer = Closed{}
	}
	if cfg.Clock == nil {
		cfg.Clock = NewClock()
	}
	if err := cfg.validate(); err != nil {
		return Outcome{}, err
	}
	r := newRun(cfg, op)
	if cfg.Started != nil {
		cfg.Started(time.Now().Add(-r.now()))
	}
	stopCounter := cfg.Counter.Start()
	activeRuns.Add(1)
	defer context.AfterFunc(ctx, r.cancel)()
	for _, w := range r.workers {
		go w.work(ctx)
	}
	r.wait(ctx)
	if ctx.Err() != nil {
		r.cancel() // the AfterFunc may not have run yet
	}
	r.abandon()
	stopCounter()
	activeRuns.Add(-1)
	ended := r.now()
	r.awaitOtherRuns(ctx)
	out := r.outcome(ended)
	if err := context.Cause(ctx); err != nil && r.canceledAt.Load() < int64(r.end) {
		return out, fmt.Errorf("load stopped after %v: %w", out.Elapsed.Round(time.Millisecond), err)
	}
	return out, nil
}

// awaitOtherRuns waits for concurrent loads to finish. Merging histograms takes milliseconds of
// CPU, which would inflate the latency of their last operations.
func (r *run) awaitOtherRuns(ctx context.Context) {
	for until := r.now() + maxQuiesce; activeRuns.Load() > 0 && r.now() < until && ctx.Err() == nil; {
		r.clock.SleepUntil(ctx, r.clock.Now()+time.Millisecond)
	}
}

func (cfg *Config) validate() error {
	if cfg.Workers < 1 {
		return fmt.Errorf("load needs at least 1 worker, not %d", cfg.Workers)
	}
	if cfg.Duration <= 0 || cfg.Warmup < 0 || cfg.Grace < 0 {
		return fmt.Errorf("load needs a positive duration and a non-negative warm-up and grace period: "+
			"duration %v, warm-up %v, grace %v", cfg.Duration, cfg.Warmup, cfg.Grace)
	}
	if _, ok := cfg.Pacer.Due(0); !ok {
		return errors.New("load schedules no operations: the rate must be positive")
	}
	return nil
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
