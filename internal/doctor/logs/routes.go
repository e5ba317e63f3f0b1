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
	"storebench/results/measure"
)

// network finds routes that are lost though both servers live.
func network(in *incident) *finding.Finding {
	lostRoute, slowRoute := in.sum(routeLost), in.sum(routeSlow)
	if slowRoute.count == 0 && in.stoppedFor(lostRoute) {
		return nil
	}
	f := in.finding(finding.Network, routeLost, routeSlow).Says("routes between servers are lost, or stand still")
	one := in.everyRoute()
	if one != "" {
		if slowRoute.count == 0 && in.endedAt(one, lostRoute) {
			return nil
		}
		f = in.findingOn([]string{one}, finding.Network, routeLost, routeSlow).
			Says("routes to %s are lost, or stand still: its process was stopped (VM, CPU, a volume that hangs), or its network has a problem", one)
		f.After = []string{"on " + one + ": was it stopped, throttled or moved (`dmesg`, cgroup cpu.stat, the VM's steal); then its links"}
	}
	if restarted := in.restartedFor(); restarted != nil {
		return restarted
	}
	if gone := in.refusedAfter(lostRoute); slowRoute.count == 0 && gone != "" {
		peers := in.sum(routePeer).subjects
		f.Says("%s's process was gone, and is back; only its own log tells a stop from a kill", cmp.Or(page.If(len(peers) == 1, "%s", page.Names(peers)), "another server"))
		f.For, f.Now, f.After = []string{gone}, []string{"how does its log end before each start? `kubectl describe pod POD`; `journalctl -u nats-server`"}, nil
	} else if lostRoute.count == 0 && one == "" {
		in.waitsThere(f, slowRoute)
	} else if back := in.sum(cutOff); back.count > 0 && one == "" {
		f.Says("%s", regained(back, in.nodes()))
	}
	f.Certainty = finding.Possible
	stalled := in.sum(serverlog.CatchupStalled)
	f.AddFor(lostRoute.count > 0, "%s lost: %s", measure.Plural(lostRoute.count, "route"), page.Names(lostRoute.subjects))
	f.AddFor(slowRoute.count > 0, "%s about a route that was not read: %s", measure.Plural(slowRoute.count, "line"), page.Names(slowRoute.subjects))
	f.AddFor(one != "", "all of them lead to %s, and no route between other servers was lost", one)
	f.AddFor(stalled.count > 0, "stalled catch-ups of %s", page.Names(stalled.subjects))
	switch {
	case in.starved():
		f.Against = append(f.Against, "a server that is short of CPU does not read its routes either")
	case in.count(writes...) > 0:
		f.Against = append(f.Against, "a server that waits for its disk does not read its routes either")
	case in.witnesses() > 1:
		f.Certainty, f.Status = finding.Likely, results.Fail
	case in.lifeNear(lostRoute.first) || in.lifeNear(slowRoute.first):
		f.Against = append(f.Against, "a server started or stopped meanwhile, which closes its routes")
	}
	return f
}

// waitsThere says of servers that take too slowly what this one sends them how much of it waits in its memory.
func (in *incident) waitsThere(f *finding.Finding, slow tally) {
	f.Says("%s of this cluster does not take in time what this server sends it%s", strings.ReplaceAll(page.Names(otherEnds(slow.subjects)), ends["rid"]+" ", "server "),
		page.If(slow.bytes > 0, ": %s wait in this server's memory%s", page.Size(slow.bytes), page.If(slow.count > 1 && slow.at.Equal(slow.last), ", and it grows")))
	f.Now = append([]string{"is that server busy, or the link to it slow? Watch this one's memory meanwhile: `nats server list`"}, f.Now...)
}

// everyRoute is the server that is one end of every route that was lost, where that is
// one and it has lost those to several; else empty.
func (in *incident) everyRoute() string {
	ends, pairs := map[string]int{}, map[string]bool{}
	for _, v := range in.servers {
		for _, peer := range v.signs[routePeer].subjects {
			if pair := min(v.key, peer) + " " + max(v.key, peer); !pairs[pair] {
				pairs[pair] = true
				ends[v.key]++
				ends[peer]++
			}
		}
	}
	for name, n := range ends {
		if n == len(pairs) && n > 1 {
			return name
		}
	}
	return ""
}

// closedAtOnce says whether the other side of lost routes was closed, which is an error of reading or writing and no deadline.
func closedAtOnce(lost tally) bool {
	return without(lost.subjects, []string{"Read Error", "Write Error"}) == nil
}

// stopsWithin is how far apart two logs tell of a stop and of the routes that it closes.
const stopsWithin = time.Second

// stoppedFor says whether every route that was lost went when another server stopped in order. Where that one has not
// read all, the system resets the connection.
func (in *incident) stoppedFor(lost tally) bool {
	var explained int64
	for _, v := range in.servers {
		for _, l := range v.lost {
			exits := func(m mark) bool { return m.kind == serverlog.Exiting && m.at.Sub(l.at).Abs() <= stopsWithin }
			if slices.ContainsFunc(in.servers, func(o *view) bool { return o != v && slices.ContainsFunc(o.marks, exits) }) {
				explained++
			}
		}
	}
	return explained == lost.count && closedAtOnce(lost)
}

// endedAt reports whether a server's end explains the routes to it that were lost: it started again behind that.
func (in *incident) endedAt(name string, lost tally) bool {
	return closedAtOnce(lost) && slices.ContainsFunc(in.servers, func(v *view) bool {
		return v.key == name && killedAfter(v.starting, lost.first)
	})
}

// witnesses counts the times that a server lost another one, where no server's start or end goes with it. The routes to one
// server are a pool, and are lost together. Those that came back soon count only where a group lost its quorum.
func (in *incident) witnesses() (n int) {
	harm := in.count(serverlog.NoQuorum) > 0
	for _, v := range in.servers {
		counted := map[string]time.Time{}
		for _, l := range v.lost {
			if l.at.Sub(counted[l.of]) > writeDeadline && !in.lifeNear(l.at) && (harm || !v.cameBack(l)) {
				counted[l.of] = l.at
				n++
			}
		}
	}
	return n
}

// lifeNear reports whether a server started or ended at about this time.
func (in *incident) lifeNear(at time.Time) bool {
	return slices.ContainsFunc(in.servers, func(v *view) bool {
		return slices.ContainsFunc(v.during, func(m mark) bool { return m.at.Sub(at).Abs() <= writeDeadline })
	})
}

// writeDeadline is nats-server's own: a route that nobody reads is closed after it.
const writeDeadline = 10 * time.Second
