// Package logs determines from nats-server logs whether storage caused an incident.
//
// An [Analyzer] reduces each line to a signal and counts the signals per process and minute. Analyze
// groups the counts into incidents and applies the rules to each. Logs can prove a storage problem,
// but never its absence.
package logs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/report/page"
	"storebench/internal/text/units"
)

// Limits that bound the memory of an Analyzer to about 50 MB.
const (
	maxSegments    = 4096
	maxBuckets     = 40_000
	maxTransitions = 100_000
	maxStep        = 365 * 24 * time.Hour
)

// Analyzer accumulates log events. The zero value is ready to use. It is not safe for concurrent use.
type Analyzer struct {
	// Since and Until select lines by time; zero is unbounded. Lines without a time are always selected.
	Since, Until time.Time

	segments    []*segment
	buckets     map[bucketKey]*tally
	step        time.Duration // bucket width; doubles when there are too many
	transitions int
	groups      warningGroups
	elections   elections

	total, foreign, unreadable, selected int64
}

// bucketKey identifies the lines of one signal from one segment in one step.
type bucketKey struct {
	segment *segment
	signal  signal
	start   int64 // Unix time
}

// LogInput is one file or stream. It may contain the lines of several servers.
type LogInput struct {
	analyzer *Analyzer
	label    string
	segments map[processKey]*segment
	process  processKey // of the previous line
	current  *segment
	last     time.Time
}

// processKey identifies a process within a LogInput. PID 0 stands for the latest process with that prefix.
type processKey struct {
	prefix string
	pid    int
}

// Source starts a stream of lines. The label names the node if the lines do not. Rotated files of
// one node must have the same label, and may be added in any order.
func (a *Analyzer) Source(label string) *LogInput {
	if a.buckets == nil {
		a.buckets = map[bucketKey]*tally{}
		a.step = time.Minute
	}
	return &LogInput{analyzer: a, label: label, segments: map[processKey]*segment{}}
}

// Counts returns the number of nats-server's lines and of all lines.
func (a *Analyzer) Counts() (recognized, total int64) { return a.total - a.foreign, a.total }

// Add records one line. Nothing of a foreign line is retained.
func (s *LogInput) Add(e serverlog.Event) {
	a := s.analyzer
	a.total++
	if e.Unreadable {
		a.unreadable++
	}
	if e.Foreign {
		a.foreign++
		return
	}
	if e.At.IsZero() {
		e.At = s.last
	}
	s.last = e.At
	seg := s.segmentOf(&e)
	seg.recordServerInfo(&e)
	tooLate := !a.Until.IsZero() && e.At.After(a.Until)
	outsideWindow := e.At.Before(a.Since) || tooLate
	if !e.At.IsZero() && outsideWindow {
		return
	}
	a.selected++
	seg.first, seg.last = earliest(seg.first, e.At), latest(seg.last, e.At)
	if e.Kind == serverlog.Other && e.Level > serverlog.Unknown && e.Level < serverlog.Warning {
		return
	}
	if isTransition(e.Kind) && a.transitions < maxTransitions && seg.addTransition(&e) {
		a.transitions++
	}
	a.elections.add(seg, &e)
	sig := seg.signalOf(&e)
	if sig != noSignal {
		a.count(seg, sig, &e)
		seg.signaled = true
	}
	for _, aboutCrash := range seg.crash.signalsOf(&e) {
		a.count(seg, aboutCrash, &e)
		seg.signaled = true
	}
	if e.Level != serverlog.Info && containsAny(e.Text, "catching up", "on catchup request") {
		a.count(seg, catchingUp, &e)
	}
	if sig == healthFailed && replicaBehind.MatchString(e.Text) {
		a.count(seg, probeBehind, &e)
	}
	if !sig.handledByRules() {
		a.groups.add(seg, &e)
	}
}

// segmentOf returns the segment that e belongs to. Each start and each new PID begins a new one.
func (s *LogInput) segmentOf(e *serverlog.Event) *segment {
	w := processKey{e.Source, e.PID}
	starts := e.Kind == serverlog.Starting
	if s.current != nil && w == s.process && !starts {
		return s.current
	}
	a := s.analyzer
	seg := s.segments[w]
	if len(a.segments) >= maxSegments {
		seg = cmp.Or(seg, s.segments[processKey{prefix: w.prefix}], a.segments[maxSegments-1])
	} else {
		if seg == nil || starts {
			seg = &segment{label: cmp.Or(strings.Clone(podName(e.Source)), s.label), previous: seg}
			a.segments = append(a.segments, seg)
		}
		s.segments[w] = seg
		s.segments[processKey{prefix: w.prefix}] = seg
	}
	s.process = w
	s.current = seg
	return seg
}

// podName returns the pod, container or host in a collector's prefix.
func podName(prefix string) string {
	if strings.HasPrefix(prefix, "{") { // the start of a damaged JSON record
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(prefix, "pod/"), ": ")
	if end := strings.IndexAny(name, "/ ›"); end >= 0 {
		return name[:end]
	}
	return name
}

// count adds e to the tally of its segment, signal and time bucket. It widens the buckets if there are too
// many.
func (a *Analyzer) count(seg *segment, sig signal, e *serverlog.Event) {
	key := bucketKey{seg, sig, a.bucketStart(e.At)}
	t := a.buckets[key]
	if t == nil {
		if len(a.buckets) >= maxBuckets && a.step >= maxStep {
			key.start = a.bucketStart(time.Time{})
		}
		t = bucket(a.buckets, key)
	}
	t.add(e)
	for len(a.buckets) > maxBuckets && a.step < maxStep {
		a.step *= 2
		wider := map[bucketKey]*tally{}
		for key, t := range a.buckets {
			key.start = a.bucketStart(t.first)
			bucket(wider, key).merge(t)
		}
		a.buckets = wider
	}
}

// bucketStart rounds a time down to the bucket width, as Unix time.
func (a *Analyzer) bucketStart(at time.Time) int64 {
	return at.Unix() - at.Unix()%int64(a.step/time.Second)
}

// bucket returns the tally for key, creating it if necessary.
func bucket(buckets map[bucketKey]*tally, key bucketKey) *tally {
	if buckets[key] == nil {
		buckets[key] = &tally{}
	}
	return buckets[key]
}

// pastAfter is the time for which a log must continue after a finding to make it history.
const pastAfter = 6 * time.Hour

// Analyze returns the findings for the lines added so far.
func (a *Analyzer) Analyze() diagnosis.Analysis {
	result := diagnosis.Analysis{Source: diagnosis.Logs}
	nodes, nodeOf := buildNodes(a.segments)
	var first, last time.Time
	for _, n := range nodes {
		result.Nodes = append(result.Nodes, diagnosis.Node{Name: n.name, Version: n.version, StoreDir: diagnosis.StoreDirOf(n.storeDir)})
		first, last = earliest(first, n.first), latest(last, n.last)
	}
	observations := a.observations(nodes, nodeOf)
	result.Findings = slices.Concat(
		interruptions(nodes, observations), // first, because they explain the failed health checks and slow starts around them
		incidentFindings(nodes, observations),
		lifecycleFindings(nodes, observations),
		a.elections.findings(nodes, nodeOf),
		a.coverage(nodes),
	)
	for i, f := range result.Findings {
		if !f.Until.IsZero() && last.Sub(f.Until) > pastAfter {
			result.Findings[i].MarkPast()
		}
	}
	if a.selected == 0 {
		return result
	}
	result.Checked = page.JoinNonEmpty(units.Plural(len(nodes), "node"), units.Plural(a.selected, "line"))
	if !first.IsZero() {
		result.Checked += fmt.Sprintf(", %s to %s", page.Time(first), page.Time(last))
	}
	if a.foreign > 0 {
		result.NotChecked = append(result.NotChecked, units.Plural(a.foreign, "unrecognized log line"))
	}
	if a.transitions >= maxTransitions || len(a.segments) >= maxSegments {
		result.NotChecked = append(result.NotChecked, "some server restarts (too many)")
	}
	if a.elections.full {
		result.NotChecked = append(result.NotChecked, "some leader changes (too many)")
	}
	result.Warnings = a.groups.list(nodeOf)
	result.Details = details(observations, a.step)
	return result
}

// maxStrayLines is the number of foreign lines that a short excerpt may contain, such as those of a sidecar.
const maxStrayLines = 10

// coverage returns a finding if too little of the input was examined to call it clean.
func (a *Analyzer) coverage(nodes []*node) []diagnosis.Finding {
	f := diagnosis.Finding{Severity: diagnosis.Inconclusive, Storage: diagnosis.Unknown, Nodes: nodeNames(nodes)}
	mostlyForeign := a.foreign > maxStrayLines && 2*a.foreign > a.total
	switch {
	case a.unreadable > 0:
		f.ID = "log-unreadable"
		f.Summary = "The log of {node} is partly unreadable"
		f.Evidence = []string{fmt.Sprintf("%s of %s are not UTF-8 text, or have lost their line breaks.", units.Comma(a.unreadable), units.Plural(a.total, "line"))}
		f.Steps = []diagnosis.Action{{Text: "Pass the original log. If you joined files with different encodings, such as UTF-16, pass them separately."}}
	case a.total == a.foreign || mostlyForeign:
		f.ID = "log-unrecognized"
		f.Summary = "The log of {node} is mostly unrecognized"
		f.Evidence = []string{fmt.Sprintf("%s of %s are not in a known nats-server format.", units.Comma(a.foreign), units.Plural(a.total, "line"))}
		f.Steps = []diagnosis.Action{{Text: "Pass the server's own log, without the lines of other programs.", Command: "storebench doctor nats-server.log"}}
	case a.selected == 0:
		f.ID = "log-out-of-range"
		f.Summary = "No line of {node} is in range"
		f.Evidence = []string{fmt.Sprintf("The log has %s, none of them between --since and --until.", units.Plural(a.total, "line"))}
		f.Steps = []diagnosis.Action{{Text: "Widen or omit --since and --until. Log times without a zone are read as UTC."}}
	default:
		return nil
	}
	return []diagnosis.Finding{f}
}

// earliest returns the earlier of two times, ignoring a zero one.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
