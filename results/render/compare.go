package render

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Comparison is the report of a comparison.
type Comparison struct{ *compare.Comparison }

// Write implements Report for ComparisonFormats.
func (c Comparison) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "json", "summary":
		return writeJSON(w, c.Comparison)
	case "junit":
		return c.writeJUnit(w, o)
	case "github":
		return c.writeAnnotations(w)
	case "text":
		return c.writeText(w, o)
	}
	return writePage(w, format, o, func(*chartSet) page.Page { return c.page() })
}

// GroupingWarnings describes the runs that compare.ByVolume left out or could not tell apart.
func GroupingWarnings(how compare.Grouping) (warnings []string) {
	for _, files := range how.Duplicates {
		warnings = append(warnings, fmt.Sprintf("%s was left out: it is the same run as %s", files[0], files[1]))
	}
	if how.Unlabeled > 0 {
		warnings = append(warnings, fmt.Sprintf("%s without a %s label: grouped by path, device and host, "+
			"which cannot distinguish identical machines (use check --label)",
			units.Plural(how.Unlabeled, "run"), strings.Join(how.By, "/")))
	}
	return warnings
}

// metricColumns are the latency columns of the candidate table, with headers short enough for 80 columns.
var metricColumns = []struct {
	id     metrics.Metric
	header string
}{
	{metrics.Fsync, "fsync"},
	{metrics.BlockWrite, "write"},
	{metrics.LastChecksum, "checksum"},
	{metrics.WriteFullState, "state"},
	{metrics.PublishAck, "ack"},
}

// writeText writes the scope and the conclusion last, next to the prompt.
func (c Comparison) writeText(w io.Writer, o Options) error {
	p := c.page()
	scope := c.scopeLines()
	body := func(*chartSet) page.Page { return page.Page{Lines: p.Lines[1+len(scope):], Parts: p.Parts} }
	if err := writePage(w, "text", o, body); err != nil {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	if err := (page.Page{Lines: scope}).Text(w); err != nil {
		return err
	}
	return page.Page{Status: p.Status, Lines: p.Lines[:1]}.Text(w)
}

// page lays out a comparison. Its first line is the conclusion, and scopeLines follow.
func (c Comparison) page() page.Page {
	p := page.Page{Command: "compare", Lines: page.Lines{{Name: "Result", Value: c.conclusion()}}}
	if c.Status != nil {
		p.Status, p.Lines[0].Name = c.Status.String(), strings.ToUpper(c.Status.String())
	}
	p.Lines = append(p.Lines, c.scopeLines()...)
	runs := c.Candidates[0].Runs
	if c.MixedWorkloads {
		p.Lines.Add("Workload", "differs between the runs")
	} else if len(runs) > 0 {
		p.Lines = append(p.Lines, workloadLines(runs[0].Run.Workload)...)
		p.Lines.Add("Profile", runs[0].Run.Profile.Name)
	}

	var problems []string
	for _, candidate := range c.Candidates {
		if problem := candidateProblem(candidate); problem != "" {
			problems = append(problems, candidate.Name+": "+problem)
		}
	}
	p.Parts = []page.Part{c.candidateTable(), page.BulletList("Problems", problems...), c.changeTable(), c.warnings()}
	for _, hint := range c.Hints {
		p.Parts = append(p.Parts, page.Part{Title: hint.Purpose + ":", Code: hint.Command})
	}
	p.Parts = append(p.Parts, folded(c.runTable())...)
	return p
}

// describeChange returns a text such as "fsync.p50 is 3 ms, was 1 ms (3.00×)".
func describeChange(name string, x results.Change) string {
	before, now := formatMedians(x)
	return fmt.Sprintf("%s is %s, was %s (%s)", name, now, before, formatChange(x.Ratio))
}

func formatMedians(x results.Change) (before, now string) {
	metric, _, _ := strings.Cut(x.ID, ".")
	format := func(s results.Sample) string { return formatMetric(metrics.Metric(metric), s.Median, x.Unit) }
	return format(x.Base), format(x.New)
}

// warnings lists the caveats of a comparison.
func (c Comparison) warnings() page.Part {
	var warnings, contended []string
	for _, candidate := range c.Candidates {
		if candidate.CPUContention >= measure.CPUContentionLow {
			contended = append(contended, fmt.Sprintf("%s (%.0f%%)", candidate.Name, 100*candidate.CPUContention))
		}
		if steps := candidate.Unmatched; len(steps) > 0 {
			warnings = append(warnings, fmt.Sprintf("measured for only one of %s and %s: %s",
				c.Reference, candidate.Name, page.JoinNames(steps)))
		}
	}
	for _, d := range c.Differences {
		var values []string
		for _, value := range slices.Sorted(maps.Keys(d.Values)) {
			values = append(values, value+" for "+page.JoinNames(d.Values[value]))
		}
		warnings = append(warnings, d.Setting+" differs: "+strings.Join(values, "; "))
	}
	if len(contended) > 0 {
		warnings = append(warnings, "CPU contention may have slowed "+page.JoinNames(contended))
	}
	return page.BulletList("Warnings", append(warnings, c.Warnings...)...)
}

// candidateTable returns a row per candidate, with a latency column for each metric that any of them
// measured.
func (c Comparison) candidateTable() page.Part {
	p := page.Part{
		Title: "Candidates", Columns: []string{"candidate", "durability", "verdict", "#headroom"}, KeepTogether: true,
	}
	for _, candidate := range c.Candidates {
		durability, status, bar := missing, "", math.NaN()
		if candidate.Verdict != nil {
			durability, status = candidate.Durability.Label(), candidate.Verdict.String()
		}
		if candidate.Headroom != nil {
			bar = candidate.Headroom.Ratio
		}
		p.Rows = append(p.Rows, []string{candidate.Name, durability, formatVerdict(candidate), formatHeadroom(candidate)})
		p.RowStatus, p.Headroom = append(p.RowStatus, status), append(p.Headroom, bar)
	}
	var titles []string
	var footnote string
	for _, column := range metricColumns {
		measured := func(c *compare.Candidate) bool { return c.Metrics[column.id].Count > 0 }
		if !slices.ContainsFunc(c.Candidates, measured) {
			continue
		}
		p.Columns, titles = append(p.Columns, "#"+column.header), append(titles, column.id.Title())
		for i, candidate := range c.Candidates {
			m := candidate.Metrics[column.id]
			cell := percentileCells(m)[1]
			if m.P99 == nil && m.Max != nil {
				cell, footnote = percentileCells(m)[3]+"*", "; * the max, since p99 needs 100 samples"
			}
			p.Rows[i] = append(p.Rows[i], cell)
		}
	}
	if len(titles) > 0 {
		p.Rest = "p99 in ms: " + strings.Join(titles, ", ") + footnote
	}
	return p
}

func formatVerdict(c *compare.Candidate) string {
	if c.Verdict == nil {
		return "NO RESULT"
	}
	return strings.ToUpper(c.Verdict.String())
}

func formatHeadroom(c *compare.Candidate) string {
	if c.Headroom == nil {
		return missing
	}
	return formatFactor(c.Headroom.Ratio)
}

// runOfFinding returns the run that a finding of a candidate is about. Only thresholds are about all of its runs.
func runOfFinding(c *compare.Candidate, f evaluate.Finding) *results.Run {
	same := func(other evaluate.Finding) bool {
		return other.ID() == f.ID() && (f.Incident == nil || other.Incident != nil && *other.Incident == *f.Incident)
	}
	for _, s := range c.Runs {
		if f.Threshold == nil && slices.ContainsFunc(evaluate.Run(s.Run).Findings, same) {
			return s.Run
		}
	}
	return c.Merged
}

// candidateProblem returns why a candidate did not pass; empty if it did.
func candidateProblem(c *compare.Candidate) string {
	var reasons []string
	switch f := c.Problem; {
	case c.Verdict != nil && *c.Verdict == results.Incomplete:
		reasons = append(reasons, "a run skipped steps or was interrupted")
	case f != nil && f.AboutDurability():
		reasons = append(reasons, describe(runOfFinding(c, *f), *f).reasons[0])
	case f != nil:
		d := describe(runOfFinding(c, *f), *f)
		if reasons = append(reasons, d.titleWithValue()); f.Threshold != nil && outcomeLabel(f.Outcome) == "inconclusive" {
			reasons[0] += " is inconclusive"
		}
		if d.cause != "" {
			reasons = append(reasons, "cause: "+d.cause)
		}
	case c.Verdict != nil && !c.Sustains():
		reasons = append(reasons, "no threshold was evaluated")
	}
	for _, run := range c.Runs {
		if run.Verdict != nil && *run.Verdict == results.Fail && !c.Fails() {
			reasons = append(reasons, cmp.Or(run.File, run.ID)+" fails when evaluated alone")
		}
	}
	if c.Reason != "" {
		reason := c.Reason
		if c.Fix != "" {
			reason += ". Fix: " + c.Fix
		}
		reasons = append(reasons, reason)
	}
	return strings.Join(reasons, "; ")
}

// changeTable returns a row per change, with the medians before and after, and one per failed candidate.
func (c Comparison) changeTable() page.Part {
	p := page.Part{
		Title:        "Changes",
		Columns:      []string{"metric", "#" + c.Reference, "#new", "#change", "#noise", "outcome"},
		KeepTogether: true,
	}
	for _, x := range c.Changes {
		outcome, status := string(x.Outcome), ""
		if x.Status != nil {
			status = x.Status.String()
		}
		if status == results.Fail.String() {
			outcome = "regression"
		}
		before, now := formatMedians(x)
		p.Rows = append(p.Rows, []string{c.changeName(x), before, now, formatChange(x.Ratio), formatNoise(x), outcome})
		p.RowStatus = append(p.RowStatus, status)
	}
	for _, candidate := range c.Failed() {
		name := c.changeName(results.Change{Candidate: candidate.Name, Name: "verdict"})
		status := results.Fail.String()
		p.Rows = append(p.Rows, []string{name, formatVerdict(c.Candidates[0]), formatVerdict(candidate), missing, missing, status})
		p.RowStatus = append(p.RowStatus, status)
	}
	p.Rest = "noise: the changes that the variation within these runs can explain"
	return p
}

// formatNoise formats the range of changes that are within the noise, such as "-9% to +10%".
func formatNoise(x results.Change) string {
	if x.Detectable == nil {
		return missing
	}
	factor := 1 + *x.Detectable
	if x.Unit != units.Seconds { // a rate, of which Detectable is a decrease
		factor = 1 / (1 - *x.Detectable)
	}
	return formatChange(new(1/factor)) + " to " + formatChange(&factor)
}

// changeName names the metric of a change, and its candidate if several were tested.
func (c Comparison) changeName(x results.Change) string {
	if len(c.Candidates) > 2 {
		return x.Candidate + ": " + x.Name
	}
	return x.Name
}

// runTable lists the runs behind each candidate.
func (c Comparison) runTable() page.Part {
	p := page.Part{Title: "Runs", Columns: []string{"candidate", "run", "path and labels"}, KeepTogether: true}
	for _, candidate := range c.Candidates {
		for _, s := range candidate.Runs {
			labels := map[string]string{}
			maps.Copy(labels, s.Run.Labels)
			maps.Copy(labels, candidate.Labels)
			p.Rows = append(p.Rows, []string{
				candidate.Name, cmp.Or(s.File, s.ID), strings.TrimSpace(s.Path + " " + joinLabels(labels)),
			})
		}
	}
	return p
}

// conclusion summarizes a comparison, with what its regression gate could have missed.
func (c Comparison) conclusion() string {
	if c.Reference != "" {
		return c.changeConclusion() + "." + withPrefix(" ", c.describeBlindness()) + withPrefix(" ", c.noiseAdvice())
	}
	return c.rankingConclusion() + "."
}

// rankingConclusion reports which candidates sustain the workload and which ranks first.
func (c Comparison) rankingConclusion() string {
	best, qualified := c.Candidates[0], 0
	var tied []string
	for _, candidate := range c.Candidates {
		if candidate.Tied {
			tied = append(tied, candidate.Name)
		}
		if candidate.Sustains() {
			qualified++
		}
	}
	var details string
	if best.Problem != nil {
		details = ", with warnings"
	}
	if best.Durability.Risk() > 0 {
		details += ", but its durability is " + best.Durability.Label()
	}
	if best.Headroom != nil {
		details += fmt.Sprintf(" (%s headroom on %s)", formatHeadroom(best), resourceNames[best.Headroom.Resource])
	}
	switch {
	case !slices.ContainsFunc(c.Candidates, func(c *compare.Candidate) bool { return !c.Fails() }):
		return "No candidate sustains the workload"
	case c.MixedWorkloads:
		return "No recommendation, because the candidates ran different workloads"
	case c.Recommended == "" && qualified > 0:
		return "No recommendation: the candidates that are fast enough are not known to be durable"
	case c.Recommended == "":
		return "No candidate is known to sustain the workload"
	case len(c.Candidates) == 1:
		return best.Name + " sustains the workload" + details
	case tied != nil:
		return fmt.Sprintf("%d of %d candidates sustain the workload, and %s tie for first place%s",
			qualified, len(c.Candidates), page.JoinNames(tied), details)
	case qualified == 1:
		return fmt.Sprintf("Of %d candidates, only %s is known to sustain the workload%s",
			len(c.Candidates), best.Name, details)
	}
	return fmt.Sprintf("%d of %d candidates sustain the workload, and %s ranks first%s",
		qualified, len(c.Candidates), best.Name, details)
}

// changeConclusion summarizes the changes and regressions relative to the reference candidate.
func (c Comparison) changeConclusion() string {
	list := func(changes []results.Change) string {
		var items []string
		for _, x := range changes {
			items = append(items, c.changeName(x)+" "+formatChange(x.Ratio))
		}
		return strings.Join(items, ", ")
	}
	if c.Threshold == nil {
		changed := slices.DeleteFunc(slices.Clone(c.Changes), func(x results.Change) bool {
			return x.Outcome == results.WithinNoise || x.Outcome == results.CPUBound
		})
		if len(changed) == 0 {
			return "No change from " + c.Reference + " beyond the noise"
		}
		return "Differences from " + c.Reference + ": " + list(changed)
	}
	over := fmt.Sprintf("of more than %s from %s", formatAllowed(*c.Threshold), c.Reference)
	regressions, undecided := changesWith(c.Changes, results.Fail), changesWith(c.Changes, results.Inconclusive)
	switch {
	case len(regressions) > 0 && len(c.Failed()) > 0:
		return "Regression " + over + ": " + list(regressions) + ". Failure in " + c.describeFailures()
	case len(regressions) > 0:
		return "Regression " + over + ": " + list(regressions)
	case *c.Status == results.Fail:
		return "Failure in " + c.describeFailures()
	case len(undecided) > 0:
		return "Possible regression " + over + ": " + list(undecided) + ". Noise or CPU contention can explain it"
	case *c.Status != results.Pass:
		return "No regression " + over + " was measured, but a run is incomplete"
	case len(c.Blind()) > 0:
		return "No regression " + over + " was detected"
	}
	return "No regression " + over
}
