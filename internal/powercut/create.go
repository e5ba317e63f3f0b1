package powercut

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// created is how many files there are before the oldest one is removed.
const created = 1024

// fileSize is the length in bytes of a file that is written whole.
const fileSize = 4 << 10

// creator makes files, as a server does that begins a block.
type creator struct {
	dir directory
	tag tag
}

func openCreate(dir string, t tag) (writer, error) {
	d, err := openDirectory(dir)
	return creator{d, t}, err
}

func nameOf(n uint64) string { return strconv.FormatUint(n, 10) }

func (w creator) write(n uint64) error {
	if n > created {
		if err := w.dir.root.Remove(nameOf(n - created)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := w.dir.writeSynced(nameOf(n), w.tag.data(n, fileSize)); err != nil {
		return err
	}
	return w.dir.file.Sync()
}

func (w creator) Close() error { return w.dir.Close() }

// createReader finds files again.
type createReader struct {
	dir  string
	tag  tag
	last uint64
}

func readCreate(dir string, t tag) (reader, error) {
	r := &createReader{dir: dir, tag: t}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if n, err := strconv.ParseUint(e.Name(), 10, 64); err == nil && r.look(n) == there {
			r.last = max(r.last, n)
		}
	}
	return r, err
}

func (r *createReader) newest() uint64 { return r.last }

func (r *createReader) look(n uint64) fate {
	data, err := os.ReadFile(filepath.Join(r.dir, nameOf(n)))
	if errors.Is(err, fs.ErrNotExist) {
		return gone
	}
	if got, whole := r.tag.number(data); err == nil && whole && got == n && len(data) == fileSize {
		return there
	}
	return damaged
}

func (r *createReader) Close() error { return nil }

// directory is an open directory that is synced.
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

// writeSynced writes a new file, or an old one anew, and syncs it. Its name is not durable yet.
func (d directory) writeSynced(name string, data []byte) error {
	f, err := d.root.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func (d directory) Close() error { return errors.Join(d.root.Close(), d.file.Close()) }
