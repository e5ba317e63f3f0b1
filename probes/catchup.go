package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// Catchup lets the server on the volume fall behind and rejoin its group. It measures the time to
// catch up and the memory that each server needs.
type Catchup struct {
	Cause          string        `param:"cause" choices:"lag,wipe,wal" help:"how the server falls behind: lag: it misses half of the stream; wipe: it comes back with an empty store; wal: it misses only what the Raft log still holds"`
	StreamSize     measure.Size  `param:"stream-size" min:"1048576" help:"what the stream holds when the server comes back"`
	Scale          string        `param:"scale" choices:"exact,fit" help:"exact: a stream that the machine has no room for is refused; fit: it is made smaller, and the report says so"`
	Consumers      int           `param:"consumers" min:"0" max:"10000" help:"consumers that read the stream from its start, as fast as they can"`
	Delivery       string        `param:"delivery" choices:"pull,push" help:"pull: clients ask for messages; push: the server sends them, with flow control"`
	PullBatch      int           `param:"pull-batch" min:"1" max:"10000" help:"messages that a pull consumer is asked for at once"`
	AckPolicy      string        `param:"ack-policy" choices:"explicit,all,none" help:"explicit: each message is acknowledged; all: every 100th, and those before it with it; none: no message"`
	Rate           float64       `param:"rate" min:"0.1" max:"1000000" help:"messages a second that are published all the time"`
	MessageSize    measure.Size  `param:"message-size" min:"1" max:"8388608" help:"payload of a message"`
	GoMemLimit     sizeOrOff     `param:"go-memory-limit" min:"16777216" help:"GOMEMLIMIT of the servers: off, or a size"`
	GOGC           int           `param:"gogc" min:"1" max:"10000" help:"GOGC of the servers: by how many per cent the heap may grow between two garbage collections"`
	MaxOutstanding measure.Size  `param:"max-outstanding-catchup" min:"65536" help:"max_outstanding_catchup of the servers: what may be on its way to the server that catches up"`
	Cipher         string        `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest"`
	Compression    string        `param:"compression" choices:"none,s2" help:"compression of full blocks"`
	Semaphore      int           `param:"io-semaphore" min:"4" max:"8192" help:"I/O slots of the servers"`
	Bandwidth      sizeOrOff     `param:"route-bandwidth" min:"65536" help:"bytes a second that pass between the server that catches up and the others, each way: off, or a size"`
	Delay          time.Duration `param:"route-delay" max:"1s" help:"how long what these servers send each other is on its way; a ping takes twice that"`
	Timeout        time.Duration `param:"timeout" min:"1s" max:"1h" help:"how long the catch-up may take until it is given up"`
	SettleTime     time.Duration `param:"settle-time" max:"1h" help:"how long to wait after the catch-up, without load, to see what memory the servers keep"`
	FormTimeout    time.Duration `param:"startup-timeout" min:"1s" max:"5m" help:"how long the cluster may take to form"`
}

var _ = register(func() Probe {
	d := defaultRaft()
	return &Catchup{
		Cause: "lag", StreamSize: 256 << 20, Scale: "exact", Consumers: 41, Delivery: "pull", PullBatch: 100, AckPolicy: "explicit", Rate: d.Rate, MessageSize: d.MessageSize, GOGC: 100, MaxOutstanding: 64 << 20,
		Cipher: d.Cipher, Compression: d.Compression, Semaphore: d.Semaphore, Timeout: 2 * time.Minute, FormTimeout: d.FormTimeout,
	}
})

// sizeOrOff is a size whose zero value is written as "off".
type sizeOrOff measure.Size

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
		return fmt.Errorf("neither off nor a size: %w", err)
	}
	return nil
}

// minFillRate is the slowest accepted prefill, in bytes/s. A cluster on two busy CPUs stores about
// 40 MB/s.
const minFillRate = 5 << 20

func (p *Catchup) fillTimeout() time.Duration {
	return requestTimeout + time.Duration(p.StreamSize/minFillRate)*time.Second
}

// groupParams describes one stream that another server leads, large enough never to discard a
// message.
func (p *Catchup) groupParams() raftParams {
	g := defaultRaft()
	g.Place, g.Rate, g.FormTimeout = "follower", p.Rate, p.FormTimeout
	g.MessageSize, g.Streams, g.Cipher, g.Compression, g.Semaphore = p.MessageSize, 1, p.Cipher, p.Compression, p.Semaphore
	g.Concurrency = maxInFlight
	g.MaxBytes = p.StreamSize + p.StreamSize/8 + measure.Size(min(p.Rate*float64(p.recordSize())*(p.Timeout+requestTimeout).Seconds(), 1<<40))
	return g
}

func (p *Catchup) recordSize() int64 { return recordBytes(streamSubject(0), p.MessageSize) }

// Info implements Probe.
func (p *Catchup) Info() Info {
	return p.groupParams().info(Info{
		Name:    "catchup",
		Topic:   "catch-up",
		Summary: "how long a server that fell behind takes to be current again, and what memory that costs each server of the group",
		Why:     "A server that was away, or comes back on a new volume, reads what it missed from the others while they go on to serve. In one outage that took 77 GB of memory for a stream of 9 GB and 41 consumers. A server that is killed for its memory begins anew, and so does the catch-up.",
		Metrics: []Metric{
			{Name: "current", Unit: measure.Seconds, Help: "from the start of the server that fell behind until it holds all that the leader does", TimeoutParam: "timeout"},
			{Name: "peak", Unit: measure.Bytes, Kind: measure.Memory, Help: "largest resident memory during the catch-up, of each server: behind (it catches up), leader, follower"},
			{Name: "peak_part", Unit: measure.Bytes, Kind: measure.Part, Parent: "peak", Help: "what that memory was for, by a heap profile taken near the peak"},
			{Name: "settled", Unit: measure.Bytes, Kind: measure.Memory, Help: "resident memory of each server after the time that settle says, without load since the catch-up"},
			{Name: "released", Unit: measure.Bytes, Kind: measure.Memory, Help: "the same some seconds after each server was made to collect its garbage"},
			{Name: "speed", Unit: measure.BytesPerSecond, Help: "what the server had missed, by the time that it took"},
			{Name: "missed", Unit: measure.Bytes, Help: "what the server had missed when it came back"},
			{Name: "route_pending", Unit: measure.Bytes, Help: "most that waited on the leader to be sent to the server that catches up (/routez)"},
			{Name: "leader_read", Unit: measure.Bytes, Help: "what the leader read from its files during the catch-up, for it and for consumers, page cache included"},
			{Name: "leader_read_device", Unit: measure.Bytes, Help: "what of that came from a device; none where the leader stores in memory"},
			{Name: "read_amplification", Unit: measure.Count, Help: "leader_read for each byte that the server which caught up has got"},
			{Name: "missing", Unit: measure.Count, Kind: measure.Integrity, Help: "acknowledged messages that a server does not hold after the catch-up, of the server that lacks the most"},
			{Name: "ack", Unit: measure.Seconds, Help: "a publish during the catch-up from when it was due until it is acknowledged"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "ack_before", Unit: measure.Seconds, Help: "the same before the catch-up, with two servers"},
			{Name: "consumed", Unit: measure.PerSecond, Help: "messages that all consumers got during the catch-up"},
			{Name: "consumed_before", Unit: measure.PerSecond, Help: "the same before it"},
			{Name: "catchups", Unit: measure.Count, Help: "how often the others gave the server what it missed: 0 where it came with the Raft log alone; more than 1 where it fell behind again meanwhile"},
			{Name: "errors", Unit: measure.Count, Kind: measure.Event, Help: "lines of the servers' logs that say that the catch-up stalled, was aborted or failed"},
		},
		Overhead: 2*p.fillTimeout() + p.Timeout + p.SettleTime + consumeTimeout(p.Consumers) + 2*requestTimeout,
	})
}

// Run implements Probe.
func (p *Catchup) Run(ctx context.Context, env *Env) (measured []measure.Measurement, err error) {
	var link *natscluster.Link // nil if the routes are not throttled
	if p.Bandwidth > 0 || p.Delay > 0 {
		if link, err = natscluster.NewLink(target); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, link.Close()) }()
	}
	configure := func(o *natscluster.Options) {
		p.configure(o)
		if link != nil {
			o.Route = link.Route
		}
	}
	return p.groupParams().withRaft(ctx, env, witness, configure, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		c := &catchupRound{Catchup: p, raftGroup: g, link: link, monitor: startMemoryMonitor(ctx, g.cluster, env.FreeMemory, cancel)}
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

// fit shrinks the stream until the round is within limits.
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
	return fmt.Sprintf("the stream has %s, not the %s that were asked for, by what this machine's memory, the volume and the budget allow; a larger one takes longer and more memory (storebench bench --predict extrapolates both, scale=exact takes it as it was asked)",
		p.StreamSize.Human(), requested.Human())
}

// ServerMemory estimates the peak memory of the three servers together, in bytes.
func (p *Catchup) ServerMemory() int64 {
	return natscluster.Size * (int64(p.StreamSize) + fitServerMemory)
}

func (p *Catchup) fits(limits Limits) bool {
	info := p.Info()
	memory := int64(limits.ServersInMemory)*info.PeerFootprint.Bytes + p.ServerMemory()
	speed := measure.Size(fitSpeed)
	if p.Bandwidth > 0 {
		speed = min(speed, measure.Size(p.Bandwidth))
	}
	duration := fitOverhead + p.SettleTime + time.Duration(p.StreamSize/speed)*time.Second
	return info.Footprint.Bytes <= limits.Volume && (limits.Memory == 0 || memory <= limits.Memory) && duration <= limits.Time
}
