package probes

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"storebench/internal/probes/blocking"
	"storebench/internal/probes/emulator"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
)

// Workload runs a workload on the storage side of one server, and measures whether the volume keeps
// up and how much I/O that takes. It does not predict publish ack latency, because it has no
// followers.
type Workload struct {
	Emulation
	// ThenFailover adds the phases of a Failover, under the same load, unless the volume has not kept up.
	ThenFailover bool
}

// MaxBacklog is the backlog that ends the steady load.
const MaxBacklog = emulator.MaxBacklog

// failover returns the probe whose phases follow the steady load.
func (p *Workload) failover() *Failover { return &Failover{p.Emulation} }

// Fit implements Fitter.
func (p *Workload) Fit(limits Limits) string {
	if p.ThenFailover {
		limits = p.failover().besideStorm(limits)
	}
	return p.Emulation.Fit(limits)
}

// Info implements Probe.
func (p *Workload) Info() Info {
	info := Info{
		Metrics: []metrics.Metric{
			metrics.BlockWrite, metrics.Backlog, metrics.PeriodicSync, metrics.DemandDeviceIOPS,
			metrics.DemandProcessIOPS, metrics.DemandWriteThroughput, metrics.DemandReadThroughput, metrics.DemandFsyncs,
			metrics.FsyncUnderLoad, metrics.FsyncSlowdown,
		},
		Overhead:       blocking.SyncGrace,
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
	if p.ThenFailover {
		info = p.failover().addPhases(info)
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
	w := p.config().ScaledWorkload()
	demand := w.DemandOn(0) // the volume may be fast
	// The emulator stores fewer keys, but reads as the full store does.
	randomReads := p.Workload.RandomReadThroughput() * p.runningFraction()
	readThroughput := demand.ReadThroughput - demand.RandomReads + randomReads
	// The demand omits messages that are deleted before their writeback, but a live server's fsyncs or its use of
	// memory can force them to the disk.
	writeThroughput := max(demand.WriteThroughput, workload.Sum(w, workload.StreamGroup.ByteRate))
	kvPrefillBytes := workload.Sum(w, emulator.KeyBytes)
	return w.Rate()+w.GetRate() <= maxLiveRate &&
		writeThroughput+readThroughput <= maxLiveBytesPerSecond &&
		demand.WriteIOPS <= maxLiveWritesPerSecond &&
		kvPrefillBytes <= maxCanaryQueueBytes
}

// Run implements Probe. It returns one round for the steady load. If that has random reads, a round that times
// the reading of cold blocks comes first. The rounds of the failover come last.
func (p *Workload) Run(ctx context.Context, env *Env) (_ measure.Rounds, err error) {
	var groupDirs []string
	if p.ThenFailover {
		groupDirs, err = p.failover().prepareStorm(ctx, env)
		if err != nil {
			return nil, err
		}
	}
	e, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	env.awaitPeers(ctx)
	rounds, keptUp, err := p.measureSteadyLoad(ctx, env, e)
	if p.ThenFailover && keptUp && err == nil && ctx.Err() == nil {
		var phases measure.Rounds
		phases, err = p.failover().measurePhases(ctx, env, e, groupDirs)
		rounds = append(rounds, phases...)
		err = joinErrors(err, e.Err())
	}
	e.StopLoad()
	if err == nil && ctx.Err() == nil {
		err = verifyOldBlocks(context.WithoutCancel(ctx), e) // it is short, and a stop would discard the round
	}
	return rounds, joinErrors(err, e.Close(ctx))
}

// measureSteadyLoad starts the load of e, and returns its rounds. keptUp is false if it ended early.
func (p *Workload) measureSteadyLoad(ctx context.Context, env *Env, e *emulator.Emulator) (_ measure.Rounds, keptUp bool, _ error) {
	blockLoads, err := p.prepareRandomReads(ctx, env, e)
	if err != nil {
		return nil, false, err
	}
	warningsToSkip := len(e.Server().Warnings()) // those of the setup
	startSampler := func() func() measure.SystemStats { return sampleEmulator(env, e) }
	fsyncs, err := newFsyncTimer(ctx, env)
	if err != nil {
		return nil, false, err
	}
	env.awaitPeers(ctx)
	duration := env.Warmup + env.Duration
	rounds, err := e.RunRound(ctx, duration, env.Device, fsyncs, startSampler)
	if len(rounds) > 0 {
		rounds[0].Warnings = serverWarnings(e.Server(), warningsToSkip, emulatorDir(env))
		keptUp = rounds[0].Elapsed >= duration.Seconds()
	}
	if env.Peers != nil && !keptUp {
		env.Peers.Stop()
	}
	return append(blockLoads, rounds...), keptUp, err
}

// newFsyncTimer prepares the fsyncs beside the load. The canary must not add to their cost.
func newFsyncTimer(ctx context.Context, env *Env) (*emulator.FsyncTimer, error) {
	sampler := env.StartSampler()
	defer sampler.Stop()
	return emulator.NewFsyncTimer(ctx, filepath.Join(env.Dir, "fsyncs"), env.Device)
}

// verifyOldBlocks verifies blocks that the load has read. It gives up without an error if the volume is still
// busy with a backlog, which the round has measured.
func verifyOldBlocks(ctx context.Context, e *emulator.Emulator) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Second, ErrAborted)
	defer cancel()
	verifiers := e.BlockVerifiers()
	err := verifyEach(ctx, len(verifiers), func(i int) error { return verifiers[i]() })
	if errors.Is(err, ErrAborted) {
		return nil
	}
	return err
}

const (
	// blockLoadTime is the most time for which cold block loads are measured, over all stream groups.
	blockLoadTime = 2 * time.Second
	// blockLoadTimeout limits prepareRandomReads on a slow volume.
	blockLoadTimeout = 30 * time.Second
)

// prepareRandomReads measures the block loads, and then warms up the KV buckets.
func (p *Workload) prepareRandomReads(ctx context.Context, env *Env, e *emulator.Emulator) (measure.Rounds, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, blockLoadTimeout, ErrAborted)
	defer cancel()
	if p.BesideLiveData { // the measurement may saturate the volume
		return nil, e.WarmUpBuckets(ctx)
	}
	startSampler := func() func() measure.SystemStats { return env.StartSampler().Stop }
	rounds, err := e.MeasureBlockLoads(ctx, min(blockLoadTime, env.Duration/4), startSampler)
	if err != nil {
		return nil, err
	}
	return rounds, e.WarmUpBuckets(ctx)
}
