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
	"storebench/results/measure"
)

// Workload runs a workload on the storage side of one server, and measures whether the volume keeps
// up and how much I/O that takes. It does not predict publish ack latency, because it has no
// followers.
type Workload struct{ replayParams }

var _ = register(func() Probe { return &Workload{defaultReplay()} })

// Info implements Probe.
func (p *Workload) Info() Info {
	return p.replayInfo(Info{
		Name:    "workload",
		Topic:   "workload",
		Summary: "the whole workload on one server's stores and Raft logs, and the I/O that it needs",
		Why:     "Raft logs, streams, consumer state, snapshots, writeback and the periodic sync share one volume. If it cannot keep up with all of them, queues grow until publishers time out.",
		Metrics: []Metric{
			{Name: "store", ID: measure.BlockWrite, Title: "block write", Unit: measure.Seconds, Help: "time from when a message is due until it is in the Raft log and the stream"},
			{Name: "backlog", ID: measure.WorkloadBacklog, Title: "workload backlog, sustained", Scalar: true, Unit: measure.Seconds, Kind: measure.Backlog, Help: "age of the oldest message that is not stored or acknowledged, at its lowest in the last quarter of the round; the round ends if it reaches 5 s"},
			{Name: "sync", ID: measure.PeriodicSync, Title: "periodic sync of a stream", Unit: measure.Seconds, Kind: measure.Marker, Help: "duration of one stream's periodic sync"},
			{Name: "full_state", ID: measure.WriteFullStateSync, Title: "WriteFullState in sync", Unit: measure.Seconds, Help: "WriteFullState latency during that sync"},
			{Name: measure.DemandIOPS, ID: measure.WorkloadIOPS, Unit: measure.PerSecond, Kind: measure.Demand, Help: "write IOPS, from the device's counters or else as requested_iops"},
			{Name: measure.DemandRequestedIOPS, Unit: measure.PerSecond, Kind: measure.Demand, Help: "state writes, fsyncs and writes of 256 KiB per second that the stores asked for"},
			{Name: measure.DemandWritten, Unit: measure.BytesPerSecond, Kind: measure.Demand, Help: "write throughput, from the device's counters or else from the process's"},
			{Name: measure.DemandBuffered, Unit: measure.BytesPerSecond, Kind: measure.Demand, Help: "message data that is written without an fsync, and left to writeback"},
			{Name: measure.DemandFsyncs, Unit: measure.PerSecond, Kind: measure.Demand, Help: "fsyncs and O_SYNC writes per second, from the operations that make them"},
		},
		Overhead:       idleTime + syncGrace,
		MeasuresDemand: true,
		RateLimited:    p.running().lightEnoughForLiveData(),
	})
}

// The most that a workload may ask of a volume with live data: a third of the baseline of an AWS gp3
// volume, once the Raft log has doubled the bytes.
const (
	maxLiveBytesPerSecond  = 20e6
	maxLiveWritesPerSecond = 1000
)

// lightEnoughForLiveData reports whether the workload may run beside a live server.
func (p workloadParams) lightEnoughForLiveData() bool {
	writes := p.stateWriteRate() + p.EraseRate
	if p.syncAlways() || p.AtomicBatch > 0 {
		writes += p.Rate
	}
	lightMessages := p.Rate <= maxLiveRate && p.byteRate() <= maxLiveBytesPerSecond
	return lightMessages && writes <= maxLiveWritesPerSecond && p.keyBytes() <= maxCanaryQueueBytes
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
func (p *Workload) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	r, err := p.openReplay(ctx, env, env.Dir)
	if err != nil {
		return nil, err
	}
	w := &workloadRound{replay: r, duration: env.Warmup + env.Duration}
	startupWarnings := len(r.server.Warnings())
	measured, err := w.run(ctx, env)
	if len(measured) > 0 {
		for _, line := range serverWarnings(r.server, startupWarnings, env.Dir) {
			measured[0].Warnings = addWarning(measured[0].Warnings, line)
		}
	}
	return measured, joinErrors(err, r.close(ctx))
}

// workloadRound is a running round of Workload.
type workloadRound struct {
	*replay
	duration time.Duration
	backlogs []float64 // in seconds, one per sampleInterval

	syncs, fullStates *sharedRecorder // of the streams
	syncsLeft         atomic.Int64    // stores that have not had their periodic sync
	syncFsyncs        atomic.Int64
}

// run runs the load until the round is over and every store has been synced, or the backlog is too
// large.
func (w *workloadRound) run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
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

	backlog := valueMetric("backlog", measure.Seconds, w.start, elapsed, stats, w.finalBacklog())
	backlog.Rounds[0].Series = peakSeries(w.backlogs, sampleInterval)
	measured := []measure.Measurement{latencyMetric("store", w.start, elapsed, stats, w.storeLatencies(now)), backlog}
	if d := w.syncs.distribution(); d.Count() > 0 {
		measured = append(measured, latencyMetric("sync", w.start, elapsed, stats, d))
	}
	if d := w.fullStates.distribution(); d.Count() > 0 {
		measured = append(measured, latencyMetric("full_state", w.start, elapsed, stats, d))
	}
	return append(measured, meter.measurements(elapsed, stats)...), err
}

// watch samples the backlog until the round ends. A backlog that is too large is a result, not an error.
func (w *workloadRound) watch(ctx context.Context, meter *demandMeter) error {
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
		elapsed, backlog := now.Sub(w.start), w.backlog(now)
		for len(w.backlogs) < int(elapsed/sampleInterval) { // ticks are dropped if this goroutine is late
			w.backlogs = append(w.backlogs, backlog.Seconds())
		}
		meter.sampleIfDue(now)
		switch {
		case backlog >= maxBacklog:
			w.backlogs = append(w.backlogs, backlog.Seconds())
			return nil
		case elapsed >= w.duration && w.syncsLeft.Load() == 0:
			return nil
		case elapsed >= w.duration+syncGrace:
			return ErrAborted
		}
	}
}

// finalBacklog returns the lowest backlog towards the end of the round, in seconds. A stall drains,
// so only a backlog that lasts is left.
func (w *workloadRound) finalBacklog() float64 {
	if len(w.backlogs) == 0 {
		return 0
	}
	if last := w.backlogs[len(w.backlogs)-1]; last >= maxBacklog.Seconds() {
		return last
	}
	window := max(len(w.backlogs)/4, min(len(w.backlogs)/2, int(minBacklogWindow/sampleInterval)), 1)
	return slices.Min(w.backlogs[len(w.backlogs)-window:])
}

// storeLatencies returns the latencies of the messages. It waits for those that were due by end, until
// the oldest has waited for maxBacklog.
func (w *workloadRound) storeLatencies(end time.Time) *measure.Distribution {
	due := w.oldestUnstored()
	for ; due.Before(end) && time.Since(due) < maxBacklog && w.err() == nil; due = w.oldestUnstored() {
		time.Sleep(time.Millisecond)
	}
	d := w.latency.distribution()
	if time.Since(due) >= maxBacklog {
		d.Censor(time.Since(w.start).Seconds(), time.Since(due).Seconds(), 1)
		d.Missed = max(0, int64(w.params.Rate*end.Sub(w.start).Seconds())-d.Count()-1)
	}
	return d
}

// syncsOnce reports whether the sync interval is too long for the round. Each store is then synced
// once, from syncsBegin on.
func (w *workloadRound) syncsOnce() bool { return w.params.SyncInterval > w.syncsBegin() }

// syncsBegin returns the start of the round's last quarter.
func (w *workloadRound) syncsBegin() time.Duration { return w.duration * 3 / 4 }

// startSyncs schedules the periodic sync of every store, evenly spread. The streams come last, when
// they have the most data to write.
func (w *workloadRound) startSyncs(ctx context.Context) {
	w.syncs, w.fullStates = newSharedRecorder(1, w.duration), newSharedRecorder(1, w.duration)
	var stores []*natsfs.Store
	for _, g := range w.groups() {
		stores = append(stores, g.Log())
	}
	logs := len(stores)
	for _, s := range w.streams {
		stores = append(stores, s.store)
	}
	begin, span := time.Duration(0), w.params.SyncInterval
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
func (w *workloadRound) syncPeriodically(ctx context.Context, store *natsfs.Store, first time.Duration, isStream bool) error {
	timed := func(recorder *sharedRecorder, operation func() error) error {
		begin := time.Now()
		err := operation()
		if isStream && err == nil {
			recorder.record(0, time.Since(w.start), time.Since(begin))
		}
		return err
	}
	synced := store.State().LastSeq
	for n, wait := 0, first; sleep(ctx, wait) == nil; n, wait = n+1, w.params.SyncInterval {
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
