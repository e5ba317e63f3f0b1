package engine

import (
	"time"

	"storebench/probes"
)

// fit makes the steps smaller that were told to fit, by the room that the grounds have, and
// notes it. The cells of a benchmark stay as they were asked for.
func (e *engine) fit() {
	if !e.plan.checks() {
		return
	}
	volume := e.main()
	room := probes.Room{
		Volume: volume.Facts.AvailableBytes - e.reserveOn(volume), Memory: freeMemory(),
		Time: e.timePerClusterRound(),
	}
	for _, g := range e.grounds {
		if g.kind == groundMemory && g.Facts.InMemory() {
			room.Beside = e.plan.inMemory(e.req.Options)
		}
	}
	if !e.req.Needs { // that is about no store
		e.addStored(room.Volume - e.plan.need.Bytes)
	}
	fitted := e.run.Profile.Workload.Stored > 0
	for _, s := range e.plan.steps {
		if said := probes.Fit(s.probe, room); said != "" {
			e.record("%s: %s", s.Title(), said)
			s.retell()
			fitted = true
		}
	}
	if !fitted {
		return
	}
	e.plan.need, e.plan.target, e.plan.peer = probes.Need{}, probes.Need{}, probes.Need{}
	e.plan.addNeeds(e.req.Options)
	for i, g := range groundsOf(e.req, e.plan) {
		e.grounds[i].need = g.need
	}
}

// timePerClusterRound divides the remaining time among the rounds that run a cluster, after
// subtracting the planned time of all other rounds.
func (e *engine) timePerClusterRound() time.Duration {
	left, rounds := time.Until(e.deadline)-closing, 0
	for _, s := range e.plan.steps {
		if s.Raft {
			rounds += s.Rounds
		} else {
			left -= time.Duration(s.Rounds) * (s.Duration + s.Warmup + overhead)
		}
	}
	return left / time.Duration(max(1, rounds))
}

// retell brings what is told of a step into line with its probe.
func (s *plannedStep) retell() {
	for _, parameter := range probes.Parameters(s.probe) {
		s.Parameters[parameter.Name] = parameter.Value
		if _, named := s.Labels[parameter.Name]; named {
			s.Labels[parameter.Name] = parameter.Value
		}
	}
	s.Asked = probes.Asked(s.probe)
}
