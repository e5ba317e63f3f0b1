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

// DiskUse lets a real group do the workload, and counts what the volume's device does for it.
type DiskUse struct {
	Replicas  int `param:"replicas" min:"1" max:"5" help:"of each stream and consumer: 1 or, for all others, 3"`
	Consumers int `param:"consumers" min:"0" max:"10000" help:"consumers, spread over the streams; each reads and acknowledges every message"`
	raftParams
}

var _ = register(func() Probe {
	return &DiskUse{Replicas: natscluster.Size, Consumers: 4, raftParams: defaultRaft()}
})

// keptFor is for how long a stream keeps what comes: a message that is discarded before the kernel writes it
// out would cost nothing.
const keptFor = time.Minute

// quietFor is how long a device is watched that has nothing to do for the group, and mostOthers what share of its
// requests may be for others without a word.
const (
	quietFor   = time.Second
	mostOthers = 0.1
)

// All consumers read, as far as two CPUs can serve them: mostReading of them, with mostDelivered messages a second
// together, and leastReading in any case. What the others cost is scaled from these.
const leastReading, mostReading, mostDelivered = 4, 64, 6000

// upkeepEvery is after how long a stream has its upkeep again, on average: a sync after 2 minutes, the others after up to half a minute or
// a minute more. mostAsked streams show what it costs.
const upkeepEvery, mostAsked = 135 * time.Second, 4

// keptUp is the share of its messages from which on a group has done the workload.
const keptUp = 0.9

// atLimit is the share of the time from which on a busy device sets the pace in the default sync mode: consumers then
// write their states less often. A real group asked 97 writes a second of a disk of 100 IOPS, and 428 of a healthy one.
const atLimit = 0.9

// Info describes the probe.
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
		Footprint: Footprint{Bytes: int64(p.reading()) << 20, Files: int64(p.reading()) * 20},
		Extra:     2*grace + 2*raftWait + quietFor,
	})
}

// adjust takes as many replicas as there are servers, and streams that are large enough.
func (p *DiskUse) adjust() {
	p.raftParams.adjust()
	if p.Replicas > 1 {
		p.Replicas = natscluster.Size
	}
	p.MaxBytes = max(p.MaxBytes, measure.Size(p.Rate/float64(p.Streams)*keptFor.Seconds()*float64(p.MessageSize+recordOverhead)))
}

// reading is how many of the consumers read.
func (p *DiskUse) reading() int {
	return min(p.Consumers, mostReading, max(leastReading, int(mostDelivered*float64(p.Streams)/p.Rate)))
}

// Run measures one round. Where not all consumers read, the time of the warm-up shows what the messages cost without any.
func (p *DiskUse) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	group := p.raftParams
	group.alone = p.Replicas == 1
	return group.withRaft(ctx, env, target, nil, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		others, err := g.idle(ctx)
		if err != nil {
			return nil, err
		}
		// A longer time would meet write-outs and syncs, which are added here by calculation.
		lasts, alone, reading, more := min(env.Duration, writeOutAfter*time.Second), use{}, p.reading(), 0.0
		if reading < p.Consumers {
			more = float64(p.Consumers)/float64(reading) - 1
			if alone, err = g.use(ctx, min(env.Warmup, lasts), 0); err != nil {
				return nil, err
			}
			alone.sparedWrites = alone.writtenOut * max(0, 1-alone.took.Seconds()/lasts.Seconds()) // its write-out stands for as long
		}
		together, err := g.use(ctx, lasts, reading)
		if err != nil {
			return nil, err
		}
		if together.unasked = env.Raft.Program != ""; together.second() != nil && !together.unasked {
			if together.upkeep, err = g.upkeep(ctx); err != nil {
				return nil, err
			}
		}
		return slices.Concat(
			together.demands(alone, more, others),
			g.files(together, float64(1+p.Streams+p.Consumers)/float64(1+p.Streams+reading)), g.losses(ctx, together.start, together.took, together.around),
		), nil
	})
}

// use is what the device did while messages came for a time, and until all of them were on it.
type use struct {
	start  time.Time
	took   time.Duration
	around measure.Context
	done   float64 // share of the workload's messages of that time that were stored and read
	full   bool    // the device was at its limit, so that what it did is not what was asked
	// spared are the bytes of Raft logs that it wrote, and in the long run does not (logWritten); sparedWrites their requests.
	spared, sparedWrites float64
	writtenOut           float64 // requests with which the kernel wrote at the end what was dirty
	// upkeep is what is to be added for each second (raftGroup.upkeep); unasked says that the server could not be asked for it.
	upkeep  map[string]float64
	unasked bool
}

// use publishes for a time, while so many consumers read. All is synced before and after, so that what the
// kernel would write later counts, and what was written before does not.
func (g *raftGroup) use(ctx context.Context, lasts time.Duration, consumers int) (use, error) {
	read, err := g.consume(ctx, consumerConfig{
		count: consumers, servers: []int{witness}, ackPolicy: jetstream.AckExplicitPolicy, deliverPolicy: jetstream.DeliverNewPolicy, pullBatch: 100,
	})
	if err != nil {
		return use{}, err
	}
	defer read.stop()
	if err := Settle(g.env.Dir); err != nil {
		return use{}, err
	}
	logs := g.logBlocks()
	sampler, u := g.env.Measure(g.pids()...), use{start: time.Now()}
	out, err := g.load(ctx, g.openLoop(), 0, lasts, nil)
	u.took = max(lasts, time.Since(u.start))
	messages := float64(out.Done)
	if consumers > 0 { // the last message of each may be on its way
		messages = min(messages, (float64(read.messages.Load())/float64(consumers)+1)*float64(g.params.Streams))
	}
	u.done = min(1, messages/(g.params.Rate*u.took.Seconds()))
	if g.params.Sync != "always" && !g.params.alone {
		u.spared = g.logBlocks().since(logs) - float64(out.Done)*g.params.logWritten()
	}
	if err == nil && g.params.Sync == "always" && u.done < keptUp { // messages that queue up share flushes, so this cannot be scaled
		err = fmt.Errorf("the servers got through only %.0f %% of the messages: count on a faster disk, or with more CPUs", 100*u.done)
	}
	writeOut := measure.StartContext(g.env.Devices) // the canary is kept away already, and stays so
	err = errors.Join(err, Settle(g.env.Dir))
	if d := writeOut.Stop().Device; d != nil && d.WrittenBytes > 0 {
		u.writtenOut = float64(d.Writes)
		u.sparedWrites = u.writtenOut * max(-1, min(1, u.spared/float64(d.WrittenBytes)))
	}
	u.around = sampler.Stop()
	u.full = g.params.Sync != "always" && u.around.Device != nil && u.around.Device.Busy > atLimit
	return u, err
}

// upkeep is what the device does a second for what a server does for each stream every two minutes, and so not while a round
// publishes: a state file, a sync, a snapshot. A few streams are asked for it.
func (g *raftGroup) upkeep(ctx context.Context) (map[string]float64, error) {
	commands, asked := []string{natsfs.CommandFullState, natsfs.CommandSync}, g.names[:min(len(g.names), mostAsked)]
	if !g.params.alone {
		commands = append(commands, natsfs.CommandStreamSnapshot)
	}
	sampler := g.env.Measure()
	err := inTime(ctx, func(ctx context.Context) error {
		for i, name := range asked {
			if _, err := g.nc.RequestWithContext(ctx, g.subjects[i], g.payload); err != nil { // so that there is something to do
				return err
			}
			for _, do := range commands {
				var answer natsfs.NodeAnswer
				if err := g.cluster.Node(target).Do(ctx, natsfs.NodeCommand{Do: do, Account: natscluster.Account, Stream: name}, &answer); err != nil {
					return err
				}
				if answer.Error != "" {
					return fmt.Errorf("%s of %s: %s", do, name, answer.Error)
				}
			}
		}
		return nil
	})
	return use{around: sampler.Stop(), took: upkeepEvery, done: float64(len(asked)) / float64(len(g.names))}.second(), err
}

// idle watches the device while the group has nothing to do: what it does then is for others.
func (g *raftGroup) idle(ctx context.Context) (use, error) {
	if err := Settle(g.env.Dir); err != nil {
		return use{}, err
	}
	sampler, start := g.env.Measure(g.pids()...), time.Now()
	_ = wait(ctx, quietFor) // an early end is returned below
	return use{start: start, took: time.Since(start), around: sampler.Stop()}, ctx.Err()
}

// requests are those of the device a second.
func (u use) requests() float64 {
	if u.around.Device == nil {
		return 0
	}
	return float64(u.around.Device.Reads+u.around.Device.Writes) / u.took.Seconds()
}

// files are those and the directories of the server on the volume, so many times: they grow with the streams
// and consumers.
func (g *raftGroup) files(u use, times float64) []measure.Measurement {
	count := 0.0
	_ = filepath.WalkDir(g.opts.Stores[target], func(string, fs.DirEntry, error) error { // some go meanwhile
		count++
		return nil
	})
	m := single("files", measure.Count, u.start, u.took, u.around, times*count)
	m.Labels = map[string]string{measure.DemandLabel: measure.Files}
	return []measure.Measurement{m}
}

// second is what the device does for a second of the workload, by measure.DemandLabel; nil where that is not known.
func (u use) second() map[string]float64 {
	d, seconds := u.around.Device, u.done*u.took.Seconds()
	if d == nil || d.Hidden || u.full || seconds == 0 {
		return nil
	}
	return map[string]float64{
		measure.Reads: float64(d.Reads) / seconds, measure.Writes: (float64(d.Writes) - u.sparedWrites) / seconds,
		measure.Flushes: float64(d.Flushes) / seconds, measure.WrittenBytes: max(0, float64(d.WrittenBytes)-u.spared) / seconds,
	}
}

// demands are what the device did a second, and as many times again what it did more than alone. There are
// none where it is not seen, or at its limit. What it did for others cannot be told apart.
func (u use) demands(alone use, more float64, others use) (all []measure.Measurement) {
	var warnings []string
	if others.requests() > mostOthers*u.requests() {
		warnings = append(warnings, "others use this disk as well, and what it did for them is counted: this workload asks for less; name a directory on a disk that nobody else uses")
	}
	if u.done < keptUp {
		warnings = append(warnings, fmt.Sprintf("the servers got through only %.0f %% of the messages, and what the disk did is scaled to all of them: count again on a faster disk, or with more CPUs", 100*u.done))
	}
	if u.unasked {
		warnings = append(warnings, "the sync, state file and snapshot that each stream has every two minutes are not counted, about 20 writes together: only the linked-in nats-server can be asked for them")
	}
	with, without := u.second(), alone.second()
	for _, of := range slices.Sorted(maps.Keys(with)) {
		m := single("demand", measure.PerSecond, u.start, u.took, u.around, with[of]+more*max(0, with[of]-without[of])+u.upkeep[of])
		m.Labels, m.Warnings = map[string]string{measure.DemandLabel: of}, warnings
		if of == measure.WrittenBytes {
			m.Unit = measure.BytesPerSecond
		}
		all = append(all, m)
	}
	return all
}
