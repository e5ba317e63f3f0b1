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
	// streamSize is how many bytes of messages a stream keeps, and streamed how many messages those are
	// at least.
	streamSize = 16 << 20
	streamed   = 8192
	// messageSize is that of the profiles.
	messageSize = 1 << 10
	// copyDir is where a stream is opened again.
	copyDir = "copy"
)

// errNoCopy says nothing of the stream itself.
var errNoCopy = errors.New("there is no room for a copy of a stream, which verifying needs: mount the volume writable, and free some space")

// stream is how nats-server stores messages.
type stream struct {
	always bool // sync_interval
	cipher natsfs.Cipher
}

func (s stream) kind(name, title string) kind {
	return kind{name, title, streamed, s.open, s.read}
}

func (s stream) config(t tag) natsfs.StoreConfig {
	return natsfs.StoreConfig{
		Name: "POWERCUT", Subjects: []string{"powercut"}, MaxBytes: streamSize, SyncAlways: s.always,
		Cipher: s.cipher, Key: natsfs.KeyOf(fmt.Sprint("powercut ", t)),
	}
}

// publisher stores messages.
type publisher struct {
	store *natsfs.Store
	tag   tag
}

// lazyPublisher does so in default mode.
type lazyPublisher struct{ publisher }

func (s stream) open(dir string, t tag) (writer, error) {
	store, err := natsfs.OpenStore(dir, s.config(t))
	if err != nil {
		return nil, err
	}
	if s.always {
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

// subscriber reads messages from a copy of the stream: who opens one may change it, and the next
// test must find it as the power cut left it.
type subscriber struct {
	store *natsfs.Store
	copy  string
	tag   tag
}

func (s stream) read(dir string, t tag) (reader, error) {
	copied := filepath.Join(dir, "..", copyDir)
	if err := os.RemoveAll(copied); err != nil {
		return nil, notCopied(err)
	}
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		return nil, errors.Join(notCopied(err), os.RemoveAll(copied))
	}
	store, err := natsfs.OpenStore(copied, s.config(t))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(copied))
	}
	return subscriber{store, copied, t}, nil
}

// notCopied marks an error of a volume that takes no copy.
func notCopied(err error) error {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		if errors.Is(err, full) {
			return fmt.Errorf("%w: %w", errNoCopy, err)
		}
	}
	return err
}

func (r subscriber) newest() uint64 { return r.store.State().LastSeq }

func (r subscriber) look(n uint64) fate {
	data, err := r.store.LoadMsg(n)
	if err == nil && data == nil {
		return gone
	}
	if got, whole := r.tag.number(data); err == nil && whole && got == n && len(data) == messageSize {
		return there
	}
	return damaged
}

func (r subscriber) Close() error {
	return errors.Join(r.store.Abandon(), os.RemoveAll(r.copy))
}
