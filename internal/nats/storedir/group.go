package storedir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

func (w *walk) groups(d folder, account string) {
	w.each(d, func(name string, info fs.FileInfo) {
		if !info.IsDir() {
			w.leftover(d, name, info, streamLeftover(name))
			return
		}
		if w.keeps(d, name) {
			w.within(d, name, func(d folder) { w.store.Groups = append(w.store.Groups, w.group(d, account, name)) })
		}
	})
}

// wanted says whether a group belongs to what was asked for.
func (w *walk) wanted(g Group) bool {
	if w.opts.Account == "" && w.opts.Stream == "" {
		return true
	}
	names := strings.Split(g.Asset, asset("", ""))
	return len(names) > 1 && fits(w.opts.Account, names[0]) && fits(w.opts.Stream, names[1])
}

func (w *walk) group(d folder, account, name string) Group {
	seen := w.seen()
	g := Group{Account: account, Name: name, Kind: kindOf(name)}
	encrypted := false
	w.each(d, func(entry string, info fs.FileInfo) {
		switch entry {
		case "meta.key":
			encrypted = true
		case "meta.inf", "meta.sum", "tav.idx", "peers.idx", "commit.idx", "snapshots", "msgs", "obs":
		case "__msgs__": // the log before a snapshot: a stop does not wait for its removal, and a start finishes it
			w.within(d, entry, w.countAll)
		default:
			w.leftover(d, entry, info, streamLeftover(entry))
		}
	})
	w.bytes(d, "meta.inf", maxMeta, func(data []byte) error { return g.describe(data, encrypted) })
	w.bytes(d, "tav.idx", maxPeers, func(data []byte) (err error) {
		g.Term, g.Voted, err = parseVote(data)
		return err
	})
	w.bytes(d, "peers.idx", maxPeers, func(data []byte) (err error) {
		g.Peers, err = parsePeers(data)
		return err
	})
	w.within(d, "snapshots", func(d folder) { w.snapshots(d, &g) })
	w.steady(d, "msgs", func() bool { // a snapshot of all entries purges the log
		g.Log = Log{BlockSize: map[bool]int64{false: mediumBlock, true: metaBlock}[g.Meta()]}
		w.msgs(d, &g.Log, store{name: name, encrypted: encrypted, maxMessage: maxRecord})
		w.lostOf(d, g)
		return false
	})
	if holds := g.Log.Holds(); holds != nil {
		g.Entries = &holds.Msgs
	}
	g.Files, g.Bytes = seen()
	return g
}

// lostOf notes what a group lacks of its log, and the snapshot before it: only a snapshot takes the first entries away, or
// 1.blk, which is all that an encrypted log tells. A reset begins with that block again.
func (w *walk) lostOf(d folder, g Group) {
	l, s := g.Log, cmp.Or(g.Log.State, &State{})
	var first record
	if g.Snapshot == nil || s.Lost > 0 {
		_ = w.tryRead(d, "msgs/"+blockName(l.FirstBlock), func(in opened, size int64) error {
			_, err := checkBlock(in, size, fmt.Sprint(g.Name, "-", l.FirstBlock), func(r record) bool { first = r; return false })
			return err
		})
	}
	anew := time.Unix(0, first.written).After(s.LastTime) && first.seq == 1 // a reset leaves the state file of the log before
	if (l.Empty > 0 || s.Lost > 0 && !anew) && !d.lacks("meta.inf") {
		w.unread(d.below("msgs"), fmt.Errorf("%w: blocks are missing, empty or cut short", errDamaged))
	}
	if g.Snapshot == nil && (l.FirstBlock > 1 || first.seq&^notSequence > 1 || s.First > 1 && (l.Current() || first.seq > 0 && !anew)) {
		_ = w.settled(d.below("snapshots"), func() error {
			if all, _ := fs.Glob(d.root.FS(), "snapshots/snap.*[0-9]"); all == nil && !d.lacks("meta.inf") {
				return fmt.Errorf("%w: the snapshot of the entries before its log", errMissing)
			}
			return nil
		})
	}
}

// kindOf tells a group's kind by its name.
func kindOf(name string) string {
	switch {
	case name == metaGroup:
		return "meta"
	case strings.HasPrefix(name, "S-"):
		return "stream"
	case strings.HasPrefix(name, "C-"):
		return "consumer"
	}
	return ""
}

// describe takes a group's asset from its meta.inf (since nats-server 2.10.4).
func (g *Group) describe(data []byte, encrypted bool) error {
	var meta struct {
		Metadata struct{ Account, Stream, Consumer string } `json:"metadata"`
	}
	if err := json.Unmarshal(data, &meta); err != nil && encrypted {
		return nil
	} else if err != nil {
		return fmt.Errorf("%w: not the JSON of a Raft group", errDamaged)
	}
	switch m := meta.Metadata; {
	case m.Consumer != "":
		g.Asset = asset(m.Account, m.Stream, m.Consumer)
	case m.Stream != "":
		g.Asset = asset(m.Account, m.Stream)
	}
	return nil
}

// snapshots reads the newest snapshot, snap.TERM.INDEX.
func (w *walk) snapshots(d folder, g *Group) {
	var newest string
	var term, index uint64
	w.each(d, func(entry string, info fs.FileInfo) {
		t, i, ok := snapshotName(entry)
		switch {
		case !ok:
			w.leftover(d, entry, info, streamLeftover(entry))
		case newest == "" || t > term || t == term && i > index:
			newest, term, index = entry, t, i
		}
	})
	if newest == "" {
		return
	}
	s := Snapshot{}
	err := w.read(d, newest, func(in opened, size int64) (err error) {
		s, err = readSnapshot(in, size, g.Name)
		return err
	})
	if errors.Is(err, fs.ErrPermission) {
		return
	}
	if g.Meta() && s.Intact {
		w.readAssignments(d, newest)
	}
	if info, err := d.root.Lstat(newest); err == nil {
		s.Bytes, s.Written = info.Size(), info.ModTime()
		g.Snapshot = &s
	}
}

func snapshotName(name string) (term, index uint64, ok bool) {
	rest, found := strings.CutPrefix(name, "snap.")
	t, i, cut := strings.Cut(rest, ".")
	if !found || !cut {
		return 0, 0, false
	}
	term, err := strconv.ParseUint(t, 10, 64)
	if err != nil {
		return 0, 0, false
	}
	index, err = strconv.ParseUint(i, 10, 64)
	return term, index, err == nil
}
