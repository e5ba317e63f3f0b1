package probes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/serverlog"
	"storebench/results/measure"
)

// RaftLag measures how far the server on the volume lags behind its Raft groups under load.
type RaftLag struct{ raftParams }

var _ = register(func() Probe {
	p := &RaftLag{defaultRaft()}
	p.Concurrency = maxInFlight
	return p
})

// Info implements Probe.
func (p *RaftLag) Info() Info {
	return p.info(Info{
		Name:    "raft-lag",
		Topic:   "Raft group",
		Summary: "Raft replica lag at a fixed message rate, in a 3-node cluster",
		Why:     "Uncommitted and unapplied Raft entries are held in memory. nats-server warns at 10,000 entries, and a leader steps down at 100,000. A lagging follower takes longer to take over.",
		Metrics: []Metric{
			{Name: "lag", Unit: measure.Count, Help: "entries that this server is behind in its slowest group (publishes in flight while it does not respond), p99 of the samples"},
			{Name: "uncommitted", Unit: measure.Count, Help: "entries in this server's log that have no quorum yet, p99 of the samples"},
			{Name: "unapplied", Unit: measure.Count, Help: "committed entries that this server has not applied, p99 of the samples"},
			{Name: "wal", Unit: measure.Bytes, Help: "size of the largest Raft log on this server"},
			{Name: "drain", Unit: measure.Seconds, Help: "time from the end of the load until the lag is zero; absent if over 10 s"},
			{Name: "pending_lines", Unit: measure.Count, Help: "server warnings about pending append entries"},
			{Name: "ack", Unit: measure.Seconds, Help: "publish ack latency, from the scheduled start"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
		},
		RaftzMetrics: []string{"lag", "uncommitted", "unapplied", "wal", "drain"},
		Overhead:     drainTimeout,
	})
}

const (
	lagInterval = 50 * time.Millisecond
	// drainTimeout limits the wait for the lag to reach zero after the load.
	drainTimeout = 10 * time.Second
	// maxInFlight limits the unacknowledged publishes. It allows a lag of 256 in each of four
	// stalled streams. Below 400, no volume could cause a lag over 100.
	maxInFlight = 1024
)

// Run implements Probe.
func (p *RaftLag) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	return p.withRaft(ctx, env, p.leader(), nil, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		sampler, start := env.StartSampler(rc.pids()...), time.Now().Add(env.Warmup)
		monitor := rc.startLagMonitor(ctx, start)
		out, err := rc.runLoad(ctx, rc.openLoop(), env.Warmup, env.Duration, nil)
		monitor.stop()
		stats := sampler.Stop()
		if err != nil {
			return nil, err
		}
		measured := rc.publishMetrics(ctx, "ack", start, stats, out)
		if errors.Is(monitor.err, natscluster.ErrNoRaftz) {
			measured[0].Warnings = append(measured[0].Warnings, "lag not measured: "+monitor.err.Error())
			return append(measured, rc.countPendingWarnings(start, out.Elapsed, stats)), nil
		}
		if len(monitor.samples)+len(monitor.unanswered) == 0 {
			return measured, errors.New("sample the Raft lag: no response during the round")
		}
		drained, ok := rc.awaitDrain(ctx)
		lags := monitor.measurements(start, out, stats)
		if ok {
			lags = append(lags, valueMetric("drain", measure.Seconds, start, out.Elapsed, stats, drained.Seconds()))
		} else {
			lags[0].Warnings = append(lags[0].Warnings, fmt.Sprintf("a Raft group still lagged %v after the load ended", drainTimeout))
		}
		return append(append(lags, rc.countPendingWarnings(start, out.Elapsed, stats)), measured...), nil
	})
}

// lagSample holds the maximum over all Raft groups, in entries; wal is in bytes.
type lagSample struct {
	lag, uncommitted, unapplied, wal float64
}

// lagMonitor samples the lag until it is stopped.
type lagMonitor struct {
	samples []lagSample
	// unanswered holds the in-flight publishes at ticks whose request failed, as a proxy for the
	// lag.
	unanswered []float64
	err        error // of the last failed request
	cancel     context.CancelFunc
	done       chan struct{}
}

// lagResult is what one call of sampleLag returned.
type lagResult struct {
	lagSample
	err error
}

// startLagMonitor samples the lag at every tick from start on. A request blocks while a group's
// lock is held. Each tick missed meanwhile counts with the greater of the eventual result and the
// publishes in flight at that tick.
func (rc *raftCluster) startLagMonitor(ctx context.Context, start time.Time) *lagMonitor {
	ctx, cancel := context.WithCancel(ctx)
	mon := &lagMonitor{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(mon.done)
		if sleep(ctx, time.Until(start)) != nil {
			return
		}
		tick := time.NewTicker(lagInterval)
		defer tick.Stop()
		for ctx.Err() == nil {
			result, missed := make(chan lagResult, 1), []float64(nil)
			go func() {
				s, err := rc.sampleLag(ctx)
				result <- lagResult{s, err}
			}()
			for answered := false; !answered; {
				select {
				case r := <-result:
					mon.add(ctx, r, missed, rc.maxStreamInFlight())
					answered = true
				case <-tick.C:
					missed = append(missed, rc.maxStreamInFlight())
				}
			}
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
		}
	}()
	return mon
}

// add records a result. missed holds the publishes in flight at each missed tick, and inFlight
// those at the end.
func (mon *lagMonitor) add(ctx context.Context, r lagResult, missed []float64, inFlight float64) {
	switch {
	case r.err == nil:
		mon.samples = append(mon.samples, r.lagSample)
		for _, lag := range missed {
			s := r.lagSample
			s.lag = max(s.lag, lag)
			mon.samples = append(mon.samples, s)
		}
	case ctx.Err() != nil: // the monitor was stopped
		mon.unanswered = append(mon.unanswered, missed...)
	default:
		mon.err = r.err
		mon.unanswered = append(append(mon.unanswered, missed...), inFlight)
	}
}

func (mon *lagMonitor) stop() { mon.cancel(); <-mon.done }

// maxStreamInFlight returns the most unacknowledged publishes of any stream.
func (rc *raftCluster) maxStreamInFlight() float64 {
	peak := int64(0)
	for i := range rc.inFlight {
		peak = max(peak, rc.inFlight[i].Load())
	}
	return float64(peak)
}

// sampleLag compares the streams' Raft groups on the volume with those on the witness. It reads the
// witness first, since the target should already have those entries, and again if the target was
// slow to answer.
func (rc *raftCluster) sampleLag(ctx context.Context) (lagSample, error) {
	others, err := rc.cluster.Node(witness).Raftz(ctx)
	if err != nil {
		return lagSample{}, err
	}
	begin := time.Now()
	ours, err := rc.cluster.Node(target).Raftz(ctx)
	if err == nil && time.Since(begin) > lagInterval {
		others, err = rc.cluster.Node(witness).Raftz(ctx)
	}
	if err != nil {
		return lagSample{}, err
	}
	var s lagSample
	for name, own := range ours {
		ahead := max(own.PIndex+own.Proposals, others[name].Committed)
		s.lag = max(s.lag, clampedSub(ahead, own.Applied))
		s.uncommitted = max(s.uncommitted, clampedSub(own.PIndex, own.Committed))
		s.unapplied = max(s.unapplied, clampedSub(max(own.Committed, others[name].Committed), own.Applied))
		s.wal = max(s.wal, float64(own.WAL.Bytes))
	}
	return s, nil
}

// clampedSub returns a-b, or 0 if b is larger. The counters are not read atomically.
func clampedSub(a, b uint64) float64 { return float64(a - min(a, b)) }

// measurements returns the p99 of each kind of lag, and the size of the largest Raft log.
func (mon *lagMonitor) measurements(start time.Time, o load.Outcome, stats measure.Context) []measure.Measurement {
	lags, wal := slices.Clone(mon.unanswered), 0.0
	var uncommitted, unapplied []float64
	for _, s := range mon.samples {
		lags, uncommitted, unapplied = append(lags, s.lag), append(uncommitted, s.uncommitted), append(unapplied, s.unapplied)
		wal = max(wal, s.wal)
	}
	all := []measure.Measurement{valueMetric("lag", measure.Count, start, o.Elapsed, stats, p99(lags))}
	if n := len(mon.unanswered); n > 0 {
		all[0].Warnings = append(all[0].Warnings, fmt.Sprintf("a server did not respond in %d of %d samples, so publishes in flight were used as its lag", n, len(lags)))
	}
	if len(mon.samples) == 0 {
		return all
	}
	return append(all,
		valueMetric("uncommitted", measure.Count, start, o.Elapsed, stats, p99(uncommitted)),
		valueMetric("unapplied", measure.Count, start, o.Elapsed, stats, p99(unapplied)),
		valueMetric("wal", measure.Bytes, start, o.Elapsed, stats, wal))
}

// p99 returns the 99th percentile by nearest rank, which is the maximum for fewer than 100 values.
func p99(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[(99*len(sorted)+99)/100-1]
}

// awaitDrain waits for the lag to reach zero and reports whether it did.
func (rc *raftCluster) awaitDrain(ctx context.Context) (time.Duration, bool) {
	begin := time.Now()
	for time.Since(begin) < drainTimeout && ctx.Err() == nil {
		if s, err := rc.sampleLag(ctx); err == nil && s.lag == 0 {
			return time.Since(begin), true
		}
		_ = sleep(ctx, lagInterval/5) // the loop checks ctx
	}
	return time.Since(begin), false
}

// countPendingWarnings counts the log lines about pending append entries since start.
func (rc *raftCluster) countPendingWarnings(start time.Time, elapsed time.Duration, stats measure.Context) measure.Measurement {
	n := 0.0
	for _, r := range rc.volumeLines(start) {
		if r.Kind == serverlog.AppendsPending {
			n++
		}
	}
	return valueMetric("pending_lines", measure.Count, start, elapsed, stats, n)
}
