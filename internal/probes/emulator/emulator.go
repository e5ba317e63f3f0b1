// Package emulator runs the storage side of one nats-server under a workload: the stores of its streams and
// consumers and, if they are replicated, a Raft group of one member for each. It does a server's
// disk I/O for a fraction of the CPU time, because it has no clients, no network and no followers.
//
// The streams are in their steady state from the first message on: at their limits and out of phase, with
// their old blocks on the disk only and their new blocks being written back.
package emulator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/activity"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/sys/writeback"
)

// Config describes what an Emulator runs.
type Config struct {
	Workload workload.Workload
	// Fraction is the part of the rates, streams, consumers and keys that runs, above 0 and up to 1.
	Fraction float64
	// Duration is the planned length of a round. A longer round reaches more blocks.
	Duration time.Duration
	// SampleBytes limits the values with which KV buckets are filled, and also the old blocks that gets,
	// puts and a catch-up load. It is from MinSampleBytes to MaxSampleBytes.
	SampleBytes int64
	// BesideLiveData leaves out the bursts of writeback and of cache misses, which saturate the volume.
	BesideLiveData bool
	// CatchupVolumes is the number of volumes that run a catch-up together, or 0 to prepare none.
	CatchupVolumes int
	// EndsOnSuspicion ends a round once the volume is likely to fail.
	EndsOnSuspicion bool
}

// Emulator runs a Config. A message takes this path through it:
//
//	emulatedStream:    publish ──► opLog ──► apply ──► stream store ◄── serveGets
//	                                                        │
//	                          ┌─────────────────────────────┘
//	                          ▼
//	emulatedConsumer:  deliverMessages ──► opLog ──► apply ──► consumer state
//	                                         ▲           │
//	                                         └ sendAcks ◄┘
//
// An opLog goes through a Raft log if its stream or consumer is replicated. If acks remove messages, the last
// ack of a message submits its removal to the opLog of the stream.
type Emulator struct {
	config   Config
	workload workload.Workload // the part that runs
	key      natsfs.Key
	server   *natsfs.Server
	groups   []*emulatedGroup
	streams  []*emulatedStream       // of all groups
	cache    *measure.Cache          // of the blocks that must be cold at the start; nil if there are none
	sent     *blockSample            // the old blocks of a catch-up; nil if there is none
	catchup  atomic.Pointer[catchup] // nil unless one is running

	start    time.Time     // of the load
	started  chan struct{} // closed once start is set
	stopLoad context.CancelFunc
	counter  activity.Counter // of stored messages
	clients  sync.WaitGroup   // the goroutines that publish and get
	closed   chan struct{}    // closed by Close
	// failure is done, with the error as its cause, once an operation has failed.
	failure context.Context
	fail    context.CancelCauseFunc
}

// setupConcurrency lets streams and consumers share fsyncs while they are created.
const setupConcurrency = 64

// New returns an emulator that has no streams yet. It takes over server, which encrypts with key. Its latency
// recorders are sized for a round of the expected length. meter counts the stored messages, and may be nil.
func New(p Config, server *natsfs.Server, key natsfs.Key, expected time.Duration, meter *activity.Meter) *Emulator {
	e := &Emulator{
		workload: p.ScaledWorkload(),
		key:      key,
		server:   server,
		config:   p,
		started:  make(chan struct{}),
		stopLoad: func() {},
		counter:  meter.Counter(activity.Messages, 1),
		closed:   make(chan struct{}),
	}
	e.failure, e.fail = context.WithCancelCause(context.Background())
	linked := e.workload.Server
	linked.SyncsNewFiles = natsfs.SyncsNewFiles(natsfs.LinkedVersion)
	specs := p.randomReadSpecs()
	for i, config := range e.workload.Streams {
		g := &emulatedGroup{
			StreamGroup:  config,
			costs:        e.workload.Server.Costs(config),
			linkedCosts:  linked.Costs(config),
			isBucket:     config.Kind() == workload.KindKV,
			label:        e.workload.Scope(i),
			payloads:     natsfs.NewPayloadPool(int64(config.Size)),
			storeLatency: newSharedRecorder(config.Count, expected),
			random:       randomReads{randomReadSpec: specs[i]},
		}
		if g.GetRate > 0 {
			g.random.getLatency = newSharedRecorder(g.Count, expected)
		}
		e.groups = append(e.groups, g)
	}
	return e
}

// Server returns the server that holds the stores.
func (e *Emulator) Server() *natsfs.Server { return e.server }

// CreateAssets creates and fills the block samples and the streams, and then creates the consumers.
// It writes at most maxThroughput bytes per second, unless that is 0.
func (e *Emulator) CreateAssets(ctx context.Context, maxThroughput float64) error {
	filler := newPrefiller(maxThroughput)
	var consumers []*emulatedConsumer
	for _, stream := range jsload.NewLayout(e.workload, "STOREBENCH", "storebench").Streams {
		s := newEmulatedStream(e, stream)
		e.streams = append(e.streams, s)
		s.group.streams = append(s.group.streams, s)
		consumers = append(consumers, s.consumers...)
	}
	if err := e.openBlockSamples(ctx, filler); err != nil {
		return err
	}
	if err := e.openCatchupSample(ctx, filler); err != nil {
		return err
	}
	if err := e.fillOldMessages(ctx, filler); err != nil {
		return err
	}
	err := blocking.ForEach(ctx, len(e.streams), setupConcurrency, func(i int) error { return e.streams[i].open(ctx, filler) })
	if err != nil {
		return err
	}
	e.cache = filler.cache
	return blocking.ForEach(ctx, len(consumers), setupConcurrency, func(i int) error { return consumers[i].open(ctx) })
}

// groupsWithRandomReads returns the groups that have gets or KV puts.
func (e *Emulator) groupsWithRandomReads() []*emulatedGroup {
	needsNoSample := func(g *emulatedGroup) bool { return !g.random.blocks.needed() }
	return slices.DeleteFunc(slices.Clone(e.groups), needsNoSample)
}

// activeGroups returns the groups that have publishes, gets, or consumers that read old messages.
func (e *Emulator) activeGroups() []*emulatedGroup {
	idle := func(g *emulatedGroup) bool { return g.Rate == 0 && g.GetRate == 0 && g.ColdReadThroughput() == 0 }
	return slices.DeleteFunc(slices.Clone(e.groups), idle)
}

// busiestStream returns the stream that stores the most bytes per second.
func (e *Emulator) busiestStream() *emulatedStream {
	byteRate := func(s *emulatedStream) float64 { return s.Group.ByteRate() / float64(s.Group.Count) }
	return slices.MaxFunc(e.streams, func(a, b *emulatedStream) int { return cmp.Compare(byteRate(a), byteRate(b)) })
}

// StartLoad starts the publishes and gets at the workload's rates, and the writeback of the blocks. They run
// until StopLoad or Close is called, or ctx is done.
func (e *Emulator) StartLoad(ctx context.Context) {
	ctx, e.stopLoad = context.WithCancel(ctx)
	stopCounter := e.counter.Start()
	context.AfterFunc(ctx, stopCounter)
	e.start = time.Now()
	close(e.started)
	for _, s := range e.streams {
		if s.Group.Rate > 0 {
			e.clients.Go(func() { e.failOn(s.publish(ctx)) })
		}
		if s.Group.GetRate > 0 {
			e.clients.Go(func() { e.failOn(s.serveGets(ctx)) })
		}
	}
	go func() { e.failOn(writeback.Run(ctx, e.writebackStores())) }()
}

// StopLoad ends the load, without waiting for the messages that are due.
func (e *Emulator) StopLoad() { e.stopLoad() }

// writebackStores returns the stores whose blocks age while the load runs: each stream that is written to or
// must stay cold, with its own Raft log and those of its consumers.
func (e *Emulator) writebackStores() []*writeback.Store {
	var stores []*writeback.Store
	for _, s := range e.streams {
		if s.Group.Rate == 0 && !s.steady.Cold {
			continue
		}
		stores = append(stores, &writeback.Store{
			Dir:        s.store.Dir(),
			Evict:      s.steady.Cold,
			DirtyBytes: s.steady.Dirty * s.RecordSize(),
			DirtyFor:   s.steady.DirtyFor,
		})
		for _, raft := range raftGroups([]*emulatedStream{s}) {
			stores = append(stores, &writeback.Store{Dir: raft.Log().Dir()})
		}
	}
	return stores
}

// raftGroups returns the Raft groups of the streams' consumers, followed by the Raft groups of the streams.
func raftGroups(streams []*emulatedStream) []*natsfs.Group {
	var ofConsumers, ofStreams []*natsfs.Group
	for _, s := range streams {
		if s.log.replicated() {
			ofStreams = append(ofStreams, s.log.raft)
		}
		for _, c := range s.consumers {
			if c.log.replicated() {
				ofConsumers = append(ofConsumers, c.log.raft)
			}
		}
	}
	return append(ofConsumers, ofStreams...)
}

// failOn makes the emulator fail if err, the result of a background operation, is not nil. The first error
// wins. Errors after Close are ignored, because every operation on a closed store fails.
func (e *Emulator) failOn(err error) {
	if err != nil && !e.isClosed() {
		e.fail(err)
	}
}

// Err returns the first error of a background operation, or nil.
func (e *Emulator) Err() error { return context.Cause(e.failure) }

// isClosed reports whether Close has been called.
func (e *Emulator) isClosed() bool {
	select {
	case <-e.closed:
		return true
	default:
		return false
	}
}

// Close stops the load and leaves the stores as a killed server would. It returns blocking.ErrAborted if that takes
// longer than Config.CloseTimeout.
// Any corruption that the server logged during the load takes precedence.
func (e *Emulator) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), e.config.CloseTimeout())
	defer cancel()
	e.stopLoad()
	logged := e.server.LoggedCorruption()
	close(e.closed)
	err := blocking.Await(ctx, func() error {
		e.clients.Wait()
		e.stopRaftGroups()
		storesErr := e.abandonStores()
		return errors.Join(storesErr, e.server.Close(ctx))
	})
	if ctx.Err() != nil {
		err = blocking.ErrAborted
	}
	return cmp.Or(logged, err)
}

// stopRaftGroups stops the Raft groups of all streams and consumers, and waits for them.
func (e *Emulator) stopRaftGroups() {
	var stopping errgroup.Group
	stopping.SetLimit(setupConcurrency)
	for _, raft := range raftGroups(e.streams) {
		stopping.Go(func() error {
			raft.Stop()
			return nil
		})
	}
	_ = stopping.Wait() // no call returns an error
}

// abandonStores abandons the stores of the streams and block samples, and returns the first error. A setup
// that failed has opened only some of them.
func (e *Emulator) abandonStores() error {
	var abandoning errgroup.Group
	abandoning.SetLimit(setupConcurrency)
	for _, s := range e.streams {
		if s.store != nil {
			abandoning.Go(s.store.Abandon)
		}
	}
	for _, g := range e.groups {
		if g.random.sample != nil {
			abandoning.Go(g.random.sample.store.Abandon)
		}
	}
	if e.sent != nil {
		abandoning.Go(e.sent.store.Abandon)
	}
	return abandoning.Wait()
}
