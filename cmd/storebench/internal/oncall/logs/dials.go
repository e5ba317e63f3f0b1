package logs

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/serverlog"
	"storebench/results"
	"storebench/results/page"
)

// Every start and every restart of a peer makes lines of attempts that fail, and no line says that they are over. What
// tells a server that is away from such noise is whether a connection was made after the last one. A server that has lost a
// connection logs every attempt, one that never had it only the first in an hour (shouldReportConnectErr in nats-server's server.go).

// reach is what a server tells of the others that it dials.
type reach struct {
	failed map[target]attempts
	made   map[target]time.Time // the last connection, by its peer
	reload time.Time            // the last one, which may have taken a target out of the configuration
	names  map[string]string    // of servers by their address, which newer ones tell when a route ends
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

// remoteAt finds the name and the address of the server at the other end of a route.
var remoteAt = regexp.MustCompile(` - Remote: ([^\s,]+), Host: (\S+)$`)

// take keeps what a line tells of that.
func (r *reach) take(e serverlog.Event) {
	switch {
	case e.At.IsZero():
	case e.Kind == serverlog.RouteCreated:
		r.connect(target{kind: "rid"}, e.At)
	case e.Kind == serverlog.RouteClosed && len(r.names) < maxGroups && strings.Contains(e.Text, ", Host: "):
		if m := remoteAt.FindStringSubmatch(e.Text); m != nil {
			r.names[brief(m[2])] = brief(m[1])
		}
	case e.Kind == serverlog.NotStorage:
		if to := targetOf(e.Text); to.kind != "" {
			r.add(to, attempts{e.At, e.At, e.At, strings.Contains(e.Text, "(attempt 1)"), e.Text})
		}
	case e.Level != serverlog.Info || strings.Contains(e.Text, " - cid:"):
	case strings.HasPrefix(e.Text, "Reloaded server configuration"):
		r.reload = latest(r.reload, e.At)
	case strings.Contains(e.Text, "Leafnode connection created for account"): // one that is accepted names none
		r.connect(target{kind: "lid"}, e.At)
	case strings.Contains(e.Text, "utbound gateway connection"):
		if m := dialled.FindStringSubmatch(e.Text); m != nil {
			r.connect(target{"gid", brief(m[2])}, e.At)
		}
	}
}

func (r *reach) connect(to target, at time.Time) {
	if at.After(r.made[to]) && (len(r.made) < maxGroups || !r.made[to].IsZero()) {
		r.made[to] = at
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
	for to, at := range o.made {
		r.connect(to, at)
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
	a, made := n.reach.failed[to], n.reach.made[to.peer()]
	if n.stopped() || made.After(a.last) && !n.neverReached(to) || !n.ranUntil(a.last).Equal(n.last) || a.repeated() && n.reach.reload.After(a.last) {
		return false
	}
	if to.kind != "rid" { // it was lost, or a log that would show the connection goes on without one
		return !made.IsZero() || len(n.marks) > 0 && n.last.Sub(a.first) >= handshakeWithin
	}
	goesOn := a.repeated() && end.Sub(a.last) <= retryWithin
	broke := func(l link) bool { return !l.at.After(a.since) && a.since.Sub(l.at) <= spareRoute }
	return (goesOn || !a.repeated() && a.whole && slices.ContainsFunc(n.losses, broke)) && !n.reach.movedOn(to) || n.neverReached(to)
}

// neverReached says whether a route of the configuration has failed since the server's start. Such a one is dialled at the start, for
// the pool and for the system account, and then each second until a connection is logged: to its address, or to one that is new.
// Without a line it ends where the name turns out to be the server's own (errNoIPAvail in nats-server's route.go), as when DNS
// does not know a new pod yet, or has its old address.
func (n *node) neverReached(to target) bool {
	a := n.reach.failed[to]
	atStart := func(m mark) bool { // one that others tell of is dialled later, and once; a closed port is known at once
		return m.kind == serverlog.Ready && a.since.Sub(m.at).Abs() <= writeDeadline && (a.since.Sub(m.at) < time.Second/2 || !strings.Contains(a.line, "connect: "))
	}
	first := a.number() == 1 && !a.repeated() && a.last.After(a.first) && slices.ContainsFunc(n.marks, atStart)
	later := a.number() > 0 && a.number()%hourly == 0 && a.last.Sub(a.since) < retryWithin
	host, _, _ := strings.Cut(to.address, ".")
	over := n.reach.reload.After(a.last) || n.last.Sub(a.last) > hourly*retryWithin || strings.Contains(a.line, `for host "`) && strings.HasSuffix(n.key, host)
	if to.kind != "rid" || !first && !later || over || len(n.links) >= maxMarks {
		return false
	}
	known := map[string]bool{} // addresses that it has reached: true of those that are not new
	for _, l := range n.links {
		address := l.address()
		if l.ends || !l.isRoute() || cameIn.MatchString(l.line) && address != to.address || l.at.Before(a.since.Add(-writeDeadline)) {
			continue
		}
		_, failed := n.reach.failed[target{"rid", address}]
		known[address] = known[address] || failed || l.at.Sub(a.last) < time.Second/2
		if l.at.After(a.last) && (address == to.address || !known[address]) {
			return false
		}
	}
	return later || refusedDial.MatchString(a.line) || len(known) < fewestPeers // else the silent address may be its own old one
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

// serverAway finds servers of the cluster whose process is gone when the logs end, or that were never reached.
func serverAway(nodes []*node) *finding.Finding {
	f := finding.ServerAway.On("")
	var names []string
	whole, never := true, true // whole: the logs have the first attempt
	for _, m := range unreached(chosen(nodes, func(n *node) bool { return !n.alone() }), "rid") {
		if (m.never || refusedDial.MatchString(m.line)) && !strings.HasSuffix(m.name, ":0") {
			names, f.Nodes = append(names, m.name), append(f.Nodes, m.nodes...)
			f.Since, f.Until, f.Line = earliest(f.Since, m.since), latest(f.Until, m.last), brief(m.line)
			whole, never = whole && m.whole && m.repeated(), never && m.never
		}
	}
	if names == nil {
		return nil
	}
	f.Nodes, f.For, f.Lasts, f.Certainty = unique(f.Nodes), []string{f.Line}, true, finding.Certain
	if strings.Contains(f.Line, "no such host") {
		f.Certainty, f.Against = finding.Likely, []string{"a name that was taken out of DNS looks the same"}
	}
	who := "the server " + names[0] + " is"
	if len(names) > 1 {
		who = "the servers " + (&incident{}).few(names) + " are"
	}
	f.Says("%s down, and not back when the logs end%s", who, page.If(whole, ", %s later", page.Duration(f.Until.Sub(f.Since))))
	if never {
		f.Says("%s in the routes, and never reached since the start", who)
		if r := finding.Table().Reasons.Find(f.Line); r != nil {
			f.What += ", as " + r.Why
		}
		f.Certainty, f.Against = finding.Likely, []string{"a wrong address that another server tells of at the moment of this start looks the same"}
		f.Now, f.After = []string{"is it missing? Then restart no other server; if it is not meant to run, take it out of the routes: `nats server list`"}, nil
	}
	f.What += alsoGone(nodes, f)
	return f
}

// alsoGone names the other servers that were killed, or whose routes were lost, while those of a finding were away.
func alsoGone(nodes []*node, away *finding.Finding) string {
	var killed, lost []string
	for _, n := range nodes {
		if slices.ContainsFunc(n.starts(), func(s start) bool { return s.unclean && s.at.After(away.Since) }) {
			killed = append(killed, n.key)
		}
		for _, l := range n.losses {
			name := cmp.Or(n.reach.names[l.address()], strings.TrimPrefix(l.of, ends["rid"]+" "))
			if m := remote.FindStringSubmatch(l.line); m != nil {
				name = m[1]
			}
			told := strings.Contains(away.What, " "+name+" at ") || strings.Contains(away.What, " "+name+":")
			if !told && (l.at.After(away.Since) || away.Since.Sub(l.at) <= backAfter && strings.Contains(l.line, staleRoute)) { // which a closed port does not explain
				lost = append(lost, name)
			}
		}
	}
	lost = without(unique(lost), killed)
	return page.If(killed != nil, "; %s was killed meanwhile, and started again", page.Names(killed)) + page.If(lost != nil, "; routes to %s are lost, too", (&incident{}).few(lost))
}

// lostServer finds such servers where they explain lost routes, or a lost quorum or meta leader; else it looks at the network.
func lostServer(in *incident) *finding.Finding {
	f, lost, stalled, unled := serverAway(in.nodes()), in.sum(routeLost), in.sum(serverlog.NoQuorum), in.sum(leaderless)
	stuck := stalled.count > 0 && !in.ledAgain(stalled)
	if in.count(routeSlow) == 0 { // servers that refuse each other close their routes all the time
		if in.count(serverlog.DuplicateName) > 0 {
			return nil
		}
		if refusal := in.refusal(lost); refusal != nil {
			if stuck {
				refusal.Status = results.Fail
			}
			return refusal
		}
	}
	explains := func(t tally) bool { return t.count > 0 && f.Since.Sub(t.first) <= backAfter }
	if f == nil || in.count(routeSlow) > 0 || !explains(lost) && (lost.count > 0 || !explains(stalled) && !explains(unled)) {
		return network(in)
	}
	noLeader := unled.count > 0 && slices.ContainsFunc(in.servers, func(v *view) bool { return v.noLeader() && v.signs[leaderless] != nil })
	if noLeader || stuck {
		f.Status = results.Fail
	}
	f.What += page.If(noLeader && stalled.count == 0, "; the meta group has no leader")
	return f
}

// refusal is the cause for which routes were refused all the time that they were lost; nil where there is none.
func (in *incident) refusal(lost tally) *finding.Finding {
	if lost.count == 0 || !closedAtOnce(lost) {
		return nil
	}
	for _, m := range chosen(finding.Meanings(), lasting) {
		s := signOf(m, "rid:0")
		if t := in.sum(s); t.count > 0 && t.first.Sub(lost.first) <= spareRoute && lost.last.Sub(t.last) <= spareRoute {
			f := in.told(&m.About, s)
			f.Certainty = finding.Certain
			in.say(f, m, t.count, nil)
			return f
		}
	}
	return nil
}

// refusedAfter is a line that shows a closed port behind routes that broke at once, where routes were made since; else it is empty.
func (in *incident) refusedAfter(lost tally) (line string) {
	for _, v := range in.servers {
		for to, a := range v.reach.failed {
			within := a.last.After(lost.last) && a.since.Sub(lost.last) <= backAfter && v.reach.made[to.peer()].After(a.last)
			if to.kind == "rid" && within && closedAtOnce(lost) && refusedDial.MatchString(a.line) {
				line = max(line, brief(a.line))
			}
		}
	}
	return line
}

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
