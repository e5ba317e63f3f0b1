package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
)

// setUp creates the streams of the workload and of the probes, moves their leaders into place, and starts
// the consumers.
func (c *check) setUp(ctx context.Context) error {
	if err := c.preflight(ctx); err != nil {
		return err
	}
	c.req.Observe(runner.Progress{Step: "creating streams and consumers"})
	c.consumers.Concurrency = 8
	if c.req.AllowLive {
		c.consumers.Concurrency = 1
	}
	ctx, stopHeartbeat := context.WithCancel(ctx)
	defer stopHeartbeat()
	if err := c.createWorkload(ctx); err != nil {
		return err
	}
	if err := c.tryMessageSize(); err != nil {
		return err
	}
	if err := c.createProbes(ctx); err != nil {
		return err
	}
	c.run.Cluster.Servers = slices.Sorted(maps.Keys(c.servers))
	c.moveLeaders(ctx)
	for _, name := range c.run.Cluster.Servers {
		if !c.responds(ctx, c.servers[name]) {
			return fmt.Errorf("too few servers: %s does not answer its peers; it is down, cut off or hung", name)
		}
	}
	return c.startConsumers(ctx)
}

// startConsumers creates the consumers of the workload. From then on, they record each delivery.
func (c *check) startConsumers(ctx context.Context) error {
	timeout := jsload.CreateTimeout(c.run.Workload.ConsumerCount())
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.consumers.Observe = func(consumer jsload.Consumer, payload []byte) {
		g := c.groups[consumer.Group]
		g.delivered.Add(1)
		if sent, ok := jsload.SentAt(payload); ok {
			g.delivery.add(&c.rounds, sent, time.Since(sent), nil)
		}
	}
	c.consumers.Rejected = c.stopForRejection
	err := c.consumers.Start(ctx, c.layout)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("create %d consumers: %w after %v", c.run.Workload.ConsumerCount(), errSetupTimeout, timeout)
	}
	return withLimitName(err)
}

// createWorkload creates the streams of the workload, and notes the servers that hold them.
func (c *check) createWorkload(ctx context.Context) error {
	for i, planned := range c.layout.Streams {
		g := c.groups[planned.GroupIndex]
		config := planned.JetStreamConfig()
		config.MaxBytes = g.maxBytes
		config.MaxAge = limitAge(config.MaxAge)
		if g.maxConsumers > 0 {
			config.MaxConsumers = g.maxConsumers
		}
		s, err := c.createStream(ctx, config)
		if err != nil {
			return err
		}
		s.group = g
		if g.GetRate > 0 {
			g.gets.getters = append(g.gets.getters, jsload.NewGetter(c.getClient, planned, config))
		}
		c.streams = append(c.streams, s)
		if i == 0 {
			go c.heartbeat(ctx)
		}
		info := s.CachedInfo()
		c.recordVersion(info.Config)
		if err := c.checkApplied(config, info.Config); err != nil {
			return err
		}
		c.addServers(c.peers(info))
		if info.Cluster != nil {
			c.run.Cluster.Name = info.Cluster.Name
		}
	}
	return nil
}

// recordVersion corrects the version of the run's cluster from the configuration of a new stream. The
// connected server may be a leaf node with another version. Since 2.11, a stream's metadata has the version
// of its server.
func (c *check) recordVersion(applied jetstream.StreamConfig) {
	version := cmp.Or(applied.Metadata["_nats.ver"], "2.10")
	if !strings.HasPrefix(c.run.Cluster.Version, version) {
		c.run.Cluster.Version = version
	}
}

// checkApplied returns an error if an old server has silently ignored a part of a stream's configuration.
func (c *check) checkApplied(requested, applied jetstream.StreamConfig) error {
	if applied.Metadata[ownerKey] == "" {
		return errOldServer
	}
	if applied.AllowAtomicPublish != requested.AllowAtomicPublish || applied.PersistMode != requested.PersistMode {
		return fmt.Errorf("atomic batches and persist_mode need nats-server 2.12, and the cluster has %s",
			c.run.Cluster.Version)
	}
	return nil
}

// tryMessageSize returns an error if only small messages reach a stream. A leaf node's hub may have a lower
// max_payload than the connected server, and would close the leaf connection for each message of the load.
func (c *check) tryMessageSize() error {
	nc := c.js.Conn()
	m := misaddressed(c.setupSubject())
	if _, err := nc.RequestMsg(m, accountTimeout); err != nil {
		return nil // the size is not the cause, and the load will show what is
	}
	headerSize := m.Size() - len(m.Subject)
	m.Data = make([]byte, max(0, c.messageSize()-headerSize))
	if _, err := nc.RequestMsg(m, accountTimeout); err != nil {
		return fmt.Errorf("a message of %d bytes does not reach the streams, although an empty one does: "+
			"check the max_payload of each server on the way (%w)", c.messageSize(), err)
	}
	return nil
}

// setupSubject returns a subject of the first stream that no consumer reads.
func (c *check) setupSubject() string { return c.subject + ".0.setup" }

// heartbeat publishes twice per probeInterval until ctx is done, so that Clean does not mistake a check that
// is still being set up for a killed one.
func (c *check) heartbeat(ctx context.Context) {
	for range ticks(ctx, probeInterval/2) {
		_ = c.js.Conn().Publish(c.setupSubject(), nil) // the next one may succeed
	}
}

// createProbes gives each server a small probe stream. A client cannot choose the servers of a stream, so
// this may take more streams than servers. The meta leader prefers servers with few streams, so the probe
// streams also reveal servers without a replica of the workload.
func (c *check) createProbes(ctx context.Context) error {
	replicas := max(c.maxReplicas(), testcluster.Size) // a single replica could not be moved
	if singleServer := c.run.Cluster.Name == ""; singleServer {
		replicas = 1
	}
	// The account or the cluster may be too small for that many replicas. refusal is then the error, and the
	// probes fall back to the workload's replicas.
	var refusal error
	placed := 0
	for n := 0; placed < len(c.servers) && n < maxProbesPerServer*len(c.servers); n++ {
		suffix := fmt.Sprint("probe-", n)
		config := jetstream.StreamConfig{
			Name: c.name + "-" + suffix, Subjects: []string{c.subject + "." + suffix + ".>"},
			Replicas: replicas, MaxBytes: probeBytes,
		}
		s, err := c.createStream(ctx, config)
		if err != nil && replicas > c.maxReplicas() {
			refusal = err
			replicas = c.maxReplicas()
			config.Replicas = replicas
			s, err = c.createStream(ctx, config)
		}
		if err != nil {
			return err
		}
		s.subject = c.subject + "." + suffix + ".probe"
		c.addServers(c.peers(s.CachedInfo()))
		if c.assignProbe(s) {
			placed++
		}
	}
	if placed < len(c.servers) && refusal != nil {
		return fmt.Errorf("each server needs a probe stream with %d replicas: %w", testcluster.Size, refusal)
	}
	return nil
}

// assignProbe gives a probe stream to one of its peers that has none yet, and reports whether there was such
// a peer. It prefers the stream's leader, which saves a leader transfer.
func (c *check) assignProbe(probe *stream) bool {
	info := probe.CachedInfo()
	candidates := slices.Insert(c.peers(info), 0, c.leaderOf(info))
	for _, name := range candidates {
		if s := c.servers[name]; s != nil && s.probe == nil {
			s.probe = probe
			return true
		}
	}
	return false
}

// addServers adds the named servers that are not known yet.
func (c *check) addServers(names []string) {
	for _, name := range names {
		if c.servers[name] == nil {
			c.servers[name] = &server{name: name}
		}
	}
}

// responds reports whether a server leads its probe or one of the run's first streams, or has recently
// answered their leader. The meta leader still places streams on a server that was killed a short while ago.
func (c *check) responds(ctx context.Context, s *server) bool {
	const maxStreams = 8
	candidates := slices.Clone(c.streams[:min(len(c.streams), maxStreams)])
	if s.probe != nil {
		candidates = slices.Insert(candidates, 0, s.probe)
	}
	answered := func(p *jetstream.PeerInfo) bool {
		return p.Name == s.name && p.Active > 0 && p.Active < transferTimeout
	}
	for _, candidate := range candidates {
		group := c.raftGroup(ctx, candidate)
		if group == nil {
			continue
		}
		if group.Leader == s.name || slices.ContainsFunc(group.Replicas, answered) {
			return true
		}
	}
	return false
}

// moveLeaders makes each server the leader of its probe stream, and spreads the leaders of the workload over
// their peers. A stream that does not move in time keeps its leader.
func (c *check) moveLeaders(ctx context.Context) {
	targets := map[*stream]string{}
	for i, s := range c.streams {
		if peers := c.peers(s.CachedInfo()); len(peers) > 0 {
			targets[s] = peers[i%len(peers)]
		}
	}
	for name, s := range c.servers {
		if s.probe != nil {
			targets[s.probe] = name
		}
	}
	var transfers errgroup.Group
	transfers.SetLimit(4 * c.consumers.Concurrency)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout+time.Duration(len(targets))*timeoutPerStream)
	defer cancel()
	for s, name := range targets {
		transfers.Go(func() error {
			if c.leaderOf(s.CachedInfo()) != name {
				if err := c.transferLeader(ctx, s, name); err != nil {
					return err
				}
			}
			s.leader.Store(c.servers[name])
			return nil
		})
	}
	_ = transfers.Wait() // watchLeader finds the leaders of the streams that did not move
}

// transferLeader makes the named server the leader of s.
func (c *check) transferLeader(ctx context.Context, s *stream, name string) error {
	_, err := testcluster.MoveStreamLeader(ctx, c.js.Conn(), jsload.APIPrefix(c.js), s.name, name)
	return err
}
