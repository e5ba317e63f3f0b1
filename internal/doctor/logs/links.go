package logs

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// linked finds a connection between servers that begins or ends, and who is at its other end.
var linked = regexp.MustCompile(`^(\S+):\d+ - ([rgl]id)(?:_ws)?:\d+ - .*onnection (closed: |created|(?:to|from) .* registered)`)

// link is such a line.
type link struct {
	at   time.Time
	of   string
	line string
	ends bool
}

func (l link) isRoute() bool { return strings.HasPrefix(l.of, ends["rid"]) }

// address is that of the other end, with its port.
func (l link) address() string {
	address, _, _ := strings.Cut(l.line, " - ")
	return address
}

// dialled finds the begin and the end of the handshake of an outbound gateway (gateway.go in nats-server).
var dialled = regexp.MustCompile(` - gid:\d+ - (Creating outbound|Outbound) gateway connection to "([^"]+)"`)

// remoteAt finds the name and the address of the server at the other end of a route.
var remoteAt = regexp.MustCompile(` - Remote: ([^\s,]+), Host: (\S+)$`)

// remote finds the server at the other end of a route, which newer servers name.
var remote = regexp.MustCompile(` - Remote: ([^\s,]+)`)

// peerOf is that server; empty where a line names none.
func peerOf(line string) string {
	if m := remote.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

// takeLink keeps what a line tells of connections between servers: those that begin, that end and were not to, and attempts in vain.
func (n *node) takeLink(e serverlog.Event) {
	r := &n.reach
	switch {
	case e.At.IsZero():
		return
	case e.Kind == serverlog.RouteCreated:
		r.connect(target{kind: "rid"}, link{at: e.At})
	case e.Kind == serverlog.RouteClosed && len(r.names) < maxGroups && strings.Contains(e.Text, ", Host: "):
		if m := remoteAt.FindStringSubmatch(e.Text); m != nil {
			r.names[brief(m[2])] = brief(m[1])
		}
	case e.Kind == serverlog.NotStorage:
		if to := targetOf(e.Text); to.kind != "" {
			r.add(to, attempts{e.At, e.At, e.At, strings.Contains(e.Text, "(attempt 1)"), e.Text})
		}
	}
	switch {
	case e.Level != serverlog.Info || strings.Contains(e.Text, " - cid:"):
		return
	case strings.HasPrefix(e.Text, "Reloaded server configuration"):
		r.reload = latest(r.reload, e.At)
		if n.closedStore(e.At.Add(-stopsWithin), e.At) {
			n.reloadedOff = e.At
		}
	case strings.Contains(e.Text, "Leafnode connection created for account"): // one that is accepted names none
		r.connect(target{kind: "lid"}, link{at: e.At})
	case strings.Contains(e.Text, "utbound gateway connection"):
		if m := dialled.FindStringSubmatch(e.Text); m != nil {
			r.connect(target{"gid", brief(m[2])}, link{at: e.At, line: brief(e.Text), ends: m[1] == "Outbound"})
		}
	}
	if len(n.links) >= maxMarks || !strings.Contains(e.Text, "onnection ") {
		return
	}
	if m := linked.FindStringSubmatch(e.Text); m != nil && (m[3] != "closed: " || closedFor(e.Text) != "") {
		n.links = append(n.links, link{e.At, endOf(m[2], e.Text) + " " + m[1], brief(e.Text), m[3] == "closed: "})
	}
}

// signed counts a line as a sign, and keeps what it tells of a route that is lost or not read.
func (n *node) signed(s sign, e serverlog.Event, step time.Duration) {
	n.count(s, e, step)
	if (s == routeLost || s == routeSlow) && len(n.losses) < maxMarks && !e.At.IsZero() {
		who, _ := end(e.Text)
		n.losses = append(n.losses, link{at: e.At, of: who, line: brief(e.Text)})
	}
	if s == routeLeft && len(n.left) < maxMarks {
		n.left = append(n.left, link{at: e.At, line: brief(e.Text)})
	}
	if s == routeLost && peerOf(e.Text) != "" {
		e.Subject = peerOf(e.Text)
		n.count(routePeer, e, step)
	}
}

// routeHandshake is the time that nats-server gives a connection to log in (AUTH_TIMEOUT in its const.go).
const routeHandshake = 2 * time.Second

// countResets counts the routes that were reset as lost, but for those that had just been made, in a log that nobody chose for them or beside a whole pool: spare
// ones, as both servers dialled, or a port scanner's. A server that cannot keep a route tries again at once, and is told when that goes on;
// one that died is dialled in vain.
func (n *node) countResets(step time.Duration) {
	made := map[string][]time.Time{} // each life of a server uses the same numbers
	for _, l := range n.links {
		if connection, _, is := strings.Cut(l.line, " - Route connection created"); is {
			made[connection] = append(made[connection], l.at)
		}
	}
	slices.SortStableFunc(n.resets, func(a, b serverlog.Event) int { return a.At.Compare(b.At) })
	var since, last time.Time // of a row of such
	for _, e := range n.resets {
		connection, _, _ := strings.Cut(e.Text, " - Router ")
		if slices.ContainsFunc(made[connection], func(at time.Time) bool { return e.At.Sub(at).Abs() <= routeHandshake }) && !n.reach.failedBehind(e) {
			if e.At.Sub(last) > spareRoute {
				since = e.At
			}
			if last = e.At; last.Sub(since) < writeDeadline && (len(n.marks) > 0 || n.lines > shortLog || n.pooled(e.At)) {
				continue
			}
		}
		n.signed(routeLost, e, step)
	}
}

// routePool is how many routes two servers keep, besides the system account's (DEFAULT_ROUTE_POOL_SIZE in nats-server's const.go).
const routePool = 3

// pooled says whether a pool of routes was made at about a time, besides those that broke.
func (n *node) pooled(at time.Time) bool {
	near := chosen(span(n.links, at.Add(-routeHandshake), at.Add(routeHandshake)), link.isRoute)
	return len(near)-2*len(chosen(near, func(l link) bool { return l.ends })) >= routePool
}

// reconnects pairs the end of a connection with the next one from the same address: for so long that one was cut off.
func (n *node) reconnects(step time.Duration) {
	slices.SortStableFunc(n.links, byTime)
	cut := map[string]time.Time{}
	for _, l := range n.links {
		since, known := cut[l.of]
		switch {
		case l.ends && !known:
			cut[l.of] = l.at
		case !l.ends && known:
			delete(cut, l.of)
			n.count(cutOff, serverlog.Event{At: l.at, Took: l.at.Sub(since), Subject: l.of, Text: l.line}, step)
		}
	}
}

// cameBack says whether a route that was lost was there again as soon as a server is that restarts.
func (n *node) cameBack(lost link) bool {
	return slices.ContainsFunc(span(n.links, lost.at, lost.at.Add(backAfter)), func(l link) bool { return !l.ends && l.of == lost.of })
}

// regained says which servers were cut off, for how long, and that it is over.
// A connection is logged as soon as TCP has it, also to a process that stands still: one that is cut off all the time is not back.
func regained(t tally, nodes []*node) string {
	silent := slices.ContainsFunc(nodes, (*node).unanswered)
	if lasted := flapped(t); lasted > 0 {
		return page.Names(t.subjects) + ": cut off from this server again and again for " + page.Duration(lasted) + ", each time soon after it had connected" +
			page.If(silent, "; it does not answer, as when its process stands still")
	}
	if t.took <= spareRoute && silent { // where it took longer, dials failed, and then did not
		return page.Names(t.subjects) + ": did not answer, and may still not: a new connection is also made to a process that stands still"
	}
	return page.If(t.count > 0, "%s: cut off from this server for %s%s, and connected again", page.Names(t.subjects), page.If(t.count > 1, "up to "), page.Duration(t.took))
}

// flapped is for how long connections were cut off as soon as they were back; 0 where they were not.
func flapped(t tally) time.Duration {
	if lasted := t.last.Sub(t.first); t.count >= manyChecks && lasted > t.took && lasted < time.Duration(t.count)*writeDeadline {
		return lasted
	}
	return 0
}

// staleWithin is when a route is closed at the latest that does not answer: pings go every 30 s, and two may be missed
// (defaultRouteMaxPingInterval in nats-server's route.go).
const staleWithin = 90 * time.Second

// unanswered says whether a log ends soon after a route went stale or was not read, and has no new connection but to addresses that it
// had before: one that the other server dials comes from a new port.
func (n *node) unanswered() bool {
	for i, l := range slices.Backward(n.links) {
		if l.ends && l.isRoute() {
			dials := func(o link) bool {
				return o.of == l.of && !slices.ContainsFunc(n.links[:i+1], func(old link) bool { return old.address() == o.address() })
			}
			silent := strings.Contains(l.line, staleRoute) || strings.Contains(l.line, "Slow Consumer")
			return silent && n.last.Sub(l.at) < staleWithin && !slices.ContainsFunc(n.links[i:], dials)
		}
	}
	return false
}

// handshakeWithin is far more than the handshake of a gateway takes.
const handshakeWithin = time.Minute

// unregistered are the gateways whose last handshake did not end, although the log goes on. No warning tells of that.
func (n *node) unregistered() (found []*finding.Finding) {
	for _, to := range slices.SortedFunc(maps.Keys(n.reach.made), func(a, b target) int { return cmp.Compare(a.address, b.address) }) {
		l := n.reach.made[to]
		if waited := n.ranUntil(l.at).Sub(l.at); to.kind == "gid" && !l.ends && waited > handshakeWithin {
			f := finding.GatewayWaits.On("")
			f.Nodes, f.Since, f.Line, f.For = []string{n.name()}, l.at, l.line, []string{l.line}
			found = append(found, f.Says("%s: its gateway to %s got a connection, but is not registered after %s", n.name(), to.address, page.Duration(waited)))
		}
	}
	return found
}
