package powercut

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
)

// The number of records per file for the "append" and "overwrite" operations.
const (
	appendRecords    = 8192
	overwriteRecords = 1024
)

// appendRing returns the file layout of the "append" operation.
func appendRing(t tag) ring { return ring{t, 1 << 10, appendRecords, []string{"0.log", "1.log"}} }

// overwriteRing returns the file layout of the "overwrite" operation.
func overwriteRing(t tag) ring { return ring{t, 4 << 10, overwriteRecords, []string{"blocks"}} }

// ring is a circular sequence of fixed-size records across one or more files.
type ring struct {
	tag            tag
	recordSize     int64 // bytes
	recordsPerFile uint64
	names          []string // of the files
}

// locate returns the file index and offset of operation n's record.
func (r ring) locate(n uint64) (file int, offset int64) {
	slot := (n - 1) % (r.recordsPerFile * uint64(len(r.names)))
	return int(slot / r.recordsPerFile), int64(slot%r.recordsPerFile) * r.recordSize
}

// ringFiles is a ring with its files open.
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
	if err := os.WriteFile(filepath.Join(dir, r.names[0]), make([]byte, r.recordSize*overwriteRecords), 0o600); err != nil {
		return nil, err
	}
	files, err := r.openFiles(dir, os.O_WRONLY)
	return ringWriter{files, false}, err
}

func (w ringWriter) write(n uint64) error {
	file, offset := w.locate(n)
	f := w.files[file]
	if w.truncate && offset == 0 {
		if err := f.Truncate(0); err != nil {
			return err
		}
	}
	if _, err := f.WriteAt(w.tag.data(n, int(w.recordSize)), offset); err != nil {
		return err
	}
	return volume.SyncData(f)
}

// ringReader verifies the records that a ringWriter wrote.
type ringReader struct {
	ringFiles
	last uint64
}

func readAppend(dir string, t tag) (reader, error)    { return appendRing(t).openReader(dir) }
func readOverwrite(dir string, t tag) (reader, error) { return overwriteRing(t).openReader(dir) }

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

// openReader opens the ring in dir and scans it for the newest intact record.
func (r ring) openReader(dir string) (reader, error) {
	files, err := r.openFiles(dir, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	rr := &ringReader{ringFiles: files}
	buffer := make([]byte, r.recordSize)
	for slot := range r.recordsPerFile * uint64(len(r.names)) {
		if n, ok, _ := rr.readRecord(slot+1, buffer); ok {
			rr.last = max(rr.last, n)
		}
	}
	return rr, nil
}

// readRecord reads the record at the position of operation n and returns the operation that last wrote
// it. Bytes past the end of the file read as zero.
func (r *ringReader) readRecord(n uint64, buffer []byte) (got uint64, ok bool, err error) {
	file, offset := r.locate(n)
	read, err := r.files[file].ReadAt(buffer, offset)
	clear(buffer[read:])
	if errors.Is(err, io.EOF) {
		err = nil
	}
	got, ok = r.tag.parse(buffer)
	return got, ok && err == nil, err
}

func (r *ringReader) newest() uint64 { return r.last }

func (r *ringReader) check(n uint64) opState {
	buffer := make([]byte, r.recordSize)
	switch got, ok, err := r.readRecord(n, buffer); {
	case ok && got == n:
		return opIntact
	case ok, err == nil && bytes.Count(buffer, []byte{0}) == len(buffer):
		return opMissing
	}
	return opCorrupt
}
