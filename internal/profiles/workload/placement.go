package workload

// This file bounds how many streams of each group nats-server can put on one server (selectPeerGroup in
// jetstream_cluster.go). The bounds hold for any order of creation, if the servers are equal and all up, and if the streams
// of a group have equally many consumers whenever another stream is created.
//
// nats-server knows nothing of the load of a stream, so any of them can meet. The busiest server therefore reaches the
// bounds of all groups at once. No bound falls if a rate, a size or a number of consumers rises, and so more load never
// needs less. A choice of the most costly streams would be smaller, but would lack that property.

import (
	"math"
	"slices"

	"storebench/internal/text/units"
)

// mostHeld returns the most streams of each group that one server of the cluster w can get. afterRemoval selects the time
// after a lost server's replicas have moved. fits is Workload.FitsMaxFileStore.
func (w Workload) mostHeld(afterRemoval bool) (held []int, fits bool) {
	servers := w.Servers
	if afterRemoval {
		servers--
	}
	t := w.placementTotals()
	held = make([]int, len(w.Streams))
	for i, g := range w.Streams {
		most := float64(g.Count)
		if g.Imbalance() == Balanced {
			most = t.mostBalanced(g, servers)
		}
		if afterRemoval { // a replica cannot move to a server that has one already
			most++
		}
		held[i] = int(min(most, float64(g.Count)))
	}
	return w.withinMaxFileStore(held, servers)
}

// Imbalance is a reason for which nats-server may put all streams of a group on one server.
type Imbalance string

// The imbalances of a group.
const (
	Balanced Imbalance = ""
	// ByPlacement is that the placement of the streams may select only as many servers as they have replicas.
	ByPlacement Imbalance = "placement"
	// ByFreeBytes is that an R1 stream goes to the server with the most free bytes. Without max_bytes, a new stream takes
	// none, so the same server wins each time. With max_bytes it wins until its next report: one of five real servers
	// got 16 of the 20 streams of a batch.
	ByFreeBytes Imbalance = "r1"
	// ByConsumers is that a replicated stream goes to the servers with the fewest Raft groups. After a stream with many
	// consumers, the other servers get all that follow.
	ByConsumers Imbalance = "uneven_consumers"
)

// Imbalance returns why one server may get all streams of g, or Balanced.
func (g *StreamGroup) Imbalance() Imbalance {
	switch {
	case g.Pinned:
		return ByPlacement
	case !g.Replicated():
		return ByFreeBytes
	case g.UnevenConsumers:
		return ByConsumers
	}
	return Balanced
}

// placementTotals counts the Raft groups of a cluster, by which nats-server compares its servers.
type placementTotals struct {
	raftGroups           float64 // of all replicas of the balanced groups
	unbalancedRaftGroups float64 // of one replica of each other stream
	// largest has the two highest numbers of Raft groups of one stream, among the balanced groups.
	largest [2]float64
}

func (w Workload) placementTotals() (t placementTotals) {
	for _, g := range w.Streams {
		switch {
		case !g.Replicated():
		case g.Imbalance() != Balanced:
			t.unbalancedRaftGroups += g.raftGroups()
		default:
			t.raftGroups += float64(g.Replicas) * g.raftGroups()
			t.largest[1] = max(t.largest[1], min(t.largest[0], g.raftGroupsPerStream()))
			t.largest[0] = max(t.largest[0], g.raftGroupsPerStream())
		}
	}
	return t
}

// raftGroups returns the number of Raft groups of the replicated streams of g and of their consumers.
func (g *StreamGroup) raftGroups() float64 { return float64(g.Count + g.CountConsumers(g.Replicates)) }

func (g *StreamGroup) raftGroupsPerStream() float64 {
	return math.Ceil(g.raftGroups() / float64(g.Count))
}

// countedBytes returns the most bytes that one replica of the streams of g takes from what a server reports as free.
func (g *StreamGroup) countedBytes() float64 {
	full, _ := g.PeakSize() // 0 if it is unknown
	return float64(max(full, g.Reserved()))
}

// mostBalanced returns the most streams of the balanced group g on one of a number of servers.
//
// A new stream goes to the servers with the fewest Raft groups. No server is therefore ahead of another by more than the
// Raft groups of one stream, plus those of the unbalanced groups. A server gets the most streams of g if it holds nothing
// else, and if those count as one Raft group each, as they do while they have no consumers.
func (t placementTotals) mostBalanced(g StreamGroup, servers int) float64 {
	others := t.raftGroups - float64(g.Replicas)*g.raftGroups()
	largestOther := t.largest[0]
	if largestOther == g.raftGroupsPerStream() {
		largestOther = t.largest[1]
	}
	lead := max(1, largestOther) + t.unbalancedRaftGroups
	n := float64(servers)
	return math.Floor((float64(g.Count*g.Replicas) + others + (n-1)*lead) / n)
}

// withinMaxFileStore adapts the bounds of mostHeld to max_file_store. nats-server skips a server that has no room for the
// max_bytes of a stream, and the others then get more streams than a balanced cluster would give them.
func (w Workload) withinMaxFileStore(balanced []int, servers int) (held []int, fits bool) {
	limit := float64(w.Server.MaxFileStore)
	bytes := 0.0
	for i, g := range w.Streams {
		bytes += g.countedBytes() * float64(balanced[i]) / float64(g.Count)
	}
	hasMaxBytes := func(g StreamGroup) bool { return g.Config.MaxBytes > 0 }
	if limit == 0 || bytes <= limit || !slices.ContainsFunc(w.Streams, hasMaxBytes) {
		return balanced, false
	}
	fits = w.alwaysHasRoom(servers)
	held = w.counts()
	for i, g := range w.Streams {
		if !hasMaxBytes(g) {
			continue
		}
		room := int(min(w.Server.MaxFileStore/g.Config.MaxBytes, MaxCount))
		if !fits { // the limit must be raised, and then the cluster is balanced again
			room = max(room, balanced[i])
		}
		held[i] = min(g.Count, room)
	}
	return held, fits
}

// alwaysHasRoom reports whether every stream of the cluster w finds enough servers with room for its max_bytes, in any
// order of creation. A stream is refused if too many servers are nearly full, which the other streams may be too small for.
func (w Workload) alwaysHasRoom(servers int) bool {
	type kind struct {
		replicas int
		maxBytes units.Size
	}
	counts := map[kind]int{}
	var unit units.Size // the reserved bytes of a server are a multiple of it
	for _, g := range w.Streams {
		if g.Pinned || g.Config.MaxBytes == 0 {
			return false
		}
		counts[kind{g.Replicas, g.Config.MaxBytes}] += g.Count
		unit = gcd(unit, g.Config.MaxBytes)
	}
	const maxKinds = 100 // the time grows with their square
	if len(counts) > maxKinds {
		return false
	}
	for last := range counts {
		fullServers := servers - last.replicas + 1
		if last.maxBytes > w.Server.MaxFileStore || fullServers < 1 {
			return false
		}
		full := (w.Server.MaxFileStore-last.maxBytes)/unit + 1 // in units
		// A stream has one replica on a server at most, and bytes beyond those that fill it make no other server full.
		filling := func(k kind) float64 {
			return float64(min(k.replicas, fullServers)) * float64(min(k.maxBytes/unit, full))
		}
		others := -filling(last)
		for k, count := range counts {
			others += float64(count) * filling(k)
		}
		if others >= float64(fullServers)*float64(full) {
			return false
		}
	}
	return true
}

func gcd(a, b units.Size) units.Size {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
