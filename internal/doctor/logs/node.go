package logs

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
)

// segment holds the lines of one process in one LogInput. Only all segments together show which
// belong to the same node.
type segment struct {
	label, name       string
	version, storeDir string
	temporary         bool // the server warned that its store is temporary
	first, last       time.Time
	transitions       []transition
	started, stopped  time.Time // start of the process and of its shutdown
	active            bool      // the process started or connected to a peer
	warned            bool      // it logged a warning that is not routine
	signaled          bool      // a line has a signal
	previous          *segment  // with the same prefix and PID
	dialing           bool      // its latest attempt to connect to a route failed
	crash             crashTrace
	inLongSyscall     bool // in the stack of a goroutine that has been in a system call for minutes
}

// transition is a lifecycle event.
type transition struct {
	at      time.Time
	kind    serverlog.Kind
	oom     bool
	segment *segment
}

// isTransition reports whether kind is a lifecycle event, such as a start, an election or a crash.
func isTransition(kind serverlog.Kind) bool {
	switch kind {
	case serverlog.Starting, serverlog.StoreDirectory, serverlog.Bootstrapping, serverlog.Recovering, serverlog.RestoreStarting,
		serverlog.StreamRestored, serverlog.Ready, serverlog.MetaLeader, serverlog.MetaLeaderNone,
		serverlog.Died, serverlog.Panic, serverlog.UnitFailed, serverlog.OutOfResources:
		return true
	}
	return kind.IsShutdown()
}

// addTransition stores the lifecycle event e, unless it is a repetition, and reports whether it did.
func (s *segment) addTransition(e *serverlog.Event) bool {
	if e.Kind == serverlog.Starting {
		s.started = e.At
		s.stopped = time.Time{}
	} else if e.Kind.IsShutdown() && s.stopped.IsZero() {
		s.stopped = e.At
	}
	t := transition{e.At, e.Kind, e.Subject == "oom-kill" || e.Fault == serverlog.NoMemory, s}
	restoring := e.Kind == serverlog.RestoreStarting || e.Kind == serverlog.StreamRestored
	if n := len(s.transitions); n > 0 && restoring && s.transitions[n-1].kind == serverlog.StreamRestored {
		return false
	}
	s.transitions = append(s.transitions, t)
	return true
}

// serverIDLength is the length of a server's ID, which is its name unless server_name is set.
const serverIDLength = 56

var storeDirPattern = regexp.MustCompile(`(?:/[^"':\s]*|[A-Z]:\\[^"':]*)[/\\]jetstream\b`)

// storeDirIn returns the JetStream directory in a file error, or "".
func storeDirIn(text string) string { return storeDirPattern.FindString(text) }

// recordServerInfo records the server's name, version, store directory and state from e.
func (s *segment) recordServerInfo(e *serverlog.Event) {
	switch e.Kind {
	case serverlog.Starting, serverlog.Ready:
		s.active = true
	case serverlog.RouteCreated:
		s.active = true
		s.dialing = false
	case serverlog.ServerName:
		if len(e.Subject) != serverIDLength {
			s.name = truncate(e.Subject)
		}
	case serverlog.Version:
		s.version = truncate(e.Subject)
	case serverlog.StoreDirectory:
		s.storeDir = strings.Clone(e.Subject)
	case serverlog.TemporaryStore:
		s.temporary = true
	}
	if s.storeDir == "" && e.Fault != "" && strings.Contains(e.Text, "jetstream") {
		s.storeDir = truncate(storeDirIn(e.Text))
	}
}

// node is one server, with the latest values of its segments.
type node struct {
	name, version, storeDir string
	temporary               bool
	first, last             time.Time
	runs                    []*run
}

// run is the lifetime of one nats-server process.
type run struct {
	segment           *segment  // that contains its start; nil if the log begins later
	start, ready, end time.Time // end is the first sign of its exit or, failing that, the next start
	seen              map[serverlog.Kind]bool
	oom, replaced     bool
	stopped           bool           // it began an orderly shutdown
	lastStep          time.Time      // of that shutdown
	leaderAt          time.Time      // latest election of a meta leader
	leaderless        [][2]time.Time // periods from the loss of the meta leader to the next election
	waiting           bool           // no election has followed the loss at leaderLost
	leaderLost        time.Time
}

// clustered reports whether the process started JetStream in clustered mode.
func (r *run) clustered() bool {
	return r.seen[serverlog.Bootstrapping] || r.seen[serverlog.Recovering]
}

// shutdownUnfinished reports whether the process began a shutdown, and the log shows neither its end nor a crash.
func (r *run) shutdownUnfinished() bool {
	return r.stopped && !r.seen[serverlog.Exiting] && !r.crashed() && !r.oom
}

// killed reports whether the process ended without a shutdown or an error of its own.
func (r *run) killed() bool {
	ended := r.stopped || r.crashed()
	vanished := !ended && (r.replaced || r.seen[serverlog.UnitFailed])
	return r.oom || vanished
}

// failed reports whether the process ended abnormally, or was replaced during its recovery.
func (r *run) failed() bool {
	return r.killed() || r.crashed() || r.replaced && r.interruptedRecovery()
}

// killedDuring reports whether the process ran when t was logged, and was killed soon after.
func (r *run) killedDuring(t *tally) bool {
	overlaps := !t.first.After(r.end) && !t.last.Before(r.start)
	return overlaps && r.end.Sub(t.last) <= loopWindow && r.killed()
}

// crashed reports whether the run logged a fatal error or a panic.
func (r *run) crashed() bool {
	return r.seen[serverlog.Died] || r.seen[serverlog.Panic]
}

// shortLived reports whether the process was replaced within the time in which a failing probe restarts a pod.
func (r *run) shortLived() bool {
	return r.replaced && !r.start.IsZero() && r.end.Sub(r.start) < probeWindow
}

// buildNodes assigns the segments to nodes, sorted by name. A segment without a server name takes
// that of the others with its label, if they agree.
func buildNodes(segments []*segment) ([]*node, map[*segment]*node) {
	segments = slices.Clone(segments)
	slices.SortStableFunc(segments, func(a, b *segment) int { return a.first.Compare(b.first) })
	labelNames := map[string]string{}
	for _, s := range segments {
		if name, ok := labelNames[s.label]; s.name != "" && !ok {
			labelNames[s.label] = s.name
		} else if s.name != "" && name != s.name {
			labelNames[s.label] = s.label
		}
	}
	byName := map[string]*node{}
	nodeOf := map[*segment]*node{}
	transitions := map[*node][]transition{}
	for _, s := range segments {
		name := cmp.Or(s.name, labelNames[s.label], s.label)
		n := cmp.Or(byName[name], &node{name: name})
		byName[name] = n
		nodeOf[s] = n
		if s.storeDir != "" || s.temporary {
			n.storeDir = s.storeDir
			n.temporary = s.temporary || diagnosis.IsTemporary(s.storeDir)
		}
		n.version = cmp.Or(s.version, n.version)
		n.first, n.last = earliest(n.first, s.first), latest(n.last, s.last)
		transitions[n] = append(transitions[n], s.transitions...)
	}
	nodes := slices.SortedFunc(maps.Values(byName), func(a, b *node) int { return cmp.Compare(a.name, b.name) })
	for _, n := range nodes {
		n.buildRuns(transitions[n])
	}
	return nodes, nodeOf
}

// buildRuns splits the node's lifecycle events into one run per process.
func (n *node) buildRuns(transitions []transition) {
	slices.SortStableFunc(transitions, func(a, b transition) int { return a.at.Compare(b.at) })
	r := &run{seen: map[serverlog.Kind]bool{}}
	n.runs = []*run{r}
	for _, t := range transitions {
		switch t.kind {
		case serverlog.Starting:
			p := t.segment.previous
			followsProblem := p != nil && p.signaled && cmp.Or(p.name, n.name) == n.name
			if sameTime := !t.at.IsZero() && t.at.Equal(r.start); sameTime && r.segment != nil && !followsProblem {
				continue // the same line in two files
			}
			wasRunning := r.segment != nil || r.seen[serverlog.Ready] || followsProblem
			r.replaced = wasRunning || t.at.Sub(n.first) >= time.Second
			r.end = cmp.Or(r.end, t.at)
			r = &run{segment: t.segment, start: t.at, seen: map[serverlog.Kind]bool{}}
			n.runs = append(n.runs, r)
		case serverlog.Ready:
			if r.ready.IsZero() && r.end.IsZero() && t.segment == r.segment { // otherwise the log lacks the start of this process
				r.ready = t.at
			}
		case serverlog.MetaLeaderNone:
			if !r.waiting && !r.stopped {
				r.leaderLost = t.at
				r.waiting = true
			}
		case serverlog.MetaLeader:
			if r.waiting && r.end.IsZero() && t.at.Sub(r.leaderLost) > electionTime {
				r.leaderless = append(r.leaderless, [2]time.Time{r.leaderLost, t.at})
			}
			r.leaderAt = t.at
			r.waiting = false
		case serverlog.OutOfResources:
			r.waiting = false
		case serverlog.StopSignal, serverlog.LameDuck, serverlog.ShuttingDown, serverlog.Exiting:
			r.end = cmp.Or(r.end, t.at)
			if !r.stopped || t.kind != serverlog.StopSignal { // a further signal has no effect
				r.lastStep = t.at
			}
			r.stopped = true
		case serverlog.Died, serverlog.Panic, serverlog.UnitFailed:
			r.end = cmp.Or(r.end, t.at)
			r.oom = r.oom || t.oom
		}
		r.seen[t.kind] = true
	}
}

// runIndex returns the index of the run that logged a line of seg at the given time.
func (n *node) runIndex(at time.Time, seg *segment) int {
	if at.IsZero() {
		return max(0, slices.IndexFunc(n.runs, func(r *run) bool { return r.segment == seg }))
	}
	i, _ := slices.BinarySearchFunc(n.runs[1:], at, func(r *run, at time.Time) int { return cmp.Or(r.start.Compare(at), -1) })
	return i
}

// versionBefore reports whether the node's version is known and older than 2.minor.patch.
func (n *node) versionBefore(minor, patch int) bool {
	var v [3]int
	count, _ := fmt.Sscanf(n.version, "%d.%d.%d", &v[0], &v[1], &v[2])
	return count == len(v) && slices.Compare(v[:], []int{2, minor, patch}) < 0
}

func nodeNames(nodes []*node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.name)
	}
	return names
}
