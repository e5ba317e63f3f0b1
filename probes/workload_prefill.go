package probes

// This file brings the streams of a replay into their steady state; see workload.SteadyState.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

const (
	// maxPrefillTime ends a prefill early. A volume that needs longer for it has less throughput than the
	// workload needs.
	maxPrefillTime = time.Minute
	// prefillChunk is the bytes that a stream writes between two syncs, and prefillConcurrency the number of
	// streams that do so at once. They bound the time by which a slow volume overruns maxPrefillTime.
	prefillChunk, prefillConcurrency = 4 << 20, 8
)

// prefiller is what the streams of a replay share while they are filled.
type prefiller struct {
	deadline time.Time
	rate     float64 // bytes per second of all streams; 0 for no limit

	mu    sync.Mutex
	next  time.Time      // when the rate allows another chunk
	cache *measure.Cache // of the blocks that must be cold; nil if there are none
}

// pace waits until the rate allows a number of bytes to be written.
func (p *prefiller) pace(ctx context.Context, bytes int64) error {
	if p.rate == 0 {
		return context.Cause(ctx)
	}
	p.mu.Lock()
	wait := max(0, time.Until(p.next))
	p.next = time.Now().Add(wait + units.FromSeconds(float64(bytes)/p.rate))
	p.mu.Unlock()
	return sleep(ctx, wait)
}

// note adds the result of an eviction.
func (p *prefiller) note(cache *measure.Cache) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cache = addCache(p.cache, cache)
}

// fillOld stores the messages that are on the disk at the start, and evicts those that are cold. In a KV bucket,
// they give each key its full history, so that every later put replaces a value.
func (s *emulatedStream) fillOld(ctx context.Context, p *prefiller) error {
	count := max(s.steady.Prefill-s.steady.Dirty, int64(s.Keys*cmp.Or(s.Group.Config.MaxMsgsPerSubject, 1)))
	if count == 0 {
		return nil
	}
	cfg := s.storeConfig()
	cfg.SyncAlways, cfg.AsyncFlush = false, true
	if s.steady.Skipped > 0 {
		cfg.MaxMsgs = count - s.steady.Skipped
	}
	store, err := s.server.OpenStream(cfg)
	if err != nil {
		return err
	}
	err = s.fill(ctx, p, store, count, store.SyncBlocks)
	if err = errors.Join(err, store.Close()); err != nil || !s.steady.Cold {
		return err
	}
	// A server has long had its oldest block in memory.
	for i, path := range writeback.Blocks(store.Dir()) {
		if i == 0 {
			continue
		}
		cache, err := evictFile(path)
		if errors.Is(err, volume.ErrNotSupported) {
			cache.Unknown, err = evictionUnsupported, nil
		}
		if p.note(cache); err != nil {
			return err
		}
	}
	return nil
}

// fillNew stores the messages that are not written back at the start, and loads the oldest block.
func (s *emulatedStream) fillNew(ctx context.Context, p *prefiller) error {
	if err := s.fill(ctx, p, s.store, s.steady.Dirty, func() error { return nil }); err != nil {
		return err
	}
	state := s.store.State()
	s.prefilled = state.LastSeq
	if s.steady.Prefill == 0 || state.Msgs == 0 {
		return nil
	}
	_, err := s.store.LoadMsg(state.FirstSeq)
	return err
}

// loadBucket loads the blocks of a bucket into the heap, where a running server has them. Otherwise the first puts
// would all wait for theirs. It takes several passes, since each garbage collection drops them while the heap grows.
func (s *emulatedStream) loadBucket() error {
	const passes = 3
	if s.Group.Config.Kind() != workload.KindKV || s.Group.Rate == 0 {
		return nil
	}
	perBlock := uint64(max(1, s.blockSize/s.RecordSize()))
	reader := s.store.NewReader(">")
	for range passes {
		for seq := uint64(1); seq <= s.prefilled; seq += perBlock {
			reader.Seek(seq)
			if _, _, err := reader.Next(); err != nil {
				return err
			}
		}
	}
	return nil
}

// fill appends messages to a store in chunks, and calls done after each. It ends early at the deadline.
func (s *emulatedStream) fill(
	ctx context.Context, p *prefiller, store *natsfs.Store, count int64, done func() error,
) (err error) {
	chunk := max(1, prefillChunk/s.RecordSize())
	for left := count; left > 0 && err == nil; left -= chunk {
		if time.Now().After(p.deadline) {
			p.note(&measure.Cache{Unknown: fmt.Sprintf("the streams were not full after %v", maxPrefillTime)})
			break
		}
		n := min(left, chunk)
		if err = p.pace(ctx, n*s.RecordSize()); err == nil {
			err = cmp.Or(s.append(ctx, store, n), done())
		}
	}
	return err
}

// append appends messages to a store. They visit the keys in order.
func (s *emulatedStream) append(ctx context.Context, store *natsfs.Store, count int64) error {
	first := int64(store.State().LastSeq)
	for n := first; n < first+count; n++ {
		slot := n
		if s.Keys > 0 {
			slot %= int64(s.Keys)
		}
		if _, err := s.group.payload.storeMsg(store, s.Subject(slot)); err != nil || ctx.Err() != nil {
			return cmp.Or(err, context.Cause(ctx))
		}
	}
	return nil
}
