package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// FullState writes the streams' index.db files, as nats-server does every 2 to 2.5 minutes. It runs
// either alone or while the periodic sync holds the locks that it needs.
type FullState struct {
	Mode      string       `param:"mode" choices:"sync,alone" help:"sync: during a periodic sync; alone: with no other load"`
	Blocks    int          `param:"blocks" min:"1" max:"100000" help:"minimum blocks per stream, a few dozen bytes of state each"`
	BlockSize measure.Size `param:"block-size" min:"4096" max:"8388608" help:"block size; nats-server uses 8 or 4 MB, 4 MB for Raft logs, and 2 MB for encrypted streams without limits"`
	Subjects  int          `param:"subjects" min:"0" max:"1000000" help:"subjects per stream; 0: none, as in a Raft log"`
	Deletes   int          `param:"deletes" min:"0" max:"10000000" help:"interior deletes per stream; over 1000000 requires mode=alone"`
	Dirty     measure.Size `param:"dirty" min:"0" max:"1073741824" help:"dirty bytes per stream when its sync starts (mode=sync); 0 with sync=always"`
	Syncs     int          `param:"syncs" min:"1" max:"64" help:"streams synced per round, one at a time (mode=sync)"`
	writerParams
}

var _ = register(func() Probe {
	return &FullState{
		Mode: "sync", Blocks: 1, BlockSize: 4 << 20, Subjects: 100, Dirty: 8 << 20, Syncs: 2,
		writerParams: defaultWriters(),
	}
})

func (p *FullState) traits() Traits { return p.writerTraits(measure.OpenLoop) }

// prepareBench defaults to mode alone, in which each store has one caller that never pauses.
func (p *FullState) prepareBench(c *Cell) error {
	if !c.chosen("max-bytes") {
		p.MaxBytes = 1 << 20
	}
	if !c.chosen("mode") {
		p.Mode = "alone"
	}
	if p.Mode != "alone" {
		return p.writerParams.prepareBench(c)
	}
	c.Paced = false
	if !c.chosen("dirty") {
		p.Dirty = 0
	}
	if !c.Set["concurrency"] {
		p.Concurrency = p.Streams
		return nil
	}
	delete(c.Used, "streams")
	if c.Set["streams"] && p.Concurrency != p.Streams {
		return fmt.Errorf("concurrency %d needs as many streams, not %d", p.Concurrency, p.Streams)
	}
	return p.writerParams.prepareBench(c)
}

// Info implements Probe.
func (p *FullState) Info() Info {
	var during, alone Metric // their IDs and titles
	switch {
	case p.Mode == "alone" && p.Blocks == 1:
		alone = Metric{ID: measure.WriteFullState, Title: "WriteFullState"}
	case p.Mode == "alone":
	case p.Blocks == 1:
		during = Metric{ID: "write_full_state_sync_small", Title: "WriteFullState in sync, one block"}
	default:
		during = Metric{ID: "write_full_state_sync_blocks", Title: "WriteFullState in sync, " + measure.Plural(p.Blocks, "block")}
	}
	return Info{
		Name:      "full-state",
		Operation: measure.WriteFullState,
		Topic:     "syncs and state files",
		Summary:   "stream state file writes, alone or during a periodic sync (WriteFullState)",
		Why:       "nats-server writes each stream's state every 2 to 2.5 minutes and after each compaction, holding the store and block locks. During a sync the call waits for the disk, and the stream's writers wait for the call. In one outage, 73 bytes took 66 s.",
		Metrics: []Metric{
			{Name: "during", ID: during.ID, Title: during.Title, Unit: measure.Seconds, Help: "max WriteFullState latency during a sync, one sample per sync"},
			{Name: "call", Unit: measure.Seconds, Help: "latency of every WriteFullState call during a sync"},
			{Name: "lock_wait", Unit: measure.Seconds, Help: "store lock wait of a reader that arrived with the slowest call, one sample per sync"},
			{Name: "sync", Unit: measure.Seconds, Help: "duration of one stream's sync during these calls", Kind: measure.Marker},
			{Name: "alone", ID: alone.ID, Title: alone.Title, Unit: measure.Seconds, Help: "WriteFullState latency with no other load (mode=alone)"},
			{Name: "semaphore_wait", Scalar: true, Unit: measure.Seconds, Help: "mean I/O semaphore wait per call, from the server's counter (mode=alone)"},
			{Name: "state_size", Unit: measure.Bytes, Help: "size of the largest state file (index.db)"},
		},
		InvalidReason: p.invalidReason(),
		Footprint:     p.footprint(),
		Overhead:      syncGrace + closeTimeout + prefillTime(int64(p.Streams)*p.prefillBytes()) + time.Duration(p.Streams*p.Deletes)*deleteSetupTime,

		SmallSyncs:  p.Mode == "alone" && p.Streams <= maxCanaryQueueOps && p.Streams*(p.Subjects+p.Deletes) <= smallStateEntries,
		NeedsCanary: p.Sync != "always" && p.Streams <= maxCanaryQueueOps && int64(p.Syncs)*int64(p.Dirty) <= maxCanaryQueueBytes,
	}
}

// smallStateEntries is the number of subjects and deletes up to which a state has at most a few MiB.
const smallStateEntries = 100_000

// maxOnlineDeletes is the most interior deletes with which a running nats-server writes a state
// file (highCardinalityThreshold in filestore.go). Larger states are written only at shutdown.
const maxOnlineDeletes = 1_000_000

// invalidReason returns why no round can run with these parameters, or "".
func (p *FullState) invalidReason() string {
	if p.Mode == "sync" && p.Deletes > maxOnlineDeletes {
		return fmt.Sprintf("with over %d interior deletes, nats-server writes a stream's state only at shutdown, never during a sync; set mode=alone", maxOnlineDeletes)
	}
	return ""
}

// adjust clears Dirty if every message is synced, and grows the streams to hold the prefill.
func (p *FullState) adjust() {
	p.writerParams.adjust()
	if p.Sync == "always" {
		p.Dirty = 0
	}
	p.MaxBytes = max(p.MaxBytes, measure.Size(2*p.prefillBytes()))
}

// recordOverhead is an upper bound on a record's size without its payload: 30 bytes plus the
// subject.
const recordOverhead = 64

// minMessages returns the messages that a stream needs for its subjects and deletes.
func (p *FullState) minMessages() int { return max(1, p.Subjects, 2*p.Deletes+1) }

// prefillBytes returns an upper bound on the size of a stream before the round.
func (p *FullState) prefillBytes() int64 {
	record := int64(p.MessageSize) + recordOverhead
	blocks := int64(p.Blocks) * max(int64(p.BlockSize), record)
	return max(blocks, int64(p.minMessages())*record) + int64(p.Deletes)*recordOverhead + int64(p.Dirty)
}

// footprint returns the space for the streams, allowing for many small blocks with a key file each.
func (p *FullState) footprint() Footprint {
	q := *p
	q.adjust()
	n := q.streamsFootprint()
	blocks := int64(q.Streams) * (int64(q.MaxBytes)/int64(q.BlockSize) + int64(q.Blocks))
	n.Files += 2 * blocks
	n.Bytes += 2*4096*blocks + int64(q.Streams)*int64(q.minMessages())*recordOverhead
	return n
}

// Run implements Probe.
func (p *FullState) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	q := *p
	q.adjust()
	s, err := q.open(ctx, env)
	if err != nil {
		return nil, err
	}
	err = q.prefill(ctx, s)
	if err == nil {
		err = reopen(s, p.Sync == "always")
	}
	if err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	run := q.runDuringSyncs
	if q.Mode == "alone" {
		run = q.runAlone
	}
	measured, err := run(ctx, env, s)
	return s.attachWarnings(measured), joinErrors(err, s.close(ctx))
}

// open creates standalone stores, because a server would choose its own block size. They flush
// asynchronously until reopen, to speed up the prefill.
func (p *FullState) open(ctx context.Context, env *Env) (*streams, error) {
	key := natsfs.NewKey()
	s, err := p.openWith(ctx, env, key, func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		cfg := natsfs.StoreConfig{
			Name: streamName(i), MaxBytes: int64(p.MaxBytes), BlockSize: uint64(p.BlockSize), AsyncFlush: true,
			Cipher: natsfs.Cipher(p.Cipher), Compression: natsfs.Compression(p.Compression), Key: key,
		}
		if p.Subjects > 0 {
			cfg.Subjects = []string{streamSubject(i) + ".*"}
		}
		return server.OpenStore(filepath.Join(env.Dir, "stores", streamName(i)), cfg)
	})
	if err != nil {
		return nil, err
	}
	for i := range s.subjects {
		s.subjects[i] = p.subject(i, 0) // later writes add no subject
	}
	return s, nil
}

// subject returns the subject of a stream's nth message.
func (p *FullState) subject(stream, n int) string {
	if p.Subjects == 0 {
		return ""
	}
	return fmt.Sprintf("%s.%d", streamSubject(stream), n%p.Subjects)
}

// prefill creates each stream's blocks, subjects and interior deletes.
func (p *FullState) prefill(ctx context.Context, s *streams) error {
	for i, store := range s.stores {
		stored := 0
		for ; stored < p.minMessages() || store.State().Blocks < p.Blocks; stored++ {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if _, err := store.StoreMsg(p.subject(i, stored), nil, s.payload); err != nil {
				return fmt.Errorf("fill stream %d: %w", i, err)
			}
		}
		if err := deleteInterior(ctx, store, stored, p.Deletes); err != nil {
			return err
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
func (p *FullState) runDuringSyncs(ctx context.Context, env *Env, s *streams) ([]measure.Measurement, error) {
	stores := s.stores[:min(p.Syncs, len(s.stores))]
	for i := range stores {
		if err := p.dirty(s, i); err != nil {
			return nil, fmt.Errorf("fill stream %d: %w", i, err)
		}
	}
	writer := &stateWriter{streams: s, clock: load.NewClock(), inFlight: map[int]time.Duration{}}
	syncs := newSharedRecorder(1, env.Duration)
	sampler, start := env.StartSampler(), time.Now()
	writer.origin = writer.clock.Now()

	timeoutCtx, cancel := context.WithTimeoutCause(ctx, env.Duration+syncGrace, ErrAborted)
	defer cancel()
	err := await(timeoutCtx, func() error {
		for i, store := range stores {
			var calls sync.WaitGroup
			done, begin := make(chan struct{}), time.Now()
			calls.Go(func() { writer.writeDuringSync(i, done) })
			err := store.SyncBlocks()
			syncs.record(0, time.Since(start), time.Since(begin))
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

	synced := latencyMetric("sync", start, time.Since(start), stats, syncs.distribution())
	measured := append(writer.measurements(synced.Rounds[0]), synced)
	if err == nil {
		measured = append(measured, stateSize(s, synced.Rounds[0]))
	}
	return measured, joinErrors(err, writer.firstError())
}

// dirty gives a stream Dirty bytes to sync, and at least one message. It writes the state file, which
// the sync also covers.
func (p *FullState) dirty(s *streams, stream int) error {
	store := s.writer(stream)
	for n := range max(1, int64(p.Dirty/p.MessageSize)) {
		if err := store(0, n); err != nil {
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

	mu           sync.Mutex
	syncsStarted int64
	calls        []stateCall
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
		if c.latency >= worst.latency {
			worst = c
		}
		w.locked(func() {
			w.calls, w.err = append(w.calls, c), errors.Join(w.err, err)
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

// measurements returns the call latencies and lock waits, with the start, duration and context of
// r. A call may still be running.
func (w *stateWriter) measurements(r measure.Round) []measure.Measurement {
	w.mu.Lock()
	defer w.mu.Unlock()
	elapsed := time.Duration(r.Elapsed * float64(time.Second))
	during, call, lock := measure.NewRecorder(1, elapsed), measure.NewRecorder(1, elapsed), measure.NewRecorder(1, elapsed)
	for _, c := range w.calls {
		call.Shard(0).Record(c.end, c.latency)
	}
	for _, c := range w.worst {
		during.Shard(0).Record(c.end, c.latency)
		lock.Shard(0).Record(c.end, c.lockWait)
	}
	perSync, all := during.Distribution(), call.Distribution()
	now := w.clock.Now()
	for _, start := range w.inFlight {
		perSync.Censor((now - w.origin).Seconds(), (now - start).Seconds(), 1)
		all.Censor((now - w.origin).Seconds(), (now - start).Seconds(), 1)
	}
	perSync.Unfinished = w.syncsStarted - int64(len(w.worst)) // includes syncs that were aborted between two calls
	all.Unfinished = perSync.Unfinished
	return []measure.Measurement{
		latencyMetric("during", r.Start, elapsed, r.Context, perSync), latencyMetric("call", r.Start, elapsed, r.Context, all),
		latencyMetric("lock_wait", r.Start, elapsed, r.Context, lock.Distribution()),
	}
}

// runAlone writes states back to back, with one caller per stream. Each marks the state dirty
// first, because a clean state is not written.
func (p *FullState) runAlone(ctx context.Context, env *Env, s *streams) ([]measure.Measurement, error) {
	calls := measure.NewRecorder(len(s.stores), env.Duration)
	latencies := make([]time.Duration, len(s.stores))
	sampler, waits, start := env.StartSampler(), s.waitsAfter(env.Warmup), time.Now()
	out, runErr := load.Run(ctx, load.Config{
		Workers: len(s.stores), Pacer: load.Closed{}, Duration: env.Duration, Warmup: env.Warmup, Grace: grace,
		Observe: func(stream int, _, end time.Duration) { calls.Shard(stream).Record(end, latencies[stream]) },
	}, func(stream int, _ int64) error {
		s.stores[stream].MarkDirty()
		write := s.stores[stream].WriteFullState
		if p.Deletes > maxOnlineDeletes {
			write = s.stores[stream].ForceWriteFullState
		}
		begin := time.Now()
		err := write()
		latencies[stream] = time.Since(begin)
		return err
	})
	stats := sampler.Stop()
	stats.Semaphore = waits()
	start = start.Add(env.Warmup)
	d := calls.Distribution()
	d.AddLost(out.Response)
	measured := []measure.Measurement{latencyMetric("alone", start, out.Elapsed, stats, d)}
	outErr := outcomeError(out)
	if n := d.Count(); n > 0 && !errors.Is(outErr, ErrAborted) {
		measured = append(measured, valueMetric("semaphore_wait", measure.Seconds, start, out.Elapsed, stats, stats.Semaphore.Seconds/float64(n)),
			stateSize(s, measured[0].Rounds[0]))
	}
	return measured, joinErrors(runErr, outErr)
}

// stateSize returns the size of the largest state file, with the start, duration and context of r.
func stateSize(s *streams, r measure.Round) measure.Measurement {
	size := int64(0)
	for _, store := range s.stores {
		if info, err := os.Stat(filepath.Join(store.Dir(), "msgs", "index.db")); err == nil {
			size = max(size, info.Size())
		}
	}
	return valueMetric("state_size", measure.Bytes, r.Start, time.Duration(r.Elapsed*float64(time.Second)), r.Context, float64(size))
}
