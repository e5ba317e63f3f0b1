package storedir

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server/avl"
)

// Limits on memory use. A log that exceeds one is verified, but not counted.
const (
	maxBlockRecords = 2 << 20
	maxSubjects     = 1 << 20 // tracked only with max_msgs_per_subject, at about 40 bytes each
)

// blockContents holds the valid records of a block.
type blockContents struct {
	records     int64
	firstLength int64    // of the first record
	messages    []record // in ascending order of sequence
	tombstones  []uint64 // deleted sequences
	lastSeq     uint64   // includes erased and skipped messages
}

// add records a message or tombstone, as rebuildStateFromBufLocked in filestore.go does. It always
// returns true, for use with scanBlock.
func (c *blockContents) add(rec record) bool {
	if c.records++; c.records == 1 {
		c.firstLength = rec.length
	}
	switch seq := rec.seq &^ sequenceFlags; {
	case c.records > maxBlockRecords:
	case rec.seq&tombstoneFlag != 0:
		c.tombstones = append(c.tombstones, seq)
	case seq > c.lastSeq:
		c.lastSeq = seq
		if rec.seq&erasedFlag == 0 {
			c.messages = append(c.messages, rec)
		}
	}
	return true
}

// msgCounter computes what a server would load from the blocks alone: all valid messages except those
// removed by a tombstone or a stream limit. It takes the newest block first, so that tombstones
// precede their messages and limits drop the oldest.
//
// The result can exceed what the running server held: limits leave no tombstones, so a message
// that one dropped reappears if later deletes made space. Per-message TTLs are ignored.
type msgCounter struct {
	limits   Config
	cutoff   int64 // messages up to this Unix time in nanoseconds exceed max_age
	deleted  avl.SequenceSet
	subjects map[uint64]int64 // message count by subject hash
	// msgs and bytes count against max_msgs and max_bytes, which apply before max_msgs_per_subject.
	msgs, bytes int64
	full        bool // no older message fits
	result      Totals
}

// newMsgCounter returns a counter that applies limits, which may be nil, as of now.
func newMsgCounter(limits *Config, now time.Time) *msgCounter {
	c := &msgCounter{subjects: map[uint64]int64{}}
	if limits != nil {
		c.limits = *limits
	}
	if c.limits.Discard != "old" {
		c.limits.MaxMsgs, c.limits.MaxBytes = 0, 0
	}
	c.cutoff = now.Add(-c.limits.MaxAge).UnixNano()
	return c
}

// add counts the live messages of a block. Blocks must be added newest first.
func (c *msgCounter) add(b blockContents) {
	c.result.Last = max(c.result.Last, b.lastSeq)
	for _, seq := range b.tombstones {
		c.deleted.Insert(seq)
		if b.lastSeq == 0 { // a block of only tombstones preserves the last sequence
			c.result.Last = max(c.result.Last, seq)
		}
	}
	for _, m := range slices.Backward(b.messages) {
		if !c.deleted.Delete(m.seq) && c.fitsStream(m) && c.fitsSubject(m) {
			c.result.Msgs++
			c.result.Bytes += uint64(m.length)
			c.result.First = m.seq
		}
	}
}

// fitsStream counts m and reports whether it is within max_msgs, max_bytes and max_age.
func (c *msgCounter) fitsStream(m record) bool {
	c.msgs++
	c.bytes += m.length
	l := &c.limits
	tooMany := l.MaxMsgs > 0 && c.msgs > l.MaxMsgs
	tooLarge := l.MaxBytes > 0 && c.bytes > l.MaxBytes
	tooOld := l.MaxAge > 0 && m.timestamp <= c.cutoff
	exceedsLimit := tooMany || tooLarge || tooOld
	c.full = c.full || exceedsLimit
	return !c.full
}

// fitsSubject counts m and reports whether it is within max_msgs_per_subject.
func (c *msgCounter) fitsSubject(m record) bool {
	if c.limits.MaxMsgsPerSubject <= 0 || len(c.subjects) > maxSubjects {
		return true
	}
	c.subjects[m.subjectHash]++
	return c.subjects[m.subjectHash] <= c.limits.MaxMsgsPerSubject
}

// totals returns the result, or nil if there were too many subjects. A server never restarts below
// the last sequence of the state file, which may be nil.
func (c *msgCounter) totals(state *State) *Totals {
	if len(c.subjects) > maxSubjects {
		return nil
	}
	t := c.result
	if state != nil {
		t.Last = max(t.Last, state.Last)
	}
	if t.Msgs == 0 && t.Last > 0 {
		t.First = t.Last + 1
	}
	return &t
}
