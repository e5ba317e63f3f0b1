package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"storebench/internal/activity"
	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// WriteFullState writes the streams' index.db files back to back, with no other load. nats-server does so
// every 2 to 2.5 minutes and after each compaction, while it holds the locks of the store and its blocks.
type WriteFullState struct {
	Stores
	Subjects int // of each stream; see MostSubjects
}

// maxStateSubjects limits the setup time and the memory. It also keeps the CPU time to encode a state well
// below 100 ms, so that a call of that length is evidence against the volume. The file then has 2.2 MB.
const maxStateSubjects = 100_000

// MostSubjects returns the most subjects of one stream of w: its keys, or those that its consumers filter on.
func MostSubjects(w workload.Workload) (most int) {
	for _, g := range w.Clone().Streams {
		// Only the first stream of a group is laid out, since it has the largest share.
		firstShare := func(total int) int { return (total + g.Count - 1) / g.Count }
		g.Keys = firstShare(g.EffectiveKeys())
		for i, c := range g.Consumers {
			g.Consumers[i].Count = firstShare(c.Count)
		}
		g.Count = 1
		layout := jsload.NewLayout(workload.Workload{Streams: []workload.StreamGroup{g}}, streamPrefix, subjectPrefix)
		most = max(most, layout.Streams[0].SubjectCount())
	}
	return most
}

// limitSubjects lowers the subjects to limit. It returns a caveat if there were more.
func (p *WriteFullState) limitSubjects(limit int) (caveat string) {
	if p.Subjects <= limit {
		return ""
	}
	caveat = fmt.Sprintf("ran with %s of a stream's %s subjects, so a real state file is larger and slower to write",
		units.Comma(int64(limit)), units.Comma(int64(p.Subjects)))
	p.Subjects = limit
	return caveat
}

// Fit implements Fitter. Concurrent calls share the CPUs, so their streams share maxStateSubjects.
func (p *WriteFullState) Fit(Limits) string {
	return p.limitSubjects(max(1, maxStateSubjects/p.Streams))
}

// bounded returns the probe as it runs, and a caveat or "". Its messages are small enough for a stream to hold
// one per subject, with their headers.
func (p *WriteFullState) bounded() (_ WriteFullState, caveat string) {
	const payloadBytes = maxStoreBytes / 4
	b := *p
	caveat = b.limitSubjects(maxStateSubjects)
	b.Size = min(b.Size, units.Size(payloadBytes/max(1, b.Subjects)))
	return b, caveat
}

// Info implements Probe.
func (p *WriteFullState) Info() Info {
	const stateBytesPerSubject, memoryPerSubject = 32, 1024
	b, _ := p.bounded()
	subjects := int64(b.Streams) * int64(b.Subjects)
	info := b.stateInfo(int64(b.Subjects) * int64(b.Size))
	info.Metrics = []metrics.Metric{metrics.WriteFullState, metrics.StateSize}
	info.Footprint.Bytes += subjects * stateBytesPerSubject
	info.Memory = subjects * memoryPerSubject
	info.SmallSyncs = b.Streams <= maxCanaryQueueOps && subjects <= maxStateSubjects
	return info
}

// Run implements Probe.
func (p *WriteFullState) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	b, caveat := p.bounded()
	rounds, err := b.withStates(ctx, env, b.Subjects, runAlone)
	if caveat != "" && len(rounds) > 0 {
		rounds[0].Warnings = append(rounds[0].Warnings, caveat)
	}
	return rounds, err
}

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

// stateInfo returns what both probes need if each stream gets payload bytes.
func (p Stores) stateInfo(payload int64) Info {
	const smallFiles = 64 << 10 // per stream
	// A message of one byte takes 64 in a block.
	stored := min(int64(p.Streams)*(payload+64*payload/int64(p.Size)), p.footprint().Bytes)
	return Info{
		Footprint:   Footprint{Bytes: stored + int64(p.Streams)*smallFiles + 1<<20, Files: p.footprint().Files},
		Overhead:    syncGrace + closeTimeout + prefillTime(stored),
		ParallelIO:  p.Streams,
		NeedsCanary: !p.Server.SyncAlways() && p.Streams <= maxCanaryQueueOps,
	}
}

// withStates creates the streams with one message per subject, and calls run. They are standalone
// stores, because a server would choose its own block size. They flush asynchronously until reopen, to
// speed up the prefill.
func (p Stores) withStates(
	ctx context.Context, env *Env, subjects int, run func(context.Context, *Env, *streams) (measure.Rounds, error),
) (measure.Rounds, error) {
	const blockSize = 4 << 20
	key := natsfs.NewKey()
	s, err := p.open(ctx, env, key, func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		cfg := natsfs.StoreConfig{
			Name: streamName(i), MaxBytes: maxStoreBytes + int64(p.Size), BlockSize: blockSize, AsyncFlush: true,
			Cipher: natsfs.Cipher(p.Server.Cipher), Compression: natsfs.Compression(p.Compression), Key: key,
		}
		if subjects > 0 {
			cfg.Subjects = []string{streamSubject(i) + ".*"}
		}
		return server.OpenStore(filepath.Join(env.Dir, "stores", streamName(i)), cfg)
	})
	if err != nil {
		return nil, err
	}
	if err = prefillSubjects(ctx, s, subjects); err == nil {
		err = reopen(s, p.Server.SyncAlways())
	}
	if err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	rounds, err := run(ctx, env, s)
	if len(rounds) > 0 {
		rounds[0].Warnings = s.warnings()
	}
	return rounds, joinErrors(err, s.close(ctx))
}

// prefillSubjects stores a message for each subject, or one without a subject. Later writes add none.
func prefillSubjects(ctx context.Context, s *streams, subjects int) error {
	for i, store := range s.stores {
		for n := range max(1, subjects) {
			if s.subjects[i] = ""; subjects > 0 {
				s.subjects[i] = fmt.Sprintf("%s.%d", streamSubject(i), n)
			}
			if _, err := s.payloads.storeMsg(store, s.subjects[i]); err != nil || ctx.Err() != nil {
				return fmt.Errorf("fill stream %d: %w", i, cmp.Or(err, context.Cause(ctx)))
			}
		}
	}
	return nil
}

// reopen closes, syncs and reopens the stores, so that the round's syncs do not include the
// prefill.
func reopen(s *streams, syncAlways bool) error {
	for _, store := range s.stores {
		if err := store.Close(); err != nil {
			return err
		}
	}
	if err := Syncfs(s.dir); err != nil {
		return err
	}
	for i, store := range s.stores {
		cfg := store.Config()
		cfg.AsyncFlush, cfg.SyncAlways = false, syncAlways
		reopened, err := s.server.OpenStore(store.Dir(), cfg)
		if err != nil {
			s.stores = s.stores[:i] // the rest are closed
			return err
		}
		s.stores[i] = reopened
	}
	return nil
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

// runAlone writes states back to back, with one caller per stream. Each marks the state dirty
// first, because a clean state is not written.
func runAlone(ctx context.Context, env *Env, s *streams) (measure.Rounds, error) {
	sampler, waits, start := env.StartSampler(), s.waitsAfter(env.Warmup), time.Now().Add(env.Warmup)
	out, runErr := env.timeCalls(ctx, len(s.stores), func(stream int) (time.Duration, error) {
		s.stores[stream].MarkDirty()
		begin := time.Now()
		err := s.stores[stream].WriteFullState()
		return time.Since(begin), err
	})
	stats := sampler.Stop()
	stats.Semaphore = waits()

	round := measure.NewRound(start, out.Elapsed, stats, measure.Latency(metrics.WriteFullState, out.Response))
	outErr := outcomeError(out)
	if out.Response.Count() > 0 && !errors.Is(outErr, ErrAborted) {
		round.Add(stateSize(s))
	}
	return measure.Rounds{round}, joinErrors(runErr, outErr)
}

// stateSize returns the size of the largest state file.
func stateSize(s *streams) measure.Measurement {
	size := int64(0)
	for _, store := range s.stores {
		if info, err := os.Stat(filepath.Join(store.Dir(), "msgs", "index.db")); err == nil {
			size = max(size, info.Size())
		}
	}
	return measure.Value(metrics.StateSize, float64(size))
}
