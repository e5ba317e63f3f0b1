package probes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/nats/testcluster"
	"storebench/internal/units"
	"storebench/results/measure"
)

// catchupRound is a running round of Catchup.
type catchupRound struct {
	*Catchup
	*raftCluster
	stream    *jsload.Stream
	monitor   *memoryMonitor
	lastAcked atomic.Uint64 // highest acknowledged stream sequence

	rounds   measure.Rounds // before the catch-up
	during   *measure.Round // from the restart until the server was current or timed out; nil until then
	timedOut bool
}

// run fills the stream, wiping the server on the volume halfway, and then lets it catch up under load.
func (c *catchupRound) run(ctx context.Context) error {
	half := func(ctx context.Context) error { return c.fill(ctx, int64(c.StreamSize)/2) }
	consume := func(ctx context.Context) error {
		return c.consume(ctx, &jsload.Consumers{PullBatch: pullBatch, Unfiltered: true}, 64, witness, bystander)
	}
	for _, step := range []func(context.Context) error{
		half, c.wipeTarget, half, c.compactLogs, consume, c.measureBefore, c.measureCatchup,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	c.consumers.Stop()
	return c.recordMissing(ctx)
}

// fill publishes the given number of bytes as fast as possible.
func (c *catchupRound) fill(ctx context.Context, bytes int64) error {
	timeout := c.fillTimeout()
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %v; lower --stored", timeout))
	defer cancel()
	const maxPendingMessages, maxPendingBytes = 4096, 16 << 20 // each pending message holds its payload
	maxPending := min(maxPendingMessages, max(2, maxPendingBytes/int(c.stream.Group.Size)))
	js, err := jetstream.New(c.js.Conn(), jetstream.WithPublishAsyncMaxPending(maxPending))
	if err != nil {
		return err
	}
	acks := make(chan jetstream.PubAckFuture, maxPending)
	failed := make(chan error, 1)
	go func() { failed <- c.awaitAcks(ctx, acks) }()
	for range max(1, bytes/recordBytes(c.stream.Subject(0), c.stream.Group.Size)) {
		var ack jetstream.PubAckFuture
		ack, err = js.PublishMsgAsync(c.publisher.Message(c.stream, 0), jetstream.WithStallWait(timeout))
		if err != nil {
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

// wipeTarget kills the server on the volume and empties its store.
func (c *catchupRound) wipeTarget(ctx context.Context) error {
	c.savedPeak = c.peakMemory()
	if err := c.cluster.Node(target).Kill(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	if err := c.cluster.Node(target).Wipe(); err != nil {
		return fmt.Errorf("wipe the store of the lagging server: %w", err)
	}
	return nil
}

// compactLogs makes the other servers snapshot the stream, so that their Raft logs no longer hold
// the missed messages. An external nats-server cannot be asked to, but does so every 8 MB.
func (c *catchupRound) compactLogs(ctx context.Context) error {
	snapshot := natsfs.NodeCommand{
		Op: natsfs.CommandStreamSnapshot, Account: testcluster.Account, Stream: c.stream.Name,
	}
	for _, node := range []int{witness, bystander} {
		var reply natsfs.NodeReply
		err := c.cluster.Node(node).Do(ctx, snapshot, &reply)
		if err != nil && !errors.Is(err, testcluster.ErrExternal) {
			return err
		}
	}
	return nil
}

// measureBefore measures publishing while the server is down.
func (c *catchupRound) measureBefore(ctx context.Context) error {
	c.monitor.sampling.Store(true)
	sampler, start := c.env.StartSampler(c.pids()...), time.Now().Add(baselineWarmup)
	out, err := load.Run(ctx, c.openLoop(0, baselineWarmup, baselineTime), c.publishOne)
	stats := sampler.Stop()
	if err == nil {
		acks := measure.Latency(metrics.PublishAckBeforeCatchup, out.Response)
		c.rounds = append(c.rounds, measure.NewRound(start, out.Elapsed, stats, acks))
	}
	return err
}

// publishOne publishes a message and records its sequence.
func (c *catchupRound) publishOne(_ int, n int64) error {
	reply, err := c.publisher.Publish(0, n)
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
func (c *catchupRound) measureCatchup(ctx context.Context) error {
	leader, err := c.cluster.Node(witness).Stream(ctx, c.stream.Name)
	if err != nil {
		return err
	}
	sampler := c.env.StartSampler(c.pids()...)
	consumedBefore, readBefore := c.consumers.Delivered.Load(), c.cluster.Node(witness).ReadBytes(ctx)
	start := time.Now()
	c.monitor.profiling.Store(true)
	if err := c.cluster.Node(target).Rejoin(); err != nil {
		return c.explainExit(ctx, err)
	}
	sampler.AddProcess(c.pids()[target])

	loadCtx, stop := context.WithCancel(ctx)
	defer stop()
	published := make(chan load.Outcome, 1)
	go func() {
		out, _ := load.Run(loadCtx, c.openLoop(0, 0, c.timeout()+requestTimeout), c.publishOne) // stop cancels it
		published <- out
	}()
	state, err := c.awaitCurrent(ctx)
	elapsed := time.Since(start)
	readAfter := c.cluster.Node(witness).ReadBytes(ctx)
	consumed := float64(c.consumers.Delivered.Load()-consumedBefore) / elapsed.Seconds()
	stop()
	out := <-published

	speed := float64(state.Bytes) / elapsed.Seconds()
	c.during = new(measure.NewRound(start, elapsed, sampler.Stop(),
		measure.Latency(metrics.CatchupTime, singleOp(elapsed, err == nil)), measure.Value(metrics.CatchupSpeed, speed),
		measure.Latency(metrics.CatchupPublishAck, out.Response), measure.Value(metrics.CatchupDeliveryRate, consumed)))
	c.during.Add(c.leaderLosses(ctx, metrics.CatchupLeadersLost)...)
	c.recordErrors()
	if readBefore != 0 && readAfter != 0 && state.Bytes > 0 {
		// The difference is about 0, and may be negative, if all was served from memory.
		read := max(0, readAfter-readBefore)
		c.during.Add(measure.Value(metrics.CatchupReadAmplification, float64(read)/float64(state.Bytes)))
	}
	if err != nil {
		c.during.Warnings = append(c.during.Warnings, describeProgress(state.Bytes, leader.Bytes, speed))
	}
	if errors.Is(err, errCatchupTimeout) {
		c.timedOut = true
		return nil // a timeout is a result, not an error
	}
	return err
}

// describeProgress describes a catch-up that was stopped. speed is in bytes per second.
func describeProgress(received, missed uint64, speed float64) string {
	text := fmt.Sprintf("received %s of %s before the catch-up was stopped",
		units.Size(received).Human(), units.Size(missed).Human())
	if left := float64(missed - min(missed, received)); speed > 0 && left > 0 {
		text += fmt.Sprintf("; the rest would take %v at that rate", units.FromSeconds(left/speed).Round(time.Second))
	}
	return text
}

// recordErrors counts the log lines about a failed catch-up, most of which make it start over. If there are
// any, they become the log of the round.
func (c *catchupRound) recordErrors() {
	lines := slices.DeleteFunc(c.logLines(c.during.Start), func(l serverLine) bool {
		return l.Kind != serverlog.CatchupFailed && l.Kind != serverlog.RaftCatchupFailed
	})
	c.during.System.Log = firstLogLines(lines)
	c.during.Add(measure.Value(metrics.CatchupErrors, float64(len(lines))))
}

var errCatchupTimeout = errors.New("catch-up timed out")

// pollInterval is the time between requests for a server's stream state.
const pollInterval = 50 * time.Millisecond

// awaitCurrent waits until the server holds what the leader held just before, and returns its last
// known state.
func (c *catchupRound) awaitCurrent(ctx context.Context) (state testcluster.StreamState, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout(), errCatchupTimeout)
	defer cancel()
	for {
		leader, err := c.cluster.Node(witness).Stream(ctx, c.stream.Name)
		if err == nil {
			var now testcluster.StreamState
			if now, err = c.cluster.Node(target).Stream(ctx, c.stream.Name); err == nil {
				state = now
			}
		}
		reachedLeader := leader.Last > 0 && state.Last >= leader.Last
		if err == nil && reachedLeader && missingMessages(state, leader.Last) == 0 {
			return state, nil
		}
		if died := c.checkAlive(ctx); died != nil {
			return state, died
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return state, err
		}
	}
}

// missingMessages counts the sequences from 1 to last that s lacks. The probe deletes none.
func missingMessages(s testcluster.StreamState, last uint64) uint64 {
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
	c.during.Add(measure.Value(metrics.CatchupMissing, float64(worst)))
	return nil
}

// awaitAcked waits up to requestTimeout for n to hold every acknowledged message, and returns how
// many it still lacks.
func (c *catchupRound) awaitAcked(ctx context.Context, n *testcluster.Node) uint64 {
	last := c.lastAcked.Load()
	missing := last
	for end := time.Now().Add(requestTimeout); ; {
		if state, err := n.Stream(ctx, c.stream.Name); err == nil {
			missing = missingMessages(state, last)
		}
		if missing == 0 || time.Now().After(end) || sleep(ctx, pollInterval) != nil {
			return missing
		}
	}
}
