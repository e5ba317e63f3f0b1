package probes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// storeParams are the parameters of probes whose streams lie in an embedded
// nats-server.
type storeParams struct {
	MessageSize measure.Size `param:"message-size" min:"1" max:"8388608" help:"payload of a message"`
	Cipher      string       `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest"`
	Compression string       `param:"compression" choices:"none,s2" help:"compression of full blocks"`
	Slots       int          `param:"io-semaphore" min:"4" max:"8192" help:"I/O slots of the server"`
}

func defaultStores() storeParams {
	return storeParams{MessageSize: 1 << 10, Cipher: "none", Compression: "none", Slots: natsfs.DefaultSlots}
}

// server is what the embedded nats-server of a round below dir is to be.
func (p storeParams) server(dir string) natsfs.Options {
	return natsfs.Options{StoreDir: dir, Slots: p.Slots, Cipher: natsfs.Cipher(p.Cipher)}
}

// writerParams are the parameters of probes that write to streams, of an embedded server or
// of a real group.
type writerParams struct {
	storeParams
	Streams     int          `param:"streams" min:"1" max:"64" help:"streams, each with a store of its own"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"writers in total, spread over the streams; at least one for each stream"`
	Sync        string       `param:"sync" choices:"default,always" help:"sync_interval: default (2 minutes) or always"`
	MaxBytes    measure.Size `param:"max-bytes" min:"1048576" help:"size of a stream; older messages are discarded"`
}

func defaultWriters() writerParams {
	return writerParams{storeParams: defaultStores(), Streams: 4, Concurrency: 4, Sync: "default", MaxBytes: 24 << 20}
}

// streamParams are the parameters of probes that write to the streams of an embedded
// server.
type streamParams struct {
	writerParams
	retentionParams
}

func defaultStreams() streamParams {
	return streamParams{writerParams: defaultWriters(), retentionParams: retentionParams{History: 1}}
}

// need is the room for the streams: what they hold, a quarter more for the
// block that is being discarded, and a block being written or compressed.
func (p streamParams) need() Footprint {
	p.adjust()
	perStream := int64(p.MaxBytes) + int64(p.MaxBytes)/4 + 8<<20 + p.removedBytes()
	return Footprint{Bytes: int64(p.Streams) * perStream, Files: int64(p.Streams)*64 + 64}
}

// adjust raises the writers to one a stream. Fewer are no error: the flag --concurrency
// goes to all probes alike, and 1 makes sense for others.
func (p *writerParams) adjust() { p.Concurrency = max(p.Concurrency, p.Streams) }

// adjust also raises the size of a stream to what never discards what it is to keep.
func (p *streamParams) adjust() {
	p.writerParams.adjust()
	p.retentionParams.adjust()
	p.MaxBytes = max(p.MaxBytes, measure.Size(2*p.keptBytes()))
}

// writers is the number of writers of one stream; where the streams do not
// divide the writers evenly, the first ones have one more.
func (p writerParams) writers(stream int) int {
	n := p.Concurrency / p.Streams
	if stream < p.Concurrency%p.Streams {
		n++
	}
	return max(1, n)
}

// gentleRate is up to how many messages a second an open loop may run beside
// live data: what a busy server stores by itself. Far above it the rate caps
// nothing, for few volumes keep up with it, and an open loop that runs behind
// writes as fast as a closed one.
const gentleRate = 10_000

// gentle says whether messages at a rate may run beside live data. What streams keep is
// stored before, as fast as can be.
func (p streamParams) gentle(rate float64) bool { return rate <= gentleRate && p.kept() == 0 }

// streams are the real stores of one embedded server.
type streams struct {
	server   *natsfs.Server
	stores   []*natsfs.Store
	subjects []string
	payload  []byte
	dir      string
	quiet    int            // lines that the server logged before its streams were there
	queues   []*workQueue   // what the streams are; nil where they are none
	buckets  []*bucket      // the same
	logs     []raftLog      // where messages wait for them; else nil
	entries  atomic.Int64   // that went into the logs
	inTurn   *rand.Rand     // not nil where messages without a Raft log wait in turn: for newAlone
	removals []load.Outcome // of the queues, of the last run
}

// closeWait bounds the shutdown of a server; one that takes longer is left to
// end with the worker.
const closeWait = 3 * time.Second

// open starts a server below the round's directory and makes the streams with what they
// keep.
func (p streamParams) open(ctx context.Context, env *Env) (*streams, error) {
	p.adjust()
	first, key := p, natsfs.NewKey()
	if p.kept() > 0 {
		first.Sync = "default" // else storing that would be a flush for each message
	}
	s, err := first.openWith(ctx, env, key, func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		return server.CreateStream(ctx, p.stream(i))
	})
	if err != nil {
		return nil, err
	}
	if err := s.fillKept(ctx, p); err != nil {
		return nil, cutOr(err, s.close(ctx))
	}
	if first.Sync == p.Sync {
		return s, nil
	}
	if err := errors.Join(s.close(ctx), Settle(env.Dir)); err != nil {
		return nil, err
	}
	again, err := p.openWith(ctx, env, key, func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		return server.Stream(p.stream(i))
	})
	if err != nil {
		return nil, err
	}
	again.queues = s.queues
	return again, nil
}

// stream is the i-th stream.
func (p streamParams) stream(i int) natsfs.StreamConfig {
	subject := streamSubject(i)
	if p.Keys > 0 {
		subject += ".*"
	}
	return natsfs.StreamConfig{
		Name: streamName(i), Subjects: []string{subject}, WorkQueue: p.WorkQueue > 0,
		MaxBytes: int64(p.MaxBytes), MaxAge: p.TTL, PerSubject: p.perSubject(), Compression: natsfs.Compression(p.Compression),
	}
}

// openWith starts a server and makes each stream's store in it.
func (p streamParams) openWith(ctx context.Context, env *Env, key natsfs.Key, makeStore func(server *natsfs.Server, i int) (*natsfs.Store, error)) (*streams, error) {
	options := p.server(env.Dir)
	options.Key, options.SyncAlways = key, p.Sync == "always"
	server, err := natsfs.Open(ctx, options)
	if err != nil {
		return nil, withCause(ctx, env.Dir, fmt.Errorf("start the embedded nats-server: %w", err))
	}
	s := &streams{server: server, payload: payload(env.Rand, int(p.MessageSize)), dir: env.Dir}
	for i := range p.Streams {
		store, err := makeStore(server, i)
		if err != nil {
			return nil, cutOr(withCause(ctx, env.Dir, err), s.close(ctx))
		}
		s.stores, s.subjects = append(s.stores, store), append(s.subjects, streamSubject(i))
		if p.WorkQueue > 0 {
			s.queues = append(s.queues, newWorkQueue(env.Rand))
		}
		if p.Keys > 0 {
			s.buckets = append(s.buckets, p.newBucket(i, env.Rand))
		}
	}
	s.quiet = len(server.Warnings())
	return s, nil
}

func streamName(i int) string    { return fmt.Sprintf("STOREBENCH-%d", i) }
func streamSubject(i int) string { return fmt.Sprintf("storebench.%d", i) }

// warn puts what nats-server logged since its streams were there into the
// warnings of the first measurement: earlier lines are about its configuration.
func (s *streams) warn(measured []measure.Measurement) []measure.Measurement {
	if len(measured) > 0 {
		for _, line := range serverWarnings(s.server, s.quiet, s.dir) {
			measured[0].Warnings = addWarning(measured[0].Warnings, line)
		}
	}
	return measured
}

// close closes the stores that are no streams of the server, and shuts it down.
// What does not end within its bound has writes in flight.
func (s *streams) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWait)
	defer cancel()
	closed := make(chan error, 1)
	go func() { closed <- s.closeStores() }()
	select {
	case err := <-closed:
		if s.server.Close(ctx) != nil {
			return cutOr(err, ErrAborted)
		}
		return err
	case <-ctx.Done():
		return ErrAborted
	}
}

func (s *streams) closeStores() (err error) {
	all := s.stores
	for _, log := range s.logs {
		all = append(slices.Clip(all), log.store)
	}
	for _, store := range all {
		if store.Alone() {
			err = errors.Join(err, store.Close())
		}
	}
	return err
}

// store is one message on one stream.
func (s *streams) store(stream int) error {
	if s.buckets != nil {
		return s.buckets[stream].put(s.stores[stream], s.payload)
	}
	seq, err := s.stores[stream].StoreMsg(s.subjects[stream], nil, s.payload)
	if err == nil && s.queues != nil {
		s.queues[stream].add(seq)
	}
	return err
}

// waitsAfter returns a function that reports the I/O semaphore waits since the end of a
// warm-up that begins now.
func (s *streams) waitsAfter(warmup time.Duration) func() *measure.SemaphoreWaits {
	var before atomic.Pointer[natsfs.SlotWaits]
	mark := func() {
		w := s.server.SlotWaits()
		before.Store(&w)
	}
	if mark(); warmup > 0 {
		time.AfterFunc(warmup, mark)
	}
	return func() *measure.SemaphoreWaits { return slotWaits(s.server.SlotWaits().Sub(*before.Load())) }
}

func slotWaits(w natsfs.SlotWaits) *measure.SemaphoreWaits {
	return &measure.SemaphoreWaits{
		Size: w.Slots, Waiters: w.Waiters, Waits: w.Waits, Seconds: w.Wait.Seconds(), Max: w.MaxWait.Seconds(),
	}
}

// run drives every stream by itself, as in a server: while one stalls, the
// others go on. config returns the load of one stream. Messages of a work queue are
// removed as fast as they come: beside the writers or, in closed loop, by them.
func (s *streams) run(ctx context.Context, config func(stream int) load.Config) ([]load.Outcome, error) {
	outcomes := make([]load.Outcome, len(s.stores))
	s.removals = make([]load.Outcome, len(s.queues))
	var group errgroup.Group
	for i := range s.stores {
		c, op := config(i), s.turn
		if _, closed := c.Pacer.(load.Closed); !closed && s.queues != nil {
			op = s.store
			group.Go(func() (err error) {
				s.removals[i], err = s.acknowledgements(ctx, i, c)
				return err
			})
		}
		write := s.writer(i, c.Workers, op)
		group.Go(func() (err error) {
			outcomes[i], err = load.Run(ctx, c, write)
			return err
		})
	}
	return outcomes, group.Wait()
}

// writer is what the writers of a stream do for each message. In a plain stream that is one function:
// behind a system call the CPU predicts no return, and each one costs 20 to 40 ns.
func (s *streams) writer(stream, writers int, op func(stream int) error) func(int, int64) error {
	if s.logs != nil {
		return func(writer int, _ int64) error {
			if err := s.logs[stream].Publish(writer); err != nil {
				return err
			}
			return op(stream)
		}
	}
	if s.inTurn != nil {
		log := newAlone(writers, s.inTurn, func(messages int) (err error) {
			for range messages {
				err = errors.Join(err, op(stream))
			}
			return err
		})
		return func(writer int, _ int64) error { return log.Publish(writer) }
	}
	if s.buckets != nil || s.queues != nil {
		return func(int, int64) error { return op(stream) }
	}
	store, subject := s.stores[stream], s.subjects[stream]
	return func(int, int64) error {
		_, err := store.StoreMsg(subject, nil, s.payload)
		return err
	}
}
