package powercut

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// retainedFiles is the number of files that the "create" operation keeps; it removes older ones.
const retainedFiles = 1024

// fileSize is the size in bytes of a created file, a state file and a control file.
const fileSize = 4 << 10

// creator creates a file per operation, as nats-server does for a new message block.
type creator struct {
	dir directory
	tag tag
}

// openCreate returns the writer of the "create" operation.
func openCreate(dir string, t tag) (writer, error) {
	d, err := openDirectory(dir)
	return creator{d, t}, err
}

// fileName returns the name of the file that operation n creates.
func fileName(n uint64) string { return strconv.FormatUint(n, 10) }

func (w creator) write(n uint64) error {
	if n > retainedFiles {
		if err := w.dir.root.Remove(fileName(n - retainedFiles)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := w.dir.writeSynced(fileName(n), w.tag.data(n, fileSize)); err != nil {
		return err
	}
	return w.dir.file.Sync()
}

func (w creator) Close() error { return w.dir.Close() }

// createReader verifies the files that a creator wrote.
type createReader struct {
	dir  string
	tag  tag
	last uint64
}

// readCreate returns the reader of the "create" operation.
func readCreate(dir string, t tag) (reader, error) {
	r := &createReader{dir: dir, tag: t}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if n, err := strconv.ParseUint(e.Name(), 10, 64); err == nil && r.check(n) == opIntact {
			r.last = max(r.last, n)
		}
	}
	return r, err
}

func (r *createReader) newest() uint64 { return r.last }

func (r *createReader) check(n uint64) opState {
	data, err := os.ReadFile(filepath.Join(r.dir, fileName(n)))
	if errors.Is(err, fs.ErrNotExist) {
		return opMissing
	}
	got, ok := r.tag.parse(data)
	matches := ok && got == n && len(data) == fileSize
	if err == nil && matches {
		return opIntact
	}
	return opCorrupt
}

func (r *createReader) Close() error { return nil }

// directory is a directory that is open for fsync.
type directory struct {
	root *os.Root
	file *os.File
}

func openDirectory(path string) (directory, error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return directory{}, err
	}
	file, err := root.Open(".")
	if err != nil {
		return directory{}, errors.Join(err, root.Close())
	}
	return directory{root, file}, nil
}

// writeSynced creates or replaces a file and fsyncs it. The directory entry is not yet durable.
func (d directory) writeSynced(name string, data []byte) error {
	f, err := d.root.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func (d directory) Close() error { return errors.Join(d.root.Close(), d.file.Close()) }
