package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/rehearsal"
	"storebench/internal/page"
	"storebench/results/measure"
)

// AddRehearsal adds what a rehearsed restart showed.
func (i *Inspection) AddRehearsal(r *rehearsal.Report) {
	i.Rehearsal = r
	found := slices.Concat(i.downgrades(), lostByStarts(r), failedStarts(r))
	for _, f := range found {
		f.Where = f.Where[:min(len(f.Where), mostWhere)]
		i.Status = max(i.Status, f.Status)
	}
	i.Findings = append(found, i.Findings...)
	slices.SortStableFunc(i.Findings, func(a, b *finding.Finding) int { return cmp.Compare(b.Status, a.Status) })
}

// startNames are the starts as the heads of tables have them, with the server's version where that is another one.
var startNames = map[rehearsal.Kind]string{
	rehearsal.Next: "next start", rehearsal.Other: "then %s", rehearsal.Back: "back on %s", rehearsal.Crashed: "after a crash", rehearsal.Again: "and once more",
}

// startName is what a start is called in a table.
func startName(s rehearsal.Start) string {
	return strings.Replace(startNames[s.Kind], "%s", s.Version, 1)
}

// afterStart says behind a loss when it is met.
func afterStart(s rehearsal.Start) string {
	switch s.Kind {
	case rehearsal.Other:
		return "when nats-server " + s.Version + " takes the store over"
	case rehearsal.Back:
		return "when nats-server " + s.Version + " takes the store back"
	case rehearsal.Crashed:
		return "once the blocks are read, as after a crash"
	case rehearsal.Again:
		return "at the second start after a crash"
	}
	return "at the next start"
}

// losses are a finding for each kind of loss; what has the number of streams in front of it.
var losses = []struct {
	of    rehearsal.What
	about *finding.About
	what  string
}{
	{rehearsal.Deleted, finding.RestartDeletes, "deleted from disk"},
	{rehearsal.Gone, finding.RestartLosesStreams, "missing"},
	{rehearsal.Messages, finding.RestartLosesMessages, "with fewer messages"},
	{rehearsal.Fewer, finding.RestartFindsFewer, "with fewer messages than the state file told of"},
	{rehearsal.Unreadable, finding.MessagesUnreadable, "with messages that are counted and cannot be read"},
	{rehearsal.Consumers, finding.RestartLosesConsumers, "with fewer consumers"},
}

// lostByStarts are the losses, a finding for each start and kind.
func lostByStarts(r *rehearsal.Report) (found []*finding.Finding) {
	for _, s := range r.Starts {
		for _, w := range losses {
			var where []string
			for _, l := range r.Losses {
				if l.After != s.Kind || l.What != w.of {
					continue
				}
				text := l.Stream
				if l.Had > 0 {
					text += fmt.Sprintf(": %s of %s", measure.Comma(int64(l.Has)), measure.Comma(int64(l.Had)))
				}
				where = append(where, text+reasonOf(s, l.Stream))
			}
			if where != nil {
				f := w.about.Says("%s %s %s", measure.Plural(len(where), "stream"), w.what, afterStart(s))
				f.Where = where
				found = append(found, f)
			}
		}
	}
	return found
}

// reasonOf is what the server said of a stream that it lost: a line with its name, else the first one about a damage.
func reasonOf(s rehearsal.Start, stream string) (reason string) {
	_, name, _ := strings.Cut(stream, " > ")
	for _, said := range s.Said {
		named := strings.Contains(said.Text, fmt.Sprintf("%q", name)) || strings.Contains(said.Text, "["+name+"]")
		if said.Grave && (named || reason == "") {
			reason = " (" + said.Text + ")"
		}
		if said.Grave && named {
			break
		}
	}
	return reason
}

// failedStarts are servers that did not start, what they complain of besides, and what was not tried.
func failedStarts(r *rehearsal.Report) (found []*finding.Finding) {
	add := func(f *finding.Finding, where ...string) {
		f.Where = where
		found = append(found, f)
	}
	var complaints []string
	for _, s := range r.Starts {
		if s.Failed != "" && s.Failed != rehearsal.TooMuch {
			add(finding.StartFails.Says("nats-server %s does not start on this store (%s)", s.Version, startName(s)), s.Failed)
		}
		for _, said := range s.Said {
			if said.Grave && !slices.Contains(complaints, said.Text) {
				complaints = append(complaints, said.Text)
			}
		}
	}
	if complaints != nil && len(r.Losses) == 0 && found == nil && r.Stopped == "" {
		add(finding.StartComplains.Says("a rehearsed start restored every stream, and says that something is damaged"), complaints...)
	}
	if r.Stopped != "" {
		add(finding.RehearsalIncomplete.Says("not every start was rehearsed: %s", r.Stopped))
	}
	return found
}

// rehearsed is what a summary says of the rehearsal; empty without one.
func (i *Inspection) rehearsed() string {
	r := i.Rehearsal
	if r == nil {
		return ""
	}
	version := r.Starts[0].Version
	text := "; a restart with nats-server " + version + " was rehearsed"
	back := slices.IndexFunc(r.Starts, func(s rehearsal.Start) bool { return s.Kind == rehearsal.Back })
	failed := slices.ContainsFunc(r.Starts, func(s rehearsal.Start) bool { return s.Failed != "" })
	if len(r.Losses) == 0 && !failed && r.Stopped == "" {
		text += ": every stream comes back, after a crash too"
		if back > 0 {
			text += fmt.Sprintf("; it can go to %s and back", r.Starts[back-1].Version)
		}
	}
	if back < 0 && slices.Contains([]string{"2.10", "2.11", "2.12"}, r.Writer) && !strings.HasPrefix(version, r.Writer+".") {
		text += fmt.Sprintf("; nats-server %s wrote the store: whether it can go back there is seen with --nats-server and that program", r.Writer)
	}
	if n := len(r.Changed); n > 0 {
		text += fmt.Sprintf("; a server writes to %s, so the next start looked like one after a crash", measure.Plural(n, "stream"))
	}
	return text
}

// rehearsals are the tables of a rehearsal: its starts, what each restored, and what the servers said.
func (i *Inspection) rehearsals() []page.Part {
	r := i.Rehearsal
	if r == nil {
		return nil
	}
	starts := page.Part{Title: "Rehearsed starts (not seen: what the servers of a cluster decide together, and streams in memory)", Columns: []string{"start", "nats-server", "#took", "#memory", "#written", "#streams"}}
	said := page.Part{Title: "What the rehearsed servers logged", Columns: []string{"start", "level", "#lines", "the first one"}}
	columns := []string{"account > stream", "#in its files"}
	for _, s := range r.Starts {
		title := startName(s)
		starts.Rows = append(starts.Rows, []string{title, s.Version, page.Duration(s.Took.Round(time.Millisecond)), page.Size(s.Memory), page.Size(s.Written), fmt.Sprint(len(s.Streams))})
		for _, line := range s.Said {
			said.Rows = append(said.Rows, []string{title, line.Level, fmt.Sprint(line.Count), line.Text})
		}
		columns = append(columns, "#"+title)
	}
	streams := i.table("Messages after each start", len(i.Store.Streams), func(n int) []string {
		s := i.Store.Streams[n]
		row := []string{s.Account + " > " + s.Name, "?"}
		if messages, is := r.Files[row[0]]; is {
			row[1] = measure.Comma(int64(messages))
		}
		for _, start := range r.Starts {
			cell := "none"
			if restored, is := start.Streams[row[0]]; is {
				cell = measure.Comma(int64(restored.Messages))
			}
			row = append(row, cell)
		}
		return row
	}, columns...)
	return []page.Part{starts, streams, said}
}
