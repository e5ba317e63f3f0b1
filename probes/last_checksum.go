package probes

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// LastChecksum reads the last checksum of many blocks concurrently, with a cold and a warm page
// cache.
type LastChecksum struct {
	BlockSize   measure.Size `param:"block-size" min:"65536" max:"8388608" help:"size of a block; a server takes 8 MB or 4 MB, for an encrypted stream without any limit 2 MB, for its Raft logs 4 MB"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"stores that are read at once, each with one full block"`
	Cipher      string       `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest: an encrypted block is read whole for its 8 bytes of checksum"`
	Semaphore   int          `param:"io-semaphore" min:"4" max:"8192" help:"I/O slots of the server"`
}

var _ = register(func() Probe {
	return &LastChecksum{BlockSize: 2 << 20, Concurrency: 4, Cipher: "chacha", Semaphore: natsfs.DefaultConcurrentIO}
})

// Info implements Probe.
func (p *LastChecksum) Info() Info {
	stored := int64(p.Concurrency) * int64(p.BlockSize)
	return Info{
		Name:    "last-checksum",
		Topic:   "restart",
		Summary: "read the last checksum of many blocks at the same time, with the page cache empty and full",
		Why:     "When a server comes back, each stream and Raft log reads the checksum of its last message. To get these 8 bytes of an encrypted block, nats-server reads and decrypts all of it, and holds an I/O slot meanwhile; with thousands of groups and few slots the reads queue up.",
		Metrics: []Metric{
			{Name: "disk", Unit: measure.Seconds, Help: "what the disk adds to a read: its time with the page cache empty, less the time of the same read right after it, which has the same decryption"},
			{Name: "cold", Unit: measure.Seconds, Help: "a read with the page cache empty, from the begin of all reads"},
			{Name: "warm", Unit: measure.Seconds, Help: "the same read again, from the page cache"},
			{Name: "drain", Unit: measure.Seconds, Help: "how long all reads with the page cache empty take together, on average"},
		},
		Footprint: Footprint{Bytes: stored + int64(p.Concurrency)*(16*4096) + 1<<20, Files: int64(p.Concurrency)*16 + 64},
		Overhead:  2*grace + closeTimeout + prefillTime(stored),

		SmallSyncs:  stored <= sequentialSyncBytes,
		NeedsCanary: p.Concurrency <= maxCanaryQueueOps && stored <= maxCanaryQueueBytes,
	}
}

// Run implements Probe. It makes at least one pair of cold and warm reads.
func (p *LastChecksum) Run(ctx context.Context, env *Env) (_ []measure.Measurement, err error) {
	s, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	recorder := func() *measure.Recorder { return measure.NewRecorder(1, env.Duration) }
	w := &checksumReader{stores: s.stores, dir: filepath.Join(env.Dir, "stores"), counters: s.server.SemaphoreStats, cold: recorder(), warm: recorder(), disk: recorder()}
	end := time.Now().Add(env.Warmup)
	for err == nil && time.Now().Before(end) {
		err = w.readColdAndWarm(ctx, false)
	}
	sampler := env.StartSampler()
	w.start = time.Now()
	for err == nil && (w.pairs == 0 || time.Since(w.start) < env.Duration) {
		err = w.readColdAndWarm(ctx, true)
	}
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(w.waits)
	return s.attachWarnings(w.measurements(stats)), joinErrors(err, s.close(ctx))
}

// open creates stores of one full block each and reopens them, because the checksum may be read
// only from a store that has not been written to.
func (p *LastChecksum) open(ctx context.Context, env *Env) (*streams, error) {
	server, err := natsfs.Open(ctx, natsfs.Options{StoreDir: env.Dir, MaxConcurrentIO: p.Semaphore})
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, fmt.Errorf("start the embedded nats-server: %w", err))
	}
	s := &streams{server: server, dir: env.Dir, startupWarnings: len(server.Warnings())}
	if err := p.createStores(ctx, env, s); err != nil {
		return nil, joinErrors(withVolumeError(ctx, env.Dir, err), s.close(ctx))
	}
	return s, nil
}

func (p *LastChecksum) createStores(ctx context.Context, env *Env, s *streams) error {
	const messageSize = 32 << 10
	message, key := newPayload(env.Rand, messageSize), natsfs.NewKey()
	config := func(i int) (dir string, cfg natsfs.StoreConfig) {
		return filepath.Join(env.Dir, "stores", streamName(i)), natsfs.StoreConfig{
			Name: streamName(i), BlockSize: uint64(p.BlockSize), Cipher: natsfs.Cipher(p.Cipher), Key: key,
		}
	}
	for i := range p.Concurrency {
		dir, cfg := config(i)
		if err := fillStore(ctx, s.server, dir, cfg, int64(p.BlockSize), message); err != nil {
			return fmt.Errorf("make store %d: %w", i, err)
		}
	}
	for i := range p.Concurrency {
		dir, cfg := config(i)
		store, err := s.server.OpenStore(dir, cfg)
		if err != nil {
			return fmt.Errorf("open store %d again: %w", i, err)
		}
		s.stores = append(s.stores, store)
	}
	return Syncfs(env.Dir)
}

// checksumReader reads the checksums of all stores concurrently and records the latencies.
type checksumReader struct {
	stores []*natsfs.Store
	dir    string // holds the stores' files

	counters func() natsfs.SemaphoreStats // the server's I/O semaphore counters
	waits    natsfs.SemaphoreStats        // during the measured cold reads

	start            time.Time
	pairs            int
	unfinished       int64         // reads still running at the timeout
	abortedAfter     time.Duration // how long those had run
	totalDrain       time.Duration
	cache            *measure.Cache
	cold, warm, disk *measure.Recorder
}

// readColdAndWarm drops the page cache and reads all checksums twice.
func (w *checksumReader) readColdAndWarm(ctx context.Context, measured bool) error {
	runtime.GC() // each read leaves a whole block as garbage
	cache, err := evictDir(w.dir)
	if err != nil {
		return err
	}
	before := w.counters()
	cold, err := w.readAll(ctx)
	if measured {
		waits := w.counters().Sub(before)
		waits.Waits, waits.Wait, waits.MaxWait = waits.Waits+w.waits.Waits, waits.Wait+w.waits.Wait, max(waits.MaxWait, w.waits.MaxWait)
		w.waits = waits
	}
	if err != nil {
		return err
	}
	warm, err := w.readAll(ctx)
	if err != nil || !measured {
		return err
	}
	w.pairs, w.cache = w.pairs+1, addCache(w.cache, cache)
	at, drain := time.Since(w.start), time.Duration(0)
	for i := range cold {
		drain = max(drain, cold[i])
		w.cold.Shard(0).Record(at, cold[i])
		w.warm.Shard(0).Record(at, warm[i])
		w.disk.Shard(0).Record(at, max(0, cold[i]-warm[i]))
	}
	w.totalDrain += drain
	return nil
}

// readAll starts all reads at once and returns their latencies from that moment. It returns
// ErrAborted after the grace period.
func (w *checksumReader) readAll(ctx context.Context) ([]time.Duration, error) {
	latencies := make([]atomic.Int64, len(w.stores))
	begin, failed, done := make(chan struct{}), make(chan error, len(w.stores)), make(chan struct{}, len(w.stores))
	var start time.Time
	for i, store := range w.stores {
		go func() {
			<-begin
			if _, err := store.LastChecksum(); err != nil {
				failed <- err
			}
			latencies[i].Store(int64(time.Since(start)))
			done <- struct{}{}
		}()
	}
	start = time.Now()
	close(begin)
	timeout := time.NewTimer(grace)
	defer timeout.Stop()
	for ended := range w.stores {
		select {
		case <-done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-timeout.C:
			w.unfinished, w.abortedAfter = int64(len(w.stores)-ended), time.Since(start)
			return nil, ErrAborted
		}
	}
	durations := make([]time.Duration, len(latencies))
	for i := range latencies {
		durations[i] = time.Duration(latencies[i].Load())
	}
	select {
	case err := <-failed:
		return nil, err
	default:
		return durations, nil
	}
}

// measurements omits drain if no pair of reads completed.
func (w *checksumReader) measurements(stats measure.Context) []measure.Measurement {
	elapsed := time.Since(w.start)
	warmStats := stats
	warmStats.Semaphore = nil
	stats.Cache = w.cache
	var measured []measure.Measurement
	for _, m := range []struct {
		metric   string
		recorder *measure.Recorder
		context  measure.Context
	}{{"disk", w.disk, stats}, {"cold", w.cold, stats}, {"warm", w.warm, warmStats}} {
		d := m.recorder.Distribution()
		d.Censor(elapsed.Seconds(), w.abortedAfter.Seconds(), w.unfinished)
		measured = append(measured, latencyMetric(m.metric, w.start, elapsed, m.context, d))
	}
	if w.pairs > 0 {
		measured = append(measured, valueMetric("drain", measure.Seconds, w.start, elapsed, stats, (w.totalDrain/time.Duration(w.pairs)).Seconds()))
	}
	return measured
}
