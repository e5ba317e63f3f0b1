package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/profiles/metrics"
	"storebench/internal/text/units"
)

// minGetRate is in gets per second. It gives each round a sample of every group that has gets.
const minGetRate = 1

// gets are the direct gets of a group.
type gets struct {
	getters []*jsload.Getter // by stream; empty if the group has no gets
	latency series
	// These count the outcomes after the warm-up.
	found, notFound, failed atomic.Int64
}

// seedInterval returns how long a stream of g may be without a new message before it is seeded again.
// Otherwise, max_age would leave the gets of a quiet stream nothing to read.
func (g *group) seedInterval() time.Duration {
	lifetime := limitAge(time.Duration(g.Config.MaxAge))
	return max(time.Second, lifetime/5)
}

// seedBytes returns the most bytes that seeding adds to the streams of g and their Raft logs, for a load of
// the given length.
func (g *group) seedBytes(seconds float64) float64 {
	if g.GetRate == 0 {
		return 0
	}
	seeds := 1.0 // per stream
	interval := g.seedInterval().Seconds()
	keptPublishes := (g.Rate - g.EraseRate) / float64(g.BatchSize()) * interval // per interval, and not erased
	needsReseeding := keptPublishes < float64(2*g.Count)
	if needsReseeding {
		seeds += seconds / interval
	}
	bytes := min(seeds*float64(g.Size+recordOverhead), g.leastBytes()+blockBytes)
	if g.Replicated() {
		bytes += min(seeds*float64(g.Size+entryOverhead), streamLogBytes)
	}
	return float64(g.Count) * bytes
}

// seedStreams seeds each stream that has gets: it stores a first message, so that the gets find one.
func (c *check) seedStreams(ctx context.Context) error {
	seeding, ctx := errgroup.WithContext(ctx)
	seeding.SetLimit(c.consumers.Concurrency)
	for _, g := range c.groups {
		for _, getter := range g.gets.getters {
			seeding.Go(func() error {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				// Retry, because the stream's leader may still be moving.
				attempts, cancel := context.WithTimeout(ctx, jsload.RequestTimeout)
				defer cancel()
				return jsload.Retry(attempts, func(context.Context) error { return getter.Seed(0) })
			})
		}
	}
	err := seeding.Wait()
	switch {
	case err == nil:
		return nil
	case jsload.IsRejection(err):
		c.stopForRejection(err)
	case errors.Is(err, nats.ErrTimeout):
		err = errSetupTimeout
	}
	return fmt.Errorf("store a message for the gets: %w", err)
}

// keepSeeded replaces the expiring messages of a group's quiet streams, until ctx is done.
func (g *group) keepSeeded(ctx context.Context) {
	interval := g.seedInterval()
	for range ticks(ctx, interval) {
		for _, getter := range g.gets.getters {
			if ctx.Err() == nil {
				_ = getter.Seed(interval) // the gets show whether the stream is unavailable or empty
			}
		}
	}
}

// getAll runs the gets of one group. It calls awaitStart before the first get.
func (c *check) getAll(ctx context.Context, g *group, awaitStart awaitStartFunc) error {
	get := func(n int64, due time.Time) { c.get(g, n, due) }
	return c.runOpenLoop(ctx, max(g.GetRate, minGetRate), &g.gets.latency, awaitStart, get)
}

// get sends get n of a group, and records its latency from the time at which it was due.
func (c *check) get(g *group, n int64, due time.Time) {
	if c.req.AllowLive {
		slow := time.AfterFunc(maxLiveAck, func() { c.stopLiveLoad("gets", "one took over "+maxLiveAck.String()) })
		defer slow.Stop()
	}
	err := g.gets.getters[n%int64(g.Count)].Get()
	outcome := &g.gets.found
	if errors.Is(err, jsload.ErrNotFound) {
		outcome = &g.gets.notFound
		err = nil
	} else if err != nil {
		outcome = &g.gets.failed
	}
	if c.rounds.isAfterWarmup(due) {
		outcome.Add(1)
	}
	g.gets.latency.add(&c.rounds, due, time.Since(due), err)
	c.totals.gets.add(&c.rounds, due, err)
	if err != nil && c.req.AllowLive {
		c.stopLiveLoad("gets", err.Error())
	}
}

// recordGets adds the gets of a group to the run, with a note if over 1% of them found no message. Such a get
// reads nothing, so a group in which they are the majority stays unmeasured and cannot pass. Failed gets are
// always recorded.
func (c *check) recordGets(g *group) {
	subject := c.run.Workload.Scope(g.index)
	notFound := g.gets.notFound.Load()
	answered := notFound + g.gets.found.Load()
	if notFound > answered/100 {
		c.run.Notes = append(c.run.Notes, fmt.Sprintf(
			"%s of %s gets of %s found no message: it was erased or had expired, or a replica was behind",
			units.Comma(notFound), units.Comma(answered), cmp.Or(subject, "the workload")))
	}
	mostlyFound := notFound <= answered/2
	if mostlyFound || g.gets.failed.Load() > 0 {
		c.recordSeries(stepGets, metrics.Get, subject, &g.gets.latency)
	}
}
