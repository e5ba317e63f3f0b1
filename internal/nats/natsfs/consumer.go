package natsfs

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// Consumer is the file store of a consumer's state. It is not safe for concurrent use, because
// nats-server drops a write while another is in progress.
type Consumer struct {
	store server.ConsumerStore
	file  unsafe.Pointer // the same store as *consumerFileStore
}

// OpenConsumer opens or creates the state of a durable consumer with explicit acks. It is closed
// with the store.
func (s *Store) OpenConsumer(name string) (*Consumer, error) {
	cfg := &server.ConsumerConfig{Durable: name, AckPolicy: server.AckExplicit}
	store, err := s.ss.ConsumerStore(name, time.Now().UTC(), cfg)
	if err != nil {
		return nil, fmt.Errorf("open consumer %q of stream %q: %w", name, s.cfg.Name, err)
	}
	v := reflect.ValueOf(store)
	if got := v.Type().String(); got != "*server.consumerFileStore" {
		return nil, fmt.Errorf("open consumer %q of stream %q: unexpected store type %s", name, s.cfg.Name, got)
	}
	return &Consumer{store: store, file: v.UnsafePointer()}, nil
}

// SetPending writes a state with n delivered but unacknowledged messages, each of which adds a few
// bytes.
func (c *Consumer) SetPending(n int) error {
	now := time.Now().UnixNano()
	delivered := uint64(n) + 1 // plus one acknowledged message
	state := server.ConsumerState{
		Delivered: server.SequencePair{Consumer: delivered, Stream: delivered},
		AckFloor:  server.SequencePair{Consumer: 1, Stream: 1},
		Pending:   make(map[uint64]*server.Pending, n),
	}
	for seq := uint64(2); seq <= delivered; seq++ {
		state.Pending[seq] = &server.Pending{Sequence: seq, Timestamp: now}
	}
	if err := c.store.ForceUpdate(&state); err != nil {
		return fmt.Errorf("write consumer state: %w", err)
	}
	return nil
}

// WriteState encodes the state, writes it to a temporary file and renames that, holding the I/O
// semaphore. nats-server does this at most every 100 ms for an active consumer. The write is
// durable only with SyncAlways.
func (c *Consumer) WriteState() error {
	state, err := c.store.EncodedState()
	if err == nil {
		err = consumerWriteState(c.file, state)
	}
	if err != nil {
		return fmt.Errorf("write consumer state: %w", err)
	}
	return nil
}
