package logs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
)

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
		who = "the servers " + few(names) + " are"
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
		if killedAfter(n.lives, away.Since) {
			killed = append(killed, n.key)
		}
		for _, l := range n.losses {
			name := cmp.Or(peerOf(l.line), n.reach.names[l.address()], strings.TrimPrefix(l.of, ends["rid"]+" "))
			told := strings.Contains(away.What, " "+name+" at ") || strings.Contains(away.What, " "+name+":")
			if !told && (l.at.After(away.Since) || away.Since.Sub(l.at) <= backAfter && strings.Contains(l.line, staleRoute)) { // which a closed port does not explain
				lost = append(lost, name)
			}
		}
	}
	lost = without(unique(lost), killed)
	return page.If(killed != nil, "; %s was killed meanwhile, and started again", page.Names(killed)) + page.If(lost != nil, "; routes to %s are lost, too", few(lost))
}

// lostServer finds such servers where they explain lost routes, or a lost quorum or meta leader; else it looks at the network.
func lostServer(in *incident) *finding.Finding {
	lost, stalled, unled := in.sum(routeLost), in.sum(serverlog.NoQuorum), in.sum(leaderless)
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
	explains := func(t tally) bool { return t.count > 0 && in.away.Since.Sub(t.first) <= backAfter }
	if in.away == nil || in.count(routeSlow) > 0 || !explains(lost) && (lost.count > 0 || !explains(stalled) && !explains(unled)) {
		return network(in)
	}
	f := new(*in.away) // this incident's own, to add to
	f.For, f.Now, f.After = slices.Clone(f.For), slices.Clone(f.Now), slices.Clone(f.After)
	noLeader := unled.count > 0 && slices.ContainsFunc(in.servers, func(v *view) bool { return v.noLeader() && v.has(leaderless) })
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
			f := certain(in.told(&m.About, s))
			say(f, m, tally{count: t.count}, in.few)
			return f
		}
	}
	return nil
}

// refusedAfter is a line that shows a closed port behind routes that broke at once, where routes were made since; else it is empty.
func (in *incident) refusedAfter(lost tally) (line string) {
	for _, v := range in.servers {
		for to, a := range v.reach.failed {
			within := a.last.After(lost.last) && a.since.Sub(lost.last) <= backAfter && v.reach.made[to.peer()].at.After(a.last)
			if to.kind == "rid" && within && closedAtOnce(lost) && refusedDial.MatchString(a.line) {
				line = max(line, brief(a.line))
			}
		}
	}
	return line
}

// restartsWithin is how long a server may be away that is restarted, or moved to another machine.
const restartsWithin = 10 * time.Minute

// away is for how long logs go on behind a server that closed its routes and was not reached again, where that is longer
// than a restart takes, and since when; else 0. Any new route counts as its return, as it may have another address by then.
func away(nodes []*node) (longest time.Duration, from time.Time) {
	for _, n := range nodes {
		since, tried := n.totals[routeLeft].last, n.totals[unreachable].last
		if since.IsZero() || tried.Before(since) || len(n.links) >= maxMarks {
			continue
		}
		back := func(l link) bool {
			return !l.ends && l.isRoute() && since.Sub(l.at) < spareRoute
		}
		if gone := n.ranUntil(since).Sub(since); gone > max(restartsWithin, longest) && !slices.ContainsFunc(n.links, back) {
			longest, from = gone, since
		}
	}
	return longest, from
}
