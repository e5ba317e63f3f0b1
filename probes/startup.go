package probes

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Startup measures how long a server with full streams needs to start, with a cold page cache and no other load.
// Each part of that is timed on a sample with nats-server's own code, and scaled to the workload:
//
//   - opening the streams, consumers and Raft groups
//   - reading the index of the keys
//   - reading the messages in the duplicate window
//   - after a crash, reading every block to rebuild the index
//
// It repeats them with a warm cache, which shows whether the volume or the CPUs set the time. If the size of the
// store is unknown, there is no crash and no full scan.
type Startup struct{ Workload workload.Workload }

// startupTimeout limits the whole probe. The samples are small on a slow volume.
const startupTimeout = 2 * time.Minute

// Info implements Probe.
func (p *Startup) Info() Info {
	assets := newAssetSample(p.Workload, maxSampledAssets)
	samples := Footprint{Bytes: maxSampleBytes + maxSampleBytes/4, Files: 4096}
	samples.Bytes += workload.Sum(p.Workload, func(g workload.StreamGroup) int64 {
		return int64(min(g.Count, maxSampleStreams)) * g.RecordSize() // each has a whole number of messages
	})
	info := Info{
		Metrics:   []metrics.Metric{metrics.Startup, metrics.StartupCached},
		Footprint: assets.footprint().Plus(assets.footprint()).Plus(samples), Memory: 2 * maxSampleBytes,
		Overhead: startupTimeout + 2*closeTimeout, ParallelIO: groupCreateConcurrency,
	}
	if p.Workload.StoreSize() > 0 {
		info.Metrics = append(info.Metrics, metrics.CrashRecovery, metrics.CrashRecoveryCached, metrics.FullScan)
	}
	return info
}

// startTime is the seconds that a part of a start takes with a cold and a warm page cache.
type startTime struct{ cold, cached float64 }

func (t startTime) plus(other startTime) startTime {
	return startTime{t.cold + other.cold, t.cached + other.cached}
}

// Run implements Probe.
func (p *Startup) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	timeoutCtx, cancel := context.WithTimeoutCause(ctx, startupTimeout, ErrAborted)
	defer cancel()
	s := &storeSampler{dir: filepath.Join(env.Dir, "sample"), server: p.Workload.Server, key: natsfs.NewKey()}
	sampler, start := env.StartSampler(), time.Now()
	results := make(chan []measure.Measurement, 1)
	err := await(timeoutCtx, func() error {
		measured, err := p.measure(timeoutCtx, env, s)
		results <- measured
		return err
	})
	stats := sampler.Stop()
	if err != nil {
		if timeoutCtx.Err() != nil {
			return nil, joinErrors(context.Cause(ctx), ErrAborted)
		}
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	stats.Cache = s.cache
	return measure.Rounds{measure.NewRound(start, time.Since(start), stats, <-results...)}, nil
}

// measure times the parts of a start, and adds them up.
func (p *Startup) measure(ctx context.Context, env *Env, s *storeSampler) ([]measure.Measurement, error) {
	w := p.Workload
	assets, err := p.timeAssets(ctx, env, s)
	if err != nil {
		return nil, err
	}
	var keys, windows, stores []sampleGroup
	var windowBytes float64
	for _, g := range w.Streams {
		window := g.WindowBytes(int64(natsfs.StreamBlockSize(limitsOf(w.Server, g))))
		windows = append(windows, sampleGroup{g, window})
		stores = append(stores, sampleGroup{g, max(float64(g.StoreSize()), window)}) // an unknown size is at least that
		windowBytes += window
		keys = append(keys, keyIndex(g))
	}
	index, err := s.extrapolate(ctx, keys, openClean)
	if err != nil {
		return nil, fmt.Errorf("read the keys: %w", err)
	}
	window, err := s.extrapolate(ctx, windows, scan)
	if err != nil {
		return nil, fmt.Errorf("read the duplicate window: %w", err)
	}
	clean := assets.plus(index).plus(window)
	all := []measure.Measurement{
		measure.Value(metrics.Startup, clean.cold), measure.Value(metrics.StartupCached, clean.cached),
	}
	if w.StoreSize() == 0 {
		return all, nil
	}

	rebuild, err := s.extrapolate(ctx, stores, openCrashed)
	if err != nil {
		return nil, fmt.Errorf("recover from a crash: %w", err)
	}
	if env.FreeMemory == nil || windowBytes < float64(env.FreeMemory()) { // the rebuild has just read the window
		window.cold = window.cached
	}
	crash := assets.plus(rebuild).plus(window)
	fullScan, err := s.extrapolate(ctx, []sampleGroup{largestStream(w)}, scan)
	if err != nil {
		return nil, fmt.Errorf("scan a stream: %w", err)
	}
	return append(all, measure.Value(metrics.CrashRecovery, crash.cold),
		measure.Value(metrics.CrashRecoveryCached, crash.cached), measure.Value(metrics.FullScan, fullScan.cold)), nil
}

// keyIndex returns streams with the keys of g and the smallest messages, whose index is as large as that of g.
func keyIndex(g workload.StreamGroup) sampleGroup {
	g.Size, g.Keys, g.Config = 1, g.EffectiveKeys(), workload.StreamConfig{}
	g.Stored = units.Size(int64(g.Keys) * g.RecordSize())
	return sampleGroup{g, float64(g.Stored)}
}

// largestStream returns the largest single stream of w whose size is known.
func largestStream(w workload.Workload) (largest sampleGroup) {
	for _, g := range w.Streams {
		if bytes := float64(g.StoreSize()) / float64(g.Count); bytes > largest.bytes {
			size, _ := g.FullSize()
			g.Count, g.Stored, g.Keys = 1, size/units.Size(g.Count), (g.EffectiveKeys()+g.Count-1)/g.Count
			largest = sampleGroup{g, bytes}
		}
	}
	return largest
}
