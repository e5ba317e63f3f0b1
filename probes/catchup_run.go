package probes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/load"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// catchupRound is a running round of Catchup.
type catchupRound struct {
	*Catchup
	*raftCluster
	monitor   *memoryMonitor
	lastAcked atomic.Uint64 // highest acknowledged stream sequence
	start     time.Time     // when the server was restarted; zero until then
	elapsed   time.Duration // from start until it was current or timed out
	stats     measure.Context
	timedOut  bool
	results   []measure.Measurement
}

// walMissedBytes is how much the server misses with cause=wal. It is well below the 8 MB at which a
// leader compacts its log (compactSizeMin in nats-server's jetstream_cluster.go).
const walMissedBytes = 2 << 20

// run fills the stream, killing the server on the volume partway, and then lets it catch up under
// load.
func (c *catchupRound) run(ctx context.Context) error {
	missed := int64(c.StreamSize) / 2
	if c.Cause == "wal" {
		missed = min(missed, walMissedBytes)
	}
	if err := c.fill(ctx, int64(c.StreamSize)-missed); err != nil {
		return err
	}
	kept, err := c.killTarget(ctx)
	if err != nil {
		return err
	}
	if err := c.fill(ctx, missed); err != nil {
		return err
	}
	if err := c.compactLogs(ctx); err != nil {
		return err
	}
	clients, err := c.consume(ctx, c.readers(), 64, witness, bystander)
	if err != nil {
		return err
	}
	defer clients.Stop()
	if err := c.measureBefore(ctx, clients); err != nil {
		return err
	}
	if err := c.measureCatchup(ctx, clients, kept); err != nil {
		return err
	}
	clients.Stop()
	if err := c.recordMissing(ctx); err != nil {
		return err
	}
	return c.measureSettled(ctx)
}

// fill publishes the given number of bytes as fast as possible.
func (c *catchupRound) fill(ctx context.Context, bytes int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.fillTimeout(), fmt.Errorf("timed out after %v; reduce stream-size", c.fillTimeout()))
	defer cancel()
	const maxPending = 4096
	js, err := jetstream.New(c.js.Conn(), jetstream.WithPublishAsyncMaxPending(maxPending))
	if err != nil {
		return err
	}
	acks := make(chan jetstream.PubAckFuture, maxPending)
	failed := make(chan error, 1)
	go func() { failed <- c.awaitAcks(ctx, acks) }()
	for range max(1, bytes/c.recordSize()) {
		var ack jetstream.PubAckFuture
		if ack, err = js.PublishMsgAsync(c.publisher.Message(0, 0), jetstream.WithStallWait(c.fillTimeout())); err != nil {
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

// awaitAcks waits for each acknowledgement. After an error it only drains the channel.
func (c *catchupRound) awaitAcks(ctx context.Context, acks <-chan jetstream.PubAckFuture) (err error) {
	for ack := range acks {
		if err != nil {
			continue
		}
		select {
		case ok := <-ack.Ok():
			c.recordAck(ok.Sequence)
		case err = <-ack.Err():
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	return err
}

// recordAck raises lastAcked to sequence. It is safe for concurrent use.
func (c *catchupRound) recordAck(sequence uint64) {
	for {
		last := c.lastAcked.Load()
		if sequence <= last || c.lastAcked.CompareAndSwap(last, sequence) {
			return
		}
	}
}

// killTarget kills the server on the volume and returns the bytes of the stream that it keeps.
func (c *catchupRound) killTarget(ctx context.Context) (kept uint64, err error) {
	if c.Cause == "wal" {
		c.awaitAcked(ctx, c.cluster.Node(target)) // so that it misses only later messages
	}
	state, err := c.cluster.Node(target).Stream(ctx, c.names[0])
	if err != nil {
		return 0, err
	}
	c.savedPeaks = c.peakMemory()
	if err := c.cluster.Node(target).Kill(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrAborted, err)
	}
	if c.Cause != "wipe" {
		return state.Bytes, nil
	}
	if err := c.cluster.Node(target).Wipe(); err != nil {
		return 0, fmt.Errorf("wipe the store of the lagging server: %w", err)
	}
	return 0, nil
}

// compactLogs makes the other servers snapshot the stream, so that their Raft logs no longer hold
// the missed messages. An external nats-server cannot be asked to, but does so every 8 MB.
func (c *catchupRound) compactLogs(ctx context.Context) error {
	if c.Cause == "wal" {
		return nil
	}
	for _, node := range []int{witness, bystander} {
		var reply natsfs.NodeReply
		err := c.cluster.Node(node).Do(ctx, natsfs.NodeCommand{Op: natsfs.CommandStreamSnapshot, Account: natscluster.Account, Stream: c.names[0]}, &reply)
		if err != nil && !errors.Is(err, natscluster.ErrExternal) {
			return err
		}
	}
	return nil
}

// measureBefore measures publishing and consuming while the server is down.
func (c *catchupRound) measureBefore(ctx context.Context, clients *jsload.Consumers) error {
	c.monitor.sampling.Store(true)
	sampler, start := c.env.StartSampler(c.pids()...), time.Now().Add(c.env.Warmup)
	consumedBefore := clients.Delivered.Load()
	out, err := load.Run(ctx, c.loadConfig(c.env.Warmup, c.env.Duration), c.publishOne)
	stats := sampler.Stop()
	if err != nil {
		return err
	}
	c.results = append(c.results, latencyMetric("ack_before", start, out.Elapsed, stats, out.Response))
	if c.Consumers > 0 {
		rate := float64(clients.Delivered.Load()-consumedBefore) / time.Since(start.Add(-c.env.Warmup)).Seconds()
		c.results = append(c.results, valueMetric("consumed_before", measure.PerSecond, start, out.Elapsed, stats, rate))
	}
	return nil
}

// loadConfig returns the open-loop publish load.
func (c *catchupRound) loadConfig(warmup, duration time.Duration) load.Config {
	return load.Config{Workers: maxInFlight, Pacer: c.openLoop(), Warmup: warmup, Duration: duration, Grace: grace, Clock: newPublishClock()}
}

// publishOne publishes a message and records its sequence.
func (c *catchupRound) publishOne(_ int, n int64) error {
	reply, err := c.publisher.Publish(n)
	if err != nil {
		return err
	}
	sequence, err := jsload.AckSequence(reply)
	if err != nil {
		return err
	}
	c.recordAck(sequence)
	return nil
}

// measureCatchup restarts the server and measures until it is current or times out.
func (c *catchupRound) measureCatchup(ctx context.Context, clients *jsload.Consumers, kept uint64) error {
	leader, err := c.cluster.Node(witness).Stream(ctx, c.names[0])
	if err != nil {
		return err
	}
	sampler := c.env.StartSampler(c.pids()...)
	consumedBefore, read := clients.Delivered.Load(), c.cluster.Node(witness).ReadBytes(ctx)
	c.start = time.Now()
	c.monitor.profiling.Store(true)
	if err := c.cluster.Node(target).Rejoin(); err != nil {
		return c.explainExit(ctx, err)
	}
	sampler.AddProcess(c.pids()[target])
	loadCtx, stop := context.WithCancel(ctx)
	defer stop()
	published := make(chan load.Outcome, 1)
	go func() {
		out, _ := load.Run(loadCtx, c.loadConfig(0, c.Timeout+requestTimeout), c.publishOne) // always canceled, by stop
		published <- out
	}()
	elapsed, state, err := c.awaitCurrent(ctx)
	c.elapsed = elapsed
	read = c.cluster.Node(witness).ReadBytes(ctx).Sub(read)
	consumed := float64(clients.Delivered.Load()-consumedBefore) / elapsed.Seconds()
	stop()
	out := <-published
	c.stats = sampler.Stop()
	received := state.Bytes - min(kept, state.Bytes)
	c.recordResult(leader.Bytes-min(kept, leader.Bytes), received, err == nil)
	c.recordReads(read, received)
	c.results = append(c.results, latencyMetric("ack", c.start, out.Elapsed, c.stats, out.Response), latencyMetric("ack_sched_delay", c.start, out.Elapsed, c.stats, out.SchedDelay))
	c.results = append(c.results, c.leaderLosses(ctx, c.start, elapsed, c.stats)...)
	if c.Consumers > 0 {
		c.results = append(c.results, valueMetric("consumed", measure.PerSecond, c.start, elapsed, c.stats, consumed))
	}
	if errors.Is(err, errCatchupTimeout) {
		c.timedOut = true
		return nil // a timeout is a result, not an error
	}
	return err
}

var errCatchupTimeout = errors.New("catch-up timed out")

// pollInterval is the time between requests for a server's stream state.
const pollInterval = 50 * time.Millisecond

// awaitCurrent waits until the server holds what the leader held just before, and returns its last
// known state.
func (c *catchupRound) awaitCurrent(ctx context.Context) (elapsed time.Duration, state natscluster.StreamState, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, errCatchupTimeout)
	defer cancel()
	for {
		leader, err := c.cluster.Node(witness).Stream(ctx, c.names[0])
		if err == nil {
			var now natscluster.StreamState
			if now, err = c.cluster.Node(target).Stream(ctx, c.names[0]); err == nil {
				state = now
			}
		}
		reachedLeader := leader.Last > 0 && state.Last >= leader.Last
		if err == nil && reachedLeader && missingMessages(state, leader.Last) == 0 {
			return time.Since(c.start), state, nil
		}
		if died := c.checkAlive(ctx); died != nil {
			return time.Since(c.start), state, died
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return time.Since(c.start), state, err
		}
	}
}

// missingMessages counts the sequences from 1 to last that s lacks. The probe deletes none.
func missingMessages(s natscluster.StreamState, last uint64) uint64 {
	if s.Messages == 0 {
		return last
	}
	gaps := s.Last - s.First + 1 - s.Messages
	return s.First - 1 + gaps + last - min(last, s.Last)
}

// recordMissing records the most acknowledged messages that any server lacks. It skips a server
// whose catch-up timed out.
func (c *catchupRound) recordMissing(ctx context.Context) error {
	worst := uint64(0)
	for i, n := range c.cluster.Nodes() {
		if i != target || !c.timedOut {
			worst = max(worst, c.awaitAcked(ctx, n))
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.results = append(c.results, valueMetric("missing", measure.Count, c.start, time.Since(c.start), c.stats, float64(worst)))
	return nil
}

// awaitAcked waits up to requestTimeout for n to hold every acknowledged message, and returns how
// many it still lacks.
func (c *catchupRound) awaitAcked(ctx context.Context, n *natscluster.Node) uint64 {
	last := c.lastAcked.Load()
	missing := last
	for end := time.Now().Add(requestTimeout); ; {
		if state, err := n.Stream(ctx, c.names[0]); err == nil {
			missing = missingMessages(state, last)
		}
		if missing == 0 || time.Now().After(end) || sleep(ctx, pollInterval) != nil {
			return missing
		}
	}
}
