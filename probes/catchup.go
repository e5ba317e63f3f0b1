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

// Catchup lets the server on the volume fall behind its group and come back, and tells
// how long it takes to be current again and what memory that costs each server.
type Catchup struct {
	Cause       string        `param:"cause" choices:"lag,wipe,wal" help:"how the server falls behind: lag: it misses half of the stream; wipe: it comes back with an empty store; wal: it misses only what the Raft log still holds"`
	StreamSize  measure.Size  `param:"stream-size" min:"1048576" help:"what the stream holds when the server comes back"`
	Scale       string        `param:"scale" choices:"exact,fit" help:"exact: a stream that the machine has no room for is refused; fit: it is made smaller, and the report says so"`
	Consumers   int           `param:"consumers" min:"0" max:"10000" help:"consumers that read the stream from its start, as fast as they can"`
	Delivery    string        `param:"delivery" choices:"pull,push" help:"pull: clients ask for messages; push: the server sends them, with flow control"`
	PullBatch   int           `param:"pull-batch" min:"1" max:"10000" help:"messages that a pull consumer is asked for at once"`
	AckPolicy   string        `param:"ack-policy" choices:"explicit,all,none" help:"explicit: each message is acknowledged; all: every 100th, and those before it with it; none: no message"`
	Rate        float64       `param:"rate" min:"0.1" max:"1000000" help:"messages a second that are published all the time"`
	MessageSize measure.Size  `param:"message-size" min:"1" max:"8388608" help:"payload of a message"`
	GoMemory    sizeOrOff     `param:"go-memory-limit" min:"16777216" help:"GOMEMLIMIT of the servers: off, or a size"`
	GOGC        int           `param:"gogc" min:"1" max:"10000" help:"GOGC of the servers: by how many per cent the heap may grow between two garbage collections"`
	Outstanding measure.Size  `param:"max-outstanding-catchup" min:"65536" help:"max_outstanding_catchup of the servers: what may be on its way to the server that catches up"`
	Cipher      string        `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest"`
	Compression string        `param:"compression" choices:"none,s2" help:"compression of full blocks"`
	Slots       int           `param:"io-semaphore" min:"4" max:"8192" help:"I/O slots of the servers"`
	Bandwidth   sizeOrOff     `param:"route-bandwidth" min:"65536" help:"bytes a second that pass between the server that catches up and the others, each way: off, or a size"`
	Delay       time.Duration `param:"route-delay" max:"1s" help:"how long what these servers send each other is on its way; a ping takes twice that"`
	GiveUp      time.Duration `param:"give-up" min:"1s" max:"1h" help:"how long the catch-up may take until it is given up"`
	Settle      time.Duration `param:"settle" max:"1h" help:"how long to wait after the catch-up, without load, to see what memory the servers keep"`
	FormBound   time.Duration `param:"form-bound" min:"1s" max:"5m" help:"how long the cluster may take to form"`
}

var _ = register(func() Probe {
	d := defaultRaft()
	return &Catchup{
		Cause: "lag", StreamSize: 256 << 20, Scale: "exact", Consumers: 41, Delivery: "pull", PullBatch: 100, AckPolicy: "explicit", Rate: d.Rate, MessageSize: d.MessageSize, GOGC: 100, Outstanding: 64 << 20,
		Cipher: d.Cipher, Compression: d.Compression, Slots: d.Slots, GiveUp: 2 * time.Minute, FormBound: d.FormBound,
	}
})

// sizeOrOff is a size, or 0 for none, whose text is off.
type sizeOrOff measure.Size

const off = "off"

// MarshalText returns off or the size.
func (s sizeOrOff) MarshalText() ([]byte, error) {
	if s == 0 {
		return []byte(off), nil
	}
	return measure.Size(s).MarshalText()
}

// UnmarshalText reads what MarshalText writes.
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

// fillRate is how many bytes a second a group of three stores at least while the stream
// is filled. One on two busy processors stores about 40 MB/s.
const fillRate = 5 << 20

// fillTime bounds how long the stream may take to be filled.
func (p *Catchup) fillTime() time.Duration {
	return raftWait + time.Duration(p.StreamSize/fillRate)*time.Second
}

// group is the Raft group of the probe: one stream, which a server elsewhere leads and
// which never is so full that it discards a message.
func (p *Catchup) group() raftParams {
	g := defaultRaft()
	g.Place, g.Rate, g.FormBound = "follower", p.Rate, p.FormBound
	g.MessageSize, g.Streams, g.Cipher, g.Compression, g.Slots = p.MessageSize, 1, p.Cipher, p.Compression, p.Slots
	g.Concurrency = maxWaiting
	g.MaxBytes = p.StreamSize + p.StreamSize/8 + measure.Size(min(p.Rate*float64(p.record())*(p.GiveUp+raftWait).Seconds(), 1<<40))
	return g
}

// record is what a message takes in a block.
func (p *Catchup) record() int64 { return recordBytes(streamSubject(0), p.MessageSize) }

// Info describes the probe.
func (p *Catchup) Info() Info {
	return p.group().info(Info{
		Name:    "catchup",
		Topic:   "catch-up",
		Summary: "how long a server that fell behind takes to be current again, and what memory that costs each server of the group",
		Why:     "A server that was away, or comes back on a new volume, reads what it missed from the others while they go on to serve. In one outage that took 77 GB of memory for a stream of 9 GB and 41 consumers. A server that is killed for its memory begins anew, and so does the catch-up.",
		Metrics: []Metric{
			{Name: "current", Unit: measure.Seconds, Help: "from the start of the server that fell behind until it holds all that the leader does", Until: "give-up"},
			{Name: "peak", Unit: measure.Bytes, Kind: measure.Memory, Help: "largest resident memory during the catch-up, of each server: behind (it catches up), leader, follower"},
			{Name: "peak_part", Unit: measure.Bytes, Kind: measure.Part, Of: "peak", Help: "what that memory was for, by a heap profile taken near the peak"},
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
		Extra: 2*p.fillTime() + p.GiveUp + p.Settle + consumeTimeout(p.Consumers) + 2*raftWait,
	})
}

// Run measures one round.
func (p *Catchup) Run(ctx context.Context, env *Env) (measured []measure.Measurement, err error) {
	var link *natscluster.Link // nil where the servers reach each other themselves
	if p.Bandwidth > 0 || p.Delay > 0 {
		if link, err = natscluster.NewLink(target); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, link.Close()) }()
	}
	change := func(o *natscluster.Options) {
		p.tune(o)
		if link != nil {
			o.Route = link.Route
		}
	}
	return p.group().withRaft(ctx, env, witness, change, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		c := &catchup{Catchup: p, raftGroup: g, link: link, watch: watchServers(ctx, g.cluster, env.FreeMemory, cancel)}
		err := c.run(ctx)
		c.watch.stop()
		return p.inOrder(append(c.found, c.watch.measurements(c.began, c.took, c.around)...)), err
	})
}

// inOrder puts measurements in the order in which the probe declares them.
func (p *Catchup) inOrder(measured []measure.Measurement) []measure.Measurement {
	declared := p.Info().Metrics
	place := func(m measure.Measurement) int {
		return slices.IndexFunc(declared, func(d Metric) bool { return d.Name == m.Metric })
	}
	slices.SortStableFunc(measured, func(a, b measure.Measurement) int { return cmp.Compare(place(a), place(b)) })
	return measured
}

// tune sets what the servers are to be.
func (p *Catchup) tune(o *natscluster.Options) {
	limit := off
	if p.GoMemory > 0 {
		limit = strconv.FormatInt(int64(p.GoMemory), 10)
	}
	o.Environment = []string{"GOMEMLIMIT=" + limit, "GOGC=" + strconv.Itoa(p.GOGC)}
	o.MaxOutstandingCatchup, o.Profiled = int64(p.Outstanding), true
}

// What a catch-up is taken to need when it is made to fit: a server has as much memory as
// the stream has bytes, and some for itself; a round goes on at so many bytes a second, and
// needs some time besides.
const (
	fitServer = 300 << 20
	fitSpeed  = 10 << 20
	fitTime   = 25 * time.Second
	fitLeast  = 16 << 20
)

// fit makes the stream smaller until there is room for it.
func (p *Catchup) fit(r Limits) string {
	if p.Scale != "fit" {
		return ""
	}
	asked := p.StreamSize
	for p.StreamSize > fitLeast && !p.fits(r) {
		p.StreamSize = max(fitLeast, (p.StreamSize*9/10)>>20<<20)
	}
	if p.StreamSize == asked {
		return ""
	}
	return fmt.Sprintf("the stream has %s, not the %s that were asked for, by what this machine's memory, the volume and the budget allow; a larger one takes longer and more memory (storebench bench --predict extrapolates both, scale=exact takes it as it was asked)",
		p.StreamSize.Human(), asked.Human())
}

func (p *Catchup) fits(r Limits) bool {
	info := p.Info()
	memory := int64(r.Beside)*info.Peers.Bytes + natscluster.Size*(int64(p.StreamSize)+fitServer)
	speed := measure.Size(fitSpeed)
	if p.Bandwidth > 0 {
		speed = min(speed, measure.Size(p.Bandwidth))
	}
	time := fitTime + p.Settle + time.Duration(p.StreamSize/speed)*time.Second
	return info.Footprint.Bytes <= r.Volume && (r.Memory == 0 || memory <= r.Memory) && time <= r.Time
}
