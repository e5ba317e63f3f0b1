package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/results/page"
)

var _ = register(Format{Name: "text", Ext: ".txt", Summary: "for a person in a terminal", Render: renderText, Compare: compareText, Survey: surveyText})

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

// textWidth is where sentences of a comparison are folded, in columns; a table takes what it
// needs, which is about as much.
const textWidth = 100

func head(w io.Writer, name, value string) {
	paragraph(w, fmt.Sprintf("%-10s  ", name), value)
}

// paragraph folds a text behind a first word, the lines below indented to it.
func paragraph(w io.Writer, first, body string) {
	indent := text.RuneWidthWithoutEscSequences(first)
	lines := strings.Split(text.WrapSoft(clean(body), textWidth-indent), "\n")
	for i, line := range lines {
		if i == 0 {
			fmt.Fprintf(w, "%s%s\n", first, strings.TrimRight(line, " "))
			continue
		}
		fmt.Fprintf(w, "%s%s\n", strings.Repeat(" ", indent), strings.TrimSpace(line))
	}
}

func list(w io.Writer, title string, items []string) {
	if len(items) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s\n", title)
	for _, item := range items {
		paragraph(w, "  - ", item)
	}
}
