package logs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/defect"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// node is what the lines of one server tell.
type node struct {
	key         string
	names       map[string]time.Time // that the server gave itself, and when it last did
	twin        bool                 // it met another server of its name
	version     string
	versionAt   time.Time
	storeDir    string
	cluster     string
	domain      string // of JetStream, at its last start
	domainAt    time.Time
	reloadedOff time.Time // when a reload last ended JetStream
	crashes     crashes
	encrypted   bool
	maxStorage  int64
	temporary   bool
	routed      bool // another server of the cluster was reached
	lines       int64
	first, last time.Time
	source      *Source // of the line that came last
	run         period  // from the first line of that source to that one
	cells       cells
	marks       []mark
	leaders     []mark // those of leaderKinds
	losses      []link // of routes that were lost or not read
	left        []link // routes that the other server closed
	refills     []link // in each life, the first line of a replica that is filled from its leader's first message on
	endings     []ending
	pending     map[string][]sample
	applied     map[string]sample // of a group, since when it has applied so many entries
	processes   map[int]bool      // those that wrote lines
	links       []link
	led         map[string]time.Time // streams and consumers, since when they have a leader
	refused     [8]string            // the last connections whose login was
	anonymous   string               // the last connection that sent no credentials
	known       defect.Log
	reach       reach
	resets      []serverlog.Event // of routes: only all lines together tell which of them were in use
	restored    map[string]sample // streams, with their messages at the last start

	// What settle makes of all lines of a server.
	totals tallies // of all times
	lives  []start
	byTime []cellKey // of the cells
}

// mark is a line of a server's life.
type mark struct {
	at   time.Time
	kind serverlog.Kind
	name string // that the server gives itself there
}

// ending is a slow line: what it tells of ended when it was written.
type ending struct {
	at   time.Time
	took time.Duration
	loop bool   // of a connection, else of a subject
	of   string // which one
	lock bool   // it waits for JetStream's lock, or may
}

// locked finds the subjects whose handlers take JetStream's lock, and the routes that
// bring them.
var locked = regexp.MustCompile(`^\$JS\.API\.|^\$JSC\.| - rid:\d+$`)

// sample is how much a group had pending.
type sample struct {
	at time.Time
	n  int64
}

const (
	maxMarks   = 4_000
	maxEndings = 8_000
	maxGroups  = 200
	maxSamples = 100
)

func newNode(key string) *node {
	return &node{
		key: key, names: map[string]time.Time{}, cells: cells{}, pending: map[string][]sample{}, applied: map[string]sample{}, processes: map[int]bool{}, led: map[string]time.Time{},
		restored: map[string]sample{},
		reach:    reach{failed: map[target]attempts{}, made: map[target]link{}, names: map[string]string{}},
	}
}

// nodeName is the server in what a collector puts before a line: of a pod its name.
func nodeName(source string) string {
	source = strings.TrimPrefix(source, "pod/")
	source, _, _ = strings.Cut(source, ": ")
	for _, cut := range []string{"/", " ", "›", "│"} {
		source, _, _ = strings.Cut(source, cut)
	}
	return source
}

// lifeKinds are those of which every line is kept.
var lifeKinds = map[serverlog.Kind]bool{
	serverlog.Starting: true, serverlog.Ready: true, serverlog.ShuttingDown: true, serverlog.Exiting: true, serverlog.Signal: true,
	serverlog.LameDuck: true, serverlog.Bootstrapping: true, serverlog.Recovering: true, serverlog.Panic: true, serverlog.Died: true,
	serverlog.StartFailed: true, serverlog.JetStreamFailed: true, serverlog.AddressInUse: true,
	serverlog.StoreDirectory: true, serverlog.MaxStorage: true, serverlog.Version: true, serverlog.ServerName: true, serverlog.MonitorListener: true,
}

// goesOn says whether a line is of a signal that stops nothing: for a reload, or a new log file (signal.go in nats-server).
func goesOn(e serverlog.Event) bool {
	return e.Kind == serverlog.Signal && (e.Subject == "hangup" || e.Subject == "user defined signal 1")
}

// leaderKinds are those that tell who leads the meta group, or that nobody does, and the
// ends and starts of the server that tells it.
var leaderKinds = map[serverlog.Kind]bool{
	serverlog.MetaLeaderNone: true, serverlog.MetaLeaderSelf: true, serverlog.MetaLeaderOther: true,
	serverlog.Starting: true, serverlog.ShuttingDown: true, serverlog.Exiting: true, serverlog.Died: true, serverlog.Panic: true,
}

// reading is what a line is a sign of by its own words.
type reading struct {
	of, kind serverlog.Kind // as the line came, and as it counts
	meant    sign           // of its meaning, if it has one
	own      bool           // it counts as that alone
	signs    []sign
}

func readingOf(e serverlog.Event) reading {
	r := reading{of: e.Kind}
	if m := meaningOf(e); m != nil && m.Own() {
		r.meant, r.own = signOf(m, ""), true
		return r
	} else if m != nil {
		r.meant = signOf(m, e.Text)
	}
	if e.Kind == serverlog.DataDamaged && tooLong(e.Text) {
		e.Kind = recordTooLong
	}
	r.kind, r.signs = e.Kind, signsOf(e)
	return r
}

// take counts a line.
func (n *node) take(e serverlog.Event, l *Lines) {
	n.lines++
	n.first, n.last = earliest(n.first, e.At), latest(n.last, e.At)
	n.learn(e)
	n.crashes.take(e)
	n.known.Add(e)
	if routine(e) {
		n.wroteIn(e, l.step)
		return
	}
	if lifeKinds[e.Kind] && !goesOn(e) && len(n.marks) < maxMarks {
		n.marks = append(n.marks, mark{e.At, e.Kind, page.If(e.Kind == serverlog.ServerName && len(e.Subject) != idLength, "%s", e.Subject)})
	}
	if e.Kind == serverlog.NotStorage && strings.Contains(e.Text, " - authentication error") {
		n.refused[n.lines%int64(len(n.refused))] = e.Subject
		if e.Subject == n.anonymous {
			e.Text += " (CONNECT without credentials)"
		}
	} else if of, is := strings.CutSuffix(e.Text, serverlog.NoLogin); is {
		n.anonymous, _, _ = strings.Cut(of, ` - "`)
	} else if e.Kind == serverlog.ReadLoopSlow && e.Subject != "" && slices.Contains(n.refused[:], e.Subject) {
		e.Kind = loginWaited
	}
	r := l.read.Of(e.Level, e.Text, func(string) reading { return readingOf(e) })
	if r.of != e.Kind { // the same words, told by somebody else
		r = readingOf(e)
	}
	if r.meant != "" {
		n.count(r.meant, e, l.step)
	}
	if r.own {
		return
	}
	if e.Kind = r.kind; e.Kind == serverlog.Other && e.Level == serverlog.Debug && strings.HasPrefix(e.Text, "RAFT") {
		if m := behindGroup.FindStringSubmatch(e.Text); m != nil {
			if empty := ofEmptyLog.FindStringSubmatch(e.Text); empty != nil {
				e.Subject = cmp.Or(empty[1], "this server")
				n.count(emptyLog, e, l.step)
			}
			e.Kind, e.Subject = groupBehind, m[1]
		}
	}
	if e.At.IsZero() && e.Storage() {
		l.undated++
	}
	if leaderKinds[e.Kind] && len(n.leaders) < maxMarks && !e.At.IsZero() {
		n.leaders = append(n.leaders, mark{at: e.At, kind: e.Kind})
	}
	n.takeLink(e)
	n.wroteIn(e, l.step)
	switch e.Kind {
	case serverlog.ReadLoopSlow, serverlog.SubscriptionSlow:
		if len(n.endings) < maxEndings && !e.At.IsZero() {
			n.endings = append(n.endings, ending{e.At, e.Took, e.Kind == serverlog.ReadLoopSlow, brief(e.Subject), locked.MatchString(e.Subject)})
		}
	case serverlog.AppendsPending:
		n.sample(e)
		n.countReplica(e, l.step)
	case serverlog.StreamLeader, serverlog.ConsumerLeader:
		if !n.led[e.Subject].IsZero() || len(n.led) < maxMarks {
			n.led[e.Subject] = latest(n.led[e.Subject], e.At)
		}
	case serverlog.StreamRestored:
		n.restore(e.Subject, sample{at: e.At, n: e.Count})
	case serverlog.HealthBehind:
		n.standing(e, l.step)
		n.countReplica(e, l.step)
	}
	if e.Kind != serverlog.Other && !quietKinds[e.Kind] && !notRead(e) {
		n.count(e.Kind, e, l.step)
	}
	for _, s := range r.signs {
		if s == routeLost && closedAtOnce(newTally(e)) && !e.At.IsZero() && len(n.resets) < maxMarks {
			n.resets = append(n.resets, serverlog.Event{Kind: e.Kind, Level: e.Level, At: e.At, Subject: brief(e.Subject), Text: brief(e.Text)})
		} else {
			n.signed(s, e, l.step)
		}
	}
}

// routine says whether a line is of a client that comes, or goes on purpose. Most lines of a busy server are, and they are no sign of anything.
func routine(e serverlog.Event) bool {
	return e.Kind == serverlog.Other && (e.Level == serverlog.Info || e.Level == serverlog.Debug) &&
		(strings.HasSuffix(e.Text, " - Client connection closed: Client Closed") || strings.HasSuffix(e.Text, " - Client connection created"))
}

// wroteIn counts the first line of each further process.
func (n *node) wroteIn(e serverlog.Event, step time.Duration) {
	if e.Process != 0 && !n.processes[e.Process] && len(n.processes) < maxGroups {
		if n.processes[e.Process] = true; len(n.processes) > 1 {
			n.count(anotherLife, e, step)
		}
	}
}

// quietKinds are those of every server's start, and of everyday noise, which tell nothing by their number.
var quietKinds = map[serverlog.Kind]bool{
	serverlog.Version: true, serverlog.ServerName: true, serverlog.ClusterName: true, serverlog.StoreDirectory: true,
	serverlog.Encryption: true, serverlog.ClientListener: true, serverlog.RouteListener: true, serverlog.MonitorListener: true,
	serverlog.MaxStorage: true, serverlog.NotStorage: true, serverlog.Harmless: true, serverlog.RouteCreated: true,
}

// learn takes what a server says of itself at its start.
func (n *node) learn(e serverlog.Event) {
	switch e.Kind {
	case serverlog.ServerName:
		if len(n.names) < maxSubjects {
			n.names[e.Subject] = latest(n.names[e.Subject], e.At)
		}
	case serverlog.DuplicateName:
		n.twin = true
	case serverlog.Version:
		if n.version == "" || !e.At.Before(n.versionAt) {
			n.version, n.versionAt = e.Subject, e.At
		}
	case serverlog.StoreDirectory:
		n.storeDir = e.Subject
		n.inDomain("", e.At) // the line of a domain follows, if there is one
	case serverlog.Other:
		if domain, ok := strings.CutPrefix(strings.TrimSpace(e.Text), "Domain:  "); ok {
			n.inDomain(brief(strings.TrimSpace(domain)), e.At)
		}
	case serverlog.ClusterName:
		n.cluster = e.Subject
	case serverlog.Stack:
		if m := moduleVersion.FindStringSubmatch(e.Text); m != nil {
			n.version = cmp.Or(n.version, m[1])
		}
	case serverlog.Harmless:
		if n.refills == nil && strings.Contains(e.Text, "' resetting first sequence") {
			n.refills = []link{{at: e.At, line: brief(e.Text)}}
		}
	case serverlog.Encryption:
		n.encrypted = true
	case serverlog.MaxStorage:
		n.maxStorage = e.Bytes
	case serverlog.TemporaryStore:
		n.temporary = true
	case serverlog.RouteCreated, serverlog.MetaLeaderSelf, serverlog.MetaLeaderOther:
		n.routed = true
	}
	if n.storeDir == "" && e.Level >= serverlog.Warning && strings.Contains(e.Text, "jetstream") {
		n.storeDir = storePath.FindString(e.Text)
	}
}

// inDomain keeps the newest that is told of the domain.
func (n *node) inDomain(domain string, at time.Time) {
	if !at.Before(n.domainAt) {
		n.domain, n.domainAt = domain, at
	}
}

// moduleVersion finds the version in the path of a source file, as a stack has it.
var moduleVersion = regexp.MustCompile(`/nats-server/v2@v(\d+\.\d+\.\d+)/`)

// storePath finds the store's directory in the error of a file.
var storePath = regexp.MustCompile(`(?:/[^"':\s]*|[A-Z]:\\[^"':]*)[/\\]jetstream\b`)

// count adds a line to the cell of a sign.
func (n *node) count(s sign, e serverlog.Event, step time.Duration) {
	n.cells.add(cellKey{e.At.Truncate(step), s}, newTally(e))
}

// widen puts cells of the same step together.
func (n *node) widen(step time.Duration) {
	wide := make(cells, len(n.cells)/2)
	for key, t := range n.cells {
		wide.add(cellKey{key.at.Truncate(step), key.sign}, *t)
	}
	n.cells = wide
}

// sample keeps how much is pending; of too many samples every second one goes.
func (n *node) sample(e serverlog.Event) {
	list := n.pending[e.Subject]
	if list == nil && len(n.pending) >= maxGroups || e.At.IsZero() {
		return
	}
	if list = append(list, sample{e.At, e.Count}); len(list) > maxSamples {
		for i := range maxSamples / 2 {
			list[i] = list[2*i]
		}
		list = list[:maxSamples/2]
	}
	n.pending[e.Subject] = list
}
