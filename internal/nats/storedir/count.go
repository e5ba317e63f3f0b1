package storedir

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server/avl"
)

// Counted is what a start that reads every block of a log would load: the records that
// are right, without those that a tombstone names and those that the stream's limits
// drop. Where a message was deleted from a stream that is at a limit, that is more than
// the server held: what the limit dropped before leaves no tombstone, lies in its block
// until that is compacted, and comes back when there is room. Messages whose own TTL is
// over count until the server removes them.
type Counted struct {
	Msgs  uint64 `json:"messages"`
	Bytes uint64 `json:"bytes"`
	First uint64 `json:"first_seq"` // Last + 1 when there are no messages
	Last  uint64 `json:"last_seq"`
	// Deleted is the number of interior deletes.
	Deleted uint64 `json:"deleted"`
	// Subjects is nil when there are more than MostSubjects.
	Subjects *uint64 `json:"subjects,omitempty"`
}

// Current says whether the state file is known to tell of the log as it lies there.
func (l Log) Current() bool { return l.State != nil && l.State.Known && l.State.Outdated == "" }

// Holds is what a start would load of the log as it lies there, as far as it was read:
// what the state file says if a start takes it, else what was counted, else what the
// state file said when it was written. It is nil when nothing is known.
func (l Log) Holds() *Counted {
	s := l.State
	if l.Counted != nil && !l.Current() {
		return l.Counted
	}
	if s == nil || !s.Known {
		return nil
	}
	return &Counted{s.Msgs, s.MsgBytes, s.First, s.Last, s.Deleted, &s.Subjects}
}

// MostSubjects is up to how many subjects of a log are counted. Each takes some 40 bytes.
const MostSubjects = 1 << 20

// mostMessages bounds what is held of one block.
const mostMessages = 2 << 20

// message is a record that holds one.
type message struct {
	seq     uint64
	written int64 // ns since 1970
	subject uint64
	size    uint64
}

// contents are the records of a block up to the first that is wrong.
type contents struct {
	messages   []message // their sequences rise
	tombstones []uint64  // the sequences that they name
	last       uint64    // of messages and of erased or skipped records
	first      int64     // the length of the first record
}

// add takes a record as rebuildStateFromBufLocked in filestore.go does.
func (c *contents) add(r record) {
	switch {
	case r.seq&tombstone != 0:
		c.tombstones = append(c.tombstones, r.seq&^notSequence)
		return
	case r.seq&notSequence == 0 && r.seq > c.last:
		c.messages = append(c.messages, message{r.seq, r.written, r.subject, uint64(r.length)})
	}
	c.last = max(c.last, r.seq&^notSequence)
}

// tooMany says whether this is no block that a server writes.
func (c *contents) tooMany() bool { return len(c.messages)+len(c.tombstones) > mostMessages }

// counter counts a log from its last block to its first: so the tombstones of a message
// are known before it, and limits drop the oldest.
type counter struct {
	limits   Config
	oldest   int64 // ns since 1970; older messages are over max_age
	gone     avl.SequenceSet
	subjects map[uint64]uint64 // messages of each, by the hash of the subject
	tooMany  bool
	// msgs and bytes are counted against max_msgs and max_bytes, which a start applies
	// before max_msgs_per_subject; full says that no older message fits.
	msgs, bytes uint64
	full        bool
	counted     Counted
}

func newCounter(limits *Config, now time.Time) *counter {
	c := &counter{subjects: map[uint64]uint64{}}
	if limits != nil {
		c.limits = *limits
	}
	if c.limits.Discard != "old" {
		c.limits.MaxMsgs, c.limits.MaxBytes = 0, 0
	}
	if c.limits.MaxAge > 0 {
		c.oldest = now.Add(-c.limits.MaxAge).UnixNano()
	}
	return c
}

// block adds the block before the last one that was added.
func (c *counter) block(b contents) {
	last := b.last
	for _, seq := range b.tombstones {
		c.gone.Insert(seq)
		if b.last == 0 { // a block of tombstones alone keeps the last sequence
			last = max(last, seq)
		}
	}
	c.counted.Last = max(c.counted.Last, last)
	for _, m := range slices.Backward(b.messages) {
		if c.gone.Delete(m.seq) || c.over(m) || c.superseded(m.subject) {
			continue
		}
		c.counted.Msgs++
		c.counted.Bytes += m.size
		c.counted.First = m.seq
	}
}

// over says whether a limit drops the message, and with it all that are older.
func (c *counter) over(m message) bool {
	c.msgs++
	c.bytes += m.size
	l := c.limits
	c.full = c.full || l.MaxMsgs > 0 && c.msgs > uint64(l.MaxMsgs) || l.MaxBytes > 0 && c.bytes > uint64(l.MaxBytes) || l.MaxAge > 0 && m.written <= c.oldest
	return c.full
}

// superseded says whether the subject has as many newer messages as it may.
func (c *counter) superseded(subject uint64) bool {
	if c.tooMany {
		return false
	}
	n := c.subjects[subject] + 1
	if c.limits.MaxMsgsPer > 0 && n > uint64(c.limits.MaxMsgsPer) {
		return true
	}
	c.subjects[subject] = n
	c.tooMany = len(c.subjects) > MostSubjects
	return false
}

// result is nil when it cannot be counted. A start does not fall behind the last sequence
// of the state file, which may be nil.
func (c *counter) result(state *State) *Counted {
	if c.tooMany && c.limits.MaxMsgsPer > 0 {
		return nil
	}
	n := c.counted
	if state != nil && state.Known {
		n.Last = max(n.Last, state.Last)
	}
	switch {
	case n.Msgs == 0 && n.Last > 0:
		n.First = n.Last + 1
	case n.Msgs > 0:
		n.Deleted = n.Last - n.First + 1 - n.Msgs
	}
	if !c.tooMany {
		n.Subjects = new(uint64(len(c.subjects)))
	}
	return &n
}
