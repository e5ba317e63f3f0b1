package logs

import "storebench/internal/doctor/finding"

// ofTests is what a program prints that is tested, or built with Go's race detector. It may hold all that a server logs.
const ofTests = "output of tests"

// strangers are the lines of others: how many were looked at, and what they are.
type strangers struct {
	lines     int
	kind      *finding.Meaning
	outside   *finding.Finding // the gravest, and its place in the table
	place     int
	container []string // the pod and the container that a viewer names
}

// enoughStrangers is how many lines show what they are.
const enoughStrangers = 1000

func (s *strangers) add(text string) {
	if s.lines++; s.lines > enoughStrangers {
		return
	}
	if m := finding.Table().Outside.Find(text); m != nil && (s.outside == nil || m.Place < s.place) {
		s.outside, s.place = fromOutside(m, text), m.Place
	}
	if s.container == nil {
		s.container = containerEnded.FindStringSubmatch(text)
	}
	if m := finding.Table().Strangers.Find(text); m != nil && (s.kind == nil || m.Place < s.kind.Place) {
		s.kind = m
	}
}

// tested says whether the lines are of a test, and not of a server that somebody runs.
func (s strangers) tested() bool { return s.kind != nil && s.kind.What == ofTests }

// Answered says whether lines of others tell all that there is to know: why a program did not start, or ended.
func (l *Lines) Answered() bool { return l.others.outside != nil }

// Strangers says what lines look like that are not nats-server's; it is empty where that is not known.
func (l *Lines) Strangers() string {
	if l.others.kind == nil {
		return ""
	}
	return "they look like " + l.others.kind.What
}
