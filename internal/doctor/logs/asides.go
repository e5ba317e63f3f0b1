package logs

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// between are the connections that do not serve a client, the gravest first, by how nats-server numbers them: what
// they are, and where to look for what is wrong with them.
var between = []struct{ id, port, now string }{
	{"rid", "a route", "compare the cluster blocks, and the limits, in the configurations of both servers, and their versions: `nats server list`"},
	{"gid", "a gateway, between two clusters", "compare the gateway blocks in the configurations of both clusters: `nats server report gateways`"},
	{"lid", "a leaf node's connection", "compare the leafnodes blocks of both servers: the address, the login with its permissions, and the account: `nats server report leafnodes`"},
	{"mid", "the MQTT port", ""},
	{"wid", "the WebSocket port", ""},
}

// clientsFrom is where in between the connections of clients begin.
const clientsFrom = 3

// betweenOf is the place in that list of the connection that a line is about; of others it is their number.
func betweenOf(text string) int {
	before, _, _ := strings.Cut(strings.Replace(text, "id_ws:", "id:", 1), "id:")
	letter := before[strings.LastIndexByte(before, ' ')+1:]
	for i, b := range between {
		if letter == b.id[:1] && len(before) < len(text) {
			return i
		}
	}
	return len(between)
}

// onPurpose are reasons for which a connection is closed where nothing is wrong.
var onPurpose = []string{"Client Closed", "Server Shutdown", "Duplicate Route", "Internal Client", "Route Removed", "Kicked"}

// closedFor is why a connection was closed that nobody closed on purpose; else it is empty.
func closedFor(text string) string {
	_, reason, _ := strings.Cut(text, " connection closed: ")
	if slices.ContainsFunc(onPurpose, func(p string) bool { return strings.HasPrefix(reason, p) }) {
		return ""
	}
	return reason
}

// isAside says whether a line tells of trouble that has nothing to do with storage.
func isAside(e serverlog.Event) bool {
	switch e.Kind {
	case serverlog.RouteClosed:
		return !lostRoutes.MatchString(e.Subject) && closedFor(e.Text) != ""
	case serverlog.NotStorage:
		return e.Level != serverlog.Info
	case serverlog.Other:
		return e.Level < serverlog.Warning && closedFor(e.Text) != "" || e.Level == serverlog.Trace && strings.Contains(e.Text, "->> [-ERR ")
	}
	return e.Kind == serverlog.HealthcheckFailed
}

// aside is what such lines tell that have one meaning, on one kind of connection.
type aside struct {
	Kind
	*finding.Meaning
	over bool // attempts to connect, all of which ended in a connection
}

// rank is the one order of such lines: a cause before what follows from it, then a connection between servers before a
// client's, as it serves many, then what is ten times as frequent.
func (a aside) rank() []int {
	step := slices.Index([]bool{a.over, a.Marked(finding.Advice), a.Marked(finding.Follows), !a.Marked(finding.Cause), true}, true)
	return []int{-step, min(betweenOf(a.Example), clientsFrom), -len(measure.Comma(a.Count)), a.Place}
}

// stays says whether the logs end with something that does not pass by itself.
func (a aside) stays(end time.Time) bool {
	again := a.Count >= manyChecks && len(a.Subjects) <= 1 && a.Last.Sub(a.First) <= time.Duration(a.Count)*scrapeEvery
	again = again && (a.Marked(finding.Repeats) || a.Marked(finding.Lasts) && a.Last.Sub(a.First) >= longLeaderless)
	return end.Sub(a.Last) <= scrapeEvery &&
		(a.Marked(finding.Stays) || a.Marked(finding.Link) && betweenOf(a.Example) < clientsFrom && !a.visit() || again)
}

// flaps says whether lines are of a connection that this server dials, and loses again and again until the logs end.
func (a aside) flaps(nodes []*node, end time.Time) bool {
	if !a.Marked(finding.Ends) || betweenOf(a.Example) >= clientsFrom || cameIn.MatchString(a.Example) {
		return false
	}
	own := total(chosen(nodes, func(n *node) bool { return slices.Contains(a.Nodes, n.key) && !n.stopped() }), cutOff)
	return flapped(own) >= writeDeadline && end.Sub(own.last) <= writeDeadline
}

// cameIn finds a line of a connection from a port that the system chose: the other side dialled.
var cameIn = regexp.MustCompile(`^\S+:(?:3[3-9]\d{3}|32[89]\d\d|[4-6]\d{4}) - `)

// meansIt finds what no port scanner brings: a login, a certificate, a message.
var meansIt = regexp.MustCompile(`authentication error - [\w ]+ "[^"]|x509| in cert|payload`)

// visit says whether lines are of a stranger who came for a moment, as a port scanner does. A server dials again and again.
func (a aside) visit() bool {
	return !a.First.IsZero() && a.Last.Sub(a.First) < writeDeadline && cameIn.MatchString(a.Example) && !meansIt.MatchString(a.Example)
}

// asidesOf are those of some logs in that order, but for what a start told before it found its meta leader, or at that moment.
func asidesOf(nodes []*node) (list []aside) {
	led := total(nodes, serverlog.MetaLeaderSelf, serverlog.MetaLeaderOther).last
	for _, k := range kinds(nodes, func(s sign) bool { return meant(s) != nil && !meant(s).Own() }) {
		a := aside{k, meant(sign(k.Kind)), reachedSince(nodes, targetOf(k.Example).kind)}
		passed := !led.IsZero() && led.Add(time.Second).After(k.Last) && k.Last.Sub(k.First) < longLeaderless
		if !a.reloadedSince(nodes) && (!a.Marked(finding.OfStart) || !passed && !joinedLate(nodes, k)) {
			list = append(list, a)
		}
	}
	list = append(list, repeated(nodes)...)
	slices.SortStableFunc(list, func(a, b aside) int { return slices.Compare(a.rank(), b.rank()) })
	return list
}

// reloadedSince says whether lines are of refused reloads, and each server has taken a configuration since. One that is
// taken in part ends as a good one does.
func (a aside) reloadedSince(nodes []*node) bool {
	return strings.HasPrefix(a.Example, "Failed to reload") && !slices.ContainsFunc(nodes, func(n *node) bool {
		own := n.totals[sign(a.Kind.Kind)]
		ready := slices.ContainsFunc(n.marks, func(m mark) bool { return m.kind == serverlog.Ready && m.at.After(own.last) })
		return own.count > 0 && (own.last.IsZero() || !ready && !n.reach.reload.After(own.last))
	})
}

// joinedLate says whether lines came only before their server knew a meta leader, or once a start on servers that got a route,
// while another one knew it. nats-server 2.10 names no leader that it learns of by a catch-up.
func joinedLate(nodes []*node, k Kind) bool {
	for _, n := range nodes {
		own := n.totals[sign(k.Kind)]
		waited := own.count > int64(len(n.lives)) && (!n.ledAfter(own.last) || own.last.Sub(own.first) >= longLeaderless)
		if n.noLeader() || !n.routed || waited {
			return false
		}
	}
	return slices.ContainsFunc(nodes, func(n *node) bool { return n.ledAfter(time.Time{}) && n.last.After(k.Last) })
}

// ledAfter says whether the last that a server tells of the meta group is a leader, after a time.
func (n *node) ledAfter(at time.Time) bool {
	return len(n.leaders) > 0 && n.leaders[len(n.leaders)-1].leads(at)
}

// finding is what the lines tell, and whether it is over.
func (a aside) finding(nodes []*node) *finding.Finding {
	f := a.On("")
	f.Nodes, f.Since, f.Until, f.Line = a.Nodes, a.First, a.Last, a.Example
	f.For = []string{measure.Plural(a.Count, "line") + ", such as: " + a.Example}
	say(f, a.Meaning, tally{count: a.Count, subjects: a.Subjects, more: a.More}, few)
	f.What += page.If(a.Name == "starting", "%s", restoring(nodes))
	on := betweenOf(a.Example)
	if on < clientsFrom && a.Marked(finding.AnyEnd) {
		f.Now, f.After = []string{between[on].now}, nil
	}
	if back := total(nodes, cutOff); back.count > 0 && a.Marked(finding.Ends) && on < clientsFrom && (!back.last.Before(a.Last) || a.flaps(nodes, a.Last)) {
		f.What = regained(back, nodes)
	}
	if a.over {
		f.What, f.Now, f.After = "another server was not reached for a while, and is connected since", []string{"nothing, if it was starting or restarting"}, nil
	}
	if a.Marked(finding.OfStart) && total(nodes, anotherLife).count > 0 && !a.stays(a.Last) {
		f.What = "at its starts the server waited for the others of its cluster, as it always does"
	}
	unled := func(n *node) bool { return !n.ledAfter(a.Last) }
	if a.Name == "no-leader-yet" && !slices.ContainsFunc(nodes, unled) {
		anew := total(nodes, serverlog.Bootstrapping).count > 0
		f.What = "the server " + page.If(anew, "began without Raft files, ") + "knew no leader of the meta group for a while, and has one now"
		f.Now, f.After = []string{"nothing" + page.If(anew, ", if its store was meant to be empty")}, nil
	}
	if back := total(nodes, serverlog.SlowConsumerRecovered); back.count > 0 && !back.last.Before(a.Last) && a.Name == "slow-clients" {
		f.What = "a client did not take its messages for up to " + page.Duration(back.took) + ", and then did"
	}
	return f
}

// asides are what lines tell that are no trouble of storage. They take good news away where they were chosen for it, where
// a server has found no other one, or where one of them stays or fails. What a finding has told is left out.
func asides(nodes []*node, end time.Time, told []*finding.Finding, whole bool) (found []*finding.Finding) {
	all := asidesOf(nodes)
	lonely := rowsOf(chosen(nodes, (*node).alone), unreachable)
	matters := lonely != nil || !whole && isExcerpt(nodes, all)
	lonely = chosen(lonely, func(k Kind) bool { // lines of a route behind it say why it was of no use to reach one
		return !slices.ContainsFunc(all, func(a aside) bool { return betweenOf(a.Example) == 0 && a.Last.After(k.Last) })
	})
	for _, k := range lonely {
		f := aside{Kind: k, Meaning: &finding.Meaning{About: *finding.NoCluster}}.finding(nodes)
		found = append(found, f.Says("%s %s", page.Names(k.Nodes), f.What))
	}
	for _, n := range nodes {
		found = slices.Concat(found, n.turnedOff(), n.unregistered())
	}
	if f := mixedDomains(nodes); f != nil {
		found = append(found, f)
	}
	gone, left := away(nodes)
	unwell := slices.ContainsFunc(all, func(a aside) bool { return a.stays(end) })
	down, toldAway := serverAway(nodes), slices.ContainsFunc(told, isAway)
	for _, a := range all {
		f, dialled := a.finding(nodes), targetOf(a.Example).kind
		if dialled == "rid" && (down != nil || lonely != nil && lonely[0].Count == a.Count) { // which tell the same lines
			if down != nil && !toldAway {
				found, toldAway = slices.Insert(found, 0, down), true
			}
			continue
		}
		missed := unreached(nodes, dialled)
		if missed != nil { // the first attempt that failed may be an old one, to another server
			a.Example, a.Nodes = brief(missed[0].line), missed[0].nodes
			f = a.finding(nodes)
		}
		if gone > 0 && strings.HasPrefix(a.Example, noRoute) {
			// Its first failed attempt may be an old one, to another server.
			f.What = "another server of the cluster closed its routes, as when it is stopped, and is not back after " + page.Duration(gone)
			f.Since, f.Told, f.Now = left, "", []string{"which one is missing, and was it meant to stay away? `nats server list`"}
			gone = 0
			found = append(found, f)
			continue
		}
		explains := unwell && ofRoute(a.Example) && end.Sub(a.Last) <= scrapeEvery
		if a.Marked(finding.Advice) || a.over || f.Status != results.Fail && !matters && !a.stays(end) && !a.flaps(nodes, end) && !explains && missed == nil {
			f.Status = results.Pass
		}
		same := func(o *finding.Finding) bool {
			return o.What == f.What && o.Status == f.Status && slices.Equal(o.Nodes, f.Nodes)
		}
		tells := func(o *finding.Finding) bool {
			return o.Line == f.Line && (o.Name == f.Name && refusesRoute(o) || o.Is(finding.RaftLogReset))
		}
		again := a.flaps(nodes, end) && slices.ContainsFunc(found, same) // its connections end for several reasons
		if !again && !slices.ContainsFunc(told, tells) {
			found = append(found, f)
		}
	}
	return found
}

// spareRoute is within what time a route is closed that two servers made too many, as both dialled.
const spareRoute = 5 * time.Second

// ranUntil is how far the log shows the life of a server that ran at some time. Where it was started again, that time is all.
func (n *node) ranUntil(at time.Time) time.Time {
	if slices.ContainsFunc(n.marks, func(m mark) bool { return m.kind == serverlog.Starting && m.at.After(at) }) {
		return at
	}
	return n.last
}

// ofRoute says whether a line is about the way to another server of the cluster.
func ofRoute(line string) bool { return betweenOf(line) == 0 || strings.HasPrefix(line, noRoute) }

const noRoute = "Error trying to connect to route"

// shortLog is how many lines somebody pastes to ask what they mean.
const shortLog = 100

// isExcerpt says whether lines were chosen for what is wrong in them: then this is the answer. A log that shows its server
// ready, or its meta leader behind them, or has much else, is full of such lines where all is well. So is a rotated one: for
// half an hour and more it tells of nothing but clients.
func isExcerpt(nodes []*node, asides []aside) bool {
	var all, these int64
	var first, last time.Time
	for _, k := range asides {
		these, first, last = these+k.Count, earliest(first, k.First), latest(last, k.Last)
	}
	if last.Sub(first) >= quiet && !slices.ContainsFunc(asides, func(a aside) bool { return !ofClient.MatchString(a.Example) }) {
		return false
	}
	well := func(m mark) bool {
		return m.kind == serverlog.Ready || m.leads(time.Time{}) && !slices.ContainsFunc(asides, func(a aside) bool { return !a.over && !m.at.After(a.Last) })
	}
	for _, n := range nodes {
		all += n.lines
		if slices.ContainsFunc(n.marks, well) || slices.ContainsFunc(n.leaders, well) {
			return false
		}
	}
	return all <= shortLog || 2*these >= all
}

// alone says whether a server that started has reached no other one of its cluster in these lines.
func (n *node) alone() bool {
	return !n.routed && slices.ContainsFunc(n.marks, func(m mark) bool { return m.kind == serverlog.Starting || m.kind == serverlog.Ready })
}
