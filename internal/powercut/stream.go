package powercut

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"storebench/internal/nats/natsfs"
)

const (
	// streamMaxBytes limits a stream, which then holds at least retainedMessages.
	streamMaxBytes   = 16 << 20
	retainedMessages = 8192
	// messageSize matches the built-in profiles.
	messageSize = 1 << 10
	// copyDir holds the copy of a stream during verification.
	copyDir = "copy"
)

// errNoCopy means that a stream could not be copied for verification. It is not evidence of data
// loss.
var errNoCopy = errors.New("cannot copy a stream for verification: mount the volume read-write, and free up space")

// streamConfig holds the server settings of a stream kind.
type streamConfig struct {
	syncAlways bool
	cipher     natsfs.Cipher
}

// kind returns the kind of operation that stores messages with these settings.
func (s streamConfig) kind(name, title string) kind {
	return kind{name, title, retainedMessages, s.open, s.read}
}

// storeConfig returns the file store's configuration, with an encryption key derived from t.
func (s streamConfig) storeConfig(t tag) natsfs.StoreConfig {
	return natsfs.StoreConfig{
		Name: "POWERCUT", Subjects: []string{"powercut"}, MaxBytes: streamMaxBytes, SyncAlways: s.syncAlways,
		Cipher: s.cipher, Key: natsfs.DeriveKey(fmt.Sprint("powercut ", t)),
	}
}

// publisher stores one message per operation in a nats-server file store.
type publisher struct {
	store *natsfs.Store
	tag   tag
}

// lazyPublisher is a publisher with the default sync_interval.
type lazyPublisher struct{ publisher }

// open creates the stream in dir and returns its writer.
func (s streamConfig) open(dir string, t tag) (writer, error) {
	store, err := natsfs.OpenStore(dir, s.storeConfig(t))
	if err != nil {
		return nil, err
	}
	if s.syncAlways {
		return publisher{store, t}, nil
	}
	return lazyPublisher{publisher{store, t}}, nil
}

func (w publisher) write(n uint64) error {
	got, err := w.store.StoreMsg("powercut", nil, w.tag.data(n, messageSize))
	if err == nil && got != n {
		err = fmt.Errorf("nats-server stored message %d as %d", n, got)
	}
	return err
}

func (w lazyPublisher) sync() error { return w.store.SyncBlocks() }

func (w publisher) Close() error { return w.store.Close() }

// streamReader reads a copy of the stream. Recovery may modify a store, and the original must stay as
// the power loss left it.
type streamReader struct {
	store *natsfs.Store
	copy  string
	tag   tag
}

// read copies the stream in dir, recovers the copy and returns its reader.
func (s streamConfig) read(dir string, t tag) (reader, error) {
	copied := filepath.Join(dir, "..", copyDir)
	if err := os.RemoveAll(copied); err != nil {
		return nil, wrapCopyError(err)
	}
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		return nil, errors.Join(wrapCopyError(err), os.RemoveAll(copied))
	}
	store, err := natsfs.OpenStore(copied, s.storeConfig(t))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(copied))
	}
	return streamReader{store, copied, t}, nil
}

// wrapCopyError wraps err in errNoCopy if the volume is full or read-only.
func wrapCopyError(err error) error {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		if errors.Is(err, full) {
			return fmt.Errorf("%w: %w", errNoCopy, err)
		}
	}
	return err
}

func (r streamReader) newest() uint64 { return r.store.State().LastSeq }

func (r streamReader) check(n uint64) opState {
	data, err := r.store.LoadMsg(n)
	if err == nil && data == nil {
		return opMissing
	}
	got, ok := r.tag.parse(data)
	matches := ok && got == n && len(data) == messageSize
	if err == nil && matches {
		return opIntact
	}
	return opCorrupt
}

func (r streamReader) Close() error {
	return errors.Join(r.store.Abandon(), os.RemoveAll(r.copy))
}
