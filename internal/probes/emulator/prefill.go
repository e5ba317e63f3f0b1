package emulator

// This file brings the streams of an emulator into their steady state. workload.SteadyState has the number of
// messages in each part:
//
//	sequence 1                                                       Prefill
//	├─── oldest block ───┼──────── other blocks ────────┬───── Dirty ─────┤
//	│ Skipped │          │                              │                 │ ──► the load appends
//	│ deleted │ loaded   │ synced; evicted from the     │ in the page     │
//	│         │          │ page cache if Cold           │ cache, unsynced │
//	└──────────────────── fillOld ──────────────────────┴──── fillNew ────┘
//
// Skipped differs between streams, so that they do not all load their next block at once. Consumers that lag
// or replay start at their Cursors, among the old messages.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
)

const (
	// maxPrefillTime ends a prefill early. A volume that needs longer has less throughput than the workload
	// requires.
	maxPrefillTime = time.Minute
	// prefillChunk is the bytes that a stream writes between two syncs, and prefillConcurrency the number of
	// streams that do so at once. Together they limit how far a slow volume overruns maxPrefillTime.
	prefillChunk       = 4 << 20
	prefillConcurrency = 8
	// smallPrefillBytes is the size below which streams are filled at setupConcurrency instead.
	smallPrefillBytes = prefillChunk / 8
)

// prefiller is what the streams of an emulator share while they are filled.
type prefiller struct {
	deadline time.Time
	limiter  *rate.Limiter // of the bytes of all streams; nil for no limit

	mu    sync.Mutex
	cache *measure.Cache // of the blocks that must be cold; nil if there are none
}

// newPrefiller returns a prefiller whose maxPrefillTime starts now. Unless maxThroughput is 0, it limits the
// streams to so many bytes per second, with a burst of one prefillChunk.
func newPrefiller(maxThroughput float64) *prefiller {
	p := &prefiller{deadline: time.Now().Add(maxPrefillTime)}
	if maxThroughput > 0 {
		p.limiter = rate.NewLimiter(rate.Limit(maxThroughput), prefillChunk)
	}
	return p
}

// pace waits until the limiter allows a number of bytes to be written. If ctx is done first, it returns the
// cause.
//
// It does not use WaitN, which drops the cause, and fails before the deadline of ctx if the wait would pass
// it. The probe would report such an early failure as an error of the volume rather than as a timeout.
func (p *prefiller) pace(ctx context.Context, bytes int64) error {
	if p.limiter == nil {
		return context.Cause(ctx)
	}
	// A block or a large message can exceed the burst, which is the most that one reservation may take.
	burst := int64(p.limiter.Burst())
	var delay time.Duration
	for left := bytes; left > 0; left -= burst {
		delay = p.limiter.ReserveN(time.Now(), int(min(left, burst))).Delay()
	}
	return blocking.Sleep(ctx, delay)
}

// addEviction adds the result of an eviction to p.cache.
func (p *prefiller) addEviction(cache *measure.Cache) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cache = p.cache.Plus(cache)
}

// fillOldMessages calls fillOld for every stream. Large streams are filled a few at a time, so that they do
// not flood a slow volume. Small streams are filled many at a time, so that they share their fsyncs.
func (e *Emulator) fillOldMessages(ctx context.Context, filler *prefiller) error {
	var small, large []*emulatedStream
	for _, s := range e.streams {
		bytes := s.steady.Prefill*s.RecordSize() + KeyBytes(s.Group)/int64(s.Group.Count)
		if bytes < smallPrefillBytes {
			small = append(small, s)
		} else {
			large = append(large, s)
		}
	}
	err := blocking.ForEach(ctx, len(large), prefillConcurrency, func(i int) error { return large[i].fillOld(ctx, filler) })
	if err != nil {
		return err
	}
	return blocking.ForEach(ctx, len(small), setupConcurrency, func(i int) error { return small[i].fillOld(ctx, filler) })
}

// fillOld stores the messages that are on the disk at the start, closes the store, and evicts its cold
// blocks. In a KV bucket, it gives each key its full history, so that every later put replaces a value.
func (s *emulatedStream) fillOld(ctx context.Context, filler *prefiller) error {
	oldMessages := s.steady.Prefill - s.steady.Dirty
	bucketValues := int64(s.Keys * valuesPerKey(s.Group))
	count := max(oldMessages, bucketValues)
	if !s.group.isBucket && (s.Group.Config.RemovesOnAck() || s.Group.EraseRate > 0) {
		count = oldMessages // more messages would change the blocks that acks and erases replace
	}
	if count == 0 {
		return nil
	}
	cfg := s.storeConfig()
	cfg.SyncAlways = false
	cfg.AsyncFlush = true
	if s.steady.Skipped > 0 {
		cfg.MaxMsgs = count - s.steady.Skipped // the store deletes the skipped messages itself
	}
	store, err := s.server.OpenStream(cfg)
	if err != nil {
		return err
	}
	fillErr := s.fillInChunks(ctx, filler, store, count, store.SyncBlocks)
	if err := errors.Join(fillErr, store.Close()); err != nil {
		return err
	}
	if !s.steady.Cold {
		return nil
	}
	return filler.evictColdBlocks(store.Dir())
}

// evictColdBlocks evicts the blocks of the store in dir from the page cache. It keeps the oldest block, which
// a running server has long had in memory.
func (p *prefiller) evictColdBlocks(dir string) error {
	blocks := writeback.Blocks(dir)
	if len(blocks) < 2 {
		return nil
	}
	cache, err := volume.EvictFiles(blocks[1:]...)
	p.addEviction(cache)
	return err
}

// fillNew stores the messages that are not written back at the start, and loads the oldest and the newest
// block, which a running server has in memory.
func (s *emulatedStream) fillNew(ctx context.Context, filler *prefiller) error {
	s.lastSynced.Store(s.store.State().LastSeq)
	noSync := func() error { return nil }
	if err := s.fillInChunks(ctx, filler, s.store, s.steady.Dirty, noSync); err != nil {
		return err
	}
	// On busy CPUs, the store's flush loop can lag by megabytes, which would count as demand of the first round.
	if err := s.store.FlushLastBlock(); err != nil {
		return err
	}
	state := s.store.State()
	s.lastPrefilled = state.LastSeq
	if s.steady.Prefill == 0 || state.Msgs == 0 {
		return nil
	}
	_, oldestErr := s.store.LoadMsg(state.FirstSeq)
	_, newestErr := s.store.LoadMsg(state.LastSeq)
	return cmp.Or(oldestErr, newestErr)
}

// DirtyBusiestStore returns the store of the busiest stream, with as much unsynced data as it has just before a periodic
// sync. If it has been synced recently, it first appends the difference. The caller must sync it.
func (e *Emulator) DirtyBusiestStore(ctx context.Context) (*natsfs.Store, error) {
	s := e.busiestStream()
	unsynced := int64(s.store.State().LastSeq - s.lastSynced.Load())
	return s.store, blocking.Await(ctx, func() error {
		err := s.appendMessages(ctx, s.store, s.steady.Dirty-unsynced)
		s.lastSynced.Store(s.store.State().LastSeq)
		return err
	})
}

// fillInChunks appends count messages to store, and calls afterChunk after each prefillChunk. At the filler's
// deadline it stops without an error, and notes that the state of the page cache is unknown.
func (s *emulatedStream) fillInChunks(
	ctx context.Context, filler *prefiller, store *natsfs.Store, count int64, afterChunk func() error,
) error {
	perChunk := max(1, prefillChunk/s.RecordSize())
	for left := count; left > 0; left -= perChunk {
		if time.Now().After(filler.deadline) {
			reason := fmt.Sprintf("the streams were not full after %v", maxPrefillTime)
			filler.addEviction(&measure.Cache{Unknown: reason})
			return nil
		}
		messages := min(left, perChunk)
		if err := filler.pace(ctx, messages*s.RecordSize()); err != nil {
			return err
		}
		appendErr := s.appendMessages(ctx, store, messages)
		afterErr := afterChunk()
		if err := cmp.Or(appendErr, afterErr); err != nil {
			return err
		}
	}
	return nil
}

// appendMessages appends count messages to store. If the stream has keys, the messages cycle through them.
func (s *emulatedStream) appendMessages(ctx context.Context, store *natsfs.Store, count int64) error {
	first := int64(store.State().LastSeq)
	for n := first; n < first+count; n++ {
		slot := n
		if s.Keys > 0 {
			slot %= int64(s.Keys)
		}
		if _, err := s.group.payloads.StoreMsg(store, s.Subject(slot)); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// warmUpBucket loads the blocks of a KV bucket into the heap, where a running server has them. Otherwise each
// of the first puts would wait for a block load. It does nothing for other streams, or a bucket without puts.
func (s *emulatedStream) warmUpBucket() error {
	// One pass is not enough, because each garbage collection drops the loaded blocks while the heap grows.
	const passes = 3
	if !s.group.isBucket || s.Group.Rate == 0 {
		return nil
	}
	perBlock := uint64(s.messagesPerBlock())
	reader := s.store.NewReader(">")
	for range passes {
		for seq := uint64(1); seq <= s.lastPrefilled; seq += perBlock {
			reader.Seek(seq)
			if _, _, err := reader.Next(); err != nil {
				return err
			}
		}
	}
	return nil
}

// WarmUpBuckets loads the blocks of the KV buckets into the heap; see warmUpBucket.
func (e *Emulator) WarmUpBuckets(ctx context.Context) error {
	return blocking.ForEach(ctx, len(e.streams), prefillConcurrency, func(i int) error { return e.streams[i].warmUpBucket() })
}
