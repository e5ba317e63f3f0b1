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

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
)

const (
	// probeInterval is the time between two probes of a server. Each file write costs every replica
	// an fsync, so that more would change the workload.
	probeInterval = time.Second
	// infoRate limits the requests for the leaders of the workload, per second.
	infoRate = 20
	// transferTimeout limits moving a leader.
	transferTimeout = 15 * time.Second
	// maxProbesPerServer limits the attempts to get a probe stream onto each server.
	maxProbesPerServer = 4
	// clockInterval is the time between samples of this client's own delay.
	clockInterval = 20 * time.Millisecond
)

// server is a server with a replica of one of the run's file streams.
type server struct {
	name                        string
	probes                      map[jetstream.StorageType]*stream // that it should lead
	roundTrip                   series
	fileWrite, memoryWrite, ack series
	lastSeen                    time.Time // by any leader; guarded by check.mu
	lag                         []float64 // samples of how far it is behind as a follower, in seconds
	silence                     time.Duration
}

// stream is a stream of the run.
type stream struct {
	jetstream.Stream
	name    string
	subject string                 // of a probe; empty for the workload
	leader  atomic.Pointer[server] // nil if unknown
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
	if err := c.createProbes(ctx, jetstream.FileStorage); err != nil {
		return err
	}
	c.run.Cluster.Servers = slices.Sorted(maps.Keys(c.servers))
	if err := c.createProbes(ctx, jetstream.MemoryStorage); ctx.Err() != nil || errors.Is(err, errSetup) {
		return cmp.Or(err, context.Cause(ctx))
	} else if err != nil {
		c.run.Notes = append(c.run.Notes, "memory storage is not available, so file writes are compared with round trips")
	}
	c.moveLeaders(ctx)
	for _, name := range c.run.Cluster.Servers {
		if !c.responds(ctx, c.servers[name]) {
			return fmt.Errorf("too few servers: %s does not answer its peers; it is down, cut off or hung", name)
		}
	}

	timeout := jsload.CreateTimeout(c.w.Consumers)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w after %v", errSetup, timeout))
	defer cancel()
	c.consumers.Observe = func(_ int, payload []byte) {
		if sent, ok := jsload.SentAt(payload); ok {
			c.totals.delivery.add(&c.rounds, sent, nil)
		}
	}
	return c.consumers.Start(ctx, c.w)
}

// createWorkload creates the streams of the workload, and notes the servers that hold them.
func (c *check) createWorkload(ctx context.Context) error {
	c.streams = make([]*stream, c.w.Streams)
	group, creating := errgroup.WithContext(ctx)
	group.SetLimit(min(c.consumers.Concurrency, 1+c.w.Streams/16)) // few streams spread evenly only one at a time
	for i := range c.streams {
		group.Go(func() (err error) {
			c.streams[i], err = c.createStream(creating, c.w.StreamConfig(i))
			if i == 0 && err == nil {
				go c.heartbeat(ctx)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, s := range c.streams {
		info := s.CachedInfo()
		if info.Config.AllowAtomicPublish != (c.w.AtomicBatch > 0) || info.Config.PersistMode != c.w.Stream.PersistMode { // older servers ignore them
			return fmt.Errorf("atomic batches and persist_mode need nats-server 2.12, and the cluster has %s", c.run.Cluster.Version)
		}
		c.addServers(c.peers(info))
		if info.Cluster != nil {
			c.run.Cluster.Name = info.Cluster.Name
		}
	}
	return nil
}

// heartbeat publishes to a subject of the first stream that no consumer reads, until ctx is done. It shows
// Clean that the setup is running, and tries the permission to publish.
func (c *check) heartbeat(ctx context.Context) {
	beat := func() { _ = c.js.Conn().Publish(c.w.Subject+".0.setup", nil) } // the error handler sees a denial
	beat()
	for range ticks(ctx, probeInterval/2) {
		beat()
	}
}

// createProbes gives each server a small stream with the given storage. A client cannot choose the servers
// of a stream, so this may take more streams than servers. The meta leader prefers servers with few streams,
// so the file streams also find servers without a replica of the workload.
func (c *check) createProbes(ctx context.Context, storage jetstream.StorageType) error {
	replicas := max(c.w.Stream.Replicas, natscluster.Size) // a single replica could not be moved
	if c.run.Cluster.Name == "" {
		replicas = 1
	}
	for n, placed := 0, 0; placed < len(c.servers) && n < maxProbesPerServer*len(c.servers); n++ {
		suffix := fmt.Sprintf("%s-%d", strings.ToLower(storage.String()), n)
		config := jetstream.StreamConfig{
			Name: c.w.Name + "-" + suffix, Subjects: []string{c.w.Subject + "." + suffix + ".>"}, Metadata: c.w.Stream.Metadata,
			Storage: storage, Replicas: replicas, MaxBytes: 64 << 10, MaxAge: maxAge,
		}
		s, err := c.createStream(ctx, config)
		if err != nil && replicas > c.w.Stream.Replicas { // the account or the cluster may be too small
			replicas, config.Replicas = c.w.Stream.Replicas, c.w.Stream.Replicas
			s, err = c.createStream(ctx, config)
		}
		if err != nil {
			return err
		}
		s.subject = c.w.Subject + "." + suffix + ".probe"
		peers := c.peers(s.CachedInfo())
		if storage == jetstream.FileStorage {
			c.addServers(peers)
		}
		for _, name := range slices.Insert(peers, 0, c.leaderOf(s.CachedInfo())) { // the leader needs no move
			if owner := c.servers[name]; owner != nil && owner.probes[storage] == nil {
				owner.probes[storage], placed = s, placed+1
				break
			}
		}
	}
	return nil
}

func (c *check) addServers(names []string) {
	for _, name := range names {
		if c.servers[name] == nil {
			c.servers[name] = &server{name: name, probes: map[jetstream.StorageType]*stream{}}
		}
	}
}

// responds reports whether a server leads a probe, or has recently answered the leader of one of the run's first
// streams. The meta leader still places streams on a server that was killed a short while ago.
func (c *check) responds(ctx context.Context, s *server) bool {
	for _, probe := range s.probes {
		if probe.leader.Load() == s {
			return true
		}
	}
	answered := func(p *jetstream.PeerInfo) bool {
		return p.Name == s.name && p.Active > 0 && p.Active < transferTimeout
	}
	for _, candidate := range slices.AppendSeq(slices.Clone(c.streams[:min(len(c.streams), 8)]), maps.Values(s.probes)) {
		if group := c.group(ctx, candidate); group != nil && (group.Leader == s.name || slices.ContainsFunc(group.Replicas, answered)) {
			return true
		}
	}
	return false
}

// group returns the current leader and replicas of a stream, or nil if it does not respond.
func (c *check) group(ctx context.Context, s *stream) *jetstream.ClusterInfo {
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

// moveLeaders makes each server in turn the leader of its probes and of its share of the workload. A
// stream that does not move in time keeps its leader.
func (c *check) moveLeaders(ctx context.Context) {
	targets := map[*stream]string{}
	for i, s := range c.streams {
		if peers := c.peers(s.CachedInfo()); len(peers) > 0 {
			targets[s] = peers[i%len(peers)]
		}
	}
	for name, s := range c.servers {
		for _, probe := range s.probes {
			targets[probe] = name
		}
	}
	var group errgroup.Group
	group.SetLimit(4 * c.consumers.Concurrency)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout+time.Duration(len(targets))*100*time.Millisecond)
	defer cancel()
	for s, name := range targets {
		group.Go(func() error {
			if c.leaderOf(s.CachedInfo()) == name {
				s.leader.Store(c.servers[name])
			} else if _, err := natscluster.MoveStreamLeader(ctx, c.js.Conn(), jsload.APIPrefix(c.js), s.name, name); err == nil {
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
			c.totals.clientDelay.add(&c.rounds, due, nil)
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
		probe := func(target *stream, into *series, operation func(*stream) error) {
			wg.Go(func() {
				time.Sleep(time.Duration(phase * float64(probeInterval))) // the servers take turns
				for due := range ticks(ctx, probeInterval) {
					if target.leader.Load() == s {
						wg.Go(func() { into.add(&c.rounds, due, operation(target)) })
					}
				}
			})
		}
		for storage, target := range s.probes {
			probe(target, map[jetstream.StorageType]*series{jetstream.FileStorage: &s.fileWrite, jetstream.MemoryStorage: &s.memoryWrite}[storage], c.write)
			wg.Go(func() { c.watchLeader(ctx, target, time.Second, phase) })
			wg.Go(func() { c.keepLeader(ctx, target, s) })
		}
		if target := cmp.Or(s.probes[jetstream.MemoryStorage], s.probes[jetstream.FileStorage]); target != nil {
			probe(target, &s.roundTrip, c.roundTrip)
		}
	}
}

// keepLeader moves a probe stream to its server whenever another one leads it. A slow server may still be
// creating the streams when the load begins.
func (c *check) keepLeader(ctx context.Context, probe *stream, s *server) {
	for range ticks(ctx, transferTimeout/3) {
		if probe.leader.Load() != s {
			attempt, cancel := context.WithTimeout(ctx, probeInterval)
			_, _ = natscluster.MoveStreamLeader(attempt, c.js.Conn(), jsload.APIPrefix(c.js), probe.name, s.name) // watchLeader sees the outcome
			cancel()
		}
	}
}

// roundTrip sends a message that the leader rejects before it replicates or stores anything.
func (c *check) roundTrip(s *stream) error {
	_, err := c.js.Conn().RequestMsg(&nats.Msg{Subject: s.subject, Header: nats.Header{jetstream.ExpectedStreamHeader: {"none"}}}, jsload.PublishTimeout)
	return err
}

// write publishes a message and erases it. The leader of a file stream rewrites the block and fsyncs it
// before it responds, whatever its sync_interval. A block with only that message could be dropped instead, so
// about one message per minute stays until it expires.
func (c *check) write(s *stream) error {
	ctx, cancel := context.WithTimeout(context.Background(), jsload.PublishTimeout)
	defer cancel()
	for {
		ack, err := c.js.Publish(ctx, s.subject, []byte("probe"), jetstream.WithRetryAttempts(0))
		if err != nil {
			return err
		}
		if ack.Sequence%60 != 1 {
			return s.SecureDeleteMsg(ctx, ack.Sequence)
		}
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
		group, now := c.group(ctx, s), time.Now()
		if group == nil || c.servers[group.Leader] == nil {
			continue
		}
		leader := c.servers[group.Leader]
		c.mu.Lock()
		if before != nil && before != leader && s.subject == "" {
			c.totals.leaderChanges++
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
			if s.subject == "" {
				peer.lag = append(peer.lag, float64(p.Lag)*float64(c.w.Streams)/c.w.PublishRate())
			}
		}
		c.mu.Unlock()
	}
}
