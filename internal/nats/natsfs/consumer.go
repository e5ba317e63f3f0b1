package natsfs

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/upstream"
)

// Consumer is the file store of a consumer's state. After each change, nats-server's flush loop
// writes the state to a temporary file and renames it, at most once per upstream.StateWriteInterval. It is
// safe for concurrent use.
type Consumer struct {
	store server.ConsumerStore
	// changed tells an overwrittenState of an update. It is nil if store saves its own updates.
	changed chan<- struct{}
}

// OpenConsumer opens or creates the state of a durable consumer, whose ack policy is explicit if
// acks is set and otherwise none. It is closed with the store.
func (s *Store) OpenConsumer(name string, acks bool) (*Consumer, error) {
	store, err := s.openConsumerStore(consumerConfig(name, acks))
	if err != nil {
		return nil, err
	}
	return &Consumer{store: store}, nil
}

func consumerConfig(name string, acks bool) *server.ConsumerConfig {
	cfg := &server.ConsumerConfig{Durable: name, AckPolicy: server.AckNone}
	if acks {
		cfg.AckPolicy = server.AckExplicit
	}
	return cfg
}

func (s *Store) openConsumerStore(cfg *server.ConsumerConfig) (server.ConsumerStore, error) {
	store, err := s.ss.ConsumerStore(cfg.Durable, time.Now().UTC(), cfg)
	if err != nil {
		return nil, fmt.Errorf("open consumer %q of stream %q: %w", cfg.Durable, s.cfg.Name, err)
	}
	return store, nil
}

// Start writes the first state of a new consumer, as a server does when it creates one. Each later state then replaces
// a file, which a file system may write out at once.
func (c *Consumer) Start() error {
	defer c.signalChange()
	return c.store.SetStarting(0)
}

// Delivery is the first delivery of a message to a consumer.
type Delivery struct {
	ConsumerSeq, StreamSeq uint64
	Stored                 time.Time // when the stream stored the message
}

// firstDelivery is the delivery count of a message that is not redelivered.
const firstDelivery = 1

// Deliver records a delivery.
func (c *Consumer) Deliver(d Delivery) error {
	defer c.signalChange()
	return c.store.UpdateDelivered(d.ConsumerSeq, d.StreamSeq, firstDelivery, d.Stored.UnixNano())
}

// Ack records the acknowledgement of a delivery.
func (c *Consumer) Ack(d Delivery) error {
	defer c.signalChange()
	// nats-server 2.15.4 added a parameter. A fork may be based on a release with either signature.
	switch store := any(c.store).(type) {
	case interface{ UpdateAcks(uint64, uint64) error }:
		return store.UpdateAcks(d.ConsumerSeq, d.StreamSeq)
	case interface {
		UpdateAcks(uint64, uint64, bool) error
	}:
		const explicit = false // a server sets it only to drop a deleted message from the pending ones
		return store.UpdateAcks(d.ConsumerSeq, d.StreamSeq, explicit)
	}
	return fmt.Errorf("nats-server %s: UpdateAcks has an unknown signature", LinkedVersion)
}

// Skip records that the consumer has no message up to a stream sequence.
func (c *Consumer) Skip(streamSeq uint64) {
	c.store.UpdateStarting(streamSeq)
	c.signalChange()
}

func (c *Consumer) signalChange() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Snapshot returns the state as a Raft snapshot holds it.
func (c *Consumer) Snapshot() ([]byte, error) { return c.store.EncodedState() }

// DeliveryEntry returns the Raft entry of a delivery (updateDelivered in nats-server's consumer.go).
func DeliveryEntry(d Delivery) []byte {
	entry := sequencesEntry(upstream.UpdateDeliveredOp, d)
	entry = binary.AppendUvarint(entry, firstDelivery)
	return binary.AppendVarint(entry, d.Stored.UnixNano())
}

// AckEntry returns the Raft entry of an acknowledgement (updateAcks in nats-server's consumer.go).
func AckEntry(d Delivery) []byte { return sequencesEntry(upstream.UpdateAcksOp, d) }

// SkipEntry returns the Raft entry of Consumer.Skip (updateSkipped in nats-server's consumer.go).
func SkipEntry(streamSeq uint64) []byte {
	return binary.LittleEndian.AppendUint64([]byte{upstream.UpdateSkipOp}, streamSeq+1)
}

// sequencesEntry returns the part that a delivery and an ack share: the operation and the two sequences of d.
func sequencesEntry(op byte, d Delivery) []byte {
	entry := make([]byte, 0, 32) // with capacity for the rest of a delivery's entry
	entry = append(entry, op)
	entry = binary.AppendUvarint(entry, d.ConsumerSeq)
	return binary.AppendUvarint(entry, d.StreamSeq)
}
