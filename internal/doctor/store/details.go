package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/results/measure"
)

// maxRows limits the length of a table.
const maxRows = 10

// summary holds totals over all streams and Raft groups. Sizes are in bytes.
type summary struct {
	consumers, logs          int64
	blocks, blockBytes, keys int64
	staleBlocks, staleBytes  int64 // of the logs without a current state file
	stateFiles, stateBytes   int64
	tailBytes                int64 // of the last blocks of encrypted logs, which every restart decrypts
	ciphers                  map[storedir.Cipher]bool
}

func summarize(store *storedir.Store) summary {
	sum := summary{ciphers: map[storedir.Cipher]bool{}}
	for _, s := range store.Streams {
		sum.add(s.Log)
		sum.consumers += int64(len(s.Consumers))
		if s.Cipher != storedir.Plain {
			sum.ciphers[s.Cipher] = true
		}
	}
	for _, g := range store.Groups {
		sum.add(g.Log)
	}
	return sum
}

func (s *summary) add(l storedir.Log) {
	s.logs += min(l.Blocks, 1)
	s.blocks += l.Blocks
	s.blockBytes += l.BlockBytes
	s.keys += l.EncryptedBlocks
	if l.EncryptedBlocks > 0 {
		s.tailBytes += l.LastBlockBytes
	}
	if l.State == nil || l.State.Stale {
		s.staleBlocks += l.Blocks
		s.staleBytes += l.BlockBytes
	}
	if l.State != nil {
		s.stateFiles++
		s.stateBytes += l.State.Size
	}
}

// overview returns the contents, size and restart cost of the store for the top of a report.
func overview(f *Facts, sum summary) []page.Part {
	s, part := f.Store, page.Part{Title: "Store"}
	if s.Files == 0 {
		part.Lines.Add("Contents", "no files found in "+s.Dir)
		return []page.Part{part}
	}
	encryption := "not encrypted"
	if len(sum.ciphers) > 0 || sum.keys > 0 {
		encryption = "encrypted"
	}
	for _, c := range slices.Sorted(maps.Keys(sum.ciphers)) {
		if c != storedir.Unknown {
			encryption += fmt.Sprintf(" (%s)", c)
		}
	}
	part.Lines.Add("Contents", page.JoinNonEmpty(measure.Plural(len(s.Streams), "stream"), measure.Plural(sum.consumers, "consumer"), measure.Plural(len(s.Groups), "Raft group")))
	part.Lines.Add("Size", page.JoinNonEmpty(page.Size(s.Bytes), measure.Plural(sum.blocks, "block"), encryption))
	part.Lines.Add("Restart", fmt.Sprintf("after a kill, reads %s (%s) now, at worst all %s",
		measure.Plural(sum.staleBlocks, "block"), page.Size(sum.staleBytes), page.Size(sum.blockBytes)))
	return []page.Part{part}
}

// details returns the tables of a verbose report.
func details(s *storedir.Store, sum summary) []page.Part {
	var problems []storedir.Item
	for _, l := range s.Lists() {
		if l != &s.Leftovers {
			problems = append(problems, l.Items[:min(len(l.Items), maxRows)]...)
		}
	}
	itemRow := func(i storedir.Item) []string { return []string{i.Path, i.Reason} }
	return []page.Part{
		table("Largest streams", s.Streams, maxRows, streamRow, "stream", "#replicas", "#size", "#messages", "#blocks", "#consumers", "format", "state file"),
		table("Largest Raft groups", s.Groups, maxRows, groupRow, "group", "replicates", "#term", "#log", "#blocks", "#snapshot", "state file"),
		costs(s, sum),
		table("Files with problems", problems, len(problems), itemRow, "path", "problem"),
		table("Leftovers ("+page.Size(s.Leftovers.Bytes)+")", s.Leftovers.Items, maxRows, itemRow, "path", "origin"),
	}
}

// table returns a table with a row for each of the first limit items.
func table[T any](title string, items []T, limit int, row func(T) []string, columns ...string) page.Part {
	part := page.Part{Title: title, Columns: columns}
	for _, item := range items[:min(len(items), limit)] {
		part.Rows = append(part.Rows, row(item))
	}
	if len(items) > limit {
		part.Rest = fmt.Sprintf("… and %s more", measure.Comma(int64(len(items)-limit)))
	}
	return part
}

func streamRow(s storedir.Stream) []string {
	replicas, messages, compression := "?", "?", ""
	if s.Config != nil {
		replicas, compression = fmt.Sprint(s.Config.Replicas), strings.TrimPrefix(s.Config.Compression, "none")
	}
	t := s.Log.Totals()
	if s.Log.EmptyBlocks > 0 { // the state file still counts their messages
		t = s.Log.Counted
	}
	if t != nil {
		messages = comma(t.Msgs)
	}
	return []string{
		s.Asset().String(), replicas, page.Size(s.Bytes), messages, measure.Comma(s.Log.Blocks), measure.Comma(int64(len(s.Consumers))),
		cmp.Or(page.JoinNonEmpty(compression, string(s.Cipher)), "plain"), stateStatus(s.Log),
	}
}

func groupRow(g storedir.Group) []string {
	snapshot := "none"
	if g.Snapshot != nil {
		snapshot = page.Size(g.Snapshot.Size)
	}
	return []string{g.Name, g.Asset.String(), comma(g.Term), page.Size(g.Log.BlockBytes), measure.Comma(g.Log.Blocks), snapshot, stateStatus(g.Log)}
}

func stateStatus(l storedir.Log) string {
	switch {
	case l.State == nil:
		return "none"
	case l.State.Stale:
		return "stale"
	}
	return "current"
}

// costs estimates the I/O of routine operations from the code of nats-server 2.15.
func costs(s *storedir.Store, sum summary) page.Part {
	part := page.Part{Title: "I/O per operation", Columns: []string{"operation", "#files", "#bytes", "#fsyncs"}}
	add := func(operation string, files, bytes, fsyncs int64) {
		if files > 0 {
			part.Rows = append(part.Rows, []string{operation, measure.Comma(files), page.Size(bytes), measure.Comma(fsyncs)})
		}
	}
	votes := 2 * int64(len(s.Groups)) // each group writes its term, then its vote: 16 bytes each
	add("restart after a clean shutdown", s.Files-sum.blocks-sum.keys+sum.logs, s.Bytes-sum.blockBytes+sum.tailBytes, 0)
	add("restart after a kill, at worst", s.Files, s.Bytes, 0)
	add("WriteFullState of all logs", sum.stateFiles, sum.stateBytes, sum.stateFiles)
	add("periodic sync of all logs, at least", 2*sum.logs, 0, 2*sum.logs)
	add("election in all Raft groups", votes, 16*votes, votes)
	return part
}
