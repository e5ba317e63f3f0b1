package render

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
)

// metricColumns are the latency columns of the candidate table, with headers short enough for 80 columns.
var metricColumns = []struct{ id, header, title string }{
	{measure.Fsync, "fsync", "fsync"},
	{measure.BlockWrite, "write", "block write"},
	{measure.LastChecksum, "checksum", "lastChecksum"},
	{measure.WriteFullState, "state", "WriteFullState"},
	{measure.PublishAck, "ack", "publish ack"},
}

// compareText writes the conclusion last, next to the prompt.
func compareText(w io.Writer, c Comparison) error {
	p := comparePage(c)
	body := page.Page{Lines: p.Lines[1:], Parts: p.Parts}
	if c.Detail != Full {
		body = body.WithoutDetails()
	}
	if err := body.Text(w); err != nil {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	return page.Page{Status: p.Status, Lines: p.Lines[:1]}.Text(w)
}

// comparePage lays out a comparison. Its first line is the conclusion.
func comparePage(c Comparison) page.Page {
	p := page.Page{Command: "compare", Lines: page.Lines{{Name: "Result", Value: conclusion(c)}}}
	if c.Status != nil {
		p.Status, p.Lines[0].Name = c.Status.String(), strings.ToUpper(c.Status.String())
	}
	if runs := c.Candidates[0].Runs; c.MixedWorkloads {
		p.Lines.Add("Workload", "differs between the runs")
	} else if len(runs) > 0 && runs[0].Run.Kind() == results.Check {
		profile := runs[0].Run.Profile
		p.Lines.Add("Workload", describeWorkload(profile.Workload)+"; profile "+profile.Name)
	}

	var problems []string
	for _, candidate := range c.Candidates {
		if problem := candidateProblem(candidate); problem != "" {
			problems = append(problems, candidate.Name+": "+problem)
		}
	}
	p.Parts = []page.Part{candidateTable(c), page.BulletList("Problems", problems...), changeTable(c), compareWarnings(c)}
	for _, hint := range c.Hints {
		p.Parts = append(p.Parts, page.Part{Title: hint.Purpose + ":", Code: hint.Command})
	}
	p.Parts = append(p.Parts, markFolded([]page.Part{runTable(c)})...)
	return p
}

// baselineParts returns the section of a check's report that compares it with its baseline.
func baselineParts(r Report) []page.Part {
	if r.Baseline == nil {
		return nil
	}
	c := Comparison{Comparison: r.Baseline}
	changes := changeTable(c)
	changes.Title, changes.Text = "Baseline", conclusion(c)
	return []page.Part{changes, compareWarnings(c)}
}

// compareWarnings lists the caveats of a comparison.
func compareWarnings(c Comparison) page.Part {
	var warnings, contended []string
	for _, candidate := range c.Candidates {
		if candidate.CPUContention >= measure.CPUContentionLow {
			contended = append(contended, fmt.Sprintf("%s (%.0f%%)", candidate.Name, 100*candidate.CPUContention))
		}
		if steps := candidate.Unmatched; len(steps) > 0 {
			warnings = append(warnings, fmt.Sprintf("measured for only one of %s and %s: %s", c.Reference, candidate.Name, page.JoinNames(steps)))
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
func candidateTable(c Comparison) page.Part {
	p := page.Part{Title: "Candidates", Columns: []string{"candidate", "durability", "verdict", "#headroom"}, KeepTogether: true}
	for _, candidate := range c.Candidates {
		durability, verdict, status, bar := missing, "NO RESULT", "", math.NaN()
		switch {
		case candidate.Verdict != nil:
			durability, status = candidate.Durability.State.Label(), candidate.Verdict.String()
			verdict = strings.ToUpper(status)
		case len(candidate.Runs) > 0:
			verdict = missing
		}
		if candidate.Headroom != nil {
			bar = candidate.Headroom.Ratio
		}
		p.Rows = append(p.Rows, []string{candidate.Name, durability, verdict, formatHeadroom(candidate)})
		p.RowStatus, p.Headroom = append(p.RowStatus, status), append(p.Headroom, bar)
	}
	var titles []string
	for _, column := range metricColumns {
		if !slices.ContainsFunc(c.Candidates, func(c *compare.Candidate) bool { return c.Metrics[column.id].Count > 0 }) {
			continue
		}
		p.Columns, titles = append(p.Columns, "#"+column.header), append(titles, column.title)
		for i, candidate := range c.Candidates {
			m := candidate.Metrics[column.id]
			m.P99 = cmp.Or(m.P99, m.Max) // the p99 of fewer than 100 samples is their maximum
			p.Rows[i] = append(p.Rows[i], percentileCells(m)[1])
		}
	}
	if len(titles) > 0 {
		p.Rest = "p99 in ms: " + strings.Join(titles, ", ")
	}
	return p
}

func formatHeadroom(c *compare.Candidate) string {
	if c.Headroom == nil {
		return missing
	}
	return formatFactor(c.Headroom.Ratio)
}

// formatFactor formats a multiple with about three significant digits, such as "1.14×".
func formatFactor(x float64) string {
	switch {
	case x < .01:
		return "<0.01×"
	case x < 9.995:
		return fmt.Sprintf("%.2f×", x)
	case x < 99.95:
		return fmt.Sprintf("%.1f×", x)
	case x < 1e6:
		return measure.Number(x) + "×"
	}
	return ">1e6×"
}

// candidateProblem returns why a candidate did not pass; empty if it did.
func candidateProblem(c *compare.Candidate) string {
	var reasons []string
	switch f := c.Problem; {
	case c.Verdict != nil && *c.Verdict == results.Incomplete:
		reasons = append(reasons, "a run skipped steps or was interrupted")
	case f != nil && f.AboutDurability():
		reasons = append(reasons, f.Reasons[0])
	case f != nil:
		reason := describeFinding(*f)
		if f.Threshold != nil && outcomeLabel(*f) == "inconclusive" {
			reason += " is inconclusive"
		}
		reasons = append(reasons, reason)
		if f.Cause != nil {
			reasons = append(reasons, "cause: "+strings.TrimPrefix(describeCause(*f, 0), "cause "))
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

// changeTable returns a row per change, with the medians before and after.
func changeTable(c Comparison) page.Part {
	p := page.Part{Title: "Changes", Columns: []string{"metric", "#" + c.Reference, "#new", "#change", "#detectable", "outcome"}, KeepTogether: true}
	for _, x := range c.Changes {
		outcome, status := string(x.Outcome), ""
		if x.Status != nil {
			status = x.Status.String()
		}
		if status == results.Fail.String() {
			outcome = "regression"
		}
		p.Rows = append(p.Rows, []string{changeName(c, x), formatValue(x.Base.Median, x.Unit), formatValue(x.New.Median, x.Unit), formatRatio(x.Ratio), formatDetectable(x), outcome})
		p.RowStatus = append(p.RowStatus, status)
	}
	p.Rest = "detectable: the smallest slowdown that these runs can tell from noise"
	return p
}

// formatDetectable formats the smallest detectable change, rounded up.
func formatDetectable(x compare.Change) string {
	if x.Detectable == nil {
		return missing
	}
	return fmt.Sprintf("%.0f%%", math.Ceil(100**x.Detectable-1e-6))
}

// changeName names the metric of a change, and its candidate if several were tested.
func changeName(c Comparison, x compare.Change) string {
	if len(c.Candidates) > 2 {
		return x.Candidate + ": " + x.Name
	}
	return x.Name
}

// formatRatio formats a ratio as a percentage, or as a factor if it is large.
func formatRatio(ratio *float64) string {
	switch {
	case ratio == nil:
		return missing
	case *ratio >= 2:
		return formatFactor(*ratio)
	}
	return fmt.Sprintf("%+.0f%%", 100*(*ratio-1))
}

// runTable lists the runs behind each candidate.
func runTable(c Comparison) page.Part {
	p := page.Part{Title: "Runs", Columns: []string{"candidate", "run", "path and labels"}, KeepTogether: true}
	for _, candidate := range c.Candidates {
		for _, s := range candidate.Runs {
			labels := map[string]string{}
			maps.Copy(labels, s.Run.Labels)
			maps.Copy(labels, candidate.Labels)
			p.Rows = append(p.Rows, []string{candidate.Name, cmp.Or(s.File, s.ID), strings.TrimSpace(s.Path + " " + joinLabels(labels))})
		}
	}
	return p
}

// conclusion summarizes a comparison in one sentence.
func conclusion(c Comparison) string {
	if c.Reference != "" {
		return changeConclusion(c) + "."
	}
	return rankingConclusion(c) + "."
}

// rankingConclusion reports which candidates sustain the workload and which ranks first.
func rankingConclusion(c Comparison) string {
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
	if best.Durability.State.Risk() > 0 {
		details += ", but its durability is " + best.Durability.State.Label()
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
		return fmt.Sprintf("%d of %d candidates sustain the workload, and %s tie for first place%s", qualified, len(c.Candidates), page.JoinNames(tied), details)
	case qualified == 1:
		return fmt.Sprintf("Of %d candidates, only %s is known to sustain the workload%s", len(c.Candidates), best.Name, details)
	}
	return fmt.Sprintf("%d of %d candidates sustain the workload, and %s ranks first%s", qualified, len(c.Candidates), best.Name, details)
}

// changeConclusion summarizes the changes and regressions relative to the reference candidate.
func changeConclusion(c Comparison) string {
	list := func(changes []compare.Change) string {
		var items []string
		for _, x := range changes {
			items = append(items, changeName(c, x)+" "+formatRatio(x.Ratio))
		}
		return strings.Join(items, ", ")
	}
	if c.Threshold == nil {
		changed := slices.DeleteFunc(slices.Clone(c.Changes), func(x compare.Change) bool { return x.Outcome == compare.WithinNoise || x.Outcome == compare.CPUBound })
		if len(changed) == 0 {
			return "No change from " + c.Reference + " beyond the noise"
		}
		return "Differences from " + c.Reference + ": " + list(changed)
	}
	over := fmt.Sprintf("of more than %g%% from %s", 100**c.Threshold, c.Reference)
	regressions, undecided := c.ChangesWith(results.Fail), c.ChangesWith(results.Inconclusive)
	switch {
	case len(regressions) > 0:
		return "Regression " + over + ": " + list(regressions)
	case *c.Status == results.Fail:
		return "A candidate has a failure outside the compared metrics"
	case len(undecided) > 0:
		return "Possible regression " + over + ": " + list(undecided) + ". Noise or CPU contention can explain it: rerun, or compare three runs per side"
	case *c.Status != results.Pass:
		return "No regression " + over + " was measured, but a run is incomplete"
	}
	if names := c.Insensitive(); names != nil {
		return "No regression " + over + " was detected, but these runs could have missed one in " + page.JoinNames(names)
	}
	return "No regression " + over
}
