package logs

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/results"
)

// fromOutside is what a line of others tells that has a meaning.
func fromOutside(m *finding.Meaning, line string) *finding.Finding {
	in := func(text string) string {
		text = strings.Join(strings.Fields(string(m.Like.ExpandString(nil, text, line, m.Like.FindStringSubmatchIndex(line)))), " ")
		return strings.TrimSuffix(strings.ReplaceAll(text, " ()", ""), ":")
	}
	f := finding.Outside.Says("%s", in(m.What))
	f.Now, f.After = []string{in(m.Now[0])}, slices.Clone(m.After)
	if m.After == nil {
		f.Status, f.After = results.Inconclusive, []string{"the log of nats-server itself, of that time, says more: `storebench logs FILE`"}
	}
	return f
}

// containerEnded finds a viewer's word of the container whose lines stand above.
var containerEnded = regexp.MustCompile(`^stream closed\b.* for (?:[\w.-]+/)?([\w.-]+) \(([\w.-]+)\)`)

// addOutside puts what others say of a program before all else where no line is nats-server's, and names a container beside
// the server's whose lines these are, and files that have none.
func (d *Diagnosis) addOutside(l *Lines) {
	if l.others.outside != nil && l.foreign == l.lines {
		d.Status, d.Findings = l.others.outside.Status, []*finding.Finding{l.others.outside}
	}
	if l.Unread != nil && l.foreign < l.lines && !l.notOurs() {
		f := finding.NotLookedAt.Says("no line of %s is nats-server's: fetch it again, or unpack it", page.Names(l.Unread))
		f.Certainty, f.Until = finding.Certain, time.Now().UTC()
		d.Status, d.Findings = max(d.Status, f.Status), append(d.Findings, f)
	}
	if c := l.others.container; c != nil && c[2] != "nats" && len(d.Findings) > 0 && d.Findings[0].Is(finding.NotStarted) {
		f := d.Findings[0]
		f.What = "the container " + c[2] + " of " + c[1] + " did not start, and the server beside it may run" + ": " + f.Line
		f.Told = ""
		f.Now = []string{"mend what the line names in that container: its variables and files are its own: `kubectl describe pod " + c[1] + "`"}
	}
}
