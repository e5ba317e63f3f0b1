package capacity

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// SharedShortage is a limit that several volumes share, and that is below what they require.
type SharedShortage struct {
	evaluate.CombinedCapacity
	// Required is what their backend must deliver, and RequiredAlone what each would require of its own disks.
	Required, RequiredAlone float64
}

// SharedShortages returns the shared limits that explain a finding of run, which is that of one of several volumes.
func SharedShortages(run *results.Run, f evaluate.Finding, combined []evaluate.CombinedCapacity) (short []SharedShortage) {
	if !f.IsFault() || !f.IsThreshold() || f.Threshold.Custom || !f.Check().NeedsFasterVolume || !evaluate.DependsOnLoad(run, f) {
		return nil
	}
	s, _ := sizingOfRun(run, thresholdsToFix(run, f))
	alone := s.requirements()
	s.burst = evaluate.WritebackBurst(run) // directories on one file system share theirs
	for _, c := range combined {
		rateOf := func(r Requirements) float64 {
			if c.Metric == metrics.ThroughputUtilization {
				return r.Throughput.Required
			}
			return r.IOPS.Required
		}
		s.sharedBy = float64(len(c.SharedBy))
		required := s.sharedBy * rateOf(s.requirements())
		if slices.Contains(c.SharedBy, run.Name) && c.Shared.Together < required {
			short = append(short, SharedShortage{c, required, rateOf(alone)})
		}
	}
	return short
}
