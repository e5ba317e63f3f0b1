package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"storebench/results"
)

var _ = register(Format{Name: "github", Render: renderGitHub, Compare: compareGitHub})

// annotation is a workflow command that GitHub shows on the page of the job, and in its log without the title.
// Of each level it shows ten for a step, so the worst come first.
type annotation struct{ level, title, message string }

// The levels of annotations.
const (
	ghError   = "error"
	ghWarning = "warning"
	ghNotice  = "notice"
)

// Escaping is that of actions/toolkit: whatever a run holds, it begins no command of its own.
var (
	ghMessage  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	ghProperty = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)

func annotate(w io.Writer, all []annotation) error {
	for _, a := range all {
		if _, err := fmt.Fprintf(w, "::%s title=%s::%s\n", a.level, ghProperty.Replace(clean(a.title)), ghMessage.Replace(clean(a.message))); err != nil {
			return err
		}
	}
	return nil
}

// renderGitHub annotates what is not met, and of a run in which all is met the verdict.
func renderGitHub(w io.Writer, r Report) error {
	place := cmp.Or(joinLabels(r.Run.Labels), r.Run.Volume.Path)
	title := "storebench " + verdictWord(r.Verdict)
	var all []annotation
	for _, f := range r.Verdict.Problems() {
		all = append(all, annotation{levelOf(r, f), title, place + ": " + titleOf(f) + ": " + shortly(f)})
	}
	if len(all) == 0 || r.Verdict.Status == results.Incomplete {
		level := ghNotice
		if r.Verdict.Status != results.Pass {
			level = ghError
		}
		all = slices.Insert(all, 0, annotation{level, title, place + ": " + sentence(r)})
	}
	return annotate(w, all)
}

// levelOf is an error for what makes the exit code another than 0.
func levelOf(r Report, f results.Finding) string {
	if f.Status == results.Warn && !r.WarningsFail {
		return ghWarning
	}
	return ghError
}

// compareGitHub annotates the conclusion, as an error if the regression gate did not pass, and
// then each regression.
func compareGitHub(w io.Writer, c Comparison) error {
	const title = "storebench compare"
	all := []annotation{{ghNotice, title, conclusion(c)}}
	if c.Threshold != nil && *c.Status != results.Pass {
		all[0].level = ghError
	}
	for _, x := range c.Changes {
		if x.Regression {
			all = append(all, annotation{ghError, title, fmt.Sprintf("%s is %s, was %s (%s)", changeName(c, x), formatValue(x.New.Median, x.Unit), formatValue(x.Base.Median, x.Unit), ratioText(x.Ratio))})
		}
	}
	return annotate(w, all)
}
