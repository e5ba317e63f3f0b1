package probes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

var errRequestTimeout = fmt.Errorf("not done after %v", requestTimeout)

// withRequestTimeout calls fn with a deadline, and wraps errRequestTimeout if it expires.
func withRequestTimeout(ctx context.Context, fn func(context.Context) error) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := fn(timeoutCtx)
	if err != nil && ctx.Err() == nil && errors.Is(timeoutCtx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", errRequestTimeout, err)
	}
	return err
}

// setupStreams creates the streams, moves the leaders into place, and returns the time of the move.
func (g *raftGroup) setupStreams(ctx context.Context) (measure.Measurement, error) {
	var err error
	if g.nc, err = g.cluster.Connect(witness, false); err != nil {
		return measure.Measurement{}, err
	}
	if g.js, err = jetstream.New(g.nc, jetstream.WithDefaultTimeout(requestTimeout)); err != nil {
		return measure.Measurement{}, err
	}
	for i := range g.params.Streams {
		g.names, g.subjects = append(g.names, streamName(i)), append(g.subjects, streamSubject(i))
	}
	sampler, start := g.env.StartSampler(g.pids()...), time.Now()
	err = withRequestTimeout(ctx, g.createStreams)
	took := time.Since(start)
	if err == nil {
		sampler, start = g.env.StartSampler(g.pids()...), time.Now()
		err = withRequestTimeout(ctx, func(ctx context.Context) (err error) {
			took, err = g.moveLeaders(ctx)
			return err
		})
	}
	if err != nil {
		took = time.Since(start)
	}
	m := latencyMetric(LeadersMoved, start, time.Since(start), sampler.Stop(), singleOp(took, err == nil))
	switch {
	case err == nil:
		g.initialTerms, err = g.terms(ctx)
	case errors.Is(err, errRequestTimeout):
		warning, _, _ := strings.Cut(err.Error(), ": "+context.DeadlineExceeded.Error())
		m.Warnings, err = append(m.Warnings, warning), nil
	}
	return m, err
}

// createStreams creates the streams while the witness leads the meta group, so that a slow volume
// does not delay it.
func (g *raftGroup) createStreams(ctx context.Context) error {
	if _, err := g.cluster.SetMetaLeader(ctx, witness); err != nil {
		return err
	}
	return g.eachStream(func(i int) error {
		err := retryUntilLeader(ctx, func() error {
			_, err := g.js.CreateOrUpdateStream(ctx, g.streamConfig(i))
			return err
		})
		if err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", natscluster.Size, err)
		}
		return nil
	})
}

// moveLeaders makes g.leader the leader of all streams and then of the meta group. It returns the
// time of the slowest stream's transfer plus that of the meta group's.
func (g *raftGroup) moveLeaders(ctx context.Context) (time.Duration, error) {
	streams := make([]time.Duration, len(g.names))
	if !g.params.r1 {
		err := g.eachStream(func(i int) (err error) {
			streams[i], err = g.cluster.SetStreamLeader(ctx, g.nc, g.names[i], g.leader)
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	meta, err := g.cluster.SetMetaLeader(ctx, g.leader)
	return slices.Max(streams) + meta, err
}

// eachStream calls fn for all streams concurrently.
func (g *raftGroup) eachStream(fn func(i int) error) error {
	var all errgroup.Group
	for i := range g.names {
		all.Go(func() error { return fn(i) })
	}
	return all.Wait()
}

// retryUntilLeader repeats a request to the meta group while that has no leader, or its leader does
// not know all servers yet, until ctx is done.
func retryUntilLeader(ctx context.Context, request func() error) error {
	for {
		err := request()
		var apiErr *jetstream.APIError
		if err == nil || ctx.Err() != nil || errors.As(err, &apiErr) && apiErr.Code != http.StatusServiceUnavailable && apiErr.ErrorCode != errCodeNoPeers {
			return err
		}
		_ = sleep(ctx, 100*time.Millisecond) // the next request reports cancellation
	}
}

// errCodeNoPeers is JSClusterNoPeersErrF in nats-server's errors.json.
const errCodeNoPeers jetstream.ErrorCode = 10005

func (g *raftGroup) streamConfig(i int) jetstream.StreamConfig {
	config := jetstream.StreamConfig{
		Name: g.names[i], Subjects: []string{g.subjects[i]}, Replicas: natscluster.Size, Storage: jetstream.FileStorage,
		MaxBytes: int64(g.params.MaxBytes), Discard: jetstream.DiscardOld,
	}
	if g.params.r1 {
		config.Replicas, config.Placement = 1, &jetstream.Placement{Tags: []string{g.cluster.Node(g.leader).Name}}
	}
	if g.params.Compression == "s2" {
		config.Compression = jetstream.S2Compression
	}
	return config
}

// terms returns the term of each Raft group, as seen by the witness.
func (g *raftGroup) terms(ctx context.Context) (map[string]term, error) {
	streams, err := g.cluster.Node(witness).Raftz(ctx)
	if errors.Is(err, natscluster.ErrNoRaftz) {
		return g.leaders(ctx)
	}
	if err != nil {
		return nil, err
	}
	meta, err := g.cluster.Node(witness).MetaRaftz(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]term{}
	for _, groups := range []map[string]natscluster.Group{streams, meta} {
		for name, group := range groups {
			all[name] = term{group.Leader, group.Term}
		}
	}
	return all, nil
}

// leaders replaces terms on servers without /raftz. It returns no term numbers, and no leader for a
// stream that does not answer.
func (g *raftGroup) leaders(ctx context.Context) (map[string]term, error) {
	meta, err := g.cluster.Node(witness).MetaLeader(ctx)
	if err != nil {
		return nil, err
	}
	leaders := make([]string, len(g.names))
	_ = g.eachStream(func(i int) error {
		leaders[i], _ = g.cluster.StreamLeader(ctx, g.nc, g.names[i])
		return nil
	})
	all := map[string]term{"": {leader: meta}} // no stream has this name
	for i, name := range g.names {
		all[name] = term{leader: leaders[i]}
	}
	return all, context.Cause(ctx)
}

// leaderLosses counts the elections since the leaders were moved into place. It returns nil if the
// servers do not answer.
func (g *raftGroup) leaderLosses(ctx context.Context, start time.Time, elapsed time.Duration, stats measure.Context) []measure.Measurement {
	now, err := g.terms(ctx)
	if err != nil {
		return nil
	}
	lost := 0.0
	for name, before := range g.initialTerms {
		after, ok := now[name]
		switch {
		case !ok:
		case after.number > before.number:
			lost += float64(after.number - before.number)
		case after.leader != before.leader:
			lost++
		}
	}
	return []measure.Measurement{valueMetric("leaders_lost", measure.Count, start, elapsed, stats, lost)}
}

// streamUpdater creates a stream or changes its description, so that the meta group has something
// to snapshot.
type streamUpdater struct {
	js     jetstream.JetStream
	config jetstream.StreamConfig
	count  int
}

func (c *streamUpdater) update(ctx context.Context) error {
	c.count++
	c.config.Description = strconv.Itoa(c.count)
	if _, err := c.js.CreateOrUpdateStream(ctx, c.config); err != nil {
		return fmt.Errorf("change a stream, so that the meta group has something to take: %w", err)
	}
	return nil
}
