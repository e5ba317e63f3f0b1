package probes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Workload runs a workload on the storage side of one server, and measures whether the volume keeps
// up and how much I/O that takes. It does not predict publish ack latency, because it has no
// followers.
type Workload struct{ Replay }

// Info implements Probe.
func (p *Workload) Info() Info {
	return p.info(Info{
		Metrics: []measure.Metric{
			measure.BlockWrite, measure.Backlog, measure.PeriodicSync, measure.WriteFullStateSync,
			measure.DemandDeviceIOPS, measure.DemandProcessIOPS, measure.DemandThroughput, measure.DemandBuffered,
			measure.DemandFsyncs,
		},
		Overhead:       idleTime + syncGrace,
		MeasuresDemand: true,
		RateLimited:    lightEnoughForLiveData(p.running()),
	})
}

// The most that a workload may ask of a volume with live data: a third of the baseline of an AWS gp3
// volume, once the Raft log has doubled the bytes.
const (
	maxLiveBytesPerSecond  = 20e6
	maxLiveWritesPerSecond = 1000
)

// maxLiveRate is the highest msg/s allowed on a volume with live data: about that of a busy server.
// Few volumes sustain much more, and an open loop that falls behind writes as fast as a closed one.
const maxLiveRate = 10_000

// lightEnoughForLiveData reports whether w may run beside a live server.
func lightEnoughForLiveData(w workload.Workload) bool {
	writes := 0.0
	for _, g := range w.Streams {
		if writes += stateWriteRate(g) + g.EraseRate; w.Server.WaitsForFsync(g) || g.AtomicBatch > 0 {
			writes += g.Rate
		}
	}
	lightMessages := w.Rate() <= maxLiveRate && workload.Sum(w, workload.StreamGroup.ByteRate) <= maxLiveBytesPerSecond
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
	w := &workloadRound{replay: r, share: p.share(), duration: env.Warmup + env.Duration}
	startupWarnings := len(r.server.Warnings())
	rounds, err := w.run(ctx, env)
	if len(rounds) > 0 {
		rounds[0].Warnings = serverWarnings(r.server, startupWarnings, env.Dir)
	}
	return rounds, joinErrors(err, r.close(ctx))
}

// workloadRound is a running round of Workload.
type workloadRound struct {
	*replay
	share    float64 // of the workload, which runs
	duration time.Duration
	backlogs map[*replayGroup]backlogSamples

	syncs, fullStates *sharedRecorder // of the streams
	syncsLeft         atomic.Int64    // stores that have not had their periodic sync
	syncFsyncs        atomic.Int64
}

// run runs the load until the round is over and every store has been synced, or the backlog is too
// large.
func (w *workloadRound) run(ctx context.Context, env *Env) (measure.Rounds, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sampler := env.StartSampler()
	meter, err := startDemandMeter(ctx, w, env.Device)
	sampler.Lap() // discards the idle time
	if err != nil {
		sampler.Stop()
		return nil, err
	}
	before := w.server.SemaphoreStats()
	w.startLoad(ctx)
	w.startSyncs(ctx)
	err = w.watch(ctx, meter)
	now := time.Now()
	meter.sample(now)
	elapsed, stats := now.Sub(w.start), sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(w.server.SemaphoreStats().Sub(before))

	if ctx.Err() != nil {
		return nil, err
	}

	round := measure.NewRound(w.start, elapsed, stats)
	for _, g := range w.active() {
		backlog := measure.Value(measure.Backlog, w.backlogs[g].final()).Of(g.subject)
		backlog.Series = peakSeries(w.backlogs[g], sampleInterval)
		round.Add(measure.Latency(measure.BlockWrite, w.storeLatencies(g, now)).Of(g.subject), backlog)
	}
	if d := w.syncs.distribution(); d.Count() > 0 {
		round.Add(measure.Latency(measure.PeriodicSync, d))
	}
	if d := w.fullStates.distribution(); d.Count() > 0 {
		round.Add(measure.Latency(measure.WriteFullStateSync, d))
	}
	round.Add(meter.measurements()...)
	return measure.Rounds{round}, err
}

// watch samples the backlog until the round ends. A backlog that is too large is a result, not an error.
func (w *workloadRound) watch(ctx context.Context, meter *demandMeter) error {
	w.backlogs = map[*replayGroup]backlogSamples{}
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
		case elapsed >= w.duration && w.syncsLeft.Load() == 0:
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

// storeLatencies returns the latencies of a group's messages. It waits for those that were due by end,
// until the oldest has waited for maxBacklog.
func (w *workloadRound) storeLatencies(g *replayGroup, end time.Time) *measure.Distribution {
	due := g.oldestUnstored()
	for ; due.Before(end) && time.Since(due) < maxBacklog && w.err() == nil; due = g.oldestUnstored() {
		time.Sleep(time.Millisecond)
	}
	d := g.latency.distribution()
	if time.Since(due) >= maxBacklog {
		d.Censor(time.Since(w.start).Seconds(), time.Since(due).Seconds(), 1)
		d.Missed = max(0, int64(g.Rate*end.Sub(w.start).Seconds())-d.Count()-1)
	}
	return d
}

func (w *workloadRound) syncPeriod() time.Duration { return w.workload.Server.SyncInterval.Period() }

// syncsOnce reports whether the sync interval is too long for the round. Each store is then synced
// once, from syncsBegin on.
func (w *workloadRound) syncsOnce() bool { return w.syncPeriod() > w.syncsBegin() }

// syncsBegin returns the start of the round's last quarter.
func (w *workloadRound) syncsBegin() time.Duration { return w.duration * 3 / 4 }

// startSyncs schedules the periodic sync of every store, evenly spread. The streams come last, when
// they have the most data to write.
func (w *workloadRound) startSyncs(ctx context.Context) {
	w.syncs, w.fullStates = newSharedRecorder(1, w.duration), newSharedRecorder(1, w.duration)
	var stores []*natsfs.Store
	for _, g := range raftGroups(w.streams) {
		stores = append(stores, g.Log())
	}
	logs := len(stores)
	for _, s := range w.streams {
		stores = append(stores, s.store)
	}
	begin, span := time.Duration(0), w.syncPeriod()
	if w.syncsOnce() {
		begin, span = w.syncsBegin(), (w.duration-w.syncsBegin())*9/10
	}
	w.syncsLeft.Store(int64(len(stores)))
	for i, store := range stores {
		first := begin + span*time.Duration(i+1)/time.Duration(len(stores))
		go func() { w.check(w.syncPeriodically(ctx, store, first, i >= logs)) }()
	}
}

// syncPeriodically syncs a store after first, and then once per sync interval until ctx is done.
// The first sync coincides with a write of the store's state file.
func (w *workloadRound) syncPeriodically(
	ctx context.Context, store *natsfs.Store, first time.Duration, isStream bool,
) error {
	timed := func(recorder *sharedRecorder, operation func() error) error {
		begin := time.Now()
		err := operation()
		if isStream && err == nil {
			recorder.record(0, time.Since(w.start), time.Since(begin))
		}
		return err
	}
	synced := store.State().LastSeq
	for n, wait := 0, first; sleep(ctx, wait) == nil; n, wait = n+1, w.syncPeriod() {
		if last := store.State().LastSeq; last > synced {
			synced = last
			w.syncFsyncs.Add(1)
		}
		var state sync.WaitGroup
		var stateErr error
		if n == 0 {
			state.Go(func() {
				time.Sleep(syncHeadStart)
				stateErr = timed(w.fullStates, store.WriteFullState)
			})
		}
		err := timed(w.syncs, store.SyncBlocks)
		state.Wait()
		if err := errors.Join(err, stateErr); err != nil {
			return fmt.Errorf("periodic sync: %w", err)
		}
		if n == 0 {
			w.syncsLeft.Add(-1)
		}
	}
	return nil
}

// syncHeadStart lets a sync take its locks before WriteFullState asks for them.
const syncHeadStart = time.Millisecond

// peakSeries returns samples as a series of about maxSeriesLen values, each the highest of its interval.
func peakSeries(samples []float64, interval time.Duration) *measure.Series {
	width := max(1, len(samples)/maxSeriesLen)
	series := &measure.Series{Interval: float64(width) * interval.Seconds(), Values: []float64{}}
	for part := range slices.Chunk(samples, width) {
		series.Values = append(series.Values, slices.Max(part))
	}
	return series
}
