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

// Fsync appends and syncs plain files: the floor below everything that
// nats-server does. Its append pattern is the recipe for etcd's write-ahead log
// (fio with 2,300-byte writes and fdatasync; Olivi and Spreitzer, "Using fio to
// tell whether your storage is fast enough for etcd", which etcd's documentation
// points to).
type Fsync struct {
	Size        measure.Size `param:"size" min:"1" max:"1073741824" help:"bytes of one write"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"writers, each with a file of its own"`
	Pattern     string       `param:"pattern" choices:"append,sequential" help:"append: a sync after each write; sequential: large writes, a sync every 4 MiB"`
	Rate        float64      `param:"writes-per-second" min:"0" max:"1000000" help:"over all writers, in open loop; 0: as fast as possible"`
	MaxBytes    measure.Size `param:"max-bytes" min:"1048576" help:"size of a writer's file; then it begins again"`
}

var _ = register(func() Probe {
	return &Fsync{Size: 2300, Concurrency: 1, Pattern: "append", MaxBytes: 32 << 20}
})

// smallWrite is how many bytes any volume takes as one operation.
const smallWrite = 16 << 10

// syncEvery is after how many bytes the pattern sequential syncs, so that a slow
// disk is measured by its own writes and not by the page cache.
const syncEvery = 4 << 20

// Info describes the probe.
func (p *Fsync) Info() Info {
	small := p.Pattern == "append" && p.Size <= smallWrite
	info := Info{
		Name:    "fsync",
		Topic:   "device",
		Summary: "append to plain files and sync them, without any NATS code: nothing durable can be faster",
		Why:     "Every durable step of Raft ends in a sync: no term or vote, no snapshot, and with sync_interval always no message can be faster than this.",
		Metrics: []Metric{
			{Name: "fdatasync", Unit: measure.Seconds, Help: "the sync alone (fdatasync; fsync where there is none)"},
			{Name: "append", Unit: measure.Seconds, Help: "write and sync together"},
			{Name: "throughput", Unit: measure.BytesPerSecond, Help: "bytes written and synced a second, in the second half of a round: a cache may take the first (pattern sequential)", Absent: p.Pattern != "sequential"},
		},
		Footprint:   Footprint{Bytes: int64(p.Concurrency) * (int64(p.MaxBytes) + int64(p.Size)), Files: int64(p.Concurrency)},
		Extra:       grace,
		RateLimited: p.Pattern == "append" && p.Rate > 0,

		Small:       small || p.Concurrency == 1 && p.Size <= syncEvery,
		NeedsCanary: small && p.Concurrency <= fewAhead || p.Concurrency == 1 && p.Size <= littleAhead,
	}
	if p.Pattern == "append" && p.Concurrency == 1 {
		info.Metrics[0].Kind = measure.FileSync
	}
	if p.Pattern == "append" {
		info.RateLimitParams = map[string]string{"writes-per-second": "100"}
	}
	return info
}

// fsyncWriter is the state of one writer; nobody else touches it during a round.
type fsyncWriter struct {
	file   *os.File
	offset int64
	dirty  int64
	synced time.Duration // how long the last sync took, 0 if the write had none
	shard  *measure.Shard

	written        int64         // since measuring began
	flushed        int64         // of these, by the last sync
	middle         time.Duration // when the last sync of the first half ended
	flushedByThere int64
}

// observe notes a write that ended, of so many bytes, in a round with that middle.
func (w *fsyncWriter) observe(end time.Duration, size int, middle time.Duration) {
	w.written += int64(size)
	if w.synced == 0 {
		return
	}
	w.shard.Record(end, w.synced)
	if w.flushed = w.written; end <= middle {
		w.middle, w.flushedByThere = end, w.written
	}
}

// lasting is how many bytes were synced a second from the middle of a round on.
func (w *fsyncWriter) lasting(elapsed time.Duration) float64 {
	if elapsed <= w.middle { // it was cut before
		return float64(w.flushed) / elapsed.Seconds()
	}
	return float64(w.flushed-w.flushedByThere) / (elapsed - w.middle).Seconds()
}

// Run measures one round.
func (p *Fsync) Run(ctx context.Context, env *Env) (_ []measure.Measurement, err error) {
	data := payload(env.Rand, int(p.Size))
	syncs := measure.NewRecorder(p.Concurrency, env.Duration)
	writers := make([]*fsyncWriter, p.Concurrency)
	for i := range writers {
		file, err := os.OpenFile(filepath.Join(env.Dir, fmt.Sprintf("writer-%d", i)), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return nil, err
		}
		writers[i] = &fsyncWriter{file: file, shard: syncs.Shard(i)}
	}
	sampler, start := env.Measure(), time.Now()
	out, runErr := load.Run(ctx, load.Config{
		Workers: p.Concurrency, Pacer: p.pacer(), Duration: env.Duration, Warmup: env.Warmup, Grace: grace,
		Observe: func(worker int, _, end time.Duration) { writers[worker].observe(end, len(data), env.Duration/2) },
	}, func(worker int, _ int64) error {
		defer env.Canary.Answered()
		return p.write(writers[worker], data)
	})
	around := sampler.Stop()
	start = start.Add(env.Warmup)
	ended := ending(out)
	if !errors.Is(ended, ErrAborted) {
		for _, w := range writers {
			err = errors.Join(err, w.file.Close())
		}
	}
	return p.measured(start, out, around, syncs.Distribution(), writers), cutOr(runErr, ended, err)
}

// measured makes the measurements of a round. What failed or did not finish
// counts for the sync as well: nobody can tell which half of it was slow.
func (p *Fsync) measured(start time.Time, out load.Outcome, around measure.Context, syncs *measure.Distribution, writers []*fsyncWriter) []measure.Measurement {
	syncs.AddLost(out.Response)
	if out.Unfinished > 0 {
		syncs.Stalls = out.Response.Stalls
	}
	all := []measure.Measurement{timed("fdatasync", start, out.Elapsed, around, syncs)}
	if p.Pattern == "append" {
		return append(all, timed("append", start, out.Elapsed, around, out.Response))
	}
	lasting := 0.0
	for _, w := range writers {
		lasting += w.lasting(out.Elapsed)
	}
	return append(all, single("throughput", measure.BytesPerSecond, start, out.Elapsed, around, lasting))
}

func (p *Fsync) pacer() load.Pacer {
	if p.Rate > 0 {
		return load.Open{Rate: p.Rate}
	}
	return load.Closed{}
}

// write is one operation. At the end of its ration a writer's file begins
// again at length 0, so that every write goes on being an append.
func (p *Fsync) write(w *fsyncWriter, data []byte) error {
	if w.offset+int64(len(data)) > int64(p.MaxBytes) && w.offset > 0 {
		if err := w.file.Truncate(0); err != nil {
			return err
		}
		w.offset = 0
	}
	if _, err := w.file.WriteAt(data, w.offset); err != nil {
		return err
	}
	w.offset += int64(len(data))
	w.dirty += int64(len(data))
	w.synced = 0
	if p.Pattern == "sequential" && w.dirty < syncEvery {
		return nil
	}
	begin := time.Now()
	err := volume.SyncData(w.file)
	w.synced, w.dirty = time.Since(begin), 0
	return err
}
