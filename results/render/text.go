package render

import (
	"io"

	"storebench/results/page"
)

var _ = register(Format{Name: "text", Render: renderText, Compare: compareText, Survey: surveyText})

// renderText writes the answer first, and of a long report once more where a terminal shows it: last.
func renderText(w io.Writer, r Report) error {
	p := pageOf(tell(r))
	if r.Detail != Full {
		p = p.Open()
	}
	if err := p.Text(w); err != nil || r.Detail == Brief || p.Lines[0].Name != verdictWord(r.Verdict) {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	return page.Page{Status: p.Status, Lines: page.Lines{{Name: "VERDICT", Value: headline(r) + ": " + sentence(r)}}}.Text(w)
}

func compareText(w io.Writer, c Comparison) error { return comparePage(c, false).Text(w) }
