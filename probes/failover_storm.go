package probes

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// minElectionTimeout is the constant of that name in nats-server's raft.go. A group that has not
// voted by then starts another election.
const minElectionTimeout = 4 * time.Second

// stormResult is the result of one storm. The goroutines of unfinished groups keep running, but do
// not touch it.
type stormResult struct {
	latencies []time.Duration // of the finished groups
	groups    int
	finished  int
	failed    int64
	firstErr  error
	elapsed   time.Duration
}

// drained reports whether every group has finished or failed.
func (s stormResult) drained() bool { return s.finished+int(s.failed) == s.groups }

// err returns the error of a round that ends with this storm.
func (s stormResult) err(ctx context.Context) error {
	switch {
	case s.firstErr != nil:
		return fmt.Errorf("%d of %d groups failed; first error: %w", s.failed, s.groups, s.firstErr)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !s.drained():
		return ErrAborted
	}
	return nil
}

// distribution returns each group's latency from the start of the storm, with unfinished groups
// censored.
func (s stormResult) distribution() *measure.Distribution {
	recorder := measure.NewRecorder(1, s.elapsed)
	for _, latency := range s.latencies {
		recorder.Shard(0).Record(latency, latency)
	}
	d := recorder.Distribution()
	d.Failed = s.failed
	d.Censor(s.elapsed.Seconds(), s.elapsed.Seconds(), int64(s.groups-s.finished)-s.failed)
	return d
}

// runStorm starts one goroutine per group, as nats-server does, and waits until all finish, the
// timeout expires or ctx is done. Each group writes the new term, and then its vote
// (processVoteRequest in nats-server's raft.go).
func runStorm(ctx context.Context, sem *natsfs.Semaphore, dirs []string, timeout time.Duration) stormResult {
	const term = 7
	votes := [][]byte{natsfs.TermVote(term, ""), natsfs.TermVote(term, votedPeer)}
	latencies := make([]atomic.Int64, len(dirs))
	var failed atomic.Int64
	var first atomic.Pointer[error]
	var all sync.WaitGroup
	begin := make(chan struct{})
	var start time.Time
	for i, dir := range dirs {
		all.Go(func() {
			<-begin
			for _, vote := range votes {
				if err := sem.WriteTermVote(dir, vote); err != nil {
					first.CompareAndSwap(nil, &err)
					failed.Add(1)
					return
				}
			}
			latencies[i].Store(int64(max(1, time.Since(start))))
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	start = time.Now()
	close(begin)
	select {
	case <-done:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	s := stormResult{groups: len(dirs), elapsed: time.Since(start), failed: failed.Load()}
	for i := range latencies {
		if latency := latencies[i].Load(); latency > 0 {
			s.latencies = append(s.latencies, time.Duration(latency))
		}
	}
	s.finished = len(s.latencies)
	if s.failed > 0 {
		s.firstErr = *first.Load()
	}
	return s
}
