package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/load"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// Fsync appends to plain files and syncs them, which gives a lower bound for any durable operation
// of nats-server. The append pattern is the benchmark for etcd's write-ahead log: fio with
// 2,300-byte writes and fdatasync (Olivi and Spreitzer, "Using fio to tell whether your storage is
// fast enough for etcd").
type Fsync struct {
	Size        measure.Size `param:"size" min:"1" max:"1073741824" help:"size of each write"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"concurrent writers, one file each"`
	Pattern     string       `param:"pattern" choices:"append,sequential" help:"append: fdatasync after each write; sequential: fdatasync every 4 MiB"`
	Rate        float64      `param:"writes-per-second" min:"0" max:"1000000" help:"limit on the total write rate; 0: as fast as possible"`
	Writes      int          `param:"writes" min:"0" max:"1000000000" help:"end a round early after this many writes, including warm-up; 0: no limit"`
	MaxBytes    measure.Size `param:"max-bytes" min:"1048576" help:"file size at which a writer wraps around"`
	Wrap        string       `param:"wrap" choices:"truncate,overwrite" help:"at max-bytes, truncate: empty the file; overwrite: reuse its blocks"`
}

var _ = register(func() Probe {
	return &Fsync{Size: 2300, Concurrency: 1, Pattern: "append", MaxBytes: 32 << 20, Wrap: "truncate"}
})

const wrapOverwrite = "overwrite"

// maxSmallWrite is the largest write that every volume counts as one operation.
const maxSmallWrite = 16 << 10

// sequentialSyncBytes is the amount written between syncs in the sequential pattern, so that it
// measures the disk rather than the page cache.
const sequentialSyncBytes = 4 << 20

func (p *Fsync) traits() Traits { return Traits{Loop: measure.ClosedLoop, Writers: p.Concurrency} }

func (p *Fsync) limitRate() {
	if p.Pattern == "append" {
		p.Rate = 100
	}
}

// prepareBench writes messages of the workload's size if the user chose one.
func (p *Fsync) prepareBench(c *Cell) error {
	c.Metric = "fdatasync"
	if !c.chosen("max-bytes") {
		p.MaxBytes = 8 << 20
	}
	if c.Flags["message-size"] && !c.chosen("size") {
		p.Size, c.Used["message-size"] = c.Load.MessageSize, true
	}
	return nil
}

// Info implements Probe.
func (p *Fsync) Info() Info {
	small := p.Pattern == "append" && p.Size <= maxSmallWrite
	shortQueue := small && p.Concurrency <= maxCanaryQueueOps
	shortWrite := p.Concurrency == 1 && p.Size <= maxCanaryQueueBytes
	info := Info{
		Name:      "fsync",
		Operation: measure.Fsync,
		Topic:     "device",
		Summary:   "fsync latency and write throughput of plain files, without NATS code",
		Why:       "Every durable Raft write ends in an fsync. Its latency is a lower bound for terms, votes and snapshots, and for messages with sync_interval: always.",
		Metrics: []Metric{
			{Name: "fdatasync", Unit: measure.Seconds, Help: "fdatasync latency (fsync on systems without it)"},
			{Name: "append", Unit: measure.Seconds, Help: "latency of a write plus its fdatasync"},
			{Name: "throughput", Unit: measure.BytesPerSecond, Help: "synced write throughput in the second half of the round, since a cache may absorb the first (pattern=sequential)", Absent: p.Pattern != "sequential"},
		},
		Footprint:   Footprint{Bytes: int64(p.Concurrency) * (int64(p.MaxBytes) + int64(p.Size)), Files: int64(p.Concurrency)},
		Overhead:    grace,
		RateLimited: p.Pattern == "append" && p.Rate > 0,

		SmallSyncs:  small || p.Concurrency == 1 && p.Size <= sequentialSyncBytes,
		NeedsCanary: shortQueue || shortWrite,
	}
	latency, throughput := &info.Metrics[0], &info.Metrics[2]
	switch {
	case p.Pattern == "sequential":
		throughput.ID, throughput.Title = measure.WriteThroughput, "write throughput"
	case p.Concurrency == 1:
		latency.ID, latency.Title, latency.Kind = measure.Fsync, "fsync", measure.FileSync
	default:
		latency.ID, latency.Title = "fsync_parallel", "fsync at concurrency "+measure.Comma(int64(p.Concurrency))
	}
	return info
}

// fit makes the sequential pattern overwrite a small file on a thin volume. A truncated file gets
// new blocks, so at full throughput it would take gigabytes from the pool.
func (p *Fsync) fit(limits Limits) string {
	if !limits.Thin || p.Pattern != "sequential" || p.Wrap == wrapOverwrite {
		return ""
	}
	p.Wrap, p.MaxBytes = wrapOverwrite, max(p.Size, min(p.MaxBytes, 2*sequentialSyncBytes))
	return "overwrites " + p.MaxBytes.Human() + " in place to spare the thin pool, so throughput excludes block allocation"
}

// fsyncWriter is the private state of one writer.
type fsyncWriter struct {
	file           *os.File
	offset         int64
	dirty          int64
	syncLatency    time.Duration // of the last write; 0 if it was not synced
	began          time.Time     // of the last write
	latency        time.Duration // of the last write with its sync
	shard, appends *measure.Shard

	written   int64         // bytes since the warm-up
	synced    int64         // bytes of written that are synced
	midTime   time.Duration // end of the last sync in the first half of the round
	midSynced int64
}

// observe records a completed write of size bytes.
func (w *fsyncWriter) observe(end time.Duration, size int, midpoint time.Duration) {
	w.written += int64(size)
	if w.syncLatency == 0 {
		return
	}
	w.shard.Record(end, w.syncLatency)
	w.appends.Record(end, w.latency)
	if w.synced = w.written; end <= midpoint {
		w.midTime, w.midSynced = end, w.written
	}
}

// sustainedRate returns the bytes/s synced in the second half of the round.
func (w *fsyncWriter) sustainedRate(elapsed time.Duration) float64 {
	if elapsed <= w.midTime { // the round ended early
		return float64(w.synced) / elapsed.Seconds()
	}
	return float64(w.synced-w.midSynced) / (elapsed - w.midTime).Seconds()
}

// Run implements Probe.
func (p *Fsync) Run(ctx context.Context, env *Env) (_ []measure.Measurement, err error) {
	data := newPayload(int(p.Size))
	syncs, appends := measure.NewRecorder(p.Concurrency, env.Duration), measure.NewRecorder(p.Concurrency, env.Duration)
	writers := make([]*fsyncWriter, p.Concurrency)
	for i := range writers {
		file, err := os.OpenFile(filepath.Join(env.Dir, fmt.Sprintf("writer-%d", i)), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return nil, err
		}
		writers[i] = &fsyncWriter{file: file, shard: syncs.Shard(i), appends: appends.Shard(i)}
	}
	sampler, start := env.StartSampler(), time.Now()
	out, runErr := load.Run(ctx, load.Config{
		Workers: p.Concurrency, MaxOps: int64(p.Writes), Duration: env.Duration, Warmup: env.Warmup, Grace: grace,
		Observe: func(worker int, _, end time.Duration) { writers[worker].observe(end, len(data), env.Duration/2) },
	}, func(worker int, _ int64) error {
		defer env.Canary.NoteProgress()
		w := writers[worker]
		time.Sleep(time.Until(w.began.Add(p.interval())))
		w.began = time.Now()
		err := p.write(w, data)
		w.latency = time.Since(w.began)
		return err
	})
	stats := sampler.Stop()
	start = start.Add(env.Warmup)
	outErr := outcomeError(out)
	if !errors.Is(outErr, ErrAborted) {
		for _, w := range writers {
			err = errors.Join(err, w.file.Close())
		}
	}
	return p.measurements(start, out, stats, syncs.Distribution(), appends.Distribution(), writers), joinErrors(runErr, outErr, err)
}

// measurements returns the metrics of a round. Failed and unfinished operations count against the
// sync too, because it is unknown whether the write or the sync was slow.
func (p *Fsync) measurements(start time.Time, out load.Outcome, stats measure.Context, syncs, appends *measure.Distribution, writers []*fsyncWriter) []measure.Measurement {
	syncs.AddLost(out.Response)
	if out.Unfinished > 0 {
		syncs.Stalls = out.Response.Stalls
	}
	all := []measure.Measurement{latencyMetric("fdatasync", start, out.Elapsed, stats, syncs)}
	if p.Pattern == "append" {
		appends.AddLost(out.Response)
		return append(all, latencyMetric("append", start, out.Elapsed, stats, appends))
	}
	rate := 0.0
	for _, w := range writers {
		rate += w.sustainedRate(out.Elapsed)
	}
	return append(all, valueMetric("throughput", measure.BytesPerSecond, start, out.Elapsed, stats, rate))
}

// interval returns the shortest time between the starts of two writes of one writer. A writer that
// was delayed does not catch up, so a slow period keeps its share of the samples.
func (p *Fsync) interval() time.Duration {
	if p.Rate == 0 {
		return 0
	}
	return time.Duration(float64(p.Concurrency) / p.Rate * float64(time.Second))
}

// write writes data and syncs it as the pattern requires. By default it truncates the file at
// MaxBytes, so that every write is an append.
func (p *Fsync) write(w *fsyncWriter, data []byte) error {
	if w.offset+int64(len(data)) > int64(p.MaxBytes) && w.offset > 0 {
		if p.Wrap != wrapOverwrite {
			if err := w.file.Truncate(0); err != nil {
				return err
			}
		}
		w.offset = 0
	}
	if _, err := w.file.WriteAt(data, w.offset); err != nil {
		return err
	}
	w.offset += int64(len(data))
	w.dirty += int64(len(data))
	w.syncLatency = 0
	if p.Pattern == "sequential" && w.dirty < sequentialSyncBytes {
		return nil
	}
	begin := time.Now()
	err := volume.SyncData(w.file)
	w.syncLatency, w.dirty = time.Since(begin), 0
	return err
}
