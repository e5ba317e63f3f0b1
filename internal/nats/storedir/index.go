package storedir

import (
	"bufio"
	"encoding/binary"
	"io"
	"io/fs"
	"time"
)

// Index is a file beside a stream's state file that finds messages by something other
// than their sequence. It lies in clear also in an encrypted store.
type Index struct {
	Bytes   int64     `json:"bytes"`
	Written time.Time `json:"written"`
	// Count is how many messages, or sources, it knows.
	Count uint64 `json:"count"`
	// Next is when the first of them is due, which may be long ago; zero without any, and
	// of sources.
	Next time.Time `json:"next,omitzero"`
	// Last is the stream's last sequence when it was written: a start looks through the
	// messages after it.
	Last uint64 `json:"last_seq"`
}

// indexKind is what an index's entries are.
type indexKind int

const (
	expiries  indexKind = iota // thw.db: expiry, sequence (thw.go)
	schedules                  // sched.db: subject, due, sequence (scheduler.go)
	sources                    // sources.db: name, sequence, identity (decodeSourcesState in filestore.go)
)

const indexHead = 17 // version, number of entries, last sequence + 1

// index reads one; it is nil where that cannot be done.
func (w *walk) index(d folder, name string, kind indexKind, written time.Time) (x *Index) {
	_ = w.read(d, name, func(in opened, size int64) (err error) {
		if x, err = readIndex(in, size, kind); x != nil {
			x.Written = written
		}
		return err
	})
	return x
}

// readIndex reads an index of size bytes in one pass. It is nil with an error.
func readIndex(in io.Reader, size int64, kind indexKind) (*Index, error) {
	if size < indexHead {
		return nil, errShort
	}
	f := &fields{in: bufio.NewReader(io.LimitReader(in, size)), left: size}
	var head [indexHead]byte
	if f.read(head[:]); f.err != nil {
		return nil, f.err
	}
	if head[0] != 1 {
		return nil, errNewer
	}
	x := &Index{Bytes: size, Count: binary.LittleEndian.Uint64(head[1:])}
	if next := binary.LittleEndian.Uint64(head[9:]); next > 0 {
		x.Last = next - 1
	}
	for i := uint64(0); i < x.Count; i++ {
		due := f.indexEntry(kind)
		if f.err != nil {
			return nil, f.err
		}
		if kind != sources && (i == 0 || due < x.Next.UnixNano()) {
			x.Next = time.Unix(0, due)
		}
	}
	return x, nil
}

// indexEntry reads one and returns when it is due.
func (f *fields) indexEntry(kind indexKind) (due int64) {
	switch kind {
	case expiries:
		due = f.varint()
	case schedules:
		var length [2]byte
		f.read(length[:])
		f.skip(uint64(binary.LittleEndian.Uint16(length[:])))
		due = f.varint()
	case sources:
		f.skip(f.uvarint())
	}
	f.uvarint() // sequence
	if kind == sources {
		f.skip(f.uvarint())
	}
	return due
}

// indexes reads those of a directory.
func (w *walk) indexes(d folder, l *Log, entry string, info fs.FileInfo) {
	l.SideBytes += info.Size()
	switch entry {
	case "thw.db":
		l.Expiries = w.index(d, entry, expiries, info.ModTime())
	case "sched.db":
		l.Schedules = w.index(d, entry, schedules, info.ModTime())
	case "sources.db":
		l.Sources = w.index(d, entry, sources, info.ModTime())
	}
}
