// Package powercut finds out whether a volume still has, after a power cut, what it had
// acknowledged before.
//
// Write does durable operations of several kinds and tells each one after it was acknowledged.
// Somebody on another machine keeps what was told: the log (see Line). After the cut Verify
// looks for all of it on the volume. What the log has is the least that must be there; more may
// be, since its end was on the way when the power went.
//
// A kind of operation is a file of this package: how it is done, and how it is found again. Two of
// them are controls, which are written and never flushed. They have to be gone: where they
// are there, the power was not cut, and nothing was tested.
//
// No single cut proves much. Result adds up the cuts of a log.
package powercut

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"storebench/internal/nats/natsfs"
)

// kind is a kind of operation. Its operations are counted from 1, and follow each other.
type kind struct {
	name  string // in logs and results
	title string // what is done, for a person
	// keeps is how many of the newest operations can be found again, as later ones take the
	// place of earlier ones.
	keeps uint64
	// open makes what the operations need in an empty directory. Whoever calls it makes that
	// durable.
	open func(dir string, t tag) (writer, error)
	read func(dir string, t tag) (reader, error)
}

// writer does the operations of a kind.
type writer interface {
	// write does operation n and returns once it is durable, as far as the volume says.
	write(n uint64) error
	Close() error
}

// lazyWriter is a writer whose operations are durable only after the next sync.
type lazyWriter interface {
	writer
	sync() error
}

// reader finds operations of a kind again.
type reader interface {
	newest() uint64 // of those that are there; 0 for none
	look(n uint64) fate
	Close() error
}

// fate is what has become of an operation.
type fate int

const (
	there fate = iota
	gone
	damaged
)

// The controls.
const (
	pageCache   = "page-cache"
	deviceCache = "device-cache"
)

// kinds are all that there are.
var kinds = []kind{
	{"append", "append, fdatasync", appended - 1, openAppend, readAppend},
	{"overwrite", "overwrite, fdatasync", overwritten - 1, openOverwrite, readOverwrite},
	{"create", "new file, fsync of file and directory", created - 1, openCreate, readCreate},
	{"rename", "rename over a state file, fsync of the directory", stands, openRename, readRename},
	{"term-vote", "nats-server: term and vote", stands, openTermVote, readTermVote},
	stream{always: true}.kind("stream-always", "nats-server: message, sync_interval always"),
	stream{always: true, cipher: natsfs.CipherChaCha}.kind("stream-always-encrypted", "nats-server: encrypted message, sync_interval always"),
	stream{}.kind("stream-default", "nats-server: message, up to the last sync"),
	stream{cipher: natsfs.CipherChaCha}.kind("stream-default-encrypted", "nats-server: encrypted message, up to the last sync"),
	{pageCache, "control: write without fsync", stands, openPageCache, readControl},
	{deviceCache, "control: direct write without flush", stands, openDeviceCache, readControl},
}

// stands is for kinds whose newest operation stands for all. It bounds how many are counted as lost.
const stands = 1 << 20

// control says whether a kind promises nothing.
func (k kind) control() bool { return k.name == pageCache || k.name == deviceCache }

// DefaultSyncInterval is how often nats-server syncs its streams unless told otherwise.
const DefaultSyncInterval = 2 * time.Minute

// Need is the room in bytes that a test takes at most, its verification included.
const Need = 192 << 20

// tag marks what a test writes, so that nothing of another one is taken for it.
type tag uint64

func tagOf(test string) tag {
	sum := sha256.Sum256([]byte(test))
	return tag(binary.LittleEndian.Uint64(sum[:]))
}

// fill writes the number of an operation all over its data, so that a part that is older shows.
func (t tag) fill(data []byte, n uint64) {
	for at := 0; at < len(data); at += 16 {
		binary.LittleEndian.PutUint64(data[at:], uint64(t))
		binary.LittleEndian.PutUint64(data[at+8:], n)
	}
}

// data returns size bytes for operation n.
func (t tag) data(n uint64, size int) []byte {
	data := make([]byte, size)
	t.fill(data, n)
	return data
}

// number is the operation that wrote all of the data. There is none where several did, or another
// test.
func (t tag) number(data []byte) (n uint64, whole bool) {
	if len(data) < 16 || len(data)%16 != 0 {
		return 0, false
	}
	n = binary.LittleEndian.Uint64(data[8:])
	for at := 0; at < len(data); at += 16 {
		if binary.LittleEndian.Uint64(data[at:]) != uint64(t) || binary.LittleEndian.Uint64(data[at+8:]) != n {
			return 0, false
		}
	}
	return n, true
}
