package probes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/blocking"
	"storebench/internal/probes/load"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// catchupRound is a running round of Catchup.
type catchupRound struct {
	*raftCluster
	monitor   *memoryMonitor
	lastAcked []atomic.Uint64 // highest acknowledged sequence, by stream
	filled    int64           // messages that the fill has published

	round    *measure.Round // from the restart until the target was current or timed out; nil until then
	syncer   *storeSyncer   // nil until the restart
	timedOut bool           // the target did not catch up in time
}

func newCatchupRound(rc *raftCluster) *catchupRound {
	return &catchupRound{raftCluster: rc, lastAcked: make([]atomic.Uint64, len(rc.layout.Streams))}
}

// run fills the streams, wiping the target halfway, and then lets the target catch up under load.
func (c *catchupRound) run(ctx context.Context) error {
	steps := []func(context.Context) error{
		c.fillHalf,
		c.wipeTarget,
		c.fillHalf,
		c.compactLogs,
		c.startReaders,
		c.syncSetup,
		c.runBaseline,
		c.measureCatchup,
		c.recordMissing,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return c.syncer.awaitExit()
}

// startReaders starts the consumers, each of which reads its whole stream, on the two servers that are
// running.
func (c *catchupRound) startReaders(ctx context.Context) error {
	const maxConnections = 64
	consumers := &jsload.Consumers{PullBatch: pullBatch, Unfiltered: true}
	return c.startConsumers(ctx, consumers, maxConnections, witnessServer, bystanderServer)
}

// pendingAck is the future ack of a publish to a stream.
type pendingAck struct {
	jetstream.PubAckFuture
	stream *jsload.Stream
}

// fillHalf publishes half of each stream as fast as possible, and waits for the acks.
func (c *catchupRound) fillHalf(ctx context.Context) error {
	timeout := fillTimeout(c.spec.Workload)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %v; lower --stored", timeout))
	defer cancel()
	largestMessages := largestGroup(c.spec.Workload, func(g workload.StreamGroup) units.Size { return g.Size })
	maxPending := maxPendingPublishes(largestMessages.Size)
	js, err := jetstream.New(c.js.Conn(), jetstream.WithPublishAsyncMaxPending(maxPending))
	if err != nil {
		return err
	}

	acks := make(chan pendingAck, maxPending)
	ackErr := make(chan error, 1)
	go func() { ackErr <- c.awaitAcks(ctx, acks) }()
	publishErr := c.publishHalf(ctx, js, acks)
	close(acks)
	if err := errors.Join(publishErr, <-ackErr); err != nil {
		return fmt.Errorf("fill the streams: %w", err)
	}
	return nil
}

// maxPendingPublishes returns how many messages of a size may await their acks during the fill. It limits
// their bytes too, because each pending message holds its payload.
func maxPendingPublishes(size units.Size) int {
	const (
		minMessages = 2
		maxMessages = 4096
		maxBytes    = 16 << 20
	)
	messages := max(minMessages, maxBytes/int(size))
	return min(messages, maxMessages)
}

// publishHalf publishes half of each stream without waiting, and sends the future acks to acks.
func (c *catchupRound) publishHalf(ctx context.Context, js jetstream.JetStream, acks chan<- pendingAck) error {
	stallWait := jetstream.WithStallWait(fillTimeout(c.spec.Workload))
	for _, s := range c.layout.Streams {
		bytes := float64(s.Group.Stored) / float64(s.Group.Count) / 2
		messages := int64(math.Ceil(bytes / float64(s.RecordSize())))
		for range messages {
			ack, err := js.PublishMsgAsync(c.publisher.Message(s, c.filled), stallWait)
			if err != nil {
				return err
			}
			c.filled++
			select {
			case acks <- pendingAck{ack, s}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// awaitAcks waits for each acknowledgement. After an error it only drains the channel.
func (c *catchupRound) awaitAcks(ctx context.Context, acks <-chan pendingAck) (err error) {
	for ack := range acks {
		if err != nil {
			continue
		}
		select {
		case reply := <-ack.Ok():
			c.recordAck(ack.stream, reply.Sequence)
		case err = <-ack.Err():
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	return err
}

// recordAck raises the lastAcked of s to sequence. It is safe for concurrent use.
func (c *catchupRound) recordAck(s *jsload.Stream, sequence uint64) {
	lastAcked := &c.lastAcked[s.Index]
	for {
		last := lastAcked.Load()
		if sequence <= last || lastAcked.CompareAndSwap(last, sequence) {
			return
		}
	}
}

// wipeTarget kills the server on the volume and empties its store.
func (c *catchupRound) wipeTarget(ctx context.Context) error {
	c.savedPeakMemory = c.peakMemory()
	if err := c.cluster.Node(targetServer).Kill(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	if err := c.cluster.Node(targetServer).Wipe(); err != nil {
		return fmt.Errorf("wipe the store of the lagging server: %w", err)
	}
	return nil
}

// compactLogs makes the other servers snapshot the streams, so that their Raft logs no longer hold
// the missed messages. An external nats-server takes no such command, but snapshots every 8 MB by itself.
func (c *catchupRound) compactLogs(ctx context.Context) error {
	for _, s := range c.layout.Streams {
		snapshot := natsfs.NodeCommand{Op: natsfs.CommandStreamSnapshot, Account: testcluster.Account, Stream: s.Name}
		for _, node := range []int{witnessServer, bystanderServer} {
			var reply natsfs.NodeReply
			err := c.cluster.Node(node).Do(ctx, snapshot, &reply)
			if err != nil && !errors.Is(err, testcluster.ErrExternal) {
				return err
			}
		}
	}
	return nil
}

func (c *catchupRound) syncVolume() error { return Syncfs(c.env.Dir) }

// syncSetup syncs the volume, so that the catch-up does not pay for the writeback of the fill.
func (c *catchupRound) syncSetup(ctx context.Context) error { return blocking.Await(ctx, c.syncVolume) }

// runBaseline runs the load while the target is down, so that the memory samples show what the other servers
// use without a catch-up.
func (c *catchupRound) runBaseline(ctx context.Context) error {
	c.monitor.sampling.Store(true)
	_, err := c.publishFor(ctx, baselineTime)
	return err
}

// publishFor publishes to each group at its rate, and records the sequences of the acks.
func (c *catchupRound) publishFor(ctx context.Context, duration time.Duration) (load.Tally, error) {
	outcomes, err := runLoads(len(c.spec.Streams), func(group int) (load.Tally, error) {
		if c.spec.Streams[group].Rate == 0 {
			return load.Tally{}, nil
		}
		const warmup = 0
		return load.RunRequests(ctx, c.openLoop(group, warmup, duration), func(n int64, _ time.Time) error {
			return c.publishOne(group, n)
		})
	})
	return mergeOutcomes(outcomes), err
}

// publishOne publishes a group's message n and records its sequence.
func (c *catchupRound) publishOne(group int, n int64) error {
	reply, err := c.publisher.Publish(group, n)
	if err != nil {
		return err
	}
	sequence, err := jsload.AckSequence(reply)
	if err != nil {
		return err
	}
	stream, _ := c.layout.Locate(group, n)
	c.recordAck(stream, sequence)
	return nil
}

// measureCatchup restarts the target, and measures until the target is current and its store is on the volume, or until
// that times out. It stores the round in c.round.
func (c *catchupRound) measureCatchup(ctx context.Context) error {
	leaderStates, err := c.streamStates(ctx, witnessServer)
	if err != nil {
		return err
	}
	c.env.awaitPeers(ctx)
	sampler := c.env.StartSampler(c.pids()...)
	start := time.Now()
	c.monitor.profiling.Store(true)
	if err := c.cluster.Node(targetServer).Rejoin(); err != nil {
		return c.explainExit(ctx, err)
	}
	sampler.AddProcess(c.pids()[targetServer])

	timeoutCtx, cancel := context.WithTimeoutCause(ctx, catchupTimeout(c.spec.Workload), errCatchupTimeout)
	defer cancel()
	c.syncer = startStoreSyncer(timeoutCtx, c.syncVolume)
	stopPublishing := c.startPublishing(ctx)
	err = c.awaitCurrent(timeoutCtx)

	// The last sync must not wait for messages that arrive after the catch-up. The clients may take a second to stop,
	// which is no part of its time.
	var clients sync.WaitGroup
	var acks *measure.Distribution
	clients.Go(func() { acks = stopPublishing() })
	clients.Go(c.consumers.Stop)
	if err == nil {
		err = c.syncer.finish(timeoutCtx)
	}
	elapsed := time.Since(start)
	written := c.syncer.written.Load()
	stats := sampler.Stop()
	clients.Wait()

	speed := float64(written) / elapsed.Seconds()
	caughtUp := err == nil
	c.round = new(measure.NewRound(start, elapsed, stats,
		measure.Latency(metrics.CatchupTime, singleOp(elapsed, caughtUp)),
		measure.Value(metrics.CatchupSpeed, speed),
		measure.Latency(metrics.CatchupPublishAck, acks)))
	c.recordErrors()
	if !caughtUp {
		missedBytes := totalBytes(leaderStates) // the target was wiped, so it lacked everything
		c.round.Warnings = append(c.round.Warnings, describeProgress(written, missedBytes, speed))
	}
	if errors.Is(err, errCatchupTimeout) {
		c.timedOut = true
		return nil // a timeout is a result, not an error
	}
	return err
}

// startPublishing starts an open loop that outlasts any catch-up. stop ends it and returns the latencies of the acks.
func (c *catchupRound) startPublishing(ctx context.Context) (stop func() *measure.Distribution) {
	ctx, cancel := context.WithCancel(ctx)
	outcome := make(chan load.Tally, 1)
	go func() {
		out, _ := c.publishFor(ctx, catchupTimeout(c.spec.Workload)+requestTimeout) // the error is the cancellation
		outcome <- out
	}()
	return func() *measure.Distribution {
		cancel()
		acks := (<-outcome).Response
		// The cancellation leaves the publishes unsent that have only just become due, and those are no failures. A real
		// backlog still shows, because the publishes before them count from the time when they were due.
		acks.Unsent = 0
		return acks
	}
}

// describeProgress describes a catch-up that was stopped. speed is in bytes per second.
func describeProgress(written, missed uint64, speed float64) string {
	text := fmt.Sprintf("wrote %s of %s before the catch-up was stopped",
		units.Size(written).Human(), units.Size(missed).Human())
	remainingBytes := float64(clampedSub(missed, written))
	if speed > 0 && remainingBytes > 0 {
		remainingTime := units.FromSeconds(remainingBytes / speed).Round(time.Second)
		text += fmt.Sprintf("; the rest would take %v at that rate", remainingTime)
	}
	return text
}

// recordErrors counts the log lines about a failed catch-up. After most such failures, the catch-up starts
// over. If there are any such lines, they become the log of the round.
func (c *catchupRound) recordErrors() {
	lines := slices.DeleteFunc(c.logLines(c.round.Start), func(l serverLine) bool {
		return l.Kind != serverlog.CatchupFailed && l.Kind != serverlog.RaftCatchupFailed
	})
	c.round.System.Log = firstLogLines(lines)
	c.round.Add(measure.Value(metrics.CatchupErrors, float64(len(lines))))
}

var errCatchupTimeout = errors.New("catch-up timed out")

// pollInterval is the time between requests for a server's stream state.
const pollInterval = 50 * time.Millisecond

// awaitCurrent waits until the target has held, in each stream, every message that the leader held just before. It
// passes the target's progress to c.syncer.
func (c *catchupRound) awaitCurrent(ctx context.Context) error {
	// Under load, the streams are hardly ever all current at the same moment.
	wasCurrent := make([]bool, len(c.layout.Streams))
	for {
		// A server that does not answer is asked again.
		leaderStates, leaderErr := c.streamStates(ctx, witnessServer)
		targetStates, targetErr := c.streamStates(ctx, targetServer)
		if leaderErr == nil && targetErr == nil {
			c.syncer.received.Store(totalBytes(targetStates))
			for i, leader := range leaderStates {
				isCurrent := leader.Last > 0 && missingMessages(targetStates[i], leader.Last) == 0
				wasCurrent[i] = wasCurrent[i] || isCurrent
			}
		}
		if !slices.Contains(wasCurrent, false) {
			return nil
		}
		if err := c.checkAlive(ctx); err != nil {
			return err
		}
		if err := blocking.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// streamStates returns the state of each stream on a server. That of a stream which the server lacks is the zero value.
func (c *catchupRound) streamStates(ctx context.Context, server int) ([]testcluster.StreamState, error) {
	replicas, err := c.cluster.Node(server).Streams(ctx)
	byName := map[string]testcluster.StreamState{}
	for _, replica := range replicas {
		byName[replica.Name] = replica.State
	}
	var states []testcluster.StreamState
	for _, s := range c.layout.Streams {
		states = append(states, byName[s.Name])
	}
	return states, err
}

func totalBytes(states []testcluster.StreamState) (bytes uint64) {
	for _, state := range states {
		bytes += state.Bytes
	}
	return bytes
}

// missingMessages counts the sequences from 1 to last that s lacks. The probe deletes no messages, so every
// absent sequence is missing.
func missingMessages(s testcluster.StreamState, last uint64) uint64 {
	if s.Messages == 0 {
		return last
	}
	beforeFirst := s.First - 1
	gaps := s.Last - s.First + 1 - s.Messages
	afterLast := clampedSub(last, s.Last)
	return beforeFirst + gaps + afterLast
}

// recordMissing records the largest number of acknowledged messages that any server lacks. It skips the
// target if its catch-up timed out.
func (c *catchupRound) recordMissing(ctx context.Context) error {
	var maxMissing uint64
	for server := range testcluster.Size {
		if server == targetServer && c.timedOut {
			continue
		}
		maxMissing = max(maxMissing, c.missingAfterWait(ctx, server))
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.round.Add(measure.Value(metrics.CatchupMissing, float64(maxMissing)))
	return nil
}

// missingAfterWait waits up to requestTimeout for a server to hold every acknowledged message, and returns how
// many it still lacks.
func (c *catchupRound) missingAfterWait(ctx context.Context, server int) uint64 {
	lastKnown := make([]testcluster.StreamState, len(c.layout.Streams))
	deadline := time.Now().Add(requestTimeout)
	for {
		if states, err := c.streamStates(ctx, server); err == nil {
			lastKnown = states
		}
		var missing uint64
		for i, state := range lastKnown {
			missing += missingMessages(state, c.lastAcked[i].Load())
		}
		if missing == 0 || time.Now().After(deadline) {
			return missing
		}
		if err := blocking.Sleep(ctx, pollInterval); err != nil {
			return missing
		}
	}
}
