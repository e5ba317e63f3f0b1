package report

import (
	"slices"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// benchFailure is why a benchmark did not end normally, for its exports and for comparisons.
type benchFailure struct {
	finding evaluate.Finding
	problem
}

// failureOf returns the failure of a benchmark, or nil.
func failureOf(b *results.Bench) *benchFailure {
	incident := b.Failure()
	if incident == nil {
		return nil
	}
	f := evaluate.Finding{Rule: evaluate.RuleIncident, Outcome: evaluate.Inconclusive, Incident: incident}
	if slices.Contains(results.VolumeFaults, incident.Kind) {
		f.Outcome = evaluate.Failed
	}
	return &benchFailure{f, describe(&results.Run{Recording: b.Recording}, f)}
}

// benchFailureID returns the kind of a benchmark's failure, such as "stalled", or "" if it had none.
func benchFailureID(b *results.Bench) string {
	if incident := b.Failure(); incident != nil {
		return string(incident.Kind)
	}
	return ""
}
