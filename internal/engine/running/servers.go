package running

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// probeInterval is the time between two probes of a server. Each erasing delete costs every replica
	// an fsync, so more frequent probes would change the workload.
	probeInterval = time.Second
	// infoRate limits the stream info requests per second with which the workload's leaders are polled.
	infoRate = 20
	// transferTimeout limits moving a leader.
	transferTimeout = 15 * time.Second
	// probeBytes is the max_bytes of a probe stream.
	probeBytes = 64 << 10
	// maxProbesPerServer limits the attempts to get a probe stream onto each server.
	maxProbesPerServer = 4
	// clockInterval is the time between samples of this client's own delay.
	clockInterval = 20 * time.Millisecond
	// probesPerBlock is the number of messages after which probeFsync starts a new block.
	probesPerBlock = 60
)

// server is a server with a replica of one of the run's streams.
type server struct {
	name  string
	probe *stream // the probe stream that this server should lead; nil if it got none
	// The latencies with this server as the leader.
	roundTrip, write, erase, fsync, ack series

	// Guarded by check.mu.
	lastSeen time.Time     // when it last led a stream or answered a leader
	lag      []float64     // samples of how far it is behind as a follower, in seconds
	silence  time.Duration // the longest time for which it was not seen
}

// stream is a stream of the run: one of the workload, or a probe stream. A probe stream is a small stream that
// one server leads, so that requests to it measure that server.
type stream struct {
	jetstream.Stream
	name    string
	subject string                 // of a probe
	group   *group                 // nil for a probe
	leader  atomic.Pointer[server] // nil if unknown
	// degradedSince is when the leader or a follower went missing or fell behind, and zero while all are
	// healthy. It is guarded by check.mu.
	degradedSince time.Time
}

func (s *stream) isProbe() bool { return s.group == nil }

// peers returns the sorted names of the servers that have a replica of a stream, including its leader.
func (c *check) peers(info *jetstream.StreamInfo) (names []string) {
	if leader := c.leaderOf(info); leader != "" {
		names = append(names, leader)
	}
	if info.Cluster != nil { // a single server reports no cluster
		for _, p := range info.Cluster.Replicas {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return names
}

// raftGroup returns the current leader and replicas of a stream, or nil if it does not respond.
func (c *check) raftGroup(ctx context.Context, s *stream) *jetstream.ClusterInfo {
	ctx, cancel := context.WithTimeout(ctx, 2*probeInterval)
	defer cancel()
	if current, err := c.js.Stream(ctx, s.name); err == nil {
		return current.CachedInfo().Cluster
	}
	return nil
}

// leaderOf returns the name of a stream's leader, or "".
func (c *check) leaderOf(info *jetstream.StreamInfo) string {
	if info.Cluster == nil {
		return c.js.Conn().ConnectedServerName()
	}
	return info.Cluster.Leader
}
