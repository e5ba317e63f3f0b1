package powercut

import (
	"path/filepath"

	"storebench/internal/nats/natsfs"
)

// candidate is whom all votes are for.
const candidate = "storebnA"

// voter writes the term and vote of a Raft group. A server whose vote went back may vote twice in a
// term, and then there are two leaders.
type voter struct {
	dir   string
	slots *natsfs.Slots
}

func openTermVote(dir string, _ tag) (writer, error) {
	slots, err := natsfs.NewSlots(natsfs.DefaultSlots)
	return voter{dir, slots}, err
}

func (w voter) write(n uint64) error {
	return w.slots.WriteTermVote(w.dir, natsfs.TermVote(n, candidate))
}

func (w voter) Close() error { return nil }

func readTermVote(dir string, _ tag) (reader, error) {
	return readState(filepath.Join(dir, natsfs.TermVoteFile), func(data []byte) (uint64, bool) {
		term, vote, whole := natsfs.ParseTermVote(data)
		return term, whole && vote == candidate
	})
}
