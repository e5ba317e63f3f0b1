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

// explain describes the most severe problem of the run, or why the run has no verdict.
func (r Check) explain() explanation {
	problems := r.Verdict.Problems()
	lacking := explainMissing(r.Verdict.Missing, r.Run.Workload)
	switch {
	case r.Verdict.Status == results.Incomplete && !slices.ContainsFunc(problems, evaluate.Finding.AboutDurability):
		return lacking
	case len(problems) == 0:
		return explanation{}
	}
	also := r.otherFaults(problems)
	if r.Verdict.Status == results.Incomplete {
		also = strings.TrimSpace(also + " " + lacking.Cause + " " + lacking.Fix)
	}
	d := describe(r.Run, problems[0])
	undecided := d.IsThreshold() && !isFault(d.Finding)
	if undecided && d.impact != "" {
		d.impact = "unknown; if the threshold is exceeded: " + uncapitalize(d.impact)
	}
	return explanation{
		Cause:  withPeriod(d.summary()),
		Impact: withPeriod(capitalize(d.impact)),
		Fix:    withPeriod(capitalize(d.fix)),
		Also:   also,
	}
}

// otherFaults lists the failures and warnings after the first problem. It adds the fix for the most severe
// fault that has another cause, since the fix for the first problem will not remove that fault.
func (r Check) otherFaults(problems []evaluate.Finding) string {
	var faults []string
	var separateFix string
	for _, f := range firstOfEach(problems, rowKey)[1:] {
		if !isFault(f) || r.explainedByIncident(f) {
			continue
		}
		d := describe(r.Run, f)
		fault := d.title
		if f.IsThreshold() {
			fault += ": " + describeObserved(f)
		}
		faults = append(faults, fault)
		if separateFix == "" && hasOtherCause(f, problems[0]) {
			separateFix = fmt.Sprintf(" Separate fix for %s: %s.", uncapitalize(d.title), d.fix)
		}
	}
	return withPeriod(strings.Join(faults, "; ")) + separateFix
}

// explainedByIncident reports whether a fault is only the consequence of an incident. A hang explains every
// fault that is about speed, and an I/O error explains failed operations.
func (r Check) explainedByIncident(f evaluate.Finding) bool {
	aboutSpeed := !f.AboutDurability() && !f.IsIncident(results.Stalled)
	if aboutSpeed && r.Run.HasIncident(results.Stalled) {
		return true
	}
	return r.Run.HasIncident(results.VolumeError) && missedByLoss(f)
}

// hasOtherCause reports whether f has a known cause that is not the cause of first.
func hasOtherCause(f, first evaluate.Finding) bool {
	if f.Cause == nil || f.Cause.Name == cause.Unknown {
		return false
	}
	return first.Cause == nil || first.Cause.Name != f.Cause.Name
}
