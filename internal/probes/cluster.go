package probes

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/blocking"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// RealCluster runs a workload on a real cluster of three servers, with consumers that read and ack. The
// leader of all streams stores on the volume.
type RealCluster struct {
	Workload workload.Workload
	// MaxStored lowers max_bytes, so that all streams together keep this much. Each keeps at least 1 MiB.
	MaxStored units.Size
	// Maintenance forces and times two periodic tasks of a server every second: WriteFullState and a snapshot
	// of the meta group. A server would otherwise run them only every minute or two.
	Maintenance bool
	// StartupTimeout limits the formation of the cluster; 0 means defaultStartupTimeout.
	StartupTimeout time.Duration

	// Fit sets the following two fields, which limit the space that the servers need. 0 means no limit.

	// Duration is the length of a round with its warm-up.
	Duration time.Duration
	// MaxRatePublishes limits the publishes of each publisher that measures the max rate.
	MaxRatePublishes int64
}

// Info implements Probe.
func (p *RealCluster) Info() Info {
	w := p.Workload
	measured := []metrics.Metric{
		metrics.PublishAck, metrics.ClientDelay, metrics.FailedPublishes, metrics.LeadersLost,
		metrics.ReplicaLag, metrics.PendingEntries, metrics.ReadloopPause,
	}
	if w.ConsumerCount() > 0 {
		measured = append(measured, metrics.DeliveryRate)
	}
	if w.WaitsForFsync() {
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
		Metrics:      measured,
		Load:         &spec.Workload,
		NeedsCanary:  !w.WaitsForFsync(),
		Overhead:     jsload.CreateTimeout(w.ConsumerCount()) + maxRateDuration + grace,
	})
}

// spec returns the cluster to run. It adapts the workload's replicas to three servers, and limits its streams
// to MaxStored.
func (p *RealCluster) spec() clusterSpec {
	w := p.Workload.Clone()
	perStream := p.MaxStored / units.Size(max(1, w.StreamCount()))
	for i := range w.Streams {
		g := &w.Streams[i]
		g.GetRate = 0 // only the workload probe sends gets
		if g.Replicated() {
			g.Replicas = testcluster.Size
		}
		for j := range g.Consumers {
			// If acks remove messages, consumers need as many replicas as their stream.
			config := &g.Consumers[j].Config
			if config.Replicas > 1 || g.Config.RemovesOnAck() {
				config.Replicas = 0 // inherit the stream's
			}
		}
		g.Config.MaxBytes = maxStreamBytes(*g, perStream)
	}
	return clusterSpec{Workload: w, startupTimeout: cmp.Or(p.StartupTimeout, defaultStartupTimeout)}
}

// maxStreamBytes returns the max_bytes of a stream of g: its share of MaxStored, or its own limit if that
// is lower.
func maxStreamBytes(g workload.StreamGroup, fraction units.Size) units.Size {
	const minBytes = 1 << 20
	twoBatches := 2 * g.Size * units.Size(g.BatchSize())
	limit := max(fraction, minBytes, twoBatches)
	if g.Config.MaxBytes == 0 { // unlimited
		return limit
	}
	return min(limit, g.Config.MaxBytes)
}

// Run implements Probe.
func (p *RealCluster) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	return p.withCluster(ctx, env, p.measure)
}

// withCluster starts the probe's cluster, moves the leaders to the server on the volume, and calls fn. The
// sync interval is shortened to fit the round, and settings that an external nats-server lacks are left out
// with a warning. If the setup times out, the last round gets an unfinished ack.
func (p *RealCluster) withCluster(ctx context.Context, env *Env, fn clusterFunc) (measure.Rounds, error) {
	spec := p.spec()
	warnings := spec.dropUnsupported(env.Raft.Version)
	configure := func(o *testcluster.Options) {
		// Every store syncs once within the round, even if its last sync took a while.
		withinRound := max(env.Duration*9/10, time.Second)
		o.SyncInterval = min(spec.Server.SyncInterval.Period(), withinRound)
		o.SlowLogThreshold = embeddedMinLoggedPause
	}
	rounds, err := spec.withRunningCluster(ctx, env, targetServer, configure, fn)
	if len(rounds) > 0 {
		last := &rounds[len(rounds)-1]
		last.Warnings = append(last.Warnings, warnings...)
		if setupTimedOut(*last) {
			addSetupTimeAsAck(last)
		}
	}
	return rounds, err
}

// addSetupTimeAsAck records the time of a setup that timed out as an unfinished ack. Nothing was published, but
// a cluster that cannot elect its leaders would have made a publish wait at least as long.
func addSetupTimeAsAck(r *measure.Round) {
	unfinishedSetup := r.Measurements[0].Latency
	r.Add(measure.Latency(metrics.PublishAck, unfinishedSetup))
	const warning = "the cluster did not elect its leaders in time, so nothing could be published"
	r.Warnings = slices.Insert(r.Warnings, 0, warning)
}

// measure runs the open loop. If acks wait for an fsync, it then measures the max rate in a closed loop.
func (p *RealCluster) measure(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	rounds, err := p.measureOpenLoop(ctx, rc)
	if err != nil || !p.Workload.WaitsForFsync() {
		return rounds, err
	}
	maxRate, err := p.measureMaxRate(ctx, rc)
	return append(rounds, maxRate...), err
}

// measureOpenLoop publishes at the workload's rates while it monitors the server on the volume.
func (p *RealCluster) measureOpenLoop(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	var (
		publishers sync.WaitGroup
		outcomes   []load.Tally
		loadErr    error
	)
	rc.env.awaitPeers(ctx)
	publishers.Go(func() {
		outcomes, loadErr = runLoads(len(rc.spec.Streams), func(group int) (load.Tally, error) {
			return rc.publishAtRate(ctx, group)
		})
	})
	_ = blocking.Sleep(ctx, rc.env.Warmup) // the load reports cancellation

	sampler := rc.env.StartSampler(rc.pids()...)
	start := time.Now()
	deliveredBefore := rc.consumers.Delivered.Load()
	monitor := rc.startTargetMonitor(ctx, p.Maintenance)
	publishers.Wait()
	delivered := rc.consumers.Delivered.Load() - deliveredBefore
	deliveryRate := float64(delivered) / time.Since(start).Seconds()
	stats := sampler.Stop()
	monitorErr := monitor.stop()
	if loadErr != nil {
		return nil, loadErr
	}

	total := mergeOutcomes(outcomes)
	round := measure.NewRound(start, total.Elapsed, stats,
		measure.Latency(metrics.ClientDelay, total.SchedDelay),
		measure.Value(metrics.FailedPublishes, float64(total.Response.Lost())))
	round.Warnings = rc.publishWarnings(total)
	round.Add(ackLatencies(rc.spec.Workload, outcomes)...)
	if rc.spec.ConsumerCount() > 0 {
		round.Add(measure.Value(metrics.DeliveryRate, deliveryRate))
	}
	round.Add(monitor.measurements(total.Elapsed)...)
	round.Add(rc.leaderLosses(ctx)...)
	return measure.Rounds{round}, monitorErr
}

// publishAtRate publishes to a group at its rate, for the round with its warm-up. For a group without a rate,
// it returns an empty outcome.
func (rc *raftCluster) publishAtRate(ctx context.Context, group int) (load.Tally, error) {
	if rc.spec.Streams[group].Rate == 0 {
		return load.Tally{}, nil
	}
	return load.RunRequests(ctx, rc.openLoop(group, rc.env.Warmup, rc.env.Duration), func(n int64, _ time.Time) error {
		_, err := rc.publisher.Send(group, n)
		return err
	})
}

// ackLatencies returns the ack latency of each group of w that published; outcomes is indexed by group. A
// group with a low rate may have had no publish due in the round.
func ackLatencies(w workload.Workload, outcomes []load.Tally) []measure.Measurement {
	var acks []measure.Measurement
	for group, out := range outcomes {
		published := out.Response != nil && out.Response.Count()+out.Response.Lost() > 0
		if published {
			acks = append(acks, measure.Latency(metrics.PublishAck, out.Response).Of(w.Scope(group)))
		}
	}
	return acks
}
