package workload

// A check runs one load, although the servers of a layout have different ones. This file finds a load that takes at least
// as much of everything as each of them. No requirement comes from that load.

import (
	"cmp"
	"reflect"
	"slices"
	"sort"
)

// Bound returns one load for all servers of w, which must be a result of At with a layout. It has the streams of one real
// server, and as few others as Bound can find.
//
// The search begins with the streams of all servers, which contain the load of each. It leaves streams out only if the
// rest is still as high as every server in each of its quantities, and in each value that needs returns.
func (w Workload) Bound(needs func(Workload) []float64) Workload {
	search := boundSearch{all: w, valuesOf: func(load Workload) []float64 { return append(load.quantities(), needs(load)...) }}
	// A value that more streams lower, such as the condition that no stream syncs, is that of all streams together.
	search.required = search.valuesOf(w.Alone())
	for i, highest := range highestOf(w.EachServer(), search.valuesOf) {
		search.required[i] = min(search.required[i], highest)
	}

	// The streams that a server lacks also raise its other quantities, so the busiest one is not always the best base.
	const maxBases = 3
	servers := w.Cluster.serversByLoad()
	groups := w.heaviestFirst()
	var results [][]int
	for _, base := range servers[:min(len(servers), maxBases)] {
		search.base = base
		search.held = w.counts()
		search.leaveOut(groups)
		results = append(results, search.held)
	}
	weight := func(held []int) (sum float64) {
		for _, g := range groups {
			sum += float64(held[g.index]) * g.weight
		}
		return sum
	}
	w.Streams = w.parts(slices.MinFunc(results, func(a, b []int) int { return cmp.Compare(weight(a), weight(b)) }))
	return w
}

// boundSearch is the state of Bound.
type boundSearch struct {
	all      Workload
	valuesOf func(Workload) []float64
	required []float64
	base     string // the server whose streams all stay
	held     []int  // streams, by group; they always reach the required values
}

// leaveOut removes the streams of some groups that the load does not need.
func (s *boundSearch) leaveOut(groups []weightedGroup) {
	// Each attempt takes time in proportion to the number of groups, so the groups of a large cluster stay in batches.
	const maxBatches = 128
	held := slices.Clone(s.held)
	for _, g := range groups {
		held[g.index] = g.Layout[s.base]
	}
	switch {
	case slices.Equal(held, s.held), s.suffices(held):
		s.held = held
	case len(groups) == 1:
		i := groups[0].index
		fewest := held[i]
		s.held[i] = fewest + sort.Search(s.held[i]-fewest, func(extra int) bool {
			held[i] = fewest + extra
			return s.suffices(held)
		})
	case len(groups) > len(s.held)/maxBatches:
		half := len(groups) / 2
		s.leaveOut(groups[:half])
		s.leaveOut(groups[half:])
	}
}

func (s *boundSearch) suffices(held []int) bool {
	return reaches(s.valuesOf(Workload{Server: s.all.Server, Streams: s.all.parts(held)}), s.required)
}

// UntestedServers returns the names of the real servers that take more of something than w, the load that a check ran. The
// verdict of that check does not hold for them. There are none if w is a result of Bound.
func (w Workload) UntestedServers() (names []string) {
	tested := w.quantities()
	for _, server := range w.EachServer() {
		if !reaches(tested, server.quantities()) {
			names = append(names, server.Member)
		}
	}
	return names
}

// quantities returns every field of the Demand of w, and the other values that the evaluation of a run takes from w.
func (w Workload) quantities() []float64 {
	burst := w.WritebackBurst()
	quantities := append(w.Demand().values(),
		burst.Limited, burst.Unlimited, w.LongQueueBurst(w.Server.SyncInterval.Period()),
		w.SerialFsyncs(), w.Rate(), Sum(w, StreamGroup.ByteRate),
		float64(w.StreamCount()), float64(w.RaftGroups()), float64(Sum(w, StreamGroup.AssetsWithFiles)),
		w.LargestCacheMissBurst(1).Bytes)
	for _, load := range []Workload{w, w.WithoutPageCache()} {
		quantities = append(quantities, load.RandomReadThroughput(), load.LargestRandomReads())
	}
	return quantities
}

// reaches reports whether each value is at least the required one, apart from the rounding of rates and sizes.
func reaches(values, required []float64) bool {
	const tolerance = 1e-6
	return slices.EqualFunc(values, required, func(value, least float64) bool { return value >= least*(1-tolerance) })
}

// highestOf returns the highest of each of the values that some servers have.
func highestOf(servers []Workload, valuesOf func(Workload) []float64) (highest []float64) {
	for _, server := range servers {
		values := valuesOf(server)
		for i := range highest {
			values[i] = max(values[i], highest[i])
		}
		highest = values
	}
	return highest
}

// values returns the fields of d, all of which are numbers.
func (d Demand) values() (values []float64) {
	for _, field := range reflect.ValueOf(d).Fields() {
		values = append(values, field.Float())
	}
	return values
}

// HighestDemand returns the highest value that each field of the Demand has on a real server of w.
func (w Workload) HighestDemand() (highest Demand) {
	demandOf := func(server Workload) []float64 { return server.Demand().values() }
	for i, value := range highestOf(w.EachServer(), demandOf) {
		reflect.ValueOf(&highest).Elem().Field(i).SetFloat(value)
	}
	return highest
}
