package workload

// This file derives the workload of a server from that of a cluster. layout.go does so where the servers of the
// streams are known, and placement.go where they are not.

import (
	"maps"
	"math"
	"slices"
)

// Limits of a cluster.
const (
	MaxServers        = 50
	MaxClusterStreams = 100_000
)

// Whole returns the workload of the cluster if w is that of its busiest server, and otherwise w.
func (w Workload) Whole() Workload {
	if w.Cluster == nil {
		return w
	}
	return *w.Cluster
}

// Alone returns w as the only server, without its cluster. At then changes the streams that w has, and places nothing.
func (w Workload) Alone() Workload {
	w.Cluster = nil
	w.Servers = 1
	return w
}

// ClusterSize returns the number of servers of the cluster of w: those that were given, or else those in its layout.
func (w Workload) ClusterSize() int {
	whole := w.Whole()
	if whole.Servers > 0 {
		return whole.Servers
	}
	return len(whole.LayoutServers())
}

// LayoutServers returns the sorted names of the servers in the layouts of all groups.
func (w Workload) LayoutServers() []string {
	names := map[string]int{}
	for _, g := range w.Streams {
		maps.Copy(names, g.Layout)
	}
	return slices.Sorted(maps.Keys(names))
}

// Basis is the reason for which the busiest server of a cluster has its streams.
type Basis string

// The bases of a busiest server. With the last three, it holds all streams.
const (
	ByLayout       Basis = "layout"        // the servers of the streams are known
	ByBound        Basis = "bound"         // it has the most streams of each group that nats-server would give it
	ByUniqueTag    Basis = "unique_tag"    // it may be the only server in its zone
	ByOneServer    Basis = "one_server"    // the streams are those of one server
	ByFewerServers Basis = "fewer_servers" // the layout has more servers than the cluster
)

// Basis returns how the busiest server of the cluster of w is found.
func (w Workload) Basis() Basis {
	whole := w.Whole()
	known := len(whole.LayoutServers())
	switch {
	case known > whole.ClusterSize():
		return ByFewerServers
	case known > 0:
		return ByLayout
	case whole.Partial:
		return ByOneServer
	case whole.Server.UniqueTag != "":
		return ByUniqueTag
	}
	return ByBound
}

// placed returns the most streams of each group that a server of the cluster w holds in a state.
func (w Workload) placed(state ClusterState) Workload {
	server := Workload{Server: w.Server, Cluster: &w}
	basis := w.Basis()
	switch {
	case state == Rebalanced && !w.Partial:
		server.Streams = w.spreadBy(w.evenLayout())
	case basis == ByLayout && state == OneRemoved:
		server.Streams = w.spreadBy(w.layoutAfterRemoval())
	case basis == ByLayout:
		server.Streams = w.spreadBy(w.knownLayout())
	case basis == ByBound:
		var held []int
		held, server.FitsMaxFileStore = w.mostHeld(state == OneRemoved)
		server.Streams = w.parts(held)
	default:
		server.Streams = w.parts(w.counts())
	}

	running := 0 // streams with up to this many replicas have all of them running
	switch state {
	case AllUp:
		running = w.ClusterSize()
	case OneRemoved:
		running = w.ClusterSize() - 1
	}
	for i, g := range server.Streams {
		if g.Replicas <= running {
			server.Streams[i].GetRate = g.getRateWithAllUp()
		}
	}
	return server
}

// getRateWithAllUp returns the GetRate for which ServerGetRate, which assumes that one replica is down, is the fraction of
// one replica while all are running.
func (g *StreamGroup) getRateWithAllUp() float64 {
	return g.GetRate * float64(max(1, g.Replicas-1)) / float64(g.Replicas)
}

// allServers returns the load of all servers of the cluster w together, with each replica as a stream of its own. The
// limits of one server do not apply to it.
func (w Workload) allServers() Workload {
	servers := w.ClusterSize()
	all := Workload{Server: w.Server}
	all.Server.MaxFileStore = 0
	all.Server.Memory = cappedSize(float64(servers) * float64(w.Server.Memory))
	all.Server.MaxUnsynced = cappedSize(float64(servers) * float64(w.Server.MaxUnsynced))
	for _, g := range w.Streams {
		replica := g.part(g.Count)
		replica.GetRate = g.getRateWithAllUp()
		all.Streams = append(all.Streams, replica)
		for range min(g.Replicas, MaxServers) - 1 { // a damaged result file may have any number
			all.Streams = append(all.Streams, replica.onFollower())
		}
	}
	return all
}

// onFollower returns g as it is on a server that does not lead its consumers. Such a server saves their states, but
// does not read old messages for them.
func (g StreamGroup) onFollower() StreamGroup {
	g.Consumers = slices.Clone(g.Consumers)
	if g.Config.RemovesOnAck() { // every replica of a queue loads the blocks from which acks delete
		return g
	}
	for i, c := range g.Consumers {
		// Several consumers of a stream have their leaders on different servers, and each reads all of its blocks.
		if c.Count <= g.Count {
			g.Consumers[i].Lag = 0
		}
		g.Consumers[i].ReplayRate = min(c.ReplayRate, MaxStateWriteRate*float64(c.Count))
	}
	return g
}

// counts returns the number of streams of each group.
func (w Workload) counts() []int {
	counts := make([]int, len(w.Streams))
	for i, g := range w.Streams {
		counts[i] = g.Count
	}
	return counts
}

// parts returns the groups of a server that holds some streams of each group of w. It may lead all of them, as it does
// after the other servers have been restarted.
func (w Workload) parts(held []int) (groups []StreamGroup) {
	for i, g := range w.Streams {
		if held[i] > 0 {
			groups = append(groups, g.part(held[i]))
		}
	}
	return groups
}

// part returns some of the streams of g, with their share of its load. A consumer is never divided: these are the streams
// with the most consumers, and each of those keeps its own replay rate.
func (g StreamGroup) part(streams int) StreamGroup {
	g.Layout = nil
	g.Pinned = false
	g.UnevenConsumers = false
	if streams >= g.Count {
		g.Consumers = slices.Clone(g.Consumers)
		return g
	}
	part := g.withLoadFraction(float64(streams) / float64(g.Count))
	part.Count = streams
	for i, c := range g.Consumers {
		count := streams*(c.Count/g.Count) + min(streams, c.Count%g.Count)
		part.Consumers[i].Count = count
		part.Consumers[i].Fanout = min(c.Fanout, float64(count))
		part.Consumers[i].ReplayRate = c.ReplayRate * float64(count) / float64(max(1, c.Count))
	}
	return part
}

// withLoadFraction returns g with a fraction of its rates, keys and stored messages.
func (g *StreamGroup) withLoadFraction(fraction float64) StreamGroup {
	part := g.withRatesScaled(fraction)
	part.Keys = fractionOf(g.Keys, fraction)
	if g.Config.MaxMsgsPerSubject > 0 && g.Stored == 0 { // the default number of keys is a total too
		part.Keys = fractionOf(g.EffectiveKeys(), fraction)
	}
	if g.Stored > 0 {
		part.Stored = max(g.Size, cappedSize(fraction*float64(g.Stored)))
	}
	part.WorkingSet = fractionOf(g.WorkingSet, fraction)
	return part
}

// roundingError is the relative error that a product or a sum of floats may have.
const roundingError = 1e-12

// fractionOf returns a fraction of a count, rounded up.
func fractionOf[T ~int | ~int64](count T, fraction float64) T {
	return T(math.Ceil(float64(count) * fraction * (1 - roundingError)))
}

// StreamsWithoutQuorum returns the number of streams that stop with the server of w, because they have fewer than three
// replicas.
func (w Workload) StreamsWithoutQuorum() int {
	const replicasForQuorum = 3
	return Sum(w, func(g StreamGroup) int {
		if g.Replicas >= replicasForQuorum {
			return 0
		}
		return g.Count
	})
}
