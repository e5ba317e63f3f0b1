package probes

import (
	"cmp"
	"context"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// Catchup wipes the store of the server on the volume, and lets it rejoin its groups while the others serve
// clients. It measures the time until that server has written the streams to the volume, and the memory that each
// server needs.
//
// It runs the workload's replicated streams; see workload.Workload.CatchupLoad. Each consumer pulls its whole stream
// from the start. The servers inherit GOMEMLIMIT and GOGC.
//
// The server on the volume is the target. The witness, which stores on tmpfs, leads the streams. A round has
// these phases:
//
//	streams  | fill half | fill the rest | snapshot | baseline load | load during the catch-up |           |
//	target   | running   | killed and wiped                         | rejoins and catches up   | last sync |
type Catchup struct {
	Workload workload.Workload
	// DefaultStored is the size of all streams that grow without limit.
	DefaultStored units.Size
	// MaxStored limits the size of all streams together; 0 means no limit. Fit may set it.
	MaxStored units.Size
	// StartupTimeout limits the formation of the cluster; 0 means defaultStartupTimeout.
	StartupTimeout time.Duration

	// Fit sets the following two fields.

	// CPUs is the number of CPUs that the load is meant for; 0 means assumedCPUs.
	CPUs float64
	// LimitedBy is the resource that is too small for the whole catch-up, or "".
	LimitedBy measure.Resource
}

const (
	// minCatchupTimeout is the timeout of a catch-up, unless the streams take longer to fill.
	minCatchupTimeout = 2 * time.Minute
	// baselineTime is how long the load runs before the server rejoins.
	baselineTime = 3500 * time.Millisecond
	// pullBatch is the number of messages in a consumer's pull request.
	pullBatch = 100
)

// minFillRate is the slowest accepted prefill, in bytes/s. A cluster on two busy CPUs stores about
// 40 MB/s.
const minFillRate = 5 << 20

// fillTimeout returns the time allowed to fill the streams of w.
func fillTimeout(w workload.Workload) time.Duration {
	return requestTimeout + units.FromSeconds(float64(w.Stored()/minFillRate))
}

// catchupTimeout returns the time allowed to copy the streams of w.
func catchupTimeout(w workload.Workload) time.Duration { return max(minCatchupTimeout, fillTimeout(w)) }

// spec returns the cluster to run. The max_bytes of each stream is too high for it to discard a message.
func (p *Catchup) spec() clusterSpec {
	w := p.load()
	loadTime := catchupTimeout(w) + requestTimeout
	for i := range w.Streams {
		g := &w.Streams[i]
		// The limit covers the prefill, an eighth more as a margin, and all publishes until the timeout.
		const maxPublishedBytes = 1 << 40
		publishedBytes := min(g.ByteRate()*loadTime.Seconds(), maxPublishedBytes)
		groupBytes := g.Stored + g.Stored/8 + units.Size(publishedBytes)
		// Each of the two fills and the two loads rounds a stream up to whole messages.
		rounding := 4 * units.Size(g.RecordSize())
		g.Config.MaxBytes = groupBytes/units.Size(g.Count) + rounding
	}
	return clusterSpec{Workload: w, startupTimeout: cmp.Or(p.StartupTimeout, defaultStartupTimeout)}
}

// Info implements Probe.
func (p *Catchup) Info() Info {
	spec := p.spec()
	fillTime := 2 * fillTimeout(spec.Workload) // each half of the fill has its own timeout
	setupTime := fillTime + jsload.CreateTimeout(spec.ConsumerCount())
	return spec.info(Info{
		Metrics: []metrics.Metric{
			metrics.CatchupTime, metrics.CatchupMemory, metrics.CatchupMissing, metrics.CatchupErrors,
			metrics.CatchupPublishAck, metrics.CatchupSpeed,
		},
		Footprint:    spec.fullFootprint(),
		Load:         &spec.Workload,
		LimitedBy:    p.LimitedBy,
		ServerMemory: testcluster.Size * (int64(spec.Stored()) + fitServerMemory),
		Overhead:     setupTime + catchupTimeout(spec.Workload) + 2*requestTimeout + grace,
	})
}

// Run implements Probe. It takes as long as the catch-up does, whatever env.Duration is.
func (p *Catchup) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	enableProfiling := func(o *testcluster.Options) { o.Profiled = true }
	return p.spec().withRunningCluster(ctx, env, witnessServer, enableProfiling, p.measure)
}

// measure runs the catch-up on a cluster that the witness leads, while it monitors the servers' memory.
func (p *Catchup) measure(ctx context.Context, rc *raftCluster) (measure.Rounds, error) {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	c := newCatchupRound(rc)
	c.monitor = startMemoryMonitor(ctx, rc.cluster, rc.env.FreeMemory, abort)
	err := c.run(ctx)
	c.monitor.stop()
	if c.round == nil { // the round failed before the target rejoined
		return nil, err
	}
	c.monitor.addMeasurements(c.round)
	// A benchmark does not call Fit, whose caveat would say this.
	if reduction := p.describeReduction(); reduction != "" && p.LimitedBy == "" {
		c.round.Warnings = append(c.round.Warnings, reduction)
	}
	return measure.Rounds{*c.round}, err
}
