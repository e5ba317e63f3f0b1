package probes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// DiskUse runs the workload on a real cluster and counts the I/O of the device under its leader.
type DiskUse struct {
	Replicas  int `param:"replicas" min:"1" max:"5" help:"of each stream and consumer: 1 or, for all others, 3"`
	Consumers int `param:"consumers" min:"0" max:"10000" help:"consumers, spread over the streams; each reads and acknowledges every message"`
	raftParams
}

var _ = register(func() Probe {
	return &DiskUse{Replicas: natscluster.Size, Consumers: 4, raftParams: defaultRaft()}
})

// minRetention is how long streams must keep messages. A message that is discarded before writeback
// would cause no I/O.
const minRetention = time.Minute

// The device is first observed idle for idleDuration. A warning is added if its IOPS then exceed
// maxBackgroundFraction of those under load.
const (
	idleDuration          = time.Second
	maxBackgroundFraction = 0.1
)

// Two CPUs can serve maxActiveConsumers with maxDeliveryRate msg/s in total. At least
// minActiveConsumers read, and the cost of the others is extrapolated.
const minActiveConsumers, maxActiveConsumers, maxDeliveryRate = 4, 64, 6000

// maintenanceInterval is the mean interval of a stream's periodic work: a sync every 2 minutes, and
// a state file and a snapshot up to 30 or 60 s later. Its cost is measured on maxSampledStreams.
const maintenanceInterval, maxSampledStreams = 135 * time.Second, 4

// minCompleted is the fraction of the messages that must complete for the cluster to have kept up.
const minCompleted = 0.9

// Above saturatedUtilization, the device sets the pace in the default sync mode, and consumers
// write their state less often. A real cluster issued 97 write IOPS to a 100 IOPS disk, and 428 to
// a healthy one.
const saturatedUtilization = 0.9

// Info implements Probe.
func (p *DiskUse) Info() Info {
	return p.info(Info{
		Name:    "disk-use",
		Topic:   "what the workload asks of a disk",
		Summary: "publish to a real group, and count what the device under its leader does",
		Why:     "Whoever sells or runs disks asks for operations and bytes a second. What a message and a consumer cost depends on the version, the sync mode and the file system, so it is counted.",
		Metrics: []Metric{
			{Name: "demand", Unit: measure.PerSecond, Kind: measure.Demand, Help: "reads, writes and flushes of the device a second, and bytes that it writes in the long run; for all consumers that were asked for"},
			{Name: "files", Unit: measure.Count, Kind: measure.Demand, Help: "files and directories of the server, for all streams and consumers"},
		},
		Footprint: Footprint{Bytes: int64(p.activeConsumers()) << 20, Files: int64(p.activeConsumers()) * 20},
		Overhead:  2*grace + 2*requestTimeout + idleDuration,
	})
}

// adjust limits Replicas to 1 or 3, and grows the streams to hold minRetention of messages.
func (p *DiskUse) adjust() {
	p.raftParams.adjust()
	if p.Replicas > 1 {
		p.Replicas = natscluster.Size
	}
	p.MaxBytes = max(p.MaxBytes, measure.Size(p.Rate/float64(p.Streams)*minRetention.Seconds()*float64(p.MessageSize+recordOverhead)))
}

func (p *DiskUse) activeConsumers() int {
	return min(p.Consumers, maxActiveConsumers, max(minActiveConsumers, int(maxDeliveryRate*float64(p.Streams)/p.Rate)))
}

// Run implements Probe. If only some consumers are active, the warm-up measures the cost of the
// messages without consumers, as the baseline for extrapolation.
func (p *DiskUse) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	group := p.raftParams
	group.r1 = p.Replicas == 1
	return group.withRaft(ctx, env, target, nil, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		background, err := g.measureIdle(ctx)
		if err != nil {
			return nil, err
		}
		// A longer round would include writeback and periodic syncs, which are calculated instead.
		duration, baseline, active, extra := min(env.Duration, dirtyExpire*time.Second), deviceUsage{}, p.activeConsumers(), 0.0
		if active < p.Consumers {
			extra = float64(p.Consumers)/float64(active) - 1
			if baseline, err = g.measureUsage(ctx, min(env.Warmup, duration), 0); err != nil {
				return nil, err
			}
			baseline.transientWrites = baseline.writebackWrites * max(0, 1-baseline.elapsed.Seconds()/duration.Seconds()) // spread its final writeback over duration
		}
		usage, err := g.measureUsage(ctx, duration, active)
		if err != nil {
			return nil, err
		}
		if usage.noMaintenance = env.Raft.Program != ""; usage.rates() != nil && !usage.noMaintenance {
			if usage.maintenance, err = g.measureMaintenance(ctx); err != nil {
				return nil, err
			}
		}
		return slices.Concat(
			usage.demands(baseline, extra, background),
			g.countFiles(usage, float64(1+p.Streams+p.Consumers)/float64(1+p.Streams+active)), g.leaderLosses(ctx, usage.start, usage.elapsed, usage.stats),
		), nil
	})
}

// deviceUsage is the I/O of the device during a load and the writeback after it.
type deviceUsage struct {
	start     time.Time
	elapsed   time.Duration
	stats     measure.Context
	completed float64 // fraction of the scheduled messages that were stored and consumed
	saturated bool    // the device was at its limit, so its I/O understates the demand
	// transientBytes and transientWrites are Raft log I/O that would not reach the disk in steady
	// state (see logBytesPerMessage).
	transientBytes, transientWrites float64
	writebackWrites                 float64 // write requests of the final writeback
	// maintenance holds the rates from measureMaintenance. noMaintenance is set if the server
	// cannot be asked to run it.
	maintenance   map[string]float64
	noMaintenance bool
}

// measureUsage publishes for duration while the given number of consumers read. It syncs the file
// system before and after, so that earlier writes are excluded and delayed ones included.
func (g *raftGroup) measureUsage(ctx context.Context, duration time.Duration, consumers int) (deviceUsage, error) {
	clients, err := g.consume(ctx, consumerConfig{
		count: consumers, servers: []int{witness}, ackPolicy: jetstream.AckExplicitPolicy, deliverPolicy: jetstream.DeliverNewPolicy, pullBatch: 100,
	})
	if err != nil {
		return deviceUsage{}, err
	}
	defer clients.stop()
	if err := Syncfs(g.env.Dir); err != nil {
		return deviceUsage{}, err
	}
	logs := g.logBlocks()
	sampler, u := g.env.StartSampler(g.pids()...), deviceUsage{start: time.Now()}
	out, err := g.runLoad(ctx, g.openLoop(), 0, duration, nil)
	u.elapsed = max(duration, time.Since(u.start))
	messages := float64(out.Done)
	if consumers > 0 { // each consumer's last message may be in flight
		messages = min(messages, (float64(clients.messages.Load())/float64(consumers)+1)*float64(g.params.Streams))
	}
	u.completed = min(1, messages/(g.params.Rate*u.elapsed.Seconds()))
	if g.params.Sync != "always" && !g.params.r1 {
		u.transientBytes = g.logBlocks().growth(logs) - float64(out.Done)*g.params.logBytesPerMessage()
	}
	if err == nil && g.params.Sync == "always" && u.completed < minCompleted { // queued messages share fsyncs, so the result cannot be scaled
		err = fmt.Errorf("the servers got through only %.0f %% of the messages: count on a faster disk, or with more CPUs", 100*u.completed)
	}
	writeOut := measure.StartContext(g.env.Devices) // not Env.Measure, whose Stop would resume the canary
	err = errors.Join(err, Syncfs(g.env.Dir))
	if d := writeOut.Stop().Device; d != nil && d.WrittenBytes > 0 {
		u.writebackWrites = float64(d.Writes)
		u.transientWrites = u.writebackWrites * max(-1, min(1, u.transientBytes/float64(d.WrittenBytes)))
	}
	u.stats = sampler.Stop()
	u.saturated = g.params.Sync != "always" && u.stats.Device != nil && u.stats.Device.Busy > saturatedUtilization
	return u, err
}

// measureMaintenance returns the average I/O rates of the periodic state file, sync and snapshot of
// all streams, which a round is too short to include. It triggers them on a few streams.
func (g *raftGroup) measureMaintenance(ctx context.Context) (map[string]float64, error) {
	commands, sampled := []string{natsfs.CommandFullState, natsfs.CommandSync}, g.names[:min(len(g.names), maxSampledStreams)]
	if !g.params.r1 {
		commands = append(commands, natsfs.CommandStreamSnapshot)
	}
	sampler := g.env.StartSampler()
	err := withRequestTimeout(ctx, func(ctx context.Context) error {
		for i, name := range sampled {
			if _, err := g.nc.RequestWithContext(ctx, g.subjects[i], g.payload); err != nil { // dirty the stream
				return err
			}
			for _, command := range commands {
				var reply natsfs.NodeReply
				if err := g.cluster.Node(target).Do(ctx, natsfs.NodeCommand{Op: command, Account: natscluster.Account, Stream: name}, &reply); err != nil {
					return err
				}
				if reply.Error != "" {
					return fmt.Errorf("%s of %s: %s", command, name, reply.Error)
				}
			}
		}
		return nil
	})
	return deviceUsage{stats: sampler.Stop(), elapsed: maintenanceInterval, completed: float64(len(sampled)) / float64(len(g.names))}.rates(), err
}

// measureIdle measures the I/O that other processes cause while the cluster is idle.
func (g *raftGroup) measureIdle(ctx context.Context) (deviceUsage, error) {
	if err := Syncfs(g.env.Dir); err != nil {
		return deviceUsage{}, err
	}
	sampler, start := g.env.StartSampler(g.pids()...), time.Now()
	_ = sleep(ctx, idleDuration) // cancellation is reported below
	return deviceUsage{start: start, elapsed: time.Since(start), stats: sampler.Stop()}, ctx.Err()
}

func (u deviceUsage) iops() float64 {
	if u.stats.Device == nil {
		return 0
	}
	return float64(u.stats.Device.Reads+u.stats.Device.Writes) / u.elapsed.Seconds()
}

// countFiles counts the files and directories of the server on the volume, scaled to all consumers.
func (g *raftGroup) countFiles(u deviceUsage, scale float64) []measure.Measurement {
	count := 0.0
	_ = filepath.WalkDir(g.opts.Stores[target], func(string, fs.DirEntry, error) error { // files may vanish during the walk
		count++
		return nil
	})
	m := valueMetric("files", measure.Count, u.start, u.elapsed, u.stats, scale*count)
	m.Labels = map[string]string{measure.DemandLabel: measure.Files}
	return []measure.Measurement{m}
}

// rates returns the I/O per second of workload, keyed by measure.DemandLabel value, or nil if it is
// unknown.
func (u deviceUsage) rates() map[string]float64 {
	d, seconds := u.stats.Device, u.completed*u.elapsed.Seconds()
	if d == nil || d.Hidden || u.saturated || seconds == 0 {
		return nil
	}
	return map[string]float64{
		measure.Reads: float64(d.Reads) / seconds, measure.Writes: (float64(d.Writes) - u.transientWrites) / seconds,
		measure.Flushes: float64(d.Flushes) / seconds, measure.WrittenBytes: max(0, float64(d.WrittenBytes)-u.transientBytes) / seconds,
	}
}

// demands returns the I/O rates of the workload, adding extra times the consumers' cost, which is
// the difference from baseline. It returns nil if the device is not visible or saturated.
// Background I/O cannot be separated and only causes a warning.
func (u deviceUsage) demands(baseline deviceUsage, extra float64, background deviceUsage) (all []measure.Measurement) {
	var warnings []string
	if background.iops() > maxBackgroundFraction*u.iops() {
		warnings = append(warnings, "others use this disk as well, and what it did for them is counted: this workload asks for less; name a directory on a disk that nobody else uses")
	}
	if u.completed < minCompleted {
		warnings = append(warnings, fmt.Sprintf("the servers got through only %.0f %% of the messages, and what the disk did is scaled to all of them: count again on a faster disk, or with more CPUs", 100*u.completed))
	}
	if u.noMaintenance {
		warnings = append(warnings, "the sync, state file and snapshot that each stream has every two minutes are not counted, about 20 writes together: only the linked-in nats-server can be asked for them")
	}
	with, without := u.rates(), baseline.rates()
	for _, label := range slices.Sorted(maps.Keys(with)) {
		m := valueMetric("demand", measure.PerSecond, u.start, u.elapsed, u.stats, with[label]+extra*max(0, with[label]-without[label])+u.maintenance[label])
		m.Labels, m.Warnings = map[string]string{measure.DemandLabel: label}, warnings
		if label == measure.WrittenBytes {
			m.Unit = measure.BytesPerSecond
		}
		all = append(all, m)
	}
	return all
}
