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

var errRequestTimeout = fmt.Errorf("timed out after %v", requestTimeout)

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
func (rc *raftCluster) setupStreams(ctx context.Context) (measure.Measurement, error) {
	var err error
	if rc.nc, err = rc.cluster.Connect(witness, false); err != nil {
		return measure.Measurement{}, err
	}
	if rc.js, err = jetstream.New(rc.nc, jetstream.WithDefaultTimeout(requestTimeout)); err != nil {
		return measure.Measurement{}, err
	}
	for i := range rc.params.Streams {
		rc.names, rc.subjects = append(rc.names, streamName(i)), append(rc.subjects, streamSubject(i))
	}
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	err = withRequestTimeout(ctx, rc.createStreams)
	took := time.Since(start)
	if err == nil {
		sampler, start = rc.env.StartSampler(rc.pids()...), time.Now()
		err = withRequestTimeout(ctx, func(ctx context.Context) (err error) {
			took, err = rc.moveLeaders(ctx)
			return err
		})
	}
	if err != nil {
		took = time.Since(start)
	}
	m := latencyMetric(LeadersMoved, start, time.Since(start), sampler.Stop(), singleOp(took, err == nil))
	switch {
	case err == nil:
		rc.initialTerms, err = rc.terms(ctx)
	case errors.Is(err, errRequestTimeout):
		warning, _, _ := strings.Cut(err.Error(), ": "+context.DeadlineExceeded.Error())
		m.Warnings, err = append(m.Warnings, warning), nil
	}
	return m, err
}

// createStreams creates the streams while the witness leads the meta group, so that a slow volume
// does not delay it.
func (rc *raftCluster) createStreams(ctx context.Context) error {
	if _, err := rc.cluster.SetMetaLeader(ctx, witness); err != nil {
		return err
	}
	return rc.eachStream(func(i int) error {
		err := retryUntilLeader(ctx, func() error {
			_, err := rc.js.CreateOrUpdateStream(ctx, rc.streamConfig(i))
			return err
		})
		if err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", natscluster.Size, err)
		}
		return nil
	})
}

// moveLeaders makes rc.leader the leader of all streams and then of the meta group. It returns the
// time of the slowest stream's transfer plus that of the meta group's.
func (rc *raftCluster) moveLeaders(ctx context.Context) (time.Duration, error) {
	streams := make([]time.Duration, len(rc.names))
	if !rc.params.r1 {
		err := rc.eachStream(func(i int) (err error) {
			streams[i], err = rc.cluster.SetStreamLeader(ctx, rc.nc, rc.names[i], rc.leader)
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	meta, err := rc.cluster.SetMetaLeader(ctx, rc.leader)
	return slices.Max(streams) + meta, err
}

// eachStream calls fn for all streams concurrently.
func (rc *raftCluster) eachStream(fn func(i int) error) error {
	var all errgroup.Group
	for i := range rc.names {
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

func (rc *raftCluster) streamConfig(i int) jetstream.StreamConfig {
	config := jetstream.StreamConfig{
		Name: rc.names[i], Subjects: []string{rc.subjects[i]}, Replicas: natscluster.Size, Storage: jetstream.FileStorage,
		MaxBytes: int64(rc.params.MaxBytes), Discard: jetstream.DiscardOld,
	}
	if rc.params.r1 {
		config.Replicas, config.Placement = 1, &jetstream.Placement{Tags: []string{rc.cluster.Node(rc.leader).Name}}
	}
	if rc.params.Compression == "s2" {
		config.Compression = jetstream.S2Compression
	}
	return config
}

// terms returns the term of each Raft group, as seen by the witness.
func (rc *raftCluster) terms(ctx context.Context) (map[string]term, error) {
	streams, err := rc.cluster.Node(witness).Raftz(ctx)
	if errors.Is(err, natscluster.ErrNoRaftz) {
		return rc.leaders(ctx)
	}
	if err != nil {
		return nil, err
	}
	meta, err := rc.cluster.Node(witness).MetaRaftz(ctx)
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
func (rc *raftCluster) leaders(ctx context.Context) (map[string]term, error) {
	meta, err := rc.cluster.Node(witness).MetaLeader(ctx)
	if err != nil {
		return nil, err
	}
	leaders := make([]string, len(rc.names))
	_ = rc.eachStream(func(i int) error {
		leaders[i], _ = rc.cluster.StreamLeader(ctx, rc.nc, rc.names[i])
		return nil
	})
	all := map[string]term{"": {leader: meta}} // no stream has this name
	for i, name := range rc.names {
		all[name] = term{leader: leaders[i]}
	}
	return all, context.Cause(ctx)
}

// leaderLosses counts the elections since the leaders were moved into place. It returns nil if the
// servers do not answer.
func (rc *raftCluster) leaderLosses(ctx context.Context, start time.Time, elapsed time.Duration, stats measure.Context) []measure.Measurement {
	now, err := rc.terms(ctx)
	if err != nil {
		return nil
	}
	lost := 0.0
	for name, before := range rc.initialTerms {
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

func (u *streamUpdater) update(ctx context.Context) error {
	u.count++
	u.config.Description = strconv.Itoa(u.count)
	if _, err := u.js.CreateOrUpdateStream(ctx, u.config); err != nil {
		return fmt.Errorf("update a stream before the meta snapshot: %w", err)
	}
	return nil
}
