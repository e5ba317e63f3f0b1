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

// annotation is a GitHub Actions workflow command. GitHub shows only ten per level and step, so the
// most severe are written first.
type annotation struct{ level, title, message string }

// Annotation levels.
const (
	ghError   = "error"
	ghWarning = "warning"
	ghNotice  = "notice"
)

// The escaping follows actions/toolkit, so that no text in a run can start a workflow command.
var (
	ghMessage  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A")
	ghProperty = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C")
)

func writeAnnotations(w io.Writer, annotations []annotation) error {
	for _, a := range annotations {
		if _, err := fmt.Fprintf(w, "::%s title=%s::%s\n", a.level, ghProperty.Replace(sanitize(a.title)), ghMessage.Replace(sanitize(a.message))); err != nil {
			return err
		}
	}
	return nil
}

// renderGitHub annotates each problem, and the verdict if there is none or the run is incomplete.
func renderGitHub(w io.Writer, r Report) error {
	subject := cmp.Or(joinLabels(r.Run.Labels), r.Run.Volume.Path)
	title := "storebench " + verdictLabel(r.Verdict)
	var annotations []annotation
	for _, f := range r.Verdict.Problems() {
		annotations = append(annotations, annotation{annotationLevel(r, f), title, subject + ": " + findingTitle(f) + ": " + findingSummary(f)})
	}
	if len(annotations) == 0 || r.Verdict.Status == results.Incomplete {
		level := ghNotice
		if r.Verdict.Status != results.Pass {
			level = ghError
		}
		annotations = slices.Insert(annotations, 0, annotation{level, title, subject + ": " + describeVerdict(r)})
	}
	return writeAnnotations(w, annotations)
}

// annotationLevel returns ghError for a finding that causes a nonzero exit code.
func annotationLevel(r Report, f results.Finding) string {
	if f.Status == results.Warn && !r.WarningsFail {
		return ghWarning
	}
	return ghError
}

// compareGitHub annotates the conclusion, as an error if the regression gate did not pass, and
// then each regression.
func compareGitHub(w io.Writer, c Comparison) error {
	const title = "storebench compare"
	annotations := []annotation{{ghNotice, title, conclusion(c)}}
	if c.Threshold != nil && *c.Status != results.Pass {
		annotations[0].level = ghError
	}
	for _, x := range c.ChangesWith(results.Fail) {
		annotations = append(annotations, annotation{ghError, title, fmt.Sprintf("%s is %s, was %s (%s)", changeName(c, x), formatValue(x.New.Median, x.Unit), formatValue(x.Base.Median, x.Unit), formatRatio(x.Ratio))})
	}
	return writeAnnotations(w, annotations)
}
