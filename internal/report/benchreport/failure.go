package benchreport

import (
	"slices"

	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// Failure is why a benchmark did not end normally, for its exports and for comparisons.
type Failure struct {
	Finding evaluate.Finding
	checkreport.Problem
}

// FailureOf returns the failure of a benchmark, or nil.
func FailureOf(b *results.Bench) *Failure {
	incident := b.Failure()
	if incident == nil {
		return nil
	}
	f := evaluate.Finding{Rule: evaluate.RuleIncident, Outcome: evaluate.Inconclusive, Incident: incident}
	if slices.Contains(results.VolumeFaults, incident.Kind) {
		f.Outcome = evaluate.Failed
	}
	return &Failure{f, checkreport.Describe(&results.Run{Recording: b.Recording}, f)}
}

// FailureID returns the kind of a benchmark's failure, such as "stalled", or "" if it had none.
func FailureID(b *results.Bench) string {
	if incident := b.Failure(); incident != nil {
		return string(incident.Kind)
	}
	return ""
}
