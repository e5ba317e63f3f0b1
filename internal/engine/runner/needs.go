package runner

import (
	"storebench/internal/nats/natscluster"
	"storebench/probes"
	"storebench/results"
)

// peerServers is the number of servers of a test cluster that store in the memory directory.
const peerServers = natscluster.Size - 1

// MinimumFootprint returns the space that steps need on the volume of an unknown machine, without the reserve.
func MinimumFootprint(steps []Step) probes.Footprint {
	var fitted []Step
	for _, s := range steps {
		s, _ = s.Fit(probes.Limits{})
		fitted = append(fitted, s)
	}
	return footprint(rolePrimary, newSteps(fitted))
}

// footprint returns the space that steps need on a target with the given role. Each round removes its
// files. Those of an aborted round stay on the volume until the next one of the same kind.
func footprint(role role, steps []*step) (need probes.Footprint) {
	largest := map[string]probes.Footprint{}
	for _, s := range steps {
		kind, info := s.kind(), s.Probe.Info()
		f := info.Footprint
		if role == roleMemory {
			peer := info.PeerFootprint
			kind, f = "", probes.Footprint{Bytes: peerServers * peer.Bytes, Files: peerServers * peer.Files}
		}
		other := largest[kind]
		largest[kind] = probes.Footprint{Bytes: max(other.Bytes, f.Bytes), Files: max(other.Files, f.Files)}
	}
	for _, f := range largest {
		need = need.Plus(f)
	}
	return need
}

// setNeeds computes the space that the steps need on each target.
func (r *session) setNeeds() {
	for _, t := range r.targets {
		t.need = footprint(t.role, r.steps)
	}
}

// Limits returns what the machine and the volume of a recording have for one round.
func Limits(rec *results.Recording, reserve Reserve) probes.Limits {
	limits := probes.Limits{
		Volume: rec.Volume.AvailableBytes - reserve.On(rec.Volume), Thin: rec.Volume.ThinPool != nil,
		Memory: roundMemory(usableMemory(rec.Host)), CPUs: rec.Host.UsableCPUs(),
	}
	if c := rec.TestCluster; c != nil && c.Peers != nil && c.Peers.InMemory() {
		limits.ServersInMemory = peerServers
		usable := float64(c.Peers.AvailableBytes) / (1 + memorySlack)
		limits.PeerSpace = max(1, int64(usable)/peerServers)
	}
	return limits
}

// fitSteps adapts the steps to the available space, memory, CPUs and time, and notes the caveats.
func (r *session) fitSteps(limits probes.Limits) {
	var requested []Step
	for _, s := range r.steps {
		requested = append(requested, s.Step)
		fitted, caveat := s.Fit(limits)
		s.Step = fitted
		if caveat != "" {
			r.note("%s: %s", s.Name, caveat)
		}
	}
	r.setNeeds()
	r.growSteps(limits)
	r.memoryEstimate = estimateMemory(requested, limits)
}

// growSteps offers the fitted steps half of the space that the run does not need. The rest is a margin for
// other users of the volume. On a volume in memory, more data would only take more memory.
func (r *session) growSteps(limits probes.Limits) {
	if r.primary().Facts.InMemory() {
		return
	}
	for _, s := range r.steps {
		grower, grows := s.Probe.(probes.Grower)
		spare := limits.Volume - r.fileSystemFootprint(r.primary()).Bytes
		if grows && s.Shrink && spare > 0 {
			grower.Grow(spare / 2)
			r.setNeeds()
		}
	}
}
