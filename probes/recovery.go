package probes

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// Recovery measures the restart of a server, or of its stores alone, on existing data.
type Recovery struct {
	Of        string        `param:"scope" choices:"server,stores" help:"server: a whole nats-server with its streams and consumers; stores: the streams' stores alone, as many at once as a server takes"`
	State     string        `param:"state" choices:"clean,killed" help:"clean: the server was stopped and wrote its state; killed: the state is older than the blocks, so that all of them are read"`
	Cache     string        `param:"cache" choices:"cold,warm" help:"the page cache before the start: cold: emptied, as after a restart of the machine; warm: as it is after writing"`
	Stored    measure.Size  `param:"stored" min:"4096" max:"1099511627776" help:"bytes that each stream holds"`
	Deletes   int           `param:"deletes" min:"0" max:"10000000" help:"messages that were deleted out of the middle of each stream, which then holds at least as many others"`
	BlockSize measure.Size  `param:"block-size" min:"4096" max:"8388608" help:"size of a block (of stores); a server takes 8 MB or 4 MB, for an encrypted stream without any limit 2 MB"`
	Consumers int           `param:"consumers" min:"0" max:"10000" help:"consumers in all, spread over the streams; each has files and a Raft group of its own (of server)"`
	Timeout   time.Duration `param:"timeout" min:"10ms" max:"10m" help:"when a start is given up"`
	StoreSize measure.Size  `param:"store-size" min:"0" help:"estimate the restart of a server with so many bytes in its streams; 0: no estimate"`
	Replicas  int           `param:"replicas" min:"1" max:"5" help:"of each stream and consumer; with one they have no Raft groups"`
	Streams   int           `param:"streams" min:"1" max:"10000" help:"streams, each with a store of its own"`
	storeParams
}

// lostQuorum is lostQuorumInterval in nats-server's raft.go: how long a leader may go without
// hearing from a majority.
const lostQuorum = 10 * time.Second

// FullBlock is the number of bytes that nearly fill the 4 MiB block of a stream with limits.
const FullBlock = 3900 << 10

var _ = register(func() Probe {
	return &Recovery{
		Of: "server", State: "clean", Cache: "cold", Stored: FullBlock, BlockSize: 4 << 20, Consumers: 43,
		Timeout: lostQuorum, Replicas: natscluster.Size, Streams: 4, storeParams: defaultStores(),
	}
})

// Info implements Probe.
func (p *Recovery) Info() Info {
	return Info{
		Name:    "recovery",
		Topic:   "restart",
		Summary: "start a server, or its stores alone, again after a clean stop or a kill",
		Why:     "A server that comes back reads the state and the last block of each stream, an encrypted block whole; after a kill it reads every block, one after the other. Then it starts its Raft groups, one after the other, each with reads and a durable write. Until that is done the other two must keep the quorum of all its groups, and one more loss stops them.",
		Metrics: []Metric{
			{Name: "restart", Unit: measure.Seconds, Help: "from the start until all streams are recovered, and the consumers and Raft groups of a server", TimeoutParam: "timeout"},
			{Name: "throughput", Unit: measure.BytesPerSecond, Help: "bytes that the restart has to read, a second"},
			{Name: "lost_messages", Unit: measure.Count, Help: "acknowledged messages that the streams do not have after the restart", Kind: measure.Integrity},
			{Name: "restart_of_store", Unit: measure.Seconds, Help: "estimated restart with store-size bytes in the streams"},
		},
		Footprint: p.footprint(),
		Overhead:  p.Timeout + 2*closeTimeout + prefillTime(int64(p.Streams)*int64(p.Stored)) + time.Duration(p.Streams+p.Consumers+p.groups())*groupSetupTime + time.Duration(p.Streams*p.Deletes)*deleteSetupTime,

		NeedsCanary: p.Streams <= maxCanaryQueueOps && int64(p.Streams)*int64(p.Stored) <= maxCanaryQueueBytes,
	}
}

// adjust grows the streams to hold the deletes, and clears Consumers if there is no server.
func (p *Recovery) adjust() {
	p.Stored = max(p.Stored, measure.Size(int64(2*p.Deletes+1)*p.recordSize()))
	if p.Of == "stores" {
		p.Consumers = 0
	}
}

// groups returns the number of Raft groups: one per replicated stream and consumer of a server.
func (p *Recovery) groups() int {
	if p.Of == "stores" || p.Replicas == 1 {
		return 0
	}
	return p.Streams + p.Consumers
}

func (p *Recovery) recordSize() int64 { return recordBytes(streamSubject(0), p.MessageSize) }

// footprint allows for each stream, a block being compressed (at most 8 MB), and a few small files
// per block and consumer.
func (p *Recovery) footprint() Footprint {
	const smallest, small = 32000, 4096 // nats-server's smallest block; a file system block
	q := *p
	q.adjust()
	stored := int64(q.Stored) + int64(q.Deletes)*recordOverhead // each delete writes a record
	block := int64(p.BlockSize)
	if p.Of == "server" {
		block = smallest
	}
	blocks := stored/block + 4
	files := int64(p.Streams)*(2*blocks+32) + int64(p.Consumers)*10 + int64(p.groups())*12 + 64
	return Footprint{Bytes: int64(p.Streams)*(stored+stored/4+min(stored, 8<<20)) + files*small, Files: files}
}

// Run implements Probe. It restarts at least once.
func (p *Recovery) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	q := *p
	q.adjust()
	n := &recoveryNode{probe: &q, dir: env.Dir, key: natsfs.NewKey()}
	if err := n.build(ctx, env); err != nil {
		return nil, joinErrors(withVolumeError(ctx, env.Dir, err), n.close(ctx))
	}
	r := restartStats{start: time.Now(), latencies: measure.NewRecorder(1, env.Duration)}
	sampler := env.StartSampler()
	var err error
	for err == nil && (r.count == 0 || time.Since(r.start) < env.Duration) {
		err = n.restart(ctx, &r)
	}
	r.elapsed, r.stats = time.Since(r.start), sampler.Stop()
	if !errors.Is(err, ErrAborted) {
		if err != nil {
			err = withVolumeError(ctx, env.Dir, err)
		}
		err = joinErrors(err, n.close(ctx))
	}
	return p.measurements(n, r), err
}

// restartStats accumulates the restarts of a round.
type restartStats struct {
	start         time.Time
	elapsed       time.Duration
	stats         measure.Context
	latencies     *measure.Recorder
	count         int
	total         time.Duration
	timedOutAfter time.Duration // duration of a restart that timed out, or 0
	lost          uint64        // messages, summed over all restarts
	semaphore     measure.SemaphoreWaits
	cache         *measure.Cache // nil with cache=warm
	warnings      []string
}

func (p *Recovery) measurements(n *recoveryNode, r restartStats) []measure.Measurement {
	readStats := r.stats // the cache state does not apply to lost_messages
	readStats.Semaphore, readStats.Cache = &r.semaphore, r.cache
	latency := r.latencies.Distribution()
	if r.timedOutAfter > 0 {
		latency.Censor(r.elapsed.Seconds(), r.timedOutAfter.Seconds(), 1)
	}
	measured := []measure.Measurement{latencyMetric("restart", r.start, r.elapsed, readStats, latency)}
	measured[0].Warnings = r.warnings
	if r.count == 0 {
		return measured
	}
	mean := r.total / time.Duration(r.count)
	measured = append(measured,
		valueMetric("throughput", measure.BytesPerSecond, r.start, r.elapsed, readStats, float64(n.bytesToRead)/mean.Seconds()),
		valueMetric("lost_messages", measure.Count, r.start, r.elapsed, r.stats, float64(r.lost)))
	if p.StoreSize > 0 {
		measured = append(measured, valueMetric("restart_of_store", measure.Seconds, r.start, r.elapsed, readStats, n.extrapolate(mean).Seconds()))
	}
	return measured
}

// countBytesToRead sets bytesToRead. After a kill, recovery reads everything. After a clean stop it
// reads no block but the last of each stream: a server does so for the last message, and a store
// alone only if it is encrypted.
func (n *recoveryNode) countBytesToRead() error {
	last := map[string]int{} // highest block index, by directory
	err := eachFile(n.dataDir(), func(path string, _ int64) {
		if block, ok := blockIndex(path); ok {
			last[filepath.Dir(path)] = max(last[filepath.Dir(path)], block)
		}
	})
	lastIsRead := n.probe.Cipher != "none" || !n.storesOnly()
	return errors.Join(err, eachFile(n.dataDir(), func(path string, size int64) {
		block, ok := blockIndex(path)
		if !ok || n.probe.State == "killed" || block == last[filepath.Dir(path)] && lastIsRead {
			n.bytesToRead += size
		}
	}))
}

// eachFile calls visit for each regular file under dir.
func eachFile(dir string, visit func(path string, size int64)) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			visit(path, info.Size())
		}
		return err
	})
}

// blockIndex returns the index of a block file or its key file.
func blockIndex(path string) (int, bool) {
	name, ext := filepath.Base(path), filepath.Ext(path)
	number, err := strconv.Atoi(strings.TrimSuffix(name, ext))
	return number, err == nil && (ext == ".blk" || ext == ".key")
}

// extrapolate scales a restart's latency to StoreSize. After a clean stop only one block per stream
// is read, so the size does not matter.
func (n *recoveryNode) extrapolate(latency time.Duration) time.Duration {
	if n.probe.State == "clean" {
		return latency
	}
	scale := float64(n.probe.StoreSize) / float64(int64(n.probe.Streams)*int64(n.probe.Stored))
	return n.emptyRestart + time.Duration(scale*float64(max(0, latency-n.emptyRestart)))
}
