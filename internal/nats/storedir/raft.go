package storedir

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"time"
)

// Snapshot describes a Raft snapshot with a valid checksum. Snapshots are never encrypted.
type Snapshot struct {
	Size    int64     `json:"size"`
	Written time.Time `json:"written"`
	// Stream is the replicated stream's state at the time of the snapshot. It is nil for other groups.
	Stream *Totals `json:"stream,omitempty"`
}

const (
	snapshotHeaderSize = 20 // term, index, size of the peer list
	minSnapshotSize    = snapshotHeaderSize + checksumSize
	streamStateMagic   = 42
	maxPeersSize       = 1 << 16 // 8 bytes per peer
)

// readGroups reads the Raft groups in d, an account's _js_ directory.
func (r *reader) readGroups(d directory, account string) {
	r.listAssets(d, func(name string, _ fs.FileInfo) {
		r.readStable(d, name, func() bool {
			r.enter(d, name, func(d directory) { r.readGroup(d, Group{Account: account, Name: name}) })
			return false
		})
	})
}

// readGroup completes g from its directory d and adds it to the store.
func (r *reader) readGroup(d directory, g Group) {
	files, bytes := r.store.Files, r.store.Bytes
	owner := logOwner{name: g.Name}
	r.list(d, func(name string, info fs.FileInfo) {
		switch name {
		case "meta.key":
			owner.encrypted = true
		case "meta.inf", "meta.sum", "tav.idx", "peers.idx", "commit.idx", "snapshots", "msgs", "obs":
		case "__msgs__": // the log before a snapshot: shutdown does not wait for its removal
			r.enter(d, name, r.countFiles)
		default:
			r.addLeftover(d, info)
		}
	})
	r.parseFile(d, "meta.inf", maxMetaSize, func(data []byte) error {
		var meta struct{ Metadata Asset } // since nats-server 2.10.4
		if json.Unmarshal(data, &meta) != nil && !owner.encrypted {
			return errInvalidJSON
		}
		g.Asset = meta.Metadata
		return nil
	})
	r.parseFile(d, "tav.idx", maxPeersSize, func(data []byte) (err error) {
		g.Term, err = parseTerm(data)
		return err
	})
	r.parseFile(d, "peers.idx", maxPeersSize, func(data []byte) (err error) {
		g.Peers, err = parsePeerCount(data)
		return err
	})
	r.enter(d, "snapshots", func(d directory) { r.readSnapshot(d, &g) })
	r.readStable(d, "msgs", func() bool { // a snapshot of all entries purges the log
		g.Log = Log{}
		r.readLog(d, &g.Log, owner)
		r.checkRaftLog(d, g, owner)
		return false
	})
	g.Files, g.Bytes = r.store.Files-files, r.store.Bytes-bytes
	r.store.Groups = append(r.store.Groups, g)
}

// checkRaftLog reports lost blocks, and a missing snapshot. Only a snapshot removes the first
// entries of a log. For an encrypted log, the only sign of that is the absence of 1.blk.
func (r *reader) checkRaftLog(d directory, g Group, owner logOwner) {
	if d.missing("meta.inf") { // being created or deleted
		return
	}
	l, s := g.Log, cmp.Or(g.Log.State, &State{})
	var first record
	if g.Snapshot == nil || s.LostBlocks > 0 {
		r.enter(d, "msgs", func(d directory) { first, _ = r.firstRecord(d, l.FirstBlock, owner) }) // zero if unreadable
	}
	// A reset restarts the log at entry 1, and leaves the old state file.
	reset := first.seq == 1 && time.Unix(0, first.timestamp).After(s.LastTime)
	lostBlocks := s.LostBlocks > 0 && !reset && !l.Purging
	if l.EmptyBlocks > 0 || lostBlocks {
		r.store.Damaged.add(d.join("msgs"), "Raft log blocks are missing or truncated")
	}
	stateApplies := l.Current() || first.seq > 0 && !reset
	startsLater := l.FirstBlock > 1 || first.seq&^sequenceFlags > 1
	compacted := startsLater || s.First > 1 && stateApplies
	if compacted && g.Snapshot == nil {
		r.reportTo(r.snapshotList(g), d.join("snapshots"), r.retry(func() error {
			if names, _ := fs.Glob(d.root.FS(), "snapshots/snap.*[0-9]"); names == nil && r.store.Complete() && !d.missing("meta.inf") {
				return damageError("no snapshot, although the Raft log was compacted")
			}
			return nil
		}))
	}
}

// snapshotList returns the list for a missing or corrupt snapshot of g.
func (r *reader) snapshotList(g Group) *List {
	if g.Name == MetaGroup {
		return &r.store.LostMeta
	}
	return &r.store.Damaged
}

// readSnapshot reads the newest file snap.TERM.INDEX in d.
func (r *reader) readSnapshot(d directory, g *Group) {
	const format = "snap.%d.%d"
	var newest string
	var maxTerm, maxIndex uint64
	r.list(d, func(name string, info fs.FileInfo) {
		var term, index uint64
		if _, err := fmt.Sscanf(name, format, &term, &index); err != nil || name != fmt.Sprintf(format, term, index) {
			r.addLeftover(d, info)
		} else if term > maxTerm || term == maxTerm && index >= maxIndex {
			newest, maxTerm, maxIndex = name, term, index
		}
	})
	if newest == "" {
		return
	}
	r.reportTo(r.snapshotList(*g), d.join(newest), r.retry(func() error {
		return r.open(d, newest, func(f file) (err error) {
			if g.Snapshot, err = decodeSnapshot(f, f.size(), g.Name); err == nil {
				g.Snapshot.Written = f.info.ModTime()
			}
			return err
		})
	}))
	if g.Name == MetaGroup && g.Snapshot != nil && g.Snapshot.Size <= maxAssignmentsSize {
		r.parseFile(d, newest, maxAssignmentsSize, func(data []byte) error {
			r.assignments.load(data)
			return nil
		})
	}
}

// decodeSnapshot verifies a snapshot of the given size (loadLastSnapshot in raft.go).
func decodeSnapshot(in io.Reader, size int64, group string) (*Snapshot, error) {
	if size < minSnapshotSize {
		return nil, errTruncated
	}
	s := &Snapshot{Size: size}
	err := decodeChecksummed(in, size, group, func(d *decoder) {
		var header [snapshotHeaderSize]byte
		d.read(header[:])
		d.skip(uint64(binary.LittleEndian.Uint32(header[16:])))
		if magic, version := d.byte(), d.byte(); magic != streamStateMagic || version == 0 || version > 2 {
			return
		}
		if t := (Totals{Msgs: d.uvarint(), Bytes: d.uvarint(), First: d.uvarint(), Last: d.uvarint()}); d.err == nil {
			s.Stream = &t
		}
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// parseTerm decodes tav.idx: the term, optionally followed by the vote.
func parseTerm(data []byte) (uint64, error) {
	if len(data) != 8 && len(data) != 16 {
		return 0, errMalformed
	}
	return binary.LittleEndian.Uint64(data), nil
}

// parsePeerCount decodes peers.idx: the cluster size, the number of peers, and their IDs.
func parsePeerCount(data []byte) (int, error) {
	if len(data) < 8 {
		return 0, errTruncated
	}
	n := binary.LittleEndian.Uint32(data[4:])
	if uint64(n)*8 > uint64(len(data)-8) {
		return 0, errMalformed
	}
	return int(n), nil
}
