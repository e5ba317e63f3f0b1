package capacity

import (
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// ServerLoss is what the loss of a server does to the others.
type ServerLoss struct {
	Servers int            `json:"servers"`
	Basis   workload.Basis `json:"basis"`
	// Busiest and Empty are set if the layout is known: the name of the server with the most load, and the number of
	// servers without streams.
	Busiest string `json:"busiest,omitempty"`
	Empty   int    `json:"empty_servers,omitempty"`
	// Unbalanced has the names of the groups of which one server may get all streams, if the layout is unknown.
	Unbalanced map[workload.Imbalance][]string `json:"unbalanced_groups,omitempty"`
	// Partial is set if only the streams of some servers are known. Rebalanced and Total are then nil.
	Partial bool        `json:"partial,omitempty"`
	AllUp   ServerState `json:"all_up"`
	OneDown ServerState `json:"one_down"`
	// OneRemoved is after the other servers have taken the replicas. The requirements do not cover it.
	OneRemoved ServerState `json:"one_removed"`
	// RemovalExceeds names a limit in nats.conf that is too low for OneRemoved.
	RemovalExceeds string `json:"removal_exceeds,omitempty"`
	// Rebalanced is OneDown after an operator has spread the streams evenly.
	Rebalanced *ServerState `json:"rebalanced,omitempty"`
	// Total is what all servers need together, and so what a shared storage backend must deliver.
	Total *Amounts `json:"total,omitempty"`
	// Unavailable is the most streams that stop while one server is down.
	Unavailable int `json:"unavailable_streams"`
}

// ServerState has the most streams that a server of a cluster holds, and the most that one requires of its volume.
type ServerState struct {
	Streams int `json:"streams"`
	// Leaders equals Streams, because a server can lead all that it holds.
	Leaders int `json:"stream_leaders"`
	Amounts
}

// NewServerLoss returns the states of the cluster of w after its load has grown by a factor, or nil if w has no
// cluster.
func NewServerLoss(w workload.Workload, factor float64, thresholds []profiles.Threshold) *ServerLoss {
	if w.ClusterSize() <= 1 {
		return nil
	}
	grown := workload.Growth(factor)
	state := func(load workload.Workload) ServerState {
		s := newSizing(load, thresholds)
		streams := int(s.most(func(server serverSizing) float64 { return float64(server.workload.StreamCount()) }))
		return ServerState{streams, streams, s.requirements().Amounts()}
	}
	allUp := w.At(grown.In(workload.AllUp))
	oneDown := w.At(grown.In(workload.OneDown))
	oneRemoved := w.At(grown.In(workload.OneRemoved))
	c := &ServerLoss{
		Servers:     w.ClusterSize(),
		Basis:       w.Basis(),
		Partial:     w.Whole().Partial,
		AllUp:       state(allUp),
		OneDown:     state(oneDown),
		OneRemoved:  state(oneRemoved),
		Unavailable: workload.Most(allUp, workload.Workload.StreamsWithoutQuorum),
	}
	c.addPlacement(allUp.Whole())
	if exceeded := evaluate.ExceededSettings(oneRemoved); len(exceeded) > 0 {
		c.RemovalExceeds = exceeded[0].Setting()
	}
	if c.Partial {
		return c
	}
	even := w.At(grown.In(workload.Rebalanced))
	c.Rebalanced = new(state(even))
	spread := even // streams that are spread evenly fill the most queues of writeback
	if c.Basis == workload.ByLayout {
		spread = oneDown
	}
	c.addTotal(spread, thresholds)
	return c
}

// addTotal sets Total to the sum of what the real servers of a load require. All of them get a volume of the same size.
func (c *ServerLoss) addTotal(load workload.Workload, thresholds []profiles.Threshold) {
	volumes := float64(c.Servers)
	var iops, throughput float64
	for _, server := range load.EachServer() {
		required := Require(server, thresholds)
		iops += required.IOPS.Required
		throughput += required.Throughput.Required
	}
	c.Total = &Amounts{
		IOPS: units.RoundUp(iops, printedDigits), Throughput: units.RoundUp(throughput, printedDigits),
		Size: volumes * c.OneDown.Size, MinSize: volumes * c.OneDown.MinSize,
	}
}

// addPlacement sets the fields that say where the streams of the whole cluster w are.
func (c *ServerLoss) addPlacement(w workload.Workload) {
	c.Busiest = w.BusiestServer()
	if c.Basis == workload.ByLayout && !c.Partial {
		c.Empty = c.Servers - len(w.LayoutServers())
	}
	c.Unbalanced = map[workload.Imbalance][]string{}
	for _, g := range w.Streams {
		imbalance := g.Imbalance()
		if c.Basis == workload.ByBound && imbalance != workload.Balanced && g.Count > 1 {
			c.Unbalanced[imbalance] = append(c.Unbalanced[imbalance], g.Name)
		}
	}
}

// HasUnreadServers reports whether a server may need more than the busiest one. c may be nil.
func (c *ServerLoss) HasUnreadServers() bool { return c != nil && c.Partial }

// GainsFromMoving reports whether the servers need less of something after the streams have been spread evenly.
func (c *ServerLoss) GainsFromMoving() bool {
	after := c.Rebalanced
	return after != nil && (after.IOPS < c.OneDown.IOPS || after.Throughput < c.OneDown.Throughput || after.Size < c.OneDown.Size)
}

// ClusterOf returns the states of the cluster whose load a run has tested, or nil if there is none.
func ClusterOf(run *results.Run) *ServerLoss {
	cluster := run.Workload.Cluster
	if cluster == nil || cluster.Validate() != nil { // a result file may contain anything
		return nil
	}
	return NewServerLoss(run.Workload, 1, run.Thresholds)
}
