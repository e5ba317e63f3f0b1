package page

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"storebench/internal/page/html"
	"storebench/results/measure"
)

// Markdown writes the page as GitHub-flavored Markdown.
func (p Page) Markdown(w io.Writer) error {
	var out strings.Builder
	fmt.Fprintf(&out, "## %s: %s\n", escapeMarkdown(p.Lines[0].Name), escapeMarkdown(p.Lines[0].Value))
	writeMarkdownLines(&out, p.Lines[1:])
	for _, part := range p.Parts {
		if !part.Empty() {
			part.writeMarkdown(&out)
		}
	}
	for _, paragraph := range p.Footer {
		fmt.Fprintf(&out, "\n%s\n", escapeMarkdown(paragraph))
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func writeMarkdownLines(out *strings.Builder, lines []Line) {
	if len(lines) > 0 {
		out.WriteByte('\n')
	}
	for _, l := range lines {
		fmt.Fprintf(out, "- %s\n", strings.TrimPrefix("**"+escapeMarkdown(l.Name)+"** "+escapeMarkdown(l.Value), "**** "))
	}
}

func (p Part) writeMarkdown(out *strings.Builder) {
	switch {
	case p.Folded:
		fmt.Fprintf(out, "\n<details><summary>%s</summary>\n", escapeMarkdown(p.Title))
		defer out.WriteString("\n</details>\n")
	case p.Title != "":
		fmt.Fprintf(out, "\n### %s\n", escapeMarkdown(p.Title))
	}
	if p.Text != "" {
		fmt.Fprintf(out, "\n%s\n", escapeMarkdown(p.Text))
	}
	writeMarkdownLines(out, p.Lines)
	for i, s := range p.Steps {
		fmt.Fprintf(out, "\n%d. %s\n", i+1, escapeMarkdown(s.Text))
		if s.Command != "" {
			fmt.Fprintf(out, "\n       %s\n", html.Visible(s.Command))
		}
	}
	if len(p.Rows) > 0 {
		out.WriteString("\n" + p.markdownTable())
	}
	if p.Rest != "" {
		fmt.Fprintf(out, "\n%s\n", escapeMarkdown(p.Rest))
	}
	if rows := p.Strip.lines(); rows != nil {
		fmt.Fprintf(out, "\n```text\n%s\n```\n", strings.Join(rows, "\n"))
	}
	if p.Code != "" {
		fmt.Fprintf(out, "\n```text\n%s\n```\n", strings.Join(p.codeLines(), "\n"))
	}
}

// codeLines returns the lines of Code, escaped so that none can close a Markdown code block.
func (p Part) codeLines() (lines []string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(p.Code, "`", "'"), "\n") {
		lines = append(lines, html.Visible(line))
	}
	return lines
}

func (p Part) markdownTable() string {
	rules := make([]string, len(p.Columns))
	for c := range rules {
		rules[c] = "--:"
		if p.IsText(c) {
			rules[c] = "---"
		}
	}
	var out strings.Builder
	for _, row := range append([][]string{p.Header(), rules}, p.Rows...) {
		for _, cell := range row {
			out.WriteString("| " + html.Markdown(cell) + " ")
		}
		out.WriteString("|\n")
	}
	return out.String()
}

// escapeMarkdown escapes text except for its commands in backquotes.
func escapeMarkdown(text string) string {
	var out strings.Builder
	for {
		at := inlineCommand.FindStringIndex(text)
		if at == nil {
			return out.String() + html.Markdown(text)
		}
		out.WriteString(html.Markdown(text[:at[0]]) + html.Visible(text[at[0]:at[1]]))
		text = text[at[1]:]
	}
}

// HTML writes the page as one self-contained HTML file.
func (p Page) HTML(w io.Writer) error {
	headline := p.Lines[0]
	p.Lines = p.Lines[1:]
	return html.Write(w, struct {
		Page
		Word, Sentence string
	}{p, headline.Name, headline.Value})
}

// printWidth is the width of a printed table row in characters.
const printWidth = 123

// Tables splits the table into groups of columns that fit on a printed page.
func (p Part) Tables() (tables []Part) {
	if len(p.Rows) == 0 {
		return nil
	}
	width := printWidth
	if p.KeepTogether { // the browser wraps the cells
		width = math.MaxInt32
	}
	for _, group := range p.columnGroups(width) {
		t := Part{Title: p.Title, RowStatus: p.RowStatus}
		if tables == nil {
			t.Headroom = p.Headroom
		}
		for _, c := range group {
			t.Columns = append(t.Columns, p.Columns[c])
		}
		for _, row := range p.Rows {
			cells := make([]string, len(group))
			for i, c := range group {
				cells[i] = row[c]
			}
			t.Rows = append(t.Rows, cells)
		}
		tables = append(tables, t)
	}
	return tables
}

// Mark returns the status of a row, if any.
func (p Part) Mark(row int) string {
	if p.RowStatus == nil {
		return ""
	}
	return p.RowStatus[row]
}

// HeadroomBar is the position of a bar in percent of its axis. It extends from the threshold to the
// right for a pass, and to the left for a failure.
type HeadroomBar struct{ Left, Width int }

// HeadroomBar places the headroom of a row on a logarithmic axis from 0.1× to 1,000×. It returns nil if
// the headroom is unknown.
func (p Part) HeadroomBar(row int) *HeadroomBar {
	const decades, below, threshold = 4, 1, 25
	x := p.Headroom[row]
	if math.IsNaN(x) {
		return nil
	}
	at := int(math.Round(100 * min(1, max(0, (math.Log10(x)+below)/decades))))
	return &HeadroomBar{Left: min(at, threshold), Width: max(1, max(at, threshold)-min(at, threshold))}
}

// Bar is one bucket of a strip in SVG coordinates.
type Bar struct {
	X, Y, Height int
	Title        string
}

const (
	barWidth  = 10
	barHeight = 24
)

// Width returns the width of a row in SVG coordinates.
func (s Strip) Width() int { return len(s.Rows[0].Counts) * barWidth }

// Bars returns the bars of the buckets of row that are not empty.
func (s Strip) Bars(row StripRow) (bars []Bar) {
	for i, n := range row.Counts {
		if n > 0 {
			height := max(2, int(n*barHeight/row.Max()))
			at := s.Start.Add(time.Duration(i) * s.Step)
			bars = append(bars, Bar{i * barWidth, barHeight - height, height, measure.Plural(n, "line") + " from " + Clock(at)})
		}
	}
	return bars
}
