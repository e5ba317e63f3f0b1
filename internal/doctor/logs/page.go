package logs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// Page shows a diagnosis.
func (d *Diagnosis) Page() page.Page {
	p := page.Page{Command: "logs", Status: d.Verdict.String()}
	p.Lines, p.Parts = d.Answer()
	kinds := page.Part{Title: "Lines of trouble, in the order in which they came", Columns: []string{"kind", "#count", "#worst", "first", "last", "nodes", "streams, groups, connections"}}
	for _, k := range d.Kinds {
		kinds.Rows = append(kinds.Rows, []string{k.Kind, measure.Comma(k.Count), k.Worst, day(k.First), day(k.Last), page.Names(k.Nodes), k.subjects()})
	}
	strip := page.Part{Title: fmt.Sprintf("From %s, %s a column, each row by its largest count", page.Time(d.Strip.Start), page.Duration(d.Strip.Step)), Strip: d.Strip}
	others := page.Part{Title: "At other times", Columns: []string{"from", "to", "status", "what", "nodes"}}
	for _, o := range d.Others {
		others.Rows = append(others.Rows, []string{page.Time(o.From), page.Time(o.To), o.Status.String(), o.What, page.Names(o.Nodes)})
	}
	nodes := page.Part{Title: d.Span(), Columns: []string{"node", "version", "from", "to", "#lines", "#starts"}}
	for _, n := range d.Nodes {
		nodes.Rows = append(nodes.Rows, []string{n.Name, n.Version, page.Time(n.From), page.Time(n.To), measure.Comma(n.Lines), measure.Comma(int64(n.Starts))})
	}
	notes := page.Part{}
	for _, note := range d.Notes {
		notes.Lines.Add("note", note)
	}
	p.Parts = append(p.Parts, kinds, strip, others, nodes, notes)
	return p
}

// Ranked are all findings that make the answer, the gravest first: what is wrong with JetStream, then with connections and
// logins where the lines were chosen for that, then what is not known.
func (d *Diagnosis) Ranked() []*finding.Finding {
	found := slices.Clone(d.Findings)
	for _, f := range d.NotStorage {
		if f.Status != results.Pass {
			found = append(found, f)
		}
	}
	rank := func(f *finding.Finding) int {
		switch {
		case !tellsMore(f):
			return 3
		case f.Is(finding.NotUnderstood, finding.TemporaryStore), f.Is(finding.Unknown) && f.Certainty == finding.Possible && !heldLong(f): // short waits, say
			return 2
		case f.Is(finding.Network) && f.Certainty == finding.Possible && slices.ContainsFunc(d.NotStorage, refusesRoute):
			return 2
		case f.Is(finding.UncleanStop, finding.EndedSilently, finding.NoMetaLeader) && f.Status < results.Fail && slices.ContainsFunc(d.NotStorage, isAway): // which lasts, and may be why
			return 2
		case slices.Contains(d.NotStorage, f):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(found, func(a, b *finding.Finding) int { return rank(a) - rank(b) })
	return found
}

func isAway(f *finding.Finding) bool { return f.Is(finding.ServerAway) }

// refusesRoute says whether a finding is of a route that is refused for a cause that stays, which makes lines of lost ones, too.
func refusesRoute(f *finding.Finding) bool {
	return f.Status != results.Pass && betweenOf(f.Line) == 0 && slices.ContainsFunc(finding.Meanings(), func(m *finding.Meaning) bool { return m.Name == f.Name && lasting(m) })
}

// lasting says whether a meaning is a cause that stays, on a route.
func lasting(m *finding.Meaning) bool {
	return m.Marked(finding.Cause) && (m.Marked(finding.Stays) || m.Marked(finding.Link))
}

// heldLong says whether a finding is of a wait that outlasts the deadlines of connections, and so explains their trouble.
func heldLong(f *finding.Finding) bool { return reread(f.Line).Took >= writeDeadline }

// tellsMore says whether a finding is more than that the server is old, or its start not over.
func tellsMore(f *finding.Finding) bool { return !f.Is(finding.TooOld, finding.StillStarting) }

// Answer is what the logs say, in a few lines.
func (d *Diagnosis) Answer() (page.Lines, []page.Part) {
	stop := page.If(d.Stopped != nil, "%s was asked to stop", finding.Servers(d.Stopped))
	if found := d.Ranked(); len(found) > 0 {
		if d.Lines <= shortLog { // whatever so few lines tell may be why they were chosen
			more := chosen(d.NotStorage, func(f *finding.Finding) bool {
				return f.Status == results.Pass && (ofLine.MatchString(f.Line) || f.Name == "churn")
			})
			at := len(found)
			if at == 1 && found[0].Is(finding.TemporaryStore) { // which a server without settings says at every start
				at = 0
			}
			found = slices.Insert(found, at, more...)
			found[0].Stop = stop
		}
		return finding.Answer(d.Verdict, found)
	}
	text := "no trouble " + page.If(len(d.NotStorage) > 0, "with storage ") + "in the logs of " + finding.Servers(d.names()) +
		page.If(d.Ready, ", which started and became ready%s", page.If(d.Again, " after a stop in order")) + page.If(stop != "", "; %s", stop) +
		"; but logs cannot show a disk that is slow for less than a minute" + page.If(d.Guessed, ", and these have no levels: a new warning would be missed")
	switch {
	case len(d.names()) == 0:
		text = "no line of nats-server's is left of what was asked for: the time, or the node"
	case d.Verdict == results.Inconclusive:
		text = "most of these lines are not nats-server's, or were not understood: " + measure.Comma(d.Foreign) + " of " + measure.Comma(d.Lines)
	case len(d.NotStorage) > 0:
		return finding.Besides(page.Lines{{Name: finding.Words[d.Verdict], Value: text + d.Limits}}, d.NotStorage[0]), finding.Parts(d.NotStorage[1:])
	}
	return page.Lines{{Name: finding.Words[d.Verdict], Value: text + d.Limits}, {Name: "logs", Value: d.Span()}}, finding.Parts(d.NotStorage)
}

// names are the servers of which there are lines.
func (d *Diagnosis) names() (list []string) {
	for _, n := range d.Nodes {
		if n.Lines > 0 {
			list = append(list, n.Name)
		}
	}
	return list
}

// Span says how many lines there are, of when and of how many nodes.
func (d *Diagnosis) Span() string {
	return measure.Plural(d.Lines, "line") + page.If(!d.From.IsZero(), ", %s to %s", page.Time(d.From), page.Time(d.To)) + ", " + measure.Plural(len(d.Nodes), "node")
}

// day is a time without its year.
func day(at time.Time) string {
	if at.IsZero() {
		return "no time"
	}
	return at.Format("01-02 15:04:05")
}

// subjects are a few of what a row is about.
func (k Kind) subjects() string {
	const most, wide = 2, 80
	all := strings.Join(k.Subjects[:min(len(k.Subjects), most)], ", ")
	if k.More || len(k.Subjects) > most {
		all += ", …"
	}
	return text.Snip(all, wide, "…")
}
