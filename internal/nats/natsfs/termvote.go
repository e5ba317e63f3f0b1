package natsfs

import (
	"encoding/binary"
	"fmt"
)

// WriteTermVote durably writes the result of TermVote to tav.idx in dir, as nats-server does in an
// election in any sync mode. Holding the semaphore, it writes a temporary file with O_SYNC, renames
// it, and fsyncs dir (except on Windows). Concurrent calls need different directories.
func (s *Semaphore) WriteTermVote(dir string, termVote []byte) error {
	if err := writeTermVote(s.sem, dir, termVote); err != nil {
		return fmt.Errorf("write term and vote: %w", err)
	}
	return nil
}

// PeerIDLen is the length in bytes of a Raft peer ID, and therefore of a vote.
const PeerIDLen = 8

// termLen is the length in bytes of an encoded term.
const termLen = 8

// TermVote returns the content of tav.idx, as encoded by nats-server's (*raft).writeTermVote: the
// term as 8 little-endian bytes, followed by the vote, which may be empty.
func TermVote(term uint64, vote string) []byte {
	data := make([]byte, 0, termLen+len(vote))
	data = binary.LittleEndian.AppendUint64(data, term)
	return append(data, vote...)
}

// TermVoteFile is the file that WriteTermVote writes.
const TermVoteFile = "tav.idx"

// ParseTermVote is the inverse of TermVote. ok is false if data has an invalid length.
func ParseTermVote(data []byte) (term uint64, vote string, ok bool) {
	if len(data) != termLen && len(data) != termLen+PeerIDLen {
		return 0, "", false
	}
	return binary.LittleEndian.Uint64(data), string(data[termLen:]), true
}
