package emulator

// This file runs a leader's side of a catch-up beside the load. The emulated streams hold too little for that, so a
// blockSample stands in for their old blocks. Each stream that is being sent loads one block after another, as
// runCatchup does in nats-server's jetstream_cluster.go.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
)

const (
	// A stream stops after maxCatchupLoads, and starts no load after CatchupTime. The first loads of all streams
	// coincide, so they already show the longest wait.
	maxCatchupLoads = 3
	CatchupTime     = 2 * time.Second
	// CatchupTimeout limits a catch-up. A sample has only the blocks that the volume wrote within maxSampleFillTime.
	CatchupTimeout = 3*maxSampleFillTime + MaxBacklog
	// catchupMessageSize is large, so that the sample is quick to fill. The reads do not depend on it.
	catchupMessageSize = 16 << 10
)

// catchupSpec is the size of the catch-up that an emulator runs. It is zero if there is none.
type catchupSpec struct {
	blocks blockSampleSpec // with one cold block for each stream that is sent
	// receives makes the emulator store as much as it sends, as the new server does.
	receives bool
}

// catchupMessages describes the messages of the catch-up.
var catchupMessages = workload.StreamGroup{Count: 1, Size: catchupMessageSize}

// catchupSpec returns the catch-up of the whole workload, whichever fraction of its load runs. Several volumes divide
// the streams among them, and each also receives. A backend that they share then has the I/O of one replacement.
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
		blocks:   blockSampleSpec{coldBlocks: streams, messagesPerBlock: messagesPerBlock, blockBytes: blockBytes},
		receives: p.CatchupVolumes > 1,
	}
}

// HasCatchup reports whether the emulator runs a catch-up.
func (p Config) HasCatchup() bool { return p.catchupSpec().blocks.needed() }

// footprint returns the space for the sample, and for the blocks that are received.
func (c catchupSpec) footprint() Footprint {
	blocks := c.blocks
	if c.receives {
		blocks.coldBlocks += maxCatchupLoads*blocks.coldBlocks + 1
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
	streams := len(e.sent.cold) // fewer than planned if the volume was too slow to fill the sample
	c := &catchup{
		Emulator: e, start: time.Now(),
		loads: newSharedRecorder(streams, CatchupTime), writes: newSharedRecorder(len(e.streams), CatchupTime),
	}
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
}

// run sends a number of streams, and then waits for the messages that have queued meanwhile.
func (c *catchup) run(ctx context.Context, streams int) error {
	sentBlocks := make(chan struct{}, maxCatchupLoads*streams)
	var senders, receiver errgroup.Group
	if c.config.catchupSpec().receives {
		receiver.Go(func() error { return c.receive(sentBlocks) })
	}
	for i := range streams {
		block := <-c.sent.cold
		senders.Go(func() error { return c.send(i, block, sentBlocks) })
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

// send loads a block from the volume again and again, and reports each load to sentBlocks.
func (c *catchup) send(stream int, block sampleBlock, sentBlocks chan<- struct{}) error {
	for n := 0; n < maxCatchupLoads && (n == 0 || time.Since(c.start) < CatchupTime); n++ {
		began := time.Now()
		if _, err := c.sent.store.LoadMsg(block.firstSeq); err != nil {
			return err
		}
		c.loads.record(stream, time.Since(c.start), time.Since(began))
		sentBlocks <- struct{}{}
		if _, err := c.sent.evict(block); err != nil {
			return err
		}
	}
	return nil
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
