package probes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// Catchup lets the server on the volume fall behind and rejoin its group. It measures the time to
// catch up and the memory that each server needs.
type Catchup struct {
	Cause          string        `param:"cause" choices:"lag,wipe,wal" help:"why the server is behind, lag: it missed half of the stream; wipe: its store is empty; wal: it missed only entries still in the Raft log"`
	StreamSize     measure.Size  `param:"stream-size" min:"1048576" help:"stream size when the server rejoins"`
	Scale          string        `param:"scale" choices:"exact,fit" help:"if the stream does not fit, exact: refuse to run; fit: shrink it and note that in the report"`
	Consumers      int           `param:"consumers" min:"0" max:"10000" help:"consumers that read the stream from the start at full speed"`
	Delivery       string        `param:"delivery" choices:"pull,push" help:"consumer type, pull: clients fetch batches; push: the server sends with flow control"`
	PullBatch      int           `param:"pull-batch" min:"1" max:"10000" help:"messages per pull request"`
	AckPolicy      string        `param:"ack-policy" choices:"explicit,all,none" help:"explicit: ack every message; all: ack every 100th; none: no acks"`
	Rate           float64       `param:"rate" min:"0.1" max:"1000000" help:"msg/s published throughout"`
	MessageSize    measure.Size  `param:"message-size" min:"1" max:"8388608" help:"message payload size"`
	GoMemLimit     sizeOrOff     `param:"go-memory-limit" min:"16777216" help:"GOMEMLIMIT of the servers, a size or off"`
	GOGC           int           `param:"gogc" min:"1" max:"10000" help:"GOGC of the servers, in percent"`
	MaxOutstanding measure.Size  `param:"max-outstanding-catchup" min:"65536" help:"max_outstanding_catchup of the servers (catch-up bytes in flight)"`
	Cipher         string        `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest"`
	Compression    string        `param:"compression" choices:"none,s2" help:"compression of full blocks"`
	Semaphore      int           `param:"io-semaphore" min:"4" max:"8192" help:"I/O semaphore size (max_concurrent_io)"`
	Timeout        time.Duration `param:"timeout" min:"1s" max:"1h" help:"catch-up timeout"`
	SettleTime     time.Duration `param:"settle-time" max:"1h" help:"idle time after the catch-up, before retained memory is measured"`
	StartupTimeout time.Duration `param:"startup-timeout" min:"1s" max:"5m" help:"cluster startup timeout"`
}

var _ = register(func() Probe {
	d := defaultWorkload()
	return &Catchup{
		Cause: "lag", StreamSize: 256 << 20, Scale: "exact", Consumers: 41, Delivery: "pull", PullBatch: 100, AckPolicy: "explicit", Rate: d.Rate, MessageSize: d.MessageSize, GOGC: 100, MaxOutstanding: 64 << 20,
		Cipher: d.Cipher, Compression: d.Compression, Semaphore: d.Semaphore, Timeout: 2 * time.Minute, StartupTimeout: defaultStartupTimeout,
	}
})

// sizeOrOff is a size whose zero value is written as "off".
type sizeOrOff measure.Size

// off is the text form of a zero sizeOrOff.
const off = "off"

// MarshalText implements encoding.TextMarshaler.
func (s sizeOrOff) MarshalText() ([]byte, error) {
	if s == 0 {
		return []byte(off), nil
	}
	return measure.Size(s).MarshalText()
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *sizeOrOff) UnmarshalText(text []byte) error {
	if string(text) == off {
		*s = 0
		return nil
	}
	if err := (*measure.Size)(s).UnmarshalText(text); err != nil {
		return fmt.Errorf("expected a size or off: %w", err)
	}
	return nil
}

// minFillRate is the slowest accepted prefill, in bytes/s. A cluster on two busy CPUs stores about
// 40 MB/s.
const minFillRate = 5 << 20

// fillTimeout returns the time allowed to publish StreamSize bytes.
func (p *Catchup) fillTimeout() time.Duration {
	return requestTimeout + time.Duration(p.StreamSize/minFillRate)*time.Second
}

// clusterSpec describes one stream that another server leads, large enough never to discard a
// message.
func (p *Catchup) clusterSpec() clusterSpec {
	writers := defaultWriters()
	writers.Streams = 1
	writers.storeParams = storeParams{MessageSize: p.MessageSize, Cipher: p.Cipher, Compression: p.Compression, Semaphore: p.Semaphore}
	published := min(p.Rate*float64(p.recordSize())*(p.Timeout+requestTimeout).Seconds(), 1<<40)
	writers.MaxBytes = p.StreamSize + p.StreamSize/8 + measure.Size(published)
	return plainStreams(p.StartupTimeout, p.Rate, writers)
}

// readers describes consumers that each read the whole stream.
func (p *Catchup) readers() jsload.Workload {
	spec := p.clusterSpec()
	spec.Consumers, spec.AckPolicy = p.Consumers, p.AckPolicy
	w := spec.clients()
	w.Unfiltered = true
	if p.AckPolicy == "all" {
		w.AckEvery = 100
	}
	if p.Delivery == "pull" {
		w.PullBatch = p.PullBatch
	}
	return w
}

// recordSize returns the bytes that one message takes in a block. The stream has one partition.
func (p *Catchup) recordSize() int64 { return recordBytes(streamSubject(0)+".0", p.MessageSize) }

func (p *Catchup) takeLoad(l Load) {
	l = l.capped()
	p.Rate, p.MessageSize, p.Consumers = l.Rate, l.MessageSize, l.Consumers
	p.Cipher, p.Compression, p.Semaphore = l.Cipher, l.Compression, cmp.Or(l.Semaphore, p.Semaphore)
}

func (p *Catchup) traits() Traits {
	return Traits{Loop: measure.OpenLoop, Semaphore: p.Semaphore, ServerMemory: p.serverMemory()}
}

// Info implements Probe.
func (p *Catchup) Info() Info {
	return p.clusterSpec().info(Info{
		Name:    "catchup",
		Topic:   "catch-up",
		Summary: "time and memory for a lagging server to catch up",
		Why:     "A server that was down, or that has a new volume, copies the missed messages from its peers while they serve clients. In one outage, a 9 GB stream with 41 consumers took 77 GB of memory. If a server is OOM-killed, the catch-up starts over.",
		Metrics: []Metric{
			{Name: "current", ID: "catchup_time", Title: "catch-up from an empty store", Unit: measure.Seconds, Help: "time from the restart of the lagging server until it is current", TimeoutParam: "timeout"},
			{Name: "peak", ID: measure.CatchupMemory, Title: "peak server memory during catch-up", Unit: measure.Bytes, Kind: measure.Memory, Help: "peak resident memory during the catch-up, per server (behind, leader, follower)"},
			{Name: "peak_part", Unit: measure.Bytes, Kind: measure.Part, Parent: "peak", Help: "breakdown of peak, from a heap profile taken near it"},
			{Name: "settled", Unit: measure.Bytes, Kind: measure.Memory, Help: "resident memory per server after settle-time without load"},
			{Name: "released", Unit: measure.Bytes, Kind: measure.Memory, Help: "resident memory per server a few seconds after a forced garbage collection"},
			{Name: "speed", Title: "catch-up throughput", Unit: measure.BytesPerSecond, Help: "catch-up throughput"},
			{Name: "missed", Unit: measure.Bytes, Help: "bytes that the server was behind when it rejoined"},
			{Name: "route_pending", Unit: measure.Bytes, Help: "max bytes queued on the leader's route to the lagging server (/routez)"},
			{Name: "leader_read", Unit: measure.Bytes, Help: "bytes that the leader read during the catch-up, including consumer reads and page cache hits"},
			{Name: "leader_read_device", Unit: measure.Bytes, Help: "the part of leader_read that came from a device; 0 if the leader stores in memory"},
			{Name: "read_amplification", Title: "read amplification on the leader", Unit: measure.Count, Help: "leader_read per byte that the lagging server received"},
			{Name: "missing", Title: "messages missing after catch-up", Unit: measure.Count, Kind: measure.Integrity, Help: "acknowledged messages missing after the catch-up, on the worst server"},
			{Name: "ack", ID: "catchup_publish_ack", Title: "publish ack during catch-up", Unit: measure.Seconds, Help: "publish ack latency during the catch-up, from the scheduled start"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "ack_before", Unit: measure.Seconds, Help: "publish ack latency before the catch-up, with two servers"},
			{Name: "consumed", Title: "delivery rate during catch-up", Unit: measure.PerSecond, Help: "total delivery rate during the catch-up"},
			{Name: "consumed_before", Title: "delivery rate before catch-up", Unit: measure.PerSecond, Help: "total delivery rate before the catch-up"},
			{Name: "catchups", Unit: measure.Count, Help: "catch-ups that the peers served; 0 if the Raft log was enough, above 1 if the server fell behind again"},
			{Name: "errors", Title: "stalled or failed catch-ups", Unit: measure.Count, Kind: measure.Event, Help: "server log lines about a stalled, aborted or failed catch-up"},
		},
		Overhead: 2*p.fillTimeout() + p.Timeout + p.SettleTime + jsload.CreateTimeout(p.Consumers) + 2*requestTimeout,
	})
}

// Run implements Probe.
func (p *Catchup) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	return p.clusterSpec().withRaft(ctx, env, witness, p.configure, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		c := &catchupRound{Catchup: p, raftCluster: rc, monitor: startMemoryMonitor(ctx, rc.cluster, env.FreeMemory, cancel)}
		err := c.run(ctx)
		c.monitor.stop()
		return p.sortByMetric(append(c.results, c.monitor.measurements(c.start, c.elapsed, c.stats)...)), err
	})
}

// sortByMetric sorts measurements in the order of Info.Metrics.
func (p *Catchup) sortByMetric(measured []measure.Measurement) []measure.Measurement {
	declared := p.Info().Metrics
	index := func(m measure.Measurement) int {
		return slices.IndexFunc(declared, func(d Metric) bool { return d.Name == m.Metric })
	}
	slices.SortStableFunc(measured, func(a, b measure.Measurement) int { return cmp.Compare(index(a), index(b)) })
	return measured
}

// configure sets the servers' GC and catch-up options, and enables heap profiling.
func (p *Catchup) configure(o *natscluster.Options) {
	limit := off
	if p.GoMemLimit > 0 {
		limit = strconv.FormatInt(int64(p.GoMemLimit), 10)
	}
	o.Environment = []string{"GOMEMLIMIT=" + limit, "GOGC=" + strconv.Itoa(p.GOGC)}
	o.MaxOutstandingCatchup, o.Profiled = int64(p.MaxOutstanding), true
}

// The cost model of fit: each server needs the stream's size plus fitServerMemory, and a round
// takes fitOverhead plus the stream's size at fitSpeed bytes/s.
const (
	fitServerMemory  = 300 << 20
	fitSpeed         = 10 << 20
	fitOverhead      = 25 * time.Second
	fitMinStreamSize = 16 << 20
)

// fit shrinks the stream until the round is within limits, and returns a note if it did.
func (p *Catchup) fit(limits Limits) string {
	if p.Scale != "fit" {
		return ""
	}
	requested := p.StreamSize
	for p.StreamSize > fitMinStreamSize && !p.fits(limits) {
		p.StreamSize = max(fitMinStreamSize, (p.StreamSize*9/10)>>20<<20)
	}
	if p.StreamSize == requested {
		return ""
	}
	return fmt.Sprintf("stream reduced to %s from %s to fit memory, free space and the time limit; a larger one needs more time and memory (scale=exact keeps the size)",
		p.StreamSize.Human(), requested.Human())
}

// serverMemory estimates the peak memory of the three servers together, in bytes.
func (p *Catchup) serverMemory() int64 {
	return natscluster.Size * (int64(p.StreamSize) + fitServerMemory)
}

// fits reports whether the estimated space, memory and time of a round are within limits.
func (p *Catchup) fits(limits Limits) bool {
	info := p.Info()
	memory := int64(limits.ServersInMemory)*info.PeerFootprint.Bytes + p.serverMemory()
	duration := fitOverhead + p.SettleTime + time.Duration(p.StreamSize/fitSpeed)*time.Second
	fitsMemory := limits.Memory == 0 || memory <= limits.Memory
	return info.Footprint.Bytes <= limits.Volume && fitsMemory && duration <= limits.Time
}
