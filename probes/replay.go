package probes

// A replay is the storage side of one nats-server under a workload: the stores of its streams and
// consumers and, if they are replicated, a Raft group of one member for each. It does a server's
// disk I/O for a fraction of the CPU time, because it has no clients, no network and no followers.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// replayParams are the parameters of the probes that run a replay.
type replayParams struct {
	workloadParams
	FsyncPerMessage string  `param:"fsync-per-message" choices:"no,yes" help:"yes: with sync=always a replicated stream also syncs each message, as before nats-server 2.15"`
	Fraction        float64 `param:"fraction" min:"0.000001" max:"1" help:"share of the rate, streams, consumers and keys to run; check lowers it if the machine is too small"`
	LimitedBy       string  `param:"limited-by" choices:"none,CPUs,memory,space,setup-time" help:"why fraction is below 1"`
}

func defaultReplay() replayParams {
	return replayParams{workloadParams: defaultWorkload(), FsyncPerMessage: "no", Fraction: 1, LimitedBy: "none"}
}

func (p *replayParams) takeLoad(l Load) {
	p.workloadParams.takeLoad(l)
	if l.FsyncPerMessage {
		p.FsyncPerMessage = "yes"
	}
}

func (p replayParams) traits() Traits {
	t := p.workloadParams.traits()
	if p.Fraction < 1 {
		t.Fraction, t.LimitedBy = p.Fraction, p.LimitedBy
	}
	return t
}

// replay is a running replay.
type replay struct {
	params  replayParams // of the part that runs
	dir     string
	key     natsfs.Key
	server  *natsfs.Server
	streams []*replayStream
	payload payloadPool

	start      time.Time
	stopLoad   context.CancelFunc
	publishers sync.WaitGroup
	closed     chan struct{}
	// failure is done, with the error as its cause, once an operation has failed.
	failure context.Context
	fail    context.CancelCauseFunc

	latency *sharedRecorder // from when a message was due until it was stored
	// The I/O that the stores were asked for, apart from the Raft logs and the periodic syncs.
	storedBytes, stateWrites, fsyncs atomic.Int64
}

// setupConcurrency lets streams and consumers share fsyncs while they are created.
const setupConcurrency = 64

// openReplay creates the streams and consumers in dir. On an error it closes them.
func (p replayParams) openReplay(ctx context.Context, env *Env, dir string) (*replay, error) {
	p.workloadParams = p.running()
	r := &replay{
		params: p, dir: dir, key: natsfs.NewKey(), payload: newPayloadPool(int(p.MessageSize)),
		closed: make(chan struct{}), stopLoad: func() {}, latency: newSharedRecorder(p.Streams, env.Duration),
	}
	r.failure, r.fail = context.WithCancelCause(context.Background())
	options := p.serverOptions(dir)
	options.Key, options.SyncAlways = r.key, p.Sync == "always"
	var err error
	if r.server, err = natsfs.Open(ctx, options); err != nil {
		return nil, withVolumeError(ctx, env.Dir, fmt.Errorf("start the embedded nats-server: %w", err))
	}

	timeoutCtx, cancel := context.WithTimeoutCause(ctx, p.setupTimeout(), ErrAborted)
	defer cancel()
	err = r.create(timeoutCtx)
	switch {
	case err == nil:
		return r, nil
	case timeoutCtx.Err() != nil: // stores are still being created, so they cannot be closed
		return nil, joinErrors(context.Cause(ctx), ErrAborted)
	}
	return nil, joinErrors(withVolumeError(ctx, env.Dir, err), r.close(ctx))
}

// create creates the streams and then their consumers.
func (r *replay) create(ctx context.Context) error {
	p := r.params
	for i := range p.Streams {
		r.streams = append(r.streams, newReplayStream(r, i))
	}
	if err := forEach(ctx, p.Streams, setupConcurrency, func(i int) error { return r.streams[i].open(ctx) }); err != nil {
		return err
	}
	return forEach(ctx, p.Consumers, setupConcurrency, func(i int) error {
		return r.streams[i%p.Streams].consumers[i/p.Streams].open(ctx, jsload.ConsumerName(i))
	})
}

// startLoad starts publishing at the workload's rate, until stopLoad is called.
func (r *replay) startLoad(ctx context.Context) {
	ctx, r.stopLoad = context.WithCancel(ctx)
	r.start = time.Now()
	for _, s := range r.streams {
		r.publishers.Go(func() { r.check(s.publish(ctx)) })
	}
}

// check records the first error of a background operation.
func (r *replay) check(err error) {
	select {
	case <-r.closed: // its stores return errors now
	default:
		if err != nil {
			r.fail(err)
		}
	}
}

// err returns the first error of a background operation, or nil.
func (r *replay) err() error { return context.Cause(r.failure) }

// backlog returns the age of the oldest message that is due but not stored, or delivered but not
// acknowledged.
func (r *replay) backlog(now time.Time) time.Duration {
	age := max(0, now.Sub(r.oldestUnstored()))
	for _, s := range r.streams {
		for _, c := range s.consumers {
			age = max(age, c.backlog(now))
		}
	}
	return age
}

// oldestUnstored returns when the first message that is not stored yet was or will be due.
func (r *replay) oldestUnstored() (oldest time.Time) {
	for i, s := range r.streams {
		if due := s.due(s.stored.Load()); i == 0 || due.Before(oldest) {
			oldest = due
		}
	}
	return oldest
}

// stored returns the number of messages that have been stored.
func (r *replay) stored() (n int64) {
	for _, s := range r.streams {
		n += s.stored.Load()
	}
	return n
}

// groups returns the Raft groups of the consumers, and then those of the streams.
func (r *replay) groups() (all []*natsfs.Group) {
	var ofStreams []*natsfs.Group
	for _, s := range r.streams {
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
func (r *replay) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.params.closeTimeout())
	defer cancel()
	r.stopLoad()
	close(r.closed)
	err := await(ctx, func() error {
		r.publishers.Wait()
		var all errgroup.Group
		all.SetLimit(setupConcurrency)
		for _, g := range r.groups() {
			all.Go(func() error { g.Stop(); return nil })
		}
		_ = all.Wait() // no call returns an error
		for _, s := range r.streams {
			if s.store != nil {
				all.Go(s.store.Abandon)
			}
		}
		return errors.Join(all.Wait(), r.server.Close(ctx))
	})
	if ctx.Err() != nil {
		return ErrAborted
	}
	return err
}

// await calls fn and waits for it until ctx is done. fn then keeps running, since it may be blocked
// on the disk.
func await(ctx context.Context, fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// opLog applies the operations of a stream or consumer in order: through its Raft log if it has
// one, and otherwise at once. It is safe for concurrent use.
type opLog[T any] struct {
	group    *natsfs.Group // nil without replication
	encode   func(T) []byte
	apply    func(T) error
	snapshot func() ([]byte, error)

	// proposing keeps queue in the order of the log. It is held while the node's lock is awaited,
	// and mu is not, so that entries can be applied meanwhile.
	proposing, mu sync.Mutex
	queue         []T // proposed and not yet applied
}

// submit applies ops, or queues them for the Raft log.
func (l *opLog[T]) submit(ops ...T) error {
	if l.group == nil {
		for _, op := range ops {
			if err := l.apply(op); err != nil {
				return err
			}
		}
		return nil
	}
	entries := make([][]byte, len(ops))
	for i, op := range ops {
		entries[i] = l.encode(op)
	}
	l.proposing.Lock()
	defer l.proposing.Unlock()
	l.mu.Lock()
	l.queue = append(l.queue, ops...)
	l.mu.Unlock()
	return l.group.Propose(entries)
}

// Apply implements natsfs.StateMachine.
func (l *opLog[T]) Apply() error {
	l.mu.Lock()
	op := l.queue[0]
	l.queue = l.queue[1:]
	l.mu.Unlock()
	return l.apply(op)
}

// Snapshot implements natsfs.StateMachine.
func (l *opLog[T]) Snapshot() ([]byte, error) { return l.snapshot() }

// payloadPool is random data from which messages are cut, so that neither nats-server nor a file
// system can compress them.
type payloadPool struct {
	data []byte
	size int
}

// poolBytes exceeds the window of any compressor, and the largest block.
const poolBytes = 9 << 20

func newPayloadPool(size int) payloadPool {
	var seed [32]byte
	for i := range seed {
		seed[i] = byte(rand.Uint32())
	}
	p := payloadPool{data: make([]byte, poolBytes+size), size: size}
	_, _ = rand.NewChaCha8(seed).Read(p.data) // never fails
	return p
}

// message returns the payload of a stream's message n. The caller must not modify it.
func (p payloadPool) message(n int64) []byte {
	return p.data[n*int64(p.size)%poolBytes:][:p.size]
}

// sharedRecorder is a recorder that can be read while its writers are blocked on the disk. Each
// stream has a shard of its own, up to maxShards, so the locks are not contended.
type sharedRecorder struct {
	recorder *measure.Recorder
	locks    []sync.Mutex
}

// maxShards limits memory, at half a megabyte per shard.
const maxShards = 16

func newSharedRecorder(writers int, expected time.Duration) *sharedRecorder {
	shards := min(cmp.Or(writers, 1), maxShards)
	return &sharedRecorder{measure.NewRecorder(shards, expected), make([]sync.Mutex, shards)}
}

// record counts an operation that ended at end, relative to the start of the load.
func (r *sharedRecorder) record(writer int, end, latency time.Duration) {
	shard := writer % len(r.locks)
	r.locks[shard].Lock()
	defer r.locks[shard].Unlock()
	r.recorder.Shard(shard).Record(end, latency)
}

// distribution returns the operations recorded so far.
func (r *sharedRecorder) distribution() *measure.Distribution {
	for i := range r.locks {
		r.locks[i].Lock()
		defer r.locks[i].Unlock()
	}
	return r.recorder.Distribution()
}
