package runner

import (
	"cmp"

	"storebench/probes"
)

// Needs are the resources that a run requires.
type Needs struct {
	Volume probes.Footprint // on the primary volume, without the reserve
	Memory int64            // bytes for all processes and the memory directory
}

const (
	// baseMemory covers the main process, the supervisors, one worker, and enough page cache to
	// keep the executable resident.
	baseMemory = 256 << 20
	// serverMemory covers one server of the test cluster.
	serverMemory = 96 << 20
)

// Needs estimates the resources for the steps without inspecting a target.
func (r *Runner) Needs() Needs {
	var round int64
	for _, s := range r.Steps {
		memory := s.Info().Memory
		if s.Raft {
			memory += cmp.Or(probes.TraitsOf(s.Instance).ServerMemory, ClusterSize*serverMemory)
		}
		round = max(round, memory)
	}
	peers := float64(r.footprint(roleMemory, r.Steps).Bytes) * (1 + memorySlack)
	return Needs{Volume: r.footprint(rolePrimary, r.Steps), Memory: baseMemory + round + int64(peers)}
}
