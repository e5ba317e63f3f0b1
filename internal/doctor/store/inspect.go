// Package store judges a JetStream store directory: what has to be changed, and what the next restart, sync
// or election costs. Others read the directory.
package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// Inspection is what a store directory is made of, what that will cost, and what is to be
// changed.
type Inspection struct {
	// Status is the worst finding's.
	Status   results.Status     `json:"status"`
	Findings []*finding.Finding `json:"findings"` // the worst first
	Costs    []Cost             `json:"costs"`
	Free     *system.Free       `json:"free,omitempty"` // nil when it is not known
	Slots    int                `json:"max_concurrent_io,omitempty"`
	Store    *storedir.Store    `json:"store"`
	Server   Server             `json:"server,omitzero"`
	// Files are those that may set off a defect of nats-server.
	Files []finding.Place `json:"suspect_files,omitempty"`
	// Rehearsal is nil unless a restart was rehearsed.
	Rehearsal *rehearsal.Report `json:"rehearsal,omitempty"`
	// Top is how many rows a person wants of a table; JSON has them all.
	Top int `json:"-"`
}

// mostWhere bounds the names in a finding.
const mostWhere = 10

// Volume is what is known beside the store.
type Volume struct {
	Free *system.Free // nil when it is not known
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
	i := &Inspection{Store: store, Free: on.Free, Slots: on.Slots, Files: suspectFiles(store), Status: results.Pass, Findings: []*finding.Finding{}}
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
		return s.Log.LikeCompressed, measure.Plural(s.Log.LikeCompressed, "block")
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
		return about.In(where, "%s %s", measure.Plural(len(where), "stream"), what)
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
	f := finding.GroupsForSlots.Says("%s with %s: an election of all of them takes %s when a synced write takes %s", measure.Plural(len(store.Groups), "Raft group"), measure.Plural(slots, "I/O slot"), page.Duration(took), page.Duration(slowWrite))
	if on.Slots == 0 {
		f.Status = results.Warn
		f.What += "; servers since 2.12.14 and 2.14.4 have 4,096 slots (--io-semaphore says how many this one has)"
	}
	return f
}

func fullVolume(_ *storedir.Store, on Volume) *finding.Finding {
	if on.Free == nil {
		return nil
	}
	return finding.Full(*on.Free)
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
	subjects, text := uint64(storedir.MostSubjects+1), "over "+measure.Comma(storedir.MostSubjects)
	if c.Subjects != nil {
		subjects, text = *c.Subjects, measure.Comma(int64(*c.Subjects))
	}
	if float64(max(subjects, c.Deleted)) <= finding.HighCardinal.Value {
		return 0, ""
	}
	return int64(max(subjects, c.Deleted)), fmt.Sprintf("%s subjects, %s interior deletes", text, measure.Comma(int64(c.Deleted)))
}

func smallBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	l := s.Log
	tiny := l.BlockSize > 0 && float64(l.BlockSize) < finding.TinyBlocks.Value
	if float64(l.Blocks) < finding.FewBlocks.Value || !tiny && 2*l.Small < l.Blocks {
		return 0, ""
	}
	return l.Blocks, fmt.Sprintf("%s blocks, mean %s, block size %s", measure.Comma(l.Blocks), page.Size(l.BlockBytes/l.Blocks), page.Size(l.BlockSize))
}

func oversizedBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	return s.Log.Oversized, fmt.Sprintf("%s, the largest %s, block size %s", measure.Plural(s.Log.Oversized, "block"), page.Size(s.Log.Largest), page.Size(s.Log.BlockSize))
}

func encryptedBlocks(_ *storedir.Store, s storedir.Stream) (int64, string) {
	if s.Cipher == storedir.Plain {
		return 0, ""
	}
	return s.Log.Blocks, fmt.Sprintf("%s blocks, %s, %s", measure.Comma(s.Log.Blocks), page.Size(s.Log.BlockBytes), s.Cipher)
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
	return finding.EncryptedBlocks.In(chosen(store, encryptedBlocks), "%s encrypted blocks of %s", measure.Comma(total), page.Size(bytes))
}

func manyConsumers(store *storedir.Store, _ Volume) *finding.Finding {
	where := chosen(store, func(_ *storedir.Store, s storedir.Stream) (int64, string) {
		if n := len(s.Consumers); float64(n) >= finding.ManyAssets.Value {
			return int64(n), measure.Plural(n, "consumer")
		}
		return 0, ""
	})
	if where == nil && float64(len(store.Groups)) <= finding.ManyAssets.Value {
		return nil
	}
	f := finding.ManyConsumers.Says("%s with 1,000 consumers or more, %s on this server", measure.Plural(len(where), "stream"), measure.Plural(len(store.Groups), "Raft group"))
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
	return finding.Leftovers.In(items(l.Items), "%s of %s", measure.Plural(l.Count, "leftover"), page.Size(l.Bytes))
}

func foreignFiles(store *storedir.Store, _ Volume) *finding.Finding {
	return finding.ForeignFiles.In(items(store.Foreign.Items), "%s that the store's user may not read or write", measure.Plural(store.Foreign.Count, "file"))
}

func foreignMounts(store *storedir.Store, _ Volume) *finding.Finding {
	return finding.Mounts.In(items(store.Mounts.Items), "%s of another file system inside the store", measure.Plural(store.Mounts.Count, "mount"))
}

// items are those of a list in words.
func items(list []storedir.Item) (where []string) {
	for _, item := range list {
		where = append(where, item.Path+": "+item.Why)
	}
	return where
}

func stoppedReading(store *storedir.Store, _ Volume) *finding.Finding {
	d := store.Deep
	if d == nil || d.Stopped == nil {
		return nil
	}
	f := finding.ReadStopped.In([]string{d.Stopped.Path}, "reading blocks was stopped after %s, because the volume became slow: %s of %s were not read",
		page.Size(d.Stopped.Bytes), measure.Plural(d.Left, "block"), page.Size(d.LeftBytes))
	f.Threshold = fmt.Sprintf("the median of the last 20 reads of 128 KiB, %s, is over twice that of the first 20, %s, and 10 ms above it", page.Seconds(d.Stopped.Last), page.Seconds(d.Stopped.First))
	return f
}
