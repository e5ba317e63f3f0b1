package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/probes/activity"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/sys/randdata"
	"storebench/internal/sys/volume"
	"storebench/internal/text/units"
)

// Throughput writes files of the size of a message block and syncs each, to measure the disk rather than the
// page cache. It writes several at once, so that the volume is not idle during a journal commit or a copy into
// the page cache. It then reads the files back, oldest first, because a cache below the file system is least
// likely to hold those. Finally, it verifies what it has read.
type Throughput struct {
	// Overwrite keeps only a few files, so that nearly all writes reuse their blocks.
	Overwrite bool
	// ExtraFiles are kept in addition to minThroughputFiles; see Grow.
	ExtraFiles int
}

const (
	// sequentialSyncBytes is the size of a file of Throughput.
	sequentialSyncBytes = 4 << 20
	// sequentialChunk is the size of one write or read.
	sequentialChunk = 1 << 20
	chunksPerFile   = sequentialSyncBytes / sequentialChunk

	// Throughput keeps 32 MiB to 512 MiB of files.
	minThroughputFiles = 8
	maxThroughputFiles = 128
)

// fileCount returns the number of files to keep. Once that many exist, the oldest is overwritten.
func (p *Throughput) fileCount() int {
	if p.Overwrite {
		return throughputReaders
	}
	return minThroughputFiles + p.ExtraFiles
}

// Info implements Probe.
func (p *Throughput) Info() Info {
	files := int64(p.fileCount())
	return Info{
		Metrics: []metrics.Metric{
			metrics.WriteThroughput, metrics.ReadThroughput, metrics.ThroughputUtilization, metrics.SequentialFsync,
			metrics.WritebackWait, metrics.WarmupWait, metrics.BackendUtilization,
		},
		Footprint:    Footprint{Bytes: files * sequentialSyncBytes, Files: files},
		Overhead:     grace + readGrace + grace, // for the writes, the reads and their verification
		BoundedSyncs: true,
		NeedsCanary:  true,
	}
}

// Fit implements Fitter. At full throughput, new blocks would take gigabytes from a thin pool.
func (p *Throughput) Fit(limits Limits) string {
	if !limits.Thin {
		return ""
	}
	p.Overwrite = true
	return "overwrites " + units.Size(p.Info().Footprint.Bytes).Human() +
		" in place to spare the thin pool, so throughput excludes block allocation, and a cache may serve the reads"
}

// Grow implements Grower. With more files, the reads get older data.
func (p *Throughput) Grow(bytes int64) {
	const maxExtraFiles = maxThroughputFiles - minThroughputFiles
	p.ExtraFiles = int(min(bytes/sequentialSyncBytes, maxExtraFiles))
}

// Run implements Probe. The writes and the reads each get half of the round.
func (p *Throughput) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	restoreScheduler := addProcessors(minThroughputFiles)
	defer restoreScheduler()
	ring := newFileRing(p, env)
	writes, err := env.saturate(ctx, env.Duration/2, rateLoad{
		window: func(length time.Duration) (measure.Round, error) { return ring.measureWrites(ctx, length) },
		briefly: func() error {
			_, err := ring.writeBatch(ring.batches.next())
			return err
		},
	})
	rounds := measure.Rounds{writes}
	if err != nil {
		return rounds, err
	}

	readers := newFileReaders(env, os.Open)
	reads, err := readers.measureReads(ctx, env, ring.oldestFirst())
	if readAnything := *rateOf(reads).Value > 0; readAnything {
		rounds = append(rounds, reads)
	}
	if err != nil {
		return rounds, err
	}
	filesRead := int(readers.bytes.Load() / sequentialSyncBytes)
	return rounds, ring.verify(ctx, filesRead, readers.buffers[:sequentialChunk])
}

// throughputOf returns a throughput, as a lower bound if the probe could not keep the device busy.
func throughputOf(metric metrics.Metric, rate float64, stats measure.SystemStats) measure.Measurement {
	const saturatedUtilization = 0.9 // the device is idle between two batches of files
	saturated := stats.Device != nil && stats.Device.Busy >= saturatedUtilization
	throughput := measure.Value(metric, rate)
	throughput.AtLeast = limitedByGenerator(stats, saturated)
	return throughput
}

// fileRing holds the files of one round of Throughput. A new file overwrites the oldest in place, because the
// time that a truncation takes to free and discard blocks is not the volume's throughput.
type fileRing struct {
	*Throughput
	env     *Env
	buffers []byte // one chunk for each file of a batch
	batches batchSizer
	written int                                       // number of files written, including those that have been replaced
	seeds   [maxThroughputFiles][chunksPerFile]uint64 // of the chunks that each file holds
}

func newFileRing(p *Throughput, env *Env) *fileRing {
	batches := newBatchSizer(min(minThroughputFiles, p.fileCount()), env.Peers != nil)
	return &fileRing{Throughput: p, env: env, batches: batches, buffers: randdata.New(minThroughputFiles * sequentialChunk)}
}

// path returns the path of file n, counted from 0 in the order of writing.
func (r *fileRing) path(n int) string {
	return filepath.Join(r.env.Dir, fmt.Sprintf("block-%d", n%r.fileCount()))
}

// oldestFirst returns the paths of the files in the order in which they were last written.
func (r *fileRing) oldestFirst() (paths []string) {
	oldest := max(0, r.written-r.fileCount())
	for n := oldest; n < r.written; n++ {
		paths = append(paths, r.path(n))
	}
	return paths
}

// writeBatch writes and syncs the next count files, and returns the mean time for which each waited for the volume.
// Each file has its own goroutine, because one CPU copies data into the page cache more slowly than a fast disk
// stores it.
func (r *fileRing) writeBatch(count int) (_ time.Duration, err error) {
	var files []*os.File
	defer func() {
		for _, file := range files {
			err = errors.Join(err, file.Close())
		}
	}()
	for i := range count {
		file, err := os.OpenFile(r.path(r.written+i), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return 0, err
		}
		files = append(files, file)
	}

	filledAt := make([]time.Time, count)
	var writes errgroup.Group
	for i, file := range files {
		writes.Go(func() error {
			buffer := r.buffers[i*sequentialChunk:][:sequentialChunk]
			if err := r.fill(file, r.written+i, buffer); err != nil {
				return err
			}
			filledAt[i] = time.Now()
			return ifSupported(volume.WriteBack(file))
		})
	}
	if err := writes.Wait(); err != nil {
		return 0, err
	}
	r.written += count
	err = syncTogether(files)
	waited := time.Since(slices.MaxFunc(filledAt, time.Time.Compare))
	return waited / time.Duration(count), err
}

// syncTogether syncs files whose data is written back, and evicts them. The syncs start together, so that they share
// one journal commit. A commit for each file would take a sixth of a volume that is limited by its IOPS.
func syncTogether(files []*os.File) error {
	var syncs errgroup.Group
	for _, file := range files {
		syncs.Go(func() error {
			err := volume.SyncData(file)
			// A growing page cache would make the writes wait for memory reclaim in a small container.
			_ = volume.EvictCache(file) // the reads evict again, and report an error
			return err
		})
	}
	return syncs.Wait()
}

// fill writes new random data to file n. buffer has the size of a chunk.
func (r *fileRing) fill(file *os.File, n int, buffer []byte) error {
	for i := range chunksPerFile {
		r.seeds[n%r.fileCount()][i] = randdata.Fill(buffer)
		if _, err := file.Write(buffer); err != nil {
			return err
		}
		r.env.Canary.NoteProgress()
	}
	return nil
}

// ifSupported returns err, unless it only reports that this system lacks the call.
func ifSupported(err error) error {
	if errors.Is(err, volume.ErrNotSupported) {
		return nil
	}
	return err
}

// verify compares up to count of the oldest files with what was written. The files were evicted before they
// were read, so the page cache holds only what the volume returned. buffer has the size of a chunk.
func (r *fileRing) verify(ctx context.Context, count int, buffer []byte) error {
	kept := min(r.written, r.fileCount())
	return verifyEach(ctx, min(count, kept), func(i int) error {
		n := r.written - kept + i
		seeds := r.seeds[n%r.fileCount()]
		return verifyFile(r.env, r.path(n), sequentialSyncBytes, buffer, func(offset int, data []byte) bool {
			return randdata.Matches(data, seeds[offset/sequentialChunk])
		})
	})
}

// measureWrites writes files, and returns the latency of the syncs and the throughput. It is the window of a rateLoad.
func (r *fileRing) measureWrites(ctx context.Context, length time.Duration) (measure.Round, error) {
	var files int                 // of the last batch
	var syncLatency time.Duration // of each of them
	var syncedBytes float64
	syncs := measure.NewRecorder(1, length)
	counter := r.env.Meter.Counter(activity.BytesWritten, sequentialSyncBytes)
	stopCounter := counter.Start()
	defer stopCounter()
	config := load.Config{Workers: 1, Duration: length, Grace: grace}
	config.Observe = func(_ int, _, end time.Duration) {
		for range files {
			syncs.Shard(0).Record(end, syncLatency)
			syncedBytes += sequentialSyncBytes
		}
	}
	sampler := r.env.StartSampler()
	start := time.Now()
	out, runErr := load.Run(ctx, config, func(int, int64) (err error) {
		files = r.batches.next()
		begin := time.Now()
		syncLatency, err = r.writeBatch(files)
		if err != nil {
			return err
		}
		r.batches.adapt(files, time.Since(begin))
		for range files {
			counter.Add(0, syncLatency)
		}
		return nil
	})
	stats := sampler.Stop()
	round := measure.NewRound(start, out.Elapsed, stats,
		measure.Latency(metrics.SequentialFsync, withLost(syncs.Distribution(), out)),
		throughputOf(metrics.WriteThroughput, syncedBytes/out.Elapsed.Seconds(), stats))
	return round, joinErrors(runErr, outcomeError(out))
}
