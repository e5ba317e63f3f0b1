package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
)

// explanation is the most severe problem of a run, in sentences. It is empty for a pass.
type explanation struct {
	Cause  string `json:"cause,omitempty"`
	Impact string `json:"impact,omitempty"`
	Fix    string `json:"fix,omitempty"`
	Also   string `json:"also,omitempty"` // further faults
}

func (e explanation) lines() (lines page.Lines) {
	lines.Add("Cause", e.Cause)
	lines.Add("Impact", e.Impact)
	lines.Add("Fix", e.Fix)
	lines.Add("Also", e.Also)
	return lines
}

func (r Check) explain() explanation {
	problems := r.Verdict.Problems()
	switch {
	case r.Verdict.Status == results.Incomplete && !slices.ContainsFunc(problems, evaluate.Finding.AboutDurability):
		return explanation{
			Cause:  "Skipped: " + strings.Join(r.Run.SkippedSteps(), ", ") + ".",
			Impact: "The volume may fail a threshold that was not evaluated.",
			Fix:    "Run all steps, without --probe, --skip or --allow-live.",
		}
	case len(problems) == 0 && r.Verdict.Status == results.Inconclusive:
		return explanation{
			Cause: "No threshold was evaluated.", Impact: "Nothing is known about this volume.",
			Fix: "Use a profile with thresholds, or add one with --threshold.",
		}
	case len(problems) == 0:
		return explanation{}
	}
	d := describe(r.Run, problems[0])
	if d.Threshold != nil && !isFault(d.Finding) && d.impact != "" {
		d.impact = "unknown; if the threshold is exceeded: " + uncapitalize(d.impact)
	}
	return explanation{
		withPeriod(d.summary()), withPeriod(capitalize(d.impact)), withPeriod(capitalize(d.fix)),
		r.otherFaults(problems),
	}
}

// otherFaults lists the failures and warnings after the first problem, and the fix of the worst one with another
// cause. A hang explains all that are about speed, and an I/O error explains failed operations.
func (r Check) otherFaults(problems []evaluate.Finding) string {
	hung := r.Run.HasIncident(results.Stalled)
	var faults []string
	var otherFix string
	for _, f := range firstOfEach(problems, rowKey)[1:] {
		if !isFault(f) || hung && !f.AboutDurability() && !f.IsIncident(results.Stalled) {
			continue
		}
		if r.Run.HasIncident(results.VolumeError) && missedByLoss(f) {
			continue
		}
		d := describe(r.Run, f)
		faults = append(faults, d.title)
		if f.Threshold != nil {
			faults[len(faults)-1] += ": " + describeObserved(f)
		}
		first := problems[0].Cause
		if otherFix == "" && f.Cause != nil && f.Cause.Name != cause.Unknown && (first == nil || first.Name != f.Cause.Name) {
			otherFix = fmt.Sprintf(" Separate fix for %s: %s.", uncapitalize(d.title), d.fix)
		}
	}
	return withPeriod(strings.Join(faults, "; ")) + otherFix
}
