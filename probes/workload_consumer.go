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

// emulatedConsumer is one consumer of a replay, with a client that acknowledges at once.
type emulatedConsumer struct {
	jsload.Consumer
	stream *emulatedStream
	state  *natsfs.Consumer // nil if the state is in memory
	log    opLog[consumerOp]
	wake   chan struct{} // signals new messages, or space for more deliveries
	ackDue chan struct{} // signals that unacked is not empty

	// cursor is set if the consumer reads old messages, and passed is the sequences that it has moved through.
	cursor workload.Cursor
	passed atomic.Int64

	mu        sync.Mutex
	pending   int          // deliveries that are not done
	oldest    time.Time    // about when the oldest of them was stored
	unacked   []consumerOp // acks that the client has yet to send
	lastWrite time.Time    // of the state; in the future if one is scheduled
}

// consumerOp is a delivery or its acknowledgement.
type consumerOp struct {
	natsfs.Delivery
	ack bool
}

// ackDelay is the client's time from a delivery to its ack. Without one, both would often share a
// state write, which they do not on a server.
const ackDelay = 2 * time.Millisecond

// newEmulatedConsumer returns a consumer of s that is not opened yet.
func newEmulatedConsumer(s *emulatedStream, consumer jsload.Consumer) *emulatedConsumer {
	c := &emulatedConsumer{Consumer: consumer, stream: s, wake: make(chan struct{}, 1), ackDue: make(chan struct{}, 1)}
	c.cursor, c.log.apply = s.steady.Cursors[consumer.Audience], c.apply
	c.log.encode = func(op consumerOp) []byte {
		if op.ack {
			return natsfs.AckEntry(op.Delivery)
		}
		return natsfs.DeliveryEntry(op.Delivery)
	}
	return c
}

// open creates the consumer's state and Raft group, if they are on disk, and starts reading.
func (c *emulatedConsumer) open(ctx context.Context) (err error) {
	s := c.stream
	if c.Config.Durable() {
		if c.state, err = s.store.OpenConsumer(c.Name, c.Config.AckPolicy != workload.AckNone); err != nil {
			return err
		}
	}
	if c.state != nil && s.Group.Replicates(c.Config) {
		c.log.snapshot = c.state.Snapshot
		c.log.group, err = s.server.StartSoloGroup(ctx, "C-"+c.Name, natsfs.ConsumerSnapshots, &c.log, s.check)
		if err != nil {
			return err
		}
	}
	reader := s.store.NewReader(c.Filter)
	next := reader.Next
	if c.cursor.Rate > 0 {
		if next, err = c.behind(reader); err != nil {
			return err
		}
	}
	go func() { s.check(c.read(next)) }()
	go func() { s.check(c.sendAcks()) }()
	return nil
}

// nextFunc returns the next message of a consumer, like natsfs.Reader.Next.
type nextFunc func() (seq uint64, stored time.Time, err error)

// behind moves reader to the consumer's cursor and loads that block. The result yields old messages at the
// cursor's rate, with the time at which each is due in place of that at which it was stored.
func (c *emulatedConsumer) behind(reader *natsfs.Reader) (nextFunc, error) {
	s, start := c.stream, max(1, min(c.cursor.Start, c.stream.prefilled))
	if _, err := s.store.LoadMsg(start); err != nil {
		return nil, err
	}
	reader.Seek(start)
	go func() {
		for c.awaitStart() && sleep(s.failure, max(publishTick, time.Until(c.nextDue()))) == nil {
			c.notify()
		}
	}()
	return func() (uint64, time.Time, error) {
		due, from := c.nextDue(), reader.Position()
		if time.Now().Before(due) {
			return 0, due, nil
		}
		if span := uint64(c.cursor.Span); span > 0 && from >= start+uint64(s.stored.Load())+span {
			from -= span
			reader.Seek(from)
		}
		seq, _, err := reader.Next()
		c.passed.Add(int64(reader.Position() - from))
		if seq == 0 && c.cursor.Span > 0 { // it has read all of a stream that is shorter than its span
			reader.Seek(s.store.State().FirstSeq)
			c.notify()
		}
		return seq, due, err
	}, nil
}

// awaitStart waits for the start of the load, and returns false once the replay is closed.
func (c *emulatedConsumer) awaitStart() bool {
	return !c.stream.isClosed() && c.awaitSignal(c.stream.started)
}

// nextDue returns when a consumer of old messages is to move on.
func (c *emulatedConsumer) nextDue() time.Time {
	return c.stream.start.Add(timeFor(c.passed.Load(), c.cursor.Rate))
}

// notify wakes the reader.
func (c *emulatedConsumer) notify() { signal(c.wake) }

// signal puts a value into a channel of capacity 1, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSignal waits for a signal, and returns false once the replay is closed.
func (c *emulatedConsumer) awaitSignal(signals <-chan struct{}) bool {
	select {
	case <-signals:
		return true
	case <-c.stream.closed:
		return false
	}
}

// read delivers messages whenever there are some.
func (c *emulatedConsumer) read(next nextFunc) error {
	var delivered uint64
	for c.awaitSignal(c.wake) {
		c.mu.Lock()
		limit := natsfs.MaxAckPending - c.pending
		c.mu.Unlock()
		var ops []consumerOp
		for len(ops) < limit {
			seq, stored, err := next()
			if err != nil {
				return err
			}
			if seq == 0 {
				break
			}
			delivered++
			delivery := natsfs.Delivery{ConsumerSeq: delivered, StreamSeq: seq, Stored: stored}
			if c.cursor.Span > 0 { // a replay goes back, which a consumer's state cannot
				delivery.StreamSeq = delivered
			}
			ops = append(ops, consumerOp{Delivery: delivery})
		}
		if len(ops) == limit { // there may be more
			time.Sleep(ackDelay)
			c.notify()
		}
		if len(ops) == 0 {
			continue
		}
		c.mu.Lock()
		if c.pending == 0 {
			c.oldest = ops[0].Stored
		}
		c.pending += len(ops)
		c.mu.Unlock()
		if err := c.log.submit(ops...); err != nil {
			return err
		}
	}
	return nil
}

// sendAcks acknowledges the deliveries.
func (c *emulatedConsumer) sendAcks() error {
	for c.awaitSignal(c.ackDue) {
		time.Sleep(ackDelay)
		c.mu.Lock()
		acks := c.unacked
		c.unacked = nil
		c.mu.Unlock()
		if err := c.log.submit(acks...); err != nil {
			return err
		}
	}
	return nil
}

// apply records op in the state, and then schedules the ack or releases the message.
func (c *emulatedConsumer) apply(op consumerOp) error {
	if err := c.updateState(op); err != nil {
		return fmt.Errorf("update the state of a consumer: %w", err)
	}
	needsAck := !op.ack && c.Config.AckPolicy != workload.AckNone
	if needsAck {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.unacked = append(c.unacked, consumerOp{op.Delivery, true}); len(c.unacked) == 1 {
			signal(c.ackDue)
		}
		return nil
	}
	err := c.stream.release(op.StreamSeq)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending, c.oldest = c.pending-1, op.Stored
	return err
}

// updateState records op in the state on disk, if there is one, and counts the write that this asks
// for. A slow volume makes fewer, because nats-server then coalesces more updates.
func (c *emulatedConsumer) updateState(op consumerOp) error {
	if c.state == nil {
		return nil
	}
	c.mu.Lock()
	if now := time.Now(); now.After(c.lastWrite) {
		c.lastWrite = now.Add(max(0, natsfs.StateWriteInterval-now.Sub(c.lastWrite)))
		c.stream.group.stateWrites.Add(1)
	}
	c.mu.Unlock()
	if op.ack {
		return c.state.Ack(op.Delivery)
	}
	return c.state.Deliver(op.Delivery)
}

// backlog returns the age of the oldest delivery that is due and not done.
func (c *emulatedConsumer) backlog(now time.Time) (age time.Duration) {
	if c.cursor.Rate > 0 {
		age = max(0, now.Sub(c.nextDue()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending > 0 {
		age = max(age, now.Sub(c.oldest))
	}
	return age
}
