package runner

import (
	"storebench/internal/nats/natscluster"
	"storebench/probes"
	"storebench/results"
)

// Needs are the resources that a run requires.
type Needs struct {
	Volume probes.Footprint // on the primary volume, without the reserve
	Memory int64            // bytes for all processes and the memory directory
}

// baseMemory covers the main process, the supervisors, one worker, and enough page cache to keep the
// executable resident.
const baseMemory = 256 << 20

// peerServers is the number of servers of a test cluster that store in the memory directory.
const peerServers = natscluster.Size - 1

// MinimumNeeds returns the resources that steps need once they have shrunk as far as they can. It
// modifies their probes.
func MinimumNeeds(steps []Step) Needs {
	var round int64
	all := newSteps(steps)
	for _, s := range all {
		s.shrink(probes.Limits{})
		info := s.Probe.Info()
		round = max(round, info.Memory+info.ServerMemory)
	}
	peers := float64(footprint(roleMemory, all).Bytes) * (1 + memorySlack)
	return Needs{Volume: footprint(rolePrimary, all), Memory: baseMemory + round + int64(peers)}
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
		Memory: FreeMemory(), CPUs: rec.Host.UsableCPUs(),
	}
	if c := rec.TestCluster; c != nil && c.Peers != nil && c.Peers.InMemory() {
		limits.ServersInMemory = peerServers
	}
	return limits
}

// shrinkSteps adapts the steps to the available space, memory, CPUs and time, and notes the caveats.
func (r *session) shrinkSteps() {
	limits := Limits(r.result, r.Reserve)
	for _, s := range r.steps {
		limits.Time = s.Duration
		if caveat := s.shrink(limits); caveat != "" {
			r.note("%s: %s", s.Name, caveat)
		}
	}
}

// shrink fits the step's probe to limits, if it may and can adapt.
func (s *step) shrink(limits probes.Limits) (caveat string) {
	if fitter, ok := s.Probe.(probes.Fitter); ok && s.Shrink {
		return fitter.Fit(limits)
	}
	return ""
}
