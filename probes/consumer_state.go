package probes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// ConsumerState writes the states of consumers while messages are stored.
type ConsumerState struct {
	Rate  float64 `param:"rate" min:"0.1" max:"10000000" help:"messages a second over all streams"`
	Parts string  `param:"parts" choices:"both,together" help:"both: states and messages each alone for half of a round, then together; together: only that"`
	Busy  int     `param:"busy" min:"0" max:"1000000" help:"how many of the consumers read at most; 0 for all"`
	consumerParams
	streamParams
}

// busy are the consumers that write their states.
func (p *ConsumerState) busy() consumerParams {
	busy := p.consumerParams
	if p.Busy > 0 {
		busy.Consumers = min(p.Consumers, p.Busy)
	}
	return busy
}

// queueing is how long states take to fill their queue on a volume of 300 operations a second. No short budget may cut
// that: until then none waits.
const queueing = 400 * time.Millisecond

// pendingBytes is about what a message that is not acknowledged takes in a state.
const pendingBytes = 10

// fewStates a second make a queue on no volume that keeps any other limit, and a short round has too few of them to judge.
const fewStates = 10

// consumerParams are the parameters of probes that write consumers' states.
type consumerParams struct {
	Consumers int     `param:"consumers" min:"0" max:"1000000" help:"consumers in all, spread over the streams"`
	Updates   float64 `param:"updates-per-second" min:"0.01" max:"10" help:"of one consumer's state; nats-server writes at most 10"`
	Pending   int     `param:"pending" min:"0" max:"5000000" help:"messages of a consumer that were delivered and not acknowledged; each is in its state, with about 10 bytes"`
}

// defaultConsumers are as many as on the node of the outage that the profiles
// are made after, each as busy as nats-server lets it be.
func defaultConsumers() consumerParams {
	return consumerParams{Consumers: 43, Updates: 10, Pending: 100}
}

// unfit is Info.Unfit.
func (p consumerParams) unfit() string {
	if p.Consumers == 0 {
		return "the workload has no consumers"
	}
	return ""
}

var _ = register(func() Probe {
	return &ConsumerState{Rate: 1000, Parts: "both", consumerParams: defaultConsumers(), streamParams: defaultStreams()}
})

// Info describes the probe.
func (p *ConsumerState) Info() Info {
	n, busy, together := p.need(), p.busy(), p.Parts == "together"
	n.Bytes, n.Files = n.Bytes+busy.consumerBytes(), n.Files+busy.consumerFiles()
	states := float64(busy.Consumers) * p.Updates
	return Info{
		Name:    "consumer-state",
		Topic:   "consumers",
		Summary: "write the states of consumers while messages are stored",
		Why:     "Each busy consumer writes its state up to ten times a second: a temporary file and a rename, with sync_interval always durably and with a directory fsync. With many consumers, or many messages that wait for their acknowledgement, these writes take disk time and I/O slots from the streams.",
		Metrics: []Metric{
			{Name: "write", Unit: measure.Seconds, Kind: measure.Service, Help: "one write of a consumer's state, with messages being stored"},
			{Name: "write_alone", Unit: measure.Seconds, Help: "the same without messages", Absent: together},
			{Name: "store", Unit: measure.Seconds, Help: "storing a message, from when it was due, while consumers write"},
			{Name: "store_alone", Unit: measure.Seconds, Help: "the same without consumers", Absent: together},
			{Name: "written", Unit: measure.BytesPerSecond, Help: "what all consumers write, with messages being stored"},
		},
		Footprint:       n,
		InvalidReason:   p.unfit(),
		NotApplicable:   states < fewStates,
		Capped:          p.Busy > 0,
		ActiveConsumers: busy.Consumers,
		Memory:          busy.statesMemory() + p.keysMemory(),
		Small:           int64(busy.Consumers)*int64(p.Pending)*pendingBytes <= syncEvery,
		NeedsCanary:     p.Sync != "always",
		Extra:           5*grace + closeWait + p.keptTime() + busy.statesTime() + 3*queueing,
		// On ext4 each state is a write of the disk.
		RateLimited: p.gentle(p.Rate) && p.Sync == "default" && states*max(1, float64(p.Pending)/100) <= gentleRate/100,
	}
}

// consumerFiles are what a consumer keeps (directory, state, configuration, its
// checksum and key) and the temporary file of a write.
func (p consumerParams) consumerFiles() int64 { return 8 * int64(p.Consumers) }

func (p consumerParams) consumerBytes() int64 {
	const perPending = 3 * 10 // three varints
	return int64(p.Consumers) * (8*4096 + 2*perPending*int64(p.Pending))
}

// statesMemory is what the states take in memory: of each message that waits a map's entry
// and what it points to and, for each write, room for three varints; and as much again
// until the garbage collector runs.
func (p consumerParams) statesMemory() int64 {
	const perPending = 2 * (52 + 3*10)
	return int64(p.Consumers) * int64(p.Pending) * perPending
}

// statesTime is how long making the states may take.
func (p consumerParams) statesTime() time.Duration {
	const perPending = 2 * time.Microsecond
	return time.Duration(p.Consumers*p.Pending) * perPending
}

// Run measures one round.
func (p *ConsumerState) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	consumers, err := p.busy().consumersPart("write", s)
	if err != nil {
		return nil, cutOr(err, s.close(ctx))
	}
	env.Warmup = max(env.Warmup, queueing)
	run := apartAndTogether
	if p.Parts == "together" {
		run = together
	}
	measured, err := run(ctx, env, s, env.Duration, []part{consumers, p.writersPart(s, p.Rate)})
	if err == nil {
		measured = append(measured, written(s, measured[0].Rounds[0]))
	}
	return s.warn(measured), cutOr(err, s.close(ctx))
}

// written is how many bytes a second went into the states, all of which are of one size,
// in a round of writes.
func written(s *streams, writes measure.Round) measure.Measurement {
	size := 0.0
	if state, err := os.Stat(filepath.Join(s.stores[0].Dir(), "obs", consumerName(0), "o.dat")); err == nil {
		size = float64(state.Size())
	}
	return single("written", measure.BytesPerSecond, writes.Start, time.Duration(writes.Elapsed*float64(time.Second)), writes.Context,
		size*float64(writes.Distribution.Count())/writes.Elapsed)
}

func consumerName(i int) string { return fmt.Sprintf("consumer-%d", i) }

// maxConsumerWriters bounds the writers of states, for each needs memory. A
// server has one a consumer.
const maxConsumerWriters = 48

// consumersPart is the part that writes the states of consumers at their rate.
// Each consumer belongs to one writer, which takes its consumers in turn: a
// second write of a state at the same time would do nothing.
func (p consumerParams) consumersPart(metric string, s *streams) (part, error) {
	writers := min(p.Consumers, maxConsumerWriters)
	owned, next := make([][]*natsfs.Consumer, writers), make([]int, writers)
	var opening errgroup.Group // side by side, so that they share flushes
	for writer := range writers {
		opening.Go(func() error {
			for i := writer; i < p.Consumers; i += writers {
				c, err := s.stores[i%len(s.stores)].OpenConsumer(consumerName(i))
				if err != nil {
					return err
				}
				if err := c.SetPending(p.Pending); err != nil {
					return err
				}
				owned[writer] = append(owned[writer], c)
			}
			return nil
		})
	}
	if err := opening.Wait(); err != nil {
		return part{}, err
	}
	return loadPart(metric, writers, float64(p.Consumers)*p.Updates, func(writer int, _ int64) error {
		mine := owned[writer]
		next[writer]++
		return mine[next[writer]%len(mine)].WriteState()
	}), nil
}
