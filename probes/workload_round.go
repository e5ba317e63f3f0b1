package probes

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"storebench/internal/metrics"
	"storebench/results/measure"
)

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

// peakSeries returns samples as a series of about maxSeriesLen values, each the highest of its interval.
func peakSeries(samples []float64, interval time.Duration) *measure.Series {
	width := max(1, len(samples)/maxSeriesLen)
	series := &measure.Series{Interval: float64(width) * interval.Seconds(), Values: []float64{}}
	for part := range slices.Chunk(samples, width) {
		series.Values = append(series.Values, slices.Max(part))
	}
	return series
}
