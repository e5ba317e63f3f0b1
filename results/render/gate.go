package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

// baselineComparison returns the comparison of a check with its baseline. Run.Baseline must not be nil.
func (r Check) baselineComparison() Comparison {
	b := r.Run.Baseline
	sides := []*compare.Candidate{
		{Group: compare.Group{Name: "base"}}, {Group: compare.Group{Name: "new"}, Unmatched: b.Unmatched},
	}
	return Comparison{&compare.Comparison{
		Reference:   "base",
		Threshold:   &b.Threshold,
		Status:      &b.Status,
		Candidates:  sides,
		Changes:     b.Changes,
		Differences: b.Differences,
	}}
}

// baselineParts returns the section of a check's report that compares it with its baseline.
func (r Check) baselineParts() []page.Part {
	if r.Run.Baseline == nil {
		return nil
	}
	c := r.baselineComparison()
	changes := c.changeTable()
	changes.Title = "Baseline of " + r.Run.Baseline.Started.Format(time.DateOnly)
	return []page.Part{changes, c.warningsPart()}
}

// describeBaseline states which metrics were compared with the baseline, and which regressions the comparison
// could have missed. It returns "" without a baseline.
func (r Check) describeBaseline() string {
	b := r.Run.Baseline
	if b == nil {
		return ""
	}
	c := r.baselineComparison()
	text := fmt.Sprintf("Compared %s with the baseline of %s", c.comparedMetrics(), b.Started.Format(time.DateOnly))
	blindness := withPrefix(" ", c.describeBlindness())
	if b.Status != results.Pass { // the report's Cause and Fix lines have the outcome and the advice
		return text + "." + blindness
	}
	text += ": no regression of more than " + formatAllowed(b.Threshold) + " was detected."
	return text + blindness + withPrefix(" ", c.noiseAdvice())
}

// formatAllowed formats the fraction by which the regression gate lets a metric be worse, such as "20%".
func formatAllowed(fraction float64) string { return fmt.Sprintf("%.6g%%", 100*fraction) }

// comparedMetrics names the metrics that were tested for changes.
func (c Comparison) comparedMetrics() string {
	if len(c.Changes) == 0 {
		return "no metric"
	}
	var ids []string
	for _, change := range c.Changes {
		ids = append(ids, change.ID)
	}
	return page.JoinNames(unique(ids))
}

// describeBlindness names the metrics in which the regression gate was blind: they passed, but noise or the
// CPUs could hide a regression. It returns "" if there are none.
func (c Comparison) describeBlindness() string {
	var items []string
	for _, change := range c.Blind() {
		items = append(items, withDetail(c.changeName(change), blindReason(change)))
	}
	if items == nil {
		return ""
	}
	return "The gate was blind in " + page.JoinNames(items) + "."
}

// noiseAdvice returns what to do about a gate that was blind or undecided in a metric, or "".
func (c Comparison) noiseAdvice() string {
	if len(c.Blind()) == 0 && len(changesWith(c.Changes, results.Inconclusive)) == 0 {
		return ""
	}
	return "For less noise, " + moreRuns + "."
}

// describeFailures names the candidates that fail the gate by their verdict rather than by a change in a
// metric, each with its reason.
func (c Comparison) describeFailures() string {
	var items []string
	for _, candidate := range c.Failed() {
		items = append(items, withDetail(candidate.Name, failureReason(candidate)))
	}
	return page.JoinNames(items)
}

// failureReason returns why a candidate failed. A fault of the volume takes precedence over the candidate's
// worst problem, because the reference may have that problem too.
func failureReason(c *compare.Candidate) string {
	for _, s := range c.Runs {
		for _, f := range evaluate.Incidents(s.Run, s.Run.Incidents) {
			if f.IsIncident(results.VolumeFaults...) {
				return describe(s.Run, f).titleWithValue()
			}
		}
	}
	return candidateProblem(c)
}

// blindReason returns why the regression gate was blind in the metric of a change.
func blindReason(change results.Change) string {
	if change.Outcome == results.CPUBound || change.Outcome == results.Contended || change.Detectable == nil {
		return string(change.Outcome)
	}
	// A regression lowers a rate, but raises a time.
	hiddenRatio := 1 - *change.Detectable
	isTime := change.Unit == units.Seconds
	if isTime {
		hiddenRatio = 1 + *change.Detectable
	}
	return "noise hides up to " + formatChange(&hiddenRatio)
}

// scopeLines returns what a comparison compared, and the thresholds that a ranking could not decide.
func (c Comparison) scopeLines() (lines page.Lines) {
	var names, undecided []string
	for _, candidate := range c.Candidates {
		names = append(names, withDetail(candidate.Name, units.Plural(len(candidate.Runs), "run")))
		ids := undecidedThresholds(evaluate.Verdict{Findings: candidate.Findings})
		if ids != "" && !candidate.Fails() {
			undecided = append(undecided, candidate.Name+": "+ids)
		}
	}
	if c.HasReference() {
		reference := names[0]
		others := page.JoinNames(names[1:])
		lines.Add("Compared", fmt.Sprintf("%s of %s with %s.", c.comparedMetrics(), others, reference))
		return lines
	}
	lines.Add("Compared", page.JoinNames(names)+" with the thresholds, not with a baseline.")
	lines.Add("Undecided", withPeriod(strings.Join(undecided, "; ")))
	return lines
}

// baselineReason returns why the comparison with a baseline did not pass, and what to do.
func baselineReason(b *results.Baseline) (reason, fix string) {
	const sameSteps = "compare two runs that completed the same steps"
	var items []string
	for _, change := range changesWith(b.Changes, b.Status) {
		items = append(items, describeChange(change.Name, change))
	}
	switch {
	case items != nil && b.Status == results.Fail:
		return strings.Join(items, "; "), "find out what changed, or make this run the new baseline; " +
			"a volume without provisioned performance can also drift, so there " + moreRuns
	case items != nil:
		return strings.Join(items, "; ") + ", which noise or CPU contention can explain", moreRuns
	case b.Unmatched != nil:
		return "measured in only one of the two runs: " + strings.Join(b.Unmatched, ", "), sameSteps
	}
	return "one of the two runs skipped or did not finish a step", sameSteps
}

// changesWith returns the changes that have the given status in the regression gate.
func changesWith(changes []results.Change, status results.Status) []results.Change {
	return slices.DeleteFunc(slices.Clone(changes), func(change results.Change) bool {
		return change.Status == nil || *change.Status != status
	})
}

// moreRuns is the advice for a comparison with too much noise.
const moreRuns = "save three or more runs per side, and pass them to storebench compare"
