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
// The streams are in their steady state from the first message on: at their limits and out of phase, with their
// old blocks on the disk only and their new ones being written back.
type Emulation struct {
	Workload workload.Workload
	// Fraction is the share of the rates, streams, consumers and keys that runs; 0 is all. Fit sets it,
	// and LimitedBy to the resource that is too small for more.
	Fraction  float64
	LimitedBy measure.Resource
	// Duration is that of a round, which Fit sets. A longer one reaches more blocks.
	Duration time.Duration
	// SampleBytes limits the values with which KV buckets are filled, and also the old blocks that gets and puts
	// load. Fit sets it; 0 is the maximum.
	SampleBytes int64
	// BesideLiveData limits the rate at which the streams are filled.
	BesideLiveData bool
}

// replay is a running Emulation.
type emulator struct {
	workload workload.Workload // the part that runs
	horizon  time.Duration     // see Emulation.horizon
	dir      string
	key      natsfs.Key
	server   *natsfs.Server
	groups   []*emulatedGroup
	streams  []*emulatedStream // of all groups
	cache    *measure.Cache    // of the blocks that must be cold at the start; nil if there are none

	start    time.Time
	started  chan struct{} // closed once start is set
	stopLoad context.CancelFunc
	counter  activity.Counter // of stored messages
	clients  sync.WaitGroup
	closed   chan struct{}
	// failure is done, with the error as its cause, once an operation has failed.
	failure context.Context
	fail    context.CancelCauseFunc
}

// setupConcurrency lets streams and consumers share fsyncs while they are created.
const setupConcurrency = 64

// open creates the streams and consumers in dir. On an error it closes them.
func (p Emulation) open(ctx context.Context, env *Env, dir string) (_ *emulator, err error) {
	r := &emulator{
		workload: p.running(), horizon: p.horizon(), dir: dir, key: natsfs.NewKey(), stopLoad: func() {},
		started: make(chan struct{}), closed: make(chan struct{}), counter: env.Meter.Counter(activity.Messages, 1),
	}
	r.failure, r.fail = context.WithCancelCause(context.Background())
	specs := p.randomReadSpecs()
	for i, g := range r.workload.Streams {
		r.groups = append(r.groups, &emulatedGroup{
			StreamGroup: g, subject: r.workload.Subject(i), payload: newPayloadPool(g.Size),
			latency: newSharedRecorder(g.Count, env.Duration),
			random:  randomReads{randomReadSpec: specs[i]},
		})
		if g.GetRate > 0 {
			r.groups[i].random.getLatency = newSharedRecorder(g.Count, env.Duration)
		}
	}
	if r.server, err = startServer(ctx, r.workload.Server, dir, r.key); err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	timeoutCtx, cancel := context.WithTimeoutCause(ctx, setupTimeout(r.workload), ErrAborted)
	defer cancel()
	fill := &prefiller{deadline: time.Now().Add(maxPrefillTime)}
	if p.BesideLiveData {
		fill.rate = maxLiveBytesPerSecond
	}
	err = r.create(timeoutCtx, fill)
	switch {
	case err == nil:
		return r, nil
	case timeoutCtx.Err() != nil: // stores are still being created, so they cannot be closed
		return nil, joinErrors(context.Cause(ctx), ErrAborted)
	}
	return nil, joinErrors(withVolumeError(ctx, env.Dir, err), r.close(ctx))
}

// create creates and fills the streams, and then creates their consumers.
func (r *emulator) create(ctx context.Context, fill *prefiller) error {
	var consumers []*emulatedConsumer
	for _, stream := range jsload.NewLayout(r.workload, streamPrefix, subjectPrefix).Streams {
		s := newEmulatedStream(r, stream)
		if r.workload.Server.SerialFsyncs(s.Group) > 0 {
			s.busy = &busyClock{}
		}
		r.streams, s.group.streams = append(r.streams, s), append(s.group.streams, s)
		consumers = append(consumers, s.consumers...)
	}
	sampled := r.withRandomReads()
	err := forEach(ctx, len(sampled), prefillConcurrency, func(i int) error {
		return r.openBlockSample(ctx, fill, sampled[i])
	})
	if err != nil {
		return err
	}
	// Many small streams must share their fsyncs, and large ones must not flood a slow volume.
	var small, large []*emulatedStream
	for _, s := range r.streams {
		if s.steady.Prefill*s.RecordSize()+keyBytes(s.Group)/int64(s.Group.Count) < prefillChunk/8 {
			small = append(small, s)
		} else {
			large = append(large, s)
		}
	}
	err = forEach(ctx, len(large), prefillConcurrency, func(i int) error { return large[i].fillOld(ctx, fill) })
	if err == nil {
		err = forEach(ctx, len(small), setupConcurrency, func(i int) error { return small[i].fillOld(ctx, fill) })
	}
	if err == nil {
		err = forEach(ctx, len(r.streams), setupConcurrency, func(i int) error { return r.streams[i].open(ctx, fill) })
	}
	if err != nil {
		return err
	}
	r.cache = fill.cache
	return forEach(ctx, len(consumers), setupConcurrency, func(i int) error { return consumers[i].open(ctx) })
}

// withRandomReads returns the groups that have gets or KV puts.
func (r *emulator) withRandomReads() []*emulatedGroup {
	return slices.DeleteFunc(slices.Clone(r.groups), func(g *emulatedGroup) bool { return g.random.blocks.blockBytes == 0 })
}

// active returns the groups that publish, get or replay.
func (r *emulator) active() []*emulatedGroup {
	idle := func(g *emulatedGroup) bool { return g.Rate == 0 && g.GetRate == 0 && g.ColdReadRate() == 0 }
	return slices.DeleteFunc(slices.Clone(r.groups), idle)
}

// busiest returns the stream that stores the most bytes per second.
func (r *emulator) busiest() *emulatedStream {
	rate := func(s *emulatedStream) float64 { return s.Group.ByteRate() / float64(s.Group.Count) }
	return slices.MaxFunc(r.streams, func(a, b *emulatedStream) int { return cmp.Compare(rate(a), rate(b)) })
}

// startLoad starts publishes and gets at the workload's rates, until stopLoad is called.
func (r *emulator) startLoad(ctx context.Context) {
	ctx, r.stopLoad = context.WithCancel(ctx)
	stopCounter := r.counter.Start()
	context.AfterFunc(ctx, stopCounter)
	r.start = time.Now()
	close(r.started)
	for _, s := range r.streams {
		if s.Group.Rate > 0 {
			r.clients.Go(func() { r.check(s.publish(ctx)) })
		}
		if s.Group.GetRate > 0 {
			r.clients.Go(func() { r.check(s.serveGets(ctx)) })
		}
	}
	go func() { r.check(writeback.Run(ctx, r.writebackStores())) }()
}

// check records the first error of a background operation.
func (r *emulator) check(err error) {
	if err != nil && !r.isClosed() { // closed stores return errors
		r.fail(err)
	}
}

// isClosed reports whether close has been called.
func (r *emulator) isClosed() bool {
	select {
	case <-r.closed:
		return true
	default:
		return false
	}
}

// err returns the first error of a background operation, or nil.
func (r *emulator) err() error { return context.Cause(r.failure) }

// raftGroups returns the Raft groups of the streams' consumers, and then their own.
func raftGroups(streams []*emulatedStream) (all []*natsfs.Group) {
	var ofStreams []*natsfs.Group
	for _, s := range streams {
		if s.log.group != nil {
			ofStreams = append(ofStreams, s.log.group)
		}
		for _, c := range s.consumers {
			if c.log.group != nil {
				all = append(all, c.log.group)
			}
		}
	}
	return append(all, ofStreams...)
}

// close stops the load and leaves the stores as a kill would. It returns ErrAborted if that takes
// too long.
func (r *emulator) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), emulationCloseTimeout(r.workload))
	defer cancel()
	r.stopLoad()
	close(r.closed)
	err := await(ctx, func() error {
		r.clients.Wait()
		var all errgroup.Group
		all.SetLimit(setupConcurrency)
		for _, g := range raftGroups(r.streams) {
			all.Go(func() error { g.Stop(); return nil })
		}
		_ = all.Wait() // no call returns an error
		for _, s := range r.streams {
			if s.store != nil {
				all.Go(s.store.Abandon)
			}
		}
		for _, g := range r.groups {
			if g.random.sample != nil {
				all.Go(g.random.sample.store.Abandon)
			}
		}
		return errors.Join(all.Wait(), r.server.Close(ctx))
	})
	if ctx.Err() != nil {
		return ErrAborted
	}
	return err
}

// writebackStores returns the stores whose blocks age while the load runs.
func (r *emulator) writebackStores() (stores []*writeback.Store) {
	for _, s := range r.streams {
		if s.Group.Rate == 0 && !s.steady.Cold {
			continue
		}
		stores = append(stores, &writeback.Store{
			Dir: s.store.Dir(), Evict: s.steady.Cold,
			DirtyBytes: s.steady.Dirty * s.RecordSize(), DirtyFor: s.steady.DirtyFor,
		})
		for _, g := range raftGroups([]*emulatedStream{s}) {
			stores = append(stores, &writeback.Store{Dir: g.Log().Dir()})
		}
	}
	return stores
}
