package probes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// Cluster runs a workload on a real cluster of three servers, with consumers that read and ack.
type Cluster struct {
	workloadParams
	StartupTimeout      time.Duration `param:"startup-timeout" min:"1s" max:"5m" help:"cluster startup timeout"`
	MaxStored           measure.Size  `param:"max-stored" min:"1048576" help:"bytes kept in all streams together, at least 1 MiB each; lowers stream-max-bytes"`
	MaintenanceInterval time.Duration `param:"maintenance-interval" help:"time between forced WriteFullState calls and meta snapshots; 0s: none"`
}

var _ = register(func() Probe { return defaultCluster() })

func defaultCluster() *Cluster {
	return &Cluster{
		workloadParams: defaultWorkload(), StartupTimeout: defaultStartupTimeout,
		MaxStored: 32 << 20, MaintenanceInterval: time.Second,
	}
}

const (
	// maxRateDuration limits the closed-loop phase, which otherwise takes a third of the duration.
	maxRateDuration = 20 * time.Second
	// maxRatePublishers is the number of concurrent publishers in that phase.
	maxRatePublishers = 64
	// saturatedCPUs is the CPU utilization from which max_rate is only a lower bound.
	saturatedCPUs = 0.85
	// minMaxAge is the lowest max_age that nats-server accepts.
	minMaxAge = 100 * time.Millisecond
)

// Info implements Probe.
func (p *Cluster) Info() Info {
	noMaintenance := p.MaintenanceInterval == 0
	return p.spec().info(Info{
		Name:    "cluster",
		Topic:   "Raft group",
		Summary: "the workload on three real servers, with consumers that read and ack",
		Why:     "A publish is acknowledged once a majority has it in the Raft log. A server holds locks while it writes, syncs and takes snapshots, so a slow volume under the leader stalls acks, then readloops, and finally causes a leader election.",
		Metrics: []Metric{
			{Name: "ack", ID: measure.PublishAck, Title: "publish ack", Unit: measure.Seconds, Help: "ack latency of a publish or an atomic batch, from the scheduled start"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "failed", ID: "failed_publishes", Title: "failed publishes", Unit: measure.Count, Help: "publishes that were rejected, timed out or could not be sent in time", Kind: measure.Event},
			{Name: "delivered", Unit: measure.PerSecond, Help: "total delivery rate to consumers", Absent: p.Consumers == 0},
			{Name: "max_rate", ID: measure.PublishRate, Title: "max publish rate", Unit: measure.PerSecond, Help: "msg/s of publishers that each wait for their ack; only with sync=always", Absent: !p.syncAlways()},
			{Name: "lag", ID: "replica_lag", Title: "replica lag in entries", Unit: measure.Count, Help: "max entries that the server on the volume is behind in one Raft group, including publishes that wait for it"},
			{Name: "pending", ID: "pending_entries", Title: "pending append entries", Unit: measure.Count, Help: "max append entries of one Raft group that the server on the volume has not committed or applied"},
			{Name: "readloop", ID: "readloop_pause", Title: "readloop pause", Scalar: true, Unit: measure.Seconds, Help: "max readloop pause logged by a server on the volume; the embedded server logs from 100 ms (0 if none), an external one from 2 s (absent if none)"},
			{Name: "meta_snapshot", ID: "meta_snapshot", Title: "meta snapshot", Unit: measure.Seconds, Help: "meta snapshot latency; embedded server only", Absent: noMaintenance},
			{Name: "full_state", Unit: measure.Seconds, Help: "WriteFullState latency; embedded server only", Absent: noMaintenance},
		},
		InvalidReason: p.invalidReason(),
		NeedsCanary:   !p.syncAlways(),
		LogMetrics:    []string{"readloop"},
		RaftzMetrics:  []string{"lag", "pending"},
		Overhead:      jsload.CreateTimeout(p.Consumers) + maxRateDuration + grace,
	})
}

// adjust limits the settings to what a cluster of three servers accepts.
func (p *Cluster) adjust() {
	if p.replicated() {
		p.Replicas = natscluster.Size
	}
	if p.ConsumerReplicas > 1 || p.Retention != "limits" { // other policies need the stream's replicas
		p.ConsumerReplicas = 0
	}
	if p.MaxAge > 0 {
		p.MaxAge = max(p.MaxAge, minMaxAge)
	}
}

// spec returns the cluster to run, with its streams limited to MaxStored.
func (p *Cluster) spec() clusterSpec {
	adjusted := *p
	adjusted.adjust()
	spec := clusterSpec{workloadParams: adjusted.workloadParams, startupTimeout: p.StartupTimeout}
	twoBatches := 2 * p.MessageSize * measure.Size(spec.clients().BatchSize())
	limit := max(p.MaxStored/measure.Size(p.Streams), 1<<20, twoBatches)
	if spec.MaxBytes == 0 || spec.MaxBytes > limit {
		spec.MaxBytes = limit
	}
	return spec
}

// The load per CPU that leaves three servers and their clients about half of that CPU. The
// default workload, reduced for 2 CPUs, used 0.9 of them (one run).
const (
	// clusterMessagesPerCPU counts publishes and deliveries per second, and clusterBytesPerCPU their
	// payload.
	clusterMessagesPerCPU  = 500
	clusterBytesPerCPU     = 2 << 20
	clusterConsumersPerCPU = 4
	clusterStreamsPerCPU   = 4
	maxClusterStreams      = 8
	// With sync=always, a message needs about 40% more CPU. Streams fsync in parallel, so max_rate
	// depends on their number.
	syncAlwaysMessagesPerCPU = 350
	syncAlwaysStreamsPerCPU  = 16
	maxSyncAlwaysStreams     = 64
	// assumedCPUs applies if Limits.CPUs is unknown.
	assumedCPUs = 2
)

// fit lowers the load until the servers measure the volume rather than the CPUs. That is expected,
// so it returns a note only if max_rate is affected.
func (p *Cluster) fit(limits Limits) string {
	cpus := limits.CPUs
	if cpus == 0 {
		cpus = assumedCPUs
	}
	perCPU := func(n float64) int { return int(math.Ceil(n * cpus)) }
	requested := p.workloadParams

	messagesPerCPU, maxStreams := float64(clusterMessagesPerCPU), min(perCPU(clusterStreamsPerCPU), maxClusterStreams)
	if p.syncAlways() {
		messagesPerCPU, maxStreams = syncAlwaysMessagesPerCPU, min(perCPU(syncAlwaysStreamsPerCPU), maxSyncAlwaysStreams)
	}
	p.Streams = min(p.Streams, maxStreams)
	for {
		p.Consumers = min(p.Consumers, max(perCPU(clusterConsumersPerCPU), p.Streams))
		if p.Streams == 1 || p.hasSpace(limits) {
			break
		}
		p.Streams--
	}

	fanout := min(max(p.Fanout, 1), math.Ceil(float64(p.Consumers)/float64(p.Streams)))
	messages := cpus * min(messagesPerCPU, clusterBytesPerCPU/float64(p.MessageSize))
	p.Rate = min(p.Rate, math.Ceil(messages/(1+fanout)))
	if p.syncAlways() { // a stream must not need more fsyncs than in the workload
		p.Rate = min(p.Rate, max(0.1, requested.Rate*float64(p.Streams)/float64(requested.Streams)))
	}
	p.EraseRate = min(p.Rate, p.EraseRate*p.Rate/requested.Rate)
	// Few enough keys that puts replace old values within about a second.
	p.Keys = min(p.Keys, max(int(p.Rate)/max(1, p.PerSubject), p.Consumers, p.Streams))

	if p.syncAlways() && p.Streams < requested.Streams {
		return fmt.Sprintf("the max rate is measured with %d of %d streams, to fit this machine; more streams may reach a higher rate", p.Streams, requested.Streams)
	}
	return ""
}

// hasSpace reports whether the stores fit on the volume and in half of the memory, as far as those
// are known.
func (p *Cluster) hasSpace(limits Limits) bool {
	info := p.Info()
	onVolume := limits.Volume == 0 || info.Footprint.Bytes <= limits.Volume
	inMemory := limits.Memory == 0 || int64(limits.ServersInMemory)*info.PeerFootprint.Bytes <= limits.Memory/2
	return onVolume && inMemory
}

// Run implements Probe.
func (p *Cluster) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	return p.withCluster(ctx, env, p.measure)
}

// withCluster starts the probe's cluster and calls fn. It leaves out, with a warning, the settings
// that an external nats-server lacks.
func (p *Cluster) withCluster(ctx context.Context, env *Env, fn func(context.Context, *raftCluster) ([]measure.Measurement, error)) ([]measure.Measurement, error) {
	if reason := p.invalidReason(); reason != "" {
		return nil, errors.New(reason)
	}
	spec := p.spec()
	warnings := spec.dropUnsupported(env.Raft.Version)
	configure := func(o *natscluster.Options) {
		// Every store syncs once within the round, even if its last sync took a while.
		o.SyncInterval = min(p.SyncInterval, max(env.Duration*9/10, time.Second))
		o.SlowLogThreshold = embeddedMinLoggedPause
	}
	measured, err := spec.withRaft(ctx, env, target, configure, fn)
	measured = withUnansweredPublish(measured)
	if len(measured) > 0 {
		measured[0].Warnings = append(measured[0].Warnings, warnings...)
	}
	return measured, err
}

// withUnansweredPublish adds an unfinished ack if the setup timed out: a cluster that cannot elect its
// leaders acknowledges nothing.
func withUnansweredPublish(measured []measure.Measurement) []measure.Measurement {
	for _, m := range measured {
		isSetup := m.Metric == "cluster_formed" || m.Metric == LeadersMoved
		if isSetup && m.Rounds[0].Distribution.Unfinished > 0 {
			ack := measure.Measurement{Metric: "ack", Unit: measure.Seconds, Rounds: slices.Clone(m.Rounds)}
			ack.Warnings = append([]string{"the cluster did not elect its leaders in time, so nothing could be published"}, m.Warnings...)
			return append([]measure.Measurement{ack}, measured...)
		}
	}
	return measured
}

// dropUnsupported resets the settings that a nats-server version lacks, and returns a warning for
// each. The empty version is the embedded server.
func (s *clusterSpec) dropUnsupported(version string) (warnings []string) {
	if version == "" {
		return nil
	}
	const format = "nats-server %s does not support %s, so the streams ran without it"
	if s.PersistMode == "async" && !natsfs.HasPersistMode(version) {
		s.PersistMode = "default"
		warnings = append(warnings, fmt.Sprintf(format, version, "persist_mode: async"))
	}
	if s.AtomicBatch > 0 && !natsfs.HasAtomicBatches(version) {
		s.AtomicBatch = 0
		warnings = append(warnings, fmt.Sprintf(format, version, "allow_atomic"))
	}
	return warnings
}

// measure runs the open loop and then, with sync=always, the closed loop.
func (p *Cluster) measure(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
	measured, err := p.measureOpenLoop(ctx, rc)
	if err != nil || !p.syncAlways() {
		return measured, err
	}
	maxRate, err := p.measureMaxRate(ctx, rc)
	if err != nil {
		return measured, err
	}
	return append(measured, maxRate), nil
}

// measureOpenLoop publishes at the workload's rate while it monitors the server on the volume.
func (p *Cluster) measureOpenLoop(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
	var (
		publishers sync.WaitGroup
		out        load.Outcome
		loadErr    error
	)
	publishers.Go(func() {
		config := load.Config{
			Workers: maxInFlight, Pacer: rc.openLoop(), Warmup: rc.env.Warmup, Duration: rc.env.Duration, Grace: grace, Clock: newPublishClock(),
		}
		out, loadErr = load.Run(ctx, config, func(_ int, n int64) error {
			ack, err := rc.publisher.Publish(n)
			if err == nil && p.EraseRate > 0 {
				go rc.publisher.Erase(n, ack) // not part of the ack latency
			}
			return err
		})
	})
	_ = sleep(ctx, rc.env.Warmup) // the load reports cancellation
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	deliveredBefore := rc.consumers.Delivered.Load()
	monitor := rc.startMonitor(ctx, p.MaintenanceInterval)
	publishers.Wait()
	delivered := float64(rc.consumers.Delivered.Load()-deliveredBefore) / time.Since(start).Seconds()
	stats := sampler.Stop()
	monitorErr := monitor.stop()
	if loadErr != nil {
		return nil, loadErr
	}

	ack := latencyMetric("ack", start, out.Elapsed, stats, out.Response)
	ack.Warnings = rc.publishWarnings(out)
	measured := []measure.Measurement{
		ack,
		latencyMetric("ack_sched_delay", start, out.Elapsed, stats, out.SchedDelay),
		valueMetric("failed", measure.Count, start, out.Elapsed, stats, float64(out.Response.Lost())),
	}
	if p.Consumers > 0 {
		measured = append(measured, valueMetric("delivered", measure.PerSecond, start, out.Elapsed, stats, delivered))
	}
	measured = append(measured, monitor.measurements(out.Elapsed, stats)...)
	return append(measured, rc.leaderLosses(ctx, start, out.Elapsed, stats)...), monitorErr
}

// measureMaxRate publishes as fast as acks, and erasing deletes, allow.
func (p *Cluster) measureMaxRate(ctx context.Context, rc *raftCluster) (measure.Measurement, error) {
	config := load.Config{Workers: maxRatePublishers, Duration: min(rc.env.Duration/3, maxRateDuration), Grace: grace, Clock: newPublishClock()}
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	out, err := load.Run(ctx, config, func(_ int, n int64) error {
		ack, err := rc.publisher.Publish(n)
		if err == nil && p.EraseRate > 0 {
			rc.publisher.Erase(n, ack)
		}
		return err
	})
	stats := sampler.Stop()
	if err != nil {
		return measure.Measurement{}, err
	}
	rate := float64(out.Done*rc.spec.clients().BatchSize()) / out.Elapsed.Seconds()
	m := valueMetric("max_rate", measure.PerSecond, start, out.Elapsed, stats, rate)
	m.Warnings = rc.publishWarnings(out)
	m.Rounds[0].AtLeast = stats.CPU != nil && stats.CPU.Busy >= saturatedCPUs
	return m, nil
}

// publishWarnings returns what qualifies the result of a load. It resets the count of failed
// deletes.
func (rc *raftCluster) publishWarnings(out load.Outcome) (warnings []string) {
	if rc.spec.syncAlways() && rc.spec.replicated() {
		warnings = append(warnings, "the followers stored in memory; with three such volumes, a publish also waits for a follower's fsync and takes about twice as long")
	}
	if out.FirstError != nil {
		warnings = append(warnings, fmt.Sprintf("%d of %d publishes failed; first error: %v", out.Failed, out.Done+out.Failed, out.FirstError))
	}
	if failed := rc.publisher.FailedErases.Swap(0); failed > 0 {
		warnings = append(warnings, fmt.Sprintf("%d erasing deletes got no response within %v", failed, jsload.PublishTimeout))
	}
	return warnings
}
