package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
)

// replayStream is one stream of a replay.
type replayStream struct {
	*replay
	jsload.Routing
	store     *natsfs.Store
	log       opLog[streamOp]
	consumers []*replayConsumer
	readers   [][]*replayConsumer // by partition
	stored    atomic.Int64        // messages, which are stored in the order of their numbers

	mu   sync.Mutex
	acks map[uint64]int // by sequence, of messages that wait for more consumers (interest retention)
}

// streamOp stores a message, or removes one if seq is set.
type streamOp struct {
	number    int64 // of the message in its stream, from 0
	subject   string
	partition int
	due       time.Time

	seq   uint64
	erase bool
}

// newReplayStream returns stream i with its consumers, none of them opened yet.
func newReplayStream(r *replay, i int) *replayStream {
	s := &replayStream{replay: r, Routing: r.params.clients().Routing(i), acks: map[uint64]int{}}
	s.log.encode, s.log.apply = s.encode, s.apply
	s.readers = make([][]*replayConsumer, len(s.Partitions))
	for n := range s.Consumers {
		c := newReplayConsumer(s, n)
		s.consumers, s.readers[c.partition] = append(s.consumers, c), append(s.readers[c.partition], c)
	}
	return s
}

// storeConfig returns the settings that a server gives the stream's store (addStreamWithAssignment
// in nats-server's stream.go). Its size is capped, so that the footprint is bounded.
func (s *replayStream) storeConfig() natsfs.StoreConfig {
	p := s.params
	cfg := natsfs.StoreConfig{
		Name: streamName(s.Stream), Subjects: []string{streamSubject(s.Stream) + ".>"}, Retention: natsfs.Retention(p.Retention),
		MaxBytes: int64(p.MaxBytes), MaxMsgs: int64(p.MaxMsgs), MaxAge: p.MaxAge, PerSubject: p.PerSubject,
		Compression: natsfs.Compression(p.Compression), Cipher: natsfs.Cipher(p.Cipher), Key: s.replay.key,
		SyncAlways: p.syncAlways(), AsyncFlush: p.replicated() || p.PersistMode == "async",
		LogBacked: p.replicated() && !p.syncsEachMessage(),
	}
	cfg.BlockSize = natsfs.StreamBlockSize(cfg)
	cfg.MaxBytes = p.streamBytes()
	return cfg
}

// syncsEachMessage reports whether the store of a stream syncs every write, rather than leaving that
// to its Raft log or the periodic sync.
func (p replayParams) syncsEachMessage() bool {
	return p.syncAlways() && (!p.replicated() || p.FsyncPerMessage == "yes")
}

// open creates the store, fills in its keys, and starts its Raft group.
func (s *replayStream) open(ctx context.Context) (err error) {
	if s.Keys > 0 {
		if err := s.fillKeys(ctx); err != nil {
			return fmt.Errorf("fill KV bucket %d: %w", s.Stream, err)
		}
	}
	if s.store, err = s.server.OpenStream(s.storeConfig()); err != nil {
		return err
	}
	if s.params.replicated() {
		s.log.snapshot = s.store.Snapshot
		s.log.group, err = s.server.StartSoloGroup(ctx, "S-"+streamName(s.Stream), natsfs.StreamSnapshots, &s.log, s.check)
	}
	return err
}

// fillKeys gives each key its full history, so that every later put replaces a value.
func (s *replayStream) fillKeys(ctx context.Context) error {
	cfg := s.storeConfig()
	cfg.SyncAlways, cfg.AsyncFlush = false, true
	store, err := s.server.OpenStream(cfg)
	if err != nil {
		return err
	}
	for n := 0; n < s.Keys*cmp.Or(cfg.PerSubject, 1) && err == nil; n++ {
		subject, _ := s.Key(n % s.Keys)
		if err = context.Cause(ctx); err == nil {
			_, err = store.StoreMsg(subject, nil, s.payload.message(int64(n)))
		}
	}
	return errors.Join(err, store.SyncBlocks(), store.Close())
}

// publishTick is the interval at which messages fall due together, which saves CPU time. It does not
// apply if each write is synced, because the messages would then share fsyncs.
const publishTick = 10 * time.Millisecond

// due returns when the stream's message n is due. The streams take turns, one batch at a time.
func (s *replayStream) due(n int64) time.Time {
	p := &s.params
	batch := int64(max(1, p.AtomicBatch))
	earlier := (n/batch*int64(p.Streams) + int64(s.Stream)) * batch
	after := time.Duration(float64(earlier) / p.Rate * float64(time.Second))
	if !p.syncAlways() {
		after = after.Truncate(publishTick)
	}
	return s.start.Add(after)
}

// The most that a stream keeps queued for its Raft log. Later messages wait without using memory,
// and that time counts in their latency. A quarter leaves space for the entries that remove them.
const (
	maxQueuedMessages = natsfs.MaxUnapplied / 4
	maxQueuedBytes    = 64 << 20 // over all streams
)

// publish submits the stream's messages as they fall due, until ctx is done.
func (s *replayStream) publish(ctx context.Context) error {
	p := &s.params
	batch := int64(max(1, p.AtomicBatch))
	maxQueued := max(batch, min(maxQueuedMessages, maxQueuedBytes/int64(p.Streams)/int64(p.MessageSize)))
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
			ops[i] = streamOp{number: next, due: s.due(next)}
			ops[i].subject, ops[i].partition = s.Message(next)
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

// submit stores a message or an atomic batch. A replicated stream stages a batch in memory.
func (s *replayStream) submit(ops []streamOp) error {
	if s.params.AtomicBatch == 0 || s.params.replicated() {
		return s.log.submit(ops...)
	}
	payloads := make([][]byte, len(ops))
	for i, op := range ops {
		payloads[i] = s.payload.message(op.number)
	}
	s.fsyncs.Add(stagedBatchFsyncs)
	if s.params.syncAlways() {
		s.fsyncs.Add(1)
	}
	return s.server.CommitBatch(s.store, payloads, func() error { return s.log.submit(ops...) })
}

// encode returns the Raft entry of op.
func (s *replayStream) encode(op streamOp) []byte {
	if op.seq > 0 {
		return natsfs.DeleteEntry(streamName(s.Stream), op.seq, op.erase)
	}
	return natsfs.MessageEntry(op.subject, s.payload.message(op.number))
}

// apply executes op on the store.
func (s *replayStream) apply(op streamOp) error {
	if op.seq > 0 {
		return s.remove(op)
	}
	seq, err := s.storeMessage(op)
	if err != nil {
		return fmt.Errorf("store a message in stream %d: %w", s.Stream, err)
	}
	now := time.Now()
	s.latency.record(s.Stream, now.Sub(s.start), now.Sub(op.due))
	s.stored.Add(1)
	for _, c := range s.readers[op.partition] {
		c.notify()
	}
	if seq > 0 && s.Erases(op.number) {
		return s.log.submit(streamOp{seq: seq, erase: true})
	}
	return nil
}

// storeMessage returns the sequence of the message, or 0 if interest retention dropped it.
func (s *replayStream) storeMessage(op streamOp) (uint64, error) {
	p := &s.params
	sharesFsync := p.AtomicBatch > 0 && !p.replicated()
	if p.syncsEachMessage() && !sharesFsync {
		s.fsyncs.Add(1)
	}
	if p.Retention == "interest" && len(s.readers[op.partition]) == 0 {
		return 0, s.store.SkipMsg()
	}
	s.storedBytes.Add(recordBytes(op.subject, p.MessageSize))
	return s.store.StoreMsg(op.subject, nil, s.payload.message(op.number))
}

// remove removes or erases a message, if it still exists.
func (s *replayStream) remove(op streamOp) error {
	remove := s.store.RemoveMsg
	if op.erase {
		remove = s.store.EraseMsg
	}
	removed, err := remove(op.seq)
	if removed && op.erase {
		s.fsyncs.Add(eraseFsyncs)
	}
	if removed && s.params.syncsEachMessage() { // of its tombstone
		s.fsyncs.Add(1)
	}
	return err
}

// release notes that a consumer is done with a message of a partition, and removes the message if
// the retention policy requires it.
func (s *replayStream) release(seq uint64, partition int) error {
	if s.params.Retention == "limits" {
		return nil
	}
	s.mu.Lock()
	s.acks[seq]++
	last := s.acks[seq] == len(s.readers[partition])
	if last {
		delete(s.acks, seq)
	}
	s.mu.Unlock()
	if !last {
		return nil
	}
	return s.log.submit(streamOp{seq: seq})
}
