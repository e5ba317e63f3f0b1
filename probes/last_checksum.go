package probes

import (
	"cmp"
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
	BlockSize   measure.Size `param:"block-size" min:"65536" max:"8388608" help:"block size; nats-server uses 8 or 4 MB, 4 MB for Raft logs, and 2 MB for encrypted streams without limits"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"stores read concurrently, one full block each"`
	Cipher      string       `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest, which makes the call read the whole block"`
	Semaphore   int          `param:"io-semaphore" min:"4" max:"8192" help:"I/O semaphore size (max_concurrent_io)"`
}

var _ = register(func() Probe {
	return &LastChecksum{BlockSize: 2 << 20, Concurrency: 4, Cipher: "chacha", Semaphore: natsfs.DefaultConcurrentIO}
})

func (p *LastChecksum) takeLoad(l Load) {
	p.Cipher, p.Semaphore = l.Cipher, cmp.Or(l.Semaphore, p.Semaphore)
}

func (p *LastChecksum) traits() Traits {
	return Traits{Loop: measure.ClosedLoop, Semaphore: p.Semaphore, Writers: p.Concurrency}
}

// prepareBench encrypts the blocks unless the user chose otherwise: only then is a whole block read.
func (p *LastChecksum) prepareBench(c *Cell) error {
	c.Metric, c.BatchMetric = "cold", "drain" // a round also drops the page cache and reads warm
	if !c.chosen("cipher") && p.Cipher == "none" {
		p.Cipher = "chacha"
	}
	return nil
}

// Info implements Probe.
func (p *LastChecksum) Info() Info {
	cold, disk := Metric{}, Metric{ID: "last_checksum_disk_other"}
	if p.BlockSize <= 2<<20 { // nats-server's largest encrypted block (maximumEncryptedBlockSize in filestore.go)
		cold = Metric{ID: measure.LastChecksum, Title: "lastChecksum"}
		concurrentWithoutQueue := p.Concurrency > 1 && p.Concurrency <= p.Semaphore
		if p.Cipher != "none" && concurrentWithoutQueue {
			disk = Metric{ID: "last_checksum_disk", Title: "lastChecksum disk time, " + measure.FormatParameter(p.BlockSize.String())}
		}
	}
	stored := int64(p.Concurrency) * int64(p.BlockSize)
	return Info{
		Name:      "last-checksum",
		Operation: measure.LastChecksum,
		Topic:     "restart",
		Summary:   "concurrent block checksum reads with a cold and a warm page cache (lastChecksum)",
		Why:       "At startup, each stream and Raft log reads the checksum of its last message. For those 8 bytes, nats-server reads and decrypts a whole encrypted block while holding the I/O semaphore. With thousands of groups and a small semaphore, the reads queue up.",
		Metrics: []Metric{
			{Name: "disk", ID: disk.ID, Title: disk.Title, Unit: measure.Seconds, Help: "disk time of a read: cold minus warm latency"},
			{Name: "cold", ID: cold.ID, Title: cold.Title, Unit: measure.Seconds, Help: "lastChecksum latency with a cold page cache, from the start of all reads"},
			{Name: "warm", Unit: measure.Seconds, Help: "lastChecksum latency with a warm page cache"},
			{Name: "drain", Scalar: true, Unit: measure.Seconds, Help: "mean time until all cold reads finish"},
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
	r := &checksumReader{stores: s.stores, dir: filepath.Join(env.Dir, "stores"), counters: s.server.SemaphoreStats, cold: recorder(), warm: recorder(), disk: recorder()}
	end := time.Now().Add(env.Warmup)
	for err == nil && time.Now().Before(end) {
		err = r.readColdAndWarm(ctx, false)
	}
	sampler := env.StartSampler()
	r.start = time.Now()
	for err == nil && (r.pairs == 0 || time.Since(r.start) < env.Duration) {
		err = r.readColdAndWarm(ctx, true)
	}
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(r.waits)
	return s.attachWarnings(r.measurements(stats)), joinErrors(err, s.close(ctx))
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

// createStores fills Concurrency stores, reopens them into s.stores, and syncs the file system.
func (p *LastChecksum) createStores(ctx context.Context, env *Env, s *streams) error {
	const messageSize = 32 << 10
	message, key := newPayload(messageSize), natsfs.NewKey()
	config := func(i int) (dir string, cfg natsfs.StoreConfig) {
		return filepath.Join(env.Dir, "stores", streamName(i)), natsfs.StoreConfig{
			Name: streamName(i), BlockSize: uint64(p.BlockSize), Cipher: natsfs.Cipher(p.Cipher), Key: key,
		}
	}
	for i := range p.Concurrency {
		dir, cfg := config(i)
		if err := fillStore(ctx, s.server, dir, cfg, int64(p.BlockSize), message); err != nil {
			return fmt.Errorf("create store %d: %w", i, err)
		}
	}
	for i := range p.Concurrency {
		dir, cfg := config(i)
		store, err := s.server.OpenStore(dir, cfg)
		if err != nil {
			return fmt.Errorf("reopen store %d: %w", i, err)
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

// readColdAndWarm drops the page cache and reads all checksums twice. measured is false during
// the warm-up.
func (r *checksumReader) readColdAndWarm(ctx context.Context, measured bool) error {
	runtime.GC() // each read leaves a whole block as garbage
	cache, err := evictDir(r.dir)
	if err != nil {
		return err
	}
	before := r.counters()
	cold, err := r.readAll(ctx)
	if measured {
		waits := r.counters().Sub(before)
		waits.Waits, waits.Wait, waits.MaxWait = waits.Waits+r.waits.Waits, waits.Wait+r.waits.Wait, max(waits.MaxWait, r.waits.MaxWait)
		r.waits = waits
	}
	if err != nil {
		return err
	}
	warm, err := r.readAll(ctx)
	if err != nil || !measured {
		return err
	}
	r.pairs, r.cache = r.pairs+1, addCache(r.cache, cache)
	at, drain := time.Since(r.start), time.Duration(0)
	for i := range cold {
		drain = max(drain, cold[i])
		r.cold.Shard(0).Record(at, cold[i])
		r.warm.Shard(0).Record(at, warm[i])
		r.disk.Shard(0).Record(at, max(0, cold[i]-warm[i]))
	}
	r.totalDrain += drain
	return nil
}

// readAll starts all reads at once and returns their latencies from that moment. It returns
// ErrAborted after the grace period.
func (r *checksumReader) readAll(ctx context.Context) ([]time.Duration, error) {
	latencies := make([]atomic.Int64, len(r.stores))
	begin, failed, done := make(chan struct{}), make(chan error, len(r.stores)), make(chan struct{}, len(r.stores))
	var start time.Time
	for i, store := range r.stores {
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
	for ended := range r.stores {
		select {
		case <-done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-timeout.C:
			r.unfinished, r.abortedAfter = int64(len(r.stores)-ended), time.Since(start)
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

// measurements returns the read latencies, and drain if a pair of reads completed.
func (r *checksumReader) measurements(stats measure.Context) []measure.Measurement {
	elapsed := time.Since(r.start)
	warmStats := stats
	warmStats.Semaphore = nil
	stats.Cache = r.cache
	var measured []measure.Measurement
	for _, m := range []struct {
		metric   string
		recorder *measure.Recorder
		context  measure.Context
	}{{"disk", r.disk, stats}, {"cold", r.cold, stats}, {"warm", r.warm, warmStats}} {
		d := m.recorder.Distribution()
		d.Censor(elapsed.Seconds(), r.abortedAfter.Seconds(), r.unfinished)
		measured = append(measured, latencyMetric(m.metric, r.start, elapsed, m.context, d))
	}
	if r.pairs > 0 {
		measured = append(measured, valueMetric("drain", measure.Seconds, r.start, elapsed, stats, (r.totalDrain/time.Duration(r.pairs)).Seconds()))
	}
	return measured
}
