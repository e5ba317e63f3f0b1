package store

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/storedir"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/results/measure"
)

// Page shows an inspection.
func (i *Inspection) Page() page.Page {
	costs := page.Part{Title: "What it will cost"}
	for _, c := range i.Costs {
		costs.Lines.Add(c.Title, c.sentence())
	}
	p := page.Page{Command: "inspect", Status: i.Status.String()}
	p.Lines, p.Parts = i.answer()
	p.Parts = append(p.Parts, page.Part{Title: "Looked at", Lines: page.Lines{{Name: "store", Value: i.Summary()}}}, costs)
	p.Parts = append(append(p.Parts, i.rehearsals()...), i.streams(), i.indexes(), i.consumers(), i.groups(), i.unread())
	return p
}

// answer is what stands out, and what to do, in a few lines.
func (i *Inspection) answer() (page.Lines, []page.Part) {
	if len(i.Findings) > 0 {
		return finding.Answer(i.Status, i.Findings)
	}
	encrypted := slices.ContainsFunc(i.Store.Streams, func(s storedir.Stream) bool { return s.Cipher != storedir.Plain })
	return page.Lines{{Name: finding.Words[i.Status], Value: "nothing about this store stands out; what was removed whole may leave no trace" +
		page.If(encrypted, ", nor a lost block of its encrypted streams") +
		page.If(i.Store.OnlyUser != 0, "; some files are open to user %d alone: whether the server runs as that is not known", i.Store.OnlyUser) +
		page.If(i.wantsVersion(), "; some versions lose data with such a store (name yours: --nats-version)") +
		page.If(i.Store.Deep == nil, "; its blocks were not read (--deep)") + page.If(i.Rehearsal == nil, "; no restart was tried (--rehearse)")}}, nil
}

// Summary is what the store is made of, in a sentence.
func (i *Inspection) Summary() string {
	s := i.Store
	if s.ReadAt.IsZero() {
		return s.Dir + ": not read"
	}
	accounts, consumers := map[string]bool{}, 0
	for _, stream := range s.Streams {
		accounts[stream.Account] = true
		consumers += len(stream.Consumers)
	}
	text := fmt.Sprintf("%s: %s in %s; %s, %s, %s, %s", s.Dir, page.Size(s.Bytes), measure.Plural(s.Files, "file"),
		measure.Plural(len(accounts), "account"), measure.Plural(len(s.Streams), "stream"), measure.Plural(consumers, "consumer"), measure.Plural(len(s.Groups), "Raft group"))
	if d := s.Deep; d != nil {
		text += fmt.Sprintf("; %s in %s read (%s), %s encrypted and not checked", measure.Plural(d.Records, "record"), measure.Plural(d.Blocks, "block"), page.Size(d.Bytes), measure.Plural(d.Encrypted, "block"))
	}
	if i.Free != nil {
		text += "; " + page.Size(i.Free.Bytes) + " free"
	}
	return text + i.rehearsed()
}

// table is one with a row for each of n things, up to as many as a person wants.
func (i *Inspection) table(title string, n int, row func(int) []string, columns ...string) page.Part {
	p := page.Part{Title: title, Columns: columns}
	shown := n
	if i.Top > 0 {
		shown = min(n, i.Top)
	}
	for at := range shown {
		p.Rows = append(p.Rows, row(at))
	}
	if shown < n {
		p.Rest = "… and " + measure.Plural(n-shown, "more row") + " (--top 0 shows all)"
	}
	return p
}

func (i *Inspection) streams() page.Part {
	return i.table("Streams, the largest first", len(i.Store.Streams), func(n int) []string { return i.streamRow(i.Store.Streams[n]) },
		"account > stream", "#R", "retention", "#on disk", "#messages", "#first", "#last", "#subjects", "#deletes", "#blocks", "#block size", "#small", "kind", "#state", "#age", "next start", "#consumers")
}

func (i *Inspection) streamRow(s storedir.Stream) []string {
	replicas, retention, kind := "?", "?", "plain"
	if s.Config != nil {
		replicas, retention = strconv.Itoa(s.Config.Replicas), s.Config.Retention
		if s.Config.Compression != "none" {
			kind = s.Config.Compression
		}
	}
	if s.Cipher != storedir.Plain {
		kind = strings.TrimPrefix(kind+" ", "plain ") + string(s.Cipher)
	}
	blockSize, small := "?", "?"
	if s.Log.BlockSize > 0 {
		blockSize, small = page.Size(s.Log.BlockSize), measure.Comma(s.Log.Small)
	}
	known := []string{"?", "?", "?", "?", "?"}
	if c := s.Log.Holds(); c != nil {
		known = []string{measure.Comma(int64(c.Msgs)), measure.Comma(int64(c.First)), measure.Comma(int64(c.Last)), "?", measure.Comma(int64(c.Deleted))}
		if c.Subjects != nil {
			known[3] = measure.Comma(int64(*c.Subjects))
		}
	}
	state, age := "none", ""
	if st := s.Log.State; st != nil {
		state, age = page.Size(st.Bytes), i.age(st.Written)
	}
	row := append([]string{s.Account + " > " + s.Name, replicas, retention, page.Size(s.Bytes)}, known...)
	return append(row, measure.Comma(s.Log.Blocks), blockSize, small, kind, state, age, nextStart(s.Log), measure.Comma(int64(len(s.Consumers))))
}

// indexes have a row for each thing that waits or is copied in a stream.
func (i *Inspection) indexes() page.Part {
	var rows [][]string
	for _, s := range i.Store.Streams {
		for _, of := range []struct {
			what  string
			index *storedir.Index
		}{{"messages with a TTL", s.Log.Expiries}, {"scheduled messages", s.Log.Schedules}, {"sources", s.Log.Sources}} {
			if x := of.index; x != nil {
				rows = append(rows, []string{s.Account + " > " + s.Name, of.what, measure.Comma(int64(x.Count)), i.due(x.Next), measure.Comma(int64(x.Last)), page.Size(x.Bytes), i.age(x.Written)})
			}
		}
	}
	return i.table("Expiries, schedules and sources", len(rows), func(n int) []string { return rows[n] }, "account > stream", "what", "#entries", "first due", "#up to seq", "#file", "#age")
}

// age is how old something was when the store was read.
func (i *Inspection) age(written time.Time) string {
	return page.Duration(i.Store.ReadAt.Sub(written).Round(time.Second))
}

// due says how far away a time is.
func (i *Inspection) due(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	left := at.Sub(i.Store.ReadAt).Round(time.Second)
	if left < 0 {
		return page.Duration(-left) + " ago"
	}
	return "in " + page.Duration(left)
}

// nextStart says what a start would do with the log as it lies there.
func nextStart(l storedir.Log) string {
	switch {
	case l.State == nil && l.Blocks == 0:
		return "empty"
	case l.State == nil:
		return "reads all blocks"
	case l.State.Outdated == "" && !l.State.Known:
		return "should use state"
	case l.State.Outdated == "":
		return "uses state"
	case l.State.Guessed:
		return "may read all blocks"
	}
	return "reads all blocks"
}

func (i *Inspection) consumers() page.Part {
	all := i.largestConsumers()
	return i.table("Consumers, the largest state first", len(all), func(n int) []string {
		row := []string{all[n].name, page.Size(all[n].StateBytes), "?", "?", "?", "?"}
		if st := all[n].State; st != nil {
			row = append(row[:2], measure.Comma(int64(st.DeliveredStream)), measure.Comma(int64(st.AckedStream)), measure.Comma(int64(st.Pending)), measure.Comma(int64(st.Redelivered)))
		}
		return row
	}, "account > stream > consumer", "#state", "#delivered", "#acknowledged", "#pending", "#redelivered")
}

func (i *Inspection) groups() page.Part {
	return i.table("Raft groups, the largest first", len(i.Store.Groups), func(n int) []string {
		group, entries, snap, age, index := i.Store.Groups[n], "?", "none", "", ""
		if group.Entries != nil {
			entries = measure.Comma(int64(*group.Entries))
		}
		if s := group.Snapshot; s != nil {
			snap, age, index = page.Size(s.Bytes), i.age(s.Written), measure.Comma(int64(s.Index))
		}
		return []string{group.Name, group.Asset, measure.Comma(int64(group.Term)), strconv.Itoa(group.Peers), entries, page.Size(group.Log.BlockBytes), measure.Comma(group.Log.Blocks), snap, age, index, nextStart(group.Log)}
	}, "group", "of", "#term", "#peers", "#entries", "#log", "#blocks", "#snapshot", "#age", "#index", "next start")
}

func (i *Inspection) unread() page.Part {
	u := i.Store.Unread
	return i.table("Not read: "+measure.Comma(u.Count), len(u.Items), func(n int) []string { return []string{u.Items[n].Path, u.Items[n].Why} }, "path", "why")
}

// namedConsumer is a consumer with its full name.
type namedConsumer struct {
	storedir.Consumer
	name string
}

func (i *Inspection) largestConsumers() []namedConsumer {
	var all []namedConsumer
	for _, s := range i.Store.Streams {
		for _, c := range s.Consumers {
			all = append(all, namedConsumer{c, s.Account + " > " + s.Name + " > " + c.Name})
		}
	}
	slices.SortStableFunc(all, func(a, b namedConsumer) int { return cmp.Compare(b.StateBytes, a.StateBytes) })
	return all
}

// CSV writes a line for every stream, figures without units: bytes, seconds, counts.
// An empty cell is what is not known.
func (i *Inspection) CSV(w io.Writer) error {
	out := csv.NewWriter(w)
	err := out.Write([]string{
		"account", "stream", "replicas", "retention", "compression", "cipher", "bytes", "files", "blocks", "block_bytes", "largest_block", "block_size",
		"small_blocks", "messages", "message_bytes", "first_seq", "last_seq", "subjects", "deletes", "state_bytes", "state_age_seconds", "next_start", "consumers", "group",
	})
	if err != nil {
		return err
	}
	for _, s := range i.Store.Streams {
		var config, state, file [7]string
		if c := s.Config; c != nil {
			config = [7]string{fmt.Sprint(c.Replicas), c.Retention, c.Compression}
		}
		if st := s.Log.State; st != nil {
			file = [7]string{fmt.Sprint(st.Bytes), fmt.Sprint(int64(i.Store.ReadAt.Sub(st.Written) / time.Second))}
		}
		if c := s.Log.Holds(); c != nil {
			state = [7]string{fmt.Sprint(c.Msgs), fmt.Sprint(c.Bytes), fmt.Sprint(c.First), fmt.Sprint(c.Last), "", fmt.Sprint(c.Deleted)}
			if c.Subjects != nil {
				state[4] = fmt.Sprint(*c.Subjects)
			}
		}
		l := s.Log
		row := slices.Concat([]string{harmlessCell(s.Account), harmlessCell(s.Name)}, config[:3], []string{string(s.Cipher)}, numbers(s.Bytes, s.Files, l.Blocks, l.BlockBytes, l.Largest, l.BlockSize, l.Small),
			state[:6], file[:2], []string{nextStart(l)}, numbers(int64(len(s.Consumers))), []string{harmlessCell(s.Group)})
		if err := out.Write(row); err != nil {
			return err
		}
	}
	out.Flush()
	return out.Error()
}

func numbers(list ...int64) (texts []string) {
	for _, n := range list {
		texts = append(texts, fmt.Sprint(n))
	}
	return texts
}

// harmlessCell keeps a name from being run as a formula by a spreadsheet.
func harmlessCell(name string) string {
	if name != "" && strings.ContainsRune("=+-@", rune(name[0])) {
		name = "'" + name
	}
	return html.Visible(name)
}
