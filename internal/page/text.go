package page

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/internal/page/html"
)

const (
	usualWidth = 80  // columns where it is no terminal
	widestText = 120 // columns of a sentence, which is hard to read in longer lines
	gap        = 2   // columns between those of a table
	narrow     = 24  // columns that text in a table needs
	narrowest  = 20  // and those that it gets where the table is to stay whole
)

// room is how many columns there are for tables and for sentences: as COLUMNS says, else as many as the
// terminal has.
func room(w io.Writer) (tables, sentences int) {
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n, n
	}
	if f, ok := w.(*os.File); ok {
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			return n, min(n, widestText)
		}
	}
	return usualWidth, usualWidth
}

// Text writes the page for a terminal.
func (p Page) Text(w io.Writer) error {
	out := printer{colour: coloured(w)}
	out.width, out.text = room(w)
	out.page(p)
	_, err := io.WriteString(w, out.String())
	return err
}

func (out *printer) page(p Page) {
	if lines := p.Lines; len(lines) > 0 {
		out.marked(p.Status, lines[0].Name, func(out *printer) { out.answer(lines) })
	}
	for _, part := range p.Parts {
		if part.Empty() {
			continue
		}
		out.WriteByte('\n')
		word, _, _ := strings.Cut(strings.ReplaceAll(part.Title, ",", " "), " ")
		out.marked(part.Status, word, func(out *printer) {
			switch {
			case part.Text != "":
				out.fold(part.Title+": ", 4, part.Text)
			case part.Title != "":
				out.fold("", 0, part.Title)
			}
		})
		out.lines("  ", part.Lines)
		if len(part.Rows) > 0 {
			out.table(part)
		}
		if part.Rest != "" {
			out.fold("", 0, part.Rest)
		}
		for _, line := range part.Strip.rows() {
			fmt.Fprintln(out, line)
		}
		if part.Code != "" {
			fmt.Fprintf(out, "\n    %s\n", strings.Join(part.code(), "\n    "))
		}
	}
}

// printer is a page of text as far as it is written.
type printer struct {
	strings.Builder
	width, text int // columns of a table, and of a sentence
	colour      bool
}

// marked writes something in which a word has the colour of a status.
func (p *printer) marked(status, word string, write func(*printer)) {
	out := printer{width: p.width, text: p.text, colour: p.colour}
	write(&out)
	text := out.String()
	if p.colour {
		text = strings.Replace(text, word, paint(status, word), 1)
	}
	p.WriteString(text)
}

// columns is how wide a text is on a terminal, once it is visible.
func columns(of string) int { return text.RuneWidthWithoutEscSequences(html.Visible(of)) }

// Text is what these lines are on a terminal of 80 columns.
func (l Lines) Text() []string {
	p := printer{width: usualWidth, text: usualWidth}
	p.answer(l)
	return strings.Split(strings.TrimSuffix(p.String(), "\n"), "\n")
}

// alone finds a command that has a line for itself, which stands there as it is copied.
var alone = regexp.MustCompile("^( *)`([^`]+)`$")

// command finds what a person copies, which is never folded.
var command = regexp.MustCompile("`[^`]{1,160}`")

// unfolded stands for a space at which no line ends.
const unfolded = "\ue000"

// fold writes a text behind its first words, the lines below indented. What is longer than a line stays whole.
func (p *printer) fold(first string, indent int, body string) {
	body = command.ReplaceAllStringFunc(html.Visible(body), func(c string) string { return strings.ReplaceAll(c, " ", unfolded) })
	line := html.Visible(first)
	for i, word := range strings.Split(body, " ") {
		switch {
		case i > 0 && columns(strings.ReplaceAll(line+" "+word, unfolded, " ")) <= p.text:
			line += " "
		case i > 0 && strings.TrimSpace(line) != "":
			fmt.Fprintln(p, strings.TrimRight(line, " "))
			line = strings.Repeat(" ", indent)
		}
		line += strings.ReplaceAll(word, unfolded, " ")
	}
	fmt.Fprintln(p, strings.TrimRight(line, " "))
}

// Texts stand beside names of up to widestName columns, and begin at the same one beside short ones.
const shortName, widestName = 9, 18

// answer writes lines of which the first one has a word that may be longer than the names of the others.
func (p *printer) answer(lines Lines) {
	first := min(1, len(lines))
	p.lines("", lines[:first])
	p.lines("", lines[first:])
}

// lines writes texts beside their names, or behind them where one is long.
func (p *printer) lines(indent string, lines Lines) {
	if lines.Listed() {
		for _, l := range lines {
			p.fold(indent+"- ", len(indent)+2, l.Value)
		}
		return
	}
	column := shortName + 1
	for _, l := range lines {
		if n := columns(l.Name); n > shortName {
			column = max(column, n+gap)
		}
	}
	for _, l := range lines {
		if m := alone.FindStringSubmatch(l.Value); m != nil && column <= widestName+gap {
			fmt.Fprintln(p, indent+text.AlignLeft.Apply(html.Visible(l.Name), column)+m[1]+html.Visible(m[2]))
			continue
		}
		if column > widestName+gap {
			p.fold(indent+strings.TrimPrefix(l.Name+": ", ": "), len(indent)+4, l.Value)
		} else {
			p.fold(indent+text.AlignLeft.Apply(html.Visible(l.Name), column), len(indent)+column, l.Value)
		}
	}
}

// table writes a table in as many pieces as the width asks for.
func (p *printer) table(of Part) {
	for i, piece := range of.pieces(p.width) {
		if i > 0 {
			p.WriteByte('\n')
		}
		t := newTable()
		t.SetColumnConfigs(of.fitted(piece, p.width))
		t.AppendHeader(cells(of.Header(), piece))
		for r, row := range of.Rows {
			line := cells(row, piece)
			for c, cell := range line {
				if word, _, _ := strings.Cut(cell.(string), ","); p.colour && strings.EqualFold(word, of.Mark(r)) {
					line[c] = paint(of.Mark(r), cell.(string))
				}
			}
			t.AppendRow(line)
		}
		for line := range strings.SplitSeq(t.Render(), "\n") {
			fmt.Fprintln(p, strings.TrimSuffix(strings.TrimRight(line, " "), strings.Repeat("─", gap)))
		}
	}
}

// widths are how wide the columns are where nothing is folded.
func (p Part) widths() (widths []int) {
	for c, name := range p.Header() {
		widths = append(widths, columns(name))
		for _, row := range p.Rows {
			widths[c] = max(widths[c], columns(row[c]))
		}
	}
	return widths
}

// cells are those of some columns.
func cells(row []string, piece []int) (some table.Row) {
	for _, c := range piece {
		some = append(some, html.Visible(row[c]))
	}
	return some
}

// fitted aligns some columns, and makes those of words as narrow as the room asks for, the last one first;
// of a table that stays whole the first one, which names the rows.
func (p Part) fitted(piece []int, room int) []table.ColumnConfig {
	widths, over := p.widths(), -room-gap
	configs := make([]table.ColumnConfig, len(piece))
	for n, c := range piece {
		over += widths[c] + gap
		if configs[n].Number = n + 1; !p.Word(c) {
			configs[n].Align, configs[n].AlignHeader = text.AlignRight, text.AlignRight
		}
	}
	order, least := slices.Backward(piece), narrow
	if p.Whole {
		order, least = slices.All(piece), narrowest
	}
	for n, c := range order {
		if less := min(over, widths[c]-least); less > 0 && p.Word(c) {
			configs[n].WidthMax, configs[n].WidthMaxEnforcer, over = widths[c]-less, text.WrapSoft, over-less
		}
	}
	return configs
}

// pieces are the columns that fit beside each other, each time behind the first one.
func (p Part) pieces(room int) [][]int {
	if whole := p.piecesAt(narrowest, room); p.Whole && len(whole) == 1 {
		return whole
	}
	return p.piecesAt(narrow, room)
}

// piecesAt are the pieces where words are folded at a width.
func (p Part) piecesAt(folded, room int) (all [][]int) {
	widths, taken := p.widths(), room
	for c := range widths {
		if p.Word(c) {
			widths[c] = min(widths[c], folded)
		}
		if c == 0 {
			continue
		}
		if taken+gap+widths[c] > room {
			all, taken = append(all, []int{0}), widths[0]
		}
		all[len(all)-1] = append(all[len(all)-1], c)
		taken += gap + widths[c]
	}
	return all
}

// newTable is a table as text has it: no frame, and a line below its head.
func newTable() table.Writer {
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.Options{SeparateHeader: true}
	t.Style().Box.PaddingLeft, t.Style().Box.PaddingRight = "", strings.Repeat(" ", gap)
	t.Style().Format.Header = text.FormatDefault
	return t
}

// bars are how full a step of a strip is, from nothing to the fullest of its row.
var bars = []rune(" ▁▂▃▄▅▆▇█")

// Most is the largest count of a row.
func (r StripRow) Most() int64 { return max(1, slices.Max(r.Counts)) }

// Bar draws a row of a strip.
func (r StripRow) Bar() string {
	most, drawn := r.Most(), make([]rune, len(r.Counts))
	for i, n := range r.Counts {
		drawn[i] = bars[(n*int64(len(bars)-1)+most-1)/most]
	}
	return string(drawn)
}

// rows are the lines of a strip.
func (s Strip) rows() (lines []string) {
	wide := 0
	for _, r := range s.Rows {
		wide = max(wide, columns(r.Kind))
	}
	for _, r := range s.Rows {
		lines = append(lines, "  "+text.AlignLeft.Apply(html.Visible(r.Kind), wide)+"  │"+r.Bar()+"│")
	}
	return lines
}
