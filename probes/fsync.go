package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/load"
	"storebench/internal/sys/randdata"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// Fsync appends to plain files with an fdatasync after each write, which gives a lower bound for any
// durable operation of nats-server. With SmallWrite, it is the benchmark for etcd's write-ahead log
// (Olivi and Spreitzer, "Using fio to tell whether your storage is fast enough for etcd").
type Fsync struct {
	Size        measure.Size // of each write
	Concurrency int          // writers, with one file each
	Rate        float64      // the most writes per second of all writers; 0 for no limit
}

// maxSmallWrite is the largest write that every volume counts as one operation.
const maxSmallWrite = 16 << 10

// maxFileBytes is the size of all writers' files, at which each starts over.
const maxFileBytes = 32 << 20

func (p *Fsync) files() syncedFiles {
	return syncedFiles{Fsync: *p, maxBytes: max(maxFileBytes/int64(p.Concurrency), 1<<20)}
}

// Info implements Probe.
func (p *Fsync) Info() Info {
	small := p.Size <= maxSmallWrite
	return Info{
		Metrics: []measure.Metric{measure.Fsync}, Footprint: p.files().footprint(), Overhead: grace,
		ParallelIO:  p.Concurrency,
		RateLimited: p.Rate > 0,
		SmallSyncs:  small || p.Concurrency == 1 && p.Size <= sequentialSyncBytes,
		NeedsCanary: small && p.Concurrency <= maxCanaryQueueOps || p.Concurrency == 1,
	}
}

// Run implements Probe.
func (p *Fsync) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	rounds, _, err := p.files().run(ctx, env, measure.Fsync)
	return rounds, err
}

// syncedFiles is the load of Fsync and Throughput.
type syncedFiles struct {
	Fsync
	syncBytes int64 // written between two syncs; 0 syncs each write
	maxBytes  int64 // file size at which a writer starts over
	overwrite bool  // it then keeps the blocks of its file
}

func (p syncedFiles) footprint() Footprint {
	return Footprint{Bytes: int64(p.Concurrency) * (p.maxBytes + int64(p.Size)), Files: int64(p.Concurrency)}
}

// fsyncWriter is the private state of one writer.
type fsyncWriter struct {
	file        *os.File
	offset      int64
	dirty       int64
	syncLatency time.Duration // of the last write; 0 if it was not synced
	began       time.Time     // of the last write
	shard       *measure.Shard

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

// run writes for one round, and records the latency of the syncs as metric.
func (p syncedFiles) run(
	ctx context.Context, env *Env, metric measure.Metric,
) (_ measure.Rounds, _ []*fsyncWriter, err error) {
	data, syncs := randdata.New(int(p.Size)), measure.NewRecorder(p.Concurrency, env.Duration)
	writers := make([]*fsyncWriter, p.Concurrency)
	for i := range writers {
		name := filepath.Join(env.Dir, fmt.Sprintf("writer-%d", i))
		file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return nil, nil, err
		}
		writers[i] = &fsyncWriter{file: file, shard: syncs.Shard(i)}
	}

	config := env.closedLoop(p.Concurrency)
	config.Observe = func(worker int, _, end time.Duration) { writers[worker].observe(end, len(data), env.Duration/2) }
	sampler, start := env.StartSampler(), time.Now().Add(env.Warmup)
	out, runErr := load.Run(ctx, config, func(worker int, _ int64) error {
		defer env.Canary.NoteProgress()
		w := writers[worker]
		time.Sleep(time.Until(w.began.Add(p.interval())))
		w.began = time.Now()
		return p.write(w, data)
	})
	stats := sampler.Stop()
	outErr := outcomeError(out)
	if !errors.Is(outErr, ErrAborted) {
		for _, w := range writers {
			err = errors.Join(err, w.file.Close())
		}
	}

	// Failed and unfinished operations count against the sync, because it is unknown whether the write or
	// the sync was slow.
	d := syncs.Distribution()
	if d.AddLost(out.Response); out.Unfinished > 0 {
		d.Stalls = out.Response.Stalls
	}
	round := measure.NewRound(start, out.Elapsed, stats, measure.Latency(metric, d))
	return measure.Rounds{round}, writers, joinErrors(runErr, outErr, err)
}

// interval returns the shortest time between the starts of two writes of one writer. A writer that
// was delayed does not catch up, so a slow period keeps its share of the samples.
func (p syncedFiles) interval() time.Duration {
	if p.Rate == 0 {
		return 0
	}
	return time.Duration(float64(p.Concurrency) / p.Rate * float64(time.Second))
}

// write writes data, and syncs it if that is due. By default it truncates the file at maxBytes, so that
// every write is an append.
func (p syncedFiles) write(w *fsyncWriter, data []byte) error {
	if w.offset+int64(len(data)) > p.maxBytes && w.offset > 0 {
		if !p.overwrite {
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
	if w.dirty < p.syncBytes {
		return nil
	}
	begin := time.Now()
	err := volume.SyncData(w.file)
	w.syncLatency, w.dirty = time.Since(begin), 0
	return err
}
