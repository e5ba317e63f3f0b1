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
	return p.addNeeds(info)
}

// The highest load that is allowed on a volume with live data: a third of the baseline throughput (reads and
// writes together) and of the baseline IOPS of an AWS gp3 volume.
const (
	maxLiveBytesPerSecond  = 40e6
	maxLiveWritesPerSecond = 1000
)

// maxLiveRate is the highest msg/s allowed on a volume with live data: about the rate of a busy server.
// Few volumes sustain much more, and an open loop that falls behind writes as fast as a closed loop.
const maxLiveRate = 10_000

// lightEnoughForLiveData reports whether the workload may run beside a live server.
func (p *Workload) lightEnoughForLiveData() bool {
	w := p.scaledWorkload()
	var writesPerSecond, bytesPerSecond float64
	for _, g := range w.Streams {
		writesPerSecond += stateWriteRate(g) + g.EraseRate
		if w.Server.WaitsForFsync(g) || g.AtomicBatch > 0 {
			writesPerSecond += g.Rate
		}
		// Besides writing its messages, a stream reads cold blocks or may write its Raft log.
		bytesPerSecond += g.ByteRate() + max(g.ByteRate(), g.ColdReadThroughput())
	}
	bytesPerSecond += p.Workload.RandomReadThroughput() * p.runningFraction()
	kvPrefillBytes := workload.Sum(w, keyBytes)
	return w.Rate()+w.GetRate() <= maxLiveRate &&
		bytesPerSecond <= maxLiveBytesPerSecond &&
		writesPerSecond <= maxLiveWritesPerSecond &&
		kvPrefillBytes <= maxCanaryQueueBytes
}

// Run implements Probe. It returns one round for the workload. If that has random reads, a round that times
// the reading of cold blocks comes first.
func (p *Workload) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	e, err := p.open(ctx, env, env.Dir)
	if err != nil {
		return nil, err
	}
	blockLoads, err := p.prepareRandomReads(ctx, env, e)
	if err != nil {
		return nil, joinErrors(err, e.close(ctx))
	}
	warningsToSkip := len(e.server.Warnings()) // those of the setup
	round := &workloadRound{emulator: e, share: p.runningFraction(), duration: env.Warmup + env.Duration}
	rounds, err := round.run(ctx, env)
	if len(rounds) > 0 {
		rounds[0].Warnings = serverWarnings(e.server, warningsToSkip, env.Dir)
	}
	return append(blockLoads, rounds...), joinErrors(err, e.close(ctx))
}

const (
	// blockLoadTime is the most time for which cold block loads are measured, over all stream groups.
	blockLoadTime = 2 * time.Second
	// blockLoadTimeout limits prepareRandomReads on a slow volume.
	blockLoadTimeout = 30 * time.Second
)

// prepareRandomReads measures the block loads, and then warms up the KV buckets.
func (p *Workload) prepareRandomReads(ctx context.Context, env *Env, e *emulator) (measure.Rounds, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, blockLoadTimeout, ErrAborted)
	defer cancel()
	rounds, err := p.measureBlockLoads(ctx, env, e)
	if err != nil {
		return nil, err
	}
	err = forEach(ctx, len(e.streams), prefillConcurrency, func(i int) error { return e.streams[i].warmUpBucket() })
	return rounds, err
}

// measureBlockLoads measures how fast a single stream loads cold and cached blocks, for each group with
// random reads. It runs before the load starts. It may saturate the volume, so it is skipped beside live
// data.
func (p *Workload) measureBlockLoads(ctx context.Context, env *Env, e *emulator) (measure.Rounds, error) {
	groups := e.groupsWithRandomReads()
	if len(groups) == 0 || p.BesideLiveData {
		return nil, nil
	}
	totalTime := min(blockLoadTime, env.Duration/4)
	coldTime := totalTime / time.Duration(len(groups))
	cachedTime := coldTime / 10

	sampler := env.StartSampler()
	start := time.Now()
	var measured []measure.Measurement
	err := await(ctx, func() error {
		for _, g := range groups {
			sample := g.random.sample
			cached, err := sample.throughput(sample.cached, cachedTime)
			if err != nil {
				return err
			}
			cold, err := sample.throughput(sample.cold, coldTime)
			if err != nil {
				return err
			}
			measured = append(measured,
				measure.Value(metrics.BlockLoad, cold).Of(g.label),
				measure.Value(metrics.BlockLoadCached, cached).Of(g.label))
		}
		return nil
	})
	stats := sampler.Stop()
	if err != nil {
		return nil, err
	}
	stats.Cache = e.cache
	return measure.Rounds{measure.NewRound(start, time.Since(start), stats, measured...)}, nil
}
