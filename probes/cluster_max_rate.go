package probes

import (
	"context"
	"math"
	"time"

	"storebench/internal/activity"
	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

const (
	// maxRateDuration limits the closed-loop phase, which otherwise takes a third of the duration.
	maxRateDuration = 20 * time.Second
	// maxRatePublishers is the number of concurrent publishers in that phase.
	maxRatePublishers = 64
	// saturatedCPUs is the CPU utilization from which the max rate is only a lower bound.
	saturatedCPUs = 0.85
)

// publishesWithFsync reports whether g has publishers whose acks wait for an fsync.
func (p *Cluster) publishesWithFsync(g workload.StreamGroup) bool {
	return g.Rate > 0 && p.Workload.Server.WaitsForFsync(g)
}

// publishersOfMaxRate divides maxRatePublishers among the groups whose acks wait for an fsync, in proportion to
// their rates.
func (p *Cluster) publishersOfMaxRate() (byGroup []int) {
	syncedRate := func(g workload.StreamGroup) float64 {
		if !p.publishesWithFsync(g) {
			return 0
		}
		return g.Rate
	}
	for _, g := range p.Workload.Streams {
		byGroup = append(byGroup, int(math.Ceil(maxRatePublishers*(syncedRate(g)/workload.Sum(p.Workload, syncedRate)))))
	}
	return byGroup
}

// measureMaxRate publishes as fast as acks, and erasing deletes, allow, to the groups whose acks wait for
// an fsync.
func (p *Cluster) measureMaxRate(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	w := rc.spec.Workload
	publishers := p.publishersOfMaxRate()
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	outcomes, err := runLoads(len(w.Streams), func(i int) (load.Outcome, error) {
		g := w.Streams[i]
		if publishers[i] == 0 {
			return load.Outcome{}, nil
		}
		config := load.Config{
			Workers: publishers[i], Pacer: load.Closed{Limit: int64(publishers[i]) * p.MaxRatePublishes},
			Duration: min(rc.env.Duration/3, maxRateDuration), Grace: grace,
			Counter: rc.env.Meter.Counter(activity.Messages, g.BatchSize()),
		}
		return load.Run(ctx, config, func(_ int, n int64) error {
			ack, err := rc.publisher.Publish(i, n)
			if err == nil && g.EraseRate > 0 {
				rc.publisher.Erase(i, n, ack)
			}
			return err
		})
	})
	stats := sampler.Stop()
	if err != nil {
		return nil, err
	}
	all := mergeOutcomes(outcomes)
	round := measure.NewRound(start, all.Elapsed, stats)
	round.Warnings = rc.publishWarnings(all)
	for i, out := range outcomes {
		if out.Response != nil {
			rate := measure.Value(metrics.PublishRate, float64(out.Done*w.Streams[i].BatchSize())/out.Elapsed.Seconds())
			cpuBound := stats.CPU != nil && stats.CPU.Busy >= saturatedCPUs
			// Publishers that reach their limit are idle until the last one is done.
			endedEarly := p.MaxRatePublishes > 0 && out.Done == int64(publishers[i])*p.MaxRatePublishes
			rate.AtLeast = cpuBound || endedEarly
			round.Add(rate.Of(w.Subject(i)))
		}
	}
	return measure.Rounds{round}, nil
}
