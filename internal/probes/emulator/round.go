package emulator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
)

const (
	// MaxBacklog is the backlog that ends a round early, because clients time out after this long.
	MaxBacklog = 5 * time.Second
	// minBacklogWindow is the shortest time at the end of a round in which the backlog must drain.
	minBacklogWindow = 4 * time.Second
	// sampleInterval is the time between two samples of the backlog.
	sampleInterval = 50 * time.Millisecond
)

// workloadRound is a running round of the workload probe.
type workloadRound struct {
	*Emulator
	fraction  float64       // of the workload that runs; see Config.Fraction
	duration  time.Duration // including the warm-up
	fsyncs    *FsyncTimer
	backlogs  map[*emulatedGroup]backlogSamples
	suspicion suspicion

	syncLatency   *sharedRecorder // of the streams' periodic syncs
	syncFsyncs    atomic.Int64    // periodic syncs, of streams and Raft logs, that had new data to write
	busiestSynced atomic.Bool     // the busiest stream has had its periodic sync
}

// StartSampler starts sampling the system. The function that it returns stops, and returns the statistics.
type StartSampler func() (stop func() measure.SystemStats)

// RunRound runs the load for a duration, or until watchBacklog ends it, and returns the measurements. It returns
// them with an error too, unless ctx is done. device is the volume's name in /proc/diskstats, if known. The load goes on
// after the round.
func (e *Emulator) RunRound(
	ctx context.Context, duration time.Duration, device string, fsyncs *FsyncTimer, startSampler StartSampler,
) (measure.Rounds, error) {
	// The load outlasts ctx, so that the messages which are due can still be stored.
	loadCtx := context.WithoutCancel(ctx)
	roundCtx, cancel := context.WithCancel(loadCtx)
	defer cancel()
	w := &workloadRound{Emulator: e, fraction: e.config.Fraction, duration: duration, fsyncs: fsyncs}
	stopSampler := startSampler()
	meter := startDemandMeter(w, device)

	w.scheduleCacheMissBurst()
	w.StartLoad(loadCtx)
	w.startTimers(roundCtx)
	stopFsyncs := fsyncs.start(roundCtx, duration+blocking.SyncGrace)
	go func() { w.failOn(w.writeBackAll(roundCtx)) }()
	err := w.watchBacklog(ctx, meter)

	end := time.Now()
	meter.sample(end)
	stats := stopSampler()
	stats.Cache = w.cache
	fsyncLatency, fsyncErr := stopFsyncs()
	// Volumes on an overloaded backend fall behind together. Each keeps what it has measured until the first gave up.
	stoppedByPeer := errors.Is(err, blocking.ErrPeerStopped) && len(w.backlogs) > 0
	if stoppedByPeer {
		err = nil
	} else if ctx.Err() != nil {
		return nil, err
	}

	round := measure.NewRound(w.start, end.Sub(w.start), stats, w.utilizations()...)
	for _, g := range w.activeGroups() {
		round.Add(w.groupMeasurements(g, end)...)
	}
	if syncs := w.syncLatency.distribution(); syncs.Count() > 0 {
		round.Add(measure.Latency(metrics.PeriodicSync, syncs))
	}
	round.Add(fsyncLatency)
	round.Add(meter.measurements()...)
	return measure.Rounds{round}, cmp.Or(err, w.Err(), fsyncErr) // an awaited operation may have failed
}

// watchBacklog samples the backlog and the demand until the round ends. The round ends when its duration is
// over and the busiest stream has been synced, or when a backlog reaches MaxBacklog, which is a result and
// not an error. With Config.EndsOnSuspicion, a likely failure ends it too. It returns blocking.ErrAborted if the sync is still not done after blocking.SyncGrace.
func (w *workloadRound) watchBacklog(ctx context.Context, meter *demandMeter) error {
	w.backlogs = map[*emulatedGroup]backlogSamples{}
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.failure.Done():
			return w.Err()
		case <-tick.C:
		}
		now := time.Now()
		elapsed := now.Sub(w.start)
		overloaded := w.sampleBacklogs(now)
		meter.sampleIfDue(now)
		switch {
		case overloaded, w.config.EndsOnSuspicion && w.suspicion.holds(meter.lastSample()):
			return nil
		case elapsed >= w.duration && w.busiestSynced.Load():
			return nil
		case elapsed >= w.duration+blocking.SyncGrace:
			return blocking.ErrAborted
		}
	}
}

// sampleBacklogs records the backlog of each active group, and reports whether any has reached MaxBacklog.
func (w *workloadRound) sampleBacklogs(now time.Time) (overloaded bool) {
	samplesDue := int(now.Sub(w.start) / sampleInterval)
	for _, g := range w.activeGroups() {
		backlog := g.backlog(now)
		w.suspicion.observe(now.Sub(g.oldestUnstored()))
		// A ticker drops ticks while its receiver is late, so more than one sample may be due.
		for len(w.backlogs[g]) < samplesDue {
			w.backlogs[g] = append(w.backlogs[g], backlog.Seconds())
		}
		if backlog >= MaxBacklog {
			// The backlog that ends the round must be the last sample, even if none was due.
			w.backlogs[g] = append(w.backlogs[g], backlog.Seconds())
			overloaded = true
		}
	}
	return overloaded
}

// utilizations returns, for each group that waits for one fsync at a time, the fraction of the time so far in
// which its busiest stream was busy.
func (w *workloadRound) utilizations() []measure.Measurement {
	var measured []measure.Measurement
	for _, g := range w.groups {
		syncsSerially := w.workload.Server.SerialFsyncs(g.StreamGroup) != 0
		if !syncsSerially {
			continue
		}
		var busy time.Duration
		for _, s := range g.streams {
			busy = max(busy, s.busy.elapsed())
		}
		utilization := busy.Seconds() / time.Since(w.start).Seconds()
		measured = append(measured, measure.Value(metrics.StreamUtilization, utilization).Of(g.label))
	}
	return measured
}

// groupMeasurements returns the backlog of g and the latencies of its messages and gets, in a round that
// ended at end.
func (w *workloadRound) groupMeasurements(g *emulatedGroup, end time.Time) []measure.Measurement {
	backlog := measure.Value(metrics.Backlog, w.backlogs[g].final()).Of(g.label)
	backlog.Series = peakSeries(w.backlogs[g], sampleInterval)
	measured := []measure.Measurement{backlog}
	if g.Rate > 0 {
		writes := w.awaitLatencies(g.storeLatency, g.Rate, g.oldestUnstored, end)
		measured = append(measured, measure.Latency(metrics.BlockWrite, writes).Of(g.label))
	}
	if g.GetRate > 0 {
		gets := w.awaitLatencies(g.random.getLatency, g.ServerGetRate(), g.oldestUnanswered, end)
		measured = append(measured, measure.Latency(metrics.Get, gets).Of(g.label))
	}
	return measured
}

// awaitLatencies waits for the operations that were due before end, and returns the latencies in recorder.
// The operations are the messages or the gets of a group: rate is their number per second, and oldestDue
// returns the due time of the oldest unfinished one.
//
// It gives up once an operation has waited for MaxBacklog. That operation then counts as censored, and the
// operations behind it as unsent.
func (w *workloadRound) awaitLatencies(
	recorder *sharedRecorder, rate float64, oldestDue func() time.Time, end time.Time,
) *measure.Distribution {
	due := oldestDue()
	for due.Before(end) && time.Since(due) < MaxBacklog && w.Err() == nil {
		time.Sleep(time.Millisecond)
		due = oldestDue()
	}
	latencies := recorder.distribution()
	if time.Since(due) >= MaxBacklog {
		const censored = 1
		latencies.Censor(time.Since(w.start).Seconds(), time.Since(due).Seconds(), censored)
		scheduled := int64(rate * end.Sub(w.start).Seconds())
		latencies.Unsent = max(0, scheduled-latencies.Count()-censored)
	}
	return latencies
}

// backlogSamples are the backlog of a group in seconds, one per sampleInterval.
type backlogSamples []float64

// final returns the lasting backlog in seconds, which is the lowest sample towards the end of the round. The
// backlog of a single stall drains, and so does not count. A backlog that ended the round counts in full.
func (b backlogSamples) final() float64 {
	if len(b) == 0 {
		return 0
	}
	if last := b[len(b)-1]; last >= MaxBacklog.Seconds() {
		return last
	}
	// The window is the last quarter of the round. In a short round it grows to minBacklogWindow, but not
	// beyond the last half.
	minWindow := min(int(minBacklogWindow/sampleInterval), len(b)/2)
	window := max(len(b)/4, minWindow, 1)
	return slices.Min(b[len(b)-window:])
}

// peakSeries reduces samples, taken once per interval, to a series of about measure.MaxSeriesLen values. Each value
// is the highest of the samples that it replaces.
func peakSeries(samples []float64, interval time.Duration) *measure.Series {
	samplesPerValue := max(1, len(samples)/measure.MaxSeriesLen)
	series := &measure.Series{Interval: float64(samplesPerValue) * interval.Seconds(), Values: []float64{}}
	for chunk := range slices.Chunk(samples, samplesPerValue) {
		series.Values = append(series.Values, slices.Max(chunk))
	}
	return series
}
