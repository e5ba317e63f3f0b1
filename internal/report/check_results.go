package report

import (
	"cmp"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// checks returns the results that decide the exit code: each finding, a regression gate that passed, and the evidence
// that the run lacks.
func (r checkBuilder) checks() (checks []page.Check) {
	for _, f := range r.Verdict.Findings {
		checks = append(checks, r.checkOf(f))
	}
	if g := r.Run.Gate; g != nil && g.Status == results.Pass {
		checks = append(checks, gate{g}.check("overall", r.describeGate()))
	}
	if r.Verdict.Status == results.Incomplete {
		missing := describeMissing(r.Verdict.Missing, r.Run.Workload)
		checks = append(checks, page.Check{
			Group: "overall", Name: "evidence", Outcome: page.Inconclusive, Message: missing.Cause, Details: missing.lines(),
		})
	}
	return checks
}

func (r checkBuilder) checkOf(f evaluate.Finding) page.Check {
	c := page.Check{
		Group:   cmp.Or(r.Run.StepOf(f.Metric()).Name, "overall"),
		Name:    findingTitle(f),
		Outcome: r.outcomeOf(f),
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
		c.Message = describe(r.Run, f).Cause
	}
	return c
}

var outcomes = map[evaluate.Outcome]page.CheckResult{
	evaluate.Passed:       page.Passed,
	evaluate.Warned:       page.Warned,
	evaluate.Failed:       page.Failed,
	evaluate.Inconclusive: page.Inconclusive,
	evaluate.NotMeasured:  page.Inconclusive,
	evaluate.Undecided:    page.Undecided,
	evaluate.Skipped:      page.Skipped,
}

// outcomeOf returns the outcome of a finding. A step also counts as skipped if the run ended before it, because the run
// had failed or was interrupted.
func (r checkBuilder) outcomeOf(f evaluate.Finding) page.CheckResult {
	endedEarly := r.Verdict.Status == results.Fail || r.Run.HasIncident(results.Interrupted)
	if endedEarly && f.Outcome == evaluate.NotMeasured {
		return page.Skipped
	}
	return outcomes[f.Outcome]
}

// properties identify the run.
func (r checkBuilder) properties() (lines page.Lines) {
	run := r.Run
	lines.Add("run", run.ID)
	lines.Add("verdict", statusLabel(r.Verdict.Status))
	lines.Add("profile", run.Profile.ID())
	lines.Add("volume", run.Location())
	lines.Add("file-system", run.Volume.FileSystem)
	server := natsServerOf(run)
	lines.Add("nats-server", server.Code)
	lines.Add("nats-server-defaults", server.Defaults)
	lines.Add("nats-server-binary", withDetail(server.BinaryVersion, server.Binary))
	lines.Add("labels", joinLabels(run.Labels))
	return lines
}

// rowFindings returns the most severe finding of each check and scope, without those of steps that did not run.
func (r checkBuilder) rowFindings() []evaluate.Finding {
	findings := r.Verdict.Deciding()
	for _, same := range results.GroupBy(r.Verdict.Problems(), statisticKey) {
		if !same[0].IsThreshold() {
			findings = append(findings, same[0])
		}
	}
	return slices.DeleteFunc(findings, func(f evaluate.Finding) bool { return r.outcomeOf(f) == page.Skipped })
}

// worstOf returns the most severe finding of a metric, or nil.
func (r checkBuilder) worstOf(m metrics.Metric) *evaluate.Finding {
	// Grouping and sorting are slow, so the findings of other metrics are dropped first.
	ofMetric := checkBuilder{Run: r.Run, Verdict: evaluate.Verdict{Status: r.Verdict.Status}}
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

// otherFindings returns the rowFindings that neither the table of latencies nor that of the capacity shows.
func (r checkBuilder) otherFindings() []evaluate.Finding {
	return slices.DeleteFunc(r.rowFindings(), func(f evaluate.Finding) bool {
		return f.Metric().Is(metrics.Operation) || r.usesOf(f.Metric()) != nil
	})
}

// otherProblemsPart returns a row for each of the otherFindings that did not pass.
func (r checkBuilder) otherProblemsPart() page.Part {
	problems := slices.DeleteFunc(r.otherFindings(), func(f evaluate.Finding) bool { return !f.IsProblem() })
	slices.SortStableFunc(problems, evaluate.BySeverity)
	return r.checksTable(otherChecksTitle, problems)
}

// passedPart counts the otherFindings of a pass. Any other report needs the room for its problems.
func (r checkBuilder) passedPart() page.Part {
	passed := slices.DeleteFunc(r.otherFindings(), evaluate.Finding.IsProblem)
	if len(passed) == 0 || r.Verdict.Status != results.Pass {
		return page.Part{}
	}
	text := page.Passed.Mark() + " " + units.Plural(len(passed), "more check") + " passed."
	if f := r.worstOf(metrics.Election); f != nil && !f.IsProblem() {
		text += " A Raft election under load took " + formatObserved(*f) + "."
	}
	return page.Part{Text: text, Visibility: page.InFigures}
}

// allChecksPart returns a row for each check, and for the free space if the workload has a size.
func (r checkBuilder) allChecksPart() page.Part {
	p := r.checksTable("All checks", r.rowFindings())
	required, available := evaluate.Space(r.Run)
	if required > 0 && r.Run.VolumeSize() > 0 && !evaluate.LacksSpace(r.Run) {
		row := []string{"free space", formatValue(available, units.Bytes), ">= " + formatValue(required, units.Bytes)}
		p.Rows = append(p.Rows, row)
		p.Outcomes = append(p.Outcomes, page.Passed)
	}
	p.Footnote = r.describePromise()
	return p
}

// checksTable returns a marked row for each finding.
func (r checkBuilder) checksTable(title string, findings []evaluate.Finding) page.Part {
	p := page.Part{Title: title, Columns: []string{title, "#result", "threshold"}, KeepTogether: true}
	for _, f := range findings {
		row := []string{findingTitle(f), string(f.Outcome), ""}
		if f.IsThreshold() {
			row[1] = formatObserved(f)
			row[2] = r.formatThresholds(f)
		}
		p.Rows = append(p.Rows, row)
		p.Outcomes = append(p.Outcomes, r.outcomeOf(f))
	}
	return p
}

// formatThresholds formats the thresholds on the statistic of f, such as "< 100% (fails at 150%)". It leaves
// out a warning threshold that is not stricter than the failure threshold.
func (r checkBuilder) formatThresholds(f evaluate.Finding) string {
	var warn, fail *profiles.Threshold
	for _, other := range r.Verdict.Findings {
		if statisticKey(other) != statisticKey(f) {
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
		return formatThreshold(*warn)
	case warn == nil, !fail.Passes(warn.Value): // no value warns without also failing
		return formatThreshold(*fail)
	}
	failsAt := formatThresholdValue(fail.Metric, fail.Value, fail.BaseUnit())
	return withDetail(formatThreshold(*warn), "fails at "+failsAt)
}

// usesOf returns the demands and capacities behind a utilization. It returns nil for any other metric, and if they
// were not measured.
func (r checkBuilder) usesOf(m metrics.Metric) []evaluate.Use {
	if r.Verdict.Demand == nil {
		return nil
	}
	return evaluate.Uses(r.Run, *r.Verdict.Demand, m)
}

// capacityPart compares what the workload needs with what was measured.
func (r checkBuilder) capacityPart() page.Part {
	p := page.Part{
		Title: "Capacity", Columns: []string{"Capacity", "#needed", "#measured", "#used"}, Visibility: page.InFigures,
	}
	for _, m := range []metrics.Metric{metrics.IOPSUtilization, metrics.ThroughputUtilization} {
		uses := r.usesOf(m)
		if uses == nil {
			continue
		}
		needed, measured := formatUses(uses)
		used := evaluate.TotalUtilization(uses)
		var outcome page.CheckResult
		if f := r.worstOf(m); f != nil {
			outcome = r.outcomeOf(*f)
		}
		p.Rows = append(p.Rows, []string{m.Title(), needed, measured, formatUtilization(used)})
		p.Outcomes = append(p.Outcomes, outcome)
		p.Bars = append(p.Bars, used)
		if uses[0].Capacity.LimitedByType {
			p.Columns[2] = "#sustained"
		}
	}
	return p
}

// formatUses formats the demand and the capacity behind a utilization.
func formatUses(uses []evaluate.Use) (needed, measured string) {
	demand, capacity := evaluate.Finding{Uses: uses}.NeededAndMeasured()
	format := func(x float64) string { return formatValue(x, units.BytesPerSecond) }
	if uses[0].Capacity.Metric == metrics.WriteIOPS {
		format = formatCount
	}
	measured = format(capacity)
	if slices.ContainsFunc(uses, func(u evaluate.Use) bool { return u.Capacity.AtLeast }) {
		measured = "≥ " + measured
	}
	return format(demand), measured
}

// keyMetrics are the metrics of the key figures, if a run has them. The last ones are those of a running cluster.
var keyMetrics = []metrics.Metric{
	metrics.IOPSUtilization, metrics.ThroughputUtilization, metrics.Fsync, metrics.Election, metrics.BlockWrite,
	metrics.PublishAck, metrics.FsyncDelay, metrics.FailedPublishes, metrics.LeadersLost,
}

// figures returns the first keyMetrics. The most severe problem replaces the last, if it is not among them.
func (r checkBuilder) figures() (figures []page.Figure) {
	const maxFigures = 4
	var findings []evaluate.Finding
	for _, m := range keyMetrics {
		if f := r.worstOf(m); f != nil && f.Value != nil && len(findings) < maxFigures {
			findings = append(findings, *f)
		}
	}
	if problems := r.Verdict.Problems(); len(problems) > 0 && problems[0].IsThreshold() && problems[0].Value != nil {
		isShown := slices.ContainsFunc(findings, func(f evaluate.Finding) bool { return f.Metric() == problems[0].Metric() })
		if !isShown {
			findings = append(findings[:min(len(findings), maxFigures-1)], problems[0])
		}
	}
	for _, f := range findings {
		figures = append(figures, figureOf(f))
	}
	return figures
}

// figureOf returns the key figure of a threshold that has a value.
func figureOf(f evaluate.Finding) page.Figure {
	figure := page.Figure{
		Name: findingTitle(f), Value: formatObserved(f), Status: f.Outcome.Status().String(),
		Note: "threshold " + formatThreshold(*f.Threshold),
	}
	if margin, known := f.Margin(); known {
		figure.Fill = new(1 / margin)
	}
	if f.Uses != nil {
		needed, measured := formatUses(f.Uses)
		figure.Value = formatUtilization(*f.Value)
		figure.Note = needed + " of " + measured
		figure.Fill = f.Value
	}
	return figure
}
