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

// TakeSamples takes two snapshots of each server, interval apart, with timeout for each request. All
// first snapshots complete before any second one starts.
func TakeSamples(ctx context.Context, servers []*Server, interval, timeout time.Duration) []Sample {
	samples := make([]Sample, len(servers))
	forEach := func(f func(*Sample, *Server)) {
		var wg sync.WaitGroup
		for i, server := range servers {
			wg.Go(func() { f(&samples[i], server) })
		}
		wg.Wait()
	}
	forEach(func(s *Sample, server *Server) { s.Before = TakeSnapshot(ctx, server, timeout) })
	sleep(ctx, interval)
	forEach(func(s *Sample, server *Server) { s.After = TakeSnapshot(ctx, server, timeout) })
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
			ctx, cancel := context.WithTimeout(ctx, timeout)
			health, err := server.Healthz(ctx)
			cancel()
			if err != nil {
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

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
