package runner

import (
	"maps"
	"slices"
	"time"

	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

// Step is a probe with one set of parameters, and the state of its rounds.
type Step struct {
	results.Step
	Instance probes.Probe // with the parameters applied

	// The Runner maintains these fields.
	Done         int           // rounds started
	MaxRoundTime time.Duration // of its rounds, including setup
	Stopped      bool          // no more rounds: it was aborted, failed, or ran out of time
}

// Info describes the step's probe.
func (s *Step) Info() probes.Info { return s.Instance.Info() }

// Describe updates what the result file records about the step's probe. Call it whenever that changes.
func (s *Step) Describe() {
	s.Parameters = map[string]string{}
	for _, parameter := range probes.Parameters(s.Instance) {
		s.Parameters[parameter.Name] = parameter.Value
	}
	for name := range s.Labels {
		s.Labels[name] = s.Parameters[name]
	}
	info, traits := s.Info(), probes.TraitsOf(s.Instance)
	s.Topic, s.Raft, s.Load = info.Topic, info.Raft, probes.DescribeLoad(s.Instance)
	s.Metrics, s.Fraction, s.LimitedBy = info.Expected(), traits.Fraction, traits.LimitedBy
	s.Loop, s.Semaphore, s.Writers = traits.Loop, traits.Semaphore, traits.Writers
}

// ClusterSize is the number of servers in a test cluster.
const ClusterSize = 3

// peerServers is the number of them that store in the memory directory.
const peerServers = ClusterSize - 1

// UsesCluster reports whether any step runs a cluster.
func UsesCluster(steps []*Step) bool {
	return slices.ContainsFunc(steps, func(s *Step) bool { return s.Raft })
}

// CanaryOf returns the step that runs concurrently with the rounds of all others, or nil.
func CanaryOf(steps []*Step) *Step {
	if i := slices.IndexFunc(steps, func(s *Step) bool { return s.Background }); i >= 0 {
		return steps[i]
	}
	return nil
}

// merge adds a round's measurements to the step's.
func (s *Step) merge(measured []measure.Measurement) {
	for _, m := range measured {
		maps.DeleteFunc(m.Labels, func(name, value string) bool { return s.Labels[name] == value })
		i := slices.IndexFunc(s.Measurements, func(have measure.Measurement) bool {
			return have.Metric == m.Metric && maps.Equal(have.Labels, m.Labels)
		})
		if i < 0 {
			s.Measurements = append(s.Measurements, m)
			continue
		}
		have := &s.Measurements[i]
		have.Rounds = append(have.Rounds, m.Rounds...)
		for _, w := range m.Warnings {
			if !slices.Contains(have.Warnings, w) {
				have.Warnings = append(have.Warnings, w)
			}
		}
	}
}
