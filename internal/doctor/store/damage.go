package store

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/storedir"
	"storebench/results"
	"storebench/results/measure"
)

// Rules of what is lost or damaged.

// goneMessages finds streams that lack a block, and says how many of their messages can be read where that is known.
func goneMessages(_ *storedir.Store, s storedir.Stream) (int64, string) {
	st, n := s.Log.State, s.Log.Empty
	if st != nil {
		n = max(n, st.Lost)
	}
	if n == 0 {
		return 0, ""
	}
	text := measure.Plural(n, "block") + " missing, empty or cut short"
	switch {
	case st == nil || !st.Known:
	case s.Log.Counted != nil:
		text += fmt.Sprintf("; %s of %s can be read", measure.Comma(int64(s.Log.Counted.Msgs)), measure.Plural(int64(st.Msgs), "message"))
	default:
		text += fmt.Sprintf("; it had %s (--deep counts what is left)", measure.Plural(int64(st.Msgs), "message"))
	}
	return n, text
}

// blockGap finds streams that lack blocks between others, where no limit removes those and no state file tells of deletes,
// and those whose state file cannot prove a loss.
func blockGap(_ *storedir.Store, s storedir.Stream) (int64, string) {
	c, l := s.Config, s.Log
	if l.State != nil && l.State.Absent > 0 {
		return l.State.Absent, measure.Plural(l.State.Absent, "block") + " of its state file missing or cut short"
	}
	if c == nil || c.Retention != "limits" || c.MaxMsgsPer > 0 || c.Rollup || l.Expiries != nil || l.Current() && uint64(l.Blocks) >= l.State.Blocks ||
		l.State != nil && l.State.Intact && (!l.State.Known || l.State.Deleted > 0 || l.State.Lost > 0) {
		return 0, ""
	}
	n := l.Missing()
	return n, fmt.Sprintf("%s missing between %d.blk and %d.blk", measure.Plural(n, "block"), l.FirstBlock, l.LastBlock)
}

// beforeConsumer finds streams that end before a message that a consumer knows. Consumers of a stream with replicas
// may have it from another one.
func beforeConsumer(store *storedir.Store, s storedir.Stream) (int64, string) {
	for _, c := range s.Consumers { // one that has delivered nothing may wait for a later sequence
		if st := c.State; st != nil && st.DeliveredConsumer > 0 && s.Config != nil && s.Config.Replicas <= 1 {
			if n, text := endsBefore(store, s, st.DeliveredStream); n > 0 {
				return n, text + ", which its consumer " + c.Name + " has delivered"
			}
		}
	}
	return 0, ""
}

// beforeSnapshot finds replicas that end before their Raft snapshots, as those do that catch up.
func beforeSnapshot(store *storedir.Store, on Volume) *finding.Finding {
	agreed := map[string]uint64{}
	for _, g := range store.Groups {
		if s := g.Snapshot; s != nil && s.Stream != nil && s.Written.Before(store.ReadAt) {
			agreed[g.Name] = s.Stream.Last
		}
	}
	return streams(finding.BlockGap, "behind Raft's snapshot: messages are lost here, unless this replica was catching up", func(_ *storedir.Store, s storedir.Stream) (int64, string) {
		return endsBefore(store, s, agreed[s.Group])
	})(store, on)
}

// endsBefore says how many messages up to a sequence a stream lacks, if its state file does not tell of that.
func endsBefore(store *storedir.Store, s storedir.Stream, seq uint64) (int64, string) {
	last, sure := lastSequence(store, s)
	if n, _ := goneMessages(store, s); n > 0 || !sure || last >= seq {
		return 0, ""
	}
	return int64(seq - last), fmt.Sprintf("it ends at sequence %s, before %s", measure.Comma(int64(last)), measure.Comma(int64(seq)))
}

// lastSequence is where a stream ends. Blocks tell that only where the last message stays in them: not where
// acknowledgements remove it.
func lastSequence(store *storedir.Store, s storedir.Stream) (last uint64, sure bool) {
	l := s.Log
	if l.Current() || l.Counted != nil && l.Counted.Msgs > 0 && s.Config != nil && s.Config.Retention == "limits" {
		return l.Holds().Last, true
	}
	return 0, l.Blocks == 0 && l.State == nil && store.Whole()
}

// Files of a store by their paths: those that a start cannot do without, and those of which other rules tell.
var (
	vitalFile  = regexp.MustCompile(`^[^/]+/streams/.*(/meta\.\w+|\.key|/msgs)$`)
	judgedFile = regexp.MustCompile(`^[^/]+/(streams/.*/index\.db|_js_/.*/snap\.[\d.]+|_js_/_meta_/snapshots)$`)
)

// unread is the rule that finds the files which were not read and mean this.
func unread(about *finding.About, what string) func(*storedir.Store, Volume) *finding.Finding {
	return func(store *storedir.Store, _ Volume) *finding.Finding {
		where := items(slices.DeleteFunc(slices.Clone(store.Unread.Items), func(i storedir.Item) bool {
			switch {
			case !i.Damaged:
				return about != finding.NotRead
			case i.Path == storedir.MetaGroupPath:
				return true
			case vitalFile.MatchString(i.Path):
				return about != finding.DamagedMeta
			}
			return about != finding.DamagedFile || judgedFile.MatchString(i.Path)
		}))
		return about.In(where, "%s %s", measure.Plural(len(where), "file"), what)
	}
}

func noMetaGroup(store *storedir.Store, _ Volume) *finding.Finding {
	if !slices.ContainsFunc(store.Unread.Items, func(i storedir.Item) bool { return i.Path == storedir.MetaGroupPath }) {
		return nil
	}
	return finding.NoMetaGroup.Says("streams have several replicas, and there is no Raft directory _meta_: it is gone, or this server is in no cluster and does not load them")
}

func damagedBlocks(store *storedir.Store, _ Volume) *finding.Finding {
	if store.Deep == nil || store.Deep.Damaged == 0 {
		return nil
	}
	f := finding.DamagedBlock.Says("%s with a damaged record", measure.Plural(store.Deep.Damaged, "block"))
	for _, d := range store.Deep.Damages {
		text := fmt.Sprintf("%s at byte %s, after sequence %s: %v", d.Path, measure.Comma(d.Offset), measure.Comma(int64(d.After)), d.Why)
		if d.Last {
			text += " (the last block)"
		} else {
			f.Status = results.Fail
		}
		f.Where = append(f.Where, text)
	}
	return f
}

func damagedSnapshots(store *storedir.Store, _ Volume) *finding.Finding {
	var where []string
	for _, g := range store.Groups {
		if s := g.Snapshot; s != nil && !s.Intact && !g.Meta() {
			where = append(where, g.Name+" "+g.Asset)
		}
	}
	return finding.DamagedSnapshot.In(where, "%s with a wrong checksum", measure.Plural(len(where), "Raft snapshot"))
}

func lostMetaSnapshot(store *storedir.Store, _ Volume) *finding.Finding {
	damaged := func(g storedir.Group) bool { return g.Meta() && g.Snapshot != nil && !g.Snapshot.Intact }
	missing := func(i storedir.Item) bool {
		return i.Damaged && strings.HasSuffix(i.Path, storedir.MetaGroupPath+"/snapshots")
	}
	sealed := func(g storedir.Group) bool { return g.Meta() && g.Snapshot == nil && g.Log.EncryptedBlocks > 0 }
	switch {
	case slices.ContainsFunc(store.Groups, damaged), slices.ContainsFunc(store.Unread.Items, missing):
		return finding.NoMetaSnapshot.Says("the Raft snapshot of _meta_ is damaged or missing: the next start may delete this server's streams")
	case slices.ContainsFunc(store.Groups, sealed) && len(store.Streams) > 0 && store.Whole():
		f := finding.NoMetaSnapshot.Says("_meta_ has no Raft snapshot, and its encrypted log does not tell whether it had one: if so, the next start may delete this server's streams")
		f.Status = results.Inconclusive
		f.After = slices.Insert(f.After, 0, "a server writes the first one within minutes, unless meta_compact is set: if this one is new in its cluster, look again later, and go no further")
		return f
	}
	return nil
}
