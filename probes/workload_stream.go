package probes

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
)

// emulatedStream is one stream of a replay.
type emulatedStream struct {
	*emulator
	*jsload.Stream
	group     *emulatedGroup
	store     *natsfs.Store
	log       opLog[streamOp]
	consumers []*emulatedConsumer
	stored    atomic.Int64 // messages, which are stored in the order of their numbers
	busy      *busyClock   // nil unless the stream waits for one fsync at a time

	// isolation keeps gets and writes apart (isolateMu in nats-server's stream.go), so a slow get blocks publishers.
	isolation sync.RWMutex
	answered  atomic.Int64 // gets

	blockSize int64
	steady    workload.SteadyState
	prefilled uint64 // the last sequence before the load

	mu      sync.Mutex
	readers map[uint64]int // by sequence, the consumers that a message waits for if acks remove it
}

// streamOp stores a message, or removes one if seq is set.
type streamOp struct {
	number  int64 // of the message in its stream, from 0
	slot    int64
	subject string
	due     time.Time
	source  blockSource // of the value that a put replaces

	seq   uint64
	erase bool
}

// newEmulatedStream returns a stream with its consumers, none of them opened yet.
func newEmulatedStream(r *emulator, stream *jsload.Stream) *emulatedStream {
	s := &emulatedStream{emulator: r, Stream: stream, group: r.groups[stream.GroupIndex], readers: map[uint64]int{}}
	s.blockSize = int64(natsfs.StreamBlockSize(limitsOf(r.workload.Server, s.Group)))
	s.steady = r.workload.SteadyState(s.GroupIndex, s.Position, max(1, s.blockSize/s.RecordSize()), r.horizon)
	s.log.encode, s.log.apply = s.encode, s.apply
	for _, c := range stream.Consumers {
		s.consumers = append(s.consumers, newEmulatedConsumer(s, c))
	}
	return s
}

// limitsOf returns the settings of a store of g from which a server chooses its block size.
func limitsOf(server workload.Server, g workload.StreamGroup) natsfs.StoreConfig {
	c := g.Config
	return natsfs.StoreConfig{
		Retention: natsfs.Retention(c.Retention), MaxBytes: int64(c.MaxBytes), MaxMsgs: int64(c.MaxMsgs),
		MaxAge: time.Duration(c.MaxAge), PerSubject: c.MaxMsgsPerSubject, Cipher: natsfs.Cipher(server.Cipher),
	}
}

// storeConfig returns the settings that a server gives the stream's store (addStreamWithAssignment
// in nats-server's stream.go). One limit on its messages stands in for those on their bytes, number and age, which
// all delete the oldest. Any other stream has its size capped, so that the footprint is bounded.
func (s *emulatedStream) storeConfig() natsfs.StoreConfig {
	g, cfg := s.Group, limitsOf(s.workload.Server, s.Group)
	cfg.Name, cfg.Subjects, cfg.Key = s.Name, []string{s.Prefix + ".>"}, s.key
	cfg.BlockSize, cfg.Compression = uint64(s.blockSize), natsfs.Compression(g.Config.Compression)
	cfg.SyncAlways, cfg.AsyncFlush = s.waitsForFsync(), g.Replicated() || g.Async()
	cfg.LogBacked = g.Replicated() && !s.syncsEachMessage()
	cfg.MaxBytes = streamBytes(g, s.steady)
	if s.steady.Limit > 0 {
		cfg.MaxMsgs, cfg.MaxBytes = max(s.steady.Limit, int64(s.Keys)), 0
	}
	if s.steady.Prefill > 0 {
		cfg.MaxAge = 0
	}
	return cfg
}

func (s *emulatedStream) waitsForFsync() bool    { return s.workload.Server.WaitsForFsync(s.Group) }
func (s *emulatedStream) syncsEachMessage() bool { return s.workload.Server.SyncsEachMessage(s.Group) }

// open opens the store, completes its content, and starts its Raft group.
func (s *emulatedStream) open(ctx context.Context, p *prefiller) (err error) {
	if s.store, err = s.server.OpenStream(s.storeConfig()); err != nil {
		return err
	}
	if err := s.fillNew(ctx, p); err != nil {
		return fmt.Errorf("fill stream %d: %w", s.Index, err)
	}
	if s.Group.Replicated() {
		s.log.snapshot = s.store.Snapshot
		s.log.group, err = s.server.StartSoloGroup(ctx, "S-"+s.Name, natsfs.StreamSnapshots, &s.log, s.check)
	}
	return err
}

// publishTick is the interval at which messages fall due together, which saves CPU time. It does not
// apply if each write is synced, because the messages would then share fsyncs.
const publishTick = 10 * time.Millisecond

// due returns when the stream's message n is due. The streams of a group take turns, one batch at a time.
func (s *emulatedStream) due(n int64) time.Time {
	g, batch := s.group, s.group.BatchSize()
	earlier := (n/batch*int64(g.Count) + int64(s.Position)) * batch
	after := timeFor(earlier, g.Rate)
	if !s.waitsForFsync() {
		after = after.Truncate(publishTick)
	}
	return s.start.Add(after)
}

// timeFor returns the time that a number of operations take at a rate per second. It is decades at a rate of 0.
func timeFor(operations int64, rate float64) time.Duration {
	const never = 1e9 // seconds; keeps a tiny rate within the range of a Duration
	if rate == 0 {
		return never * time.Second
	}
	return time.Duration(min(float64(operations)/rate, never) * float64(time.Second))
}

// The most that a stream keeps queued for its Raft log. Later messages wait without using memory,
// and that time counts in their latency. A quarter leaves space for the entries that remove them.
const (
	maxQueuedMessages = natsfs.MaxUnapplied / 4
	maxQueuedBytes    = 64 << 20 // over all streams
)

// publish submits the stream's messages as they fall due, until ctx is done.
func (s *emulatedStream) publish(ctx context.Context) error {
	batch := s.Group.BatchSize()
	maxQueued := max(batch, min(maxQueuedMessages, maxQueuedBytes/int64(len(s.streams))/int64(s.Group.Size)))
	var woke time.Time
	for next := int64(0); ctx.Err() == nil; {
		if wait := time.Until(s.due(next)); wait > 0 {
			_ = sleep(ctx, wait) // the loop checks ctx
			woke = time.Now()
			continue
		}
		if next+batch-s.stored.Load() > maxQueued {
			_ = sleep(ctx, publishTick)
			continue
		}
		ops := make([]streamOp, batch)
		for i := range ops {
			ops[i] = s.publishOp(next)
			if woke.After(ops[i].due) { // a late wakeup is not the volume's fault
				ops[i].due = woke
			}
			next++
		}
		if err := s.submit(ops); err != nil {
			return err
		}
	}
	return nil
}

// publishOp returns the operation that stores the stream's message n.
func (s *emulatedStream) publishOp(n int64) streamOp {
	op := streamOp{number: n, slot: s.Slot(n), due: s.due(n), source: s.sourceOf(n, s.group.random.puts)}
	if op.source != ownStore {
		// The old value is in the block sample. A key of this store would load a second block.
		op.slot = int64(s.Keys) + n
	}
	op.subject = s.Subject(op.slot)
	return op
}

// submit stores a message or an atomic batch. A replicated stream stages a batch in memory.
func (s *emulatedStream) submit(ops []streamOp) error {
	if s.Group.AtomicBatch == 0 || s.Group.Replicated() {
		return s.log.submit(ops...)
	}
	s.busy.begin()
	defer s.busy.end()
	payloads := s.group.payload.batch(len(ops))
	s.group.fsyncs.Add(stagedBatchFsyncs)
	if s.waitsForFsync() {
		s.group.fsyncs.Add(1)
	}
	return s.server.CommitBatch(s.store, payloads, func() error { return s.log.submit(ops...) })
}

// encode returns the Raft entry of op.
func (s *emulatedStream) encode(op streamOp) []byte {
	if op.seq > 0 {
		return natsfs.DeleteEntry(s.Name, op.seq, op.erase)
	}
	return s.group.payload.entry(op.subject)
}

// apply executes op on the store.
func (s *emulatedStream) apply(op streamOp) error {
	s.busy.begin()
	defer s.busy.end()
	if op.seq > 0 {
		return s.remove(op)
	}
	readers := s.CountReaders(op.slot)
	seq, err := s.storeMessage(op, readers)
	if err != nil {
		return fmt.Errorf("store a message in stream %d: %w", s.Index, err)
	}
	now := time.Now()
	s.group.latency.record(s.Position, now.Sub(s.start), now.Sub(op.due))
	s.counter.Add(s.Index, now.Sub(op.due))
	s.stored.Add(1)
	if readers > 0 {
		err = s.countReaders(seq, readers)
	}
	for i := range s.Readers(op.slot) {
		s.consumers[i].notify()
	}
	if err == nil && seq > 0 && s.Erases(op.number) {
		return s.log.submit(streamOp{seq: seq, erase: true})
	}
	return err
}

// storeMessage returns the sequence of the message, or 0 if interest retention dropped it.
func (s *emulatedStream) storeMessage(op streamOp, readers int) (uint64, error) {
	s.isolation.Lock()
	defer s.isolation.Unlock()
	g := s.group
	if err := g.random.load(op.source, &g.random.putBytes); err != nil {
		return 0, err
	}
	sharesFsync := g.AtomicBatch > 0 && !g.Replicated()
	if s.syncsEachMessage() && !sharesFsync {
		g.fsyncs.Add(1)
	}
	if g.Config.Retention == workload.RetentionInterest && readers == 0 {
		return 0, s.store.SkipMsg()
	}
	g.storedBytes.Add(recordBytes(op.subject, g.Size))
	return g.payload.storeMsg(s.store, op.subject)
}

// remove removes or erases a message, if it still exists.
func (s *emulatedStream) remove(op streamOp) error {
	remove := s.store.RemoveMsg
	if op.erase {
		remove = s.store.EraseMsg
	}
	removed, err := remove(op.seq)
	if removed && op.erase {
		s.group.fsyncs.Add(eraseFsyncs)
	}
	if removed && s.syncsEachMessage() { // of its tombstone
		s.group.fsyncs.Add(1)
	}
	return err
}

// release notes that a consumer is done with a message. The first to be done with a prefilled one removes it, if
// acks remove messages.
func (s *emulatedStream) release(seq uint64) error {
	if s.Group.Config.RemovesOnAck() && seq <= s.prefilled {
		return s.log.submit(streamOp{seq: seq})
	}
	return s.countReaders(seq, -1)
}

// countReaders changes the number of consumers that a message waits for. If acks remove messages, it
// removes this one once they are all done. A consumer may be done before the message is counted.
func (s *emulatedStream) countReaders(seq uint64, change int) error {
	if !s.Group.Config.RemovesOnAck() {
		return nil
	}
	s.mu.Lock()
	s.readers[seq] += change
	last := s.readers[seq] == 0
	if last {
		delete(s.readers, seq)
	}
	s.mu.Unlock()
	if !last {
		return nil
	}
	return s.log.submit(streamOp{seq: seq})
}
