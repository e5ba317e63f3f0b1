package probes

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Cluster runs a workload on a real cluster of three servers, with consumers that read and ack. The
// leader of all streams stores on the volume.
type Cluster struct {
	Workload workload.Workload
	// MaxStored lowers max_bytes, so that all streams together keep this much, and each at least 1 MiB.
	MaxStored units.Size
	// Maintenance forces a WriteFullState and a meta snapshot every second.
	Maintenance bool
	// StartupTimeout limits the formation of the cluster; 0 is defaultStartupTimeout.
	StartupTimeout time.Duration

	// The following bound the space of the servers, and Fit sets them. Both are 0 for no bound.

	// Duration is that of a round with its warm-up.
	Duration time.Duration
	// MaxRatePublishes is the most publishes of each publisher that measures the max rate.
	MaxRatePublishes int64
}

// Info implements Probe.
func (p *Cluster) Info() Info {
	w := p.Workload
	measured := []metrics.Metric{
		metrics.PublishAck, metrics.ClientDelay, metrics.FailedPublishes, metrics.LeadersLost,
		metrics.ReplicaLag, metrics.PendingEntries, metrics.ReadloopPause,
	}
	if w.ConsumerCount() > 0 {
		measured = append(measured, metrics.DeliveryRate)
	}
	if p.Workload.WaitsForFsync() {
		measured = append(measured, metrics.PublishRate)
	}
	if p.Maintenance {
		measured = append(measured, metrics.MetaSnapshot, metrics.ServerFullState)
	}
	spec := p.spec()
	footprint := p.serverFootprint()
	return spec.info(Info{
		Footprint:    footprint,
		ServerMemory: testcluster.Size * (idleServerMemory + footprint.Bytes), // a server caches its new blocks
		Metrics:      measured, Load: &spec.Workload, NeedsCanary: !p.Workload.WaitsForFsync(),
		Overhead: jsload.CreateTimeout(w.ConsumerCount()) + maxRateDuration + grace,
	})
}

// spec returns the cluster to run, with the settings that three servers accept and its streams limited
// to MaxStored.
func (p *Cluster) spec() clusterSpec {
	w := p.Workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.GetRate = 0 // only the workload probe sends gets
		if g.Replicated() {
			g.Replicas = testcluster.Size
		}
		for j := range g.Consumers {
			// If acks remove messages, consumers need as many replicas as their stream.
			if c := &g.Consumers[j].Config; c.Replicas > 1 || g.Config.RemovesOnAck() {
				c.Replicas = 0
			}
		}
		twoBatches := 2 * g.Size * units.Size(g.BatchSize())
		limit := max(p.MaxStored/units.Size(w.StreamCount()), 1<<20, twoBatches)
		g.Config.MaxBytes = min(limit, cmp.Or(g.Config.MaxBytes, limit))
	}
	return clusterSpec{w, cmp.Or(p.StartupTimeout, defaultStartupTimeout)}
}

// Run implements Probe.
func (p *Cluster) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	return p.withCluster(ctx, env, p.measure)
}

// withCluster starts the probe's cluster and calls fn. It leaves out, with a warning, the settings
// that an external nats-server lacks.
func (p *Cluster) withCluster(ctx context.Context, env *Env, fn clusterFunc) (measure.Rounds, error) {
	spec := p.spec()
	warnings := spec.dropUnsupported(env.Raft.Version)
	configure := func(o *testcluster.Options) {
		// Every store syncs once within the round, even if its last sync took a while.
		o.SyncInterval = min(spec.Server.SyncInterval.Period(), max(env.Duration*9/10, time.Second))
		o.SlowLogThreshold = embeddedMinLoggedPause
	}
	rounds, err := spec.withRaft(ctx, env, target, configure, fn)
	if len(rounds) > 0 {
		last := &rounds[len(rounds)-1]
		last.Warnings = append(last.Warnings, warnings...)
		addUnansweredPublish(last)
	}
	return rounds, err
}

// addUnansweredPublish adds an unfinished ack to a round in which the setup timed out: a cluster that
// cannot elect its leaders acknowledges nothing.
func addUnansweredPublish(r *measure.Round) {
	if setupTimedOut(*r) {
		r.Add(measure.Latency(metrics.PublishAck, r.Measurements[0].Latency))
		const warning = "the cluster did not elect its leaders in time, so nothing could be published"
		r.Warnings = slices.Insert(r.Warnings, 0, warning)
	}
}

// measure runs the open loop and then, with sync always, the closed loop.
func (p *Cluster) measure(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	rounds, err := p.measureOpenLoop(ctx, rc)
	if err != nil || !p.Workload.WaitsForFsync() {
		return rounds, err
	}
	maxRate, err := p.measureMaxRate(ctx, rc)
	return append(rounds, maxRate...), err
}

// measureOpenLoop publishes at the workload's rates while it monitors the server on the volume.
func (p *Cluster) measureOpenLoop(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	var (
		w          = rc.spec.Workload
		publishers sync.WaitGroup
		outcomes   []load.Outcome
		loadErr    error
	)
	publishers.Go(func() {
		outcomes, loadErr = runLoads(len(w.Streams), func(i int) (load.Outcome, error) {
			g := w.Streams[i]
			if g.Rate == 0 {
				return load.Outcome{}, nil
			}
			return load.Run(ctx, rc.openLoop(i, rc.env.Warmup, rc.env.Duration), func(_ int, n int64) error {
				ack, err := rc.publisher.Publish(i, n)
				if err == nil && g.EraseRate > 0 {
					go rc.publisher.Erase(i, n, ack) // not part of the ack latency
				}
				return err
			})
		})
	})
	_ = sleep(ctx, rc.env.Warmup) // the load reports cancellation
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	deliveredBefore := rc.consumers.Delivered.Load()
	monitor := rc.startMonitor(ctx, p.Maintenance)
	publishers.Wait()
	delivered := float64(rc.consumers.Delivered.Load()-deliveredBefore) / time.Since(start).Seconds()
	stats := sampler.Stop()
	monitorErr := monitor.stop()
	if loadErr != nil {
		return nil, loadErr
	}

	all := mergeOutcomes(outcomes)
	round := measure.NewRound(start, all.Elapsed, stats, measure.Latency(metrics.ClientDelay, all.SchedDelay),
		measure.Value(metrics.FailedPublishes, float64(all.Response.Lost())))
	round.Warnings = rc.publishWarnings(all)
	for i, out := range outcomes {
		if out.Response != nil && out.Response.Count()+out.Response.Lost() > 0 { // a quiet group may have had no turn
			round.Add(measure.Latency(metrics.PublishAck, out.Response).Of(w.Subject(i)))
		}
	}
	if w.ConsumerCount() > 0 {
		round.Add(measure.Value(metrics.DeliveryRate, delivered))
	}
	round.Add(monitor.measurements(all.Elapsed)...)
	round.Add(rc.leaderLosses(ctx, metrics.LeadersLost)...)
	return measure.Rounds{round}, monitorErr
}
