package emulator

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/upstream"
)

// emulatedStream is one stream of an emulator.
type emulatedStream struct {
	*Emulator
	*jsload.Stream
	group     *emulatedGroup
	store     *natsfs.Store
	log       opLog[streamOp]
	consumers []*emulatedConsumer
	// stored counts the messages stored since the start of the load. They are stored in order, so it is also
	// the number of the next message.
	stored   atomic.Int64
	answered atomic.Int64 // counts the gets in the same way
	busy     *busyClock   // nil unless the stream waits for one fsync at a time

	// isolation keeps gets and writes apart (isolateMu in nats-server's stream.go), so a slow get blocks
	// publishers.
	isolation sync.RWMutex

	blockSize     int64
	steady        workload.SteadyState
	lastPrefilled uint64        // the last sequence before the load
	lastSynced    atomic.Uint64 // the last sequence that a sync has written
	dueErases     []streamOp    // of the batch that is being stored; only applyPublish uses it

	mu sync.Mutex
	// awaitedAcks has, by sequence, the number of consumers that have yet to acknowledge a message. It is
	// empty unless acks remove messages.
	awaitedAcks map[uint64]int

	burstGets int64 // the number of first gets that form a burst of cache misses; see scheduleCacheMissBurst
}

// streamOp stores a message or, if removeSeq is set, removes one.
type streamOp struct {
	number  int64 // of the message in its stream, from 0 at the start of the load
	slot    int64 // see jsload.Stream
	subject string
	due     time.Time
	source  blockSource // of the value that a put replaces

	removeSeq uint64
	erase     bool // remove the message with EraseMsg
}

// isRemoval reports whether op removes a message instead of storing one.
func (op streamOp) isRemoval() bool { return op.removeSeq > 0 }

// newEmulatedStream returns a stream with its consumers, none of them opened yet.
func newEmulatedStream(e *Emulator, stream *jsload.Stream) *emulatedStream {
	s := &emulatedStream{
		Emulator:    e,
		Stream:      stream,
		group:       e.groups[stream.GroupIndex],
		blockSize:   e.workload.Server.BlockSize(stream.Group),
		awaitedAcks: map[uint64]int{},
	}
	s.steady = e.workload.SteadyState(s.GroupIndex, s.Position, s.messagesPerBlock(), e.config.Duration)
	s.log.encode = s.encode
	s.log.apply = s.apply
	if e.workload.Server.SerialFsyncs(s.Group) > 0 {
		s.busy = &busyClock{}
	}
	for _, c := range stream.Consumers {
		s.consumers = append(s.consumers, newEmulatedConsumer(s, c))
	}
	return s
}

// storeLimits returns the settings of a store of g from which a server chooses its block size.
func storeLimits(server workload.Server, g workload.StreamGroup) natsfs.StoreConfig {
	c := g.Config
	return natsfs.StoreConfig{
		Retention:  natsfs.Retention(c.Retention),
		MaxBytes:   int64(c.MaxBytes),
		MaxMsgs:    int64(c.MaxMsgs),
		MaxAge:     time.Duration(c.MaxAge),
		PerSubject: c.MaxMsgsPerSubject,
		Cipher:     natsfs.Cipher(server.Cipher),
	}
}

func (s *emulatedStream) messagesPerBlock() int64 { return max(1, s.blockSize/s.RecordSize()) }
func (s *emulatedStream) waitsForFsync() bool     { return s.workload.Server.WaitsForFsync(s.Group) }
func (s *emulatedStream) syncsEachMessage() bool  { return s.workload.Server.SyncsEachMessage(s.Group) }

// storeConfig returns the settings that a server gives the stream's store (addStreamWithAssignment in
// nats-server's stream.go), with its limits lowered to the part of the stream that is emulated.
func (s *emulatedStream) storeConfig() natsfs.StoreConfig {
	g := s.Group
	cfg := storeLimits(s.workload.Server, g)
	cfg.Name = s.Name
	cfg.Subjects = []string{s.Prefix + ".>"}
	cfg.Key = s.key
	cfg.BlockSize = uint64(s.blockSize)
	cfg.Compression = natsfs.Compression(g.Config.Compression)
	cfg.SyncAlways = s.waitsForFsync()
	cfg.AsyncFlush = g.Replicated() || g.Async()
	cfg.LogBacked = g.Replicated() && !s.syncsEachMessage()
	if atLimit(s.steady) {
		// max_bytes, max_msgs and max_age all delete the oldest message, so MaxMsgs stands in for any of
		// them.
		cfg.MaxMsgs = max(s.steady.Limit, int64(s.Keys))
		cfg.MaxBytes = 0
	} else {
		cfg.MaxBytes = streamBytes(g, s.steady) // keeps the stream within its footprint
	}
	if s.steady.Prefill > 0 {
		cfg.MaxAge = 0
	}
	return cfg
}

// open opens the store that fillOld has left, adds the newest messages, and starts the stream's Raft group if
// it is replicated.
func (s *emulatedStream) open(ctx context.Context, filler *prefiller) error {
	var err error
	s.store, err = s.server.OpenStream(s.storeConfig())
	if err != nil {
		return err
	}
	if err := s.fillNew(ctx, filler); err != nil {
		return fmt.Errorf("fill stream %d: %w", s.Index, err)
	}
	if !s.Group.Replicated() {
		return nil
	}
	s.log.snapshot = s.store.Snapshot
	s.log.raft, err = s.server.StartSoloGroup(ctx, "S-"+s.Name, natsfs.StreamSnapshots, &s.log, s.failOn)
	return err
}

// publishTick is the interval at which messages fall due together, which saves CPU time. It does not
// apply if each write is synced, because the messages would then share fsyncs.
const publishTick = 10 * time.Millisecond

// messageDue returns when the stream's message n is due. The streams of a group take turns, one batch at a
// time, and all messages of a batch are due together.
func (s *emulatedStream) messageDue(n int64) time.Time {
	g := s.group
	batchSize := g.BatchSize()
	turnsTaken := n / batchSize
	earlierBatches := turnsTaken*int64(g.Count) + int64(s.Position) // of the whole group
	offset := timeFor(earlierBatches*batchSize, g.Rate)
	if !s.waitsForFsync() {
		offset = offset.Truncate(publishTick)
	}
	return s.start.Add(offset)
}

// timeFor returns the time that a number of operations take at a rate per second. At a rate of 0, it returns
// decades.
func timeFor(operations int64, rate float64) time.Duration {
	const never = 1e9 // seconds; keeps a tiny rate within the range of a Duration
	if rate == 0 {
		return never * time.Second
	}
	seconds := min(float64(operations)/rate, never)
	return time.Duration(seconds * float64(time.Second))
}

// The limits on the messages that are queued for Raft logs. Later messages wait without using memory, and the
// wait counts in their latency.
const (
	// maxQueuedMessages is per stream. The rest of MaxUnapplied is left for the entries that remove messages.
	maxQueuedMessages = upstream.MaxUnapplied / 4
	// maxQueuedBytes is for all streams together.
	maxQueuedBytes = 64 << 20
)

// queueLimit returns the most messages that the stream may have submitted but not stored. It allows at least
// one batch.
func (s *emulatedStream) queueLimit() int64 {
	bytesPerStream := maxQueuedBytes / int64(len(s.Emulator.streams))
	messages := min(maxQueuedMessages, bytesPerStream/int64(s.Group.Size))
	return max(messages, s.Group.BatchSize())
}

// publish submits the stream's messages as they fall due, until ctx is done. It is an open loop: a slow
// volume does not move the due times, from which the latency is measured.
func (s *emulatedStream) publish(ctx context.Context) error {
	batchSize := s.Group.BatchSize()
	queueLimit := s.queueLimit()
	var next int64 // the number of the next message
	var lastWakeup time.Time
	for ctx.Err() == nil {
		if wait := time.Until(s.messageDue(next)); wait > 0 {
			_ = blocking.Sleep(ctx, wait) // the loop checks ctx
			lastWakeup = time.Now()
			continue
		}
		queued := next - s.stored.Load()
		if queued+batchSize > queueLimit {
			_ = blocking.Sleep(ctx, publishTick)
			continue
		}
		ops := make([]streamOp, batchSize)
		for i := range ops {
			ops[i] = s.publishOp(next)
			if lastWakeup.After(ops[i].due) { // a late wakeup is not the volume's fault
				ops[i].due = lastWakeup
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
	op := streamOp{number: n, slot: s.Slot(n), due: s.messageDue(n), source: s.sourceOf(n, s.group.random.puts, 0)}
	if op.source != ownStore {
		// The block sample stands in for the old value. The put gets a new key, because replacing a value
		// of this store would load a second block.
		op.slot = int64(s.Keys) + n
	}
	op.subject = s.Subject(op.slot)
	return op
}

// submit submits one message, or the messages of one atomic batch. A stream with one replica first stages a
// batch in a temporary store. A replicated stream stages it in memory, which needs no emulation.
func (s *emulatedStream) submit(ops []streamOp) error {
	if !s.Group.StagesBatches() {
		return s.log.submit(ops...)
	}
	s.busy.begin()
	defer s.busy.end()
	payloads := s.group.payloads.Batch(len(ops))
	if err := s.addDirectorySyncs(s.group.costs.Publish, s.group.linkedCosts.Publish); err != nil {
		return err
	}
	syncsBatch := !s.workload.Server.FsyncPerMessage
	if syncsBatch {
		s.group.storedBytes.Add(int64(len(ops)) * s.Group.RecordSize())
	}
	return s.server.CommitBatch(s.store, payloads, syncsBatch, func() error { return s.log.submit(ops...) })
}

// addDirectorySyncs makes the directory syncs that an operation has in the workload's release of nats-server,
// but not in the linked release.
func (s *emulatedStream) addDirectorySyncs(cost, linked workload.SyncedWrites) error {
	for range int(cost.Directories - linked.Directories) {
		if err := s.store.SyncNewFile(); err != nil {
			return err
		}
	}
	return nil
}

// encode returns the Raft entry of op.
func (s *emulatedStream) encode(op streamOp) []byte {
	if op.isRemoval() {
		return natsfs.DeleteEntry(s.Name, op.removeSeq, op.erase)
	}
	return s.group.payloads.Entry(op.subject)
}

// apply executes op on the store.
func (s *emulatedStream) apply(op streamOp) error {
	s.busy.begin()
	defer s.busy.end()
	if op.isRemoval() {
		return s.applyRemoval(op)
	}
	return s.applyPublish(op)
}

// applyPublish stores a message, records its latency, and wakes its consumers. If the workload erases the
// message, it submits that once the whole batch is stored, since a client needs the ack first.
func (s *emulatedStream) applyPublish(op streamOp) error {
	readers := s.CountReaders(op.slot)
	seq, err := s.storeMessage(op, readers)
	if err != nil {
		return fmt.Errorf("store a message in stream %d: %w", s.Index, err)
	}
	now := time.Now()
	latency := now.Sub(op.due)
	s.group.storeLatency.record(s.Position, now.Sub(s.start), latency)
	s.catchup.Load().recordWrite(s.Index, now, latency)
	s.counter.Add(s.Index, latency)
	s.stored.Add(1)

	if readers > 0 {
		err = s.addAwaitedAcks(seq, readers)
	}
	for i := range s.Readers(op.slot) {
		s.consumers[i].notify()
	}
	if err != nil {
		return err
	}
	wasStored := seq > 0 // interest retention drops a message that has no readers
	if wasStored && s.Erases(op.number) {
		s.dueErases = append(s.dueErases, streamOp{removeSeq: seq, erase: true})
	}
	if len(s.dueErases) == 0 || (op.number+1)%s.Group.BatchSize() != 0 {
		return nil
	}
	err = s.log.submit(s.dueErases...)
	s.dueErases = s.dueErases[:0]
	return err
}

// storeMessage stores a message that a number of consumers will read, and counts its I/O. A KV put may first
// load the block of the value that it replaces. It returns the sequence of the message, or 0 if interest
// retention dropped it.
func (s *emulatedStream) storeMessage(op streamOp, readers int) (uint64, error) {
	s.isolation.Lock()
	defer s.isolation.Unlock()
	g := s.group
	if err := g.random.loadBlock(op.source, &g.random.putBytes); err != nil {
		return 0, err
	}
	if err := s.catchup.Load().loadColdBlock(s); err != nil {
		return 0, err
	}
	if op.number%g.BatchSize() == 0 {
		g.countSyncs(g.costs.Publish)
	}
	if g.Config.Retention == workload.RetentionInterest && readers == 0 {
		return 0, s.store.SkipMsg()
	}
	g.storedBytes.Add(natsfs.RecordBytes(op.subject, int64(g.Size)))
	return g.payloads.StoreMsg(s.store, op.subject)
}

// applyRemoval removes or erases a message if it still exists, and counts the fsyncs.
func (s *emulatedStream) applyRemoval(op streamOp) error {
	removed, err := s.removeMessage(op)
	if err != nil || !removed {
		return err
	}
	g := s.group
	g.countSyncs(g.costs.Removal)
	if op.erase {
		g.countSyncs(g.costs.Erase)
	}
	if g.costs.NewBlock.Total() == 0 || s.store.State().Msgs > 0 {
		return nil
	}
	g.countSyncs(g.costs.NewBlock) // the store has replaced its empty block
	return s.addDirectorySyncs(g.costs.NewBlock, g.linkedCosts.NewBlock)
}

// removeMessage removes or erases the message of op as the workload's release of nats-server does, and reports whether
// it existed.
func (s *emulatedStream) removeMessage(op streamOp) (bool, error) {
	switch {
	case !op.erase:
		return s.store.RemoveMsg(op.removeSeq)
	case s.workload.Server.InPlaceEraseRate(s.Group) > 0:
		return s.store.EraseMsgInPlace(op.removeSeq, s.RecordSize())
	}
	return s.store.EraseMsg(op.removeSeq)
}

// acknowledge notes that one consumer is done with a message, which may remove the message. Nothing counted
// the consumers of a prefilled message, so its first ack removes it.
func (s *emulatedStream) acknowledge(seq uint64) error {
	if s.Group.Config.RemovesOnAck() && seq <= s.lastPrefilled {
		return s.log.submit(streamOp{removeSeq: seq})
	}
	return s.addAwaitedAcks(seq, -1)
}

// addAwaitedAcks adds delta to the number of acks that a message waits for, and removes the message when that
// number reaches 0. The number can be negative for a moment, because a consumer may acknowledge a message
// before applyPublish has added its readers. It does nothing unless acks remove messages.
func (s *emulatedStream) addAwaitedAcks(seq uint64, delta int) error {
	if !s.Group.Config.RemovesOnAck() {
		return nil
	}
	s.mu.Lock()
	s.awaitedAcks[seq] += delta
	allAcked := s.awaitedAcks[seq] == 0
	if allAcked {
		delete(s.awaitedAcks, seq)
	}
	s.mu.Unlock()
	if !allAcked {
		return nil
	}
	return s.log.submit(streamOp{removeSeq: seq})
}
