// Package comparereport builds the reports on several runs: a ranking, a regression, a trend, and a comparison of benchmarks.
package comparereport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// comparisonBuilder builds the report of a comparison.
type comparisonBuilder struct {
	*compare.Comparison
	// answers has what the report of each candidate's worst run says.
	answers map[*compare.Candidate]checkreport.Problem
}

// Of returns the report of a ranking, or of a comparison with a reference.
func Of(comparison *compare.Comparison) report.Report {
	c := comparisonBuilder{comparison, map[*compare.Candidate]checkreport.Problem{}}
	for _, candidate := range c.Candidates {
		if candidate.HasResult() {
			c.answers[candidate] = answerOf(candidate.Worst.Run)
		}
	}
	return report.Report{Page: c.page(), Summary: comparison, Records: c.records()}
}

// answerOf returns the answer in the report of the check that a run is a part of, without its regression gate.
func answerOf(run *results.Run) checkreport.Problem {
	if !run.Together() {
		return checkreport.NewBuilder(run.WithoutGate()).WorstProblem()
	}
	var check results.Check
	for _, volume := range run.Whole().Volumes {
		check.Volumes = append(check.Volumes, volume.WithoutGate())
	}
	return checkreport.NewVolumesBuilder(&check).Answer()
}

// GroupingWarnings describes the runs that compare.ByVolume left out or could not distinguish.
func GroupingWarnings(how compare.Grouping) (warnings []string) {
	for _, files := range how.Duplicates {
		warnings = append(warnings, fmt.Sprintf("%s was left out: it is the same run as %s", files[0], files[1]))
	}
	if how.Unlabeled > 0 {
		warnings = append(warnings, fmt.Sprintf("%s without a %s label: grouped by path, device and host, "+
			"which cannot distinguish identical machines (use --label)",
			units.Plural(how.Unlabeled, "run"), strings.Join(how.By, "/")))
	}
	return warnings
}

// page lays out a comparison.
func (c comparisonBuilder) page() page.Page {
	var groups []compare.Group
	for _, candidate := range c.Candidates {
		groups = append(groups, candidate.Group)
	}
	answer := c.answer()
	p := page.Page{
		Title:   "Comparison",
		Stamp:   stampOfGroups(groups),
		Answer:  append(slices.Clip(answer), c.noteLines()...),
		Brief:   c.brief(answer),
		More:    "For all latencies, the fixes and the runs, add -v.",
		Figures: c.figures(),
		Checks:  c.checks(answer[0].Value),
	}
	if c.Status != nil {
		p.Status = c.Status.String()
	}
	if runs := c.Candidates[0].Runs; len(runs) > 0 && !c.MixedWorkloads {
		p.Scope = prose.WorkloadSummary(runs[0].Run.Workload)
	}

	p.Parts = slices.Concat(
		[]page.Part{c.candidateTable(), c.problemsPart()},
		c.changeParts(),
		c.latencyParts(),
		[]page.Part{page.BulletList("Notes", c.Notes...), c.warningsPart()})
	for _, hint := range c.Hints {
		p.Parts = append(p.Parts, page.Part{Title: hint.Purpose + ":", Code: hint.Command})
	}
	p.Parts = append(p.Parts, page.Fold(append(c.answerParts(), differencesPart(c.Differences), runTable(groups))...)...)
	return p
}

// problemsPart says why each candidate did not pass. With a reference, the changes matter more, and the headline has
// the problem of a single candidate.
func (c comparisonBuilder) problemsPart() page.Part {
	var problems []string
	for _, candidate := range c.Candidates {
		problems = append(problems, prose.WithPrefix(candidate.Name+": ", c.describeProblem(candidate)))
	}
	p := page.BulletList("From their reports", problems...)
	if c.HasReference() && len(c.Candidates) == 2 {
		p.Visibility = page.Verbose
	}
	return p
}

// describeProblem says why a candidate did not pass, in the words of its own report. It returns "" if it passed.
func (c comparisonBuilder) describeProblem(candidate *compare.Candidate) string {
	var texts []string
	if candidate.HasResult() && *candidate.Verdict != results.Pass {
		answer := c.answers[candidate]
		texts = append(texts, answer.Headline())
		if !candidate.Sustains() {
			texts = append(texts, answer.Cause)
		}
		texts = append(texts, prose.WithPrefix("Also: ", page.JoinNames(prose.Unique(answer.AlsoTitles))))
		if len(candidate.Runs) > 1 {
			worst := cmp.Or(candidate.Worst.File, candidate.Worst.ID)
			texts = append(texts, fmt.Sprintf("The worst of %d runs is %s", len(candidate.Runs), worst))
		}
	}
	return prose.Sentences(append(texts, candidate.Reason, prose.WithPrefix("Fix: ", candidate.Fix))...)
}

// answerParts returns the whole answer of each candidate that did not pass.
func (c comparisonBuilder) answerParts() (parts []page.Part) {
	for _, candidate := range c.Candidates {
		if answer := c.answers[candidate]; len(answer.Lines()) > 0 {
			lines := append(page.Lines{{Name: formatVerdict(candidate), Value: answer.Headline()}}, answer.Lines()...)
			parts = append(parts, page.Part{Title: "The answer for " + candidate.Name, Lines: lines})
		}
	}
	return parts
}

// gated returns the candidates that were compared with a history or with the reference.
func (c comparisonBuilder) gated() []*compare.Candidate {
	return slices.DeleteFunc(slices.Clone(c.Candidates), func(c *compare.Candidate) bool { return c.Gate == nil })
}

// describeGate returns the name of a candidate with the outcome of its gate.
func (c comparisonBuilder) describeGate(candidate *compare.Candidate) string {
	if c.HasReference() {
		return candidate.Name + ": " + checkreport.DescribeChanges(candidate.Gate.Changes)
	}
	return candidate.Name + ": " + checkreport.Gate{Gate: candidate.Gate}.Describe()
}

// changeParts returns a table of changes for each candidate that has a gate, and the outcomes of the comparisons with
// a history.
func (c comparisonBuilder) changeParts() (parts []page.Part) {
	var outcomes []string
	for _, candidate := range c.gated() {
		g := checkreport.Gate{Gate: candidate.Gate}
		title := "Changes of " + candidate.Name
		if c.HasReference() {
			parts = append(parts, g.MarkedChangeTable(title, c.Reference, candidate.Name))
			continue
		}
		parts = append(parts, g.MarkedChangeTable(title, "baseline", "this run"))
		outcomes = append(outcomes, c.describeGate(candidate))
	}
	return append(parts, page.BulletList("History", outcomes...))
}

// warningsPart lists the warnings of the command, and those about each history.
func (c comparisonBuilder) warningsPart() page.Part {
	var warnings []string
	for _, candidate := range c.gated() {
		g := checkreport.Gate{Gate: candidate.Gate}
		warnings = append(warnings, prose.WithPrefix(candidate.Name+": ", g.SettingsWarning()), checkreport.UnreadableWarning(g.Unreadable))
	}
	return page.BulletList("Warnings", prose.Unique(append(warnings, c.Warnings...))...)
}

// summarizeDifferences describes the first setting in which the runs differ, and names or counts the others. It returns
// "" if there is none.
func summarizeDifferences(differences []compare.Difference) string {
	const maxNamed = 3
	var items []string
	for i, d := range differences {
		switch {
		case i == 0:
			items = append(items, describeDifference(d))
		case i < maxNamed-1, len(differences) == maxNamed:
			items = append(items, d.Setting)
		}
	}
	if more := len(differences) - len(items); more > 0 {
		items = append(items, units.Plural(more, "more setting"))
	}
	return prose.WithPrefix("the runs differ in ", page.JoinNames(items))
}

// describeDifference returns a text such as "profile (quick for a; raft for b)".
func describeDifference(d compare.Difference) string {
	var values []string
	for _, value := range slices.Sorted(maps.Keys(d.Values)) {
		values = append(values, value+" for "+page.JoinNames(d.Values[value]))
	}
	return prose.WithDetail(d.Setting, strings.Join(values, "; "))
}

// differencesPart lists every setting in which the runs differ.
func differencesPart(differences []compare.Difference) page.Part {
	var texts []string
	for _, d := range differences {
		texts = append(texts, describeDifference(d))
	}
	return page.BulletList("Settings that differ", texts...)
}

// candidateColumn is a figure in the table of the candidates.
type candidateColumn struct {
	header string
	cell   func(*compare.Candidate) string
}

func utilizationColumn(m metrics.Metric) candidateColumn {
	return candidateColumn{m.Title(), func(c *compare.Candidate) string { return formatUsed(c.UtilizationOf(m)) }}
}

// thresholdColumn has the worst value that was compared with the thresholds on a statistic, such as fsync.p99.
func thresholdColumn(header, id string) candidateColumn {
	return candidateColumn{header, func(c *compare.Candidate) string {
		same := slices.DeleteFunc(slices.Clone(c.Findings), func(f evaluate.Finding) bool { return f.ID() != id })
		if len(same) == 0 {
			return prose.Missing
		}
		return prose.FormatObserved(slices.MinFunc(same, evaluate.BySeverity))
	}}
}

func p99Column(m metrics.Metric) candidateColumn {
	return candidateColumn{m.Title() + " p99", func(c *compare.Candidate) string {
		if p := c.Metrics[m]; p.P99 != nil {
			return prose.FormatPercentiles(p).P99 + " ms"
		}
		return prose.Missing
	}}
}

// candidateColumns are in the order of their importance. The last is for running clusters.
var candidateColumns = []candidateColumn{
	utilizationColumn(metrics.IOPSUtilization), utilizationColumn(metrics.ThroughputUtilization), p99Column(metrics.Fsync),
	thresholdColumn(metrics.Election.Title(), "election.max"), p99Column(metrics.PublishAck),
}

// candidateTable returns a row for each candidate, with those candidateColumns that were measured and fit a line.
func (c comparisonBuilder) candidateTable() page.Part {
	p := page.Part{Title: "Volumes", Columns: []string{"volume", "verdict"}, KeepTogether: true}
	for _, candidate := range c.Candidates {
		verdict := formatVerdict(candidate)
		outcome := report.OutcomeOfStatus(candidate.VerdictStatus())
		if candidate.Regressed() && !candidate.Fails() {
			verdict = "REGRESSED"
			outcome = page.Failed
		}
		p.Rows = append(p.Rows, []string{candidate.Name, verdict})
		p.Outcomes = append(p.Outcomes, outcome)
		if len(candidate.Runs) > 1 {
			p.Footnote = "A volume with several runs has the figures of its worst run."
		}
	}
	for _, column := range candidateColumns {
		var cells []string
		for _, candidate := range c.Candidates {
			cells = append(cells, column.cell(candidate))
		}
		if slices.ContainsFunc(cells, func(cell string) bool { return cell != prose.Missing }) {
			p.AddColumnIfItFits("#"+column.header, cells)
		}
	}
	return p
}

// latencyParts returns the distribution of each operation on each candidate, as charts and as a table.
func (c comparisonBuilder) latencyParts() []page.Part {
	var names []string
	for _, candidate := range c.Candidates {
		names = append(names, candidate.Name)
	}
	table := page.Part{
		Title: "Latency distributions", Columns: append([]string{"Latency (ms)"}, overlayColumns...), KeepTogether: true,
		Footnote: prose.Sentences(lowerBoundNote(c.Overlays)), Visibility: page.Verbose,
	}
	var charts []*page.Chart
	for _, o := range c.Overlays {
		charts = append(charts, overlayChart(o, names))
		operation := o.Metric.Title()
		for _, l := range o.Latencies {
			table.Rows = append(table.Rows, append([]string{operation}, OverlayCells(l.Candidate, l.Percentiles)...))
			table.Histograms = append(table.Histograms, report.HistogramOf(l.Distribution, slices.Index(names, l.Candidate)))
			operation = "" // only the first row of an operation names it
		}
	}
	if len(c.Candidates) > page.PaletteSize { // the table would fill several screens
		table.Visibility = page.Folded
	}
	return []page.Part{{Charts: plot.ChartsOf(charts...)}, table}
}

// figures returns the verdict and the utilization of the first candidates.
func (c comparisonBuilder) figures() (figures []page.Figure) {
	const maxFigures = 4
	for _, candidate := range c.Candidates[:min(len(c.Candidates), maxFigures)] {
		figure := page.Figure{Name: candidate.Name, Value: formatVerdict(candidate), Status: candidate.VerdictStatus().String()}
		if u := candidate.Utilization; u != nil {
			figure.Note = u.Metric.Title() + ": " + formatUsed(u)
			figure.Fill = &u.Value
		}
		figures = append(figures, figure)
	}
	return figures
}

// checks returns the result of the whole comparison, and those of each candidate. A result that is worse than that of
// the whole is only advisory: a ranking passes if its best candidate does.
func (c comparisonBuilder) checks(headline string) []page.Check {
	whole := page.Check{Group: "comparison", Name: "result", Outcome: page.Skipped, Message: headline}
	if c.Status != nil {
		whole.Outcome = report.OutcomeOfStatus(*c.Status)
	}
	checks := []page.Check{whole}
	add := func(check page.Check, group string, status results.Status) {
		check.Group = group
		// Under --fail-on warn, a warning must not turn a comparison without a verdict into a failure.
		hidesNoVerdict := check.Outcome == page.Warned && whole.Outcome == page.Inconclusive
		check.Advisory = c.Status == nil || status > *c.Status || hidesNoVerdict
		checks = append(checks, check)
	}
	for _, candidate := range c.Candidates {
		group := cmp.Or(candidate.Labels["storage-class"], candidate.Name)
		if g := candidate.Gate; g != nil {
			check := checkreport.Gate{Gate: g}.Check(group, c.describeGate(candidate))
			if group != candidate.Name { // the class has several nodes
				check.Name = candidate.Name + ": " + check.Name
			}
			add(check, group, g.Status)
		}
		if c.HasReference() { // only the gates count
			continue
		}
		status := candidate.VerdictStatus()
		verdict := page.Check{
			Name: candidate.Name + ": verdict", Outcome: report.OutcomeOfStatus(status), Message: c.describeProblem(candidate),
		}
		add(verdict, group, status)
		for _, f := range candidate.Findings {
			check := checkreport.Describer(candidate.Worst.Run, evaluate.Verdict{Status: status, Findings: candidate.Findings}).CheckOf(f)
			check.Name = candidate.Name + ": " + check.Name
			add(check, group, status)
		}
	}
	return checks
}

func formatVerdict(c *compare.Candidate) string {
	if !c.HasResult() {
		return "NO RESULT"
	}
	return prose.StatusLabel(*c.Verdict)
}

// formatUsed formats a utilization, which may be nil.
func formatUsed(u *compare.Utilization) string {
	if u == nil {
		return prose.Missing
	}
	text := prose.FormatUtilization(u.Value)
	if u.AtMost && !strings.HasPrefix(text, "<") {
		return "≤ " + text
	}
	return text
}

// runTable lists the runs behind each candidate.
func runTable(candidates []compare.Group) page.Part {
	p := page.Part{Title: "Runs", Columns: []string{"volume", "run", "file, path and labels"}, KeepTogether: true}
	for _, candidate := range candidates {
		for _, s := range candidate.Runs {
			labels := map[string]string{}
			maps.Copy(labels, s.Run.Labels)
			maps.Copy(labels, candidate.Labels)
			p.Rows = append(p.Rows, []string{
				candidate.Name, s.ID, page.JoinNonEmpty(s.File, s.Path, prose.JoinLabels(labels)),
			})
		}
	}
	return p
}
