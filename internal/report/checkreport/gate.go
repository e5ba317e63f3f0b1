package checkreport

import (
	"fmt"
	"strings"

	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// MarkedChangeTable is changeTable in the layout of the table of the volumes.
func (g Gate) MarkedChangeTable(title, base, current string) page.Part {
	p := g.changeTable(title, base, current)
	p.Columns[0] = title
	for _, change := range g.Changes {
		p.Outcomes = append(p.Outcomes, report.OutcomeOfStatus(g.statusOf(change)))
	}
	return p
}

// Gate formats the outcome of a regression gate.
type Gate struct{ *results.Gate }

func (g Gate) HasBaseline() bool { return g.Baseline.Good > 0 }

// HasCompared reports whether any metric was compared with the baseline.
func (g Gate) HasCompared() bool { return g.HasBaseline() && len(g.Changes) > 0 }

// Worse returns the changes for the worse that are no regressions.
func (g Gate) Worse() []results.Change { return results.ChangesWith(g.Changes, results.Worse) }

// Describe returns the sentences on a comparison with a history: its outcome, and why it was repeated.
func (g Gate) Describe() string {
	return g.DescribeOutcome() + prose.WithPrefix(" ", g.describeNotCompared()) + prose.WithPrefix(" ", g.describeRepeat())
}

// describeNotCompared names the metrics that a comparison left out, or returns "".
func (g Gate) describeNotCompared() string {
	if !g.HasCompared() || len(g.NotCompared) == 0 {
		return ""
	}
	return "Not compared, for lack of a baseline under the same load: " + strings.Join(g.NotCompared, ", ") + "."
}

func (g Gate) DescribeOutcome() string {
	if !g.HasBaseline() {
		return "No baseline, so nothing was compared: " + g.noBaselineReason() + "."
	}
	from := fmt.Sprintf("%s from the baseline (%s up to %s)", g.Allowance(),
		units.Plural(min(g.Baseline.Good, compare.BaselineRuns), "good run"), prose.FormatDate(g.Baseline.Latest))
	outcome := "No regression" + from
	switch {
	case g.Status == results.Fail:
		outcome = "Regression" + from + ": " + ListChanges(g.Regressions())
	case g.Status == results.Inconclusive:
		outcome = "Possible regression" + from + ": " + ListChanges(g.Regressions())
	case !g.HasCompared():
		outcome = "Nothing was compared: no good earlier run measured the same metrics under the same load"
	case len(g.Worse()) > 0:
		outcome += ", but worse: " + ListChanges(g.Worse())
	}
	return outcome + "."
}

// Allowance returns a text such as " of more than 20%", or "" for the default rule.
func (g Gate) Allowance() string {
	if g.Threshold == nil {
		return ""
	}
	return " of more than " + formatAllowed(*g.Threshold)
}

// formatAllowed formats the fraction by which the regression gate lets a metric be worse, such as "20%".
func formatAllowed(fraction float64) string { return fmt.Sprintf("%.6g%%", 100*fraction) }

// WhyNotGood lists what keeps a run out of a baseline.
const WhyNotGood = "lacked a step, had an error, may not be durable, was disturbed or had regressed"

// noBaselineReason returns why the history has no run to compare with.
func (g Gate) noBaselineReason() string {
	b := g.Baseline
	switch {
	case b.Comparable > 0:
		return "every comparable earlier run " + WhyNotGood
	case b.Earlier > 0:
		return prose.WithDetail("no earlier run had this kind of machine", page.JoinNames(describeSettings(b.Changed)))
	case len(g.Unreadable) > 0:
		return "the history has no readable earlier check with this class or path"
	}
	return "the history has no earlier check with this class or path"
}

// describeSettings returns a text such as "kernel is 6.13, was 6.12" for each change.
func describeSettings(changes []results.SettingChange) (texts []string) {
	for _, c := range changes {
		texts = append(texts, fmt.Sprintf("%s is %s, was %s", c.Setting, c.Now, c.Was))
	}
	return texts
}

// RepeatReason returns why the regression gate has asked to measure a run once more.
func RepeatReason(check *results.Check) string {
	run := check.Volumes[0]
	if regressions := (Gate{run.Gate}).Regressions(); len(regressions) > 0 {
		return prose.WithDetail("possible regression", ListChanges(regressions))
	}
	lost, _ := compare.CPUContention(run)
	return fmt.Sprintf("%.0f%% of the CPU time was lost", 100*lost)
}

// describeRepeat returns why a check measured twice, or "" if it did not.
func (g Gate) describeRepeat() string {
	first := g.FirstRun
	if first == nil {
		return ""
	}
	var reasons []string
	regressions := results.ChangesWith(first.Changes, results.Regressed)
	switch {
	case len(regressions) > 0 && g.Status == results.Fail:
		reasons = append(reasons, "regressed too")
	case len(regressions) > 0:
		reasons = append(reasons, prose.WithDetail("regressed", ListChanges(regressions)))
	}
	if first.Disturbed {
		reasons = append(reasons, fmt.Sprintf("lost %.0f%% of the CPU time", 100*first.CPUContention))
	}
	return fmt.Sprintf("Measured twice: the first run (%s, %s) %s.",
		first.ID, prose.StatusLabel(first.Verdict), strings.Join(reasons, " and "))
}

// SettingsWarning lists what has changed since the baseline, or returns "".
func (g Gate) SettingsWarning() string {
	if !g.HasBaseline() {
		return ""
	}
	return prose.WithPrefix("since the latest good run, ", strings.Join(describeSettings(g.Baseline.Changed), "; "))
}

// UnreadableWarning returns a warning on the files that were left out of a history, or "" if there are none.
func UnreadableWarning(files []string) string {
	return prose.WithPrefix("left out of the history, as damaged or of another version: ", page.JoinNames(files))
}

// changeTable returns a row for each change. base and current are the headers of the two values.
func (g Gate) changeTable(title, base, current string) page.Part {
	p := page.Part{Title: title, Columns: []string{"metric", "#" + base}, KeepTogether: true}
	if g.FirstRun != nil {
		p.Columns = append(p.Columns, "#first run")
		current = "second run"
	}
	p.Columns = append(p.Columns, "#"+current, "#change", "outcome")
	for _, c := range g.Changes {
		row := []string{c.Name, c.Format(c.Base)}
		if c.Initial {
			row[1] += "*"
			p.Footnote = fmt.Sprintf("* in the first %d good runs, rather than the latest", compare.BaselineRuns)
		}
		if g.FirstRun != nil {
			row = append(row, g.formatFirstRun(c.Name))
		}
		p.Rows = append(p.Rows, append(row, c.Format(c.New), FormatRatioOf(c), string(c.Outcome)))
		p.RowStatus = append(p.RowStatus, g.statusOf(c).String())
	}
	return p
}

// formatFirstRun formats the value of the first run that has a name.
func (g Gate) formatFirstRun(name string) string {
	for _, c := range g.FirstRun.Changes {
		if c.Name == name {
			return c.Format(c.New)
		}
	}
	return prose.Missing
}

// statusOf returns the status whose color the row of a change has.
func (g Gate) statusOf(c results.Change) results.Status {
	switch c.Outcome {
	case results.Regressed:
		return g.Status
	case results.Worse:
		return results.Warn
	}
	return results.Pass
}

// FormatRatioOf formats how much a metric changed, such as "-40%".
func FormatRatioOf(c results.Change) string {
	return prose.FormatChange(measure.FiniteOrNil(c.Ratio()))
}

// ListChanges returns a text such as "write_iops -60%, fsync.p50 3.00×".
func ListChanges(changes []results.Change) string {
	var items []string
	for _, c := range changes {
		items = append(items, c.Name+" "+FormatRatioOf(c))
	}
	return strings.Join(items, ", ")
}

// DescribeChanges returns a text such as "fsync.p50 is 3 ms, was 1 ms (3.00×)" for each change.
func DescribeChanges(changes []results.Change) string {
	var items []string
	for _, c := range changes {
		was := c.Format(c.Base)
		if c.Initial {
			was += " in the first runs"
		}
		items = append(items, fmt.Sprintf("%s is %s, was %s (%s)", c.Name, c.Format(c.New), was, FormatRatioOf(c)))
	}
	return strings.Join(items, "; ")
}

// describeGate returns the sentences on the check's comparison with a history, or "" if it had none.
func (r Builder) describeGate() string {
	if r.Run.Gate == nil {
		return ""
	}
	text := Gate{r.Run.Gate}.Describe()
	if lost, disturbed := compare.CPUContention(r.Run); disturbed {
		text += fmt.Sprintf(" This run lost %.0f%% of the CPU time, and will not be part of a baseline.", 100*lost)
	}
	return text
}

// gateParts returns the section of a check's report that compares it with its baseline.
func (r Builder) gateParts() []page.Part {
	if r.Run.Gate == nil {
		return nil
	}
	g := Gate{r.Run.Gate}
	changes := g.changeTable(changesTitle, "baseline", "this run")
	var outcome page.Part // that of a pass is in the answer
	if g.Status == results.Pass {
		changes.Visibility = page.Folded
	} else {
		outcome.Text = r.describeGate()
	}
	return []page.Part{changes, outcome, page.BulletList("Warnings", g.SettingsWarning(), UnreadableWarning(g.Unreadable))}
}

// Check returns the result of a gate. One that compared nothing is skipped.
func (g Gate) Check(group, message string) page.Check {
	c := page.Check{Group: group, Name: "no regression", Outcome: report.OutcomeOfStatus(g.Status), Message: message}
	if g.Skipped() {
		c.Outcome = page.Skipped
		c.Announced = true
	}
	return c
}
