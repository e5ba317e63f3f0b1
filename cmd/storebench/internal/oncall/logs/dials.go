package logs

import (
	"cmp"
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
	made   map[string]time.Time // the last connection, by its kind
	names  map[string]string    // of servers by their address, which newer ones tell when a route ends
}

// target is whom a server dials: the kind of connection as nats-server numbers it, and the address or the gateway's name.
type target struct{ kind, address string }

// attempts are those that failed to one target.
type attempts struct {
	first, last time.Time
	anew        time.Time // the last one that was the first of a row
	line        string    // of the last
	count       int64
}

func (a attempts) since() time.Time { return latest(a.first, a.anew) }

// targetOf is whom a line of a failed attempt names; its kind is empty where the line is none.
func targetOf(line string) target {
	between := func(text, from, to string) string {
		_, text, _ = strings.Cut(text, from)
		text, _, _ = strings.Cut(text, to)
		return text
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
		r.made["rid"] = latest(r.made["rid"], e.At)
	case e.Kind == serverlog.RouteClosed && len(r.names) < maxGroups && strings.Contains(e.Text, ", Host: "):
		if m := remoteAt.FindStringSubmatch(e.Text); m != nil {
			r.names[m[2]] = m[1]
		}
	case e.Kind == serverlog.NotStorage:
		if to := targetOf(e.Text); to.address != "" {
			a := attempts{first: e.At, last: e.At, line: e.Text, count: 1}
			if strings.Contains(e.Text, "(attempt 1)") {
				a.anew = e.At
			}
			r.add(to, a)
		}
	case e.Level != serverlog.Info || strings.Contains(e.Text, " - cid:"):
	case strings.Contains(e.Text, "Leafnode connection created"):
		r.made["lid"] = latest(r.made["lid"], e.At)
	case strings.Contains(e.Text, "utbound gateway connection"):
		r.made["gid"] = latest(r.made["gid"], e.At)
	}
}

func (r *reach) add(to target, a attempts) {
	before, known := r.failed[to]
	if !known && len(r.failed) >= maxGroups {
		return
	}
	if before.last.After(a.last) {
		a.line = before.line
	}
	r.failed[to] = attempts{earliest(before.first, a.first), latest(before.last, a.last), latest(before.anew, a.anew), a.line, before.count + a.count}
}

func (r *reach) merge(o reach) {
	for to, a := range o.failed {
		r.add(to, a)
	}
	for kind, at := range o.made {
		r.made[kind] = latest(r.made[kind], at)
	}
	maps.Copy(r.names, o.names)
}

// missing is a target that servers had not reached when their logs ended.
type missing struct {
	attempts
	name  string
	nodes []string
}

// retryWithin is the longest time between two attempts (connect_backoff in nats.conf), and one more that takes its time.
const retryWithin = 40 * time.Second

// unreached are the targets of a kind that running servers still miss. Any later connection counts as a target's return, as
// it may have another address by then; and a route that nobody configured is given up, so its attempts have to go on.
func unreached(nodes []*node, kind string) (list []*missing) {
	var end time.Time
	names, all := map[string]string{}, map[string]*missing{}
	for _, n := range nodes {
		end = latest(end, n.last)
		maps.Copy(names, n.reach.names)
	}
	for _, n := range nodes {
		for to, a := range n.reach.failed {
			lasted := a.last.Sub(a.since())
			goesOn := end.Sub(a.last) <= retryWithin && lasted > 0 && lasted <= time.Duration(a.count)*retryWithin
			if kind != "rid" { // it was lost, or a log that would show the connection goes on without one
				goesOn = !n.reach.made[kind].IsZero() || len(n.marks) > 0 && n.last.Sub(a.first) >= handshakeWithin
			}
			if to.kind != kind || !goesOn || n.stopped() || n.reach.made[kind].After(a.last) || !n.ranUntil(a.last).Equal(n.last) {
				continue
			}
			m := all[to.address]
			if m == nil {
				m = &missing{attempts: a, name: page.If(names[to.address] != "", "%s at ", names[to.address]) + to.address}
				all[to.address] = m
			}
			m.nodes = append(m.nodes, n.key)
		}
	}
	for _, address := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[address])
	}
	return list
}

// refusedDial finds the errors which show that the process is gone, or its pod, and that the network is not cut.
var refusedDial = regexp.MustCompile(`connection refused|actively refused|no such host`)

// serverAway finds servers of the cluster that had been there, and whose process is gone when the logs end.
func serverAway(nodes []*node) *finding.Finding {
	f := finding.ServerAway.On("")
	var names []string
	whole := true // the logs have the first attempt
	for _, m := range unreached(chosen(nodes, func(n *node) bool { return !n.alone() }), "rid") {
		if refusedDial.MatchString(m.line) && !strings.HasSuffix(m.name, ":0") {
			names, f.Nodes = append(names, m.name), append(f.Nodes, m.nodes...)
			f.Since, f.Until, f.Line = earliest(f.Since, m.since()), latest(f.Until, m.last), brief(m.line)
			whole = whole && !m.anew.IsZero()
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
	return f.Says("%s down, and not back when the logs end%s", who, page.If(whole, ", %s later", page.Duration(f.Until.Sub(f.Since))))
}

// lostServer finds such servers where they explain lost routes or a lost quorum; else it looks at the network.
func lostServer(in *incident) *finding.Finding {
	if in.count(serverlog.DuplicateName) > 0 && in.count(routeSlow) == 0 {
		return nil // such servers close their routes all the time
	}
	var nodes []*node
	for _, v := range in.servers {
		nodes = append(nodes, v.node)
	}
	f, lost, stalled := serverAway(nodes), in.sum(routeLost), in.sum(serverlog.NoQuorum)
	explains := func(t tally) bool { return t.count > 0 && f.Since.Sub(t.first) <= backAfter }
	if f == nil || in.count(routeSlow) > 0 || !explains(lost) && (lost.count > 0 || !explains(stalled)) {
		return network(in)
	}
	if stalled.count > 0 && !in.ledAgain(stalled) {
		f.Status = results.Fail
	}
	return f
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
				return !l.ends && l.at.After(a.last) && (strings.HasPrefix(l.line, to.address+" - ") || strings.Contains(l.line, `to "`+to.address+`"`))
			}
			if seen = true; !slices.ContainsFunc(n.links, named) {
				return false
			}
		}
	}
	return seen
}
