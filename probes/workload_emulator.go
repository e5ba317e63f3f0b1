package probes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/activity"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/writeback"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Emulation is the storage side of one nats-server under a workload: the stores of its streams and
// consumers and, if they are replicated, a Raft group of one member for each. It does a server's
// disk I/O for a fraction of the CPU time, because it has no clients, no network and no followers.
//
// The streams are in their steady state from the first message on: at their limits and out of phase, with
// their old blocks on the disk only and their new blocks being written back.
type Emulation struct {
	Workload workload.Workload
	// Fraction is the share of the rates, streams, consumers and keys that runs; 0 means all. Fit sets it.
	Fraction float64
	// LimitedBy is the resource that is too small for a larger Fraction. Fit sets it.
	LimitedBy measure.Resource
	// Duration is the length of a round. A longer round reaches more blocks. Fit sets it.
	Duration time.Duration
	// SampleBytes limits the values with which KV buckets are filled, and also the old blocks that gets and
	// puts load; 0 means the maximum. Fit sets it.
	SampleBytes int64
	// BesideLiveData limits the rate at which the streams are filled.
	BesideLiveData bool
}

// emulator is a running Emulation. A message takes this path through it:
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
type emulator struct {
	workload workload.Workload // the part that runs
	horizon  time.Duration     // see Emulation.horizon
	key      natsfs.Key
	server   *natsfs.Server
	groups   []*emulatedGroup
	streams  []*emulatedStream // of all groups
	cache    *measure.Cache    // of the blocks that must be cold at the start; nil if there are none

	start    time.Time     // of the load
	started  chan struct{} // closed once start is set
	stopLoad context.CancelFunc
	counter  activity.Counter // of stored messages
	clients  sync.WaitGroup   // the goroutines that publish and get
	closed   chan struct{}    // closed by close
	// failure is done, with the error as its cause, once an operation has failed.
	failure context.Context
	fail    context.CancelCauseFunc
}

// setupConcurrency lets streams and consumers share fsyncs while they are created.
const setupConcurrency = 64

// open starts a server in dir, and creates and fills its streams and consumers. It does not start the load.
// After an error, the caller has nothing to close.
func (p Emulation) open(ctx context.Context, env *Env, dir string) (*emulator, error) {
	e := p.newEmulator(env)
	server, err := startServer(ctx, e.workload.Server, dir, e.key)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	e.server = server

	timeoutCtx, cancel := context.WithTimeoutCause(ctx, setupTimeout(e.workload), ErrAborted)
	defer cancel()
	err = e.createAssets(timeoutCtx, newPrefiller(p.BesideLiveData))
	switch {
	case err == nil:
		return e, nil
	case timeoutCtx.Err() != nil: // stores are still being created, so they cannot be closed
		return nil, joinErrors(context.Cause(ctx), ErrAborted)
	}
	return nil, joinErrors(withVolumeError(ctx, env.Dir, err), e.close(ctx))
}

// newEmulator returns an emulator that has its stream groups, but no server and no streams yet.
func (p Emulation) newEmulator(env *Env) *emulator {
	e := &emulator{
		workload: p.scaledWorkload(),
		horizon:  p.horizon(),
		key:      natsfs.NewKey(),
		started:  make(chan struct{}),
		stopLoad: func() {},
		counter:  env.Meter.Counter(activity.Messages, 1),
		closed:   make(chan struct{}),
	}
	e.failure, e.fail = context.WithCancelCause(context.Background())
	specs := p.randomReadSpecs()
	for i, config := range e.workload.Streams {
		g := &emulatedGroup{
			StreamGroup:  config,
			label:        e.workload.Subject(i),
			payloads:     newPayloadPool(config.Size),
			storeLatency: newSharedRecorder(config.Count, env.Duration),
			random:       randomReads{randomReadSpec: specs[i]},
		}
		if g.GetRate > 0 {
			g.random.getLatency = newSharedRecorder(g.Count, env.Duration)
		}
		e.groups = append(e.groups, g)
	}
	return e
}

// createAssets creates and fills the block samples and the streams, and then creates the consumers.
func (e *emulator) createAssets(ctx context.Context, filler *prefiller) error {
	var consumers []*emulatedConsumer
	for _, stream := range jsload.NewLayout(e.workload, streamPrefix, subjectPrefix).Streams {
		s := newEmulatedStream(e, stream)
		e.streams = append(e.streams, s)
		s.group.streams = append(s.group.streams, s)
		consumers = append(consumers, s.consumers...)
	}
	if err := e.openBlockSamples(ctx, filler); err != nil {
		return err
	}
	if err := e.fillOldMessages(ctx, filler); err != nil {
		return err
	}
	err := forEach(ctx, len(e.streams), setupConcurrency, func(i int) error { return e.streams[i].open(ctx, filler) })
	if err != nil {
		return err
	}
	e.cache = filler.cache
	return forEach(ctx, len(consumers), setupConcurrency, func(i int) error { return consumers[i].open(ctx) })
}

// groupsWithRandomReads returns the groups that have gets or KV puts.
func (e *emulator) groupsWithRandomReads() []*emulatedGroup {
	needsNoSample := func(g *emulatedGroup) bool { return !g.random.blocks.needed() }
	return slices.DeleteFunc(slices.Clone(e.groups), needsNoSample)
}

// activeGroups returns the groups that have publishes, gets, or consumers that read old messages.
func (e *emulator) activeGroups() []*emulatedGroup {
	idle := func(g *emulatedGroup) bool { return g.Rate == 0 && g.GetRate == 0 && g.ColdReadThroughput() == 0 }
	return slices.DeleteFunc(slices.Clone(e.groups), idle)
}

// busiestStream returns the stream that stores the most bytes per second.
func (e *emulator) busiestStream() *emulatedStream {
	byteRate := func(s *emulatedStream) float64 { return s.Group.ByteRate() / float64(s.Group.Count) }
	return slices.MaxFunc(e.streams, func(a, b *emulatedStream) int { return cmp.Compare(byteRate(a), byteRate(b)) })
}

// startLoad starts the publishes and gets at the workload's rates, and the writeback of the blocks. They run
// until stopLoad is called or ctx is done.
func (e *emulator) startLoad(ctx context.Context) {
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

// writebackStores returns the stores whose blocks age while the load runs: each stream that is written to or
// must stay cold, with its own Raft log and those of its consumers.
func (e *emulator) writebackStores() []*writeback.Store {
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
// wins. Errors after close are ignored, because every operation on a closed store fails.
func (e *emulator) failOn(err error) {
	if err != nil && !e.isClosed() {
		e.fail(err)
	}
}

// err returns the first error of a background operation, or nil.
func (e *emulator) err() error { return context.Cause(e.failure) }

// isClosed reports whether close has been called.
func (e *emulator) isClosed() bool {
	select {
	case <-e.closed:
		return true
	default:
		return false
	}
}

// close stops the load and leaves the stores as a killed server would. It returns ErrAborted if that takes
// longer than emulationCloseTimeout.
func (e *emulator) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), emulationCloseTimeout(e.workload))
	defer cancel()
	e.stopLoad()
	close(e.closed)
	err := await(ctx, func() error {
		e.clients.Wait()
		e.stopRaftGroups()
		storesErr := e.abandonStores()
		return errors.Join(storesErr, e.server.Close(ctx))
	})
	if ctx.Err() != nil {
		return ErrAborted
	}
	return err
}

// stopRaftGroups stops the Raft groups of all streams and consumers, and waits for them.
func (e *emulator) stopRaftGroups() {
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
func (e *emulator) abandonStores() error {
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
	return abandoning.Wait()
}
