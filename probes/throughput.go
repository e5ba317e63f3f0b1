package probes

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"storebench/internal/sys/randdata"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// Throughput writes one file sequentially, and syncs it often enough to measure the disk rather
// than the page cache. It then reads the file back with a cold page cache.
type Throughput struct {
	// Overwrite reuses the blocks of a small file, instead of truncating it and getting new ones.
	Overwrite bool
}

// sequentialSyncBytes is the amount that Throughput writes between two syncs.
const sequentialSyncBytes = 4 << 20

func (p *Throughput) files() syncedFiles {
	files := syncedFiles{
		Fsync: Fsync{Size: 1 << 20, Concurrency: 1}, syncBytes: sequentialSyncBytes, maxBytes: maxFileBytes,
	}
	if p.Overwrite {
		files.overwrite, files.maxBytes = true, 2*sequentialSyncBytes
	}
	return files
}

// Info implements Probe.
func (p *Throughput) Info() Info {
	return Info{
		Metrics: []measure.Metric{
			measure.WriteThroughput, measure.ReadThroughput, measure.ThroughputShare, measure.SequentialFsync,
		},
		Footprint: p.files().footprint(), Overhead: 3 * grace, SmallSyncs: true, NeedsCanary: true,
	}
}

// Fit implements Fitter. At full throughput, new blocks would take gigabytes from a thin pool.
func (p *Throughput) Fit(limits Limits) string {
	if !limits.Thin {
		return ""
	}
	p.Overwrite = true
	return "overwrites " + measure.Size(p.files().maxBytes).Human() +
		" in place to spare the thin pool, so throughput excludes block allocation"
}

// Run implements Probe.
func (p *Throughput) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	rounds, writers, err := p.files().run(ctx, env, measure.SequentialFsync)
	if len(rounds) > 0 {
		rate := writers[0].sustainedRate(measure.Duration(rounds[0].Elapsed))
		rounds[0].Add(measure.Value(measure.WriteThroughput, rate))
	}
	if err != nil {
		return rounds, err
	}
	sampler, start := env.StartSampler(), time.Now()
	rate, err := readThroughput(ctx, env, writers[0].file.Name())
	stats := sampler.Stop()
	if rate > 0 {
		read := measure.Value(measure.ReadThroughput, rate)
		rounds = append(rounds, measure.NewRound(start, time.Since(start), stats, read))
	}
	return rounds, err
}

// readThroughput returns the bytes per second at which a few readers get a file from the volume, as streams load
// their blocks. They read all of it at least once, and repeat that for a quarter of the round's duration. After a
// timeout, the rate is that of what they had read.
func readThroughput(ctx context.Context, env *Env, name string) (float64, error) {
	const readers = 4
	ctx, cancel := context.WithTimeoutCause(ctx, 2*grace, ErrAborted)
	defer cancel()
	var bytes atomic.Int64
	var elapsed time.Duration
	readPart := func(i int) error {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		part := info.Size() / readers
		for offset, buffer := int64(0), make([]byte, 1<<20); offset < part && err == nil; {
			var n int
			n, err = f.ReadAt(buffer[:min(part-offset, int64(len(buffer)))], int64(i)*part+offset)
			offset += int64(n)
			bytes.Add(int64(n))
			env.Canary.NoteProgress()
		}
		return err
	}
	// The last writes may not be synced, and the file may just have been truncated.
	err := await(ctx, func() error { return growAndSync(name, sequentialSyncBytes) })
	for err == nil && (elapsed == 0 || elapsed < env.Duration/4) {
		if _, err = evictDir(env.Dir); err == nil {
			began := time.Now()
			err = forEach(ctx, readers, readers, readPart)
			elapsed += time.Since(began)
		}
	}
	if elapsed == 0 {
		return 0, err
	}
	return float64(bytes.Load()) / elapsed.Seconds(), err
}

// growAndSync appends to a file until it has at least the given size, and syncs it.
func growAndSync(name string, size int64) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() < size {
		_, err = f.Write(randdata.New(int(size - info.Size())))
	}
	return errors.Join(err, volume.SyncData(f), f.Close())
}
