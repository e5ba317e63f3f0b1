package workload

import "cmp"

// Scenario is a change of the load, and the state of the cluster that carries it. The zero value is today's load while one
// server is down, which is what each volume must sustain.
type Scenario struct {
	// Rate multiplies the rates of publishes, gets, erases and replays; 0 means 1. The streams, consumers, keys and limits
	// stay the same. A size that follows from the rate, as with max_age, follows it even if it is given as Stored.
	Rate float64
	// Stored multiplies the stored size of each group that has traffic, as far as the limits of its streams allow. If it is
	// 0, only the sizes change that follow from the rate.
	Stored float64
	State  ClusterState
}

// Growth returns the scenario in which the rates and the stored sizes have grown by the same factor.
func Growth(factor float64) Scenario { return Scenario{Rate: factor, Stored: factor} }

// In returns s with the cluster in another state.
func (s Scenario) In(state ClusterState) Scenario {
	s.State = state
	return s
}

// ClusterState is a state of a cluster, in which Workload.At places the streams.
type ClusterState int

// The states of a cluster.
const (
	// OneDown has the streams of AllUp, whose remaining replicas answer the gets of a server that is down.
	OneDown ClusterState = iota
	AllUp
	// OneRemoved is after the other servers have taken the replicas of a lost one.
	OneRemoved
	// Rebalanced is OneDown after an operator has moved the streams so that all servers have a similar load.
	Rebalanced
)

// At returns the most streams of each group that a server holds in a scenario. It is the only way to derive another load.
// With a layout, no single server may hold all of those: EachServer returns the real ones, and Bound the load for a check.
//
// It starts from the whole cluster, changes the load, and then places the streams. If w already belongs to a
// cluster, At keeps its Server settings but takes the streams from w.Cluster. The result shares nothing with w.
func (w Workload) At(s Scenario) Workload {
	cluster := w.Whole().Clone()
	cluster.Server = w.Server
	for i, g := range cluster.Streams {
		cluster.Streams[i] = g.changedBy(cmp.Or(s.Rate, 1), s.Stored)
	}
	if cluster.ClusterSize() > 1 {
		return cluster.placed(s.State)
	}
	for i := range cluster.Streams {
		cluster.Streams[i].Layout = nil // the name of the only server is no property of its load
	}
	return cluster
}
