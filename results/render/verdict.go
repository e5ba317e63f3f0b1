package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// statusLabel returns a verdict in capitals, such as PASS.
func statusLabel(s results.Status) string { return strings.ToUpper(s.String()) }

// describeVerdict returns the one-sentence summary that follows PASS, FAIL and so on.
func (r Check) describeVerdict() string {
	v, subject := r.Verdict, target(r.Run)
	onlyFailure := func(is func(evaluate.Finding) bool) bool {
		other := func(f evaluate.Finding) bool { return !is(f) }
		return v.Status == results.Fail && !slices.ContainsFunc(v.With(evaluate.Failed), other)
	}
	switch {
	case v.Durability == system.NotDurable:
		return "This volume can lose acknowledged writes, regardless of its speed."
	case v.Has(evaluate.RulePlatform) && v.Status != results.Fail:
		return "No verdict: storebench measures cold reads and IOPS only on Linux."
	case v.Status == results.Incomplete:
		return "Nothing failed, but steps were skipped: the volume is not qualified."
	case onlyFailure(func(f evaluate.Finding) bool { return f.Metric().Is(measure.Memory) }):
		return "A server uses more memory than the threshold allows."
	case onlyFailure(func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleBaseline }):
		return "This " + subject + " is slower than in the baseline."
	case v.Status == results.Fail:
		return "This " + subject + " cannot sustain the workload."
	case v.Status == results.Inconclusive && v.Durability.Risk() > 0:
		return "This volume may not be safe for JetStream, and is not qualified."
	case v.Status == results.Inconclusive:
		return "This run does not show whether the " + subject + " sustains the workload."
	case slices.ContainsFunc(v.Findings, evaluate.Finding.AboutDurability):
		return "This volume is fast enough, but may not be safe for JetStream."
	case !r.ranWorkload():
		return "This volume fails no threshold of the profile, which does not run the workload."
	case v.Status == results.Warn:
		return "This " + subject + " can sustain the workload, with warnings."
	case r.Run.Cluster == nil && profiles.Screening(r.Run.Profile.Duration):
		return "This volume can sustain the workload. (Screening test only.)"
	}
	return "This " + subject + " can sustain the workload."
}

// onlyLatencies reports whether the run lacks a verdict for no other reason than its operating system.
func (r Check) onlyLatencies() bool {
	return len(r.Verdict.Findings) == 1 && r.Verdict.Has(evaluate.RulePlatform)
}

// ranWorkload reports whether a step of the run puts the workload on the volume or the cluster.
func (r Check) ranWorkload() bool {
	return r.Run.StepOf(measure.Backlog).Name != "" || r.Run.StepOf(measure.PublishAck).Name != ""
}

// describeContention lists the warning thresholds that are inconclusive only because of CPU contention.
func (r Check) describeContention() string {
	var ids []string
	for _, f := range r.rows() {
		if f.Outcome == evaluate.Contended {
			ids = append(ids, withDetail(f.ID(), f.Subject))
		}
	}
	// A failed run stops early, which is the likelier reason for an undecided threshold.
	if len(ids) == 0 || r.Verdict.Status == results.Fail {
		return ""
	}
	return fmt.Sprintf("Inconclusive due to CPU contention: %s.", strings.Join(unique(ids), ", "))
}

// thresholdCounts counts the rows of a report by outcome, and gives the duration of the run.
func (r Check) thresholdCounts() string {
	count := map[string]int{}
	for _, f := range r.Verdict.Deciding() {
		count[outcomeLabel(f.Outcome)]++
	}
	if h, outcome := r.space(); h != nil {
		count[outcomeLabel(outcome)]++
	}
	var counts []string
	for _, label := range outcomeLabels {
		if count[label] > 0 {
			counts = append(counts, fmt.Sprint(count[label], " ", label))
		}
	}
	elapsed := formatWholeSeconds(r.Run.Since(r.Run.Ended))
	if r.Run.HasIncident(results.Interrupted) {
		elapsed += ", interrupted"
	}
	return fmt.Sprintf("Thresholds: %s (%s).", cmp.Or(strings.Join(counts, ", "), "none"), elapsed)
}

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

func isFault(f evaluate.Finding) bool {
	return f.Outcome == evaluate.Failed || f.Outcome == evaluate.Warned
}

// rowOf is the same for the findings about one metric and subject, or of one other rule.
func rowOf(f evaluate.Finding) [2]string {
	return [2]string{cmp.Or(string(f.Metric()), f.ID()), f.Subject}
}

// statisticOf is like rowOf, but tells the statistics of a metric apart.
func statisticOf(f evaluate.Finding) [2]string { return [2]string{f.ID(), f.Subject} }

// firstOfEach keeps the first of the findings with the same key.
func firstOfEach(findings []evaluate.Finding, key func(evaluate.Finding) [2]string) (first []evaluate.Finding) {
	for _, same := range results.GroupBy(findings, key) {
		first = append(first, same[0])
	}
	return first
}

// otherFaults lists the failures and warnings after the first problem, and the fix of the worst one with another
// cause. A hang explains all that are about speed.
func (r Check) otherFaults(problems []evaluate.Finding) string {
	hung := r.Run.HasIncident(results.Stalled)
	var faults []string
	var otherFix string
	for _, f := range firstOfEach(problems, rowOf)[1:] {
		if !isFault(f) || hung && !f.AboutDurability() && !f.IsIncident(results.Stalled) {
			continue
		}
		d := describe(r.Run, f)
		if faults = append(faults, d.title); f.Threshold != nil {
			faults[len(faults)-1] += ": " + formatObserved(f)
		}
		first := problems[0].Cause
		if otherFix == "" && f.Cause != nil && f.Cause.Name != cause.Unknown && (first == nil || first.Name != f.Cause.Name) {
			otherFix = fmt.Sprintf(" Separate fix for %s: %s.", uncapitalize(d.title), d.fix)
		}
	}
	return withPeriod(strings.Join(faults, "; ")) + otherFix
}
