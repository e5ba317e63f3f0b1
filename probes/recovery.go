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

// Recovery starts a server, or opens its stores alone, again on what was left
// behind.
type Recovery struct {
	Of        string        `param:"of" choices:"server,stores" help:"server: a whole nats-server with its streams and consumers; stores: the streams' stores alone, as many at once as a server takes"`
	State     string        `param:"state" choices:"clean,killed" help:"clean: the server was stopped and wrote its state; killed: the state is older than the blocks, so that all of them are read"`
	Cache     string        `param:"cache" choices:"cold,warm" help:"the page cache before the start: cold: emptied, as after a restart of the machine; warm: as it is after writing"`
	Stored    measure.Size  `param:"stored" min:"4096" max:"1099511627776" help:"bytes that each stream holds"`
	Deletes   int           `param:"deletes" min:"0" max:"10000000" help:"messages that were deleted out of the middle of each stream, which then holds at least as many others"`
	BlockSize measure.Size  `param:"block-size" min:"4096" max:"8388608" help:"size of a block (of stores); a server takes 8 MB or 4 MB, for an encrypted stream without any limit 2 MB"`
	Consumers int           `param:"consumers" min:"0" max:"10000" help:"consumers in all, spread over the streams; each has files and a Raft group of its own (of server)"`
	CutAfter  time.Duration `param:"cut-after" min:"10ms" max:"10m" help:"when a start is given up"`
	StoreSize measure.Size  `param:"store-size" min:"0" help:"estimate the restart of a server with so many bytes in its streams; 0: no estimate"`
	Replicas  int           `param:"replicas" min:"1" max:"5" help:"of each stream and consumer; with one they have no Raft groups"`
	Streams   int           `param:"streams" min:"1" max:"10000" help:"streams, each with a store of its own"`
	storeParams
}

// lostQuorum is nats-server's lostQuorumInterval (raft.go): after it a leader
// that hears of no majority counts its quorum as lost.
const lostQuorum = 10 * time.Second

var _ = register(func() Probe {
	// 3,900 KiB are a nearly full block of 4 MiB, which a stream with limits has.
	return &Recovery{
		Of: "server", State: "clean", Cache: "cold", Stored: 3900 << 10, BlockSize: 4 << 20, Consumers: 43,
		CutAfter: lostQuorum, Replicas: natscluster.Size, Streams: 4, storeParams: defaultStores(),
	}
})

// Info describes the probe.
func (p *Recovery) Info() Info {
	return Info{
		Name:    "recovery",
		Topic:   "restart",
		Summary: "start a server, or its stores alone, again after a clean stop or a kill",
		Why:     "A server that comes back reads the state and the last block of each stream, an encrypted block whole; after a kill it reads every block, one after the other. Then it starts its Raft groups, one after the other, each with reads and a durable write. Until that is done the other two must keep the quorum of all its groups, and one more loss stops them.",
		Metrics: []Metric{
			{Name: "restart", Unit: measure.Seconds, Help: "from the start until all streams are recovered, and the consumers and Raft groups of a server", Until: "cut-after"},
			{Name: "throughput", Unit: measure.BytesPerSecond, Help: "bytes that the restart has to read, a second"},
			{Name: "lost_messages", Unit: measure.Count, Help: "acknowledged messages that the streams do not have after the restart", Kind: measure.Integrity},
			{Name: "restart_of_store", Unit: measure.Seconds, Help: "estimated restart with store-size bytes in the streams"},
		},
		Footprint:      p.need(),
		ProjectedBytes: int64(p.StoreSize),
		Extra:          p.CutAfter + 2*closeWait + preparation(int64(p.Streams)*int64(p.Stored)) + time.Duration(p.Streams+p.Consumers+p.groups())*groupPreparation + time.Duration(p.Streams*p.Deletes)*deletePreparation,

		NeedsCanary: p.Streams <= fewAhead && int64(p.Streams)*int64(p.Stored) <= littleAhead,
	}
}

// adjust drops the consumers, which stores alone do not have, and makes the streams as
// large as what is deleted from them.
func (p *Recovery) adjust() {
	p.Stored = max(p.Stored, measure.Size(int64(2*p.Deletes+1)*p.record()))
	if p.Of == "stores" {
		p.Consumers = 0
	}
}

// groups are the Raft groups of a server: one for each stream and each consumer, as in a cluster
// where all of them have replicas. Stores alone have none.
func (p *Recovery) groups() int {
	if p.Of == "stores" || p.Replicas == 1 {
		return 0
	}
	return p.Streams + p.Consumers
}

// record is what a message takes in a block.
func (p *Recovery) record() int64 { return recordBytes(streamSubject(0), p.MessageSize) }

// need is the room for the streams, each with a block that is being compressed (8 MB at most),
// and a few small files a block and a consumer.
func (p *Recovery) need() Footprint {
	const smallest, small = 32000, 4096 // nats-server's smallest block; a block of the file system
	q := *p
	q.adjust()
	stored := int64(q.Stored) + int64(q.Deletes)*recordOverhead // each delete is a record
	block := int64(p.BlockSize)
	if p.Of == "server" {
		block = smallest
	}
	blocks := stored/block + 4
	files := int64(p.Streams)*(2*blocks+32) + int64(p.Consumers)*10 + int64(p.groups())*12 + 64
	return Footprint{Bytes: int64(p.Streams)*(stored+stored/4+min(stored, 8<<20)) + files*small, Files: files}
}

// Run measures one round: recoveries until its time is over, one at least.
func (p *Recovery) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	q := *p
	q.adjust()
	n := &node{probe: &q, dir: env.Dir, key: natsfs.NewKey()}
	if err := n.build(ctx, env); err != nil {
		return nil, cutOr(withCause(ctx, env.Dir, err), n.close(ctx))
	}
	r := restarts{start: time.Now(), took: measure.NewRecorder(1, env.Duration)}
	sampler := env.Measure()
	var err error
	for err == nil && (r.count == 0 || time.Since(r.start) < env.Duration) {
		err = n.again(ctx, &r)
	}
	r.elapsed, r.around = time.Since(r.start), sampler.Stop()
	if !errors.Is(err, ErrAborted) {
		if err != nil {
			err = withCause(ctx, env.Dir, err)
		}
		err = cutOr(err, n.close(ctx))
	}
	return p.measured(n, r), err
}

// restarts are those of a round.
type restarts struct {
	start   time.Time
	elapsed time.Duration
	around  measure.Context
	took    *measure.Recorder
	count   int
	total   time.Duration
	cut     time.Duration // how long the one took that was given up; 0 for none
	lost    uint64        // messages, of all restarts
	slots   measure.SemaphoreWaits
	cache   *measure.Cache // nil when it may be warm
	logged  []string       // warnings of the servers
}

// measured makes the measurements of a round.
func (p *Recovery) measured(n *node, r restarts) []measure.Measurement {
	read := r.around // whether the cache was cold says nothing of what is lost
	read.Semaphore, read.Cache = &r.slots, r.cache
	took := r.took.Distribution()
	if r.cut > 0 {
		took.Censor(r.elapsed.Seconds(), r.cut.Seconds(), 1)
	}
	measured := []measure.Measurement{timed("restart", r.start, r.elapsed, read, took)}
	measured[0].Warnings = r.logged
	if r.count == 0 {
		return measured
	}
	mean := r.total / time.Duration(r.count)
	measured = append(measured,
		single("throughput", measure.BytesPerSecond, r.start, r.elapsed, read, float64(n.toRead)/mean.Seconds()),
		single("lost_messages", measure.Count, r.start, r.elapsed, r.around, float64(r.lost)))
	if p.StoreSize > 0 {
		measured = append(measured, single("restart_of_store", measure.Seconds, r.start, r.elapsed, read, n.ofStore(mean).Seconds()))
	}
	return measured
}

// measureFiles adds up what a recovery has to read: after a kill everything;
// after a clean stop no block but the last of each stream, and of stores alone
// that only when it is encrypted (a whole server reads its last message, and the
// block with it).
func (n *node) measureFiles() error {
	last := map[string]int{} // block by directory
	err := eachFile(n.files(), func(path string, _ int64) {
		if block, ok := blockOf(path); ok {
			last[filepath.Dir(path)] = max(last[filepath.Dir(path)], block)
		}
	})
	lastIsRead := n.probe.Cipher != "none" || !n.ofStores()
	return errors.Join(err, eachFile(n.files(), func(path string, size int64) {
		block, ok := blockOf(path)
		if !ok || n.probe.State == "killed" || block == last[filepath.Dir(path)] && lastIsRead {
			n.toRead += size
		}
	}))
}

// eachFile visits the regular files below dir with their sizes.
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

// blockOf is the number of the block that a file is of, its key included.
func blockOf(path string) (int, bool) {
	name, ext := filepath.Base(path), filepath.Ext(path)
	number, err := strconv.Atoi(strings.TrimSuffix(name, ext))
	return number, err == nil && (ext == ".blk" || ext == ".key")
}

// ofStore is how long a restart would take with store-size bytes in the streams,
// when this one took so long. After a kill all of them are read; after a clean
// stop one block of each stream, however many there are.
func (n *node) ofStore(took time.Duration) time.Duration {
	if n.probe.State == "clean" {
		return took
	}
	times := float64(n.probe.StoreSize) / float64(int64(n.probe.Streams)*int64(n.probe.Stored))
	return n.empty + time.Duration(times*float64(max(0, took-n.empty)))
}
