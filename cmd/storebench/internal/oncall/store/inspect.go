// Package store judges a JetStream store directory: what has to be changed, and what the next restart, sync
// or election costs. Others read the directory.
package store

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/measure"
	"storebench/internal/rehearsal"
	"storebench/internal/storedir"
	"storebench/internal/volume"
	"storebench/results"
	"storebench/results/page"
)

// Inspection is what a store directory is made of, what that will cost, and what is to be
// changed.
type Inspection struct {
	// Status is the worst finding's.
	Status   results.Status     `json:"status"`
	Findings []*finding.Finding `json:"findings"` // the worst first
	Costs    []Cost             `json:"costs"`
	Free     *volume.Free       `json:"free,omitempty"` // nil when it is not known
	Slots    int                `json:"max_concurrent_io,omitempty"`
	Store    *storedir.Store    `json:"store"`
	// Rehearsal is nil unless a restart was rehearsed.
	Rehearsal *rehearsal.Report `json:"rehearsal,omitempty"`
	// Top is how many rows a person wants of a table; JSON has them all.
	Top int `json:"-"`
}

// mostWhere bounds the names in a finding.
const mostWhere = 10

// Volume is what is known beside the store.
type Volume struct {
	Free *volume.Free // nil when it is not known
	// Slots is max_concurrent_io, 0 when it is not known.
	Slots int
	Run   Figures
}

// Figures are what a saved run measured on a volume; 0 is what it did not.
type Figures struct {
	Recovery  float64 // bytes/s that a restart reads
	Write     float64 // bytes/s that one writer writes and flushes
	Flush     float64 // seconds of the flush of a small write, on average
	Elections float64 // Raft groups a second that elect at once
}

// Inspect judges a store.
func Inspect(store *storedir.Store, on Volume) *Inspection {
	i := &Inspection{Store: store, Free: on.Free, Slots: on.Slots, Status: results.Pass, Findings: []*finding.Finding{}}
	for _, rule := range storeRules {
		if f := rule(store, on); f != nil {
			f.Where = f.Where[:min(len(f.Where), mostWhere)]
			i.Findings = append(i.Findings, f)
			i.Status = max(i.Status, f.Status)
		}
	}
	slices.SortStableFunc(i.Findings, func(a, b *finding.Finding) int { return cmp.Compare(b.Status, a.Status) })
	i.Costs = costs(store, on)
	return i
}

// Hung is the inspection of a store whose volume gives no answer.
func Hung(dir, why string) *Inspection {
	return &Inspection{
		Status: results.Fail, Findings: []*finding.Finding{finding.VolumeSilent.Says("%s", why)}, Costs: []Cost{},
		Store: &storedir.Store{Dir: dir, Streams: []storedir.Stream{}, Groups: []storedir.Group{}},
	}
}

const (
	slowWrite   = 10 * time.Millisecond // what a vote takes where the volume is not measured
	fewestSlots = 4                     // of a server up to 2.12.13 and 2.14.3 on at most 4 cores
)

// storeRules are asked one after another; a rule that does not fit returns nil.
var storeRules = []func(*storedir.Store, Volume) *finding.Finding{
	streams(finding.MessagesGone, "whose messages are partly gone: blocks are missing, empty or cut short", goneMessages),
	streams(finding.MessagesGone, "whose last messages are gone", beforeConsumer), beforeSnapshot,
	streams(finding.BlockGap, "with missing blocks: messages are lost, unless clients deleted or acknowledged them", blockGap),
	unread(finding.DamagedMeta, "damaged or missing: the next start loses a stream, a consumer or a block"),
	noMetaGroup, lostMetaSnapshot,
	unread(finding.DamagedFile, "damaged or missing: a consumer's state, Raft's, or an index"),
	unread(finding.NotRead, "could not be read: what stands there is not known"),
	streams(finding.KeyRewritten, "whose key was written anew after its configuration", func(_ *storedir.Store, s storedir.Stream) (int64, string) {
		return map[bool]int64{true: 1}[s.KeyRewritten], "meta.key is newer than meta.inf"
	}),
	streams(finding.LikeCompressed, "with blocks that older servers take for compressed ones", func(_ *storedir.Store, s storedir.Stream) (int64, string) {
		return s.Log.LikeCompressed, measure.Counted(s.Log.LikeCompressed, "block")
	}),
	damagedBlocks, damagedSnapshots, stoppedReading, foreignFiles, foreignMounts, tooManyGroups, fullVolume,
	streams(finding.DamagedState, "with a state file that a start cannot use", damagedState),
	streams(finding.StateBehind, "whose state file is an hour or more older than the blocks", staleState),
	streams(finding.StateTooBig, "with more than 1,000,000 subjects or interior deletes", manySubjects),
	streams(finding.SmallBlocks, "with many small blocks", smallBlocks),
	streams(finding.OversizedBlocks, "with blocks that are larger than a block and a message", oversizedBlocks),
	manyEncryptedBlocks, manyConsumers,
	streams(finding.ConsumerState, "with a consumer whose state is over 1 MiB", largeConsumer),
	shrinkingLimit, leftovers,
}

// figure says how much a stream has of something, 0 where that is no trouble, and in words.
type figure func(*storedir.Store, storedir.Stream) (n int64, text string)

// streams is the rule that finds those with a figure.
func streams(about *finding.About, what string, of figure) func(*storedir.Store, Volume) *finding.Finding {
	return func(store *storedir.Store, _ Volume) *finding.Finding {
		where := chosen(store, of)
		return about.In(where, "%s %s", measure.Counted(len(where), "stream"), what)
	}
}

// chosen are the streams with a figure, the largest one first.
func chosen(store *storedir.Store, of figure) (where []string) {
	type row struct {
		n    int64
		text string
	}
	var rows []row
	for _, s := range store.Streams {
		if n, text := of(store, s); n > 0 {
			rows = append(rows, row{n, s.Account + " > " + s.Name + ": " + text})
		}
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.n, a.n) })
	for _, r := range rows {
		where = append(where, r.text)
	}
	return where
}

// electionTime is how long the votes of all groups take at once: a voter writes its term
// and then its vote, each with a slot held.
func electionTime(groups, slots int) time.Duration {
	return time.Duration((2*groups+slots-1)/slots) * slowWrite
}

func tooManyGroups(store *storedir.Store, on Volume) *finding.Finding {
	slots := cmp.Or(on.Slots, fewestSlots)
	took := electionTime(len(store.Groups), slots)
	if took.Seconds() <= finding.Election.Value {
		return nil
	}
	f := finding.GroupsForSlots.Says("%s with %s: an election of all of them takes %s when a synced write takes %s", measure.Counted(len(store.Groups), "Raft group"), measure.Counted(slots, "I/O slot"), page.Duration(took), page.Duration(slowWrite))
	if on.Slots == 0 {
		f.Status = results.Warn
		f.What += "; servers since 2.12.14 and 2.14.4 have 4,096 slots (--max-concurrent-io says how many this one has)"
	}
	return f
}

func fullVolume(_ *storedir.Store, on Volume) *finding.Finding {
	if on.Free == nil {
		return nil
	}
	return finding.Full(*on.Free)
}

// goneMessages finds streams that lack a block, and says how many of their messages can be read where that is known.
func goneMessages(_ *storedir.Store, s storedir.Stream) (int64, string) {
	st, n := s.Log.State, s.Log.Empty
	if st != nil {
		n = max(n, st.Lost)
	}
	if n == 0 {
		return 0, ""
	}
	text := measure.Counted(n, "block") + " missing, empty or cut short"
	switch {
	case st == nil || !st.Known:
	case s.Log.Counted != nil:
		text += fmt.Sprintf("; %s of %s can be read", measure.Grouped(int64(s.Log.Counted.Msgs)), measure.Counted(int64(st.Msgs), "message"))
	default:
		text += fmt.Sprintf("; it had %s (--deep counts what is left)", measure.Counted(int64(st.Msgs), "message"))
	}
	return n, text
}

// blockGap finds streams that lack blocks between others, where no limit removes those and no state file tells of deletes,
// and those whose state file cannot prove a loss.
func blockGap(_ *storedir.Store, s storedir.Stream) (int64, string) {
	c, l := s.Config, s.Log
	if l.State != nil && l.State.Absent > 0 {
		return l.State.Absent, measure.Counted(l.State.Absent, "block") + " of its state file missing or cut short"
	}
	if c == nil || c.Retention != "limits" || c.MaxMsgsPer > 0 || c.Rollup || l.Expiries != nil || l.Current() && uint64(l.Blocks) >= l.State.Blocks ||
		l.State != nil && l.State.Intact && (!l.State.Known || l.State.Deleted > 0 || l.State.Lost > 0) {
		return 0, ""
	}
	n := l.Missing()
	return n, fmt.Sprintf("%s missing between %d.blk and %d.blk", measure.Counted(n, "block"), l.FirstBlock, l.LastBlock)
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
	return int64(seq - last), fmt.Sprintf("it ends at sequence %s, before %s", measure.Grouped(int64(last)), measure.Grouped(int64(seq)))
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
		return about.In(where, "%s %s", measure.Counted(len(where), "file"), what)
	}
}

func noMetaGroup(store *storedir.Store, _ Volume) *finding.Finding {
	if !slices.ContainsFunc(store.Unread.Items, func(i storedir.Item) bool { return i.Path == storedir.MetaGroupPath }) {
		return nil
	}
	return finding.NoMetaGroup.Says("streams have several replicas, and there is no Raft directory _meta_: it is gone, or this server is in no cluster and does not load them")
}

func damagedState(_ *storedir.Store, s storedir.Stream) (int64, string) {
	if st := s.Log.State; st != nil && !st.Intact {
		return 1 + s.Log.BlockBytes, st.Outdated
	}
	return 0, ""
}

func staleState(store *storedir.Store, s storedir.Stream) (int64, string) {
	st := s.Log.State
	if st == nil {
		if store.ReadAt.Sub(s.Log.LastWrite).Seconds() < finding.StaleState.Value {
			return 0, ""
		}
		return s.Log.BlockBytes, "no state file; a start reads " + page.Size(s.Log.BlockBytes)
	}
	late := s.Log.LastWrite.Sub(st.Written)
	if !st.Intact || st.Outdated == "" || late.Seconds() < finding.StaleState.Value {
		return 0, ""
	}
	return s.Log.BlockBytes, fmt.Sprintf("%s behind; a start reads %s", page.Duration(late), page.Size(s.Log.BlockBytes))
}

func manySubjects(_ *storedir.Store, s storedir.Stream) (int64, string) {
	c := s.Log.Holds()
	if c == nil {
		return 0, ""
	}
	subjects, text := uint64(storedir.MostSubjects+1), "over "+measure.Grouped(storedir.MostSubjects)
	if c.Subjects != nil {
		subjects, text = *c.Subjects, measure.Grouped(int64(*c.Subjects))
	}
	if float64(max(subjects, c.Deleted)) <= finding.HighCardinal.Value {
		return 0, ""
	}
	return int64(max(subjects, c.Deleted)), fmt.Sprintf("%s subjects, %s interior deletes", text, measure.Grouped(int64(c.Deleted)))
}

func smallBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	l := s.Log
	tiny := l.BlockSize > 0 && float64(l.BlockSize) < finding.TinyBlocks.Value
	if float64(l.Blocks) < finding.FewBlocks.Value || !tiny && 2*l.Small < l.Blocks {
		return 0, ""
	}
	return l.Blocks, fmt.Sprintf("%s blocks, mean %s, block size %s", measure.Grouped(l.Blocks), page.Size(l.BlockBytes/l.Blocks), page.Size(l.BlockSize))
}

func oversizedBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	return s.Log.Oversized, fmt.Sprintf("%s, the largest %s, block size %s", measure.Counted(s.Log.Oversized, "block"), page.Size(s.Log.Largest), page.Size(s.Log.BlockSize))
}

func encryptedBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	if s.Cipher == storedir.Plain {
		return 0, ""
	}
	return s.Log.Blocks, fmt.Sprintf("%s blocks, %s, %s", measure.Grouped(s.Log.Blocks), page.Size(s.Log.BlockBytes), s.Cipher)
}

func manyEncryptedBlocks(store *storedir.Store, _ Volume) *finding.Finding {
	var total, bytes int64
	for _, s := range store.Streams {
		if n, _ := encryptedBlocks(store, s); n > 0 {
			total, bytes = total+n, bytes+s.Log.BlockBytes
		}
	}
	if float64(total) < finding.ManyEncrypted.Value {
		return nil
	}
	return finding.EncryptedBlocks.In(chosen(store, encryptedBlocks), "%s encrypted blocks of %s", measure.Grouped(total), page.Size(bytes))
}

func manyConsumers(store *storedir.Store, _ Volume) *finding.Finding {
	where := chosen(store, func(_ *storedir.Store, s storedir.Stream) (int64, string) {
		if n := len(s.Consumers); float64(n) >= finding.ManyAssets.Value {
			return int64(n), measure.Counted(n, "consumer")
		}
		return 0, ""
	})
	if where == nil && float64(len(store.Groups)) <= finding.ManyAssets.Value {
		return nil
	}
	f := finding.ManyConsumers.Says("%s with 1,000 consumers or more, %s on this server", measure.Counted(len(where), "stream"), measure.Counted(len(store.Groups), "Raft group"))
	f.Where = where
	return f
}

func largeConsumer(_ *storedir.Store, s storedir.Stream) (int64, string) {
	var worst storedir.Consumer
	for _, c := range s.Consumers {
		if c.StateBytes > worst.StateBytes {
			worst = c
		}
	}
	if float64(worst.StateBytes) < finding.LargeConsumer.Value {
		return 0, ""
	}
	return worst.StateBytes, "consumer " + worst.Name + ", " + page.Size(worst.StateBytes)
}

func shrinkingLimit(store *storedir.Store, on Volume) *finding.Finding {
	if on.Free == nil || float64(store.Bytes) <= finding.FileStoreShare.Value*float64(on.Free.Bytes) {
		return nil
	}
	return finding.MaxFileStore.Says("the store (%s) is larger than 75 %% of what is free (%s)", page.Size(store.Bytes), page.Size(on.Free.Bytes))
}

func leftovers(store *storedir.Store, _ Volume) *finding.Finding {
	l := store.Leftovers
	return finding.Leftovers.In(items(l.Items), "%s of %s", measure.Counted(l.Count, "leftover"), page.Size(l.Bytes))
}

func foreignFiles(store *storedir.Store, _ Volume) *finding.Finding {
	return finding.ForeignFiles.In(items(store.Foreign.Items), "%s that the store's user may not read or write", measure.Counted(store.Foreign.Count, "file"))
}

func foreignMounts(store *storedir.Store, _ Volume) *finding.Finding {
	return finding.Mounts.In(items(store.Mounts.Items), "%s of another file system inside the store", measure.Counted(store.Mounts.Count, "mount"))
}

// items are those of a list in words.
func items(list []storedir.Item) (where []string) {
	for _, item := range list {
		where = append(where, item.Path+": "+item.Why)
	}
	return where
}

// What the reading itself met.

func damagedBlocks(store *storedir.Store, _ Volume) *finding.Finding {
	if store.Deep == nil || store.Deep.Damaged == 0 {
		return nil
	}
	f := finding.DamagedBlock.Says("%s with a damaged record", measure.Counted(store.Deep.Damaged, "block"))
	for _, d := range store.Deep.Damages {
		text := fmt.Sprintf("%s at byte %s, after sequence %s: %v", d.Path, measure.Grouped(d.Offset), measure.Grouped(int64(d.After)), d.Why)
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
	return finding.DamagedSnapshot.In(where, "%s with a wrong checksum", measure.Counted(len(where), "Raft snapshot"))
}

func lostMetaSnapshot(store *storedir.Store, _ Volume) *finding.Finding {
	damaged := func(g storedir.Group) bool { return g.Meta() && g.Snapshot != nil && !g.Snapshot.Intact }
	missing := func(i storedir.Item) bool {
		return i.Damaged && strings.HasSuffix(i.Path, storedir.MetaGroupPath+"/snapshots")
	}
	if !slices.ContainsFunc(store.Groups, damaged) && !slices.ContainsFunc(store.Unread.Items, missing) {
		return nil
	}
	return finding.NoMetaSnapshot.Says("the Raft snapshot of _meta_ is damaged or missing: the next start may delete this server's streams")
}

func stoppedReading(store *storedir.Store, _ Volume) *finding.Finding {
	d := store.Deep
	if d == nil || d.Stopped == nil {
		return nil
	}
	f := finding.ReadStopped.In([]string{d.Stopped.Path}, "reading blocks was stopped after %s, because the volume became slow: %s of %s were not read",
		page.Size(d.Stopped.Bytes), measure.Counted(d.Left, "block"), page.Size(d.LeftBytes))
	f.Threshold = fmt.Sprintf("the median of the last 20 reads of 128 KiB, %s, is over twice that of the first 20, %s, and 10 ms above it", page.Seconds(d.Stopped.Last), page.Seconds(d.Stopped.First))
	return f
}
