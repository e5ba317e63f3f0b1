package logs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/results"
)

// Lines are kept in parts: one for each stream of lines, and another from each start on. Here the parts become servers.

// name is what the server calls itself, if that is one name and its own: logs of one name are taken for one server's.
func (n *node) name() string {
	if len(n.names) == 1 && !n.twin {
		return slices.Collect(maps.Keys(n.names))[0]
	}
	return n.key
}

// idLength is that of a server's ID. Without a server_name that is its name, and another at each start.
const idLength = 56

// sharedName is the name of the server that all parts are of; empty where several servers ran at the same time.
func sharedName(parts []*node) string {
	all := node{key: parts[0].key, names: map[string]time.Time{}}
	for _, a := range parts {
		maps.Copy(all.names, a.names)
		all.twin = all.twin || a.twin
		for name, started := range a.names {
			if len(a.names) == 1 && len(name) != idLength && slices.ContainsFunc(parts, func(b *node) bool {
				other, is := b.name(), len(b.names) == 1
				if len(b.names) == 0 { // its log began later than its life, and goes on behind that start
					return b.run.from.Before(started) && b.run.to.After(started)
				}
				return is && other != name && len(other) != idLength && started.Before(b.last) && b.names[other].Before(a.last)
			}) {
				return ""
			}
		}
	}
	return all.name()
}

// namesOf are those of the servers that the parts of one stream are of. Where these are several, the name does not tell all: two of
// one name that run together are two, and one that finds Raft files under a new name, behind another's stop, is that one.
func namesOf(parts []*node) (names []string) {
	shared, called := sharedName(parts), map[string]string{}
	for i, n := range parts {
		name := cmp.Or(shared, called[n.name()], n.name())
		switch {
		case n.twin && slices.ContainsFunc(parts[:i], func(o *node) bool { return o.twin && o.first.Before(n.last) && n.first.Before(o.last) }):
			name = fmt.Sprintf("%s (%d)", n.key, i+1)
		case i > 0 && !slices.Contains(names, name) && parts[i-1].stopped() && n.first.After(parts[i-1].last) && n.recovers() &&
			!slices.ContainsFunc(parts[i:], func(o *node) bool { return o.name() == names[i-1] }):
			name, called[n.name()] = names[i-1], names[i-1]
		}
		names = append(names, name)
	}
	return names
}

// several says whether lines may be of servers that ran together: one starts under another name, behind no end of the one before.
func (n *node) several() bool {
	for i, s := range n.lives {
		if i > 0 && s.name != n.lives[i-1].name && !s.asked {
			return true
		}
	}
	return false
}

// mixed takes from a finding that compares the starts in one stream its certainty, where these may be of several servers.
func (in *incident) mixed(f *finding.Finding) *finding.Finding {
	for _, v := range in.servers {
		names := chosen(slices.Sorted(maps.Keys(v.names)), func(name string) bool { return len(name) != idLength })
		if len(names) > 1 && v.several() && slices.Equal(f.Nodes, []string{v.key}) {
			f.Status, f.Certainty, f.Symptom = min(f.Status, results.Inconclusive), "", true
			f.What = "these lines have starts of " + few(names) + ", and do not tell them apart; if that is one server: " + f.What
			f.Now = slices.Insert(f.Now, 0, "if they are several, give a file for each, or lines with their server's name, as kubectl logs --prefix writes them")
		}
	}
	return f
}

// recovers says whether a start found the meta group's files.
func (n *node) recovers() bool {
	return slices.ContainsFunc(n.starts(), func(s start) bool { return s.recovered })
}

// merge adds what another stream of the same server's lines tells. It shares nothing with
// that one, which may take further lines.
func (n *node) merge(o *node) {
	if o.version != "" && (n.version == "" || o.versionAt.After(n.versionAt)) {
		n.version, n.versionAt = o.version, o.versionAt
	}
	older, newer := n, o
	if o.last.Before(n.last) {
		older, newer = o, n
	}
	n.storeDir, n.cluster, n.maxStorage = cmp.Or(newer.storeDir, older.storeDir), cmp.Or(newer.cluster, older.cluster), cmp.Or(newer.maxStorage, older.maxStorage)
	n.inDomain(o.domain, o.domainAt)
	n.reloadedOff = latest(n.reloadedOff, o.reloadedOff)
	n.crashes.all = append(n.crashes.all, o.crashes.all...)
	n.encrypted, n.temporary, n.routed = n.encrypted || o.encrypted, n.temporary || o.temporary, n.routed || o.routed
	n.lines += o.lines
	n.first, n.last = earliest(n.first, o.first), latest(n.last, o.last)
	for key, t := range o.cells {
		n.cells.add(key, *t)
	}
	n.marks = append(n.marks, o.marks...)
	n.leaders = append(n.leaders, o.leaders...)
	n.losses, n.resets = append(n.losses, o.losses...), append(n.resets, o.resets...)
	n.left, n.refills = append(n.left, o.left...), append(n.refills, o.refills...)
	n.endings = append(n.endings, o.endings...)
	n.links = append(n.links, o.links...)
	for name, at := range o.led {
		n.led[name] = latest(n.led[name], at)
	}
	for name, s := range o.restored {
		n.restore(name, s)
	}
	n.known.Merge(&o.known)
	n.reach.merge(o.reach)
	maps.Copy(n.names, o.names)
	for group, list := range o.pending {
		n.pending[group] = append(n.pending[group], list...)
	}
}

// servers are the nodes by their names, each one once, in order.
func (l *Lines) servers() (list []*node) {
	byName, parts := map[string]*node{}, map[string][]*node{}
	for _, id := range slices.Sorted(maps.Keys(l.nodes)) {
		if n := l.nodes[id]; n.lines > 0 || id == n.key {
			parts[n.key] = append(parts[n.key], n)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(parts)) {
		for i, name := range namesOf(parts[key]) {
			if l.Node == nil || l.Node(name) {
				byName[name] = cmp.Or(byName[name], newNode(name))
				byName[name].merge(parts[key][i])
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		byName[name].settle(l.step)
		list = append(list, byName[name])
	}
	return list
}

// settle puts what was merged in order of time, and counts what only all lines together tell.
func (n *node) settle(step time.Duration) {
	slices.SortStableFunc(n.marks, byTime)
	slices.SortStableFunc(n.leaders, byTime)
	for _, list := range n.pending {
		slices.SortStableFunc(list, byTime)
	}
	slices.SortStableFunc(n.endings, byTime)
	n.leaderless(step)
	n.reconnects(step)
	n.countResets(step)
	slices.SortStableFunc(n.losses, byTime)
	slices.SortStableFunc(n.left, byTime)
	n.totals = tallies{}
	for key, t := range n.cells {
		n.totals.add(key.sign, *t)
	}
	n.lives = n.starts()
	n.byTime = slices.SortedFunc(maps.Keys(n.cells), byTime)
}
