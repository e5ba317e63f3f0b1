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
	Scope     string        `param:"scope" choices:"server,stores" help:"server: a whole nats-server with streams and consumers; stores: only the streams' stores, at the server's concurrency"`
	State     string        `param:"state" choices:"clean,killed" help:"clean: after a clean shutdown; killed: with a stale state file, so every block is read"`
	Cache     string        `param:"cache" choices:"cold,warm" help:"page cache at the start, cold: dropped, as after a reboot; warm: as left by the writes"`
	Stored    measure.Size  `param:"stored" min:"4096" max:"1099511627776" help:"bytes per stream"`
	Deletes   int           `param:"deletes" min:"0" max:"10000000" help:"interior deletes per stream; the stream keeps at least as many messages"`
	BlockSize measure.Size  `param:"block-size" min:"4096" max:"8388608" help:"block size (scope=stores); nats-server uses 8 or 4 MB, and 2 MB for encrypted streams without limits"`
	Consumers int           `param:"consumers" min:"0" max:"10000" help:"total consumers, each with its own files and Raft group (scope=server)"`
	Timeout   time.Duration `param:"timeout" min:"10ms" max:"10m" help:"restart timeout"`
	Replicas  int           `param:"replicas" min:"1" max:"5" help:"replicas per stream and consumer; 1: no Raft groups"`
	Streams   int           `param:"streams" min:"1" max:"10000" help:"number of streams"`
	storeParams

	localConsumers bool // the consumers have no Raft groups; set by Failover
}

// lostQuorum is lostQuorumInterval in nats-server's raft.go: how long a leader may go without
// hearing from a majority.
const lostQuorum = 10 * time.Second

// FullBlock is the number of bytes that nearly fill the 4 MiB block of a stream with limits.
const FullBlock = 3900 << 10

var _ = register(func() Probe {
	return &Recovery{
		Scope: "server", State: "clean", Cache: "cold", Stored: FullBlock, BlockSize: 4 << 20, Consumers: 43,
		Timeout: lostQuorum, Replicas: natscluster.Size, Streams: 4, storeParams: defaultStores(),
	}
})

func (p *Recovery) takeLoad(l Load) {
	l = l.capped()
	p.storeParams.takeLoad(l)
	p.Streams, p.Consumers, p.Replicas = l.Streams, l.Consumers, l.Replicas
}

func (p *Recovery) traits() Traits { return Traits{Loop: measure.Once, Semaphore: p.Semaphore} }

// Info implements Probe.
func (p *Recovery) Info() Info {
	var throughputID string
	readsOneStore := p.Scope == "stores" && p.Streams == 1 && p.Deletes == 0
	if readsOneStore && p.State == "killed" {
		throughputID = measure.CrashRecoverySpeed
	}
	return Info{
		Name:    "recovery",
		Topic:   "restart",
		Summary: "restart time of a server or its stores after a clean shutdown or a kill",
		Why:     "A restarting server reads the state and last block of each stream, or every block after a kill. It then starts its Raft groups in sequence, each with reads and a durable write. Until it is done, a second server failure loses quorum.",
		Metrics: []Metric{
			{Name: "restart", ID: "recovery", Title: "recovery, state " + p.State, Unit: measure.Seconds, Help: "time until all streams are recovered, and with scope=server also consumers and Raft groups", TimeoutParam: "timeout"},
			{Name: "throughput", ID: throughputID, Unit: measure.BytesPerSecond, Help: "recovery read throughput"},
			{Name: "lost_messages", ID: "restart_lost_messages", Title: "messages lost in a restart", Unit: measure.Count, Help: "acknowledged messages missing after the restart", Kind: measure.Integrity},
		},
		Footprint: p.footprint(),
		Overhead:  p.Timeout + 2*closeTimeout + prefillTime(int64(p.Streams)*int64(p.Stored)) + time.Duration(p.Streams+p.Consumers+p.groups())*groupSetupTime + time.Duration(p.Streams*p.Deletes)*deleteSetupTime,

		NeedsCanary: p.Streams <= maxCanaryQueueOps && int64(p.Streams)*int64(p.Stored) <= maxCanaryQueueBytes,
	}
}

// adjust grows the streams to hold the deletes, and clears Consumers if there is no server.
func (p *Recovery) adjust() {
	p.Stored = max(p.Stored, measure.Size(int64(2*p.Deletes+1)*p.recordSize()))
	if p.Scope == "stores" {
		p.Consumers = 0
	}
}

// groups returns the number of Raft groups: one per replicated stream and consumer of a server.
func (p *Recovery) groups() int {
	if p.Scope == "stores" || p.Replicas == 1 {
		return 0
	}
	if p.localConsumers {
		return p.Streams
	}
	return p.Streams + p.Consumers
}

// recordSize returns the bytes that one message takes in a block.
func (p *Recovery) recordSize() int64 { return recordBytes(streamSubject(0), p.MessageSize) }

// footprint returns the space for each stream, a block being compressed (at most 8 MB), and a few
// small files per block and consumer.
func (p *Recovery) footprint() Footprint {
	const minBlock, fsBlock = 32000, 4096 // nats-server's smallest block; a file system block
	q := *p
	q.adjust()
	stored := int64(q.Stored) + int64(q.Deletes)*recordOverhead // each delete writes a record
	block := int64(p.BlockSize)
	if p.Scope == "server" {
		block = minBlock
	}
	blocks := stored/block + 4
	files := int64(p.Streams)*(2*blocks+32) + int64(p.Consumers)*10 + int64(p.groups())*12 + 64
	return Footprint{Bytes: int64(p.Streams)*(stored+stored/4+min(stored, 8<<20)) + files*fsBlock, Files: files}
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

// measurements returns the restart latencies, and the other metrics if a restart completed.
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
