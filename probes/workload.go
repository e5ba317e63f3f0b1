package probes

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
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

const (
	// maxBacklog ends a round. Clients time out after this long.
	maxBacklog = 5 * time.Second
	// minBacklogWindow is the shortest time at the end of a round in which the backlog must drain.
	minBacklogWindow = 4 * time.Second
	// sampleInterval is the time between two samples of the backlog.
	sampleInterval = 50 * time.Millisecond
	// syncGrace is how long the periodic sync may continue after the round.
	syncGrace = 2 * grace
)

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

// workloadRound is a running round of Workload.
type workloadRound struct {
	*emulator
	share    float64 // of the workload, which runs
	duration time.Duration
	backlogs map[*emulatedGroup]backlogSamples

	syncs      *sharedRecorder // of the streams
	synced     atomic.Bool     // the busiest stream has had its periodic sync
	syncFsyncs atomic.Int64
}

// run runs the load until the round is over and the busiest stream has been synced, or the backlog is too
// large.
func (w *workloadRound) run(ctx context.Context, env *Env) (measure.Rounds, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sampler := env.StartSampler()
	meter := startDemandMeter(w, env.Device)
	before := w.server.SemaphoreStats()
	w.startLoad(ctx)
	w.startTimers(ctx)
	err := w.watch(ctx, meter)
	now := time.Now()
	meter.sample(now)
	elapsed, stats := now.Sub(w.start), sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(w.server.SemaphoreStats().Sub(before))
	stats.Cache = w.cache

	if ctx.Err() != nil {
		return nil, err
	}

	round := measure.NewRound(w.start, elapsed, stats, w.utilizations()...)
	for _, g := range w.active() {
		backlog := measure.Value(metrics.Backlog, w.backlogs[g].final()).Of(g.subject)
		backlog.Series = peakSeries(w.backlogs[g], sampleInterval)
		round.Add(backlog)
		if g.Rate > 0 {
			writes := w.latencies(g.latency, g.Rate, g.oldestUnstored, now)
			round.Add(measure.Latency(metrics.BlockWrite, writes).Of(g.subject))
		}
		if g.GetRate > 0 {
			gets := w.latencies(g.random.getLatency, g.ServerGetRate(), g.oldestUnanswered, now)
			round.Add(measure.Latency(metrics.Get, gets).Of(g.subject))
		}
	}
	if d := w.syncs.distribution(); d.Count() > 0 {
		round.Add(measure.Latency(metrics.PeriodicSync, d))
	}
	round.Add(meter.measurements()...)
	return measure.Rounds{round}, err
}

// utilizations returns the busy share of the busiest stream so far, for each group that has serial fsyncs.
func (w *workloadRound) utilizations() (all []measure.Measurement) {
	for _, g := range w.groups {
		if w.workload.Server.SerialFsyncs(g.StreamGroup) == 0 {
			continue
		}
		var busy time.Duration
		for _, s := range g.streams {
			busy = max(busy, s.busy.elapsed())
		}
		share := busy.Seconds() / time.Since(w.start).Seconds()
		all = append(all, measure.Value(metrics.StreamUtilization, share).Of(g.subject))
	}
	return all
}

// watch samples the backlog until the round ends. A backlog that is too large is a result, not an error.
func (w *workloadRound) watch(ctx context.Context, meter *demandMeter) error {
	w.backlogs = map[*emulatedGroup]backlogSamples{}
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.failure.Done():
			return w.err()
		case <-tick.C:
		}
		now := time.Now()
		elapsed, overloaded := now.Sub(w.start), false
		for _, g := range w.active() {
			backlog := g.backlog(now)
			for len(w.backlogs[g]) < int(elapsed/sampleInterval) { // ticks are dropped if this goroutine is late
				w.backlogs[g] = append(w.backlogs[g], backlog.Seconds())
			}
			if backlog >= maxBacklog {
				w.backlogs[g], overloaded = append(w.backlogs[g], backlog.Seconds()), true
			}
		}
		meter.sampleIfDue(now)
		switch {
		case overloaded:
			return nil
		case elapsed >= w.duration && w.synced.Load():
			return nil
		case elapsed >= w.duration+syncGrace:
			return ErrAborted
		}
	}
}

// backlogSamples are the backlog of a group in seconds, one per sampleInterval.
type backlogSamples []float64

// final returns the lowest backlog towards the end of the round. A stall drains, so only a backlog that
// lasts is left.
func (b backlogSamples) final() float64 {
	if len(b) == 0 {
		return 0
	}
	if last := b[len(b)-1]; last >= maxBacklog.Seconds() {
		return last
	}
	window := max(len(b)/4, min(len(b)/2, int(minBacklogWindow/sampleInterval)), 1)
	return slices.Min(b[len(b)-window:])
}

// latencies returns the latencies of a group's messages or gets, which have a rate per second. It waits for those
// that were due by end, until the oldest has waited for maxBacklog.
func (w *workloadRound) latencies(
	recorder *sharedRecorder, rate float64, oldestDue func() time.Time, end time.Time,
) *measure.Distribution {
	due := oldestDue()
	for ; due.Before(end) && time.Since(due) < maxBacklog && w.err() == nil; due = oldestDue() {
		time.Sleep(time.Millisecond)
	}
	d := recorder.distribution()
	if time.Since(due) >= maxBacklog {
		d.Censor(time.Since(w.start).Seconds(), time.Since(due).Seconds(), 1)
		d.Missed = max(0, int64(rate*end.Sub(w.start).Seconds())-d.Count()-1)
	}
	return d
}

// fullStateInterval is the shortest time between two calls of WriteFullState (flushStreamStateLoop in nats-server's
// filestore.go).
const fullStateInterval = 2 * time.Minute

// startTimers starts the two timers of each store, at a server's frequency and spread evenly over their periods.
// In a round that is shorter than those, some do not fire. The busiest stream is always synced, after three
// quarters of the round, and a store's state is written half a period away from its sync.
func (w *workloadRound) startTimers(ctx context.Context) {
	w.syncs = newSharedRecorder(1, w.duration)
	period := w.workload.Server.SyncInterval.Period()
	start := func(store *natsfs.Store, i, n int, done func(time.Duration)) {
		phase := func(period time.Duration) time.Duration {
			return w.duration*3/4 + period*time.Duration(i)/time.Duration(n)
		}
		state := (phase(fullStateInterval) + fullStateInterval/2) % fullStateInterval
		go func() { w.check(every(ctx, state, fullStateInterval, store.WriteFullState)) }()
		go func() { w.check(every(ctx, phase(period)%period, period, w.syncer(store, done))) }()
	}
	logs := raftGroups(w.streams)
	for i, g := range logs {
		start(g.Log(), i, len(logs), func(time.Duration) {})
	}
	busiest := w.busiest()
	for i, s := range w.streams {
		start(s.store, (i-busiest.Index+len(w.streams))%len(w.streams), len(w.streams), func(took time.Duration) {
			if w.syncs.record(0, time.Since(w.start), took); s == busiest {
				w.synced.Store(true)
			}
		})
	}
}

// syncer returns the periodic sync of a store, which passes its latency to done.
func (w *workloadRound) syncer(store *natsfs.Store, done func(time.Duration)) func() error {
	var synced uint64
	return func() error {
		if last := store.State().LastSeq; last > synced {
			synced = last
			w.syncFsyncs.Add(1)
		}
		begin := time.Now()
		if err := store.SyncBlocks(); err != nil {
			return fmt.Errorf("periodic sync: %w", err)
		}
		done(time.Since(begin))
		return nil
	}
}

// every calls fn after first, and then a period after each call, until ctx is done or fn fails.
func every(ctx context.Context, first, period time.Duration, fn func() error) error {
	for wait := first; sleep(ctx, wait) == nil; wait = period {
		if err := fn(); err != nil {
			return err
		}
	}
	return nil
}

// peakSeries returns samples as a series of about maxSeriesLen values, each the highest of its interval.
func peakSeries(samples []float64, interval time.Duration) *measure.Series {
	width := max(1, len(samples)/maxSeriesLen)
	series := &measure.Series{Interval: float64(width) * interval.Seconds(), Values: []float64{}}
	for part := range slices.Chunk(samples, width) {
		series.Values = append(series.Values, slices.Max(part))
	}
	return series
}
