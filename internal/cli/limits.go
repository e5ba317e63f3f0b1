package cli

import (
	"storebench/internal/engine"
	"storebench/profiles"
	"storebench/results"
)

// withLimits applies the values of --threshold to the limits of a run with the given steps.
func withLimits(limits []profiles.Limit, thresholds []string, steps []results.Step) ([]profiles.Limit, error) {
	limits, err := engine.CheckLimits(limits)
	if err != nil {
		return nil, err
	}
	var evaluated []profiles.Step
	for _, s := range steps {
		if !s.Informative {
			evaluated = append(evaluated, profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
		}
	}
	for _, text := range thresholds {
		if limits, err = withThreshold(limits, text, evaluated); err != nil {
			return nil, usagef("--threshold %q: %w", text, err)
		}
	}
	return limits, nil
}

func withThreshold(limits []profiles.Limit, text string, steps []profiles.Step) ([]profiles.Limit, error) {
	t, err := profiles.ParseThreshold(text)
	if err != nil {
		return nil, err
	}
	t.Limit.Why = "set with --threshold"
	if t.Metric == "" { // the long form may leave out the probe's metric
		if t.Limit, err = engine.CheckLimit(t.Limit); err != nil {
			return nil, err
		}
	}
	if limits, err = t.Apply(limits, steps); err != nil {
		return nil, err
	}
	for i := range limits {
		if limits[i], err = engine.CheckLimit(limits[i]); err != nil {
			return nil, err
		}
	}
	return limits, nil
}
