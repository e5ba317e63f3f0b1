package report

import (
	"fmt"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// gate formats the outcome of a regression gate.
type gate struct{ *results.Gate }

func (g gate) hasBaseline() bool { return g.Baseline.Good > 0 }

// hasCompared reports whether any metric was compared with the baseline.
func (g gate) hasCompared() bool { return g.hasBaseline() && len(g.Changes) > 0 }

// worse returns the changes for the worse that are no regressions.
func (g gate) worse() []results.Change { return results.ChangesWith(g.Changes, results.Worse) }

// describe returns the sentences on a comparison with a history: its outcome, and why it was repeated.
func (g gate) describe() string {
	return g.describeOutcome() + withPrefix(" ", g.describeNotCompared()) + withPrefix(" ", g.describeRepeat())
}

// describeNotCompared names the metrics that a comparison left out, or returns "".
func (g gate) describeNotCompared() string {
	if !g.hasCompared() || len(g.NotCompared) == 0 {
		return ""
	}
	return "Not compared, for lack of a baseline under the same load: " + strings.Join(g.NotCompared, ", ") + "."
}

func (g gate) describeOutcome() string {
	if !g.hasBaseline() {
		return "No baseline, so nothing was compared: " + g.noBaselineReason() + "."
	}
	from := fmt.Sprintf("%s from the baseline (%s up to %s)", g.allowance(),
		units.Plural(min(g.Baseline.Good, compare.BaselineRuns), "good run"), formatDate(g.Baseline.Latest))
	outcome := "No regression" + from
	switch {
	case g.Status == results.Fail:
		outcome = "Regression" + from + ": " + listChanges(g.Regressions())
	case g.Status == results.Inconclusive:
		outcome = "Possible regression" + from + ": " + listChanges(g.Regressions())
	case !g.hasCompared():
		outcome = "Nothing was compared: no good earlier run measured the same metrics under the same load"
	case len(g.worse()) > 0:
		outcome += ", but worse: " + listChanges(g.worse())
	}
	return outcome + "."
}

// allowance returns a text such as " of more than 20%", or "" for the default rule.
func (g gate) allowance() string {
	if g.Threshold == nil {
		return ""
	}
	return " of more than " + formatAllowed(*g.Threshold)
}

// formatAllowed formats the fraction by which the regression gate lets a metric be worse, such as "20%".
func formatAllowed(fraction float64) string { return fmt.Sprintf("%.6g%%", 100*fraction) }

// whyNotGood lists what keeps a run out of a baseline.
const whyNotGood = "lacked a step, had an error, may not be durable, was disturbed or had regressed"

// noBaselineReason returns why the history has no run to compare with.
func (g gate) noBaselineReason() string {
	b := g.Baseline
	switch {
	case b.Comparable > 0:
		return "every comparable earlier run " + whyNotGood
	case b.Earlier > 0:
		return withDetail("no earlier run had this kind of machine", page.JoinNames(describeSettings(b.Changed)))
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
	if regressions := (gate{run.Gate}).Regressions(); len(regressions) > 0 {
		return withDetail("possible regression", listChanges(regressions))
	}
	lost, _ := compare.CPUContention(run)
	return fmt.Sprintf("%.0f%% of the CPU time was lost", 100*lost)
}

// describeRepeat returns why a check measured twice, or "" if it did not.
func (g gate) describeRepeat() string {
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
		reasons = append(reasons, withDetail("regressed", listChanges(regressions)))
	}
	if first.Disturbed {
		reasons = append(reasons, fmt.Sprintf("lost %.0f%% of the CPU time", 100*first.CPUContention))
	}
	return fmt.Sprintf("Measured twice: the first run (%s, %s) %s.",
		first.ID, statusLabel(first.Verdict), strings.Join(reasons, " and "))
}

// settingsWarning lists what has changed since the baseline, or returns "".
func (g gate) settingsWarning() string {
	if !g.hasBaseline() {
		return ""
	}
	return withPrefix("since the latest good run, ", strings.Join(describeSettings(g.Baseline.Changed), "; "))
}

// unreadableWarning returns a warning on the files that were left out of a history, or "" if there are none.
func unreadableWarning(files []string) string {
	return withPrefix("left out of the history, as damaged or of another version: ", page.JoinNames(files))
}

// changeTable returns a row for each change. base and current are the headers of the two values.
func (g gate) changeTable(title, base, current string) page.Part {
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
		p.Rows = append(p.Rows, append(row, c.Format(c.New), formatRatioOf(c), string(c.Outcome)))
		p.RowStatus = append(p.RowStatus, g.statusOf(c).String())
	}
	return p
}

// formatFirstRun formats the value of the first run that has a name.
func (g gate) formatFirstRun(name string) string {
	for _, c := range g.FirstRun.Changes {
		if c.Name == name {
			return c.Format(c.New)
		}
	}
	return missing
}

// statusOf returns the status whose color the row of a change has.
func (g gate) statusOf(c results.Change) results.Status {
	switch c.Outcome {
	case results.Regressed:
		return g.Status
	case results.Worse:
		return results.Warn
	}
	return results.Pass
}

// formatRatioOf formats how much a metric changed, such as "-40%".
func formatRatioOf(c results.Change) string { return formatChange(measure.FiniteOrNil(c.Ratio())) }

// listChanges returns a text such as "write_iops -60%, fsync.p50 3.00×".
func listChanges(changes []results.Change) string {
	var items []string
	for _, c := range changes {
		items = append(items, c.Name+" "+formatRatioOf(c))
	}
	return strings.Join(items, ", ")
}

// describeChanges returns a text such as "fsync.p50 is 3 ms, was 1 ms (3.00×)" for each change.
func describeChanges(changes []results.Change) string {
	var items []string
	for _, c := range changes {
		was := c.Format(c.Base)
		if c.Initial {
			was += " in the first runs"
		}
		items = append(items, fmt.Sprintf("%s is %s, was %s (%s)", c.Name, c.Format(c.New), was, formatRatioOf(c)))
	}
	return strings.Join(items, "; ")
}

// describeGate returns the sentences on the check's comparison with a history, or "" if it had none.
func (r checkBuilder) describeGate() string {
	if r.Run.Gate == nil {
		return ""
	}
	text := gate{r.Run.Gate}.describe()
	if lost, disturbed := compare.CPUContention(r.Run); disturbed {
		text += fmt.Sprintf(" This run lost %.0f%% of the CPU time, and will not be part of a baseline.", 100*lost)
	}
	return text
}

// gateParts returns the section of a check's report that compares it with its baseline.
func (r checkBuilder) gateParts() []page.Part {
	if r.Run.Gate == nil {
		return nil
	}
	g := gate{r.Run.Gate}
	changes := g.changeTable(changesTitle, "baseline", "this run")
	var outcome page.Part // that of a pass is in the answer
	if g.Status == results.Pass {
		changes.Visibility = page.Folded
	} else {
		outcome.Text = r.describeGate()
	}
	return []page.Part{changes, outcome, page.BulletList("Warnings", g.settingsWarning(), unreadableWarning(g.Unreadable))}
}

// check returns the result of a gate. One that compared nothing is skipped.
func (g gate) check(group, message string) page.Check {
	c := page.Check{Group: group, Name: "no regression", Outcome: outcomeOfStatus(g.Status), Message: message}
	if g.Skipped() {
		c.Outcome = page.Skipped
		c.Announced = true
	}
	return c
}
