package logs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/report/page"
	"storebench/internal/text/units"
)

const (
	incidentGap  = 15 * time.Minute // quiet time that separates two incidents
	startupGrace = time.Minute      // a starting server may be unhealthy for this long
	electionTime = 10 * time.Second // nats-server's election timeout is at most 9 s
	probeWindow  = 10 * time.Minute // a failing Kubernetes probe restarts a pod within this time
)

// observation is a tally of one signal on one node.
type observation struct {
	node   *node
	signal signal
	*tally
}

// observations returns all tallies in order of time, except those that a normal restart explains.
func (a *Analyzer) observations(nodes []*node, nodeOf map[*segment]*node) []observation {
	unhealthy := map[*run]bool{}
	for key, t := range a.buckets {
		if key.signal == healthFailed {
			n := nodeOf[key.segment]
			unhealthy[n.runs[n.runIndex(t.first, key.segment)]] = true
		}
	}
	var all []observation
	restarts := startsAndStops(nodes)
	for key, t := range a.buckets {
		n := nodeOf[key.segment]
		switch key.signal {
		case healthFailed, notCurrent, metaAwaited:
			if n.isStartupNoise(n.runIndex(t.first, key.segment), t, unhealthy) {
				continue
			}
		case routeReset:
			if restarts.explain(t.first) {
				continue
			}
		}
		all = append(all, observation{n, key.signal, t})
	}
	for _, n := range nodes {
		all = append(all, n.derivedObservations()...)
	}
	slices.SortFunc(all, func(a, b observation) int {
		return cmp.Or(a.first.Compare(b.first), cmp.Compare(a.node.name, b.node.name), cmp.Compare(a.signal, b.signal), cmp.Compare(a.example, b.example))
	})
	return all
}

// isStartupNoise reports whether the health failures t ended with the startup of run i. They did not
// if the server never joined its cluster, or if it was soon restarted and failed again.
func (n *node) isStartupNoise(i int, t *tally, unhealthy map[*run]bool) bool {
	r := n.runs[i]
	if r.segment == nil || !r.seen[serverlog.Ready] || t.last.Sub(r.ready) > startupGrace {
		return false
	}
	if r.seen[serverlog.MetaLeader] && !r.leaderAt.Before(t.last) {
		return true
	}
	repeats := func(i int) bool {
		if i <= 0 || i+1 >= len(n.runs) {
			return false
		}
		this, next := n.runs[i], n.runs[i+1]
		return unhealthy[this] && unhealthy[next] && this.end.Sub(this.start) < probeWindow
	}
	outlived := cmp.Or(r.end, n.last).Sub(t.last) > startupGrace
	recovered := r.seen[serverlog.MetaLeader] || outlived && !r.clustered()
	return !repeats(i) && !repeats(i-1) && recovered
}

// restartTimes are the sorted times at which a node started or began an orderly shutdown.
type restartTimes []time.Time

// explain reports whether one of the times is so close to an event that the restart may have caused it.
func (times restartTimes) explain(event time.Time) bool {
	next, _ := slices.BinarySearchFunc(times, event.Add(-startupGrace), time.Time.Compare)
	return next < len(times) && times[next].Sub(event) <= startupGrace
}

func startsAndStops(nodes []*node) (times restartTimes) {
	for _, n := range nodes {
		for _, r := range n.runs {
			if r.segment != nil {
				times = append(times, r.start)
			}
			if r.stopped {
				times = append(times, r.end)
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// derivedObservations returns the signals that follow from the time between two lines. Both must be in the
// log, which may be filtered.
func (n *node) derivedObservations() (all []observation) {
	add := func(sig signal, from, to time.Time, text string) {
		all = append(all, observation{n, sig, &tally{count: 1, first: from, last: to, took: to.Sub(from), example: text}})
	}
	for i, r := range n.runs {
		for _, period := range r.leaderless {
			add(leaderless, period[0], period[1], fmt.Sprintf(`"no metadata leader", and a new one %s later (an election takes under 10 s).`, page.Duration(period[1].Sub(period[0]))))
		}
		endedSoon := !r.end.IsZero() && r.end.Sub(r.leaderLost) <= electionTime
		if r.waiting && !endedSoon {
			add(leaderless, r.leaderLost, r.leaderLost, `"no metadata leader". The log shows no election after that.`)
		}
		slow := longOperation
		if i > 0 && (n.runs[i-1].failed() || n.runs[i-1].shutdownUnfinished()) { // the server rebuilds its indexes
			slow = longRebuild
		}
		if took := r.ready.Sub(r.start); !r.start.IsZero() && took >= slow {
			add(slowStart, r.start, r.ready, fmt.Sprintf(`"Server is ready", %s after "Starting nats-server".`, page.Duration(took)))
		}
	}
	return all
}

// incident is a period in which any of the nodes logged problems, with a tally per node and signal.
type incident struct {
	nodes   []*node
	tallies map[*node]map[signal]*tally
}

// splitIncidents groups observations that are sorted by time. Undated ones join the first incident.
func splitIncidents(nodes []*node, observations []observation) (incidents []*incident) {
	var end time.Time
	for _, o := range observations {
		afterGap := !end.IsZero() && o.first.Add(-o.took).Sub(end) > incidentGap
		if incidents == nil || afterGap {
			incidents = append(incidents, &incident{nodes, map[*node]map[signal]*tally{}})
		}
		incidents[len(incidents)-1].add(o)
		end = latest(end, o.last)
	}
	return incidents
}

func (in *incident) add(o observation) {
	if in.tallies[o.node] == nil {
		in.tallies[o.node] = map[signal]*tally{}
	}
	tallies := in.tallies[o.node]
	tallies[o.signal] = cmp.Or(tallies[o.signal], &tally{})
	tallies[o.signal].merge(o.tally)
}

// total is the sum of some signals, with the nodes that logged them.
type total struct {
	tally
	nodes []*node
}

// sum adds up the given signals over all nodes.
func (in *incident) sum(signals ...signal) *total { return in.sumOn(in.nodes, signals...) }

// sumOn adds up the given signals over the given nodes.
func (in *incident) sumOn(nodes []*node, signals ...signal) *total {
	sum := &total{}
	for _, n := range nodes {
		before := sum.count
		tallies := in.tallies[n]
		for i := 0; tallies != nil && i < len(signals); i++ {
			if t := tallies[signals[i]]; t != nil {
				sum.merge(t)
			}
		}
		if sum.count > before {
			sum.nodes = append(sum.nodes, n)
		}
	}
	return sum
}

// count returns the number of lines with the given signals on all nodes.
func (in *incident) count(signals ...signal) int64 { return in.sum(signals...).count }

// nodesWhere returns the nodes whose own tally of sig satisfies match.
func (in *incident) nodesWhere(sig signal, match func(*node, *tally) bool) []*node {
	return slices.DeleteFunc(slices.Clone(in.nodes), func(n *node) bool { return in.tallies[n][sig] == nil || !match(n, in.tallies[n][sig]) })
}

// apply completes f with the nodes and the period of t, and appends the non-empty evidence.
func (t *total) apply(f diagnosis.Finding, evidence ...string) diagnosis.Finding {
	f.Nodes = nodeNames(t.nodes)
	f.Since = t.first
	f.Until = t.last
	f.Evidence = slices.DeleteFunc(slices.Concat(evidence, f.Evidence), func(e string) bool { return e == "" })
	f.Evidence = f.Evidence[:min(len(f.Evidence), maxEvidence)]
	return f
}

const maxEvidence = 4

// formatNodes names the nodes of t.
func (t *total) formatNodes() string { return page.JoinNames(nodeNames(t.nodes)) }

// quote returns a sentence with the example line, or "" if there are no lines.
func (t *total) quote() string {
	if t.count > 1 {
		return fmt.Sprintf("%s logged %s such as: %s", t.formatNodes(), units.Plural(t.count, "line"), t.example)
	}
	if t.count == 1 {
		return fmt.Sprintf("%s logged: %s", t.formatNodes(), t.example)
	}
	return ""
}

// formatMax formats the maximum duration of t, which is unknown if the lines were truncated.
func (t *total) formatMax() string {
	if t.took == 0 {
		return "too long"
	}
	if t.count > 1 {
		return "up to " + page.Duration(t.took)
	}
	return page.Duration(t.took)
}

// incidentFindings applies the rules to each incident, newest first. It omits a finding if a newer
// one with the same ID and nodes is at least as severe.
func incidentFindings(nodes []*node, observations []observation) (findings []diagnosis.Finding) {
	const maxFindings = 50
	for _, in := range slices.Backward(splitIncidents(nodes, observations)) {
		for _, f := range slices.Concat(in.errorFindings(), in.slowStorage(), in.symptoms()) {
			sameID := func(newer diagnosis.Finding) bool { return newer.ID == f.ID && newer.Severity >= f.Severity }
			sameNodes := func(newer diagnosis.Finding) bool { return sameID(newer) && slices.Equal(newer.Nodes, f.Nodes) }
			faultOnOtherNodes := f.Kind != "" && len(findings) < maxFindings && !slices.ContainsFunc(findings, sameNodes)
			if !slices.ContainsFunc(findings, sameID) || faultOnOtherNodes {
				findings = append(findings, f)
			}
		}
	}
	return findings
}
