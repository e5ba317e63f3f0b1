package profiles

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/upstream"
)

// Condition restricts a threshold to some workloads. It lists the names below, separated by commas, and holds if all
// of them do. The empty Condition always holds.
type Condition string

// The conditions that a profile may use.
const (
	WhenSyncDefault Condition = "sync=default"
	WhenSyncAlways  Condition = "sync=always"
	WhenStored      Condition = "stored" // the size of the store is given, or follows from its limits
	WhenGets        Condition = "gets"
	WhenRandomReads Condition = "random-reads" // gets or KV puts
	WhenEncrypted   Condition = "encrypted"
	WhenSmallBlocks Condition = "blocks=small"
	WhenLargeBlocks Condition = "blocks=large" // a stream has blocks of 8 MiB, even if it is encrypted
	WhenReplicated  Condition = "replicated"
	// WhenStoredReplicas holds if there are replicated streams, and the size of each is known.
	WhenStoredReplicas Condition = "stored-replicas"
	// WhenSyncedReplicas holds if the acks of a replicated stream wait for fsyncs.
	WhenSyncedReplicas Condition = "synced-replicas"
	// WhenSerialFsyncs holds if a stream waits for one fsync at a time; see workload.Workload.SerialFsyncs.
	WhenSerialFsyncs Condition = "serial-fsyncs"
)

// conditions has the test of each condition.
var conditions = map[Condition]func(workload.Workload) bool{
	WhenSyncDefault:    func(w workload.Workload) bool { return !w.WaitsForFsync() },
	WhenSyncAlways:     workload.Workload.WaitsForFsync,
	WhenStored:         func(w workload.Workload) bool { return w.StoreSize() > 0 },
	WhenGets:           func(w workload.Workload) bool { return w.GetRate() > 0 },
	WhenRandomReads:    workload.Workload.HasRandomReads,
	WhenEncrypted:      func(w workload.Workload) bool { return w.Server.Encrypted() },
	WhenSmallBlocks:    func(w workload.Workload) bool { return !hasLargeBlocks(w) },
	WhenLargeBlocks:    hasLargeBlocks,
	WhenReplicated:     workload.Workload.Replicated,
	WhenStoredReplicas: func(w workload.Workload) bool { return w.Replicated() && w.Catchup().SizeKnown },
	WhenSyncedReplicas: hasSyncedReplicas,
	WhenSerialFsyncs:   func(w workload.Workload) bool { return w.SerialFsyncs() > 0 },
}

// Holds reports whether c applies to w.
func (c Condition) Holds(w workload.Workload) bool {
	for _, name := range c.names() {
		if !conditions[name](w) {
			return false
		}
	}
	return true
}

// names returns the single conditions that c lists.
func (c Condition) names() (names []Condition) {
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' }
	for name := range strings.FieldsFuncSeq(string(c), isSeparator) {
		names = append(names, Condition(name))
	}
	return names
}

// canonical returns c with its names sorted, so that equal conditions compare equal. It returns an error for an unknown
// name.
func (c Condition) canonical() (Condition, error) {
	var names []string
	for _, name := range c.names() {
		if conditions[name] == nil {
			return "", fmt.Errorf("when must be one of %s, or several with commas", slices.Sorted(maps.Keys(conditions)))
		}
		names = append(names, string(name))
	}
	slices.Sort(names)
	return Condition(strings.Join(names, ",")), nil
}

// hasSyncedReplicas reports whether w has a replicated stream that gets messages and acks them only after an
// fsync.
func hasSyncedReplicas(w workload.Workload) bool {
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
		return g.Replicated() && g.Rate > 0 && w.Server.WaitsForFsync(g)
	})
}

// hasLargeBlocks reports whether a stream of w would have blocks of 8 MiB on an encrypted server. It ignores
// the cipher of w.
func hasLargeBlocks(w workload.Workload) bool {
	encrypted := workload.Server{Cipher: workload.CipherChaCha}
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
		return encrypted.BlockSize(g) >= upstream.LargeBlock
	})
}
