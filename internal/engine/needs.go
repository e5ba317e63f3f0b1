package engine

import (
	"slices"

	"storebench/probes"
)

// raft says whether a step of the plan runs a Raft group.
func (p *plan) raft() bool {
	return slices.ContainsFunc(p.steps, func(s *plannedStep) bool { return s.Raft })
}

// addNeeds adds up what the rounds take. The cells of a benchmark or a plan are many, and each
// round's files go before the next one's come.
func (p *plan) addNeeds(o Options) {
	add := sum
	if o.Bench != nil || o.Plan {
		add = larger
	}
	for _, s := range p.steps {
		info := s.probe.Info()
		p.need = add(p.need, info.Need)
		if s.hasPeers() {
			p.target, p.peer = add(p.target, info.Peers), larger(p.peer, info.Peers)
		}
	}
}

func sum(a, b probes.Need) probes.Need {
	return probes.Need{Bytes: a.Bytes + b.Bytes, Files: a.Files + b.Files}
}

func larger(a, b probes.Need) probes.Need {
	return probes.Need{Bytes: max(a.Bytes, b.Bytes), Files: max(a.Files, b.Files)}
}

// groupSize is how many servers a Raft group has.
const groupSize = 3

// checkTargets refuses further targets that no server would stand on.
func (p *plan) checkTargets(o Options) error {
	switch {
	case len(o.Targets) == 0:
		return nil
	case len(o.Targets) >= groupSize:
		return usagef("%d directories to measure: a Raft group has %d servers, each on one of them, so give no more", len(o.Targets)+1, groupSize)
	case !p.raft():
		return usagef("--target is a volume for another server of a Raft group, and no chosen step runs one: leave it out, or choose such a step")
	}
	for _, s := range p.steps {
		if s.Raft && !s.hasPeers() {
			return usagef("step %s puts all %d servers on the first volume (place=all), and leaves none for --target: leave one of the two out", s.Title(), groupSize)
		}
	}
	return nil
}

// inMemory is how many servers of the run's Raft groups stand in memory.
func (p *plan) inMemory(o Options) int {
	if len(p.peerSteps()) == 0 {
		return 0
	}
	return groupSize - 1 - len(o.Targets)
}

// peerSteps are the names of the steps with servers elsewhere than on the volume.
func (p *plan) peerSteps() []string {
	var names []string
	for _, s := range p.steps {
		if s.hasPeers() && !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// hasPeers says whether servers of its Raft group stand elsewhere than on the volume.
func (s *plannedStep) hasPeers() bool {
	return s.probe.Info().Peers != probes.Need{}
}
