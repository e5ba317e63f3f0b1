package workload

// This file has the layouts of a cluster, and the real servers that follow from one.

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
)

// layout has the StreamGroup.Layout of each group of a cluster, with every replica placed.
type layout []map[string]int

// knownLayout returns the layout that the groups of w state. Any server may get the replicas that they do not place, such
// as those of streams that the user has added.
func (w Workload) knownLayout() layout {
	servers := w.LayoutServers()
	known := make(layout, len(w.Streams))
	for i, g := range w.Streams {
		known[i] = map[string]int{}
		unplaced := g.unplacedReplicas()
		for _, server := range servers {
			streams := min(g.Count, g.Layout[server]+unplaced)
			if streams > 0 {
				known[i][server] = streams
			}
		}
	}
	return known
}

// unplacedReplicas returns the number of replicas of g that its Layout does not have.
func (g *StreamGroup) unplacedReplicas() int {
	unplaced := g.Count * g.Replicas
	for _, streams := range g.Layout {
		unplaced -= min(streams, g.Count)
	}
	return max(0, unplaced)
}

// layoutAfterRemoval returns a server for each pair of servers in knownLayout, because any one may be lost and any other
// may take all of its streams.
func (w Workload) layoutAfterRemoval() layout {
	servers := w.LayoutServers()
	before := w.knownLayout()
	if len(servers) == 1 {
		return before
	}
	after := make(layout, len(before))
	for i, held := range before {
		after[i] = map[string]int{}
		for server, streams := range held {
			for _, other := range servers {
				if other != server {
					pair := min(server, other) + " + " + max(server, other)
					after[i][pair] = min(w.Streams[i].Count, streams+held[other])
				}
			}
		}
	}
	return after
}

// evenLayout returns a layout that an operator can reach by moving streams. Each group is divided evenly, and the replicas
// that remain go to the servers with the least load, those of the heaviest streams first.
func (w Workload) evenLayout() layout {
	type server struct {
		name string
		load float64
	}
	servers := make([]server, w.ClusterSize())
	for s := range servers {
		servers[s].name = strconv.Itoa(s + 1)
	}
	even := make(layout, len(w.Streams))
	for _, g := range w.heaviestFirst() {
		even[g.index] = map[string]int{}
		replicas := g.Count * min(g.Replicas, len(servers))
		slices.SortStableFunc(servers, func(a, b server) int { return cmp.Compare(a.load, b.load) })
		for s := range min(replicas, len(servers)) {
			streams := replicas / len(servers)
			if s < replicas%len(servers) {
				streams++
			}
			even[g.index][servers[s].name] = streams
			servers[s].load += float64(streams) * g.weight
		}
	}
	return even
}

// weightedGroup is an element of Workload.Streams. weight is the sum of the fractions that one of its streams has of the
// IOPS, the throughput and the space of all. It only orders streams and servers, and no need follows from it.
type weightedGroup struct {
	*StreamGroup
	index  int
	weight float64
}

// heaviestFirst returns the groups of w in an order that does not depend on their names or positions.
func (w Workload) heaviestFirst() []weightedGroup {
	const negligible = 1e-9 // avoids a division by zero
	all := w.Demand()
	groups := make([]weightedGroup, len(w.Streams))
	for i, g := range w.Streams {
		one := Workload{Server: w.Server, Streams: []StreamGroup{g.part(1)}}.Demand()
		weight := one.IOPS()/max(negligible, all.IOPS()) +
			one.Throughput()/max(negligible, all.Throughput()) +
			one.Space/max(negligible, all.Space)
		groups[i] = weightedGroup{&w.Streams[i], i, weight}
	}
	slices.SortStableFunc(groups, func(a, b weightedGroup) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), b.Replicas-a.Replicas, b.Count-a.Count)
	})
	return groups
}

// BusiestServer returns the name of the server with the most load in the layout of the cluster of w, or "" if that is
// unknown. Another server may need more of something.
func (w Workload) BusiestServer() string {
	if w.Basis() != ByLayout {
		return ""
	}
	return w.Whole().serversByLoad()[0]
}

// serversByLoad returns the LayoutServers of the cluster w, the busiest first.
func (w Workload) serversByLoad() []string {
	known := w.knownLayout()
	loads := map[string]float64{}
	for _, g := range w.heaviestFirst() {
		for server, streams := range known[g.index] {
			loads[server] += float64(streams) * g.weight
		}
	}
	servers := w.LayoutServers()
	slices.SortStableFunc(servers, func(a, b string) int { return cmp.Compare(loads[b], loads[a]) })
	return servers
}

// spreadBy returns the most streams of each group of w that a server of l holds. The groups keep their layout, so that
// EachServer can take them apart again.
func (w Workload) spreadBy(l layout) (groups []StreamGroup) {
	for i, g := range w.Streams {
		most := 0
		for _, streams := range l[i] {
			most = max(most, streams)
		}
		if most > 0 {
			part := g.part(most)
			part.Layout = l[i]
			groups = append(groups, part)
		}
	}
	return groups
}

// EachServer returns the real servers that w stands for, in the order of their names. Without a layout, that is w itself.
// Whatever a server needs must be computed for each of them, because their streams together are the load of none.
func (w Workload) EachServer() []Workload {
	hasLayout := func(g StreamGroup) bool { return g.Layout != nil }
	switch {
	case w.Cluster == nil, w.Member != "":
		return []Workload{w}
	case slices.ContainsFunc(w.Streams, hasLayout):
	case w.Basis() == ByLayout: // w is the load that a check ran
		w.Streams = w.Cluster.spreadBy(w.Cluster.knownLayout())
	default:
		return []Workload{w}
	}
	held := map[string][]StreamGroup{}
	for _, g := range w.Streams {
		for name, streams := range g.Layout {
			if streams > 0 {
				held[name] = append(held[name], g.part(streams))
			}
		}
	}
	if len(held) == 0 { // a result file may contain anything
		return []Workload{w}
	}
	var servers []Workload
	for _, name := range slices.Sorted(maps.Keys(held)) {
		servers = append(servers, Workload{Server: w.Server, Streams: held[name], Cluster: w.Cluster, Member: name})
	}
	return servers
}

// Most returns the highest value that a quantity has on any of the real servers of w.
func Most[T cmp.Ordered](w Workload, quantity func(Workload) T) (most T) {
	for _, server := range w.EachServer() {
		most = max(most, quantity(server))
	}
	return most
}
