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

// GroupingWarnings describes the runs that compare.ByVolume left out or could not distinguish.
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

// writeText writes the page as text, but moves its first lines to the end, next to the prompt: what was
// compared, and then the conclusion.
func (c Comparison) writeText(w io.Writer, o Options) error {
	p := c.page()
	scope := c.scopeLines()
	conclusion := page.Page{Status: p.Status, Lines: p.Lines[:1]}
	body := page.Page{Lines: p.Lines[1+len(scope):], Parts: p.Parts}
	if err := writePage(w, "text", o, func(*chartSet) page.Page { return body }); err != nil {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	if err := (page.Page{Lines: scope}).Text(w); err != nil {
		return err
	}
	return conclusion.Text(w)
}

// page lays out a comparison. Its first line is the conclusion, and scopeLines follow.
func (c Comparison) page() page.Page {
	p := page.Page{Command: "compare", Lines: page.Lines{{Name: "Result", Value: c.conclusion()}}}
	if c.Status != nil {
		p.Status = c.Status.String()
		p.Lines[0].Name = statusLabel(*c.Status)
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
	p.Parts = []page.Part{
		c.candidateTable(), page.BulletList("Problems", problems...), c.changeTable(), c.warningsPart(),
	}
	for _, hint := range c.Hints {
		p.Parts = append(p.Parts, page.Part{Title: hint.Purpose + ":", Code: hint.Command})
	}
	p.Parts = append(p.Parts, folded(c.runTable())...)
	return p
}

// describeChange returns a text such as "fsync.p50 is 3 ms, was 1 ms (3.00×)".
func describeChange(name string, change results.Change) string {
	before, now := formatMedians(change)
	return fmt.Sprintf("%s is %s, was %s (%s)", name, now, before, formatChange(change.Ratio))
}

func formatMedians(change results.Change) (before, now string) {
	metric, _, _ := strings.Cut(change.ID, ".")
	format := func(s results.Sample) string { return formatMetric(metrics.Metric(metric), s.Median, change.Unit) }
	return format(change.Base), format(change.New)
}

// warningsPart lists the caveats of a comparison.
func (c Comparison) warningsPart() page.Part {
	var warnings, contended []string
	for _, candidate := range c.Candidates {
		if candidate.CPUContention >= measure.CPUNoise {
			contended = append(contended, fmt.Sprintf("%s (%.0f%%)", candidate.Name, 100*candidate.CPUContention))
		}
		if len(candidate.Unmatched) > 0 {
			warnings = append(warnings, fmt.Sprintf("measured for only one of %s and %s: %s",
				c.Reference, candidate.Name, page.JoinNames(candidate.Unmatched)))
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
		durability := missing
		var status string
		if candidate.HasResult() {
			durability = candidate.Durability.Label()
			status = candidate.Verdict.String()
		}
		headroom := math.NaN()
		if candidate.Headroom != nil {
			headroom = candidate.Headroom.Ratio
		}
		row := []string{candidate.Name, durability, formatVerdict(candidate), formatHeadroom(candidate)}
		p.Rows = append(p.Rows, row)
		p.RowStatus = append(p.RowStatus, status)
		p.Headroom = append(p.Headroom, headroom)
	}
	c.addLatencyColumns(&p)
	return p
}

// addLatencyColumns adds the p99 of each of metricColumns that any candidate measured to the candidate table.
func (c Comparison) addLatencyColumns(p *page.Part) {
	var titles []string
	var footnote string
	for _, column := range metricColumns {
		measured := func(c *compare.Candidate) bool { return c.Metrics[column.id].Count > 0 }
		if !slices.ContainsFunc(c.Candidates, measured) {
			continue
		}
		p.Columns = append(p.Columns, "#"+column.header)
		titles = append(titles, column.id.Title())
		for i, candidate := range c.Candidates {
			latency := candidate.Metrics[column.id]
			text := formatPercentiles(latency)
			cell := text.p99
			if latency.P99 == nil && latency.Max != nil {
				cell = text.max + "*"
				footnote = "; * the max, since p99 needs 100 samples"
			}
			p.Rows[i] = append(p.Rows[i], cell)
		}
	}
	if len(titles) > 0 {
		p.Footnote = "p99 in ms: " + strings.Join(titles, ", ") + footnote
	}
}

func formatVerdict(c *compare.Candidate) string {
	if !c.HasResult() {
		return "NO RESULT"
	}
	return statusLabel(*c.Verdict)
}

func formatHeadroom(c *compare.Candidate) string {
	if c.Headroom == nil {
		return missing
	}
	return formatFactor(c.Headroom.Ratio)
}

// candidateProblem returns why a candidate did not pass; empty if it did.
func candidateProblem(c *compare.Candidate) string {
	var reasons []string
	switch {
	case c.HasResult() && *c.Verdict == results.Incomplete:
		e := explainMissing(c.Missing, c.Worst.Run.Workload)
		reasons = append(reasons, e.Cause+" Fix: "+uncapitalize(strings.TrimSuffix(e.Fix, ".")))
	case c.Problem != nil:
		reasons = append(reasons, describeCandidateFinding(c, *c.Problem))
	}
	if reasons != nil && len(c.Runs) > 1 {
		reasons = append(reasons, fmt.Sprintf("the worst of %d runs is %s", len(c.Runs), cmp.Or(c.Worst.File, c.Worst.ID)))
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

// describeCandidateFinding returns a short text on a problem of a candidate, with its cause.
func describeCandidateFinding(c *compare.Candidate, f evaluate.Finding) string {
	d := describe(c.Worst.Run, f)
	if f.AboutDurability() {
		return d.reasons[0]
	}
	text := d.titleWithValue()
	if f.IsThreshold() && outcomeLabel(f.Outcome) == "inconclusive" {
		text += " is inconclusive"
	}
	return text + withPrefix("; cause: ", d.cause)
}

// changeTable returns a row per change, with the medians before and after, and one per failed candidate.
func (c Comparison) changeTable() page.Part {
	p := page.Part{
		Title:        "Changes",
		Columns:      []string{"metric", "#" + c.Reference, "#new", "#change", "#noise", "outcome"},
		KeepTogether: true,
	}
	for _, change := range c.Changes {
		var status string
		if change.Status != nil {
			status = change.Status.String()
		}
		outcome := string(change.Outcome)
		if status == results.Fail.String() {
			outcome = "regression"
		}
		before, now := formatMedians(change)
		row := []string{c.changeName(change), before, now, formatChange(change.Ratio), formatNoise(change), outcome}
		p.Rows = append(p.Rows, row)
		p.RowStatus = append(p.RowStatus, status)
	}
	for _, candidate := range c.Failed() {
		name := c.changeName(results.Change{Candidate: candidate.Name, Name: "verdict"})
		status := results.Fail.String()
		reference := c.Candidates[0]
		row := []string{name, formatVerdict(reference), formatVerdict(candidate), missing, missing, status}
		p.Rows = append(p.Rows, row)
		p.RowStatus = append(p.RowStatus, status)
	}
	p.Footnote = "noise: the changes that the variation within these runs can explain"
	return p
}

// formatNoise formats the range of changes that are within the noise, such as "-9% to +10%".
func formatNoise(change results.Change) string {
	if change.Detectable == nil {
		return missing
	}
	// Detectable is a change for the worse: an increase of a time, or a decrease of a rate. The range extends
	// by the same factor in both directions.
	highRatio := 1 + *change.Detectable
	isRate := change.Unit != units.Seconds
	if isRate {
		highRatio = 1 / (1 - *change.Detectable)
	}
	lowRatio := 1 / highRatio
	return formatChange(&lowRatio) + " to " + formatChange(&highRatio)
}

// changeName names the metric of a change, and its candidate if several were compared with the reference.
func (c Comparison) changeName(change results.Change) string {
	besidesReference := len(c.Candidates) - 1
	if besidesReference > 1 {
		return change.Candidate + ": " + change.Name
	}
	return change.Name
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
	if c.HasReference() {
		return c.changeConclusion() + "." + withPrefix(" ", c.describeBlindness()) + withPrefix(" ", c.noiseAdvice())
	}
	return c.rankingConclusion() + "."
}

// rankingConclusion reports which candidates sustain the workload and which ranks first.
func (c Comparison) rankingConclusion() string {
	best := c.Candidates[0]
	qualified := 0
	var tied []string
	for _, candidate := range c.Candidates {
		if candidate.Tied {
			tied = append(tied, candidate.Name)
		}
		if candidate.Sustains() {
			qualified++
		}
	}
	details := winnerDetails(best)
	anyMayQualify := slices.ContainsFunc(c.Candidates, func(c *compare.Candidate) bool { return !c.Fails() })
	hasRecommendation := c.Recommended != ""
	switch {
	case !anyMayQualify:
		return "No candidate sustains the workload"
	case c.MixedWorkloads:
		return "No recommendation, because the candidates ran different workloads"
	case !hasRecommendation && qualified > 0:
		return "No recommendation: the candidates that are fast enough are not known to be durable"
	case !hasRecommendation:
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

// winnerDetails returns the end of a sentence on the best candidate: its warnings, durability risk and
// headroom.
func winnerDetails(best *compare.Candidate) string {
	var details string
	if best.Problem != nil {
		details = ", with warnings"
	}
	hasDurabilityRisk := best.Durability.Risk() > 0
	if hasDurabilityRisk {
		details += ", but its durability is " + best.Durability.Label()
	}
	if best.Headroom != nil {
		details += fmt.Sprintf(" (%s headroom on %s)", formatHeadroom(best), resourceNames[best.Headroom.Resource])
	}
	return details
}

// changeConclusion summarizes the changes and regressions relative to the reference candidate.
func (c Comparison) changeConclusion() string {
	list := func(changes []results.Change) string {
		var items []string
		for _, change := range changes {
			items = append(items, c.changeName(change)+" "+formatChange(change.Ratio))
		}
		return strings.Join(items, ", ")
	}
	if !c.HasGate() {
		changed := slices.DeleteFunc(slices.Clone(c.Changes), func(change results.Change) bool {
			return change.Outcome == results.WithinNoise || change.Outcome == results.CPUBound
		})
		if len(changed) == 0 {
			return "No change from " + c.Reference + " beyond the noise"
		}
		return "Differences from " + c.Reference + ": " + list(changed)
	}
	beyondAllowed := fmt.Sprintf("of more than %s from %s", formatAllowed(*c.Threshold), c.Reference)
	regressions := changesWith(c.Changes, results.Fail)
	undecided := changesWith(c.Changes, results.Inconclusive)
	switch {
	case len(regressions) > 0 && len(c.Failed()) > 0:
		return "Regression " + beyondAllowed + ": " + list(regressions) + ". Failure in " + c.describeFailures()
	case len(regressions) > 0:
		return "Regression " + beyondAllowed + ": " + list(regressions)
	case *c.Status == results.Fail:
		return "Failure in " + c.describeFailures()
	case len(undecided) > 0:
		return "Possible regression " + beyondAllowed + ": " + list(undecided) +
			". Noise or CPU contention can explain it"
	case *c.Status != results.Pass:
		return "No regression " + beyondAllowed + " was measured, but a run is incomplete or inconclusive"
	case len(c.Blind()) > 0:
		return "No regression " + beyondAllowed + " was detected"
	}
	return "No regression " + beyondAllowed
}
