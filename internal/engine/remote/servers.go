package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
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

// stream is a stream of the run.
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
	m := misaddressed(c.subject + ".0.setup")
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

// heartbeat publishes to a subject of the first stream that no consumer reads, until ctx is done. It shows
// Clean that the setup is running.
func (c *check) heartbeat(ctx context.Context) {
	for range ticks(ctx, probeInterval/2) {
		_ = c.js.Conn().Publish(c.subject+".0.setup", nil) // the next one may succeed
	}
}

// createProbes gives each server a small probe stream. A client cannot choose the servers of a stream, so
// this may take more streams than servers. The meta leader prefers servers with few streams, so the probe
// streams also reveal servers without a replica of the workload.
func (c *check) createProbes(ctx context.Context) error {
	replicas := max(c.maxReplicas(), testcluster.Size) // a single replica could not be moved
	if c.run.Cluster.Name == "" {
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

// ticks yields the time of each tick until ctx is done, without skipping those that are overdue.
func ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		for due := time.Now().Add(interval); ; due = due.Add(interval) {
			select {
			case <-time.After(time.Until(due)):
			case <-ctx.Done():
			}
			if ctx.Err() != nil || !yield(due) {
				return
			}
		}
	}
}

// watchServers starts the goroutines that probe the servers, poll the leaders and sample this client's own
// scheduling delay. They run in wg until ctx is done. Different phases spread their requests over an
// interval.
func (c *check) watchServers(ctx context.Context, wg *sync.WaitGroup) {
	wg.Go(func() {
		for due := range ticks(ctx, clockInterval) {
			c.totals.clientDelay.add(&c.rounds, due, time.Since(due), nil)
		}
	})
	for _, s := range c.servers {
		s.lastSeen = time.Now()
	}
	interval := max(time.Second, time.Duration(len(c.streams))*time.Second/infoRate)
	for i, s := range c.streams {
		phase := float64(i) / float64(len(c.streams))
		wg.Go(func() { c.watchLeader(ctx, s, interval, phase) })
	}
	for i, name := range c.run.Cluster.Servers {
		s := c.servers[name]
		if s.probe == nil {
			continue
		}
		phase := float64(i) / float64(len(c.servers))
		wg.Go(func() { c.watchLeader(ctx, s.probe, time.Second, phase) })
		wg.Go(func() { c.keepLeader(ctx, s.probe, s) })
		wg.Go(func() { repeatProbe(ctx, s, phase, c.probeRoundTrip) })
		wg.Go(func() { repeatProbe(ctx, s, phase, c.probeFsync) })
	}
}

// repeatProbe calls probe every probeInterval while s leads its probe stream, until ctx is done. phase, from
// 0 to 1, delays the start by that share of the interval.
func repeatProbe(ctx context.Context, s *server, phase float64, probe func(*server)) {
	time.Sleep(time.Duration(phase * float64(probeInterval)))
	for due := range ticks(ctx, probeInterval) {
		leads := s.probe.leader.Load() == s
		onTime := time.Since(due) < probeInterval // a slow probe skips the ticks that it missed
		if leads && onTime {
			probe(s)
		}
	}
}

// keepLeader moves a probe stream to its server whenever another server leads it. A slow server may still be
// creating the streams when the load begins.
func (c *check) keepLeader(ctx context.Context, probe *stream, s *server) {
	for range ticks(ctx, transferTimeout/3) {
		if probe.leader.Load() != s {
			attempt, cancel := context.WithTimeout(ctx, probeInterval)
			_ = c.transferLeader(attempt, probe, s.name) // watchLeader sees the outcome
			cancel()
		}
	}
}

// probeRoundTrip times a message that the leader rejects at once. A leader with a full store returns that
// error instead and steps down, so this probe may be the only request to see the error.
func (c *check) probeRoundTrip(s *server) {
	ctx, cancel := context.WithTimeout(context.Background(), jsload.PublishTimeout)
	defer cancel()
	start := time.Now()
	_, err := c.js.PublishMsg(ctx, misaddressed(s.probe.subject), jetstream.WithRetryAttempts(0))
	if isStoreFull(err) {
		c.stopForRejection(fmt.Errorf("publish: %w", err))
	}
	if jsload.IsRejection(err) { // the expected response
		err = nil
	}
	s.roundTrip.add(&c.rounds, start, time.Since(start), err)
}

// probeFsync times a publish and an erasing delete of its message. Both travel to the leader and are
// replicated, but for the delete the leader also rewrites and fsyncs the block, whatever its sync_interval.
// The difference of the two latencies is therefore the fsync, without the network.
//
// The server drops an empty block instead of rewriting it, so the first of every probesPerBlock messages
// stays in the block. Deleting that message after the last one starts a new block, which keeps the rewrite
// small:
//
//	sequence  1     2 ... 59  60                      61    62 ...
//	          kept  erased    erased, then 1 deleted  kept  erased
func (c *check) probeFsync(s *server) {
	ctx, cancel := context.WithTimeout(context.Background(), jsload.PublishTimeout)
	defer cancel()
	start := time.Now()
	ack, err := c.js.Publish(ctx, s.probe.subject, []byte("probe"), jetstream.WithRetryAttempts(0))
	write := time.Since(start)
	s.write.add(&c.rounds, start, write, err)
	if jsload.IsRejection(err) {
		c.stopForRejection(fmt.Errorf("publish: %w", err))
	}
	if err != nil {
		return
	}
	if ack.Sequence%probesPerBlock == 1 {
		c.probeFsync(s) // keep this message, and probe with the next
		return
	}
	err = s.probe.SecureDeleteMsg(ctx, ack.Sequence)
	erase := time.Since(start) - write
	s.erase.add(&c.rounds, start, erase, err)
	s.fsync.add(&c.rounds, start, max(0, erase-write), err)
	if ack.Sequence%probesPerBlock == 0 {
		kept := ack.Sequence - (probesPerBlock - 1)
		_ = s.probe.DeleteMsg(ctx, kept) // if this fails, the message expires
	}
}

// watchLeader polls the Raft group of a stream every interval, until ctx is done. phase, from 0 to 1, delays
// the first poll by that share of the interval.
func (c *check) watchLeader(ctx context.Context, s *stream, interval time.Duration, phase float64) {
	var leader *server // nil until the first response, so that a change during the setup does not count
	wait := time.Duration(phase * float64(interval))
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		group := c.raftGroup(ctx, s)
		leader = c.observeGroup(s, group, leader)
		wait = interval
	}
}

// observeGroup records one poll of a stream: whether it is degraded, a change from the previous leader, and
// the state of its followers. group is nil if the stream did not respond. It returns the last known leader.
func (c *check) observeGroup(s *stream, group *jetstream.ClusterInfo, previous *server) *server {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.degradedSince.IsZero() { // until the poll shows otherwise
		s.degradedSince = now
	}
	if group == nil || c.servers[group.Leader] == nil {
		return previous
	}
	if !slices.ContainsFunc(group.Replicas, s.isBehind) {
		s.degradedSince = time.Time{}
	}

	leader := c.servers[group.Leader]
	changed := previous != nil && previous != leader
	if changed && s.group != nil {
		s.group.leadersLost++
	}
	s.leader.Store(leader)
	leader.lastSeen = now
	for _, p := range group.Replicas {
		if follower := c.servers[p.Name]; follower != nil {
			follower.observeFollowing(s, p, now)
		}
	}
	return leader
}

// observeFollowing records what the leader of a stream reports about s as its follower. The caller holds
// check.mu.
func (s *server) observeFollowing(followed *stream, report *jetstream.PeerInfo, now time.Time) {
	// Active is the time since the follower's last answer, and 0 if it has not answered since the election.
	answered := now.Add(-report.Active)
	if report.Active > 0 && answered.After(s.lastSeen) {
		s.lastSeen = answered
	}
	s.silence = max(s.silence, now.Sub(s.lastSeen))
	if followed.group != nil {
		s.lag = append(s.lag, followed.lagSeconds(report))
	}
}

// lagSeconds converts the Raft entries that a follower lacks to seconds, at the stream's publish rate. A
// probe stream and a quiet stream are taken to get minEntryRate entries per second.
func (s *stream) lagSeconds(p *jetstream.PeerInfo) float64 {
	const minEntryRate = 10
	rate := 0.0
	if s.group != nil {
		rate = s.group.PublishRate() / float64(s.group.Count)
	}
	return float64(p.Lag) / max(rate, minEntryRate)
}

// isBehind reports whether a follower has missed two heartbeats, or lacks over a second of messages.
func (s *stream) isBehind(p *jetstream.PeerInfo) bool {
	return p.Active > 2*time.Second || s.lagSeconds(p) > 1
}
