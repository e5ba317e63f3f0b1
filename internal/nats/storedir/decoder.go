package storedir

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"io"

	"github.com/minio/highwayhash"
)

const checksumSize = highwayhash.Size64

// newHash returns nats-server's checksum function, keyed with the name of a stream, group or block.
func newHash(name string) hash.Hash {
	key := sha256.Sum256([]byte(name))
	h, _ := highwayhash.New64(key[:]) // fails only if the key does not have 32 bytes
	return h
}

// decodeChecksummed passes all but the trailing checksum of a file to decode, and then verifies
// the checksum. decode need not consume its input.
func decodeChecksummed(in io.Reader, size int64, key string, decode func(*decoder)) error {
	h := newHash(key)
	d := newDecoder(io.TeeReader(io.LimitReader(in, size-checksumSize), h), size-checksumSize)
	if decode(d); d.err != nil && !isDamage(d.err) {
		return d.err
	}
	if _, err := io.Copy(io.Discard, d.in); err != nil {
		return err
	}
	var want [checksumSize]byte
	if _, err := io.ReadFull(in, want[:]); err != nil {
		return eofAsTruncated(err)
	}
	if !bytes.Equal(h.Sum(nil), want[:]) {
		return errChecksum
	}
	return nil
}

// eofAsTruncated converts EOF to errTruncated, and returns other errors unchanged.
func eofAsTruncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errTruncated
	}
	return err
}

// decoder reads binary fields in constant memory. After the first error all methods return zero.
type decoder struct {
	in        *bufio.Reader
	remaining int64 // bytes
	err       error
}

func newDecoder(in io.Reader, size int64) *decoder {
	return &decoder{in: bufio.NewReaderSize(in, int(min(size, 64<<10))), remaining: size}
}

// fail records err, which may be nil, unless there is an earlier error.
func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = eofAsTruncated(err)
	}
}

func (d *decoder) read(p []byte) {
	if d.err == nil {
		n, err := io.ReadFull(d.in, p)
		d.remaining -= int64(n)
		d.fail(err)
	}
}

func (d *decoder) skip(n uint64) {
	if n > uint64(d.remaining) {
		d.fail(errMalformed)
	} else if d.err == nil {
		skipped, err := d.in.Discard(int(n))
		d.remaining -= int64(skipped)
		d.fail(err)
	}
}

func (d *decoder) byte() byte {
	var b [1]byte
	d.read(b[:])
	return b[0]
}

func (d *decoder) uvarint() uint64 {
	if d.err != nil {
		return 0
	}
	buf, err := d.in.Peek(int(min(binary.MaxVarintLen64, d.remaining)))
	d.fail(err)
	v, n := binary.Uvarint(buf)
	if n <= 0 {
		d.fail(errMalformed)
		return 0
	}
	d.skip(uint64(n))
	return v
}

func (d *decoder) varint() int64 {
	v := d.uvarint()
	return int64(v>>1) ^ -int64(v&1) // zigzag encoding
}

func (d *decoder) skipVarints(n uint64) {
	for ; n > 0 && d.err == nil; n-- {
		d.uvarint()
	}
}

// count reads a number of elements, each of which takes at least one byte.
func (d *decoder) count() uint64 {
	n := d.uvarint()
	if n > uint64(d.remaining) {
		d.fail(errMalformed)
		return 0
	}
	return n
}
