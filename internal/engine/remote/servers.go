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
	// an fsync, so that more would change the workload.
	probeInterval = time.Second
	// infoRate limits the requests for the leaders of the workload, per second.
	infoRate = 20
	// transferTimeout limits moving a leader.
	transferTimeout = 15 * time.Second
	// probeBytes is the max_bytes of a probe stream.
	probeBytes = 64 << 10
	// maxProbesPerServer limits the attempts to get a probe stream onto each server.
	maxProbesPerServer = 4
	// clockInterval is the time between samples of this client's own delay.
	clockInterval = 20 * time.Millisecond
)

// server is a server with a replica of one of the run's streams.
type server struct {
	name  string
	probe *stream // that it should lead; nil if it got none
	// The latencies with this server as the leader.
	roundTrip, write, erase, fsync, ack series

	// Guarded by check.mu.
	lastSeen time.Time // by any leader
	lag      []float64 // samples of how far it is behind as a follower, in seconds
	silence  time.Duration
}

// stream is a stream of the run.
type stream struct {
	jetstream.Stream
	name    string
	subject string                 // of a probe
	group   *group                 // nil for a probe
	leader  atomic.Pointer[server] // nil if unknown
	// degraded is since when the leader or a follower has been missing or behind; guarded by check.mu.
	degraded time.Time
}

// peers returns the sorted names of the servers that have a replica. A single server reports none.
func (c *check) peers(info *jetstream.StreamInfo) (names []string) {
	if leader := c.leaderOf(info); leader != "" {
		names = append(names, leader)
	}
	for _, p := range cmp.Or(info.Cluster, &jetstream.ClusterInfo{}).Replicas {
		names = append(names, p.Name)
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
	ctx, stop := context.WithCancel(ctx)
	defer stop()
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
		return fmt.Errorf("create %d consumers: %w after %v", c.run.Workload.ConsumerCount(), errSetup, timeout)
	}
	return withLimit(err)
}

// createWorkload creates the streams of the workload, and notes the servers that hold them.
func (c *check) createWorkload(ctx context.Context) error {
	for i, planned := range c.layout.Streams {
		g, config := c.groups[planned.GroupIndex], planned.JetStreamConfig()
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
		if c.streams = append(c.streams, s); i == 0 {
			go c.heartbeat(ctx)
		}
		info := s.CachedInfo()
		// The connected server may be a leaf node with another version. Since 2.11, the metadata has the right one.
		version := cmp.Or(info.Config.Metadata["_nats.ver"], "2.10")
		if !strings.HasPrefix(c.run.Cluster.Version, version) {
			c.run.Cluster.Version = version
		}
		if info.Config.Metadata[ownerKey] == "" {
			return errOldServer
		}
		// Older servers ignore these.
		applied := info.Config
		if applied.AllowAtomicPublish != config.AllowAtomicPublish || applied.PersistMode != config.PersistMode {
			return fmt.Errorf("atomic batches and persist_mode need nats-server 2.12, and the cluster has %s",
				c.run.Cluster.Version)
		}
		c.addServers(c.peers(info))
		if info.Cluster != nil {
			c.run.Cluster.Name = info.Cluster.Name
		}
	}
	return nil
}

// tryMessageSize returns an error if only small messages reach a stream. A leaf node's hub may have a lower max_payload
// than the connected server, and would close their link for each message of the load.
func (c *check) tryMessageSize() error {
	nc, m := c.js.Conn(), misaddressed(c.subject+".0.setup")
	if _, err := nc.RequestMsg(m, accountTimeout); err != nil {
		return nil // the load shows why
	}
	m.Data = make([]byte, max(0, c.messageSize()-(m.Size()-len(m.Subject))))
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

// createProbes gives each server a small stream. A client cannot choose the servers of a stream, so this may take
// more streams than servers. The meta leader prefers servers with few streams, so it also finds servers without
// a replica of the workload.
func (c *check) createProbes(ctx context.Context) error {
	replicas := max(c.replicas(), testcluster.Size) // a single replica could not be moved
	if c.run.Cluster.Name == "" {
		replicas = 1
	}
	var refusal error // of a stream with that many replicas: the account or the cluster may be too small
	placed := 0
	for n := 0; placed < len(c.servers) && n < maxProbesPerServer*len(c.servers); n++ {
		suffix := fmt.Sprint("probe-", n)
		config := jetstream.StreamConfig{
			Name: c.name + "-" + suffix, Subjects: []string{c.subject + "." + suffix + ".>"},
			Replicas: replicas, MaxBytes: probeBytes,
		}
		s, err := c.createStream(ctx, config)
		if err != nil && replicas > c.replicas() {
			refusal, replicas, config.Replicas = err, c.replicas(), c.replicas()
			s, err = c.createStream(ctx, config)
		}
		if err != nil {
			return err
		}
		s.subject = c.subject + "." + suffix + ".probe"
		peers := c.peers(s.CachedInfo())
		c.addServers(peers)
		for _, name := range slices.Insert(peers, 0, c.leaderOf(s.CachedInfo())) { // the leader needs no move
			if owner := c.servers[name]; owner != nil && owner.probe == nil {
				owner.probe, placed = s, placed+1
				break
			}
		}
	}
	if placed < len(c.servers) && refusal != nil {
		return fmt.Errorf("each server needs a probe stream with %d replicas: %w", testcluster.Size, refusal)
	}
	return nil
}

func (c *check) addServers(names []string) {
	for _, name := range names {
		if c.servers[name] == nil {
			c.servers[name] = &server{name: name}
		}
	}
}

// responds reports whether a server leads its probe or one of the run's first streams, or has recently answered
// their leader. The meta leader still places streams on a server that was killed a short while ago.
func (c *check) responds(ctx context.Context, s *server) bool {
	candidates := slices.Clone(c.streams[:min(len(c.streams), 8)])
	if s.probe != nil {
		candidates = slices.Insert(candidates, 0, s.probe)
	}
	answered := func(p *jetstream.PeerInfo) bool {
		return p.Name == s.name && p.Active > 0 && p.Active < transferTimeout
	}
	for _, candidate := range candidates {
		group := c.raftGroup(ctx, candidate)
		if group != nil && (group.Leader == s.name || slices.ContainsFunc(group.Replicas, answered)) {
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

// moveLeaders makes each server in turn the leader of its probe and of its share of the workload. A
// stream that does not move in time keeps its leader.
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
	var group errgroup.Group
	group.SetLimit(4 * c.consumers.Concurrency)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout+time.Duration(len(targets))*100*time.Millisecond)
	defer cancel()
	nc, api := c.js.Conn(), jsload.APIPrefix(c.js)
	for s, name := range targets {
		group.Go(func() error {
			if c.leaderOf(s.CachedInfo()) == name {
				s.leader.Store(c.servers[name])
			} else if _, err := testcluster.MoveStreamLeader(ctx, nc, api, s.name, name); err == nil {
				s.leader.Store(c.servers[name])
			}
			return nil
		})
	}
	_ = group.Wait() // its functions return no error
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

// watchServers probes the servers, watches the leaders and times this client, until ctx is done.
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
		wg.Go(func() { c.watchLeader(ctx, s, interval, float64(i)/float64(len(c.streams))) })
	}
	for i, name := range c.run.Cluster.Servers {
		s, phase := c.servers[name], float64(i)/float64(len(c.servers))
		if s.probe == nil {
			continue
		}
		wg.Go(func() { c.watchLeader(ctx, s.probe, time.Second, phase) })
		wg.Go(func() { c.keepLeader(ctx, s.probe, s) })
		for _, probe := range []func(*server){c.probeRoundTrip, c.probeFsync} {
			wg.Go(func() {
				time.Sleep(time.Duration(phase * float64(probeInterval))) // the servers take turns
				for due := range ticks(ctx, probeInterval) {
					if s.probe.leader.Load() == s && time.Since(due) < probeInterval { // a slow probe skips turns
						probe(s)
					}
				}
			})
		}
	}
}

// keepLeader moves a probe stream to its server whenever another one leads it. A slow server may still be
// creating the streams when the load begins.
func (c *check) keepLeader(ctx context.Context, probe *stream, s *server) {
	for range ticks(ctx, transferTimeout/3) {
		if probe.leader.Load() != s {
			attempt, cancel := context.WithTimeout(ctx, probeInterval)
			// watchLeader sees the outcome.
			_, _ = testcluster.MoveStreamLeader(attempt, c.js.Conn(), jsload.APIPrefix(c.js), probe.name, s.name)
			cancel()
		}
	}
}

// probeRoundTrip times a message that the leader rejects at once. A full server reports that instead, and steps
// down, so this may be the only request that learns of it.
func (c *check) probeRoundTrip(s *server) {
	ctx, cancel := context.WithTimeout(context.Background(), jsload.PublishTimeout)
	defer cancel()
	start := time.Now()
	_, err := c.js.PublishMsg(ctx, misaddressed(s.probe.subject), jetstream.WithRetryAttempts(0))
	if isStoreFull(err) {
		c.stopForRejection(fmt.Errorf("publish: %w", err))
	}
	if jsload.IsRejection(err) {
		err = nil
	}
	s.roundTrip.add(&c.rounds, start, time.Since(start), err)
}

// probeFsync times a publish and an erasing delete of its message. Both travel to the leader and are replicated, but
// for the delete the leader also rewrites and fsyncs the block, whatever its sync_interval. The difference therefore
// has no network latency. An empty block is dropped instead, so one message stays for a minute. Deleting it then
// starts a new block, which keeps the rewrite small.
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
	if ack.Sequence%60 == 1 {
		c.probeFsync(s)
		return
	}
	err = s.probe.SecureDeleteMsg(ctx, ack.Sequence)
	erase := time.Since(start) - write
	s.erase.add(&c.rounds, start, erase, err)
	s.fsync.add(&c.rounds, start, max(0, erase-write), err)
	if ack.Sequence%60 == 0 {
		_ = s.probe.DeleteMsg(ctx, ack.Sequence-59) // otherwise it expires
	}
}

// watchLeader polls a stream, beginning after a share of the interval. It counts the leader changes
// of the workload, and notes how long each server has not answered any leader.
func (c *check) watchLeader(ctx context.Context, s *stream, interval time.Duration, phase float64) {
	var before *server // from the first response on: a change during the setup does not count
	for wait := time.Duration(phase * float64(interval)); ; wait = interval {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		group, now := c.raftGroup(ctx, s), time.Now()
		c.mu.Lock()
		s.degraded = cmp.Or(s.degraded, now)
		if group == nil || c.servers[group.Leader] == nil {
			c.mu.Unlock()
			continue
		}
		leader := c.servers[group.Leader]
		if !slices.ContainsFunc(group.Replicas, s.isBehind) {
			s.degraded = time.Time{}
		}
		if before != nil && before != leader && s.group != nil {
			s.group.leadersLost++
		}
		s.leader.Store(leader)
		before, leader.lastSeen = leader, now
		for _, p := range group.Replicas {
			peer := c.servers[p.Name]
			if peer == nil {
				continue
			}
			if seen := now.Add(-p.Active); p.Active > 0 && seen.After(peer.lastSeen) { // 0: not since the election
				peer.lastSeen = seen
			}
			peer.silence = max(peer.silence, now.Sub(peer.lastSeen))
			if s.group != nil {
				peer.lag = append(peer.lag, s.lagSeconds(p))
			}
		}
		c.mu.Unlock()
	}
}

// lagSeconds returns the time in which the stream gets the Raft entries that a follower lacks. A probe
// and a quiet stream count as getting minEntryRate per second.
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
