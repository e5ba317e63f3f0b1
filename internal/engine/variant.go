package engine

import (
	"maps"
	"strconv"
	"strings"

	"storebench/internal/engine/runner"
	"storebench/probes"
)

// newVariant returns a copy of s that has had no rounds.
func newVariant(s *runner.Step, variant string) *runner.Step {
	other := &runner.Step{Step: s.Step, Instance: s.Instance}
	other.Parameters, other.Labels = maps.Clone(s.Parameters), maps.Clone(s.Labels)
	other.Variant = variant
	other.Measurements, other.PeakMemory, other.Extended = nil, 0, false
	return other
}

// variantWithSuffix returns the variant name of s with a suffix.
func variantWithSuffix(s *runner.Step, suffix string) string {
	return strings.TrimSpace(s.Variant + " " + suffix)
}

// retryOf returns a step that measures s again from the start.
func retryOf(s *runner.Step) *runner.Step { return newVariant(s, variantWithSuffix(s, "again")) }

// withParameter returns a new variant of s with one parameter changed.
func withParameter(s *runner.Step, variant, parameter, value string) (*runner.Step, error) {
	other := newVariant(s, variant)
	other.Parameters[parameter], other.Labels[parameter] = value, value
	var err error
	if other.Instance, err = probes.NewWith(s.Probe, other.Parameters); err != nil {
		return nil, err
	}
	probes.Adjust(other.Instance)
	syncParameters(other)
	other.Writers, _ = strconv.Atoi(other.Parameters[publishersParameter]) // 0 if it has none
	return other, nil
}

// syncParameters updates the description of s after its probe has changed.
func syncParameters(s *runner.Step) {
	for _, parameter := range probes.Parameters(s.Instance) {
		s.Parameters[parameter.Name] = parameter.Value
		if _, labeled := s.Labels[parameter.Name]; labeled {
			s.Labels[parameter.Name] = parameter.Value
		}
	}
	s.Load = probes.DescribeLoad(s.Instance)
}
