package probes

import (
	"context"
	"fmt"
	"sync"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
)

// replayConsumer is one consumer of a replay, with a client that acknowledges at once.
type replayConsumer struct {
	jsload.Consumer
	stream *replayStream
	state  *natsfs.Consumer // nil if the state is in memory
	log    opLog[consumerOp]
	wake   chan struct{} // signals new messages, or space for more deliveries
	ackDue chan struct{} // signals that unacked is not empty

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

// newReplayConsumer returns a consumer of s that is not opened yet.
func newReplayConsumer(s *replayStream, consumer jsload.Consumer) *replayConsumer {
	c := &replayConsumer{Consumer: consumer, stream: s, wake: make(chan struct{}, 1), ackDue: make(chan struct{}, 1)}
	c.log.apply = c.apply
	c.log.encode = func(op consumerOp) []byte {
		if op.ack {
			return natsfs.AckEntry(op.Delivery)
		}
		return natsfs.DeliveryEntry(op.Delivery)
	}
	return c
}

// open creates the consumer's state and Raft group, if they are on disk, and starts reading.
func (c *replayConsumer) open(ctx context.Context) (err error) {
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
	go func() { s.check(c.read(reader)) }()
	go func() { s.check(c.sendAcks()) }()
	return nil
}

// notify wakes the reader.
func (c *replayConsumer) notify() { signal(c.wake) }

// signal puts a value into a channel of capacity 1, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSignal waits for a signal, and returns false once the replay is closed.
func (c *replayConsumer) awaitSignal(signals <-chan struct{}) bool {
	select {
	case <-signals:
		return true
	case <-c.stream.closed:
		return false
	}
}

// read delivers the new messages whenever there are some.
func (c *replayConsumer) read(reader *natsfs.Reader) error {
	var delivered uint64
	for c.awaitSignal(c.wake) {
		c.mu.Lock()
		limit := natsfs.MaxAckPending - c.pending
		c.mu.Unlock()
		var ops []consumerOp
		for len(ops) < limit {
			seq, stored, err := reader.Next()
			if err != nil {
				return err
			}
			if seq == 0 {
				break
			}
			delivered++
			delivery := natsfs.Delivery{ConsumerSeq: delivered, StreamSeq: seq, Stored: stored}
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
func (c *replayConsumer) sendAcks() error {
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
func (c *replayConsumer) apply(op consumerOp) error {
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
	err := c.stream.countReaders(op.StreamSeq, -1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending, c.oldest = c.pending-1, op.Stored
	return err
}

// updateState records op in the state on disk, if there is one, and counts the write that this asks
// for. A slow volume makes fewer, because nats-server then coalesces more updates.
func (c *replayConsumer) updateState(op consumerOp) error {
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

// backlog returns the age of the oldest delivery that is not done.
func (c *replayConsumer) backlog(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == 0 {
		return 0
	}
	return now.Sub(c.oldest)
}
