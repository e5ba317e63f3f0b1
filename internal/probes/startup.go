package probes

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// Startup measures how long a server with full streams needs to start, with a cold page cache and no other
// load. Each part of a start is timed on a sample with nats-server's own code, and scaled to the workload:
//
//   - opening the streams, consumers and Raft groups
//   - reading the index of the keys
//   - reading the messages in the duplicate window
//   - after a crash, reading every block to rebuild the index, and deleting the replaced values of KV buckets again
//
// It repeats the parts with a warm cache, which shows whether the volume or the CPUs set the time. If the
// size of the store is unknown, it measures neither the crash recovery nor the full scan of a stream.
type Startup struct{ Workload workload.Workload }

// startupTimeout limits the whole probe. The samples are small on a slow volume.
const startupTimeout = 2 * time.Minute

// Info implements Probe.
func (p *Startup) Info() Info {
	assets := newAssetSample(p.Workload, maxSampledAssets).footprint()
	pilot := assets // the first sample of timeAssets is at most as large, and is kept while the second is built
	info := Info{
		Metrics:    []metrics.Metric{metrics.Startup, metrics.StartupCached},
		Footprint:  assets.Plus(pilot).Plus(storeSampleFootprint(p.Workload)),
		Memory:     2 * maxSampleBytes,
		Overhead:   startupTimeout + 2*closeTimeout,
		ParallelIO: groupCreateConcurrency,
	}
	if p.knowsStoreSize() {
		info.Metrics = append(info.Metrics, metrics.CrashRecovery, metrics.CrashRecoveryCached, metrics.FullScan)
	}
	return info
}

// knowsStoreSize reports whether the workload determines how many bytes its streams hold.
func (p *Startup) knowsStoreSize() bool { return p.Workload.StoreSize() != 0 }

// startupSeconds is the time that a part of a start takes, with a cold and with a warm page cache.
type startupSeconds struct{ cold, cached float64 }

func (t startupSeconds) plus(other startupSeconds) startupSeconds {
	return startupSeconds{cold: t.cold + other.cold, cached: t.cached + other.cached}
}

// Run implements Probe.
func (p *Startup) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	timeoutCtx, cancel := context.WithTimeoutCause(ctx, startupTimeout, ErrAborted)
	defer cancel()
	stores := &storeSampler{dir: filepath.Join(env.Dir, "sample"), server: p.Workload.Server, key: natsfs.NewKey()}
	env.awaitPeers(ctx)
	sampler := env.StartSampler()
	start := time.Now()
	var measured []measure.Measurement // valid only if await succeeds, because measure may outlive a timeout
	err := blocking.Await(timeoutCtx, func() (err error) {
		measured, err = p.measure(timeoutCtx, env, stores)
		return err
	})
	stats := sampler.Stop()
	if err != nil {
		if timeoutCtx.Err() != nil {
			return nil, joinErrors(context.Cause(ctx), ErrAborted)
		}
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	stats.Cache = stores.cache
	return measure.Rounds{measure.NewRound(start, time.Since(start), stats, measured...)}, nil
}

// measure times the parts of a start, and adds them up:
//
//	clean start    = assets + key indexes     + duplicate windows
//	crash recovery = assets + rebuilt indexes + duplicate windows
func (p *Startup) measure(ctx context.Context, env *Env, stores *storeSampler) ([]measure.Measurement, error) {
	w := p.Workload
	assetTime, err := p.timeAssets(ctx, env, stores)
	if err != nil {
		return nil, err
	}
	indexTime, err := stores.extrapolate(ctx, keyIndexes(w), openClean)
	if err != nil {
		return nil, fmt.Errorf("read the keys: %w", err)
	}
	windows := duplicateWindows(w)
	windowTime, err := stores.extrapolate(ctx, windows, scanStore)
	if err != nil {
		return nil, fmt.Errorf("read the duplicate window: %w", err)
	}
	clean := assetTime.plus(indexTime).plus(windowTime)
	measured := []measure.Measurement{
		measure.Value(metrics.Startup, clean.cold),
		measure.Value(metrics.StartupCached, clean.cached),
	}
	if !p.knowsStoreSize() {
		return measured, nil
	}

	rebuildTime, err := stores.extrapolate(ctx, wholeStores(w), openCrashed)
	if err != nil {
		return nil, fmt.Errorf("recover from a crash: %w", err)
	}
	// The rebuild has just read the duplicate windows, so they are cached if they fit into memory.
	windowsFitMemory := env.FreeMemory == nil || sampleGroupBytes(windows) < float64(env.FreeMemory())
	if windowsFitMemory {
		windowTime.cold = windowTime.cached
	}
	crash := assetTime.plus(rebuildTime).plus(windowTime)
	fullScan, err := stores.extrapolate(ctx, []sampleGroup{largestStream(w)}, scanStore)
	if err != nil {
		return nil, fmt.Errorf("scan a stream: %w", err)
	}
	return append(measured,
		measure.Value(metrics.CrashRecovery, crash.cold),
		measure.Value(metrics.CrashRecoveryCached, crash.cached),
		measure.Value(metrics.FullScan, fullScan.cold),
	), nil
}

// keyIndexes returns, for each group of w, streams that have its keys with one tiny message each. Their index
// is as large as the group's own, but they are much faster to write.
func keyIndexes(w workload.Workload) []sampleGroup {
	var groups []sampleGroup
	for _, g := range w.Streams {
		g.Keys = g.EffectiveKeys() // before the settings that it depends on are changed
		g.Size = 1
		// With any limit per subject, a starting server also compares each key with that limit.
		g.Config = workload.StreamConfig{MaxMsgsPerSubject: min(1, g.Config.MaxMsgsPerSubject)}
		g.Stored = units.Size(int64(g.Keys) * g.RecordSize())
		groups = append(groups, sampleGroup{StreamGroup: g, bytes: float64(g.Stored)})
	}
	return groups
}

// duplicateWindows returns each group of w with the bytes that a server reads to rebuild its duplicate
// window.
func duplicateWindows(w workload.Workload) []sampleGroup {
	var groups []sampleGroup
	for _, g := range w.Streams {
		groups = append(groups, sampleGroup{StreamGroup: g, bytes: g.WindowBytes(w.Server.BlockSize(g))})
	}
	return groups
}

// wholeStores returns each group of w with all of its bytes. A group of unknown size holds at least its
// duplicate window.
func wholeStores(w workload.Workload) []sampleGroup {
	groups := duplicateWindows(w)
	for i, g := range groups {
		groups[i].bytes = max(float64(g.StoreSize()), g.bytes)
		groups[i].oldBucket = g.History() > 0
	}
	return groups
}

// largestStream returns the largest single stream of w whose size is known, as a group of one stream.
func largestStream(w workload.Workload) sampleGroup {
	var largest sampleGroup
	for _, g := range w.Streams {
		if bytes := float64(g.StoreSize()) / float64(g.Count); bytes > largest.bytes {
			groupSize, _ := g.FullSize() // known, since StoreSize is above 0
			stream := g
			stream.Count = 1
			stream.Stored = groupSize / units.Size(g.Count)
			stream.Keys = (g.EffectiveKeys() + g.Count - 1) / g.Count // rounded up
			largest = sampleGroup{StreamGroup: stream, bytes: bytes}
		}
	}
	return largest
}
