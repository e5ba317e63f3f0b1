package probes

import (
	"context"
	"errors"
	"slices"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/results/measure"
)

// term is the leader and term number of a Raft group.
type term struct {
	leader string
	number uint64
}

// moveLeaders makes rc.leader the leader of all streams and then of the meta group. It returns the
// time of the slowest stream's transfer plus that of the meta group's.
func (rc *raftCluster) moveLeaders(ctx context.Context) (time.Duration, error) {
	streams := make([]time.Duration, len(rc.layout.Streams))
	err := rc.eachStream(func(s *jsload.Stream) (err error) {
		if s.Group.Replicated() {
			streams[s.Index], err = rc.cluster.SetStreamLeader(ctx, rc.js.Conn(), s.Name, rc.leader)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	meta, err := rc.cluster.SetMetaLeader(ctx, rc.leader)
	return slices.Max(streams) + meta, err
}

// terms returns the term of each Raft group, as seen by the witness.
func (rc *raftCluster) terms(ctx context.Context) (map[string]term, error) {
	streams, err := rc.cluster.Node(witness).Raftz(ctx)
	if errors.Is(err, testcluster.ErrNoRaftz) {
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
	for _, groups := range []map[string]testcluster.Group{streams, meta} {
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
	leaders := make([]string, len(rc.layout.Streams))
	_ = rc.eachStream(func(s *jsload.Stream) error {
		leaders[s.Index], _ = rc.cluster.StreamLeader(ctx, rc.js.Conn(), s.Name)
		return nil
	})
	all := map[string]term{"": {leader: meta}} // no stream has this name
	for i, s := range rc.layout.Streams {
		all[s.Name] = term{leader: leaders[i]}
	}
	return all, context.Cause(ctx)
}

// leaderLosses counts the elections since the leaders were moved into place, as metric. It returns nil if
// the servers do not answer.
func (rc *raftCluster) leaderLosses(ctx context.Context, metric metrics.Metric) []measure.Measurement {
	now, err := rc.terms(ctx)
	if err != nil || rc.initialTerms == nil {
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
	return []measure.Measurement{measure.Value(metric, lost)}
}
