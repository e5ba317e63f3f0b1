package probes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"storebench/internal/activity"
	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// WriteFullStateStall writes a state file while the periodic sync holds the locks that it needs. The
// state is as small as the one that took 66 s in an outage: one block, and no subjects.
type WriteFullStateStall struct{ Stores }

const (
	// dirtyBytes are written to a stream before its sync, unless each write is synced.
	dirtyBytes = 1 << 20
	// syncedStreams is the most streams that a round syncs, one at a time.
	syncedStreams = 2
)

// Info implements Probe.
func (p *WriteFullStateStall) Info() Info {
	info := p.stateInfo(dirtyBytes + 2*int64(p.Size))
	info.Metrics = []metrics.Metric{metrics.WriteFullStateStall, metrics.StoreLockWait, metrics.StateSize}
	return info
}

// Run implements Probe.
func (p *WriteFullStateStall) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	return p.withStates(ctx, env, 0, p.runDuringSyncs)
}

// runDuringSyncs syncs one stream after another, and writes its state file meanwhile.
func (p *WriteFullStateStall) runDuringSyncs(ctx context.Context, env *Env, s *streams) (measure.Rounds, error) {
	stores := s.stores[:min(syncedStreams, len(s.stores))]
	for i := range stores {
		if err := p.dirty(s, i); err != nil {
			return nil, fmt.Errorf("fill stream %d: %w", i, err)
		}
	}
	writer := &stateWriter{streams: s, clock: load.NewClock(), inFlight: map[int]time.Duration{}}
	writer.counter = env.Meter.Counter(activity.Operations, 1)
	defer writer.counter.Start()()
	sampler, start := env.StartSampler(), time.Now()
	writer.origin = writer.clock.Now()

	timeoutCtx, cancel := context.WithTimeoutCause(ctx, env.Duration+syncGrace, ErrAborted)
	defer cancel()
	err := await(timeoutCtx, func() error {
		for i, store := range stores {
			var calls sync.WaitGroup
			done := make(chan struct{})
			calls.Go(func() { writer.writeDuringSync(i, done) })
			err := store.SyncBlocks()
			close(done)
			calls.Wait()
			if err != nil {
				return fmt.Errorf("sync stream %d: %w", i, err)
			}
		}
		return nil
	})
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(s.server.SemaphoreStats())

	elapsed := time.Since(start)
	round := measure.NewRound(start, elapsed, stats, writer.measurements(elapsed)...)
	if err == nil {
		round.Add(stateSize(s))
	}
	return measure.Rounds{round}, joinErrors(err, writer.firstError())
}

// dirty gives a stream dirtyBytes to sync, and at least one message. It writes the state file, which
// the sync also covers.
func (p *WriteFullStateStall) dirty(s *streams, stream int) error {
	messages := max(1, dirtyBytes/int64(p.Size))
	if p.Server.SyncAlways() {
		messages = 1
	}
	for range messages {
		if _, err := s.payloads.storeMsg(s.stores[stream], s.subjects[stream]); err != nil {
			return err
		}
	}
	return s.stores[stream].ForceWriteFullState()
}

// statePause separates the state writes, so that they do not monopolize the store's lock.
const statePause = 5 * time.Millisecond

// stateCall is one call of WriteFullState. end is relative to the end of the warm-up, and lockWait
// is how long a reader that arrived with the call waited for the store's lock.
type stateCall struct{ end, latency, lockWait time.Duration }

// stateWriter calls WriteFullState during each sync and records the calls.
type stateWriter struct {
	streams *streams
	clock   load.Clock
	origin  time.Duration
	counter activity.Counter

	mu           sync.Mutex
	syncsStarted int64
	worst        []stateCall           // the slowest call of each sync
	inFlight     map[int]time.Duration // start of the running call, by stream
	err          error
}

// writeDuringSync writes the state repeatedly until done is closed.
func (w *stateWriter) writeDuringSync(stream int, done <-chan struct{}) {
	w.locked(func() { w.syncsStarted++ })
	var worst stateCall
	for {
		w.locked(func() { w.inFlight[stream] = w.clock.Now() })
		c, err := w.writeState(w.streams.stores[stream])
		if err == nil {
			w.counter.Add(stream, c.latency)
		}
		if c.latency >= worst.latency {
			worst = c
		}
		w.locked(func() {
			w.err = errors.Join(w.err, err)
			delete(w.inFlight, stream)
		})
		select {
		case <-time.After(statePause):
		case <-done:
			w.locked(func() { w.worst = append(w.worst, worst) })
			return
		}
	}
}

// locked calls fn with mu held.
func (w *stateWriter) locked(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

// writeState writes the state once. A concurrent reader times the wait for the store's lock, which
// the call takes first. That excludes block locks, encoding, the file write and the final store
// lock.
func (w *stateWriter) writeState(store *natsfs.Store) (stateCall, error) {
	locked := make(chan time.Duration, 1)
	begin := w.clock.Now()
	go func() {
		store.WaitReadLock()
		locked <- w.clock.Now() - begin
	}()
	store.MarkDirty() // as a new message would; a clean state is not written
	err := store.WriteFullState()
	end := w.clock.Now()
	return stateCall{end: end - w.origin, latency: end - begin, lockWait: min(<-locked, end-begin)}, err
}

func (w *stateWriter) firstError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// measurements returns the slowest call of each sync and its lock wait. A call may still be running.
func (w *stateWriter) measurements(elapsed time.Duration) []measure.Measurement {
	w.mu.Lock()
	defer w.mu.Unlock()
	calls, lock := measure.NewRecorder(1, elapsed), measure.NewRecorder(1, elapsed)
	for _, c := range w.worst {
		calls.Shard(0).Record(c.end, c.latency)
		lock.Shard(0).Record(c.end, c.lockWait)
	}
	perSync, now := calls.Distribution(), w.clock.Now()
	for _, start := range w.inFlight {
		perSync.Censor((now - w.origin).Seconds(), (now - start).Seconds(), 1)
	}
	perSync.Unfinished = w.syncsStarted - int64(len(w.worst)) // includes syncs that were aborted between two calls
	return []measure.Measurement{
		measure.Latency(metrics.WriteFullStateStall, perSync),
		measure.Latency(metrics.StoreLockWait, lock.Distribution()),
	}
}
