package evaluate

import (
	"fmt"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// scaledThreshold returns the threshold for the part of the workload that step ran.
func scaledThreshold(t *profiles.Threshold, step results.Step) *profiles.Threshold {
	if step.Scale <= 1 || t.Unit != measure.Seconds || t.Stat.Name == profiles.StatValue {
		return t
	}
	scaled := *t
	scaled.Value /= step.Scale
	return &scaled
}

// extrapolate converts a finding for scaledThreshold to the whole workload.
func extrapolate(f results.Finding, t *profiles.Threshold, step results.Step) results.Finding {
	if scaledThreshold(t, step) == t {
		return f
	}
	f.Threshold, f.Title = t, fmt.Sprintf("%s, extrapolated %s×", f.Title, measure.Number(step.Scale))
	if f.Observed != nil {
		f.Observed = new(*f.Observed * step.Scale)
	}
	return f
}
