package probes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"storebench/internal/probes/activity"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
)

// WriteIOPS saturates the volume with small writes that bypass the page cache, like fio with
// --rw=randwrite --bs=4k --direct=1. It then verifies the start of the file.
type WriteIOPS struct {
	// MaxExtraBytes limits ExtraBytes; see Fit.
	MaxExtraBytes int64
	// ExtraBytes may be added to the least size of the file; see Grow.
	ExtraBytes int64
}

// queueDepth is the number of writes in flight.
const queueDepth = 32

func (p *WriteIOPS) maxFileSize() int64 { return blockFileUnit + p.ExtraBytes }

// Info implements Probe.
func (p *WriteIOPS) Info() Info {
	return Info{
		Metrics:      []metrics.Metric{metrics.WriteIOPS, metrics.IOPSUtilization, metrics.DirectWrite},
		Footprint:    Footprint{Bytes: p.maxFileSize(), Files: 1},
		Overhead:     3*grace + prefillTime(blockFileUnit),
		BoundedSyncs: true,
		// While writes complete, NoteProgress keeps the canary out of the queue.
		NeedsCanary: true,
		ParallelIO:  queueDepth,
	}
}

// Fit implements Fitter. A thin pool does not get the blocks of the file back, so the file stays smaller there.
func (p *WriteIOPS) Fit(limits Limits) string {
	const maxSize, maxSizeOnThinPool = 512 << 20, 64 << 20
	p.MaxExtraBytes = maxSize - blockFileUnit
	if limits.Thin {
		p.MaxExtraBytes = maxSizeOnThinPool - blockFileUnit
	}
	return ""
}

// Grow implements Grower. A write-back cache cannot hold a large file.
func (p *WriteIOPS) Grow(bytes int64) { p.ExtraBytes = min(bytes, p.MaxExtraBytes) }

// Run implements Probe.
func (p *WriteIOPS) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	const durationPerFillTime = 6
	file, err := createBlockFile(filepath.Join(env.Dir, "blocks"), p.maxFileSize(), env.Duration/durationPerFillTime)
	if err != nil {
		return nil, err
	}
	restoreScheduler := addProcessors(queueDepth)
	defer restoreScheduler()

	round, err := env.saturate(ctx, env.Duration, rateLoad{
		window: func(length time.Duration) (measure.Round, error) { return file.measureIOPS(ctx, env.window(length)) },
		briefly: func() error {
			_, err := file.measureIOPS(ctx, env.window(batchTime))
			return err
		},
	})
	if !errors.Is(err, ErrAborted) { // otherwise writes are still using the file
		err = errors.Join(err, file.Close())
	}
	if len(round.Measurements) == 0 {
		return nil, err
	}
	if !file.direct {
		round.Warnings = []string{fmt.Sprintf("this file system has no direct I/O, so every %d writes were followed "+
			"by an fsync, and the volume may deliver more IOPS", queueDepth)}
	}
	if err != nil {
		return measure.Rounds{round}, err
	}
	return measure.Rounds{round}, verifyEach(ctx, 1, func(int) error { return verifyCopy(env, file.Name(), file.head) })
}

// measureIOPS writes for the warm-up and the duration of env. It is the window of a rateLoad.
func (f *blockFile) measureIOPS(ctx context.Context, env *Env) (measure.Round, error) {
	write := f.writeDirect
	if !f.direct {
		write = f.writeBuffered
	}
	sampler := env.StartSampler()
	start := time.Now().Add(env.Warmup)
	out, rate, runErr := write(ctx, env)
	stats := sampler.Stop()
	err := joinErrors(runErr, outcomeError(out))
	if out.Response == nil {
		return measure.Round{}, err
	}
	iops := iopsOf(rate, stats, env.Warmup+out.Elapsed)
	return measure.NewRound(start, out.Elapsed, stats, measure.Latency(metrics.DirectWrite, out.Response), iops), err
}

// iopsOf returns the IOPS, as a lower bound if the probe could not keep the device's queue full. Utilization cannot
// show that, because a single request keeps an SSD 100% busy. sampled is the time that stats cover.
func iopsOf(rate float64, stats measure.SystemStats, sampled time.Duration) measure.Measurement {
	const fullQueue = 0.75 * queueDepth // the queue drains at the end of a round
	var meanQueue float64               // iostat's aqu-sz
	if device := stats.Device; device != nil {
		meanQueue = float64(device.Writes) * device.WriteSeconds / sampled.Seconds()
	}
	iops := measure.Value(metrics.WriteIOPS, rate)
	iops.AtLeast = limitedByGenerator(stats, meanQueue >= fullQueue)
	return iops
}

// writeDirect keeps queueDepth writes in flight, and returns the writes per second.
func (f *blockFile) writeDirect(ctx context.Context, env *Env) (load.Tally, float64, error) {
	out, err := load.Run(ctx, env.closedLoop(queueDepth), func(worker int, _ int64) error {
		defer env.Canary.NoteProgress()
		return f.writeBlock(worker)
	})
	if out.Done == 0 {
		return out, 0, err
	}
	return out, out.Response.Rate(out.Elapsed.Seconds()), err
}

// writeBuffered is writeDirect for a file system without direct I/O. One operation writes queueDepth blocks and syncs
// them together. With an fsync for each write, the rate would be that of the journal's commits.
func (f *blockFile) writeBuffered(ctx context.Context, env *Env) (load.Tally, float64, error) {
	config := env.closedLoop(1)
	config.Counter = env.Meter.Counter(activity.Operations, queueDepth)
	out, err := load.Run(ctx, config, func(int, int64) error {
		defer env.Canary.NoteProgress()
		for worker := range queueDepth {
			if err := f.writeBlock(worker); err != nil {
				return err
			}
		}
		return syncInPlace(f.File)
	})
	if out.Done == 0 {
		return out, 0, err
	}
	// The first batch may have begun during the warm-up, so the batches can take longer than the round.
	batches := float64(out.Done)
	seconds := max(out.Elapsed.Seconds(), batches*out.Response.Mean())
	return out, batches * queueDepth / seconds, err
}
