package probes

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"storebench/internal/probes/activity"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/sys/randdata"
	"storebench/internal/sys/volume"
)

const (
	throughputReaders = 4
	// cachedReadBytes of the reads stay in the page cache, so that a slow volume is not read again to verify them.
	cachedReadBytes = minThroughputFiles * sequentialSyncBytes
	// readGrace is how long the reads may continue after their planned time.
	readGrace = 2 * grace
)

// measureReads returns a round with the read throughput of Throughput. Each window goes on where the last one stopped,
// because a cache below the file system may serve a file that was read before.
func (r *fileReaders) measureReads(ctx context.Context, env *Env, paths []string) (measure.Round, error) {
	window := func(length time.Duration) (measure.Round, error) {
		filesRead := int(r.bytes.Load()/sequentialSyncBytes) % max(1, len(paths))
		paths = slices.Concat(paths[filesRead:], paths[:filesRead])
		sampler := env.StartSampler()
		start := time.Now()
		rate, err := r.readThroughput(ctx, env.Dir, paths, length)
		stats := sampler.Stop()
		return measure.NewRound(start, time.Since(start), stats, throughputOf(metrics.ReadThroughput, rate, stats)), err
	}
	briefly := func() error {
		if _, err := evictDir(env.Dir); err != nil {
			return err
		}
		return r.readUntil(ctx, paths, time.Now())
	}
	return env.saturate(ctx, env.Duration/2, rateLoad{window: window, briefly: briefly})
}

// readThroughput returns the bytes/s at which a few readers load files from the volume, as streams load their
// blocks. The readers take the files in order, for readTime. After a timeout, the
// rate covers what was read until then.
//
// A throttle may let a short burst pass, so the readers start over if the files run out early. A cache may
// serve those later passes, so they are only allowed to lower the result.
func (r *fileReaders) readThroughput(ctx context.Context, dir string, paths []string, readTime time.Duration) (rate float64, err error) {
	if len(paths) == 0 {
		return 0, nil
	}
	r.bytes.Store(0)
	ctx, cancel := context.WithTimeoutCause(ctx, readTime+readGrace, ErrAborted)
	defer cancel()
	stopCounter := r.counter.Start()
	defer stopCounter()

	var elapsed time.Duration // without the evictions
	var firstPassRate float64
	for pass := 0; ; pass++ {
		if _, err := evictDir(dir); err != nil {
			return rate, err
		}
		began := time.Now()
		err := r.readUntil(ctx, paths, began.Add(readTime-elapsed))
		elapsed += time.Since(began)

		meanRate := float64(r.bytes.Load()) / elapsed.Seconds()
		if pass == 0 {
			firstPassRate = meanRate
		}
		rate = min(firstPassRate, meanRate)
		if err != nil || elapsed >= readTime {
			return rate, err
		}
	}
}

// fileReaders are the concurrent readers of Throughput.
type fileReaders struct {
	open    func(string) (*os.File, error)
	canary  *CanaryHandle
	counter activity.Counter
	buffers []byte       // one chunk per reader, already written to, so that no read waits for a page fault
	bytes   atomic.Int64 // read in the current window
}

func newFileReaders(env *Env, open func(string) (*os.File, error)) *fileReaders {
	return &fileReaders{
		open:    open,
		canary:  env.Canary,
		buffers: randdata.New(throughputReaders * sequentialChunk),
		counter: env.Meter.Counter(activity.BytesRead, sequentialChunk),
	}
}

// readUntil reads files in order, each at most once. After the deadline, a reader finishes its file and
// stops. Files are always read in full, because the bytes that the kernel had read ahead would otherwise go
// uncounted.
func (r *fileReaders) readUntil(ctx context.Context, paths []string, deadline time.Time) error {
	queue := make(chan string, len(paths))
	for _, path := range paths {
		queue <- path
	}
	close(queue)
	return blocking.ForEach(ctx, throughputReaders, throughputReaders, func(reader int) error {
		buffer := r.buffers[reader*sequentialChunk:][:sequentialChunk]
		for path := range queue {
			err := r.readFile(path, buffer)
			if err != nil || !time.Now().Before(deadline) {
				return err
			}
		}
		return nil
	})
}

// readFile reads a whole file into buffer, one chunk at a time.
func (r *fileReaders) readFile(path string, buffer []byte) error {
	file, err := r.open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	for range chunksPerFile {
		if err := readWritten(file, buffer); err != nil {
			return err
		}
		r.bytes.Add(sequentialChunk)
		r.counter.Add(0, 0) // the reads are not timed
		r.canary.NoteProgress()
	}
	// Filling new memory is slower than a fast disk, so later files give their pages back for the next read.
	if r.bytes.Load() > cachedReadBytes {
		_ = volume.EvictCache(file) // a file that stays cached only takes memory
	}
	return nil
}
