package storedir

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash"
	"hash/maphash"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
)

// The layout of a record (msgFromBufEx in filestore.go).
const (
	recordHeaderSize = 22 // length, sequence, timestamp, subject length
	minRecordSize    = recordHeaderSize + checksumSize
	maxRecordSize    = 32 << 20
	hasHeadersFlag   = 1 << 31 // in the length
	tombstoneFlag    = 1 << 62 // in the sequence
	erasedFlag       = 1 << 63
	sequenceFlags    = tombstoneFlag | erasedFlag
)

const (
	// compressedMagic starts a compressed block. It is followed by the original size, an S2 stream
	// and the uncompressed checksum of the last record.
	compressedMagic = "cmp\x01"
	// ambiguousLength is the record length whose encoding starts like compressedMagic.
	ambiguousLength = 'c' | 'm'<<8 | 'p'<<16
	// maxDecompressedSize guards against decompression bombs. A real block has 8 MiB plus one message.
	maxDecompressedSize = 256 << 20
)

// record is the metadata of a message or tombstone.
type record struct {
	seq         uint64 // including sequenceFlags
	timestamp   int64  // Unix nanoseconds
	subjectHash uint64
	length      int64
}

// scanBlock verifies the records of a block of the given size, and passes each valid one to yield
// until that returns false. On an invalid record it returns a damage error and the record's offset
// in the decompressed block.
func scanBlock(in io.Reader, size int64, key string, yield func(record) bool) (offset int64, err error) {
	body, err := decompress(bufio.NewReaderSize(in, blockReadSize), size)
	if err != nil {
		return 0, err
	}
	records := recordReader{in: body, hash: newHash(key)}
	for offset <= max(size, maxDecompressedSize) {
		if _, err := body.Peek(1); errors.Is(err, io.EOF) {
			return offset, nil
		} else if err != nil {
			return offset, classifyReadError(err)
		}
		rec, err := records.next()
		if err != nil || !yield(rec) {
			return offset, classifyReadError(err)
		}
		offset += rec.length
	}
	return offset, errTooLarge
}

// classifyReadError converts S2 errors and EOF to damage, and returns other errors unchanged.
func classifyReadError(err error) error {
	corrupt := errors.Is(err, s2.ErrCorrupt) || errors.Is(err, s2.ErrCRC)
	undecodable := errors.Is(err, s2.ErrUnsupported) || errors.Is(err, s2.ErrTooLarge)
	if corrupt || undecodable {
		return damageError("corrupt compressed data")
	}
	return eofAsTruncated(err)
}

// decompress returns a reader for the records of a block, whether or not it is compressed.
func decompress(in *bufio.Reader, size int64) (*bufio.Reader, error) {
	header, err := in.Peek(len(compressedMagic) + binary.MaxVarintLen64)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !bytes.HasPrefix(header, []byte(compressedMagic)) {
		return in, nil
	}
	_, n := binary.Uvarint(header[len(compressedMagic):])
	compressedSize := size - int64(len(compressedMagic)+n+checksumSize)
	if n <= 0 || compressedSize < 0 {
		return nil, damageError("invalid compression header")
	}
	_, _ = in.Discard(len(compressedMagic) + n) // already buffered
	return bufio.NewReaderSize(io.MultiReader(s2.NewReader(io.LimitReader(in, compressedSize)), in), 64<<10), nil
}

// subjectSeed seeds record.subjectHash.
var subjectSeed = maphash.MakeSeed()

// recordReader verifies records without holding their payloads in memory.
type recordReader struct {
	in      *bufio.Reader
	hash    hash.Hash
	subject []byte
}

// next reads one record and verifies its lengths and checksum.
func (r *recordReader) next() (record, error) {
	var header [recordHeaderSize]byte
	if _, err := io.ReadFull(r.in, header[:]); err != nil {
		return record{}, err
	}
	le := binary.LittleEndian
	length, subjectSize := le.Uint32(header[:]), int(le.Uint16(header[20:]))
	rec := record{seq: le.Uint64(header[4:]), timestamp: int64(le.Uint64(header[12:])), length: int64(length &^ hasHeadersFlag)}
	var headersSizeField []byte // not covered by the checksum
	if length&hasHeadersFlag != 0 {
		headersSizeField = make([]byte, 4)
	}
	bodySize := rec.length - minRecordSize - int64(subjectSize+len(headersSizeField))
	if bodySize < 0 || rec.length > maxRecordSize {
		return record{}, damageError("invalid record length")
	}
	r.subject = slices.Grow(r.subject[:0], subjectSize)[:subjectSize]
	for _, field := range [][]byte{r.subject, headersSizeField} {
		if _, err := io.ReadFull(r.in, field); err != nil {
			return record{}, err
		}
	}
	if headersSizeField != nil && int64(le.Uint32(headersSizeField)) > bodySize {
		return record{}, damageError("invalid header length")
	}
	r.hash.Reset()
	r.hash.Write(header[4:20])
	r.hash.Write(r.subject)
	if _, err := io.CopyN(r.hash, r.in, bodySize); err != nil {
		return record{}, err
	}
	var want [checksumSize]byte
	if _, err := io.ReadFull(r.in, want[:]); err != nil {
		return record{}, err
	}
	if !bytes.Equal(r.hash.Sum(nil), want[:]) {
		return record{}, errChecksum
	}
	rec.subjectHash = maphash.Bytes(subjectSeed, r.subject)
	return rec, nil
}
