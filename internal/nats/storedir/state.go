package storedir

import (
	"encoding/binary"
	"io"
	"time"
)

// State describes a state file (index.db) with a valid checksum.
type State struct {
	Size    int64     `json:"size"`
	Written time.Time `json:"written"`
	// Stale is set if the file does not match the blocks, so that a restart reads all of them.
	// For an encrypted log this is estimated from modification times.
	Stale bool `json:"stale,omitempty"`
	// LostBlocks counts listed blocks that are missing or truncated, and that the server cannot
	// have removed. AbsentBlocks counts those that it may have removed.
	LostBlocks   int64 `json:"lost_blocks,omitempty"`
	AbsentBlocks int64 `json:"absent_blocks,omitempty"`

	// Decoded is false if the file is encrypted. The fields below are then zero.
	Decoded bool `json:"decoded"`
	Totals
	FirstTime time.Time `json:"first_time,omitzero"`
	LastTime  time.Time `json:"last_time,omitzero"`
	Subjects  uint64    `json:"subjects"`
	Blocks    uint64    `json:"blocks"`

	lastEntry    blockEntry
	lastBlock    uint64
	lastChecksum [checksumSize]byte // of the last record in lastBlock
}

// blockEntry describes a block in a state file. The counts exclude deleted messages.
type blockEntry struct {
	index, msgs, bytes uint64
	firstTime          time.Time
}

const (
	stateMagic      = 11
	maxStateVersion = 4
	minStateSize    = 32
)

// decodeState reads a state file of the given size in one pass. key is the name of the stream or
// group. It calls isLost for each block entry.
func decodeState(in io.Reader, size int64, key string, encrypted bool, isLost func(blockEntry) bool) (*State, error) {
	if size < minStateSize {
		return nil, errTruncated
	}
	s := &State{Size: size, Decoded: !encrypted}
	var formatErr error
	err := decodeChecksummed(in, size, key, func(d *decoder) {
		if !encrypted {
			formatErr = s.decode(d, isLost)
		}
	})
	if err != nil {
		return nil, err
	}
	if formatErr != nil {
		return nil, formatErr
	}
	return s, nil
}

// decode parses the body of a plaintext state file, as recoverFullState in filestore.go does.
func (s *State) decode(d *decoder, isLost func(blockEntry) bool) error {
	magic, version := d.byte(), d.byte()
	switch {
	case magic != stateMagic || version == 0:
		return errMalformed
	case version > maxStateVersion:
		return errNewerFormat
	}
	s.Msgs, s.Bytes = d.uvarint(), d.uvarint()
	s.First, s.FirstTime = d.uvarint(), unixNano(d.varint())
	s.Last, s.LastTime = d.uvarint(), unixNano(d.varint())
	s.Subjects = d.count()
	for i := uint64(0); i < s.Subjects && d.err == nil; i++ {
		skipSubject(d, version)
	}
	s.Blocks = d.count()
	for i := uint64(0); i < s.Blocks && d.err == nil; i++ {
		if s.lastEntry = decodeBlockEntry(d, version, s.FirstTime); d.err == nil && isLost(s.lastEntry) {
			s.LostBlocks++
		}
	}
	s.lastBlock = d.uvarint()
	d.read(s.lastChecksum[:])
	return d.err
}

// unixNano converts Unix nanoseconds to UTC, and 0 to the zero time.
func unixNano(ns int64) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns).UTC()
}

// skipSubject skips one entry of a state file's subject table.
func skipSubject(d *decoder, version byte) {
	length := d.uvarint()
	if length == 0 {
		return
	}
	d.skip(length)
	msgs := d.uvarint()
	d.uvarint() // first block
	if msgs > 1 || version >= 4 {
		d.uvarint() // last block
	}
}

// decodeBlockEntry reads one entry of a state file's block table. Its times are relative to baseTime.
func decodeBlockEntry(d *decoder, version byte, baseTime time.Time) blockEntry {
	b := blockEntry{index: d.uvarint(), bytes: d.uvarint()}
	first := d.uvarint()
	b.firstTime = baseTime.Add(time.Duration(d.varint()))
	last := d.uvarint()
	d.varint() // time of the last message
	deleted := d.uvarint()
	b.msgs = max(last+1, first+deleted) - first - deleted
	d.skipVarints(uint64(min(version, 3) - 1)) // version 2 adds the TTL count, 3 the schedule count
	if deleted > 0 {
		skipSequenceSet(d)
	}
	return b
}

// skipSequenceSet skips a block's set of deleted sequences (Decode in nats-server's avl package).
func skipSequenceSet(d *decoder) {
	const magic = 22
	var header [10]byte
	d.read(header[:])
	if header[0] != magic || header[1] != 1 && header[1] != 2 {
		d.fail(errMalformed)
		return
	}
	words := 64 / uint64(header[1]) // per node: 64 in version 1, 32 in version 2
	nodes := uint64(binary.LittleEndian.Uint32(header[2:]))
	d.skip(nodes * ((words+1)*8 + 2))
}
