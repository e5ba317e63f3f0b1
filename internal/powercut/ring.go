package powercut

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
)

// The number of records per file for the kinds append and overwrite.
const (
	appended    = 8192
	overwritten = 1024
)

func appendRing(t tag) ring    { return ring{t, 1 << 10, appended, []string{"0.log", "1.log"}} }
func overwriteRing(t tag) ring { return ring{t, 4 << 10, overwritten, []string{"blocks"}} }

// ring is a row of records in files, of which each operation writes the next, and the first again
// after the last.
type ring struct {
	tag    tag
	record int64    // bytes
	each   uint64   // records in a file
	names  []string // of the files
}

// place is where an operation's record lies: the file's number, and the offset in it.
func (r ring) place(n uint64) (file int, offset int64) {
	slot := (n - 1) % (r.each * uint64(len(r.names)))
	return int(slot / r.each), int64(slot%r.each) * r.record
}

type ringFiles struct {
	ring
	files []*os.File
}

func (r ringFiles) Close() error {
	var errs []error
	for _, f := range r.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// ringWriter writes one record per operation and calls fdatasync.
type ringWriter struct {
	ringFiles
	truncate bool // empty a file before writing its first record
}

// openAppend returns a writer that extends files, as nats-server does with its message blocks.
func openAppend(dir string, t tag) (writer, error) {
	files, err := appendRing(t).openFiles(dir, os.O_WRONLY|os.O_CREATE)
	return ringWriter{files, true}, err
}

// openOverwrite returns a writer that overwrites allocated blocks. That bypasses the file system's
// journal, so durability depends on the device alone.
func openOverwrite(dir string, t tag) (writer, error) {
	r := overwriteRing(t)
	if err := os.WriteFile(filepath.Join(dir, r.names[0]), make([]byte, r.record*overwritten), 0o600); err != nil {
		return nil, err
	}
	files, err := r.openFiles(dir, os.O_WRONLY)
	return ringWriter{files, false}, err
}

func (w ringWriter) write(n uint64) error {
	file, offset := w.place(n)
	f := w.files[file]
	if w.truncate && offset == 0 {
		if err := f.Truncate(0); err != nil {
			return err
		}
	}
	if _, err := f.WriteAt(w.tag.data(n, int(w.record)), offset); err != nil {
		return err
	}
	return volume.SyncData(f)
}

type ringReader struct {
	ringFiles
	last uint64
}

func readAppend(dir string, t tag) (reader, error)    { return appendRing(t).open(dir) }
func readOverwrite(dir string, t tag) (reader, error) { return overwriteRing(t).open(dir) }

// openFiles opens the files of the ring with the given flags.
func (r ring) openFiles(dir string, flag int) (ringFiles, error) {
	opened := ringFiles{ring: r}
	for _, name := range r.names {
		f, err := os.OpenFile(filepath.Join(dir, name), flag, 0o600)
		if err != nil {
			return ringFiles{}, errors.Join(err, opened.Close())
		}
		opened.files = append(opened.files, f)
	}
	return opened, nil
}

func (r ring) open(dir string) (reader, error) {
	files, err := r.openFiles(dir, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	found := &ringReader{ringFiles: files}
	buffer := make([]byte, r.record)
	for slot := range r.each * uint64(len(r.names)) {
		if n, whole, _ := found.at(slot+1, buffer); whole {
			found.last = max(found.last, n)
		}
	}
	return found, nil
}

// at reads the record at the place of an operation, whichever wrote it last. Behind the end of the
// file there are zeros.
func (r *ringReader) at(n uint64, buffer []byte) (got uint64, whole bool, err error) {
	file, offset := r.place(n)
	read, err := r.files[file].ReadAt(buffer, offset)
	clear(buffer[read:])
	if errors.Is(err, io.EOF) {
		err = nil
	}
	got, whole = r.tag.number(buffer)
	return got, whole && err == nil, err
}

func (r *ringReader) newest() uint64 { return r.last }

func (r *ringReader) look(n uint64) fate {
	buffer := make([]byte, r.record)
	switch got, whole, err := r.at(n, buffer); {
	case whole && got == n:
		return there
	case whole, err == nil && bytes.Count(buffer, []byte{0}) == len(buffer):
		return gone
	}
	return damaged
}
