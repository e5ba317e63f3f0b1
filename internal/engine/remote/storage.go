package remote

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
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/cmderr"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/units"
	"storebench/results"
)

// DefaultFootprint is the most that a run stores on one server, unless the user allows more.
const DefaultFootprint units.Size = 128 << 20

// reserveFactor is how many times the allowed footprint a server must be able to reserve. The margin covers Raft logs
// that grow while a replica is behind, and a max_file_store that is more than the file system holds.
const reserveFactor = 4

// The parts of a footprint, in bytes. TestRunningClusterFootprint compares their sum with real servers.
const (
	// A stream's files are this large at most, and a file is deleted only when it is empty.
	blockBytes = 8 << 20
	// The Raft log of a stream is compacted at 8 MiB, and that of a consumer sooner. Both have blocks of 4 MiB.
	streamLogBytes, consumerLogBytes = 12 << 20, 4 << 20
	// What a message needs beyond its payload, in a stream and in the Raft logs of a stream and of a consumer.
	recordOverhead, entryOverhead, deliveryBytes = 80, 200, 240
	// assetBytes covers the directories and the small files of a stream or a consumer.
	assetBytes = 96 << 10
	// probeBytesPerSecond covers the probe streams of three servers, and their Raft logs.
	probeBytesPerSecond = 2 << 10
)

// writebackDelay is the age by which Linux has written a dirty file back: vm.dirty_expire_centisecs plus
// vm.dirty_writeback_centisecs.
const writebackDelay = 35 * time.Second

// fitAccount refuses an account whose limits are too low, and fits the run into what they allow.
func (c *check) fitAccount(info *jetstream.AccountInfo, clustered bool) error {
	allowed, limit := int64(cmp.Or(c.maxFootprint, DefaultFootprint)), "--max-footprint"
	for _, g := range c.groups { // the tier of each must have space for the whole run
		tier, copies := info.Tier, int64(g.Replicas)
		if len(info.Tiers) > 0 { // the limits of a tier count each byte once
			var ok bool
			if tier, ok = info.Tiers[fmt.Sprint("R", copies)]; !ok {
				return fmt.Errorf("the account has no storage for streams with %d replicas: change --replicas", copies)
			}
			copies = 1
		} else if clustered {
			copies = max(copies, testcluster.Size) // as the probes have
		}
		limits, needed := tier.Limits, len(c.layout.Streams)+c.replicas()
		if free := limits.MaxStreams - tier.Streams; limits.MaxStreams > 0 && free < needed+min(needed, info.Streams) {
			return fmt.Errorf("the account's max_streams allows %d more streams: the check needs %d, "+
				"and leaves some for an account in use", free, needed)
		}
		// The streams exist beside the reservation.
		free := (limits.MaxStore - max(int64(tier.Store), int64(tier.ReservedStore)*copies)) / copies
		if share := free / (reserveFactor + 1); limits.MaxStore >= 0 && share < allowed {
			allowed, limit = max(0, share), "the account's max_file"
		}
		if share := limits.StoreMaxStreamBytes / reserveFactor; limits.StoreMaxStreamBytes > 0 && share < allowed {
			allowed, limit = share, "the account's disk_max_stream_bytes"
		}
	}
	c.reserve = reserveFactor * allowed
	if least := c.fitFootprint(allowed); least > allowed {
		return cmderr.Usagef("the workload needs a footprint of %d MiB on each server, and %s allows %s: "+
			"raise it, or lower --rate, --streams or --duration", least>>20+1, limit, units.Size(allowed).Human())
	}
	return nil
}

// fitFootprint limits the streams so that a server with a replica of each stores at most allowed bytes. It returns
// the footprint, which is larger if even the smallest streams do not fit.
func (c *check) fitFootprint(allowed int64) int64 {
	seconds, probes := (c.warmup() + c.duration).Seconds(), float64(testcluster.Size)
	used := probes*assetBytes + min(seconds*probeBytesPerSecond, probes*consumerLogBytes)
	for _, g := range c.groups {
		used += g.overhead(seconds) + float64(g.Count)*g.streamFootprint(g.leastBytes(), seconds)
	}
	// Beyond their least, the streams share the rest equally, and the busy ones get what the others leave.
	streams := float64(len(c.layout.Streams))
	byThroughput := func(a, b *group) int { return cmp.Compare(a.throughput(), b.throughput()) }
	for _, g := range slices.SortedStableFunc(slices.Values(c.groups), byThroughput) {
		count, least := float64(g.Count), g.leastBytes()
		smallest := g.streamFootprint(least, seconds)
		share := smallest + (float64(allowed)-used)/streams
		limit := min(g.throughput()*seconds, orUnlimited(g.Stored)/count, orUnlimited(g.Config.MaxBytes))
		if g.Rate > 0 && g.streamFootprint(limit, seconds) > share {
			limit = min(limit, max(least, share-blockBytes))
			if lifetime := (limit + blockBytes) / g.throughput(); lifetime < writebackDelay.Seconds() {
				c.run.Cluster.BlockSeconds = min(lifetime, cmp.Or(c.run.Cluster.BlockSeconds, lifetime))
			}
		}
		g.maxBytes = int64(max(least, limit))
		used += count * (g.streamFootprint(float64(g.maxBytes), seconds) - smallest)
		streams -= count
	}
	c.run.Cluster.Footprint = int64(used)
	return c.run.Cluster.Footprint
}

// orUnlimited returns a limit in bytes, which is infinite for 0.
func orUnlimited(limit units.Size) float64 { return cmp.Or(float64(limit), math.Inf(1)) }

// leastBytes returns the lowest max_bytes for a stream of g, unless the workload has a lower one. A smaller stream
// would drop messages before a healthy consumer has them.
func (g *group) leastBytes() float64 {
	batch := float64(g.Size+recordOverhead) * float64(g.BatchSize())
	return min(orUnlimited(g.Config.MaxBytes), max(g.throughput()*jsload.PublishTimeout.Seconds(), 2*batch))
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
			bytes += min(g.Rate*seconds*c.EffectiveFanout()*deliveryBytes, float64(c.Count)*consumerLogBytes)
		}
	}
	return bytes
}

// isStoreFull reports whether a publish was rejected because a server, its volume or the account is full.
func isStoreFull(err error) bool {
	response := jsload.APIError(err)
	return response.ErrorCode == codeNoResources || response.ErrorCode == codeAccountFull ||
		strings.Contains(response.Description, "no space left")
}

// stopForRejection ends the load because a server answered with an error.
func (c *check) stopForRejection(err error) {
	kind, response := results.Rejected, jsload.APIError(err)
	if isStoreFull(err) {
		kind = results.StoreFull
	}
	if request, _, _ := strings.Cut(err.Error(), ":"); response.ErrorCode != 0 {
		err = fmt.Errorf("%s: %s (error %d)", request, response.Description, response.ErrorCode)
	}
	c.abort(incident{err, kind})
}

// guardStorage ends the load if a volume is full, or if the Raft logs may have outgrown the footprint by half of the
// reservation. A leader does not compact its log while it catches up a follower.
func (c *check) guardStorage(ctx context.Context, failed bool) {
	var degraded time.Duration
	c.mu.Lock()
	for _, s := range c.streams {
		if !s.degraded.IsZero() {
			degraded = max(degraded, time.Since(s.degraded))
		}
	}
	logRate := 0.0
	for _, g := range c.groups {
		failed, logRate = failed || g.leadersLost > 0, logRate+g.logRate()
	}
	c.mu.Unlock()
	if growth := degraded.Seconds() * logRate; growth > float64(c.reserve/2) {
		c.abort(incident{fmt.Errorf("a replica was missing or behind for %.0f s", degraded.Seconds()), results.Full})
	}
	if degraded == 0 && !failed {
		return
	}
	for _, address := range c.addresses {
		go func() {
			if name, enabled, err := greeting(ctx, address); err == nil && !enabled && c.servers[name] != nil {
				off := errors.New(name + " turned JetStream off, as it does when its volume is full")
				c.abort(incident{off, results.StoreFull})
			}
		}()
	}
}

// greeting returns what a server sends to a new connection: its name, and whether JetStream is enabled. A server
// reports a full volume only to the system account, so this is the only sign that a client gets.
func greeting(ctx context.Context, address string) (name string, jetStream bool, err error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", false, err
	}
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return "", false, err
	}
	defer conn.Close()
	var info struct {
		Name      string `json:"server_name"`
		JetStream bool   `json:"jetstream"`
	}
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // it fails only on a closed connection
	if _, err = io.CopyN(io.Discard, conn, int64(len("INFO "))); err == nil {
		err = json.NewDecoder(conn).Decode(&info)
	}
	return info.Name, info.JetStream, err
}
