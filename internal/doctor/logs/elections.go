package logs

// nats-server logs the first leader of a stream or consumer in the same words as a later one, and every restart moves
// leaders. So only repeated elections of one Raft group, away from any restart, show that leaders are unstable.

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/report/page"
	"storebench/internal/text/units"
)

const (
	maxElections = 100_000 // bounds the memory
	// A group may have routineElections within electionWindow: at its creation, and when an operator moves its leader.
	electionWindow   = time.Hour
	routineElections = 2
	// minExcessElections is the number of further elections, of all groups within electionWindow, that make a finding.
	minExcessElections = 10
	// sameElection is the time within which lines are about one election. Every server logs that of the meta group.
	sameElection = 2 * time.Second
	metaGroup    = "the meta group"
)

// election is a line that announces a leader.
type election struct {
	at      time.Time
	segment *segment
}

// elections holds the elections of each Raft group.
type elections struct {
	byGroup map[string][]election
	count   int
	full    bool // later elections were not recorded
}

// add records e if it announces a leader.
func (es *elections) add(seg *segment, e *serverlog.Event) {
	var group string
	switch e.Kind {
	case serverlog.GroupLeader:
		group = e.Subject
	case serverlog.MetaLeader:
		group = metaGroup
	}
	if group == "" || e.At.IsZero() || es.full {
		return
	}
	if es.byGroup == nil {
		es.byGroup = map[string][]election{}
	}
	group = truncate(group)
	es.byGroup[group] = append(es.byGroup[group], election{e.At, seg})
	es.count++
	if es.count >= maxElections {
		es.forgetSingles()
	}
}

// forgetSingles frees memory by removing the groups with one election, such as short-lived consumers.
func (es *elections) forgetSingles() {
	before := len(es.byGroup)
	maps.DeleteFunc(es.byGroup, func(_ string, all []election) bool { return len(all) == 1 })
	es.count -= before - len(es.byGroup)
	es.full = es.count > maxElections*9/10
}

// unexplainedElections returns the distinct elections of a group that no restart explains, in order of time.
func unexplainedElections(all []election, restarts restartTimes) (distinct []election) {
	for _, e := range slices.SortedStableFunc(slices.Values(all), func(a, b election) int { return a.at.Compare(b.at) }) {
		repeated := len(distinct) > 0 && e.at.Sub(distinct[len(distinct)-1].at) < sameElection
		if !repeated && !restarts.explain(e.at) {
			distinct = append(distinct, e)
		}
	}
	return distinct
}

// excessTimes returns the times of a group's elections that exceed routineElections.
func excessTimes(group []election) (times []time.Time) {
	for i := routineElections; i < len(group); i++ {
		if group[i].at.Sub(group[i-routineElections].at) <= electionWindow {
			times = append(times, group[i].at)
		}
	}
	return times
}

// lastUnstable returns the end of the last electionWindow with minExcessElections, or the zero time.
func lastUnstable(excess []time.Time) time.Time {
	slices.SortFunc(excess, time.Time.Compare)
	for i := len(excess) - 1; i >= minExcessElections-1; i-- {
		if excess[i].Sub(excess[i-minExcessElections+1]) <= electionWindow {
			return excess[i]
		}
	}
	return time.Time{}
}

// findings returns a finding for the last hour in which leaders were unstable, if there is one.
func (es *elections) findings(nodes []*node, nodeOf map[*segment]*node) []diagnosis.Finding {
	restarts := startsAndStops(nodes)
	byGroup := map[string][]election{}
	var excess []time.Time
	for group, all := range es.byGroup {
		byGroup[group] = unexplainedElections(all, restarts)
		excess = append(excess, excessTimes(byGroup[group])...)
	}
	end := lastUnstable(excess)
	if end.IsZero() {
		return nil
	}

	f := symptom("leaders-unstable", "Leaders changed repeatedly on {node}")
	f.Until = end
	var total, groups, most int
	var worst string
	onlyConsumers := true
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		excess := excessTimes(byGroup[group])
		inWindow := func(at time.Time) bool { return !at.After(end) && end.Sub(at) <= electionWindow }
		if !slices.ContainsFunc(excess, inWindow) {
			continue
		}
		recent := slices.DeleteFunc(byGroup[group], func(e election) bool { return !inWindow(e.at) })
		for _, e := range recent {
			f.Nodes = append(f.Nodes, nodeOf[e.segment].name)
		}
		f.Since = earliest(f.Since, recent[0].at)
		total += len(recent)
		groups++
		if len(recent) > most {
			most = len(recent)
			worst = group
		}
		onlyConsumers = onlyConsumers && strings.Count(group, " > ") > 1
	}
	f.Nodes = slices.Compact(slices.Sorted(slices.Values(f.Nodes)))
	f.Evidence = []string{
		fmt.Sprintf("The logs show %s of %s in %s, not counting those around restarts. The leader of %s changed %s.",
			units.Plural(total, "leader change"), units.Plural(groups, "Raft group"), page.Duration(end.Sub(f.Since)), worst, formatTimes(int64(most))),
		"A leader is replaced when it is silent for 4 to 9 s. A stalled disk, a lack of CPU or the network can cause that.",
	}
	if onlyConsumers {
		f.Evidence = append(f.Evidence, "All are consumers, which log the same line when an application deletes them and creates them again.")
	}
	return []diagnosis.Finding{f}
}
