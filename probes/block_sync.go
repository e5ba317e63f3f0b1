package probes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// BlockSync measures how nats-server's periodic sync stalls writers. It dirties blocks and syncs
// them while messages keep arriving.
type BlockSync struct {
	Rate     float64       `param:"rate" min:"0.1" max:"10000000" help:"total msg/s during the syncs"`
	DirtyFor time.Duration `param:"dirty-for" min:"0s" max:"5m" help:"unsynced data at the start, as a time at the message rate; at most 256 MiB per stream (the kernel writes back data older than 30 s)"`
	Syncs    int           `param:"syncs" min:"1" max:"64" help:"streams synced per round, one at a time"`
	Replicas int           `param:"replicas" min:"1" max:"5" help:"replicas per stream; above 1, messages are also written to a Raft log"`
	Fsyncs   string        `param:"fsyncs" choices:"own,shared" help:"with sync=always, own: one fsync per message, so no block is dirty; shared: only the Raft log is fsynced, as in replicated streams since nats-server 2.15"`
	streamParams
	extraDirty measure.Size // dirty bytes per stream in addition to DirtyFor; set by FullState
}

var _ = register(func() Probe {
	return &BlockSync{Rate: 1000, DirtyFor: 30 * time.Second, Syncs: 2, Replicas: natscluster.Size, Fsyncs: "own", streamParams: defaultStreams()}
})

// maxDirtyBytes limits the dirty data per stream. At higher rates the kernel starts writeback
// early, as it does during the prefill.
const maxDirtyBytes = 256 << 20

// syncGrace is how long syncs and writers may continue after the round before it is aborted. It
// allows for several fsyncs of 2 s, because writers may stall only on the last one of a sync.
const syncGrace = 2 * grace

// Info implements Probe.
func (p *BlockSync) Info() Info {
	return Info{
		Name:    "block-sync",
		Topic:   "syncs and state files",
		Summary: "write stalls during the periodic sync (syncBlocks)",
		Why:     "Every 2 minutes nats-server fsyncs its dirty blocks while holding their locks. The next message waits, which blocks the stream, its Raft group and the publisher's connection.",
		Metrics: []Metric{
			{Name: "stall", Unit: measure.Seconds, Help: "max StoreMsg latency during a sync, one sample per sync"},
			{Name: "sync", Unit: measure.Seconds, Help: "duration of one stream's sync", Kind: measure.Marker},
			{Name: "store_outside_sync", Unit: measure.Seconds, Help: "StoreMsg latency between syncs, from the scheduled start"},
			{Name: "store_during", Unit: measure.Seconds, Help: "StoreMsg latency during a sync, from the scheduled start"},
		},
		Footprint:   p.footprint(),
		Memory:      p.keysMemory(),
		NeedsCanary: p.Sync != "always",
		Overhead:    syncGrace + closeTimeout + p.retainedFillTime() + prefillTime(int64(p.Streams)*int64(p.dirtyBytes()+p.dirtyForBytes())),
		// The prefill is not rate limited.
		RateLimited:     p.DirtyFor == 0 && p.rateLimited(p.Rate),
		RateLimitParams: p.rateLimitParams(),
	}
}

// rateLimitParams returns the parameters that disable the prefill, for Info.RateLimitParams.
func (p *BlockSync) rateLimitParams() map[string]string {
	if p.retained() > 0 {
		return nil // dropping the retained messages would change the workload
	}
	return map[string]string{"dirty-for": "0s"}
}

// adjust clears DirtyFor if every message is synced, and grows the streams to hold the dirty data.
func (p *BlockSync) adjust() {
	p.streamParams.adjust()
	switch {
	case p.Sync != "always":
		p.Fsyncs = "own"
	case p.Fsyncs == "own":
		p.DirtyFor = 0
	}
	p.MaxBytes = max(p.MaxBytes, 2*p.dirtyBytes())
}

// dirtyBytes returns the size of the prefill per stream. It is zero if every message is synced.
func (p *BlockSync) dirtyBytes() measure.Size {
	if p.syncsEachMessage() {
		return 0
	}
	return p.extraDirty + p.dirtyForBytes()
}

// syncsEachMessage reports whether StoreMsg fsyncs the block, so that none is ever dirty.
func (p *BlockSync) syncsEachMessage() bool { return p.Sync == "always" && p.Fsyncs != "shared" }

// dirtyForBytes returns the bytes that one stream receives during DirtyFor.
func (p *BlockSync) dirtyForBytes() measure.Size {
	return measure.Size(min(maxDirtyBytes, p.Rate/float64(p.Streams)*p.DirtyFor.Seconds()*float64(p.MessageSize)))
}

// footprint returns the space for the streams and their dirty Raft logs.
func (p *BlockSync) footprint() Footprint {
	q := *p
	q.adjust()
	n := q.streamsFootprint()
	n.Bytes += int64(q.Streams) * int64(q.dirtyForBytes())
	n.Files += int64(q.Streams)
	return n
}

// syncWindow records when one stream was synced, and its store latencies during and outside the
// sync.
type syncWindow struct {
	begin, end      atomic.Int64 // on the round's clock; 0 until it happens
	during, outside *measure.Recorder
}

// overlaps reports whether a store that was due and ended at these times overlapped the sync.
func (s *syncWindow) overlaps(due, end time.Duration) bool {
	begin := time.Duration(s.begin.Load())
	if begin == 0 || end < begin {
		return false
	}
	until := time.Duration(s.end.Load())
	return until == 0 || due <= until
}

// stoppablePacer is an open-loop pacer whose end is set during the run, once the syncs are done.
// The end is never in the past, so messages that were due during a sync stay due.
type stoppablePacer struct {
	load.Open
	end *atomic.Int64 // since the start of the load; MaxInt64 until set
}

// Due implements load.Pacer.
func (p stoppablePacer) Due(n int64) (time.Duration, bool) {
	at, ok := p.Open.Due(n)
	return at, ok && int64(at) <= p.end.Load()
}

// Run implements Probe.
func (p *BlockSync) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	q := *p
	q.adjust()
	logsDirty := q.Sync != "always"
	if !q.syncsEachMessage() {
		q.Sync = "default"
	}
	s, err := q.open(ctx, env)
	if err != nil {
		return nil, err
	}
	if err := q.fill(s, len(s.stores)); err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	if logsDirty {
		if err := q.fillLogs(s); err != nil {
			return nil, joinErrors(err, s.close(ctx))
		}
	}
	measured, err := q.newRound(s, env).run(ctx, env)
	return s.attachWarnings(measured), joinErrors(err, s.close(ctx))
}

// fillLogs writes the dirty data that the streams' Raft logs would hold. The probe never syncs
// these files, but a file system may write them out along with the blocks.
func (p *BlockSync) fillLogs(s *streams) error {
	if p.dirtyForBytes() == 0 || p.Replicas == 1 {
		return nil
	}
	for i := range s.stores {
		if err := fillLog(filepath.Join(s.dir, fmt.Sprintf("log-%d", i)), s.payload, int64(p.dirtyForBytes())); err != nil {
			return fmt.Errorf("fill the log of stream %d: %w", i, err)
		}
	}
	return nil
}

// fillLog repeats message in a new file until it has at least the given size.
func fillLog(path string, message []byte, bytes int64) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	for written := 0; int64(written) < bytes && err == nil; written += len(message) {
		_, err = w.Write(message)
	}
	return errors.Join(err, w.Flush(), f.Close())
}

// newRound prepares a round on s, with one syncWindow per stream.
func (p *BlockSync) newRound(s *streams, env *Env) *syncRound {
	r := &syncRound{probe: p, streams: s, clock: load.NewClock(), windows: make([]*syncWindow, p.Streams)}
	r.end.Store(math.MaxInt64)
	for i := range r.windows {
		n := p.writers(i)
		r.windows[i] = &syncWindow{during: measure.NewRecorder(n, env.Duration), outside: measure.NewRecorder(n, env.Duration)}
	}
	return r
}

// fill dirties the first n streams and writes their state files, which the sync also covers. It
// stores at least one message, because an empty store writes no state.
func (p *BlockSync) fill(s *streams, n int) error {
	messages := max(1, int64(p.dirtyBytes())/max(1, int64(p.MessageSize)))
	for i, store := range s.stores[:n] {
		for range messages {
			if err := s.storeAndAck(i); err != nil {
				return fmt.Errorf("fill stream %d: %w", i, err)
			}
		}
		if err := store.ForceWriteFullState(); err != nil {
			return fmt.Errorf("write the state of stream %d: %w", i, err)
		}
	}
	return nil
}

// syncRound is a running round of BlockSync.
type syncRound struct {
	probe   *BlockSync
	streams *streams
	clock   load.Clock
	windows []*syncWindow
	end     atomic.Int64 // see stoppablePacer
	// duringSync, if set, runs concurrently with each sync until done is closed.
	duringSync func(stream int, done <-chan struct{})

	mu    sync.Mutex
	syncs []measure.Stall // end time and duration of each sync
	err   error
}

// run stores messages in all streams while it syncs them one at a time.
func (r *syncRound) run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	sampler, start := env.StartSampler(), time.Now()
	origin := r.clock.Now() + env.Warmup
	go func() { // a sync may outlast the writers
		r.syncAll(ctx, origin, env.Duration)
		r.end.Store(int64(env.Warmup + max(env.Duration, r.clock.Now()-origin)))
	}()
	outcomes, runErr := r.streams.run(ctx, func(i int) load.Config { return r.loadConfig(env, i) })
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(r.streams.server.SemaphoreStats())
	all, err := mergeOutcomes(outcomes)
	if err != nil {
		return nil, err
	}
	measured := r.measurements(start.Add(env.Warmup), origin, stats, outcomes)
	r.mu.Lock()
	syncErr := r.err
	r.mu.Unlock()
	if syncErr == nil && r.end.Load() == math.MaxInt64 {
		syncErr = ErrAborted
	}
	return measured, joinErrors(runErr, syncErr, outcomeError(all))
}

// loadConfig returns the load of stream i, which lasts for the round and until the syncs are done.
func (r *syncRound) loadConfig(env *Env, i int) load.Config {
	window := r.windows[i]
	return load.Config{
		Workers: r.probe.writers(i), Duration: env.Duration + syncGrace, Warmup: env.Warmup, Grace: time.Second,
		Pacer: stoppablePacer{Open: load.Open{Rate: r.probe.Rate / float64(r.probe.Streams)}, end: &r.end},
		Observe: func(worker int, due, end time.Duration) {
			now := r.clock.Now()
			recorder := window.outside
			if window.overlaps(now-(end-due), now) {
				recorder = window.during
			}
			recorder.Shard(worker).Record(end, end-due)
		},
	}
}

// syncAll syncs up to Syncs streams, evenly spread over the round.
func (r *syncRound) syncAll(ctx context.Context, origin, duration time.Duration) {
	n := min(r.probe.Syncs, len(r.windows))
	for i := range n {
		r.clock.SleepUntil(ctx, origin+duration*time.Duration(2*i+1)/time.Duration(2*n))
		if ctx.Err() != nil {
			return
		}
		begin := r.clock.Now()
		r.windows[i].begin.Store(int64(begin))
		finish := r.startDuringSync(i)
		err := r.streams.stores[i].SyncBlocks()
		end := r.clock.Now()
		r.windows[i].end.Store(int64(end))
		r.mu.Lock()
		r.syncs = append(r.syncs, measure.Stall{At: (end - origin).Seconds(), Seconds: (end - begin).Seconds()})
		if err != nil && r.err == nil {
			r.err = fmt.Errorf("sync stream %d: %w", i, err)
		}
		r.mu.Unlock()
		finish()
	}
}

// startDuringSync starts the duringSync hook. finish stops it and waits for it to return.
func (r *syncRound) startDuringSync(stream int) (finish func()) {
	if r.duringSync == nil {
		return func() {}
	}
	var wg sync.WaitGroup
	done := make(chan struct{})
	wg.Go(func() { r.duringSync(stream, done) })
	return func() {
		close(done)
		wg.Wait()
	}
}

// measurements returns the sync, stall and store latencies. The writers must have stopped, but a
// sync may still be running.
func (r *syncRound) measurements(start time.Time, origin time.Duration, stats measure.Context, outcomes []load.Outcome) []measure.Measurement {
	elapsed := r.clock.Now() - origin
	stall, syncs := measure.NewRecorder(1, elapsed), measure.NewRecorder(1, elapsed)
	during, outside := &measure.Distribution{}, &measure.Distribution{}
	var hung []measure.Stall // writers that were still blocked by a sync at the timeout
	for i, w := range r.windows {
		overlapping := w.during.Distribution()
		_ = during.Merge(overlapping) // a round's counts cannot overflow
		_ = outside.Merge(w.outside.Distribution())
		o := outcomes[i]
		lostTo := outside
		if w.begin.Load() > 0 {
			lostTo = during
			maxLatency := 0.0 // the sync ended before the next message was due
			if overlapping.Count() > 0 {
				maxLatency = overlapping.Max()
			}
			switch {
			case o.Unfinished > 0:
				hung = append(hung, lastStall(o))
			case w.end.Load() > 0 || maxLatency >= measure.StallSeconds:
				at := time.Duration(w.begin.Load()) - origin
				stall.Shard(0).Record(at, time.Duration(maxLatency*float64(time.Second)))
			default: // the sync was aborted, possibly before its stall: record nothing
			}
		}
		lostTo.AddLost(o.Response)
	}
	r.mu.Lock()
	for _, s := range r.syncs {
		syncs.Shard(0).Record(time.Duration(s.At*float64(time.Second)), time.Duration(s.Seconds*float64(time.Second)))
	}
	done := int64(len(r.syncs))
	r.mu.Unlock()
	stalls, syncTimes := stall.Distribution(), syncs.Distribution()
	for _, s := range hung {
		stalls.Censor(s.At, s.Seconds, 1)
	}
	r.censorRunningSync(syncTimes, origin, elapsed, done)
	return []measure.Measurement{
		latencyMetric("stall", start, elapsed, stats, stalls), latencyMetric("sync", start, elapsed, stats, syncTimes),
		latencyMetric("store_outside_sync", start, elapsed, stats, outside), latencyMetric("store_during", start, elapsed, stats, during),
	}
}

// lastStall returns the longest of the stalls that ended last, which are the unfinished operations.
// It is zero if the outcome has no stalls.
func lastStall(o load.Outcome) (last measure.Stall) {
	for _, s := range o.Response.Stalls { // sorted longest first
		if s.At > last.At {
			last = s
		}
	}
	return last
}

// censorRunningSync records a sync that started but did not end. Syncs are sequential, so it is the
// last one started.
func (r *syncRound) censorRunningSync(syncTimes *measure.Distribution, origin, elapsed time.Duration, done int64) {
	started, last := int64(0), int64(0)
	for _, w := range r.windows {
		if begin := w.begin.Load(); begin > 0 {
			started, last = started+1, max(last, begin)
		}
	}
	syncTimes.Censor(elapsed.Seconds(), (origin + elapsed - time.Duration(last)).Seconds(), started-done)
}
