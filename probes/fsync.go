package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/randdata"
	"storebench/internal/units"
	"storebench/results/measure"
)

// Fsync stores messages in nats-server's filestore with sync always. Each is one pwrite and one fsync of the
// last block (flushPendingMsgsLocked in filestore.go). The stores are not encrypted.
type Fsync struct {
	Size        units.Size // of each message
	Concurrency int        // writers, with one store each
	Rate        float64    // the most writes per second of all writers; 0 for no limit
}

// syncedWritesInfo returns what Fsync and Fdatasync have in common.
func syncedWritesInfo(size units.Size, concurrency int) Info {
	const maxSmallWrite = 16 << 10 // the most bytes that every volume counts as one operation
	small := size <= maxSmallWrite
	return Info{
		Overhead:    grace,
		ParallelIO:  concurrency,
		SmallSyncs:  small || concurrency == 1 && size <= sequentialSyncBytes,
		NeedsCanary: small && concurrency <= maxCanaryQueueOps || concurrency == 1,
	}
}

// writerPath returns the file or directory of writer i.
func writerPath(env *Env, i int) string { return filepath.Join(env.Dir, fmt.Sprintf("writer-%d", i)) }

// blockSize returns the bytes of a block, which is also a store's limit. Even the smallest holds over 200
// messages of SmallWrite, so starting a block does not set the p99.
func (p *Fsync) blockSize() int64 {
	const allWriters, smallest = 8 << 20, 512 << 10
	return max(allWriters/int64(p.Concurrency), smallest, 4*int64(p.Size))
}

// Info implements Probe.
func (p *Fsync) Info() Info {
	const blocksPerStore, filesPerStore = 3, 16
	writers := int64(p.Concurrency)
	blockBytes := writers * blocksPerStore * p.blockSize()
	files := writers * filesPerStore

	info := syncedWritesInfo(p.Size, p.Concurrency)
	info.Metrics = []metrics.Metric{metrics.Fsync, metrics.FsyncCall}
	info.Footprint = Footprint{Bytes: blockBytes + files*4096, Files: files}
	info.Memory = blockBytes
	info.Overhead += grace + time.Duration(writers)*groupSetupTime
	info.RateLimited = p.Rate > 0
	return info
}

// Run implements Probe.
func (p *Fsync) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	var stores []*natsfs.Store
	for i := range p.Concurrency {
		store, err := p.openStore(writerPath(env, i))
		if err != nil {
			return nil, errors.Join(withVolumeError(ctx, env.Dir, err), abandonAll(stores))
		}
		stores = append(stores, store)
	}

	payloads := newPayloadPool(p.Size)
	began := make([]time.Time, p.Concurrency)
	sampler := env.StartSampler()
	start := time.Now().Add(env.Warmup)
	out, runErr := env.timeCalls(ctx, p.Concurrency, func(i int) (time.Duration, error) {
		defer env.Canary.NoteProgress()
		time.Sleep(time.Until(began[i].Add(p.interval())))
		began[i] = time.Now()
		return payloads.timeStoreMsg(stores[i], subjectPrefix)
	})
	rounds := measure.Rounds{
		measure.NewRound(start, out.Elapsed, sampler.Stop(), measure.Latency(metrics.Fsync, out.Response)),
	}
	err := joinErrors(runErr, outcomeError(out))
	if out.Unfinished > 0 {
		go func() { _ = abandonAll(stores) }() // waits for the unfinished writes
		return rounds, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, grace, ErrAborted)
	defer cancel()
	err = joinErrors(err, await(ctx, func() error { return abandonAll(stores) }))
	if err != nil {
		return rounds, err
	}
	var seconds float64
	err = await(ctx, func() (err error) {
		seconds, err = timeFsyncCall(filepath.Join(env.Dir, "call"))
		return err
	})
	if err == nil {
		rounds[0].Add(measure.Value(metrics.FsyncCall, seconds))
	}
	return rounds, err
}

// openStore creates a store and reopens it with sync always. Creating it with that setting would sync its
// metadata, which on a slow volume takes longer than the round.
func (p *Fsync) openStore(dir string) (*natsfs.Store, error) {
	cfg := natsfs.StoreConfig{Name: streamPrefix, BlockSize: uint64(p.blockSize()), MaxBytes: p.blockSize()}
	store, err := natsfs.OpenStore(dir, cfg)
	if err != nil {
		return nil, err
	}
	if err := store.Abandon(); err != nil {
		return nil, err
	}
	cfg.SyncAlways = true
	return natsfs.OpenStore(dir, cfg)
}

// abandonAll closes stores without writing their state.
func abandonAll(stores []*natsfs.Store) (err error) {
	for _, store := range stores {
		err = errors.Join(err, store.Abandon())
	}
	return err
}

// interval returns the shortest time between the starts of two writes of one writer. A writer that
// was delayed does not catch up, so a slow period keeps its share of the samples.
func (p *Fsync) interval() time.Duration {
	if p.Rate == 0 {
		return 0
	}
	return time.Duration(float64(p.Concurrency) / p.Rate * float64(time.Second))
}

// timeFsyncCall returns the median seconds of a few fsyncs of a new file, without the append before each.
// Storing a message takes longer than a fast device's flush, so only this shows an fsync that returns at once.
func timeFsyncCall(name string) (seconds float64, _ error) {
	const maxCalls, maxTime = 9, 10 * time.Millisecond
	file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	var calls []float64
	var total time.Duration
	for err == nil && len(calls) < maxCalls && total < maxTime {
		_, err = file.Write(randdata.New(SmallWrite))
		begin := time.Now()
		err = errors.Join(err, file.Sync())
		latency := time.Since(begin)
		total += latency
		calls = append(calls, latency.Seconds())
	}
	return measure.Median(calls), errors.Join(err, file.Close())
}
