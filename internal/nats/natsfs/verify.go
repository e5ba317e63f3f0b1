package natsfs

// This file reveals the damage that nats-server's store tolerates: it truncates a block at a bad record, and
// skips a message with a bad checksum, both without an error.

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/corruption"
)

// Verify loads the messages from first to last, which checks their checksums. None may have been deleted.
func (s *Store) Verify(first, last uint64) error {
	var message server.StoreMsg
	for seq := first; seq <= last; seq++ {
		_, err := s.ss.LoadMsg(seq, &message)
		if isAbsent(err) {
			return fmt.Errorf("%w: message %d of stream %q is missing", corruption.Err, seq, s.cfg.Name)
		}
		if err != nil {
			return fmt.Errorf("read message %d of stream %q: %w", seq, s.cfg.Name, err)
		}
	}
	return nil
}

// VerifyRemaining is Verify for a store whose messages may be deleted, even during the call. It returns only
// errors that show wrong data.
func (s *Store) VerifyRemaining(first, last uint64) error {
	var message server.StoreMsg
	for seq := first; seq <= last; seq++ {
		_, err := s.ss.LoadMsg(seq, &message)
		if !isAbsent(err) && corruption.Is(err) {
			return fmt.Errorf("read message %d of stream %q: %w", seq, s.cfg.Name, err)
		}
	}
	return nil
}

// isAbsent reports whether err means that a store has no message with a sequence.
func isAbsent(err error) bool {
	const deleted = "deleted message" // errDeletedMsg in nats-server's filestore.go
	if err == nil {
		return false
	}
	return errors.Is(err, server.ErrStoreMsgNotFound) || errors.Is(err, server.ErrStoreEOF) || err.Error() == deleted
}

// checkRecovered returns an error if the store dropped a part of a block while it was opened.
func (s *Store) checkRecovered() error {
	lost := s.ss.State().Lost
	if lost == nil || lost.Bytes == 0 {
		return nil
	}
	return fmt.Errorf("%w: stream %q lost %d bytes in its recovery", corruption.Err, s.cfg.Name, lost.Bytes)
}
