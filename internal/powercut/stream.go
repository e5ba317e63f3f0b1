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

// errNoCopy is an error of the verification, not evidence of data loss.
var errNoCopy = errors.New("there is no room for a copy of a stream, which verifying needs: mount the volume writable, and free some space")

// streamConfig holds the server settings of a stream kind.
type streamConfig struct {
	syncAlways bool
	cipher     natsfs.Cipher
}

func (s streamConfig) kind(name, title string) kind {
	return kind{name, title, retainedMessages, s.open, s.read}
}

func (s streamConfig) storeConfig(t tag) natsfs.StoreConfig {
	return natsfs.StoreConfig{
		Name: "POWERCUT", Subjects: []string{"powercut"}, MaxBytes: streamMaxBytes, SyncAlways: s.syncAlways,
		Cipher: s.cipher, Key: natsfs.DeriveKey(fmt.Sprint("powercut ", t)),
	}
}

type publisher struct {
	store *natsfs.Store
	tag   tag
}

// lazyPublisher is a publisher with the default sync_interval.
type lazyPublisher struct{ publisher }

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
// the power cut left it.
type streamReader struct {
	store *natsfs.Store
	copy  string
	tag   tag
}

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
	if got, ok := r.tag.parse(data); err == nil && ok && got == n && len(data) == messageSize {
		return opIntact
	}
	return opDamaged
}

func (r streamReader) Close() error {
	return errors.Join(r.store.Abandon(), os.RemoveAll(r.copy))
}
