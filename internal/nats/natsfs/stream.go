package natsfs

// This file has what a server does with the store of a stream, apart from storing messages.

import (
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"time"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// Retention is a stream's retention policy.
type Retention string

// The retention policies of nats-server. The zero value means RetentionLimits.
const (
	RetentionLimits    Retention = "limits"
	RetentionInterest  Retention = "interest"
	RetentionWorkQueue Retention = "workqueue"
)

func (r Retention) policy() server.RetentionPolicy {
	switch r {
	case RetentionInterest:
		return server.InterestPolicy
	case RetentionWorkQueue:
		return server.WorkQueuePolicy
	}
	return server.LimitsPolicy
}

// StreamBlockSize returns the block size in bytes that a server chooses for a stream with the
// limits, retention and cipher of c (autoTuneFileStorageBlockSize in nats-server's stream.go).
func StreamBlockSize(c StoreConfig) uint64 {
	switch {
	case c.MaxBytes > 0:
		return dynBlkSize(c.Retention.policy(), c.MaxBytes, false)
	case c.MaxMsgs > 0:
		const enoughForLargestBlock = 1 << 10 // messages; more could overflow
		return dynBlkSize(c.Retention.policy(), min(c.MaxMsgs, enoughForLargestBlock)*server.MAX_PAYLOAD_SIZE, false)
	case c.PerSubject > 0:
		return kvBlockSize
	}
	return dynBlkSize(c.Retention.policy(), 0, c.Cipher.encrypts())
}

const (
	kvBlockSize    = 4 << 20
	batchBlockSize = 8 << 20
)

// OpenStream opens or creates a standalone store in the directory where the server would keep a
// stream of that name.
func (s *Server) OpenStream(cfg StoreConfig) (*Store, error) {
	return s.OpenStore(s.storeDir(cfg.Name), cfg)
}

// Reader reads the messages of a stream that match a filter, in order. It is not safe for
// concurrent use.
type Reader struct {
	store    *Store
	filter   string
	wildcard bool
	next     uint64
	message  server.StoreMsg
}

// NewReader returns a reader of the messages that are stored from now on.
func (s *Store) NewReader(filter string) *Reader {
	return &Reader{store: s, filter: filter, wildcard: !server.IsValidLiteralSubject(filter), next: s.State().LastSeq + 1}
}

// Position returns the sequence from which Next searches.
func (r *Reader) Position() uint64 { return r.next }

// Seek sets that sequence. If it has been deleted, Next starts at the oldest message.
func (r *Reader) Seek(seq uint64) { r.next = seq }

// Next loads the next message as a consumer does, and returns its sequence and when it was stored.
// seq is 0 if there is none yet.
func (r *Reader) Next() (seq uint64, stored time.Time, err error) {
	_, seq, err = r.store.ss.LoadNextMsg(r.filter, r.wildcard, r.next, &r.message)
	r.next = max(r.next, seq+1)
	switch {
	case errors.Is(err, server.ErrStoreEOF):
		return 0, time.Time{}, nil
	case err != nil:
		return 0, time.Time{}, fmt.Errorf("read stream %q: %w", r.store.cfg.Name, err)
	}
	return seq, time.Unix(0, (*storeMsg)(unsafe.Pointer(&r.message)).ts), nil
}

// SkipMsg assigns a sequence to a message without storing it, as a stream with interest retention
// does if no consumer wants it.
func (s *Store) SkipMsg() error {
	_, err := s.ss.SkipMsgNoInterest(0)
	return err
}

// EraseMsg is RemoveMsg with erasure, the default of nats-server's API: it rewrites and syncs the
// message's block.
func (s *Store) EraseMsg(seq uint64) (bool, error) {
	erased, err := s.ss.EraseMsg(seq)
	if err != nil && !errors.Is(err, server.ErrStoreMsgNotFound) {
		return erased, fmt.Errorf("erase message %d of stream %q: %w", seq, s.cfg.Name, err)
	}
	return erased, nil
}

// Snapshot writes the pending messages and returns the stream's state as a Raft snapshot holds it.
// With SyncAlways and LogBacked, it also syncs them.
func (s *Store) Snapshot() ([]byte, error) {
	if err := s.ss.FlushAllPending(); err != nil {
		return nil, err
	}
	return s.ss.EncodedStreamState(0, false)
}

// CommitBatch does the I/O of an atomic batch in a stream with one replica: it stages the messages
// in a temporary store and syncs that, calls store to put them into the stream, and deletes the
// temporary store. With SyncAlways the messages share one sync (processJetStreamAtomicBatchMsg in
// nats-server's stream.go).
func (s *Server) CommitBatch(stream *Store, payloads iter.Seq[[]byte], store func() error) (err error) {
	cfg := StoreConfig{Name: "batch", BlockSize: batchBlockSize, AsyncFlush: true, syncOnFlush: true, Cipher: stream.cfg.Cipher, Key: stream.cfg.Key}
	staged, err := s.OpenStore(filepath.Join(stream.dir, "batches", cfg.Name), cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, staged.ss.Delete(true)) }()
	for payload := range payloads {
		if _, err := staged.StoreMsg(cfg.Name, nil, payload); err != nil {
			return err
		}
	}
	if err := staged.ss.FlushAllPending(); err != nil {
		return err
	}
	if !stream.cfg.SyncAlways {
		return store()
	}
	stream.setSyncOnFlush(true)
	defer stream.setSyncOnFlush(false)
	if err := store(); err != nil {
		return err
	}
	return stream.ss.FlushAllPending()
}

// setSyncOnFlush switches a store with SyncAlways between syncing each flush and each write.
func (s *Store) setSyncOnFlush(on bool) {
	lock := s.layout.storeMutex(s.fs)
	lock.Lock()
	defer lock.Unlock()
	storeUpdateDurability(s.fs, on)
}

// replySubject has the length of the reply subject of a publish by nats.go.
const replySubject = "_INBOX.0123456789012345678901.01234567"

// MessageEntry returns the Raft entry of a published message. It is compressed if it is large.
func MessageEntry(subject string, payload []byte) []byte {
	return encodeStreamMsg(subject, replySubject, nil, payload, 0, time.Now().UnixNano(), false)
}

// DeleteEntry returns the Raft entry that removes a message from a stream.
func DeleteEntry(stream string, seq uint64, erase bool) []byte {
	return encodeMsgDelete(unsafe.Pointer(&streamMsgDelete{Stream: stream, Seq: seq, NoErase: !erase}))
}
