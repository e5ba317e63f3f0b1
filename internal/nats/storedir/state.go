package storedir

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/minio/highwayhash"
)

// State is what a state file (index.db) says. Of an encrypted one only Bytes, Written
// and Intact are known.
type State struct {
	Bytes   int64     `json:"bytes"`
	Written time.Time `json:"written"`
	// Intact says that its checksum is right, and nothing in it is found wrong.
	Intact  bool `json:"intact"`
	Version int  `json:"version,omitempty"`
	// Outdated says why a start would not use it, and read every block; empty when it would.
	Outdated string `json:"outdated,omitempty"`
	// Lost is how many blocks that it knows are gone or cut short, and with them what stood there.
	Lost int64 `json:"lost_blocks,omitempty"`
	// Absent are such blocks that the server may have removed itself.
	Absent int64 `json:"absent_blocks,omitempty"`
	// Guessed says that Outdated rests on times of files alone, as with an encrypted log.
	Guessed bool `json:"guessed,omitempty"`
	// Known says that the fields below are.
	Known     bool      `json:"known"`
	Msgs      uint64    `json:"messages"`
	MsgBytes  uint64    `json:"message_bytes"`
	First     uint64    `json:"first_seq"`
	Last      uint64    `json:"last_seq"`
	FirstTime time.Time `json:"first_time,omitzero"`
	LastTime  time.Time `json:"last_time,omitzero"`
	Subjects  uint64    `json:"subjects"`
	// Deleted is the number of interior deletes.
	Deleted uint64 `json:"deleted"`
	Blocks  uint64 `json:"blocks"`

	lastBlock uint64  // the last block when it was written
	last      held    // what it held
	checksum  [8]byte // of that block's last record
}

// Errors of a state file. errNewer is a format of a later nats-server.
var (
	errDamaged = errors.New("damaged")
	errHash    = errors.New("checksum does not match")
	errNewer   = errors.New("of a newer format than nats-server 2.15 writes")
	errShort   = errors.New("too short")
	errMissing = errors.New("missing")
)

const (
	stateMagic      = 11
	stateMaxVersion = 4
	stateMinLength  = 32
	hashLength      = highwayhash.Size64
	maxVarint       = binary.MaxVarintLen64
)

// newHash is the hash that nats-server keys with a name: of a store, a block, a group.
func newHash(name string) (*highwayhash.Digest64, error) {
	key := sha256.Sum256([]byte(name))
	return highwayhash.NewDigest64(key[:])
}

// checked hands read all of a file of size bytes but its end, which is the hash of the rest, keyed with name.
func checked(in io.Reader, size int64, name string, read func(*fields)) error {
	hash, err := newHash(name)
	if err != nil {
		return err
	}
	body := bufio.NewReaderSize(io.TeeReader(io.LimitReader(in, size-hashLength), hash), int(min(size, 64<<10)))
	read(&fields{in: body, left: size - hashLength})
	if _, err := io.Copy(io.Discard, body); err != nil {
		return err
	}
	var want [hashLength]byte
	if _, err := io.ReadFull(in, want[:]); err != nil {
		return errShort
	}
	if !bytes.Equal(hash.Sum(nil), want[:]) {
		return errHash
	}
	return nil
}

// held is what a state file says of a block.
type held struct {
	index, msgs, bytes uint64 // of the messages that are not deleted
	first              time.Time
}

// readState reads a state file of size bytes in one pass and bounded memory: a file with
// a million subjects is as large as all of them. name is the store's: the stream's or the
// Raft group's. lost says of each block whether it is. The error says what is wrong with the
// file; s is what is known of it all the same.
func readState(in io.Reader, size int64, name string, encrypted bool, lost func(held) bool) (s State, err error) {
	s.Bytes = size
	if size < stateMinLength {
		return s, errShort
	}
	var malformed error
	err = checked(in, size, name, func(f *fields) {
		if !encrypted {
			malformed = s.parse(f, lost)
		}
	})
	if err != nil {
		return State{Bytes: size}, err
	}
	if malformed != nil {
		return State{Bytes: size, Intact: errors.Is(malformed, errNewer), Version: s.Version}, malformed
	}
	s.Intact, s.Known = true, !encrypted
	return s, nil
}

// mostSealed bounds a state file that is decrypted, which takes all of it in memory.
const mostSealed = 256 << 20

// decrypt completes the state of an encrypted file. One that is too large stays as it is.
func (s *State) decrypt(in io.ReaderAt, open func([]byte) ([]byte, error), lost func(held) bool) error {
	if s.Bytes > mostSealed {
		return nil
	}
	sealed := make([]byte, s.Bytes-hashLength)
	if _, err := in.ReadAt(sealed, 0); err != nil {
		return err
	}
	plain, err := open(sealed)
	if err == nil {
		err = s.parse(&fields{in: bufio.NewReader(bytes.NewReader(plain)), left: int64(len(plain))}, lost)
	}
	s.Known = err == nil
	return err
}

// parse reads what lies before the hash (recoverFullState in filestore.go).
func (s *State) parse(in *fields, lost func(held) bool) error {
	magic, version := in.byte(), in.byte()
	if in.err != nil || magic != stateMagic || version == 0 {
		return errDamaged
	}
	if s.Version = int(version); version > stateMaxVersion {
		return errNewer
	}
	s.Msgs, s.MsgBytes, s.First = in.uvarint(), in.uvarint(), in.uvarint()
	s.FirstTime = moment(in.varint())
	s.Last, s.LastTime = in.uvarint(), moment(in.varint())
	s.Subjects = in.count()
	for range s.Subjects {
		in.subject(version)
		if in.err != nil {
			return in.err
		}
	}
	s.Blocks = in.count()
	for range s.Blocks {
		b := in.block(version, s.FirstTime)
		if in.err != nil {
			return in.err
		}
		if s.last = b; lost(b) {
			s.Lost++
		}
	}
	s.lastBlock = in.uvarint()
	in.read(s.checksum[:])
	if s.Last > s.First && s.Last-s.First+1 >= s.Msgs {
		s.Deleted = s.Last - s.First + 1 - s.Msgs
	}
	return in.err
}

func moment(ns int64) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns).UTC()
}

// fields reads the numbers of a state file. After an error it reads zeros.
type fields struct {
	in   *bufio.Reader
	left int64 // bytes
	err  error
}

func (f *fields) read(to []byte) {
	if f.err != nil {
		return
	}
	n, err := io.ReadFull(f.in, to)
	f.left -= int64(n)
	if err != nil {
		f.err = errDamaged
	}
}

func (f *fields) skip(n uint64) {
	if f.err != nil {
		return
	}
	if n > uint64(f.left) {
		f.err = errDamaged
		return
	}
	done, err := io.CopyN(io.Discard, f.in, int64(n))
	f.left -= done
	if err != nil {
		f.err = errDamaged
	}
}

func (f *fields) byte() byte {
	var b [1]byte
	f.read(b[:])
	return b[0]
}

func (f *fields) uvarint() uint64 {
	if f.err != nil {
		return 0
	}
	ahead, _ := f.in.Peek(int(min(maxVarint, f.left)))
	v, n := binary.Uvarint(ahead)
	if n <= 0 {
		f.err = errDamaged
		return 0
	}
	f.skip(uint64(n))
	return v
}

// varint has its sign in the lowest bit.
func (f *fields) varint() int64 {
	v := f.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// count is a number of things that take at least a byte each.
func (f *fields) count() uint64 {
	n := f.uvarint()
	if f.err == nil && n > uint64(f.left) {
		f.err = errDamaged
		return 0
	}
	return n
}

// subject skips one subject with its totals.
func (f *fields) subject(version byte) {
	length := f.uvarint()
	if length == 0 {
		return
	}
	f.skip(length)
	total := f.uvarint()
	f.uvarint() // its first block
	if total > 1 || version >= 4 {
		f.uvarint() // its last block
	}
}

// block reads one block, whose times count from base, and skips its delete set.
func (f *fields) block(version byte, base time.Time) held {
	b := held{index: f.uvarint(), bytes: f.uvarint()}
	first := f.uvarint()
	b.first = base.Add(time.Duration(f.varint()))
	last := f.uvarint()
	f.varint() // its time
	deleted := f.uvarint()
	b.msgs = max(last+1, first+deleted) - first - deleted
	if version >= 2 {
		f.uvarint() // messages with a TTL
	}
	if version >= 3 {
		f.uvarint() // schedules
	}
	if deleted > 0 {
		f.deleteSet()
	}
	return b
}

// deleteSet skips the sequences deleted in a block (avl.Decode).
func (f *fields) deleteSet() {
	var head [10]byte
	f.read(head[:])
	var words uint64
	switch {
	case f.err != nil:
		return
	case head[0] == 22 && head[1] == 1:
		words = 64
	case head[0] == 22 && head[1] == 2:
		words = 32
	default:
		f.err = fmt.Errorf("%w: no delete set", errDamaged)
		return
	}
	nodes := uint64(binary.LittleEndian.Uint32(head[2:]))
	f.skip(nodes * ((words+1)*8 + 2))
}
