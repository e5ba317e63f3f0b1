package running

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// DefaultFootprint is the most that a run stores on one server, unless the user allows more.
const DefaultFootprint units.Size = 128 << 20

// reserveFactor is how many times the allowed footprint a server must be able to reserve. The margin covers
// Raft logs that grow while a replica is behind, and a max_file_store that is more than the file system
// holds.
const reserveFactor = 4

// The parts of a footprint, in bytes. TestRunningClusterFootprint compares their sum with real servers.
const (
	// blockBytes is the largest size of a stream's block files. A block is deleted only when it is empty.
	blockBytes = upstream.LargeBlock
	// The Raft log of a stream holds the entries since its snapshot, and the rest of a block. That of a consumer is
	// compacted within its first block.
	streamLogBytes   = upstream.StreamSnapshotBytes + upstream.MediumBlock
	consumerLogBytes = upstream.MediumBlock
	// recordOverhead is what a message needs in a stream beyond its payload.
	recordOverhead = 80
	// entryOverhead is what a message needs in the stream's Raft log beyond its payload.
	entryOverhead = 200
	// deliveryBytes is what a delivered message needs in the Raft log of a consumer.
	deliveryBytes = 240
	// assetBytes covers the directories and the small files of a stream or a consumer.
	assetBytes = 96 << 10
	// probeBytesPerSecond covers the probe streams of three servers, and their Raft logs.
	probeBytesPerSecond = 2 << 10
)

// writebackDelay is the age by which Linux has written a dirty file back: vm.dirty_expire_centisecs plus
// vm.dirty_writeback_centisecs.
const writebackDelay = 35 * time.Second

// allowance is the most bytes that a run may store on each server.
type allowance struct {
	bytes  int64
	source string // the flag or the account's limit that decides bytes
}

// fitAccount refuses an account whose limits are too low for the check. Otherwise it records the account's limits,
// sets c.reserve, and fits the streams into what the account and --max-footprint allow.
func (c *check) fitAccount(info *jetstream.AccountInfo, clustered bool) error {
	allowed := allowance{int64(cmp.Or(c.maxFootprint, DefaultFootprint)), "--max-footprint"}
	for _, g := range c.groups { // the tier of each group must have space for the whole run
		tier, copies, err := tierFor(info, g.Replicas, clustered)
		if err != nil {
			return err
		}
		if err := c.checkMaxStreams(tier, info.Streams); err != nil {
			return err
		}
		g.maxConsumers = tier.Limits.MaxConsumers
		allowed = allowed.within(tier, copies)
	}
	if limit := info.Limits.MaxStore; limit > 0 && len(info.Tiers) == 0 {
		c.run.Workload.Accounts = []workload.Account{{MaxFile: units.Size(limit)}}
	}
	c.reserve = reserveFactor * allowed.bytes
	if footprint := c.fitFootprint(allowed.bytes); footprint > allowed.bytes {
		mib := footprint>>20 + 1 // rounded up
		return cmderr.Usagef("the workload needs a footprint of %d MiB on each server, and %s allows %s: "+
			"raise it, or lower --rate, --streams or --duration",
			mib, allowed.source, units.Size(allowed.bytes).Human())
	}
	return nil
}

// tierFor returns the account's limits and usage for streams with the given replicas, and how many times each
// byte of the run counts against those limits.
func tierFor(info *jetstream.AccountInfo, replicas int, clustered bool) (tier jetstream.Tier, copies int64, _ error) {
	if len(info.Tiers) > 0 { // tiered limits count each byte once
		tier, ok := info.Tiers[fmt.Sprint("R", replicas)]
		if !ok {
			return tier, 0, fmt.Errorf("the account has no storage for streams with %d replicas: change --replicas",
				replicas)
		}
		tier.Store /= uint64(replicas) // unlike the limit and the reservations, the usage is the sum of all replicas
		return tier, 1, nil
	}
	if clustered {
		replicas = max(replicas, testcluster.Size) // the probe streams have this many
	}
	return info.Tier, int64(replicas), nil
}

// checkMaxStreams returns an error unless a tier allows the streams of the workload and of the probes. In an
// account with existing streams, as many must remain free as exist, up to the number that the check needs.
func (c *check) checkMaxStreams(tier jetstream.Tier, existing int) error {
	needed := len(c.layout.Streams) + c.maxReplicas()
	spare := min(needed, existing)
	free := tier.Limits.MaxStreams - tier.Streams
	limited := tier.Limits.MaxStreams > 0
	if limited && free < needed+spare {
		return fmt.Errorf("the account's max_streams allows %d more streams: the check needs %d, "+
			"and leaves some for an account in use", free, needed)
	}
	return nil
}

// within returns a, lowered to what the storage limits of a tier allow if each byte counts copies times.
func (a allowance) within(tier jetstream.Tier, copies int64) allowance {
	limits := tier.Limits
	used := max(int64(tier.Store), int64(tier.ReservedStore)*copies)
	free := (limits.MaxStore - used) / copies
	// The free storage must hold the run's streams and, at the same time, the reservation of a new stream.
	hasStoreLimit := limits.MaxStore >= 0
	if bytes := free / (reserveFactor + 1); hasStoreLimit && bytes < a.bytes {
		a = allowance{max(0, bytes), "the account's max_file"}
	}

	// A single stream must be able to make that reservation.
	hasStreamLimit := limits.StoreMaxStreamBytes > 0
	if bytes := limits.StoreMaxStreamBytes / reserveFactor; hasStreamLimit && bytes < a.bytes {
		a = allowance{bytes, "the account's disk_max_stream_bytes"}
	}
	return a
}

// fitFootprint sets the max_bytes of each group, so that a server with a replica of every stream stores at
// most allowed bytes. It returns the footprint, which exceeds allowed if even the smallest streams do not
// fit.
func (c *check) fitFootprint(allowed int64) int64 {
	seconds := (c.warmup() + c.duration).Seconds()
	used := c.minFootprint(seconds)
	// The streams share the remaining bytes equally. Quiet groups go first, so that the busy groups get what
	// the quiet ones do not need.
	streamsLeft := float64(len(c.layout.Streams))
	byThroughput := func(a, b *group) int { return cmp.Compare(a.throughput(), b.throughput()) }
	for _, g := range slices.SortedStableFunc(slices.Values(c.groups), byThroughput) {
		count := float64(g.Count)
		smallest := g.streamFootprint(g.leastBytes(), seconds)
		fraction := smallest + (float64(allowed)-used)/streamsLeft
		g.maxBytes = c.fitStream(g, fraction, seconds)
		used += count * (g.streamFootprint(float64(g.maxBytes), seconds) - smallest)
		streamsLeft -= count
	}
	c.run.Cluster.Footprint = int64(used)
	return c.run.Cluster.Footprint
}

// minFootprint returns the bytes on one server if every stream has its lowest max_bytes, for a load of the
// given length.
func (c *check) minFootprint(seconds float64) float64 {
	probes := float64(testcluster.Size)
	bytes := probes*assetBytes + min(seconds*probeBytesPerSecond, probes*consumerLogBytes)
	for _, g := range c.groups {
		bytes += g.overhead(seconds) + float64(g.Count)*g.streamFootprint(g.leastBytes(), seconds)
	}
	return bytes
}

// fitStream returns the max_bytes with which a stream of g has a footprint of at most share bytes, but no
// less than g.leastBytes.
func (c *check) fitStream(g *group, fraction, seconds float64) int64 {
	least := g.leastBytes()
	published := g.throughput() * seconds
	stored := orUnlimited(g.Stored) / float64(g.Count)
	limit := min(published, stored, orUnlimited(g.Config.MaxBytes))
	if g.Rate > 0 && g.streamFootprint(limit, seconds) > fraction {
		fitting := max(least, fraction-blockBytes)
		limit = min(limit, fitting)
		c.recordBlockLifetime((limit + blockBytes) / g.throughput())
	}
	return int64(max(least, limit))
}

// recordBlockLifetime notes in the run if a lowered max_bytes deletes blocks before their writeback, so that
// they may never reach the volume. The run keeps the shortest such lifetime.
func (c *check) recordBlockLifetime(seconds float64) {
	cluster := c.run.Cluster
	isShortest := cluster.BlockSeconds == 0 || seconds < cluster.BlockSeconds
	if seconds < writebackDelay.Seconds() && isShortest {
		cluster.BlockSeconds = seconds
	}
}

// orUnlimited returns a limit in bytes, which is infinite for 0.
func orUnlimited(limit units.Size) float64 { return cmp.Or(float64(limit), math.Inf(1)) }

// leastBytes returns the lowest max_bytes for a stream of g, unless the workload has a lower one. A smaller
// stream would drop messages before a healthy consumer has them.
func (g *group) leastBytes() float64 {
	batch := float64(g.Size+recordOverhead) * float64(g.BatchSize())
	duringTimeout := g.throughput() * jsload.PublishTimeout.Seconds()
	needed := max(duringTimeout, 2*batch)
	return min(orUnlimited(g.Config.MaxBytes), needed)
}

// streamFootprint returns the most bytes in the blocks of one stream of g, for a load of the given length.
func (g *group) streamFootprint(maxBytes, seconds float64) float64 {
	return min(g.throughput()*seconds, maxBytes+blockBytes)
}

// throughput returns the bytes per second that one stream of g stores.
func (g *group) throughput() float64 {
	return g.Rate * float64(g.Size+recordOverhead) / float64(g.Count)
}

// logRate returns the bytes per second that the streams of g add to their Raft logs, if they have any.
func (g *group) logRate() float64 { return g.Rate * float64(g.Size+entryOverhead) }

// overhead returns the bytes that g needs besides its messages, for a load of the given length.
func (g *group) overhead(seconds float64) float64 {
	bytes := float64(assetBytes*(g.Count+g.ConsumerCount())) + g.seedBytes(seconds)
	if g.Replicated() {
		bytes += min(g.logRate()*seconds, float64(g.Count)*streamLogBytes)
	}
	for _, c := range g.Consumers {
		if g.Replicates(c.Config) {
			deliveries := g.Rate * seconds * c.EffectiveFanout()
			bytes += min(deliveries*deliveryBytes, float64(c.Count)*consumerLogBytes)
		}
	}
	return bytes
}

// guardStorage ends the load if a volume is full, or if the Raft logs may have outgrown the footprint by half
// of the reservation. A leader does not compact its log while it catches up a follower.
func (c *check) guardStorage(ctx context.Context, requestsFailed bool) {
	degraded, leaderLost := c.replicaHealth()
	logRate := 0.0
	for _, g := range c.groups {
		logRate += g.logRate()
	}
	if growth := degraded.Seconds() * logRate; growth > float64(c.reserve/2) {
		c.abort(incident{fmt.Errorf("a replica was missing or behind for %.0f s", degraded.Seconds()), results.Full})
	}
	if degraded != 0 || leaderLost || requestsFailed {
		for _, address := range c.addresses {
			go c.abortIfJetStreamOff(ctx, address)
		}
	}
}

// replicaHealth returns the longest time for which a stream of the workload is degraded by now, and whether
// any such stream has lost a leader.
func (c *check) replicaHealth() (degraded time.Duration, leaderLost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		if !s.degradedSince.IsZero() {
			degraded = max(degraded, time.Since(s.degradedSince))
		}
	}
	leaderLost = slices.ContainsFunc(c.groups, func(g *group) bool { return g.leadersLost > 0 })
	return degraded, leaderLost
}

// abortIfJetStreamOff ends the load if the server at address has replicas of the run, but has turned
// JetStream off. A server reports a full volume only to the system account, so this is the only sign that a
// client gets.
func (c *check) abortIfJetStreamOff(ctx context.Context, address string) {
	name, enabled, err := readServerInfo(ctx, address)
	if err == nil && !enabled && c.servers[name] != nil {
		off := errors.New(name + " turned JetStream off, as it does when its volume is full")
		c.abort(incident{off, results.StoreFull})
	}
}

// readServerInfo connects to a server, and returns from its INFO line its name and whether JetStream is
// enabled.
func readServerInfo(ctx context.Context, address string) (name string, jetStream bool, err error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", false, err
	}
	dialer := net.Dialer{Timeout: time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return "", false, err
	}
	defer conn.Close()
	var info struct {
		Name      string `json:"server_name"`
		JetStream bool   `json:"jetstream"`
	}
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // it fails only on a closed connection
	if _, err := io.CopyN(io.Discard, conn, int64(len("INFO "))); err != nil {
		return "", false, err
	}
	err = json.NewDecoder(conn).Decode(&info)
	return info.Name, info.JetStream, err
}
