package checkreport

import (
	"cmp"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// checks returns the results that decide the exit code: each finding, a regression gate that passed, and the evidence
// that the run lacks.
func (r Builder) checks() (checks []page.Check) {
	for _, f := range r.Verdict.Findings {
		checks = append(checks, r.CheckOf(f))
	}
	if g := r.Run.Gate; g != nil && g.Status == results.Pass {
		checks = append(checks, Gate{g}.Check("overall", r.describeGate()))
	}
	if r.Verdict.Status == results.Incomplete {
		missing := DescribeMissing(r.Verdict.Missing, r.Run.Workload)
		checks = append(checks, page.Check{
			Group: "overall", Name: "evidence", Outcome: page.Inconclusive, Message: missing.Cause, Details: missing.Lines(),
		})
	}
	return checks
}

// CheckOf returns a finding as a test case of JUnit and as an annotation.
func (r Builder) CheckOf(f evaluate.Finding) page.Check {
	c := page.Check{
		Group:   cmp.Or(r.Run.StepOf(f.Metric()).Name, "overall"),
		Name:    prose.FindingTitle(f),
		Outcome: r.OutcomeOf(f),
		Seconds: f.Readings.Elapsed(),
	}
	if f.IsThreshold() && f.Threshold.Level == profiles.LevelWarn { // the failure threshold has the same title
		c.Name += " (warning)"
	}
	switch c.Outcome {
	case page.Skipped:
		c.Message = "Its step did not run."
		if f.Reason == evaluate.HiddenBackend {
			c.Message = "It applies only to pooled storage."
		}
	case page.Passed:
		c.Message = describeResult(f)
	default:
		c.Details = r.problemDetails(f)
		c.Message = r.Describe(f).Cause
	}
	return c
}

// OutcomeOf returns the outcome of a finding. A step also counts as skipped if the run ended before it, because the run
// had failed or was interrupted.
func (r Builder) OutcomeOf(f evaluate.Finding) page.CheckResult {
	endedEarly := r.Verdict.Status == results.Fail || r.Run.HasIncident(results.Interrupted)
	if endedEarly && f.Outcome == evaluate.NotMeasured {
		return page.Skipped
	}
	return report.Outcomes[f.Outcome]
}

// properties identify the run.
func (r Builder) properties() (lines page.Lines) {
	run := r.Run
	lines.Add("run", run.ID)
	lines.Add("verdict", prose.StatusLabel(r.Verdict.Status))
	lines.Add("profile", run.Profile.ID())
	lines.Add("volume", run.Location())
	lines.Add("file-system", run.Volume.FileSystem)
	server := report.NATSServerOf(run)
	lines.Add("nats-server", server.Code)
	lines.Add("nats-server-defaults", server.Defaults)
	lines.Add("nats-server-binary", prose.WithDetail(server.BinaryVersion, server.Binary))
	lines.Add("labels", prose.JoinLabels(run.Labels))
	return lines
}

// rowFindings returns the most severe finding of each check and scope, without those of steps that did not run.
func (r Builder) rowFindings() []evaluate.Finding {
	findings := r.Verdict.Deciding()
	for _, same := range results.GroupBy(r.Verdict.Problems(), StatisticKey) {
		if !same[0].IsThreshold() {
			findings = append(findings, same[0])
		}
	}
	return slices.DeleteFunc(findings, func(f evaluate.Finding) bool { return r.OutcomeOf(f) == page.Skipped })
}

// worstOf returns the most severe finding of a metric, or nil.
func (r Builder) worstOf(m metrics.Metric) *evaluate.Finding {
	// Grouping and sorting are slow, so the findings of other metrics are dropped first.
	ofMetric := Builder{Run: r.Run, Verdict: evaluate.Verdict{Status: r.Verdict.Status}}
	for _, f := range r.Verdict.Findings {
		if f.Metric() == m {
			ofMetric.Verdict.Findings = append(ofMetric.Verdict.Findings, f)
		}
	}
	findings := ofMetric.rowFindings()
	if len(findings) == 0 {
		return nil
	}
	return new(slices.MinFunc(findings, evaluate.BySeverity))
}

// allChecksPart returns a row for each check, and for the free space if the workload has a size.
func (r Builder) allChecksPart() page.Part {
	p := page.Part{Title: "All checks", Columns: []string{"All checks", "#result", "threshold"}, KeepTogether: true}
	for _, f := range r.rowFindings() {
		title, result, threshold := r.checkCells(f)
		p.Rows = append(p.Rows, []string{title, result, threshold})
		p.Outcomes = append(p.Outcomes, r.OutcomeOf(f))
	}
	required, available := evaluate.Space(r.Run)
	if required > 0 && r.Run.VolumeSize() > 0 && !evaluate.LacksSpace(r.Run) {
		row := []string{"free space", prose.FormatValue(available, units.Bytes), ">= " + prose.FormatValue(required, units.Bytes)}
		p.Rows = append(p.Rows, row)
		p.Outcomes = append(p.Outcomes, page.Passed)
	}
	p.Footnote = r.describePromise()
	return p
}

// checkCells returns the texts of a finding in the table of all checks.
func (r Builder) checkCells(f evaluate.Finding) (title, result, threshold string) {
	if !f.IsThreshold() {
		return prose.FindingTitle(f), string(f.Outcome), ""
	}
	return prose.FindingTitle(f), prose.FormatObserved(f), r.formatThresholds(f)
}

// formatThresholds formats the thresholds on the statistic of f, such as "< 100% (fails at 150%)". It leaves
// out a warning threshold that is not stricter than the failure threshold.
func (r Builder) formatThresholds(f evaluate.Finding) string {
	var warn, fail *profiles.Threshold
	for _, other := range r.Verdict.Findings {
		if StatisticKey(other) != StatisticKey(f) {
			continue
		}
		if other.Threshold.Level == profiles.LevelWarn {
			warn = other.Threshold
		} else {
			fail = other.Threshold
		}
	}
	switch {
	case fail == nil:
		return prose.FormatThreshold(*warn)
	case warn == nil, !fail.Passes(warn.Value): // no value warns without also failing
		return prose.FormatThreshold(*fail)
	}
	failsAt := prose.FormatThresholdValue(fail.Metric, fail.Value, fail.BaseUnit())
	return prose.WithDetail(prose.FormatThreshold(*warn), "fails at "+failsAt)
}
