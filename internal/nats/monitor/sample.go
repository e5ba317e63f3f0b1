package monitor

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// Sample is two snapshots of a server, from which rates and persistent conditions can be derived.
type Sample struct {
	Before *Snapshot `json:"before"`
	After  *Snapshot `json:"after"`
}

// Responded reports whether the server responded in either snapshot.
func (s Sample) Responded() bool { return s.Before.Responded() || s.After.Responded() }

// minGoroutinesInIO is the number of goroutines in file I/O or waiting for the I/O semaphore at which
// TakeSamples takes a second stack dump: a single dump may coincide with a periodic fsync.
const minGoroutinesInIO = 3

// TakeSamples takes two snapshots of each server, interval apart, with timeout for each request. All
// first snapshots complete before any second one starts. The second has Stacks only if the
// first shows file I/O or a write to the log.
func TakeSamples(ctx context.Context, servers []*Server, interval, timeout time.Duration) []Sample {
	if len(servers) == 0 {
		return nil
	}
	samples, servers := make([]Sample, len(servers)), WithSharedBudget(servers)
	forEach := func(f func(*Sample, *Server)) {
		var wg sync.WaitGroup
		for i, server := range servers {
			wg.Go(func() { f(&samples[i], server) })
		}
		wg.Wait()
	}
	forEach(func(s *Sample, server *Server) {
		if s.Before = TakeSnapshot(ctx, server, timeout); s.Before.Responded() {
			s.Before.Stacks = getOrNil(ctx, timeout, server.Stacksz)
		}
	})
	sleep(ctx, interval)
	forEach(func(s *Sample, server *Server) {
		var stacks *Stacks
		if first := s.Before.Stacks; first != nil && (first.Disk.Count()+first.Semaphore.Count() >= minGoroutinesInIO || first.Logging()) {
			stacks = getOrNil(ctx, timeout, server.Stacksz)
		}
		s.After = TakeSnapshot(ctx, server, timeout)
		s.After.Stacks = stacks
	})
	forEach(func(s *Sample, server *Server) { s.recheckHealth(ctx, server, interval/2, timeout) })
	return samples
}

var (
	// missingStream matches the health error for a lost stream, which also appears briefly
	// while a stream is created or deleted.
	missingStream = regexp.MustCompile(`could not be recovered|stream not found`)
	// assetError matches a health error about one stream or consumer. After any other error,
	// the server may not have checked its streams.
	assetError = regexp.MustCompile(`^JetStream (stream|consumer) `)
)

// recheckHealth replaces transient errors in the second health check with a later result. A missing
// stream must be confirmed four times within period. New errors that concern only consumers must be
// confirmed once, because 2.10 reports every consumer that is being created or deleted.
func (s Sample) recheckHealth(ctx context.Context, server *Server, period, timeout time.Duration) {
	recheck := func(attempts int, resolved func(reasons []string) bool) {
		for range attempts {
			sleep(ctx, period/time.Duration(attempts))
			health := getOrNil(ctx, timeout, server.Healthz)
			if health == nil {
				return
			}
			if resolved(health.Reasons()) {
				s.After.Health = health
				return
			}
		}
	}
	switch reasons := s.After.Health.Reasons(); {
	case slices.ContainsFunc(reasons, missingStream.MatchString):
		recheck(4, func(reasons []string) bool {
			return !slices.ContainsFunc(reasons, func(r string) bool { return missingStream.MatchString(r) || !assetError.MatchString(r) })
		})
	case reasons == nil, s.Before.Health == nil, s.Before.Health.Reasons() != nil:
	case !slices.ContainsFunc(reasons, func(r string) bool { return !strings.HasPrefix(r, "JetStream consumer ") }):
		recheck(1, func(reasons []string) bool { return reasons == nil })
	}
}

// getOrNil returns the result of get, or nil if it fails or times out.
func getOrNil[T any](ctx context.Context, timeout time.Duration, get func(context.Context) (*T, error)) *T {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if v, err := get(ctx); err == nil {
		return v
	}
	return nil
}

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
