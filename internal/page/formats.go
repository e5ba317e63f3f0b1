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

// Markdown writes the page for a pull request or a ticket.
func (p Page) Markdown(w io.Writer) error {
	var out strings.Builder
	fmt.Fprintf(&out, "## %s: %s\n", markdown(p.Lines[0].Name), markdown(p.Lines[0].Value))
	markdownLines(&out, p.Lines[1:])
	for _, part := range p.Parts {
		if !part.Empty() {
			part.markdown(&out)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func markdownLines(out *strings.Builder, lines []Line) {
	if len(lines) > 0 {
		out.WriteByte('\n')
	}
	for _, l := range lines {
		fmt.Fprintf(out, "- %s\n", strings.TrimPrefix("**"+markdown(l.Name)+"** "+markdown(l.Value), "**** "))
	}
}

func (p Part) markdown(out *strings.Builder) {
	switch {
	case p.Folded:
		fmt.Fprintf(out, "\n<details><summary>%s</summary>\n", markdown(p.Title))
		defer out.WriteString("\n</details>\n")
	case p.Title != "":
		fmt.Fprintf(out, "\n### %s\n", markdown(p.Title))
	}
	if p.Text != "" {
		fmt.Fprintf(out, "\n%s\n", markdown(p.Text))
	}
	markdownLines(out, p.Lines)
	if len(p.Rows) > 0 {
		out.WriteString("\n" + p.markdownTable())
	}
	if p.Rest != "" {
		fmt.Fprintf(out, "\n%s\n", markdown(p.Rest))
	}
	if rows := p.Strip.rows(); rows != nil {
		fmt.Fprintf(out, "\n```text\n%s\n```\n", strings.Join(rows, "\n"))
	}
	if p.Code != "" {
		fmt.Fprintf(out, "\n```text\n%s\n```\n", strings.Join(p.code(), "\n"))
	}
}

// code are the lines to be copied, of which none can end the block that they stand in.
func (p Part) code() (lines []string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(p.Code, "`", "'"), "\n") {
		lines = append(lines, html.Visible(line))
	}
	return lines
}

func (p Part) markdownTable() string {
	rules := make([]string, len(p.Columns))
	for c := range rules {
		rules[c] = "--:"
		if p.Word(c) {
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

// markdown is a text of which nothing is Markdown but its commands.
func markdown(text string) string {
	var out strings.Builder
	for {
		at := command.FindStringIndex(text)
		if at == nil {
			return out.String() + html.Markdown(text)
		}
		out.WriteString(html.Markdown(text[:at[0]]) + html.Visible(text[at[0]:at[1]]))
		text = text[at[1]:]
	}
}

// HTML writes the page for a browser, without any network.
func (p Page) HTML(w io.Writer) error {
	answer := p.Lines[0]
	p.Lines = p.Lines[1:]
	return html.Write(w, struct {
		Page
		Word, Sentence string
	}{p, answer.Name, answer.Value})
}

// paper is how many signs a row of a table has on paper.
const paper = 123

// Tables are the table in as many pieces as fit on paper.
func (p Part) Tables() (tables []Part) {
	if len(p.Rows) == 0 {
		return nil
	}
	room := paper
	if p.Whole { // a browser folds its cells
		room = math.MaxInt32
	}
	for _, piece := range p.pieces(room) {
		t := Part{Title: p.Title, Marks: p.Marks}
		if tables == nil {
			t.Headroom = p.Headroom
		}
		for _, c := range piece {
			t.Columns = append(t.Columns, p.Columns[c])
		}
		for _, row := range p.Rows {
			cells := make([]string, len(piece))
			for i, c := range piece {
				cells[i] = row[c]
			}
			t.Rows = append(t.Rows, cells)
		}
		tables = append(tables, t)
	}
	return tables
}

// Mark is the status that a row is about.
func (p Part) Mark(row int) string {
	if p.Marks == nil {
		return ""
	}
	return p.Marks[row]
}

// Reach is a headroom on an axis by powers of ten, in per cent of its width: it goes from the limit to the
// right, or to the left where the limit is not met.
type Reach struct{ Left, Width int }

// Reach draws the headroom of a row on an axis from 0.1 to 1,000 times; the limit is at a quarter of it.
func (p Part) Reach(row int) *Reach {
	const decades, below, limit = 4, 1, 25
	x := p.Headroom[row]
	if math.IsNaN(x) {
		return nil
	}
	at := int(math.Round(100 * min(1, max(0, (math.Log10(x)+below)/decades))))
	return &Reach{Left: min(at, limit), Width: max(1, max(at, limit)-min(at, limit))}
}

// Bar is how many there were within a step: 8 wide, and at most barHeight high.
type Bar struct {
	X, Y, Height int
	Title        string
}

const (
	barWidth  = 10
	barHeight = 24
)

// Width is that of all bars of a row.
func (s Strip) Width() int { return len(s.Rows[0].Counts) * barWidth }

// Bars draws a row.
func (s Strip) Bars(row StripRow) (bars []Bar) {
	for i, n := range row.Counts {
		if n > 0 {
			height := max(2, int(n*barHeight/row.Most()))
			at := s.Start.Add(time.Duration(i) * s.Step)
			bars = append(bars, Bar{i * barWidth, barHeight - height, height, measure.Plural(n, "line") + " from " + Clock(at)})
		}
	}
	return bars
}
