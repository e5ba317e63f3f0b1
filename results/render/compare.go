package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
)

// What every format says of a comparison in the same words.

// because is what the outcome rests on, or lacks.
func because(x compare.Change) string {
	switch {
	case x.Why != "":
		return x.Why
	case x.Adjusted != nil:
		return fmt.Sprintf("p %.3f", *x.Adjusted)
	case x.Outcome == compare.Unchanged:
		return "rounds overlap"
	}
	return "operations far apart"
}

// sides are the names of both sides.
func (c Comparison) sides() (base, changed string) {
	if c.Conclusion != "" {
		return "alone", "together"
	}
	return "base", "new"
}

// sampleWords are the median of a side with its interval.
func sampleWords(x compare.Change, s compare.Sample) string {
	return strings.TrimSpace(figure(&s.Median, x.Unit) + " " + bracketed(span(s.Low, s.High, x.Unit)))
}

// changeWords are a change, with its interval where there is one.
func changeWords(x compare.Change) string {
	if x.Low == nil || x.High == nil {
		return percent(x.Change)
	}
	return fmt.Sprintf("%s [%s to %s]", percent(x.Change), percent(x.Low), percent(x.High))
}

// percent writes a change; from twice as much on, as a factor.
func percent(change *float64) string {
	switch {
	case change == nil:
		return ""
	case *change >= 1:
		return "×" + measure.Number(1+*change)
	}
	return fmt.Sprintf("%+.0f %%", 100**change)
}

func outcomeWord(x compare.Change) string {
	if x.Regression {
		return "REGRESSION"
	}
	return capital(string(x.Outcome))
}

// sideWords name the runs of a side with their verdicts.
func sideWords(s compare.Side) string {
	var words []string
	for _, run := range s.Runs {
		words = append(words, fmt.Sprintf("%s of %s (%s)", run.ID, run.Path, run.Status))
	}
	return strings.Join(words, ", ")
}

// outcomeSentence says what the comparison found, in one sentence.
func outcomeSentence(c Comparison) string {
	count := func(outcome compare.Outcome) int {
		return c.Count(func(x compare.Change) bool { return x.Outcome == outcome })
	}
	parts := []string{
		fmt.Sprintf("%s: %d worse, %d better, %d unchanged", measure.Counted(len(c.Changes), "figure"),
			count(compare.Worse), count(compare.Better), count(compare.Unchanged)),
	}
	if n := count(compare.Changed); n > 0 {
		parts = append(parts, fmt.Sprintf("%d changed without being better or worse", n))
	}
	if n := count(compare.Unclear); n > 0 {
		parts = append(parts, fmt.Sprintf("%d undecided", n))
	}
	sentence := strings.Join(parts, ", ")
	if c.Conclusion != "" {
		sentence = c.Conclusion + " (" + sentence + ")"
	}
	if c.Threshold == nil {
		return sentence
	}
	return regressionWords(c) + "; " + sentence
}

// regressionWords say how much is worse by more than the threshold, and what most.
func regressionWords(c Comparison) string {
	regressions, open := c.Count(func(x compare.Change) bool { return x.Regression }), c.Count(func(x compare.Change) bool { return x.Open })
	words := fmt.Sprintf("%s (worse by over %g %%)", measure.Counted(regressions, "regression"), 100**c.Threshold)
	if regressions > 0 {
		words += fmt.Sprintf(", the largest in %s: %s", comparedName(c.Changes[0]), changeWords(c.Changes[0]))
	}
	if open > 0 {
		words += fmt.Sprintf(", and %d that may be: check --baseline decides with more rounds", open)
	}
	return words
}

// outcomeHead is the word before the sentence.
func outcomeHead(c Comparison) string {
	if c.Threshold == nil {
		return "COMPARED"
	}
	return strings.ToUpper(c.Status().String())
}

// comparisonNote says how the table is to be read.
const comparisonNote = "Each round is one sample. A figure is the median of the rounds%s. " +
	"p is from the Mann–Whitney test, adjusted for the number of figures (Benjamini–Hochberg). A change counts when p is under 0.05, " +
	"or when too few rounds for the test lie far apart; and when it is more than two runs of one volume may differ by."

// figureName is the metric with the statistic; a value has only the one.
func figureName(x compare.Change) string {
	if x.Stat.Name == profiles.StatValue {
		return x.Metric
	}
	return x.Metric + " " + x.Stat.String()
}

// comparedName names a figure among those of all steps.
func comparedName(x compare.Change) string { return x.Step + " " + figureName(x) }

// comparePage has the outcome first, then what may explain it: an environment that differs; then the figures by
// their outcome. The intervals of both sides need more room than a terminal has.
func comparePage(c Comparison, intervals bool) page.Page {
	base, changed := c.sides()
	p := page.Page{Command: "compare", Lines: page.Lines{{Name: outcomeHead(c), Value: outcomeSentence(c)}}}
	if c.Threshold != nil { // without one there is nothing to pass
		p.Status = c.Status().String()
	}
	p.Lines.Add(base, sideWords(c.Base))
	p.Lines.Add(changed, sideWords(c.New))
	differs := page.Part{Title: "What else differs", Columns: []string{"environment", base, changed}}
	for _, d := range c.Differences {
		differs.Rows = append(differs.Rows, []string{d.What, d.Base, d.New})
	}
	note := fmt.Sprintf(comparisonNote, page.If(intervals, ", with its confidence interval (at least 90 %%) in brackets"))
	p.Parts = slices.Concat([]page.Part{differs, page.Items("Notes", c.Warnings...)}, c.outcomes(intervals), folded([]page.Part{
		page.Items("Only in "+base, c.OnlyBase...), page.Items("Only in "+changed, c.OnlyNew...), page.Items("How it was compared", note),
	}))
	return p
}

// outcomes are a table for each outcome, in the order of the changes.
func (c Comparison) outcomes(intervals bool) (parts []page.Part) {
	base, changed := c.sides()
	for _, x := range c.Changes {
		i := slices.IndexFunc(parts, func(p page.Part) bool { return p.Title == outcomeWord(x) })
		if i < 0 {
			i, parts = len(parts), append(parts, page.Part{
				Status: outcomeStatus(x), Title: outcomeWord(x), Folded: x.Outcome == compare.Unchanged,
				Columns: []string{"figure", "#change", "#" + base, "#" + changed, "because"}, Whole: true,
			})
		}
		before, now := figure(&x.Base.Median, x.Unit), figure(&x.New.Median, x.Unit)
		if intervals {
			before, now = sampleWords(x, x.Base), sampleWords(x, x.New)
		}
		parts[i].Rows = append(parts[i].Rows, []string{comparedName(x), changeWords(x), before, now, because(x)})
	}
	return parts
}

// outcomeStatus is the status in whose colour an outcome is shown.
func outcomeStatus(x compare.Change) string {
	switch {
	case x.Regression:
		return results.Fail.String()
	case x.Outcome == compare.Worse:
		return results.Warn.String()
	case x.Outcome == compare.Better:
		return results.Pass.String()
	case x.Outcome == compare.Unclear:
		return results.Inconclusive.String()
	}
	return ""
}
