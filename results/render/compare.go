package render

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/render/html"
)

// What every format says of a comparison in the same words.

// changeCells are outcome, change, old, new and the reason of a figure.
func changeCells(x results.Change) []string {
	return []string{outcomeWord(x), changeWords(x), sampleWords(x, x.Base), sampleWords(x, x.New), because(x)}
}

// because is what the outcome rests on, or lacks.
func because(x results.Change) string {
	switch {
	case x.Why != "":
		return x.Why
	case x.Adjusted != nil:
		return fmt.Sprintf("p %.3f", *x.Adjusted)
	case x.Outcome == results.Unchanged:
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

// header are the columns of changeCells.
func (c Comparison) header() []string {
	base, changed := c.sides()
	return []string{"outcome", "change", base, changed, "because"}
}

// sampleWords are the median of a side with its interval.
func sampleWords(x results.Change, s results.Sample) string {
	return strings.TrimSpace(figure(&s.Median, x.Unit) + " " + bracketed(span(s.Low, s.High, x.Unit)))
}

// changeWords are a change, with its interval where there is one.
func changeWords(x results.Change) string {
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

func outcomeWord(x results.Change) string {
	if x.Regression {
		return "REGRESSION"
	}
	return string(x.Outcome)
}

// sideWords name the runs of a side with their verdicts.
func sideWords(s results.Side) string {
	var words []string
	for _, run := range s.Runs {
		words = append(words, fmt.Sprintf("%s of %s (%s)", run.ID, run.Path, run.Status))
	}
	return strings.Join(words, ", ")
}

// outcomeSentence says what the comparison found, in one sentence.
func outcomeSentence(c Comparison) string {
	count := func(outcome results.Outcome) int {
		return c.Count(func(x results.Change) bool { return x.Outcome == outcome })
	}
	parts := []string{
		fmt.Sprintf("%s: %d worse, %d better, %d unchanged", measure.Counted(len(c.Changes), "figure"),
			count(results.Worse), count(results.Better), count(results.Unchanged)),
	}
	if n := count(results.Changed); n > 0 {
		parts = append(parts, fmt.Sprintf("%d changed without being better or worse", n))
	}
	if n := count(results.Unclear); n > 0 {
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
	regressions, open := c.Count(func(x results.Change) bool { return x.Regression }), c.Count(func(x results.Change) bool { return x.Open })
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
const comparisonNote = "Each round is one sample. A figure is the median of the rounds, with its confidence interval (at least 90 %) in brackets. " +
	"p is from the Mann–Whitney test, adjusted for the number of figures (Benjamini–Hochberg). A change counts when p is under 0.05, " +
	"or when too few rounds for the test lie far apart; and when it is more than two runs of one volume may differ by."

// figureName is the metric with the statistic; a value has only the one.
func figureName(x results.Change) string {
	if x.Stat.Name == profiles.StatValue {
		return x.Metric
	}
	return x.Metric + " " + x.Stat.String()
}

// comparedName names a figure among those of all steps.
func comparedName(x results.Change) string { return x.Step + " " + figureName(x) }

// compareText writes the outcome first, and then what may explain it: an environment that differs.
func compareText(w io.Writer, c Comparison) error {
	var out bytes.Buffer
	base, changed := c.sides()
	paragraph(&out, "RESULT    ", outcomeHead(c)+": "+outcomeSentence(c))
	fmt.Fprintln(&out)
	head(&out, base, sideWords(c.Base))
	head(&out, changed, sideWords(c.New))
	compareTextDifferences(&out, c)
	compareTextChanges(&out, c)
	list(&out, "only in base", c.OnlyBase)
	list(&out, "only in new", c.OnlyNew)
	fmt.Fprintln(&out)
	paragraph(&out, "", comparisonNote)
	plain := bytes.Map(html.Printable, out.Bytes())
	if c.Colour {
		plain = paint(plain)
	}
	_, err := w.Write(plain)
	return err
}

func compareTextDifferences(w io.Writer, c Comparison) {
	if len(c.Differences) > 0 {
		s := newSheet("environment", "base", "new")
		for _, d := range c.Differences {
			s.row(d.What, shortened(d.Base), shortened(d.New))
		}
		s.write(w)
	}
	list(w, "notes", c.Warnings)
}

// shortened keeps a table's columns on the page.
func shortened(s string) string {
	const most = 42
	runes := []rune(s)
	if len(runes) <= most {
		return s
	}
	return string(runes[:most-1]) + "…"
}

func compareTextChanges(w io.Writer, c Comparison) {
	columns := []any{"compared"}
	for _, name := range c.header() {
		columns = append(columns, name)
	}
	s := newSheet(columns...)
	s.alignRight(3)
	for _, x := range c.Changes {
		cells := changeCells(x)
		cells[2], cells[3] = figure(&x.Base.Median, x.Unit), figure(&x.New.Median, x.Unit) // their intervals would make lines too long
		s.row(append([]string{"  " + comparedName(x)}, cells...)...)
	}
	s.write(w)
}

// compareMarkdown writes the outcome first and all figures folded.
func compareMarkdown(w io.Writer, c Comparison) error {
	var out bytes.Buffer
	fmt.Fprintf(&out, "## storebench compare: %s\n\n%s.\n\n", outcomeHead(c), plain(capital(outcomeSentence(c))))
	base, now := c.sides()
	fmt.Fprintf(&out, "- %s: %s\n- %s: %s\n", base, plain(sideWords(c.Base)), now, plain(sideWords(c.New)))
	if len(c.Differences) > 0 {
		t := newMarkdownTable("environment that differs", "base", "new")
		for _, d := range c.Differences {
			t.row(plain(d.What), plain(d.Base), plain(d.New))
		}
		t.write(&out)
	}
	changed := func(x results.Change) bool { return x.Outcome != results.Unchanged }
	if c.Count(changed) > 0 {
		markdownChanges(&out, c, changed)
	}
	fold(&out, "All figures", func() {
		markdownChanges(&out, c, func(results.Change) bool { return true })
		fmt.Fprintf(&out, "\n%s\n", plain(comparisonNote))
	})
	markdownList(&out, "Only in base", c.OnlyBase)
	markdownList(&out, "Only in new", c.OnlyNew)
	markdownList(&out, "Notes", c.Warnings)
	_, err := w.Write(out.Bytes())
	return err
}

func markdownChanges(w io.Writer, c Comparison, show func(results.Change) bool) {
	t := newMarkdownTable(append([]string{"step", "figure"}, c.header()...)...)
	for _, x := range c.Changes {
		if !show(x) {
			continue
		}
		cells := []string{plain(x.Step), code(figureName(x))}
		for _, cell := range changeCells(x) {
			cells = append(cells, plain(cell))
		}
		if x.Outcome != results.Unchanged {
			cells[2] = "**" + cells[2] + "**" // the outcome
		}
		t.row(cells...)
	}
	t.write(w)
}
