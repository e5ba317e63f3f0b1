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

// ConsumerState measures consumer state writes while messages are stored.
type ConsumerState struct {
	Rate  float64 `param:"rate" min:"0.1" max:"10000000" help:"total msg/s"`
	Parts string  `param:"parts" choices:"both,together" help:"both: state writes and messages separately for half of the round, then together; together: only together"`
	consumerParams
	streamParams
}

// minStateWarmup is the time that state writes need to build up a queue on a 300 IOPS volume. A
// shorter warm-up would measure an empty queue.
const minStateWarmup = 400 * time.Millisecond

// bytesPerPending is the approximate size of an unacknowledged message in a consumer's state.
const bytesPerPending = 10

// minStateRate is the lowest rate of state writes per second worth measuring. Below it, no
// otherwise healthy volume builds a queue, and a short round has too few samples.
const minStateRate = 10

// consumerParams are the parameters of probes that write consumer state.
type consumerParams struct {
	Consumers int     `param:"consumers" min:"0" max:"1000000" help:"total consumers, spread over the streams"`
	Updates   float64 `param:"updates-per-second" min:"0.01" max:"10" help:"state writes per second per consumer; nats-server makes at most 10"`
	Pending   int     `param:"pending" min:"0" max:"5000000" help:"unacknowledged messages per consumer, about 10 bytes of state each"`
}

// defaultConsumers matches the node in the outage that the profiles are based on, with each
// consumer at nats-server's maximum update rate.
func defaultConsumers() consumerParams {
	return consumerParams{Consumers: 43, Updates: 10, Pending: 100}
}

func (p consumerParams) invalidReason() string {
	if p.Consumers == 0 {
		return "the workload has no consumers"
	}
	return ""
}

var _ = register(func() Probe {
	return &ConsumerState{Rate: 1000, Parts: "both", consumerParams: defaultConsumers(), streamParams: defaultStreams()}
})

// Info implements Probe.
func (p *ConsumerState) Info() Info {
	n, togetherOnly := p.streamsFootprint(), p.Parts == "together"
	n.Bytes, n.Files = n.Bytes+p.consumerBytes(), n.Files+p.consumerFiles()
	states := float64(p.Consumers) * p.Updates
	return Info{
		Name:    "consumer-state",
		Topic:   "consumers",
		Summary: "consumer state writes and their effect on block writes (writeState)",
		Why:     "An active consumer writes its state up to 10 times per second, to a temporary file that it renames. With sync_interval: always, it also fsyncs the file and its directory. These writes compete with the streams for the disk and the I/O semaphore.",
		Metrics: []Metric{
			{Name: "write", Unit: measure.Seconds, Kind: measure.Service, Help: "consumer state write latency while messages are stored"},
			{Name: "write_alone", Unit: measure.Seconds, Help: "consumer state write latency with no other load", Absent: togetherOnly},
			{Name: "store", Unit: measure.Seconds, Help: "StoreMsg latency during state writes, from the scheduled start"},
			{Name: "store_alone", Unit: measure.Seconds, Help: "StoreMsg latency with no other load", Absent: togetherOnly},
			{Name: "written", Unit: measure.BytesPerSecond, Help: "total state write throughput while messages are stored"},
		},
		Footprint:     n,
		InvalidReason: p.invalidReason(),
		NotApplicable: states < minStateRate,
		Memory:        p.stateMemory() + p.keysMemory(),
		SmallSyncs:    int64(p.Consumers)*int64(p.Pending)*bytesPerPending <= sequentialSyncBytes,
		NeedsCanary:   p.Sync != "always",
		Overhead:      5*grace + closeTimeout + p.retainedFillTime() + p.stateSetupTime() + 3*minStateWarmup,
		// On ext4, each state write reaches the disk.
		RateLimited: p.rateLimited(p.Rate) && p.Sync == "default" && states*max(1, float64(p.Pending)/100) <= maxLiveRate/100,
	}
}

// consumerFiles counts each consumer's directory, state, configuration, checksum, key and temporary
// file.
func (p consumerParams) consumerFiles() int64 { return 8 * int64(p.Consumers) }

// consumerBytes returns an upper bound on the disk space of all consumers.
func (p consumerParams) consumerBytes() int64 {
	const perPending = 3 * 10 // three varints
	return int64(p.Consumers) * (8*4096 + 2*perPending*int64(p.Pending))
}

// stateMemory estimates the memory of the states. A pending message takes a map entry with its
// value, and three varints in the write buffer. The total is doubled for garbage.
func (p consumerParams) stateMemory() int64 {
	const perPending = 2 * (52 + 3*10)
	return int64(p.Consumers) * int64(p.Pending) * perPending
}

// stateSetupTime returns the time allowed to build the states.
func (p consumerParams) stateSetupTime() time.Duration {
	const perPending = 2 * time.Microsecond
	return time.Duration(p.Consumers*p.Pending) * perPending
}

// Run implements Probe.
func (p *ConsumerState) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	consumers, err := p.consumerActivity("write", s)
	if err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	env.Warmup = max(env.Warmup, minStateWarmup)
	run := runAloneAndTogether
	if p.Parts == "together" {
		run = runTogether
	}
	measured, err := run(ctx, env, s, env.Duration, []activity{consumers, p.storeActivity(s, p.Rate)})
	if err == nil {
		measured = append(measured, stateThroughput(s, measured[0].Rounds[0]))
	}
	return s.attachWarnings(measured), joinErrors(err, s.close(ctx))
}

// stateThroughput returns the bytes/s of a round of state writes. All states have the same size.
func stateThroughput(s *streams, writes measure.Round) measure.Measurement {
	size := 0.0
	if state, err := os.Stat(filepath.Join(s.stores[0].Dir(), "obs", consumerName(0), "o.dat")); err == nil {
		size = float64(state.Size())
	}
	return valueMetric("written", measure.BytesPerSecond, writes.Start, time.Duration(writes.Elapsed*float64(time.Second)), writes.Context,
		size*float64(writes.Distribution.Count())/writes.Elapsed)
}

func consumerName(i int) string { return fmt.Sprintf("consumer-%d", i) }

// maxConsumerWriters limits the memory of the load generator. A server has one writer per consumer.
const maxConsumerWriters = 48

// consumerActivity returns an activity that writes the consumers' states. Each consumer belongs to
// one writer, because a second concurrent write of a state would be a no-op.
func (p consumerParams) consumerActivity(metric string, s *streams) (activity, error) {
	writers := min(p.Consumers, maxConsumerWriters)
	owned, next := make([][]*natsfs.Consumer, writers), make([]int, writers)
	var group errgroup.Group // concurrent opens share fsyncs
	for writer := range writers {
		group.Go(func() error {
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
	if err := group.Wait(); err != nil {
		return activity{}, err
	}
	return openLoopActivity(metric, writers, float64(p.Consumers)*p.Updates, func(writer int, _ int64) error {
		consumers := owned[writer]
		next[writer]++
		return consumers[next[writer]%len(consumers)].WriteState()
	}), nil
}
