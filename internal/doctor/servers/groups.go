package servers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results/measure"
)

// What it means to stop a server: a Raft group goes on while a majority of its replicas is
// there and has what the group agreed on.

// group is a Raft group, or a stream or consumer of one replica.
type group struct {
	kind     string // stream, consumer, or the meta group
	name     string // ACCOUNT > STREAM > CONSUMER; empty of the meta group
	leader   string // empty where nobody knows one
	replicas int
	current  []string // the servers that have what it agreed on
	late     []string // those that do not, or are not heard of
	memory   bool     // it is kept in memory alone
}

const metaGroup = "meta group"

// groupKinds are those of groups, the most important first.
var groupKinds = []string{metaGroup, "stream", "consumer"}

// spare is how many of its current replicas it may lose and go on; below 0 it stands still.
func (g group) spare() int { return len(g.current) - (g.replicas/2 + 1) }

// without is the same once a server has stopped.
func (g group) without(server string) int {
	if slices.Contains(g.current, server) {
		return g.spare() - 1
	}
	return g.spare()
}

func (g group) has(server string) bool {
	return slices.Contains(g.current, server) || slices.Contains(g.late, server)
}

// groupsOf are all groups that the servers told of, by kind and name.
func groupsOf(servers []*server) []group {
	found, answered := map[string]*copies{}, map[string]bool{}
	for _, s := range servers {
		j := s.After.Jsz
		if j == nil {
			continue
		}
		answered[s.name] = true
		add := func(kind, name string, of *monitor.Cluster, last uint64, storage string) {
			if found[kind+name] == nil {
				found[kind+name] = &copies{group: group{kind: kind, name: name}, last: map[string]uint64{}, members: map[string]bool{}}
			}
			found[kind+name].add(s.name, of, last, storage)
		}
		if j.Meta != nil && j.Meta.Leader == s.name { // the others do not tell of its replicas
			add(metaGroup, "", &monitor.Cluster{Leader: j.Meta.Leader, Replicas: j.Meta.Replicas}, 0, "")
		}
		for _, a := range j.Accounts {
			for _, stream := range a.Streams {
				name, storage := a.Name+" > "+stream.Name, ""
				if stream.Config != nil {
					storage = stream.Config.Storage
				}
				add("stream", name, stream.Cluster, stream.State.Last, storage)
				for _, c := range stream.Consumers {
					add("consumer", name+" > "+c.Name, c.Cluster, 0, "")
				}
			}
		}
	}
	var all []group
	for _, c := range found {
		if c.judge(answered) {
			all = append(all, c.group)
		}
	}
	slices.SortFunc(all, func(a, b group) int {
		return cmp.Or(cmp.Compare(slices.Index(groupKinds, a.kind), slices.Index(groupKinds, b.kind)), cmp.Compare(a.name, b.name))
	})
	return all
}

// copies are what several servers say of a group.
type copies struct {
	group
	told    bool              // by its leader
	last    map[string]uint64 // the last message of each copy
	members map[string]bool
}

// add takes what a server says: of the other replicas only the leader knows how far they are.
func (c *copies) add(server string, of *monitor.Cluster, last uint64, storage string) {
	c.last[server], c.memory = last, storage == "memory"
	if of == nil {
		of = &monitor.Cluster{Leader: server}
	}
	for _, r := range of.Replicas {
		c.members[r.Name] = true
	}
	c.members[server] = true
	if of.Leader != "" {
		c.leader, c.members[of.Leader] = of.Leader, true
	}
	if of.Leader != server || c.told {
		return
	}
	c.told, c.current = true, []string{server}
	for _, r := range of.Replicas {
		if r.Offline || r.Active >= longSilent || !r.Current && r.Lag >= farBehind {
			c.late = append(c.late, r.Name)
		} else {
			c.current = append(c.current, r.Name)
		}
	}
}

// judge goes by the copies where no leader told: those that end with the newest are current.
// It is false of what is made or deleted at this moment, and so is missing on a server that
// answered.
func (c *copies) judge(answered map[string]bool) (stays bool) {
	c.replicas = len(c.members)
	if c.told {
		return true
	}
	newest := slices.Max(slices.Collect(maps.Values(c.last)))
	for _, server := range slices.Sorted(maps.Keys(c.members)) {
		last, has := c.last[server]
		switch {
		case !has && answered[server]:
			return false
		case !has, newest-last >= farBehind:
			c.late = append(c.late, server)
		default:
			c.current = append(c.current, server)
		}
	}
	return true
}

// stopping says whether a server may stop now, and what of it is lost meanwhile.
func stopping(name string, groups []group) (may bool, text string) {
	var several, stuck, alone, forgotten []group
	left := 0
	for _, g := range groups {
		switch {
		case !g.has(name):
		case g.replicas == 1:
			alone = append(alone, g)
			if g.memory {
				forgotten = append(forgotten, g)
			}
		default:
			if several = append(several, g); len(several) == 1 {
				left = g.without(name)
			}
			left = min(left, g.without(name))
			if g.without(name) < 0 {
				stuck = append(stuck, g)
			}
		}
	}
	switch {
	case len(several)+len(alone) == 0:
		return false, fmt.Sprintf("before you stop %s: `nats stream report` shows which replicas are current; a majority of each stream's must be left without it", name)
	case len(stuck) > 0:
		g := stuck[0]
		return false, fmt.Sprintf("%s must keep running: without it %d of its %s of several replicas have no majority, such as the %s (%d replicas, current on %s)",
			name, len(stuck), measure.Plural(len(several), "Raft group"), g.title(), g.replicas, cmp.Or(page.Names(g.current), "none"))
	case len(several) > 0:
		more := cmp.Or(page.If(left > 0, "could lose %d more", left), "no other server may stop until it is back")
		text = fmt.Sprintf("%s may stop now: each of its %s of several replicas keeps a majority without it, and %s", name, measure.Plural(len(several), "Raft group"), more)
	default:
		text = name + " shares nothing with other servers"
	}
	return true, text + page.If(len(alone) > 0, "; %s of 1 replica on it cannot be used meanwhile", kindsOf(alone)) +
		page.If(len(forgotten) > 0, ", and it forgets the messages of %s in memory", kindsOf(forgotten))
}

func (g group) title() string { return strings.TrimSpace(g.kind + " " + g.name) }

// kindsOf counts groups: 2 streams and 1 consumer.
func kindsOf(groups []group) string {
	n := map[string]int64{}
	for _, g := range groups {
		n[g.kind]++
	}
	var words []string
	for _, kind := range groupKinds {
		if n[kind] > 0 {
			words = append(words, measure.Plural(n[kind], kind))
		}
	}
	return page.Names(words)
}

// groupTable has a row for all groups whose replicas are in the same state.
func groupTable(groups []group) page.Part {
	t := page.Part{Title: "Raft groups: how many replicas each may lose", Columns: []string{"#replicas", "#current", "behind, or gone", "#groups", "#may lose", "such as"}}
	type state struct {
		replicas, current int
		late              string
	}
	same := map[state][]group{}
	for _, one := range groups {
		slices.Sort(one.late)
		key := state{one.replicas, len(one.current), strings.Join(one.late, ", ")}
		same[key] = append(same[key], one)
	}
	order := slices.SortedFunc(maps.Keys(same), func(a, b state) int {
		return cmp.Or(cmp.Compare(same[a][0].spare(), same[b][0].spare()), cmp.Compare(b.replicas, a.replicas), cmp.Compare(a.late, b.late))
	})
	for _, key := range order {
		of := same[key]
		lose := strconv.Itoa(of[0].spare())
		if of[0].spare() < 0 {
			lose = "no majority"
		}
		t.Rows = append(t.Rows, []string{strconv.Itoa(key.replicas), strconv.Itoa(key.current), key.late, measure.Comma(int64(len(of))), lose, of[0].title()})
	}
	return t
}
