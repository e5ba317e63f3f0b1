package probes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/load"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// catchup is one round of it.
type catchup struct {
	*Catchup
	*raftGroup
	link   *natscluster.Link // nil where the servers reach each other themselves
	watch  *serverWatch
	stored atomic.Uint64 // the last message that was acknowledged, by its number in the stream
	began  time.Time     // when the server came back; zero before
	took   time.Duration // from then until it was current, or given up
	around measure.Context
	behind bool // the catch-up was given up
	found  []measure.Measurement
}

// logMessages is how many bytes the server misses with cause wal. A leader cuts its log
// from 8 MB on (compactSizeMin in nats-server's jetstream_cluster.go).
const logMessages = 2 << 20

// run fills the stream, takes the server away in between, and has it catch up while
// messages are published and consumed.
func (c *catchup) run(ctx context.Context) error {
	missed := int64(c.StreamSize) / 2
	if c.Cause == "wal" {
		missed = min(missed, logMessages)
	}
	if err := c.fill(ctx, int64(c.StreamSize)-missed); err != nil {
		return err
	}
	had, err := c.leave(ctx)
	if err != nil {
		return err
	}
	if err := c.fill(ctx, missed); err != nil {
		return err
	}
	if err := c.cutLog(ctx); err != nil {
		return err
	}
	readers, err := c.consume(ctx, consumerConfig{
		count: c.Consumers, servers: []int{witness, survivor}, ackPolicy: ackPolicies[c.AckPolicy], push: c.Delivery == "push", pullBatch: c.PullBatch,
	})
	if err != nil {
		return err
	}
	defer readers.stop()
	if err := c.before(ctx, readers); err != nil {
		return err
	}
	if err := c.during(ctx, readers, had); err != nil {
		return err
	}
	readers.stop()
	if err := c.compare(ctx); err != nil {
		return err
	}
	return c.settle(ctx)
}

// fill publishes so many bytes as fast as they are stored.
func (c *catchup) fill(ctx context.Context, bytes int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.fillTime(), fmt.Errorf("the stream was not filled within %v: ask for a smaller stream-size", c.fillTime()))
	defer cancel()
	const waiting = 4096
	js, err := jetstream.New(c.nc, jetstream.WithPublishAsyncMaxPending(waiting))
	if err != nil {
		return err
	}
	acks := make(chan jetstream.PubAckFuture, waiting)
	failed := make(chan error, 1)
	go func() { failed <- c.acknowledged(ctx, acks) }()
	for range max(1, bytes/c.record()) {
		var ack jetstream.PubAckFuture
		if ack, err = js.PublishAsync(c.subjects[0], c.payload, jetstream.WithStallWait(c.fillTime())); err != nil {
			break
		}
		select {
		case acks <- ack:
			continue
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		break
	}
	close(acks)
	if err = errors.Join(err, <-failed); err != nil {
		return fmt.Errorf("fill the stream: %w", err)
	}
	return nil
}

// acknowledged waits for acknowledgements. After the first that fails it only takes them.
func (c *catchup) acknowledged(ctx context.Context, acks <-chan jetstream.PubAckFuture) (err error) {
	for ack := range acks {
		if err != nil {
			continue
		}
		select {
		case ok := <-ack.Ok():
			c.note(ok.Sequence)
		case err = <-ack.Err():
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	return err
}

// note remembers the last message that was acknowledged.
func (c *catchup) note(sequence uint64) {
	for {
		last := c.stored.Load()
		if sequence <= last || c.stored.CompareAndSwap(last, sequence) {
			return
		}
	}
}

// leave kills the server on the volume and returns how much of the stream it has left.
func (c *catchup) leave(ctx context.Context) (had uint64, err error) {
	if c.Cause == "wal" {
		c.lacking(ctx, c.cluster.Node(target)) // it misses what comes from now on, and no more
	}
	state, err := c.cluster.Node(target).Stream(ctx, c.names[0])
	if err != nil {
		return 0, err
	}
	c.peak = c.peaks()
	if err := c.cluster.Node(target).Kill(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrAborted, err)
	}
	if c.Cause != "wipe" {
		return state.Bytes, nil
	}
	if err := c.cluster.Node(target).Wipe(); err != nil {
		return 0, fmt.Errorf("empty the store of the server that comes back: %w", err)
	}
	return 0, nil
}

// cutLog has the other servers take a snapshot of the stream's group, so that their Raft
// logs do not hold what the server missed. A program of its own does so by itself, each
// 8 MB.
func (c *catchup) cutLog(ctx context.Context) error {
	if c.Cause == "wal" {
		return nil
	}
	for _, node := range []int{witness, survivor} {
		var answer natsfs.NodeAnswer
		err := c.cluster.Node(node).Do(ctx, natsfs.NodeCommand{Do: natsfs.CommandStreamSnapshot, Account: natscluster.Account, Stream: c.names[0]}, &answer)
		if err != nil && !errors.Is(err, natscluster.ErrForeign) {
			return err
		}
	}
	return nil
}

// before measures publishing and consuming while the server is away.
func (c *catchup) before(ctx context.Context, readers *readers) error {
	c.watch.looking.Store(true)
	sampler, start := c.env.Measure(c.pids()...), time.Now().Add(c.env.Warmup)
	from := readers.messages.Load()
	out, err := load.Run(ctx, c.config(c.env.Warmup, c.env.Duration), c.put)
	around := sampler.Stop()
	if err != nil {
		return err
	}
	c.found = append(c.found, timed("ack_before", start, out.Elapsed, around, out.Response))
	if c.Consumers > 0 {
		rate := float64(readers.messages.Load()-from) / time.Since(start.Add(-c.env.Warmup)).Seconds()
		c.found = append(c.found, single("consumed_before", measure.PerSecond, start, out.Elapsed, around, rate))
	}
	return nil
}

func (c *catchup) config(warmup, duration time.Duration) load.Config {
	return load.Config{Workers: c.params.Concurrency, Pacer: c.openLoop(), Warmup: warmup, Duration: duration, Grace: grace, Clock: load.NewTimerClock()}
}

// put publishes a message and notes its acknowledgement.
func (c *catchup) put(_ int, n int64) error {
	answer, err := c.publish(n)
	if err != nil {
		return err
	}
	var ack struct {
		Sequence uint64 `json:"seq"`
	}
	if err := json.Unmarshal(answer, &ack); err != nil {
		return fmt.Errorf("read the acknowledgement of a publish: %w", err)
	}
	c.note(ack.Sequence)
	return nil
}

// during has the server come back and measures until it is current, or is given up.
func (c *catchup) during(ctx context.Context, readers *readers, had uint64) error {
	leader, err := c.cluster.Node(witness).Stream(ctx, c.names[0])
	if err != nil {
		return err
	}
	if c.link != nil {
		c.link.Slow(int64(c.Bandwidth), c.Delay)
	}
	sampler := c.env.Measure(c.pids()...)
	from, read := readers.messages.Load(), c.cluster.Node(witness).ReadBytes(ctx)
	c.began = time.Now()
	c.watch.profiling.Store(true)
	if err := c.cluster.Node(target).Return(); err != nil {
		return c.ended(ctx, err)
	}
	sampler.Join(c.pids()[target])
	loaded, stop := context.WithCancel(ctx)
	defer stop()
	published := make(chan load.Outcome, 1)
	go func() {
		out, _ := load.Run(loaded, c.config(0, c.GiveUp+raftWait), c.put) // it is ended below
		published <- out
	}()
	took, state, err := c.untilCurrent(ctx)
	c.took = took
	read = c.cluster.Node(witness).ReadBytes(ctx).Sub(read)
	consumed := float64(readers.messages.Load()-from) / took.Seconds()
	stop()
	out := <-published
	c.around = sampler.Stop()
	caught := state.Bytes - min(had, state.Bytes)
	c.tell(leader.Bytes-min(had, leader.Bytes), caught, err == nil)
	c.tellReads(read, caught)
	c.found = append(c.found, timed("ack", c.began, out.Elapsed, c.around, out.Response), timed("ack_sched_delay", c.began, out.Elapsed, c.around, out.Late))
	c.found = append(c.found, c.losses(ctx, c.began, took, c.around)...)
	if c.Consumers > 0 {
		c.found = append(c.found, single("consumed", measure.PerSecond, c.began, took, c.around, consumed))
	}
	if errors.Is(err, errGivenUp) {
		c.behind = true
		return nil // that is the result
	}
	return err
}

// errGivenUp is the cause of a catch-up that took too long.
var errGivenUp = errors.New("the catch-up was given up")

// lookInterval is how often the server that catches up is asked how far it is.
const lookInterval = 50 * time.Millisecond

// untilCurrent waits until the server has what the leader had a moment before, and returns
// what it holds in the end.
func (c *catchup) untilCurrent(ctx context.Context) (took time.Duration, state natscluster.StreamState, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.GiveUp, errGivenUp)
	defer cancel()
	for {
		leader, err := c.cluster.Node(witness).Stream(ctx, c.names[0])
		if err == nil {
			var now natscluster.StreamState
			if now, err = c.cluster.Node(target).Stream(ctx, c.names[0]); err == nil {
				state = now
			}
		}
		if err == nil && leader.Last > 0 && state.Last >= leader.Last && lacks(state, leader.Last) == 0 {
			return time.Since(c.began), state, nil
		}
		if died := c.died(ctx); died != nil {
			return time.Since(c.began), state, died
		}
		if err := wait(ctx, lookInterval); err != nil {
			return time.Since(c.began), state, err
		}
	}
}

// lacks is how many of the messages 1 to last a server does not hold. None is ever
// deleted.
func lacks(s natscluster.StreamState, last uint64) uint64 {
	if s.Messages == 0 {
		return last
	}
	gone := s.Last - s.First + 1 - s.Messages // between its first and its last
	return s.First - 1 + gone + last - min(last, s.Last)
}

// compare counts what each server lacks of the acknowledged messages. One whose catch-up
// was given up is not asked.
func (c *catchup) compare(ctx context.Context) error {
	most := uint64(0)
	for i, n := range c.cluster.Nodes() {
		if i != target || !c.behind {
			most = max(most, c.lacking(ctx, n))
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.found = append(c.found, single("missing", measure.Count, c.began, time.Since(c.began), c.around, float64(most)))
	return nil
}

// lacking is how many of the acknowledged messages a server does not hold. Those on their
// way to it get some time.
func (c *catchup) lacking(ctx context.Context, n *natscluster.Node) uint64 {
	last := c.stored.Load()
	missing := last
	for end := time.Now().Add(raftWait); ; {
		if state, err := n.Stream(ctx, c.names[0]); err == nil {
			missing = lacks(state, last)
		}
		if missing == 0 || time.Now().After(end) || wait(ctx, lookInterval) != nil {
			return missing
		}
	}
}
