package probes

import (
	"context"
	"time"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Workload runs a workload on the storage side of one server, and measures whether the volume keeps
// up and how much I/O that takes. It does not predict publish ack latency, because it has no
// followers.
type Workload struct{ Emulation }

// Info implements Probe.
func (p *Workload) Info() Info {
	info := Info{
		Metrics: []metrics.Metric{
			metrics.BlockWrite, metrics.Backlog, metrics.PeriodicSync, metrics.DemandDeviceIOPS,
			metrics.DemandProcessIOPS, metrics.DemandWriteThroughput, metrics.DemandReadThroughput, metrics.DemandFsyncs,
		},
		Overhead:       syncGrace,
		MeasuresDemand: true,
		RateLimited:    p.lightEnoughForLiveData(),
	}
	if p.Workload.SerialFsyncs() > 0 {
		info.Metrics = append(info.Metrics, metrics.StreamUtilization)
	}
	if p.Workload.GetRate() > 0 {
		info.Metrics = append(info.Metrics, metrics.Get)
	}
	if p.Workload.HasRandomReads() {
		info.Metrics = append(info.Metrics, metrics.DemandRandomReads, metrics.BlockLoad, metrics.BlockLoadCached)
		info.Overhead += blockLoadTimeout
	}
	return p.info(info)
}

// The most that a workload may ask of a volume with live data: a third of the baseline of an AWS gp3
// volume, written and read.
const (
	maxLiveBytesPerSecond  = 40e6
	maxLiveWritesPerSecond = 1000
)

// maxLiveRate is the highest msg/s allowed on a volume with live data: about that of a busy server.
// Few volumes sustain much more, and an open loop that falls behind writes as fast as a closed one.
const maxLiveRate = 10_000

// lightEnoughForLiveData reports whether the workload may run beside a live server.
func (p *Workload) lightEnoughForLiveData() bool {
	w := p.running()
	writes := 0.0
	for _, g := range w.Streams {
		if writes += stateWriteRate(g) + g.EraseRate; w.Server.WaitsForFsync(g) || g.AtomicBatch > 0 {
			writes += g.Rate
		}
	}
	bytes := workload.Sum(w, func(g workload.StreamGroup) float64 {
		return g.ByteRate() + max(g.ByteRate(), g.ColdReadRate()) // a stream without reads may write its Raft log
	})
	bytes += p.Workload.RandomReadRate() * p.share()
	lightMessages := w.Rate()+w.GetRate() <= maxLiveRate && bytes <= maxLiveBytesPerSecond
	return lightMessages && writes <= maxLiveWritesPerSecond && workload.Sum(w, keyBytes) <= maxCanaryQueueBytes
}

// Run implements Probe.
func (p *Workload) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	r, err := p.open(ctx, env, env.Dir)
	if err != nil {
		return nil, err
	}
	w := &workloadRound{emulator: r, share: p.share(), duration: env.Warmup + env.Duration}
	blockLoads, err := p.prepareRandomReads(ctx, env, r)
	if err != nil {
		return nil, joinErrors(err, r.close(ctx))
	}
	startupWarnings := len(r.server.Warnings())
	rounds, err := w.run(ctx, env)
	if len(rounds) > 0 {
		rounds[0].Warnings = serverWarnings(r.server, startupWarnings, env.Dir)
	}
	return append(blockLoads, rounds...), joinErrors(err, r.close(ctx))
}

// The groups share blockLoadTime to measure their block loads. blockLoadTimeout limits that on a slow volume.
const blockLoadTime, blockLoadTimeout = 2 * time.Second, 30 * time.Second

// prepareRandomReads measures the block loads, and then warms up the buckets.
func (p *Workload) prepareRandomReads(ctx context.Context, env *Env, r *emulator) (measure.Rounds, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, blockLoadTimeout, ErrAborted)
	defer cancel()
	rounds, err := p.measureBlockLoads(ctx, env, r)
	if err != nil {
		return nil, err
	}
	return rounds, forEach(ctx, len(r.streams), prefillConcurrency, func(i int) error { return r.streams[i].loadBucket() })
}

// measureBlockLoads measures how fast one stream of each group with random reads loads blocks, before the load
// starts. That may saturate the volume, so it is left out beside live data.
func (p *Workload) measureBlockLoads(ctx context.Context, env *Env, r *emulator) (measure.Rounds, error) {
	groups := r.withRandomReads()
	if len(groups) == 0 || p.BesideLiveData {
		return nil, nil
	}
	duration := min(blockLoadTime, env.Duration/4) / time.Duration(len(groups))
	sampler, start := env.StartSampler(), time.Now()
	var measured []measure.Measurement
	err := await(ctx, func() error {
		for _, g := range groups {
			sample := g.random.sample
			cached, err := sample.throughput(sample.cached, duration/10)
			if err != nil {
				return err
			}
			cold, err := sample.throughput(sample.cold, duration)
			if err != nil {
				return err
			}
			measured = append(measured, measure.Value(metrics.BlockLoad, cold).Of(g.subject),
				measure.Value(metrics.BlockLoadCached, cached).Of(g.subject))
		}
		return nil
	})
	stats := sampler.Stop()
	if err != nil {
		return nil, err
	}
	stats.Cache = r.cache
	return measure.Rounds{measure.NewRound(start, time.Since(start), stats, measured...)}, nil
}
