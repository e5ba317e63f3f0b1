package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Thresholds. Those without a source are rules of thumb.
const (
	maxStateLag        = time.Hour // a healthy server writes index.db every 2 to 2.5 minutes
	maxCardinality     = 1_000_000 // highCardinalityThreshold in filestore.go
	manyBlocks         = 100
	smallBlockSize     = 512 << 10
	maxEncryptedBlocks = 1000
	maxConsumerState   = 1 << 20
	// maxGroups is where two 10 ms fsyncs per group, with an I/O semaphore of 4, exceed the
	// shortest election timeout of 4 s (nats-server issue 8434).
	maxGroups = 800
	// maxExamples is the number of streams or files that a finding names.
	maxExamples = 3
)

// check produces a finding if its evidence function returns any sentences.
type check struct {
	id       string
	severity diagnosis.Severity
	storage  diagnosis.Answer
	kind     diagnosis.Kind
	summary  string
	evidence func(*Facts) []string
	note     string            // follows the evidence
	severe   func(*Facts) bool // raises the severity to Failing
	steps    []diagnosis.Step
	urgent   string
}

func (c check) run(f *Facts) (diagnosis.Finding, bool) {
	evidence := c.evidence(f)
	if len(evidence) == 0 {
		return diagnosis.Finding{}, false
	}
	if n := len(evidence); n > maxExamples {
		evidence = append(evidence[:maxExamples-1], fmt.Sprintf("%s more are affected.", measure.Comma(int64(n-maxExamples+1))))
	}
	if c.note != "" {
		evidence = append(evidence, c.note)
	}
	if c.severe != nil && c.severe(f) {
		c.severity = diagnosis.Failing
	}
	return diagnosis.Finding{
		ID: c.id, Severity: c.severity, Storage: cmp.Or(c.storage, diagnosis.None), Kind: c.kind,
		Summary: c.summary, Evidence: evidence, Steps: c.steps, Urgent: c.urgent,
	}, true
}

var (
	compareReplicas = diagnosis.Step{Text: "Compare the replicas on all servers.", Command: diagnosis.QueryServers.Command}
	checkAgain      = diagnosis.Step{Text: "Check again in five minutes, or after a clean shutdown.", Command: diagnosis.InspectStore.Command}
)

// checks are ordered by importance. Those without a severity are advisories.
var checks = []check{{
	id: "store-io-error", severity: diagnosis.Failing, storage: diagnosis.Yes, kind: diagnosis.IOError,
	summary:  "Reading the store fails with I/O errors on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.IOErrors) },
}, {
	id: "meta-group-lost", severity: diagnosis.Failing, storage: diagnosis.Yes, kind: diagnosis.Damaged,
	summary:  "The cluster metadata is missing or damaged on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.LostMeta) },
	note:     "A server that starts without its stream assignments can delete its streams as orphans.",
	urgent:   diagnosis.LostMetaWarning,
}, {
	id: "messages-lost", severity: diagnosis.Failing, storage: diagnosis.Yes, kind: diagnosis.Damaged,
	summary:  "Stored messages are missing on {node}",
	evidence: eachStream(lostMessages),
	note:     "Some nats-server versions keep counting lost messages until a client reads them.",
}, {
	id: "blocks-damaged", severity: diagnosis.Failing, storage: diagnosis.Yes, kind: diagnosis.Damaged,
	summary:  "Message blocks are corrupt on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.DamagedBlocks) },
	note:     "When nats-server loads such a block, it drops everything from the first invalid record on.",
	steps:    []diagnosis.Step{diagnosis.CopyStore, compareReplicas, diagnosis.KernelLog, diagnosis.RestoreData},
}, {
	id: "files-damaged", severity: diagnosis.Failing, storage: diagnosis.Yes, kind: diagnosis.Damaged,
	summary:  "Store files are damaged or missing on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.Damaged) },
	note:     "The next restart can lose the stream, consumer or Raft state that depends on such a file.",
}, {
	id: "key-rewritten", severity: diagnosis.Failing, storage: diagnosis.Likely, kind: diagnosis.Damaged,
	summary: "A stream's encryption key was probably overwritten on {node}",
	evidence: eachStream(func(_ *Facts, s storedir.Stream) string {
		if s.KeyRewritten {
			return "has a meta.key that is newer than the meta.inf it must decrypt"
		}
		return ""
	}),
	note: "This is a bug of nats-server before 2.11.12 and 2.12.4 (pull request 7678), not a disk fault: the next " +
		"restart cannot open the stream. A copy that did not preserve file times looks the same.",
	steps: []diagnosis.Step{
		diagnosis.CopyStore,
		{Text: "If the server is running, back up the stream before the next restart.", Command: "nats stream backup STREAM BACKUP_DIR"},
	},
}, {
	id: "files-denied", severity: diagnosis.Warning, storage: diagnosis.Yes, kind: diagnosis.Permission,
	summary:  "The server's user cannot access store files on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.Denied) },
	note:     "Unless the server runs as another user, a restart skips such streams, and 2.11.9 to 2.15.2 may delete them.",
	severe:   func(f *Facts) bool { return f.Store.UserKnown || f.Store.Unreadable.Count > 0 },
	steps: []diagnosis.Step{
		diagnosis.CopyStore,
		{Text: "Before the next restart, give the server's user access to these files (in Kubernetes: runAsUser and fsGroup)."},
	},
}, {
	id: "store-reads-slow", severity: diagnosis.Warning, storage: diagnosis.Yes, kind: diagnosis.Slow,
	summary:  "Reading the store became slow on {node}",
	evidence: slowReads,
	steps:    []diagnosis.Step{diagnosis.ProbeDisk, {Text: "Check the volume's IOPS, throughput and burst limits."}, diagnosis.FasterVolume},
}, {
	id: "state-file-damaged", severity: diagnosis.Warning, storage: diagnosis.Yes, kind: diagnosis.Damaged,
	summary:  "A state file is corrupt on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.DamagedStates) },
	note:     "This alone loses no messages, but the next restart rebuilds the file from all blocks.",
}, {
	id: "files-unreadable", severity: diagnosis.Inconclusive, storage: diagnosis.Unknown,
	summary:  "Store files were not read on {node}",
	evidence: unreadFiles,
	steps:    []diagnosis.Step{{Text: "Run as the server's user, and specify the target of any symlink.", Command: "storebench doctor {store}"}},
}, {
	id: "blocks-absent", severity: diagnosis.Inconclusive, storage: diagnosis.Unknown,
	summary:  "Messages may be missing on {node}",
	evidence: eachStream(absentMessages),
	note:     "This is normal for a few minutes after deletes, purges or acknowledgments, and during a catch-up.",
	steps:    []diagnosis.Step{checkAgain, compareReplicas},
}, {
	id: "files-incomplete", severity: diagnosis.Inconclusive, storage: diagnosis.Unknown,
	summary:  "Store files are incomplete on {node}",
	evidence: func(f *Facts) []string { return describe(f.Store.Incomplete) },
	note:     "A server that was killed during a write leaves the same state.",
	steps:    []diagnosis.Step{diagnosis.CopyStore, compareReplicas, diagnosis.KernelLog, diagnosis.RestoreData},
}, {
	id: "meta-snapshot-absent", severity: diagnosis.Inconclusive, storage: diagnosis.Unknown,
	summary:  "Cluster metadata may be missing on {node}",
	evidence: absentMetaSnapshot,
	note:     "This is normal in a server's first minutes. If a snapshot was lost, a restart can delete streams.",
	steps:    []diagnosis.Step{{Text: "Check again in five minutes.", Command: "storebench doctor {store}"}, diagnosis.CopyStore},
}, {
	id: "block-looks-compressed", severity: diagnosis.Warning,
	summary: "A nats-server bug endangers messages on {node}",
	evidence: eachStream(func(f *Facts, s storedir.Stream) string {
		n := s.Log.AmbiguousBlocks
		if n > 0 && !natsfs.ValidatesCompressionHeader(f.ServerVersion) {
			return fmt.Sprintf("has %s whose first record is 7,368,035 bytes long", measure.Plural(n, "intact block"))
		}
		return ""
	}),
	note:  "At startup, nats-server before 2.14.7 mistakes such a block for a corrupt compressed one and skips its messages.",
	steps: []diagnosis.Step{diagnosis.CopyStore, {Text: "Use nats-server 2.14.7 or later for the next start."}},
}, {
	id: "state-file-stale", summary: "A restart after a kill will read whole streams: their state files are stale",
	evidence: eachStream(staleState),
	note:     "nats-server normally writes index.db every 2 to 2.5 minutes, and at a clean shutdown.",
}, {
	id: "state-file-skipped", summary: "Streams with over a million subjects or interior deletes slow down shutdown and restart",
	evidence: eachStream(highCardinality),
	note:     "nats-server skips the periodic WriteFullState for them, so a restart after a kill reads every block.",
}, {
	id: "small-blocks", summary: "Many small blocks slow down syncs and restarts",
	evidence: eachStream(smallBlocks),
	note:     "Each block is a file to open and fsync. Typical causes are a tiny max_bytes, per-message TTLs and purges by subject.",
}, {
	id: "encrypted-blocks", summary: "Many encrypted blocks slow down restarts",
	evidence: func(f *Facts) []string {
		n := summarize(f.Store).keys
		if n < maxEncryptedBlocks {
			return nil
		}
		return []string{fmt.Sprintf("A restart after a kill reads and decrypts up to %s blocks, each with its own key file.", measure.Comma(n))}
	},
}, {
	id: "many-raft-groups", summary: "Many Raft groups can saturate the I/O semaphore in an election",
	evidence: func(f *Facts) []string {
		n := int64(len(f.Store.Groups))
		if n <= maxGroups || natsfs.HasMaxConcurrentIO(f.ServerVersion) {
			return nil
		}
		return []string{fmt.Sprintf("An election of all %s groups needs %s fsyncs within 4 s.", measure.Comma(n), measure.Comma(2*n))}
	},
	note: "nats-server before 2.12.14 and 2.14.4 typically allows only 4 to 16 concurrent I/O operations.",
}, {
	id: "consumer-state-large", summary: "Large consumer state causes heavy write load",
	evidence: eachStream(largeConsumer),
	note:     "An active consumer rewrites its whole state up to 10 times per second. It grows with unacknowledged messages.",
}, {
	id: "leftovers", summary: "The store contains leftover files",
	evidence: func(f *Facts) []string { return describe(f.Store.Leftovers) },
	note:     "Keep them: they may hold data that the next start moves into place.",
}}

// describe returns at most maxExamples sentences about the files of l.
func describe(l storedir.List) (sentences []string) {
	shown := l.Items[:min(len(l.Items), maxExamples)]
	if l.Count > maxExamples {
		shown = shown[:min(len(shown), maxExamples-1)]
	}
	for _, item := range shown {
		sentences = append(sentences, item.Path+": "+item.Reason+".")
	}
	rest := l.Count - int64(len(shown))
	if rest > 0 {
		sentences = append(sentences, measure.Comma(rest)+" more files are affected.")
	}
	return sentences
}

// eachStream returns an evidence function with one sentence for each stream for which predicate
// returns a phrase such as "has 3 empty blocks".
func eachStream(predicate func(*Facts, storedir.Stream) string) func(*Facts) []string {
	return func(f *Facts) (sentences []string) {
		for _, s := range f.Store.Streams {
			if phrase := predicate(f, s); phrase != "" {
				sentences = append(sentences, fmt.Sprintf("Stream %s %s.", s.Asset(), phrase))
			}
		}
		return sentences
	}
}

func comma(n uint64) string { return measure.Comma(int64(n)) }

// lostMessages describes definite message loss in s: missing or truncated blocks, or a consumer ahead of
// the stream. It returns "" if there is none.
func lostMessages(f *Facts, s storedir.Stream) string {
	state := cmp.Or(s.Log.State, &storedir.State{})
	if n := max(s.Log.EmptyBlocks, state.LostBlocks); n > 0 {
		phrase := "has " + measure.Plural(n, "missing or truncated block")
		if state.Decoded && s.Log.Counted != nil && s.Log.Counted.Msgs < state.Msgs {
			phrase += fmt.Sprintf(": %s of %s messages are readable", comma(s.Log.Counted.Msgs), comma(state.Msgs))
		}
		return phrase
	}
	last, known := lastSequence(f.Store, s)
	if !known || s.Config == nil || s.Config.Replicas > 1 { // a replicated consumer can be ahead of this replica
		return ""
	}
	for _, c := range s.Consumers {
		// A consumer that has delivered nothing may be waiting for a future sequence.
		if c.State != nil && c.State.DeliveredConsumer > 0 && c.State.DeliveredStream > last {
			return fmt.Sprintf("ends at sequence %s, but consumer %s has delivered up to %s", comma(last), c.Name, comma(c.State.DeliveredStream))
		}
	}
	return ""
}

// lastSequence returns the last sequence of s, if known. The blocks alone show it only with limits
// retention: acknowledgments can remove the last message.
func lastSequence(store *storedir.Store, s storedir.Stream) (last uint64, known bool) {
	l := s.Log
	hasMessages := l.Counted != nil && l.Counted.Msgs > 0
	limitsRetention := s.Config != nil && s.Config.Retention == "limits"
	switch {
	case l.Purging:
		return 0, false
	case l.Current(), hasMessages && limitsRetention:
		return l.Totals().Last, true
	default:
		return 0, l.Blocks == 0 && l.State == nil && store.Complete()
	}
}

// absentMessages describes signs of loss that normal operation can also produce.
func absentMessages(f *Facts, s storedir.Stream) string {
	l, c := s.Log, s.Config
	if lostMessages(f, s) != "" {
		return ""
	}
	if l.State != nil && l.State.AbsentBlocks > 0 {
		return fmt.Sprintf("lacks %s that its state file lists", measure.Plural(l.State.AbsentBlocks, "block"))
	}
	limitsRetention := c != nil && c.Retention == "limits"
	removesBySubject := c != nil && (c.MaxMsgsPerSubject > 0 || c.AllowRollup)
	removesInOrder := limitsRetention && !removesBySubject && !l.HasTimers
	hasAllBlocks := l.State != nil && l.Current() && uint64(l.Blocks) >= l.State.Blocks
	mayHaveDeletes := l.State != nil && (!l.State.Decoded || l.State.Deleted() > 0)
	explained := hasAllBlocks || mayHaveDeletes
	if l.Gaps() > 0 && removesInOrder && !explained {
		return fmt.Sprintf("lacks %s between %d.blk and %d.blk", measure.Plural(l.Gaps(), "block"), l.FirstBlock, l.LastBlock)
	}
	last, known := lastSequence(f.Store, s)
	for i := 0; known && s.Group != "" && i < len(f.Store.Groups); i++ {
		g := &f.Store.Groups[i]
		snap := g.Snapshot
		hasSnapshot := g.Name == s.Group && snap != nil && snap.Stream != nil
		if hasSnapshot && snap.Stream.Last > last && snap.Written.Before(f.Store.ReadAt) {
			return fmt.Sprintf("ends at sequence %s, but its Raft snapshot at %s", comma(last), comma(snap.Stream.Last))
		}
	}
	return ""
}

// absentMetaSnapshot returns evidence if an encrypted meta group has no snapshot.
func absentMetaSnapshot(f *Facts) []string {
	s := f.Store
	absent := slices.ContainsFunc(s.Groups, func(g storedir.Group) bool {
		return g.Name == storedir.MetaGroup && g.Snapshot == nil && g.Log.EncryptedBlocks > 0
	})
	otherwiseIntact := s.Complete() && s.LostMeta.Count == 0
	if absent && len(s.Streams) > 0 && otherwiseIntact {
		return []string{"The meta group has no snapshot, and its encrypted log does not show whether it had one."}
	}
	return nil
}

// unreadFiles returns evidence about the files that were unreadable or skipped.
func unreadFiles(f *Facts) []string {
	if d := f.Store.Deep; d != nil && d.SkippedBlocks > 0 && f.Store.Unreadable.Count == 0 {
		return []string{fmt.Sprintf("To limit the load, verification skipped the remaining %s.", measure.Plural(d.SkippedBlocks, "block"))}
	}
	return describe(f.Store.Unreadable)
}

// slowReads returns evidence if read latency rose during checksum verification.
func slowReads(f *Facts) []string {
	d := f.Store.Deep
	if d == nil || d.Slowdown == nil {
		return nil
	}
	return []string{fmt.Sprintf("The median latency of 128 KiB reads rose from %s to %s after %s.",
		page.Duration(d.Slowdown.Initial), page.Duration(d.Slowdown.Final), page.Size(d.Bytes))}
}

// staleState describes a state file (index.db) that is missing or at least maxStateLag behind the blocks,
// or returns "".
func staleState(f *Facts, s storedir.Stream) string {
	l := s.Log
	if l.State == nil {
		if l.BlockBytes > 0 && f.Store.ReadAt.Sub(l.LastWrite) >= maxStateLag {
			return fmt.Sprintf("has no usable state file for its %s", page.Size(l.BlockBytes))
		}
		return ""
	}
	lag := l.LastWrite.Sub(l.State.Written)
	if l.State.Stale && lag >= maxStateLag {
		return fmt.Sprintf("has a state file that is %s behind its %s of blocks", page.Duration(lag), page.Size(l.BlockBytes))
	}
	return ""
}

// highCardinality describes a stream with more than maxCardinality subjects or interior deletes, or
// returns "".
func highCardinality(_ *Facts, s storedir.Stream) string {
	subjects, deleted := cmp.Or(s.Log.State, &storedir.State{}).Subjects, cmp.Or(s.Log.Totals(), &storedir.Totals{}).Deleted()
	if subjects > maxCardinality {
		return "has " + comma(subjects) + " subjects"
	}
	if deleted > maxCardinality {
		return fmt.Sprintf("has %s interior deletes", comma(deleted))
	}
	return ""
}

func smallBlocks(_ *Facts, s storedir.Stream) string {
	l := s.Log
	if l.Blocks < manyBlocks || l.BlockBytes/l.Blocks >= smallBlockSize {
		return ""
	}
	return fmt.Sprintf("has %s blocks of %s on average (normal: 2 to 8 MiB)", measure.Comma(l.Blocks), page.Size(l.BlockBytes/l.Blocks))
}

func largeConsumer(_ *Facts, s storedir.Stream) string {
	if len(s.Consumers) == 0 {
		return ""
	}
	c := slices.MaxFunc(s.Consumers, func(a, b storedir.Consumer) int { return cmp.Compare(a.StateBytes, b.StateBytes) })
	if c.StateBytes >= maxConsumerState {
		return fmt.Sprintf("has a consumer, %s, with %s of state", c.Name, page.Size(c.StateBytes))
	}
	return ""
}
