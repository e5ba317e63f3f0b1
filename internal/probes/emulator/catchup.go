package emulator

// This file runs a leader's side of a catch-up beside the load. The emulated streams hold too little for that, so a
// blockSample stands in for their old blocks. Each stream that is being sent loads one block after another, as
// runCatchup does in nats-server's jetstream_cluster.go. What counts is how long the publishes of the load wait meanwhile.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
)

const (
	// The streams are sent for at least minCatchupTime and minCatchupLoads, and then for as long as the load is more than
	// drainedBacklog behind, so that a stream which cannot keep up shows that. No load starts after maxCatchupTime.
	minCatchupTime  = 3 * time.Second
	maxCatchupTime  = 10 * time.Second
	minCatchupLoads = 3
	drainedBacklog  = 250 * time.Millisecond
	// CatchupTimeout limits a catch-up. A sample has only the blocks that the volume wrote within maxSampleFillTime.
	CatchupTimeout = maxCatchupTime + 3*maxSampleFillTime + MaxBacklog
	// catchupMessageSize is large, so that the sample is quick to fill. The reads do not depend on it.
	catchupMessageSize = 16 << 10
)

// catchupSpec is the size of the catch-up that an emulator runs. It is zero if there is none.
type catchupSpec struct {
	blocks blockSampleSpec // with one cold block for each stream that is sent, and one for the load
	// receives makes the emulator store as much as it sends, as the new server does.
	receives bool
}

// catchupMessages describes the messages of the catch-up.
var catchupMessages = workload.StreamGroup{Count: 1, Size: catchupMessageSize}

// catchupSpec returns the catch-up of the whole workload, whichever fraction of its load runs. Several volumes divide
// the streams among them, and each also receives its first loads. A backend that they share then has the I/O of one replacement.
func (p Config) catchupSpec() catchupSpec {
	c := p.Workload.Catchup()
	if p.CatchupVolumes == 0 || c.Streams == 0 {
		return catchupSpec{}
	}
	record := catchupMessages.RecordSize()
	messagesPerBlock := max(1, int64(c.Burst)/int64(c.Streams)/record)
	blockBytes := messagesPerBlock * record
	streams := int64(math.Ceil(float64(c.Streams) / float64(p.CatchupVolumes)))
	streams = min(streams, max(1, p.SampleBytes/blockBytes))
	return catchupSpec{
		blocks:   blockSampleSpec{coldBlocks: streams + 1, messagesPerBlock: messagesPerBlock, blockBytes: blockBytes},
		receives: p.CatchupVolumes > 1,
	}
}

// HasCatchup reports whether the emulator runs a catch-up.
func (p Config) HasCatchup() bool { return p.catchupSpec().blocks.needed() }

// footprint returns the space for the sample, and for the blocks that are received.
func (c catchupSpec) footprint() Footprint {
	blocks := c.blocks
	if c.receives {
		blocks.coldBlocks += minCatchupLoads * blocks.coldBlocks
	}
	return blocks.footprint()
}

// memory returns the bytes for the blocks that are loaded at once.
func (c catchupSpec) memory() int64 {
	const inHeapAndPageCache = 2
	return inHeapAndPageCache * c.blocks.coldBlocks * c.blocks.blockBytes
}

// openCatchupSample creates and fills the sample of the catch-up, if there is one.
func (e *Emulator) openCatchupSample(ctx context.Context, filler *prefiller) (err error) {
	spec := e.config.catchupSpec().blocks
	if !spec.needed() {
		return nil
	}
	e.sent, err = e.openBlockSample("catchup", spec, catchupMessages)
	if err != nil {
		return err
	}
	return e.sent.fill(ctx, filler)
}

// RunCatchup sends the streams while the load runs. It returns a round with the latencies of the block loads, and of the
// messages that were stored meanwhile. It returns the round with an error too.
func (e *Emulator) RunCatchup(ctx context.Context, startSampler StartSampler) (measure.Round, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, CatchupTimeout, blocking.ErrAborted)
	defer cancel()
	stopSampler := startSampler()
	streams := len(e.sent.cold) - 1 // fewer than planned if the volume was too slow to fill the sample
	c := &catchup{
		Emulator: e, start: time.Now(), ownBlock: <-e.sent.cold,
		loads: newSharedRecorder(streams, maxCatchupTime), writes: newSharedRecorder(len(e.streams), maxCatchupTime),
	}
	c.lacksColdLoad.Store(e.config.Workload.MeetsColdBlocks())
	e.catchup.Store(c)
	err := blocking.Await(ctx, func() error { return c.run(ctx, streams) })
	e.catchup.Store(nil)

	elapsed := time.Since(c.start)
	stats := stopSampler()
	stats.Cache = e.cache
	loads := c.loads.distribution()
	loads.Censor(elapsed.Seconds(), elapsed.Seconds(), max(0, int64(streams)-loads.Count()))
	round := measure.NewRound(c.start, elapsed, stats, measure.Latency(metrics.CatchupBlockLoad, loads))
	if writes := c.writes.distribution(); writes.Count() > 0 {
		round.Add(measure.Latency(metrics.CatchupBlockWrite, writes))
	}
	return round, cmp.Or(err, e.Err())
}

// catchup is a running catch-up.
type catchup struct {
	*Emulator
	start         time.Time
	loads, writes *sharedRecorder
	// ownBlock stands in for the next old block of a full stream. lacksColdLoad is set until a publish has loaded it.
	ownBlock      sampleBlock
	lacksColdLoad atomic.Bool
}

// run sends a number of streams, and then waits for the messages that have queued meanwhile.
func (c *catchup) run(ctx context.Context, streams int) error {
	sentBlocks := make(chan struct{}, minCatchupLoads*streams)
	var senders, receiver errgroup.Group
	if c.config.catchupSpec().receives {
		receiver.Go(func() error { return c.receive(sentBlocks) })
	}
	buckets := c.lockedBuckets()
	for i := range streams {
		block := <-c.sent.cold
		lock := sync.Locker(&sync.Mutex{}) // which nobody else takes
		if i < len(buckets) {
			lock = buckets[i].isolation.RLocker()
		}
		senders.Go(func() error { return c.send(i, block, lock, sentBlocks) })
	}
	sendErr := senders.Wait()
	close(sentBlocks)
	if err := cmp.Or(sendErr, receiver.Wait()); err != nil {
		return fmt.Errorf("catch-up: %w", err)
	}
	end := time.Now()
	for _, g := range c.groups {
		for g.oldestUnstored().Before(end) && c.Err() == nil {
			if err := blocking.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockedBuckets returns the streams whose publishes wait whenever their copy loads a block.
func (c *catchup) lockedBuckets() (buckets []*emulatedStream) {
	whole := c.config.Workload // the emulated buckets have fewer keys
	for _, s := range c.streams {
		if whole.Server.LocksWhileSent(whole.Streams[s.GroupIndex]) {
			buckets = append(buckets, s)
		}
	}
	return buckets
}

// send loads a block from the volume again and again, and holds a lock during each load. It reports the first loads to sentBlocks.
func (c *catchup) send(stream int, block sampleBlock, lock sync.Locker, sentBlocks chan<- struct{}) error {
	for n := 0; c.goesOn(n); n++ {
		began := time.Now()
		lock.Lock()
		_, err := c.sent.store.LoadMsg(block.firstSeq)
		lock.Unlock()
		if err != nil {
			return err
		}
		c.loads.record(stream, time.Since(c.start), time.Since(began))
		if n < minCatchupLoads {
			sentBlocks <- struct{}{}
		}
		if _, err := c.sent.evict(block); err != nil {
			return err
		}
	}
	return nil
}

// goesOn reports whether a stream that has sent some blocks sends another.
func (c *catchup) goesOn(loads int) bool {
	now := time.Now()
	elapsed := now.Sub(c.start)
	if loads > 0 && elapsed >= maxCatchupTime {
		return false
	}
	isBehind := func(g *emulatedGroup) bool { return now.Sub(g.oldestUnstored()) > drainedBacklog }
	return loads < minCatchupLoads || elapsed < minCatchupTime || slices.ContainsFunc(c.groups, isBehind)
}

// loadColdBlock makes one publish load an old block while the streams are sent, as it does to delete the oldest message. A busy
// stream reaches its own next block in that time, but a quiet one only during a copy of the real size. c may be nil.
func (c *catchup) loadColdBlock(s *emulatedStream) error {
	const queueFillTime = 100 * time.Millisecond
	if c == nil || time.Since(c.start) < queueFillTime || !s.steady.Cold {
		return nil
	}
	isQuiet := s.Group.ColdReadThroughput()*minCatchupTime.Seconds() < float64(int64(s.Group.Count)*s.blockSize)
	if !isQuiet || !c.lacksColdLoad.CompareAndSwap(true, false) {
		return nil
	}
	_, err := c.sent.store.LoadMsg(c.ownBlock.firstSeq)
	return err
}

// receive stores a block for each one that is sent. It writes back whatever has arrived, so that it keeps up with
// many senders.
func (c *catchup) receive(sentBlocks <-chan struct{}) error {
	received, err := c.openBlockSample("received", c.sent.blockSampleSpec, catchupMessages)
	if err != nil {
		return err
	}
	for range sentBlocks {
		err = received.appendMessages(received.messagesPerBlock)
		if err == nil && len(sentBlocks) == 0 {
			err = received.store.SyncBlocks()
		}
		if err != nil {
			break
		}
	}
	return cmp.Or(err, received.store.Abandon())
}

// recordWrite counts a message of the load that was stored at a time. c may be nil.
func (c *catchup) recordWrite(stream int, stored time.Time, latency time.Duration) {
	if c == nil {
		return
	}
	// The part of a wait that came before the catch-up has another cause.
	sinceStart := stored.Sub(c.start)
	c.writes.record(stream, sinceStart, max(0, min(latency, sinceStart)))
}
