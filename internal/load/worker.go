package load

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"storebench/results/measure"
)

// A worker's state is either the start time of its running operation plus 1, which is positive, or
// one of these.
const (
	owned     = 0  // between operations; the worker may write its fields
	exited    = -1 // the worker has returned
	abandoned = -2 // Run took over the fields during an operation
)

// worker is the state of one goroutine. The goroutine writes its fields only while state is owned.
// Run reads them only after it has seen exited or has swapped in abandoned. A hung operation
// therefore loses no results, and causes no race if it returns later.
type worker struct {
	*run
	id    int
	state atomic.Int64

	// The running operation's scheduled start, and the start of its response time.
	due, from time.Duration

	woke  time.Duration // when the worker last woke from waiting for an operation
	taken int64         // operations started, in closed loop

	response, schedDelay *measure.Shard
	shardMu              *sync.Mutex // guards the shards if they are shared; otherwise nil

	done, failed        int64
	consecutiveFailures int
	firstError          error
	errorAt             time.Duration
	lastEnd             time.Duration // of a measured operation
	reachedEnd          bool          // exited at the end of the measured interval
}

// work runs operations until none is due, the run stops, or maxFailures of them fail in a row.
func (w *worker) work(ctx context.Context) {
	defer w.exit()
	for now := w.now(); !w.stopped.Load(); {
		n := w.nextOp()
		start, ok := w.begin(ctx, n, now)
		if !ok {
			return
		}
		err := w.op(w.id, n)
		now = w.now()
		if !w.state.CompareAndSwap(int64(start)+1, owned) {
			return
		}
		w.record(now, err)
		if w.consecutiveFailures >= maxFailures {
			return
		}
	}
}

// nextOp returns the number of the worker's next operation. In closed loop the workers avoid a
// shared counter.
func (w *worker) nextOp() int64 {
	if !w.closed {
		return w.next.Add(1) - 1
	}
	w.taken++
	return (w.taken-1)*int64(w.cfg.Workers) + int64(w.id)
}

// exit marks the worker as exited. The last one closes finished.
func (w *worker) exit() {
	w.state.CompareAndSwap(owned, exited)
	if w.running.Add(-1) == 0 {
		close(w.finished)
	}
}

// begin waits until operation n is due, marks it as running, and returns its start time. It returns
// false if the worker should exit.
func (w *worker) begin(ctx context.Context, n int64, now time.Duration) (time.Duration, bool) {
	due, ok := w.cfg.Pacer.Due(n)
	if !ok {
		return 0, false
	}
	if w.closed {
		due = now
	}
	switch {
	case due >= w.end:
		w.reachedEnd = true
		return 0, false
	case due > now:
		w.clock.SleepUntil(ctx, w.start+due)
		now = w.now()
		if w.stopped.Load() || now < due {
			return 0, false
		}
		w.woke = now
	case now >= w.deadline: // missed
		w.reachedEnd = true
		return 0, false
	}
	// A late wakeup is caused by the machine, also for the operations that became due during it. It
	// counts as scheduling delay, not as response time.
	w.due, w.from = due, max(due, w.woke)
	w.state.Store(int64(now) + 1)
	return now, true
}

// measured reports whether the operation that ended at end counts. In closed loop, one that spans
// the end of the warm-up does, because nothing else would show that stall. In open loop, the
// operations queued behind it do.
func (w *worker) measured(end time.Duration) bool {
	return w.due >= w.warmup || w.closed && end > w.warmup
}

// record counts a finished operation, and records its latency if it succeeded after the warm-up.
func (w *worker) record(end time.Duration, err error) {
	measured := w.measured(end)
	if measured {
		w.lastEnd = end
	}
	if err != nil {
		w.fail(end, measured, err)
		return
	}
	w.consecutiveFailures = 0
	w.cfg.Counter.Add(w.id, end-w.from)
	if !measured {
		return
	}
	w.done++
	since := end - w.warmup
	w.recordLatency(since)
	if w.observe != nil {
		w.observe(w.id, w.from-w.warmup, since)
	}
}

// recordLatency records an operation that ended at since, relative to the end of the warm-up.
func (w *worker) recordLatency(since time.Duration) {
	if w.shardMu != nil {
		w.shardMu.Lock()
		defer w.shardMu.Unlock()
	}
	w.response.Record(since, since+w.warmup-w.from)
	if !w.closed {
		w.schedDelay.Record(since, w.from-w.due)
	}
}

// fail counts a failed operation and keeps the worker's first error.
func (w *worker) fail(end time.Duration, measured bool, err error) {
	w.consecutiveFailures++
	if measured {
		w.failed++
	}
	if w.firstError == nil {
		w.firstError, w.errorAt = err, end
	}
}

// takeOver tries to claim the worker's fields for Run, and reports whether it succeeded.
func (w *worker) takeOver() bool {
	state := w.state.Load()
	return state < owned || state > owned && w.state.CompareAndSwap(state, abandoned)
}
