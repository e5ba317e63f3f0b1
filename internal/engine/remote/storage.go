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
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/cmderr"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/results"
	"storebench/results/measure"
)

// DefaultFootprint is the most that a run stores on one server, unless the user allows more.
const DefaultFootprint measure.Size = 128 << 20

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
	tier, copies := info.Tier, int64(c.w.Stream.Replicas)
	if len(info.Tiers) > 0 { // the limits of a tier count each byte once
		var ok bool
		if tier, ok = info.Tiers[fmt.Sprint("R", copies)]; !ok {
			return fmt.Errorf("the account has no storage for streams with %d replicas: change --replicas", copies)
		}
		copies = 1
	} else if clustered {
		copies = max(copies, natscluster.Size) // as the probes have
	}
	limits, needed := tier.Limits, c.w.Streams+c.w.Stream.Replicas
	if free := limits.MaxStreams - tier.Streams; limits.MaxStreams > 0 && free < needed+min(needed, info.Streams) {
		return fmt.Errorf("the account's max_streams allows %d more streams: the check needs %d, and leaves some for an account in use", free, needed)
	}
	allowed, limit := int64(cmp.Or(c.MaxFootprint, DefaultFootprint)), "--max-footprint"
	free := (limits.MaxStore - max(int64(tier.Store), int64(tier.ReservedStore)*copies)) / copies
	if share := free / (reserveFactor + 1); limits.MaxStore >= 0 && share < allowed { // the streams exist beside the reservation
		allowed, limit = max(0, share), "the account's max_file"
	}
	if share := limits.StoreMaxStreamBytes / reserveFactor; limits.StoreMaxStreamBytes > 0 && share < allowed {
		allowed, limit = share, "the account's disk_max_stream_bytes"
	}
	c.reserve = reserveFactor * allowed
	if least := c.fitFootprint(allowed); least > allowed {
		return cmderr.Usagef("the workload needs a footprint of %d MiB on each server, and %s allows %s: raise it, or lower --rate, --streams or --duration",
			least>>20+1, limit, measure.Size(allowed).Human())
	}
	return nil
}

// fitFootprint limits the streams so that a server with a replica of each stores at most allowed bytes. It returns
// the footprint, which is larger if even the smallest streams do not fit.
func (c *check) fitFootprint(allowed int64) int64 {
	w, workload := &c.w, c.req.Profile.Workload
	streams, size := float64(w.Streams), float64(len(c.publisher.Payload))
	seconds := (c.warmup() + c.req.MaxDuration).Seconds()
	messages, probes := w.Rate*seconds, natscluster.Size
	logs := float64(assetBytes*(w.Streams+w.Consumers+probes)) + min(seconds*probeBytesPerSecond, float64(probes*consumerLogBytes))
	if workload.Replicated() {
		logs += min(messages*(size+entryOverhead), streams*streamLogBytes)
	}
	if workload.ConsumersReplicated() {
		logs += min(messages*workload.EffectiveFanout()*deliveryBytes, float64(w.Consumers)*consumerLogBytes)
	}

	// The rest is per stream. A smaller one than least would drop messages before a healthy consumer has them.
	record := size + recordOverhead
	throughput, published := w.Rate*record/streams, messages*record/streams
	least := max(throughput*jsload.PublishTimeout.Seconds(), 2*record*float64(w.BatchSize()))
	wanted := min(published, cmp.Or(float64(workload.Stored)/streams, math.Inf(1)), cmp.Or(float64(w.Stream.MaxBytes), math.Inf(1)))
	limit := wanted
	if share := (float64(allowed) - logs) / streams; min(published, wanted+blockBytes) > share {
		limit = min(wanted, max(least, share-blockBytes))
		if lifetime := (limit + blockBytes) / throughput; lifetime < writebackDelay.Seconds() {
			c.run.Cluster.BlockSeconds = lifetime
		}
	}
	w.Stream.MaxBytes = min(cmp.Or(w.Stream.MaxBytes, math.MaxInt64), int64(max(least, limit)))
	c.run.Cluster.Footprint = int64(logs + streams*min(published, float64(w.Stream.MaxBytes+blockBytes)))
	return c.run.Cluster.Footprint
}

// isStoreFull reports whether a publish was rejected because a server, its volume or the account is full.
func isStoreFull(err error) bool {
	response := jsload.APIError(err)
	return response.ErrorCode == codeNoResources || response.ErrorCode == codeAccountFull || strings.Contains(response.Description, "no space left")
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
	failed = failed || c.totals.leaderChanges > 0
	c.mu.Unlock()
	if growth := degraded.Seconds() * c.w.Rate * float64(len(c.publisher.Payload)+entryOverhead); growth > float64(c.reserve/2) {
		c.abort(incident{fmt.Errorf("a replica was missing or behind for %.0f s", degraded.Seconds()), results.Full})
	}
	if degraded == 0 && !failed {
		return
	}
	for _, address := range c.addresses {
		go func() {
			if name, enabled, err := greeting(ctx, address); err == nil && !enabled && c.servers[name] != nil {
				c.abort(incident{errors.New(name + " turned JetStream off, as it does when its volume is full"), results.StoreFull})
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
