package storedir

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/maphash"
	"io"
	"io/fs"
	"math"
	"slices"

	"github.com/klauspost/compress/s2"
)

// Deep is what reading the blocks themselves showed.
type Deep struct {
	Blocks  int64 `json:"blocks"`
	Bytes   int64 `json:"bytes"`
	Records int64 `json:"records"`
	// Encrypted blocks cannot be checked without the key.
	Encrypted int64 `json:"encrypted_blocks"`
	// Stopped is nil unless the reading stopped early; Left and LeftBytes are the blocks
	// that were not read then.
	Stopped   *Stopped `json:"stopped,omitempty"`
	Left      int64    `json:"left_blocks,omitempty"`
	LeftBytes int64    `json:"left_bytes,omitempty"`
	// Damaged is how many blocks have a record that is wrong, Damages the first of them.
	Damaged int64    `json:"damaged_blocks"`
	Damages []Damage `json:"damages,omitempty"`
}

// Damage is the first record of a block that is wrong.
type Damage struct {
	Path string `json:"path"`
	// Offset is where the record begins, in a compressed block after decompression.
	Offset int64 `json:"offset"`
	// After is the sequence of the last good record before it, 0 when it is the first.
	After uint64 `json:"after_seq"`
	Why   string `json:"why"`
	// Last says that it is in the last block of its log, and no state file vouches for it: a write that is
	// under way, or that a kill cut short, looks the same.
	Last bool `json:"last_block"`
}

// The layout of a record (msgFromBufEx in filestore.go).
const (
	recordHead    = 22
	recordHeaders = 1 << 31
	minRecord     = recordHead + hashLength
	tombstone     = 1 << 62
	notSequence   = 3 << 62 // erased or skipped, tombstone
)

// record is what is kept of one.
type record struct {
	seq     uint64 // with its two marks
	written int64  // ns since 1970
	subject uint64 // its hash
	length  int64
	payload int64 // of that, with the headers
}

// readBlocks reads a log's blocks, the last one first, and counts what a start would load.
// It returns nil when not all could be read.
func (w *walk) readBlocks(d folder, l *Log, blocks []block, of store) *counter {
	slices.SortFunc(blocks, func(a, b block) int { return cmp.Compare(b.index, a.index) })
	count := newCounter(of.config, w.store.ReadAt)
	whole := true
	for _, b := range blocks {
		if w.store.Deep.Stopped != nil {
			whole = false
			w.store.Deep.leave(b)
			continue
		}
		found, in, ok := w.check(d, b, of.name)
		if found != nil {
			w.damaged(*found, b.index == l.LastBlock && !(l.Current() && found.Offset < b.size))
		}
		if in.first == likeCompressed {
			l.LikeCompressed++
		}
		if whole = whole && ok; whole {
			count.block(in)
		}
	}
	if !whole || w.ctx.Err() != nil {
		return nil
	}
	return count
}

// compressed is how such a block begins.
const compressed = "cmp\x01"

// mostUnpacked bounds such a block, of which a server fills 8 MiB and a message: a few KB may unpack to terabytes.
const mostUnpacked = 256 << 20

// likeCompressed is the length of a record whose first bytes are those of a compressed block, "cmp" and 0.
const likeCompressed = 'c' | 'm'<<8 | 'p'<<16

func (d *Deep) leave(b block) {
	d.Left++
	d.LeftBytes += b.size
}

// check reads a block and returns its records, up to the first that is wrong. A block
// that is replaced or written to while it is read is read once more. ok says that it was
// read, or is gone.
func (w *walk) check(d folder, b block, name string) (found *Damage, in contents, ok bool) {
	deep := w.store.Deep
	file := blockName(b.index)
	var records int64
	for range 2 {
		before := found
		if before != nil {
			if was, err := d.root.Lstat(file); err == nil { // wait for the rest of a write
				w.lasts(was, func() bool { now, err := d.root.Lstat(file); return err == nil && now.Size() == was.Size() })
			}
		}
		in, records = contents{}, 0
		err := w.tryRead(d, file, func(r opened, size int64) (err error) {
			notAhead(r.File)
			found, err = checkBlock(paced{w, r.File, d.below(file)}, size, fmt.Sprintf("%s-%d", name, b.index), func(r record) bool {
				if records++; records == 1 {
					in.first = r.length
				}
				if !in.tooMany() {
					in.add(r)
				}
				return true
			})
			return err
		})
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, contents{}, true
		case errors.Is(err, errSlow):
			deep.leave(b)
			return nil, contents{}, false
		case w.ctx.Err() != nil:
			return nil, contents{}, false
		case err != nil:
			w.unread(d.below(file), err)
			return nil, contents{}, false
		}
		if found == nil || before != nil && before.Why == errCut.Error() && found.Why == before.Why && found.Offset > before.Offset { // writes under way
			found = nil
			deep.Records += records
			break
		}
	}
	deep.Blocks++
	deep.Bytes += b.size
	if found != nil {
		found.Path = d.below(file)
	}
	return found, in, !in.tooMany()
}

// damaged notes a damage.
func (w *walk) damaged(at Damage, last bool) {
	at.Last = last
	w.store.Deep.Damaged++
	if len(w.store.Deep.Damages) < mostItems {
		w.store.Deep.Damages = append(w.store.Deep.Damages, at)
	}
}

// checkBlock walks the records of a block of size bytes whose hash is keyed with key, and
// hands each that is right to take, until that wants no more. The error is of reading; a record
// that is wrong is a Damage.
func checkBlock(in io.Reader, size int64, key string, take func(record) (more bool)) (found *Damage, err error) {
	whole := bufio.NewReaderSize(in, readSize)
	body, err := unpacked(whole, size)
	switch {
	case errors.Is(err, errRecord):
		return &Damage{Why: err.Error()}, nil
	case err != nil:
		return nil, err
	}
	hash, err := newHash(key)
	if err != nil {
		return nil, err
	}
	r := recordReader{in: body, hash: hash}
	for {
		got, err := r.next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, nil
		case errors.Is(err, errRecord):
			return &Damage{Offset: r.offset, After: r.last, Why: err.Error()}, nil
		case err != nil:
			return nil, err
		}
		if !take(got) {
			return nil, nil
		}
		if r.offset += got.length; r.offset > max(size, mostUnpacked) {
			return nil, errTooLarge
		}
		if got.seq&notSequence == 0 {
			r.last = got.seq
		}
	}
}

// unpacked undoes the S2 compression of a block that has it: "cmp", 1, a size, an S2
// stream, and the last record's checksum as it is.
func unpacked(in *bufio.Reader, size int64) (*bufio.Reader, error) {
	head, err := in.Peek(4 + binary.MaxVarintLen64)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err // which the next read would not give again
	}
	if !bytes.HasPrefix(head, []byte(compressed)) {
		return in, nil
	}
	_, n := binary.Uvarint(head[4:])
	if n <= 0 || int64(4+n+hashLength) > size {
		return nil, fmt.Errorf("%w: the head of a compressed block", errRecord)
	}
	_, _ = in.Discard(4 + n) // it was there a moment ago
	packed := io.LimitReader(in, size-int64(4+n+hashLength))
	return bufio.NewReaderSize(io.MultiReader(s2.NewReader(packed), in), 64<<10), nil
}

var (
	errRecord = errors.New("no record")
	errCut    = fmt.Errorf("%w: it is cut short", errRecord)
)

type recordReader struct {
	in      *bufio.Reader
	hash    hash.Hash
	offset  int64
	last    uint64
	subject []byte
}

// subjectSeed makes the hashes of subjects those of this process.
var subjectSeed = maphash.MakeSeed()

// next reads a record without holding it, however large it is. io.EOF ends a block.
func (r *recordReader) next() (got record, err error) {
	var head [recordHead]byte
	if _, err := io.ReadFull(r.in, head[:]); err != nil {
		return record{}, short(err, true)
	}
	raw := binary.LittleEndian.Uint32(head[:])
	got = record{
		seq: binary.LittleEndian.Uint64(head[4:]), written: int64(binary.LittleEndian.Uint64(head[12:])),
		length: int64(raw &^ recordHeaders),
	}
	r.subject = slices.Grow(r.subject[:0], math.MaxUint16)[:binary.LittleEndian.Uint16(head[20:])]
	rest := got.length - recordHead - hashLength - int64(len(r.subject))
	headers := raw&recordHeaders != 0
	if headers {
		rest -= 4
	}
	if got.length < minRecord || got.length > maxRecord || rest < 0 {
		return record{}, fmt.Errorf("%w: a length of %d", errRecord, got.length)
	}
	got.payload = rest
	r.hash.Reset()
	_, _ = r.hash.Write(head[4:20]) // a hash takes all
	if _, err := io.ReadFull(r.in, r.subject); err != nil {
		return record{}, short(err, false)
	}
	_, _ = r.hash.Write(r.subject)
	if headers {
		var size [4]byte // not in the hash
		if _, err := io.ReadFull(r.in, size[:]); err != nil {
			return record{}, short(err, false)
		}
		if n := int64(binary.LittleEndian.Uint32(size[:])); n > rest {
			return record{}, fmt.Errorf("%w: headers of %d bytes", errRecord, n)
		}
	}
	if _, err := io.CopyN(r.hash, r.in, rest); err != nil {
		return record{}, short(err, false)
	}
	var want [hashLength]byte
	if _, err := io.ReadFull(r.in, want[:]); err != nil {
		return record{}, short(err, false)
	}
	if !bytes.Equal(r.hash.Sum(nil), want[:]) {
		return record{}, fmt.Errorf("%w: checksum does not match", errRecord)
	}
	got.subject = maphash.Bytes(subjectSeed, r.subject)
	return got, nil
}

// short tells the end of a block, which may be between records alone, from other errors.
func short(err error, between bool) error {
	switch {
	case errors.Is(err, io.EOF) && between:
		return io.EOF
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errCut
	case errors.Is(err, s2.ErrCorrupt), errors.Is(err, s2.ErrCRC), errors.Is(err, s2.ErrUnsupported), errors.Is(err, s2.ErrTooLarge):
		return fmt.Errorf("%w: the compression is damaged", errRecord)
	}
	return err
}
