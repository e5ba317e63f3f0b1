package probes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// minElectionTimeout is the constant of that name in nats-server's raft.go. A group that has not
// voted by then starts another election.
const minElectionTimeout = 4 * time.Second

// groupFootprint returns the footprint of n groups. Each has a directory, a file and a temporary
// file, of one block each.
func groupFootprint(n int64) Footprint { return Footprint{Bytes: n * 3 * 4096, Files: n*3 + 2} }

// votedPeer is a Raft peer ID, which has 8 bytes.
const votedPeer = "storebch"

// prepareGroups creates and syncs n group directories, each with the file of an earlier term, as on
// a running server.
func prepareGroups(ctx context.Context, dir string, n int) ([]string, error) {
	dirs := make([]string, n)
	earlier := natsfs.TermVote(1, votedPeer)
	for i := range dirs {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		dirs[i] = filepath.Join(dir, fmt.Sprintf("S-R3F-%05d", i))
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			return nil, fmt.Errorf("create Raft group directory: %w", err)
		}
		if err := os.WriteFile(filepath.Join(dirs[i], "tav.idx"), earlier, 0o600); err != nil {
			return nil, fmt.Errorf("create term and vote file: %w", err)
		}
	}
	return dirs, Syncfs(dir)
}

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
