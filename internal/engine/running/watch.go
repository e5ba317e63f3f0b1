package running

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/upstream"
)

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
// 0 to 1, delays the start by that fraction of the interval.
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
	if firstOfBlock := ack.Sequence%probesPerBlock == 1; firstOfBlock {
		c.probeFsync(s) // keep this message, and probe with the next
		return
	}
	err = s.probe.SecureDeleteMsg(ctx, ack.Sequence)
	erase := time.Since(start) - write
	s.erase.add(&c.rounds, start, erase, err)
	s.fsync.add(&c.rounds, start, max(0, erase-write), err)
	if lastOfBlock := ack.Sequence%probesPerBlock == 0; lastOfBlock {
		kept := ack.Sequence - (probesPerBlock - 1)
		_ = s.probe.DeleteMsg(ctx, kept) // if this fails, the message expires
	}
}

// watchLeader polls the Raft group of a stream every interval, until ctx is done. phase, from 0 to 1, delays
// the first poll by that fraction of the interval.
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
	hasKnownLeader := group != nil && c.servers[group.Leader] != nil
	if !hasKnownLeader {
		return previous
	}
	if !slices.ContainsFunc(group.Replicas, s.isBehind) {
		s.degradedSince = time.Time{}
	}

	leader := c.servers[group.Leader]
	changed := previous != nil && previous != leader
	if changed && !s.isProbe() {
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
	if !followed.isProbe() {
		s.lag = append(s.lag, followed.lagSeconds(report))
	}
}

// lagSeconds converts the Raft entries that a follower lacks to seconds, at the stream's publish rate. A
// probe stream and a quiet stream are taken to get minEntryRate entries per second.
func (s *stream) lagSeconds(p *jetstream.PeerInfo) float64 {
	const minEntryRate = 10
	rate := 0.0
	if !s.isProbe() {
		rate = s.group.PublishRate() / float64(s.group.Count)
	}
	return float64(p.Lag) / max(rate, minEntryRate)
}

// isBehind reports whether a follower has missed two heartbeats, or lacks over a second of messages.
func (s *stream) isBehind(p *jetstream.PeerInfo) bool {
	return p.Active > 2*upstream.HeartbeatInterval || s.lagSeconds(p) > 1
}
