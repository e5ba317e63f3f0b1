package natsfs

import (
	"errors"
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// Store is the file store of one stream. Its methods are safe for concurrent use, except
// LastChecksum.
type Store struct {
	ss         server.StreamStore // the store, for its exported methods
	fs         unsafe.Pointer     // the same store as a *fileStore, for linked functions and fields
	layout     layout
	dir        string
	cfg        StoreConfig
	standalone bool   // opened by OpenStore
	openedSeq  uint64 // last sequence when it was opened
}

// StoreConfig configures a standalone store. To reopen a store, Name, Cipher and Key must match.
type StoreConfig struct {
	// Name is the stream name, on which the block checksums depend.
	Name string
	// Subjects are the stream's subjects. A Raft log has none.
	Subjects []string
	// MaxBytes limits the store's size; 0 means unlimited.
	MaxBytes int64
	// MaxMsgs limits the number of messages; 0 means unlimited.
	MaxMsgs int64
	// MaxAge limits the age of messages; 0 means unlimited.
	MaxAge time.Duration
	// PerSubject limits the messages per subject; 0 means unlimited.
	PerSubject  int
	Retention   Retention
	Compression Compression
	Cipher      Cipher
	Key         Key    // needed with a cipher
	Account     string // of the stream, on which its encryption depends; empty for the global one
	SyncAlways  bool
	// BlockSize is in bytes; 0 lets nats-server choose. A server uses 1 MB for the meta log and 4 MB for
	// other Raft logs.
	BlockSize uint64
	// AsyncFlush leaves writes to the flush loop, as replicated streams do.
	AsyncFlush bool
	// LogBacked marks the store of a replicated stream. With SyncAlways, only its Raft log is synced
	// on each write, and the store itself before each snapshot.
	LogBacked bool
	// DropSubjectIndex makes UnloadBlock drop the block's subject index too, as a server does after two
	// minutes.
	DropSubjectIndex bool

	// syncOnFlush makes the store fsync whenever it writes out its pending messages, even without SyncAlways.
	// The staging store of an atomic batch does so.
	syncOnFlush bool
}

// OpenStore opens and recovers, or creates, a store in dir without a server. The store has a
// private I/O semaphore of size 4096 and discards nats-server's warnings.
func OpenStore(dir string, cfg StoreConfig) (*Store, error) { return openStore(nil, dir, cfg) }

// OpenStore opens or creates a standalone store that uses the server's I/O semaphore and log. It is
// not one of the server's streams, so close it before the server. A recovery that loses data is an error.
func (s *Server) OpenStore(dir string, cfg StoreConfig) (*Store, error) {
	store, err := openStore(s.ns, dir, cfg)
	if err != nil {
		return nil, err
	}
	if err := store.checkRecovered(); err != nil {
		return nil, errors.Join(err, store.Abandon())
	}
	return store, nil
}

// openStore opens a standalone store. It uses the I/O semaphore and log of ns, which may be nil.
func openStore(ns *server.Server, dir string, cfg StoreConfig) (*Store, error) {
	if err := CheckVersion(); err != nil {
		return nil, err
	}
	l, err := loadLayout()
	if err != nil {
		return nil, err
	}
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("open store %q: %w", cfg.Name, err)
	}
	var keyGen func([]byte) ([]byte, error) // nil for no encryption
	if cfg.Cipher.encrypts() {
		keyGen = cfg.Key.keyGen(cfg.Account)
	}
	fileStoreConfig := cfg.fileStoreConfig(dir)
	l.setServer(&fileStoreConfig, ns)
	fs, err := newFileStoreWithCreated(fileStoreConfig, cfg.streamConfig(), time.Now().UTC(), keyGen, nil)
	if err != nil {
		return nil, fmt.Errorf("open store in %s: %w", dir, err)
	}
	ss, ok := fileStorePointer(fs).Interface().(server.StreamStore)
	if !ok {
		return nil, fmt.Errorf("nats-server %s: its file store does not implement StreamStore", server.VERSION)
	}
	s, err := newStore(ss, dir, cfg)
	if err != nil {
		return nil, err
	}
	s.standalone = true
	s.openedSeq = s.State().LastSeq
	return s, nil
}

func (c StoreConfig) check() error {
	if c.Name == "" {
		return errors.New("missing stream name")
	}
	if c.Cipher.encrypts() && c.Key.IsZero() {
		return fmt.Errorf("cipher %s needs a key", c.Cipher)
	}
	return errors.Join(checkCipher(c.Cipher), checkCompression(c.Compression))
}

// storeCompression converts c to nats-server's type.
func storeCompression(c Compression) server.StoreCompression {
	if c == CompressionS2 {
		return server.S2Compression
	}
	return server.NoCompression
}

// fileStoreConfig returns the part of c that nats-server takes as the configuration of a file store in dir.
func (c StoreConfig) fileStoreConfig(dir string) server.FileStoreConfig {
	reliesOnSyncedLog := c.SyncAlways && c.LogBacked
	syncOnFlush := c.syncOnFlush || reliesOnSyncedLog
	var indexExpiry time.Duration // 0 for the default
	if c.DropSubjectIndex {
		indexExpiry = time.Nanosecond
	}
	return server.FileStoreConfig{
		StoreDir:     dir,
		BlockSize:    c.BlockSize,
		SyncInterval: noBackgroundSync,
		SyncAlways:   c.SyncAlways,
		SyncOnFlush:  syncOnFlush,
		AsyncFlush:   c.AsyncFlush && !c.SyncAlways,
		Cipher:       storeCipher(c.Cipher),
		Compression:  storeCompression(c.Compression),

		SubjectStateExpire: indexExpiry,
	}
}

// streamConfig returns the part of c that nats-server takes as the configuration of the stream.
func (c StoreConfig) streamConfig() server.StreamConfig {
	replicas := 1
	if c.LogBacked {
		replicas = 3
	}
	return server.StreamConfig{
		Name:        c.Name,
		Subjects:    c.Subjects,
		MaxBytes:    c.MaxBytes,
		MaxAge:      c.MaxAge,
		MaxMsgsPer:  int64(c.PerSubject),
		Discard:     server.DiscardOld,
		Storage:     server.FileStorage,
		Replicas:    replicas,
		MaxMsgs:     c.MaxMsgs,
		Retention:   c.Retention.policy(),
		Compression: storeCompression(c.Compression),
	}
}

// newStore wraps ss after checking that it is a *fileStore.
func newStore(ss server.StreamStore, dir string, cfg StoreConfig) (*Store, error) {
	l, err := loadLayout()
	if err != nil {
		return nil, err
	}
	v := reflect.ValueOf(ss)
	if want := fileStorePointer(nil).Type(); v.Type() != want {
		return nil, fmt.Errorf("store of stream %q is a %s, not a %s: the stream does not use file storage",
			cfg.Name, v.Type(), want)
	}
	return &Store{ss: ss, fs: v.UnsafePointer(), layout: l, dir: dir, cfg: cfg}, nil
}

// Dir returns the store's directory. The blocks are in its subdirectory msgs.
func (s *Store) Dir() string { return s.dir }

// Standalone reports whether the store was opened by OpenStore and must be closed with Close.
func (s *Store) Standalone() bool { return s.standalone }

// Config returns the configuration with which OpenStore can reopen the store.
func (s *Store) Config() StoreConfig { return s.cfg }

// StoreMsg stores a message and returns its sequence; hdr may be nil. The message is durable only
// with SyncAlways. As in nats-server, a write error is sticky. The wrapper adds no allocation or
// lock.
func (s *Store) StoreMsg(subject string, hdr, msg []byte) (uint64, error) {
	const noTTL = 0
	seq, _, err := s.ss.StoreMsg(subject, hdr, msg, noTTL)
	return seq, err
}

// StoreReplicated stores a message as a replica does, with the sequence and the time that its leader gave it.
func (s *Store) StoreReplicated(subject string, msg []byte, seq uint64, at time.Time) error {
	const noTTL, discardNewCheck = 0, false
	return s.ss.StoreRawMsg(subject, nil, msg, seq, at.UnixNano(), noTTL, discardNewCheck)
}

// fieldsOf gives access to the unexported fields of m.
func fieldsOf(m *server.StoreMsg) *storeMsg { return (*storeMsg)(unsafe.Pointer(m)) }

// LoadMsg returns the payload of a message, or nil if seq is outside the stream's range. An
// interior delete is an error.
func (s *Store) LoadMsg(seq uint64) ([]byte, error) {
	m, err := s.ss.LoadMsg(seq, nil)
	switch {
	case errors.Is(err, server.ErrStoreMsgNotFound), errors.Is(err, server.ErrStoreEOF):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read message %d of stream %q: %w", seq, s.cfg.Name, err)
	}
	return fieldsOf(m).msg, nil
}

// LoadLastMsg returns the payload of the last message of a subject, as a KV get does, or nil if there is
// none.
func (s *Store) LoadLastMsg(subject string) ([]byte, error) {
	m, err := s.ss.LoadLastMsg(subject, nil)
	switch {
	case err != nil && !errors.Is(err, server.ErrStoreMsgNotFound):
		return nil, fmt.Errorf("read a key of stream %q: %w", s.cfg.Name, err)
	case m == nil:
		return nil, nil
	}
	return fieldsOf(m).msg, nil
}

// UnloadBlock drops the buffer of the block that holds message seq, so that the next use of the block reads
// its file. It ignores the last block, whose buffer may hold unwritten messages.
func (s *Store) UnloadBlock(seq uint64) {
	storeLock := s.layout.storeMutex(s.fs)
	storeLock.RLock()
	defer storeLock.RUnlock()
	block := storeSelectBlock(s.fs, seq)
	if block == nil || block == s.layout.lastBlock(s.fs) {
		return
	}
	blockLock := s.layout.blockMutex(block)
	blockLock.Lock()
	defer blockLock.Unlock()
	blockClearCache(block)
}

// RemoveMsg deletes a message, as an ack in a work queue does, and reports whether it existed. It
// writes a tombstone to the last block, may leave an interior delete, and may compact or remove the
// message's block.
func (s *Store) RemoveMsg(seq uint64) (bool, error) {
	removed, err := s.ss.RemoveMsg(seq)
	if err != nil && !errors.Is(err, server.ErrStoreMsgNotFound) {
		return removed, fmt.Errorf("remove message %d of stream %q: %w", seq, s.cfg.Name, err)
	}
	return removed, nil
}

// SyncBlocks runs nats-server's periodic sync (sync_interval, 2 minutes by default). It fsyncs each
// dirty block under the block's lock and index.db under the store's lock, and compacts sparse
// blocks. If it returns nil, all earlier messages are durable. A failed fsync becomes the store's
// sticky write error, which this and every later call returns.
func (s *Store) SyncBlocks() error {
	storeSyncBlocks(s.fs)
	if err := s.writeErr(); err != nil {
		return fmt.Errorf("sync blocks of stream %q: %w", s.cfg.Name, err)
	}
	// syncBlocks silently does nothing on a closed store.
	if storeIsClosed(s.fs) {
		return fmt.Errorf("sync blocks of stream %q: %w", s.cfg.Name, ErrClosed)
	}
	return nil
}

// writeErr returns the store's sticky write error. It takes the read lock.
func (s *Store) writeErr() error {
	lock := s.layout.storeMutex(s.fs)
	lock.RLock()
	defer lock.RUnlock()
	return s.layout.writeErr(s.fs)
}

// MarkDirty makes the next WriteFullState write, as storing a message would, but without
// any I/O or wait for the I/O semaphore.
func (s *Store) MarkDirty() {
	lock := s.layout.storeMutex(s.fs)
	lock.Lock()
	defer lock.Unlock()
	s.layout.incrementDirty(s.fs)
}

// WriteFullState writes the stream's state to index.db as nats-server does every
// 2 to 2.5 minutes: in place, without an fsync. It does nothing when the state is
// clean or another call is running, and fails above 1,000,000 subjects or
// interior deletes.
func (s *Store) WriteFullState() error {
	return s.writeState(storeWriteFullState)
}

// ForceWriteFullState is the variant of WriteFullState used at shutdown. It waits for a running
// write and has no size limit. It also does nothing if the state is clean.
func (s *Store) ForceWriteFullState() error {
	return s.writeState(storeForceWriteFullState)
}

// writeState writes index.db by calling write, or returns ErrClosed.
func (s *Store) writeState(write func(unsafe.Pointer) error) error {
	if storeIsClosed(s.fs) {
		return fmt.Errorf("write state of stream %q: %w", s.cfg.Name, ErrClosed)
	}
	if err := write(s.fs); err != nil {
		return fmt.Errorf("write state of stream %q: %w", s.cfg.Name, err)
	}
	return nil
}

// LastChecksum reads the last message's checksum from the last block, as recovery does. That reads
// 8 bytes of a plain block, or the key and all of an encrypted one. The checksum of an empty block
// is zero.
//
// The underlying function modifies the block's byte count and cipher stream. It therefore requires
// a standalone store that has not been written to since OpenStore and is not in concurrent use.
func (s *Store) LastChecksum() ([8]byte, error) {
	sum, err := s.lastChecksum()
	if err != nil {
		return sum, fmt.Errorf("last checksum of stream %q: %w", s.cfg.Name, err)
	}
	return sum, nil
}

// lastChecksum is LastChecksum without the stream's name in its errors.
func (s *Store) lastChecksum() ([8]byte, error) {
	var none [8]byte
	switch {
	case !s.standalone:
		return none, errors.New("the store belongs to a server; close it and open the store again")
	case storeIsClosed(s.fs):
		return none, ErrClosed
	case s.State().LastSeq != s.openedSeq:
		return none, errors.New("the store was written to since it was opened; close it and open it again")
	}
	lock := s.layout.storeMutex(s.fs)
	lock.RLock()
	defer lock.RUnlock()
	block := s.layout.lastBlock(s.fs)
	if block == nil {
		return none, errors.New("the store has no blocks; store a message first")
	}
	sum, file := s.blockChecksum(block)
	if len(sum) != len(none) {
		return none, fmt.Errorf("nats-server could not read or decrypt %s", file)
	}
	return [8]byte(sum), nil
}

// blockChecksum returns the last checksum and the path of a *msgBlock, under the block's lock.
func (s *Store) blockChecksum(mb unsafe.Pointer) (sum []byte, file string) {
	lock := s.layout.blockMutex(mb)
	lock.Lock()
	defer lock.Unlock()
	return blockLastChecksum(mb), s.layout.blockPath(mb)
}

// StoreState summarizes the contents of a store.
type StoreState struct {
	Msgs     uint64
	Bytes    uint64 // stored size, excluding deleted messages
	FirstSeq uint64
	LastSeq  uint64
	Blocks   int
}

// State returns the store's current state.
func (s *Store) State() StoreState {
	var st server.StreamState
	s.ss.FastState(&st)
	return StoreState{
		Msgs: st.Msgs, Bytes: st.Bytes, FirstSeq: st.FirstSeq, LastSeq: st.LastSeq,
		Blocks: storeNumMsgBlocks(s.fs),
	}
}

// Abandon closes the store without writing its state. Like a kill, it leaves all acknowledged
// messages in the blocks and a stale index.db. Pending AsyncFlush writes are completed. If the
// store belongs to a server, close the server afterwards.
func (s *Store) Abandon() error {
	const (
		deleteFiles = false
		writeState  = false
	)
	if err := storeStop(s.fs, deleteFiles, writeState); err != nil {
		return fmt.Errorf("abandon store of stream %q: %w", s.cfg.Name, err)
	}
	return nil
}

// Close writes the state of a standalone store, without an fsync, and closes it. A server's stores
// are closed with the server.
func (s *Store) Close() error {
	if !s.standalone {
		return fmt.Errorf("close store of stream %q: it belongs to a server; close the server instead", s.cfg.Name)
	}
	// Stop would write the state too, but would not report a failure to do so.
	err := s.ForceWriteFullState()
	if errors.Is(err, ErrClosed) {
		return err
	}
	if stopErr := s.ss.Stop(); stopErr != nil {
		err = errors.Join(err, fmt.Errorf("close store of stream %q: %w", s.cfg.Name, stopErr))
	}
	return err
}
