package natsfs

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// Consumer is the file store of one consumer's state. It is not safe for
// concurrent use: nats-server drops a write while another is under way.
type Consumer struct {
	store server.ConsumerStore
	file  unsafe.Pointer // the same store as *consumerFileStore
}

// OpenConsumer opens or makes the state of a durable consumer with explicit
// acknowledgements in the store's directory. The consumer is closed with its
// store.
func (s *Store) OpenConsumer(name string) (*Consumer, error) {
	cfg := &server.ConsumerConfig{Durable: name, AckPolicy: server.AckExplicit}
	store, err := s.ss.ConsumerStore(name, time.Now().UTC(), cfg)
	if err != nil {
		return nil, fmt.Errorf("open consumer %q of stream %q: %w", name, s.cfg.Name, err)
	}
	v := reflect.ValueOf(store)
	if got := v.Type().String(); got != "*server.consumerFileStore" {
		return nil, fmt.Errorf("open consumer %q of stream %q: its store is a %s", name, s.cfg.Name, got)
	}
	return &Consumer{store: store, file: v.UnsafePointer()}, nil
}

// SetPending gives the consumer n messages that were delivered and not
// acknowledged; each takes a few bytes of its state, which is written.
func (c *Consumer) SetPending(n int) error {
	now := time.Now().UnixNano()
	delivered := uint64(n) + 1 // and one that was acknowledged
	state := server.ConsumerState{
		Delivered: server.SequencePair{Consumer: delivered, Stream: delivered},
		AckFloor:  server.SequencePair{Consumer: 1, Stream: 1},
		Pending:   make(map[uint64]*server.Pending, n),
	}
	for seq := uint64(2); seq <= delivered; seq++ {
		state.Pending[seq] = &server.Pending{Sequence: seq, Timestamp: now}
	}
	if err := c.store.ForceUpdate(&state); err != nil {
		return fmt.Errorf("write the state of a consumer: %w", err)
	}
	return nil
}

// WriteState writes the state as nats-server does at most every 100 ms while
// messages are delivered or acknowledged: all of it is encoded and goes to a
// temporary file, which is renamed, both under one slot. With SyncAlways it is
// durable when this returns nil.
func (c *Consumer) WriteState() error {
	state, err := c.store.EncodedState()
	if err == nil {
		err = consumerWriteState(c.file, state)
	}
	if err != nil {
		return fmt.Errorf("write the state of a consumer: %w", err)
	}
	return nil
}
