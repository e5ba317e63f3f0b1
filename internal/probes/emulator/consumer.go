package emulator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/upstream"
)

// emulatedConsumer is one consumer of an emulator, with a client that acknowledges each message promptly.
type emulatedConsumer struct {
	jsload.Consumer
	stream *emulatedStream
	state  *natsfs.Consumer // nil if the state is in memory
	log    opLog[consumerOp]
	wake   chan struct{} // signals that there may be messages to deliver
	ackDue chan struct{} // signals that unsentAcks is not empty

	cursor workload.Cursor // zero unless the consumer lags or replays, and so reads old messages
	passed atomic.Int64    // the number of sequences that the cursor has moved through

	delivered uint64 // the number of deliveries; only the goroutine of deliverMessages uses it

	mu             sync.Mutex
	pending        int          // deliveries that are submitted but not complete
	oldestPending  time.Time    // approximately when the message of the oldest pending delivery was stored
	unsentAcks     []consumerOp // acks that the client has yet to send
	lastStateWrite time.Time    // in the future while a write is scheduled
}

// consumerOp is an update of a consumer's state.
type consumerOp struct {
	natsfs.Delivery // only StreamSeq is set for opSkip
	kind            consumerOpKind
}

type consumerOpKind int

const (
	opDeliver consumerOpKind = iota
	opAck
	opSkip // the messages up to StreamSeq are for other consumers
)

// ackDelay is the client's time from a delivery to its ack. Without a delay, the delivery and the ack would
// often share a state write, which they do not on a server.
const ackDelay = 2 * time.Millisecond

// newEmulatedConsumer returns a consumer of s that is not opened yet.
func newEmulatedConsumer(s *emulatedStream, consumer jsload.Consumer) *emulatedConsumer {
	c := &emulatedConsumer{
		Consumer: consumer,
		stream:   s,
		wake:     make(chan struct{}, 1),
		ackDue:   make(chan struct{}, 1),
		cursor:   s.steady.Cursors[consumer.Audience],
	}
	c.log.encode = consumerOp.raftEntry
	c.log.apply = c.apply
	return c
}

// raftEntry returns the Raft entry of op.
func (op consumerOp) raftEntry() []byte {
	switch op.kind {
	case opAck:
		return natsfs.AckEntry(op.Delivery)
	case opSkip:
		return natsfs.SkipEntry(op.StreamSeq)
	default:
		return natsfs.DeliveryEntry(op.Delivery)
	}
}

// open opens the consumer's files, and starts the goroutines that deliver and acknowledge its messages.
func (c *emulatedConsumer) open(ctx context.Context) error {
	if err := c.openState(ctx); err != nil {
		return err
	}
	s := c.stream
	reader := s.store.NewReader(c.Filter)
	next := reader.Next
	if c.readsOldMessages() {
		start, err := c.seekToCursor(reader)
		if err != nil {
			return err
		}
		next = func() (uint64, time.Time, error) { return c.nextOldMessage(reader, start) }
		go c.notifyWhenDue()
	}
	go func() { s.failOn(c.deliverMessages(reader, next)) }()
	go func() { s.failOn(c.sendAcks()) }()
	return nil
}

// openState creates the state file of a durable consumer, and its Raft group if it is replicated.
func (c *emulatedConsumer) openState(ctx context.Context) error {
	if !c.Config.Durable() {
		return nil
	}
	s := c.stream
	var err error
	if s.workload.Server.OverwritesFiles {
		c.state, err = s.server.OpenOverwritingConsumer(s.store, c.Name, c.sendsAcks())
	} else {
		c.state, err = s.store.OpenConsumer(c.Name, c.sendsAcks())
	}
	if err != nil {
		return err
	}
	if err := c.state.Start(); err != nil {
		return err
	}
	if !s.Group.Replicates(c.Config) {
		return nil
	}
	c.log.snapshot = c.state.Snapshot
	c.log.raft, err = s.server.StartSoloGroup(ctx, "C-"+c.Name, natsfs.ConsumerSnapshots, &c.log, s.failOn)
	return err
}

func (c *emulatedConsumer) sendsAcks() bool        { return c.Config.AckPolicy != workload.AckNone }
func (c *emulatedConsumer) readsOldMessages() bool { return c.cursor.Rate > 0 }
func (c *emulatedConsumer) replays() bool          { return c.cursor.Span > 0 }

// seekToCursor moves reader to the start of the consumer's cursor, loads the block there, and returns the
// sequence.
func (c *emulatedConsumer) seekToCursor(reader *natsfs.Reader) (uint64, error) {
	start := min(c.cursor.Start, c.stream.lastPrefilled) // the prefill may have ended early
	start = max(start, 1)
	if _, err := c.stream.store.LoadMsg(start); err != nil {
		return 0, err
	}
	reader.Seek(start)
	return start, nil
}

// nextOldMessage is the nextMessageFunc of a consumer that reads old messages from the sequence start on, at
// the rate of its cursor. In place of the time at which a message was stored, it returns when the message was
// due, so that the backlog shows how late the consumer is and not how old its messages are.
func (c *emulatedConsumer) nextOldMessage(reader *natsfs.Reader, start uint64) (uint64, time.Time, error) {
	s := c.stream
	due := c.nextOldMessageDue()
	position := reader.Position()
	if time.Now().Before(due) {
		return 0, due, nil // no message is due yet
	}
	if c.replays() {
		// A replay must not catch up with the cached messages. Whenever it has gained its span on the
		// publishers, it goes back by that span.
		span := uint64(c.cursor.Span)
		positionAtPublishRate := start + uint64(s.stored.Load())
		if position >= positionAtPublishRate+span {
			position -= span
			reader.Seek(position)
		}
	}
	seq, _, err := reader.Next()
	c.passed.Add(int64(reader.Position() - position))
	atEnd := seq == 0
	if atEnd && c.replays() { // the stream is shorter than the span, so the replay starts over
		reader.Seek(s.store.State().FirstSeq)
		c.notify()
	}
	return seq, due, err
}

// nextOldMessageDue returns when a consumer of old messages is due to read the next one.
func (c *emulatedConsumer) nextOldMessageDue() time.Time {
	return c.stream.start.Add(timeFor(c.passed.Load(), c.cursor.Rate))
}

// notifyWhenDue wakes a consumer of old messages whenever its next message is due, but at most once per
// publishTick. It runs from the start of the load until the emulator fails or is closed.
func (c *emulatedConsumer) notifyWhenDue() {
	s := c.stream
	for !s.isClosed() && c.awaitSignal(s.started) {
		wait := max(publishTick, time.Until(c.nextOldMessageDue()))
		if blocking.Sleep(s.failure, wait) != nil {
			return
		}
		c.notify()
	}
}

// notify wakes deliverMessages.
func (c *emulatedConsumer) notify() { signal(c.wake) }

// signal puts a value into a channel of capacity 1, unless the channel is already full.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSignal waits for a signal and returns true. It returns false if the emulator is closed first.
func (c *emulatedConsumer) awaitSignal(signals <-chan struct{}) bool {
	select {
	case <-signals:
		return true
	case <-c.stream.closed:
		return false
	}
}

// nextMessageFunc returns the next message of a consumer, like natsfs.Reader.Next. seq is 0 if there is none.
type nextMessageFunc func() (seq uint64, stored time.Time, err error)

// deliverMessages delivers the available messages each time that the consumer is woken, and after each
// workload.HeartbeatInterval without that. next reads from reader. It runs until the emulator is closed.
func (c *emulatedConsumer) deliverMessages(reader *natsfs.Reader, next nextMessageFunc) error {
	if !c.awaitSignal(c.stream.started) {
		return nil
	}
	heartbeat := time.NewTimer(rand.N(workload.HeartbeatInterval)) // clients do not start together
	defer heartbeat.Stop()
	for {
		var err error
		select {
		case <-c.wake:
			err = c.deliverAvailable(next)
		case <-heartbeat.C:
			err = c.deliverOrSkip(reader, next)
		case <-c.stream.closed:
			return nil
		}
		if err != nil {
			return err
		}
		heartbeat.Reset(workload.HeartbeatInterval)
	}
}

// deliverOrSkip is deliverAvailable at a heartbeat. If a replicated consumer finds no message, but passes two or
// more of other subjects, it tells its replicas (consumer.getNextMsg in nats-server's consumer.go).
func (c *emulatedConsumer) deliverOrSkip(reader *natsfs.Reader, next nextMessageFunc) error {
	position, delivered := reader.Position(), c.delivered
	if err := c.deliverAvailable(next); err != nil {
		return err
	}
	skippedSeveral := c.delivered == delivered && reader.Position() >= position+2
	if !skippedSeveral || !c.log.replicated() || c.readsOldMessages() {
		return nil
	}
	return c.log.submit(consumerOp{kind: opSkip, Delivery: natsfs.Delivery{StreamSeq: reader.Position() - 1}})
}

// deliverAvailable delivers the available messages, with at most MaxAckPending pending at once.
func (c *emulatedConsumer) deliverAvailable(next nextMessageFunc) error {
	c.mu.Lock()
	limit := upstream.DefaultMaxAckPending - c.pending
	c.mu.Unlock()
	ops, err := c.readDeliveries(next, limit)
	if err != nil {
		return err
	}
	if len(ops) == limit { // more messages may be waiting, so try again once acks have had time to arrive
		time.Sleep(ackDelay)
		c.notify()
	}
	if len(ops) == 0 {
		return nil
	}
	c.mu.Lock()
	if c.pending == 0 {
		c.oldestPending = ops[0].Stored
	}
	c.pending += len(ops)
	c.mu.Unlock()
	return c.log.submit(ops...)
}

// readDeliveries reads up to limit messages and returns their deliveries.
func (c *emulatedConsumer) readDeliveries(next nextMessageFunc, limit int) ([]consumerOp, error) {
	var ops []consumerOp
	for len(ops) < limit {
		seq, stored, err := next()
		if err != nil {
			return nil, err
		}
		if seq == 0 { // no message is available
			break
		}
		c.delivered++
		delivery := natsfs.Delivery{ConsumerSeq: c.delivered, StreamSeq: seq, Stored: stored}
		if c.replays() { // a replay goes back in the stream, but a consumer's state can only advance
			delivery.StreamSeq = c.delivered
		}
		ops = append(ops, consumerOp{Delivery: delivery})
	}
	return ops, nil
}

// sendAcks is the client: it acknowledges the deliveries after ackDelay, until the emulator is closed.
func (c *emulatedConsumer) sendAcks() error {
	for c.awaitSignal(c.ackDue) {
		time.Sleep(ackDelay)
		c.mu.Lock()
		acks := c.unsentAcks
		c.unsentAcks = nil
		c.mu.Unlock()
		if err := c.log.submit(acks...); err != nil {
			return err
		}
	}
	return nil
}

// apply records op in the consumer's state. A delivery is complete with its ack, or at once if the consumer
// sends no acks.
func (c *emulatedConsumer) apply(op consumerOp) error {
	if err := c.updateState(op); err != nil {
		return fmt.Errorf("update the state of a consumer: %w", err)
	}
	switch {
	case op.kind == opSkip:
		return nil
	case op.kind == opDeliver && c.sendsAcks():
		c.scheduleAck(op.Delivery)
		return nil
	}
	return c.completeDelivery(op.Delivery)
}

// scheduleAck hands a delivery to sendAcks.
func (c *emulatedConsumer) scheduleAck(delivery natsfs.Delivery) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unsentAcks = append(c.unsentAcks, consumerOp{Delivery: delivery, kind: opAck})
	if len(c.unsentAcks) == 1 {
		signal(c.ackDue)
	}
}

// completeDelivery tells the stream that the consumer is done with a message, which is then no longer
// pending.
func (c *emulatedConsumer) completeDelivery(delivery natsfs.Delivery) error {
	err := c.stream.acknowledge(delivery.StreamSeq)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending--
	c.oldestPending = delivery.Stored // deliveries complete in order, so the next one is no older
	return err
}

// updateState records op in the state file, if the consumer has one.
func (c *emulatedConsumer) updateState(op consumerOp) error {
	if c.state == nil {
		return nil
	}
	c.countStateWrite()
	switch op.kind {
	case opAck:
		return c.state.Ack(op.Delivery)
	case opSkip:
		c.state.Skip(op.StreamSeq)
		return nil
	default:
		return c.state.Deliver(op.Delivery)
	}
}

// countStateWrite counts the write that an update of the state causes on a fast volume. nats-server writes
// the state at most once per StateWriteInterval, so an update shares a write that is already scheduled. The
// real writes are not counted, because a slow volume would lower the demand by coalescing more updates.
func (c *emulatedConsumer) countStateWrite() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !now.After(c.lastStateWrite) {
		return
	}
	delay := max(0, upstream.StateWriteInterval-now.Sub(c.lastStateWrite))
	c.lastStateWrite = now.Add(delay)
	c.stream.group.stateWrites.Add(1)
}

// backlog returns the age of the oldest delivery that is due but not complete.
func (c *emulatedConsumer) backlog(now time.Time) time.Duration {
	var age time.Duration
	if c.readsOldMessages() {
		age = max(0, now.Sub(c.nextOldMessageDue()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending > 0 {
		age = max(age, now.Sub(c.oldestPending))
	}
	return age
}
