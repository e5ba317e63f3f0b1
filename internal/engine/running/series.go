package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/internal/results/measure"
)

// schedule divides the measured time of a load into rounds of equal length.
type schedule struct {
	start  time.Time // of the first round, after the warm-up
	warmup time.Duration
	length time.Duration // of a round
	count  int
}

// newSchedule returns the rounds of a load that begins its warm-up at begin, and then measures for duration.
func newSchedule(begin time.Time, warmup, duration time.Duration) schedule {
	count := max(minRounds, int(duration/roundLength))
	return schedule{start: begin.Add(warmup), warmup: warmup, length: duration / time.Duration(count), count: count}
}

func (s *schedule) startOf(round int) time.Time { return s.start.Add(time.Duration(round) * s.length) }

func (s *schedule) isAfterWarmup(t time.Time) bool { return !t.Before(s.start) }

// series holds the latencies of one metric, by the round in which the operations were due. The methods
// add, addUnsent and take are safe for concurrent use.
type series struct {
	mu sync.Mutex
	// A recorder takes 0.5 MB, so only recent rounds have one. Older recorders are merged into closed, which
	// also counts the operations that failed.
	open   map[int]*measure.Recorder
	closed map[int]*measure.Distribution
}

// add records an operation, unless it was due outside the rounds. A timeout counts as unfinished, and any
// other error as failed.
func (s *series) add(rounds *schedule, due time.Time, took time.Duration, err error) {
	offset := due.Sub(rounds.start)
	total := rounds.length * time.Duration(rounds.count)
	if offset < 0 || offset >= total {
		return
	}
	round := int(offset / rounds.length)
	end := offset%rounds.length + took // since the start of the round
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		if s.open[round] == nil {
			s.closeBefore(round - 1)
			// The recorder gets the time resolution that a single round over the whole load would have.
			s.open[round] = measure.NewRecorder(1, total)
		}
		s.open[round].Shard(0).Record(end, took)
	case errors.Is(err, nats.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		s.distribution(round).Censor(end.Seconds(), took.Seconds(), 1)
	default:
		s.distribution(round).Failed++
	}
}

// distribution returns the closed part of a round, which it creates if necessary. The caller holds s.mu.
func (s *series) distribution(round int) *measure.Distribution {
	if s.closed == nil {
		s.closed = map[int]*measure.Distribution{}
	}
	if s.closed[round] == nil {
		s.closed[round] = &measure.Distribution{}
	}
	return s.closed[round]
}

// closeBefore merges the recorders of earlier rounds into s.closed, and releases them. The caller holds s.mu.
func (s *series) closeBefore(round int) {
	if s.open == nil {
		s.open = map[int]*measure.Recorder{}
	}
	for i, recorder := range s.open {
		if i < round {
			s.distribution(i).Merge(recorder.Distribution())
			delete(s.open, i)
		}
	}
}

// addUnsent adds to the last round n requests that were due, but were not sent before the load ended.
func (s *series) addUnsent(rounds *schedule, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n > 0 {
		s.distribution(rounds.count - 1).Unsent += n
	}
}

// take removes and returns the latencies of each round that has operations.
func (s *series) take(rounds *schedule) map[int]*measure.Distribution {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeBefore(rounds.count)
	byRound := s.closed
	s.closed = nil
	return byRound
}

// totals are the measurements of the cluster as a whole.
type totals struct {
	clientDelay     series
	publishes, gets requests

	disconnected time.Duration // only check.supervise writes this
}

// requests tracks the publishes or the gets of all groups. A lap is the time between two readings by
// check.supervise, which is one second. Its methods are safe for concurrent use.
type requests struct {
	mu      sync.Mutex
	err     error         // the first error after the warm-up
	count   int           // of the requests in the current lap
	latency time.Duration // sum over the current lap
	fastest time.Duration // the lowest mean of a lap
}

// add records a request that ends now.
func (r *requests) add(rounds *schedule, due time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	r.latency += time.Since(due)
	if rounds.isAfterWarmup(due) {
		r.err = cmp.Or(r.err, err)
	}
}

func (r *requests) firstError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// lap ends the current lap, and returns it.
func (r *requests) lap() lap {
	r.mu.Lock()
	defer r.mu.Unlock()
	mean := r.latency / time.Duration(max(1, r.count))
	isFastest := r.fastest == 0 || mean < r.fastest
	if mean > 0 && isFastest {
		r.fastest = mean
	}
	r.count = 0
	r.latency = 0
	return lap{mean, r.fastest}
}

// lap is the latency of the requests that ended in one second.
type lap struct {
	mean    time.Duration // 0 without requests
	fastest time.Duration // the lowest mean of any lap so far
}

// slowedDown reports whether the latency has risen enough to stop the load on a live account.
func (l lap) slowedDown() bool { return l.mean > max(minSlowAck, liveSlowdown*l.fastest) }

func (l lap) describeRise() string {
	return fmt.Sprintf("their mean rose from %v to %v",
		l.fastest.Round(100*time.Microsecond), l.mean.Round(time.Millisecond))
}
