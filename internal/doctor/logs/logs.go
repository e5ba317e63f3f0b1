// Package logs turns what nats-servers logged into a diagnosis: what happened, since when, on which
// nodes, how certain that is with what speaks for and against it, and what to do. Others give it the lines.
//
// It would rather say that it cannot tell than guess. What it takes for a threshold
// stands in nats-server's source; see internal/nats/serverlog.
package logs

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
)

// Lines takes lines in any order and keeps what a diagnosis needs: sums by node, kind
// and time, the starts and ends of servers, and a bounded number of single lines. It
// is not safe for concurrent use.
type Lines struct {
	// Since and Until bound the lines that count; zero is no bound.
	Since, Until time.Time
	// Node chooses the nodes that count by their name; nil takes all.
	Node func(name string) bool
	// Discreet leaves out the subjects of messages, which a ticket must not hold.
	Discreet bool
	// Whole says that the question is how the servers are, and not what the lines mean: few of them are no excerpt then.
	Whole bool
	// Unread are files that were named for a node, and have no line of it: empty, or in a form that is not read.
	Unread []string

	nodes   map[string]*node
	step    time.Duration // of the cells' time; doubled whenever they are too many
	cells   int
	lines   int64
	foreign int64
	quoted  int64 // of the others those that somebody else repeats
	others  strangers
	undated int64
	guessed bool // a line was taken for a notice
	skipped int64
	hung    []*finding.Finding
	read    serverlog.Memo[reading]
}

const (
	firstStep = time.Minute
	lastStep  = 365 * 24 * time.Hour // many nodes with many signs fill the cells within one step, however wide
	// maxCells bounds the memory of cells to some 20 MB.
	maxCells = 40_000
	maxNodes = 256
)

// Source is a file or another stream of lines, by one server or several.
type Source struct {
	logs  *Lines
	label string
	known writer // of the last line
	node  *node
	parts map[writer]*node
	last  time.Time
}

// writer is who wrote a line; without a process, whoever wrote the last one of that source.
type writer struct {
	source  string
	process int
}

// Source begins a stream of lines. The label names the node of lines that do not name
// one themselves.
func (l *Lines) Source(label string) *Source {
	if l.nodes == nil {
		l.nodes, l.step, l.read = map[string]*node{}, firstStep, serverlog.Memo[reading]{}
	}
	return &Source{logs: l, label: label, parts: map[writer]*node{}}
}

// Recognised is how many lines were nats-server's so far, of how many.
func (l *Lines) Recognised() (ours, all int64) { return l.lines - l.foreign, l.lines }

// fewLines may be another container's of the same pod.
const fewLines = 10

// notOurs says whether most lines are not nats-server's, or in a form that nobody knows.
func (l *Lines) notOurs() bool { return l.foreign > fewLines && 2*l.foreign > l.lines }

// Add takes a line. One that is not nats-server's is counted, and nothing of it is kept: a file
// that was named by mistake may hold anything.
func (s *Source) Add(e serverlog.Event) {
	l := s.logs
	l.lines++
	if e.Foreign {
		l.foreign++
		l.others.add(e.Text)
		return
	}
	if e.Quoted {
		l.quoted++
		l.others.add(e.Text)
	}
	if l.Discreet {
		e = discreet(e)
	}
	n := s.nodeOf(e)
	if e.At.IsZero() {
		e.At = s.last
	} else {
		s.last = e.At
	}
	if !e.At.IsZero() && (e.At.Before(l.Since) || !l.Until.IsZero() && e.At.After(l.Until)) {
		l.skipped++
		return
	}
	l.guessed = l.guessed || e.Guessed
	if n.source != s {
		n.source, n.run = s, period{}
	}
	n.run.from, n.run.to = earliest(n.run.from, e.At), e.At
	before := len(n.cells)
	n.take(e, l)
	l.cells += len(n.cells) - before
	l.crowded()
}

// nodeOf is the node of a line: the one that the collector names, else the file's. Each start begins another part of it,
// as only all lines together show whether these are one server's.
func (s *Source) nodeOf(e serverlog.Event) *node {
	by, starts := writer{e.Source, e.Process}, e.Kind == serverlog.Starting
	if s.node != nil && s.known == by && !starts {
		return s.node
	}
	l, key, anybody := s.logs, cmp.Or(nodeName(e.Source), s.label), writer{source: e.Source}
	n := cmp.Or(s.parts[by], s.parts[anybody])
	if n == nil || len(s.parts) >= maxMarks {
		n = l.part(key, "")
	}
	key, last := n.key, n
	if room := len(l.nodes) < maxNodes/2; room && starts && n.lines > 0 {
		n = l.part(key, fmt.Sprintf("\x00%03d", len(l.nodes)))
		last = n
	} else if room && n != cmp.Or(s.parts[anybody], n) { // processes write in turn, and a crash names none
		last = l.part(key, "\x00")
	}
	if len(s.parts) < maxMarks {
		s.parts[by], s.parts[anybody] = n, last
	}
	s.known, s.node = by, n
	return n
}

// part is one of a node.
func (l *Lines) part(key, id string) *node {
	if l.nodes[key+id] == nil && len(l.nodes) >= maxNodes {
		key, id = "other nodes", ""
	}
	if l.nodes[key+id] == nil {
		l.nodes[key+id] = newNode(key)
		l.nodes[key+id].processes = l.nodes[key].processes
	}
	return l.nodes[key+id]
}

// crowded makes cells wider until they are few enough.
func (l *Lines) crowded() {
	for l.cells > maxCells && l.step < lastStep {
		l.step *= 2
		l.cells = 0
		for _, n := range l.nodes {
			n.widen(l.step)
			l.cells += len(n.cells)
		}
	}
}

// namedSubject finds a subject in a line; withinAPI the requests whose subject ends in one of messages.
var (
	namedSubject = regexp.MustCompile(`(?i)\b(?:subject|reply|topic|(?:publish|subscription|reply) (?:to|on|of)) "((?:[^"\\]|\\.)+)`)
	withinAPI    = regexp.MustCompile(`^(\$JS\.(?:[^.]+\.)?API\.(?:DIRECT\.GET|CONSUMER\.CREATE\.[^.]+)\.[^.]+\.).+`)
)

// discreet is a line without subjects of messages.
func discreet(e serverlog.Event) serverlog.Event {
	if e.Level >= serverlog.Trace && e.Level <= serverlog.Info || !strings.Contains(e.Text, `"`) { // costs less than the pattern
		return e
	}
	for _, m := range namedSubject.FindAllStringSubmatch(e.Text, -1) {
		hidden := hiddenSubject
		if !ofStream.MatchString(m[1]) {
			hidden = withinAPI.ReplaceAllString(m[1], "${1}"+hiddenSubject)
		}
		if e.Text = strings.Replace(e.Text, m[0], strings.TrimSuffix(m[0], m[1])+hidden, 1); e.Kind == serverlog.SubscriptionSlow || e.Subject == m[1] {
			e.Subject = hidden
		}
	}
	return e
}

// hiddenSubject stands for one of messages, and is taken for one.
const hiddenSubject = "(subject)"

// Hung adds a log that could not be read, or not to its end, because its volume gives no
// answer.
func (l *Lines) Hung(why string) {
	f := finding.VolumeSilent.Says("%s", why)
	f.Since, f.Certainty = time.Now().UTC(), finding.Certain
	l.hung = append(l.hung, f)
}

// Hangs is how many such logs there are.
func (l *Lines) Hangs() int { return len(l.hung) }
