package logs

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// Every start and every restart of a peer makes lines of attempts that fail, and no line says that they are over. What
// tells a server that is away from such noise is whether a connection was made after the last one. A server that has lost a
// connection logs every attempt, one that never had it only the first in an hour (shouldReportConnectErr in nats-server's server.go).

// reach is what a server tells of the others that it dials.
type reach struct {
	failed map[target]attempts
	made   map[target]link   // the last connection, by its peer; that of a gateway ends when it is registered
	reload time.Time         // the last one, which may have taken a target out of the configuration
	names  map[string]string // of servers by their address, which newer ones tell when a route ends
}

// target is whom a server dials: the kind of connection as nats-server numbers it, and the address or the gateway's name.
type target struct{ kind, address string }

// peer is what a connection to a target is known by: only a gateway has a name, and the others may have another address by then.
func (t target) peer() target { return target{t.kind, page.If(t.kind == "gid", "%s", t.address)} }

// attempts are those that failed to one target.
type attempts struct {
	first, last time.Time
	since       time.Time // when the last row of them began, or the log's part of it
	whole       bool      // the log has the first attempt of that row
	line        string    // of the last
}

// retryWithin is the longest time between two attempts (connect_backoff in nats.conf), and one more that takes its time.
const retryWithin = 40 * time.Second

// with are these attempts and others, in whichever order they came.
func (a attempts) with(b attempts) attempts {
	if a.last.After(b.last) {
		a, b = b, a
	}
	if !b.whole && b.since.Sub(a.last) <= retryWithin && a.since.Before(b.since) {
		b.since, b.whole = a.since, a.whole
	}
	b.first = earliest(a.first, b.first)
	return b
}

// hourly is the attempt that is logged of a target that was never reached (DEFAULT_CONNECT_ERROR_REPORTS in nats-server's const.go).
const hourly = 3600

// repeated says whether attempts are logged one by one. Those for a pool of routes come together, and count as one.
func (a attempts) repeated() bool {
	return a.last.Sub(a.since) > time.Second/2 || a.last.After(a.since) && a.number()%hourly > 1
}

// number is that of the last attempt; 0 where its line has none.
func (a attempts) number() (n int) {
	_, rest, _ := strings.Cut(a.line, "(attempt ")
	_, _ = fmt.Sscanf(rest, "%d", &n)
	return n
}

// targetOf is whom a line of a failed attempt names; its kind is empty where the line is none.
func targetOf(line string) target {
	between := func(text, from, to string) string {
		_, text, _ = strings.Cut(text, from)
		text, _, _ = strings.Cut(text, to)
		return brief(text)
	}
	switch {
	case strings.HasPrefix(line, noRoute):
		return target{"rid", cmp.Or(between(line, `for host "`, `"`), between(line, "dial tcp ", ": "))}
	case strings.HasPrefix(line, "Error trying to connect as leafnode"):
		return target{"lid", between(line, `"`, `"`)}
	case strings.HasPrefix(line, "Error connecting to explicit gateway"): // implicit ones are given up
		return target{"gid", between(line, `"`, `"`)}
	}
	return target{}
}

// connect keeps the newest line of a connection to a peer.
func (r *reach) connect(to target, l link) {
	before, known := r.made[to]
	if (l.at.After(before.at) || l.at.Equal(before.at) && l.ends) && (known || len(r.made) < maxGroups) {
		r.made[to] = l
	}
}

// add keeps attempts. Where there are too many targets, as pods leave them behind, the one that was dialled longest ago goes.
func (r *reach) add(to target, a attempts) {
	if before, known := r.failed[to]; known {
		a = before.with(a)
	} else if len(r.failed) >= maxTargets {
		var oldest target
		var at time.Time
		for t, b := range r.failed {
			if at.IsZero() || cmp.Or(b.last.Compare(at), cmp.Compare(t.address, oldest.address)) < 0 {
				oldest, at = t, b.last
			}
		}
		delete(r.failed, oldest)
	}
	r.failed[to] = a
}

// maxTargets is more than a server dials at one time.
const maxTargets = 50

func (r *reach) merge(o reach) {
	for to, a := range o.failed {
		r.add(to, a)
	}
	for to, l := range o.made {
		r.connect(to, l)
	}
	r.reload = latest(r.reload, o.reload)
	maps.Copy(r.names, o.names)
}

// movedOn says whether a row of attempts went on at another address, as when a pod's name leaves DNS, or gets a new address.
func (r *reach) movedOn(from target) bool {
	a := r.failed[from]
	for to, b := range r.failed {
		if to.kind == from.kind && !b.whole && b.last.After(a.last) && b.since.After(a.since) && b.since.Sub(a.last) > -time.Second/2 {
			return true
		}
	}
	return false
}

// misses says whether a server that runs has not reached a target when the logs end. A route that nobody configured is
// given up after one attempt, so its attempts have to go on, unless it broke just before.
func (n *node) misses(to target, end time.Time) bool {
	a, made := n.reach.failed[to], n.reach.made[to.peer()].at
	answers := func(l link) bool { return l.address() == to.address && strings.Contains(l.line, "Handshake Failure") }
	if n.stopped() || slices.ContainsFunc(span(n.links, a.last, n.last), answers) || made.After(a.last) && !n.neverReached(to) || !n.ranUntil(a.last).Equal(n.last) || a.repeated() && n.reach.reload.After(a.last) {
		return false
	}
	if to.kind != "rid" { // it was lost, or a log that would show the connection goes on without one
		return !made.IsZero() || len(n.marks) > 0 && n.last.Sub(a.first) >= handshakeWithin
	}
	goesOn := a.repeated() && end.Sub(a.last) <= retryWithin
	broke := func(l link) bool { return !l.at.After(a.since) && a.since.Sub(l.at) <= spareRoute }
	return (goesOn || !a.repeated() && a.whole && slices.ContainsFunc(n.losses, broke)) && !n.reach.movedOn(to) || n.neverReached(to)
}

// dialsAt says whether a route that was dialled in vain was still not made at a time.
func (n *node) dialsAt(at time.Time) bool {
	for to, a := range n.reach.failed {
		made := func(l link) bool { return !l.ends && l.address() == to.address }
		if to.kind == "rid" && a.first.Before(at) && (!a.repeated() || at.Sub(a.last) <= retryWithin) && !slices.ContainsFunc(span(n.links, a.last, at), made) {
			return true
		}
	}
	return false
}

// neverReached says whether a route of the configuration has failed since the server's start. Such a one is dialled at the start, for
// the pool and for the system account, and then each second until a connection is logged: to its address, or to one that is new.
// Without a line it ends where the name turns out to be the server's own (errNoIPAvail in nats-server's route.go), as when DNS
// does not know a new pod yet, or has its old address.
func (n *node) neverReached(to target) bool {
	a := n.reach.failed[to]
	host, _, _ := strings.Cut(to.address, ".")
	itself := strings.Contains(a.line, `for host "`) && strings.HasSuffix(n.key, host)
	over := n.reach.reload.After(a.last) || n.last.Sub(a.last) > hourly*retryWithin
	hours := a.number() > 0 && a.number()%hourly == 0 && a.last.Sub(a.since) < retryWithin
	if to.kind != "rid" || itself || over || len(n.links) >= maxMarks || !hours && !n.dialledAtStart(a) {
		return false
	}
	peers, reached := n.routedSince(to, a)
	return !reached && (hours || refusedDial.MatchString(a.line) || peers < fewestPeers) // else the silent address may be its own old one
}

// dialledAtStart says whether attempts are the first ones of a start. A route that others tell of is dialled later, and once; a closed
// port is known at once.
func (n *node) dialledAtStart(a attempts) bool {
	return a.number() == 1 && !a.repeated() && a.last.After(a.first) && slices.ContainsFunc(n.marks, func(m mark) bool {
		after := a.since.Sub(m.at)
		return m.kind == serverlog.Ready && after.Abs() <= writeDeadline && (after < time.Second/2 || !strings.Contains(a.line, "connect: "))
	})
}

// routedSince counts the addresses that a server has dialled and reached since attempts began, and says whether their target
// is among them: by its address, or by one that is new.
func (n *node) routedSince(to target, a attempts) (peers int, reached bool) {
	old := map[string]bool{}
	for _, l := range n.links {
		address := l.address()
		if l.ends || !l.isRoute() || cameIn.MatchString(l.line) && address != to.address || l.at.Before(a.since.Add(-writeDeadline)) {
			continue
		}
		_, failed := n.reach.failed[target{"rid", address}]
		old[address] = old[address] || failed || l.at.Sub(a.last) < time.Second/2
		reached = reached || l.at.After(a.last) && (address == to.address || !old[address])
	}
	return len(old), reached
}

// fewestPeers is how many others a server has in the smallest cluster that can lose one.
const fewestPeers = 2

// missing is a target that servers had not reached when their logs ended.
type missing struct {
	attempts
	name  string
	nodes []string
	never bool // none of them has reached it since its start
}

// unreached are the targets of a kind that servers miss.
func unreached(nodes []*node, kind string) (list []*missing) {
	var end time.Time
	names, all := map[string]string{}, map[string]*missing{}
	for _, n := range nodes {
		end = latest(end, n.last)
		maps.Copy(names, n.reach.names)
	}
	for _, n := range nodes {
		for to, a := range n.reach.failed {
			if to.kind != kind || !n.misses(to, end) {
				continue
			}
			m := all[to.address]
			if m == nil {
				m = &missing{attempts: a, name: page.If(names[to.address] != "", "%s at ", names[to.address]) + to.address, never: true}
				all[to.address] = m
			}
			never := n.neverReached(to)
			if m.never && !never { // who has lost it knows more
				m.attempts = a
			}
			m.nodes, m.never = append(m.nodes, n.key), m.never && never
		}
	}
	for _, address := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[address])
	}
	return list
}

// refusedDial finds the errors which show that the process is gone, or its pod, and that the network is not cut. A name
// server that refuses shows neither.
var refusedDial = regexp.MustCompile(`\): dial tcp \S+ .*refused|no such host`)

// failedBehind says whether a row of attempts to reach the other end of a route began when that was lost.
func (r *reach) failedBehind(lost serverlog.Event) bool {
	who, _ := end(lost.Text)
	for to, a := range r.failed {
		if strings.HasPrefix(ends[to.kind]+" "+to.address, who+":") && !a.since.Before(lost.At) && a.since.Sub(lost.At) <= routeHandshake {
			return true
		}
	}
	return false
}

// reachedSince says whether each target of a kind that was dialled in vain got a connection later.
func reachedSince(nodes []*node, kind string) bool {
	seen := false
	for _, n := range nodes {
		for to, a := range n.reach.failed {
			if to.kind != kind {
				continue
			}
			named := func(l link) bool {
				return !l.ends && l.at.After(a.last) && (l.address() == to.address || strings.Contains(l.line, `to "`+to.address+`"`))
			}
			if seen = true; !slices.ContainsFunc(n.links, named) {
				return false
			}
		}
	}
	return seen
}
