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

// compareGitHub annotates each regression; without a threshold there are none, and it tells what was found.
func compareGitHub(w io.Writer, c Comparison) error {
	title := "storebench compare: " + outcomeHead(c)
	var all []annotation
	for _, x := range c.Changes {
		if x.Regression {
			all = append(all, annotation{ghError, title, fmt.Sprintf("%s: %s, %s before and %s now", comparedName(x), changeWords(x), sampleWords(x, x.Base), sampleWords(x, x.New))})
		}
	}
	if len(all) == 0 {
		level := ghNotice
		if c.Status() != results.Pass && c.Threshold != nil {
			level = ghError
		}
		all = []annotation{{level, title, outcomeSentence(c)}}
	}
	return annotate(w, all)
}
