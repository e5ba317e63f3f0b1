package page

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/internal/text/escape"
)

const (
	defaultWidth          = 80  // if the output is not a terminal
	maxTextWidth          = 120 // longer lines of prose are hard to read
	columnGap             = 2
	minColumnWidth        = 24 // of wrapped text in a table
	minCompactColumnWidth = 20 // the same for a table with KeepTogether set
)

// outputWidth returns the width for tables and for prose, from $COLUMNS or else the terminal.
func outputWidth(w io.Writer) (tableWidth, textWidth int) {
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n, n
	}
	if f, ok := w.(*os.File); ok {
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			return n, min(n, maxTextWidth)
		}
	}
	return defaultWidth, defaultWidth
}

// maxBriefLines is the height of a brief report.
const maxBriefLines = 6

// writeText writes the page for a terminal.
func (p Page) writeText(w io.Writer, o Options) error {
	out := printer{color: useColor(w)}
	out.tableWidth, out.textWidth = outputWidth(w)
	out.writePage(p.forText(o))
	text := out.String()
	if lines := strings.SplitAfter(text, "\n"); o.Detail == Brief && len(lines) > maxBriefLines+1 {
		text = strings.Join(lines[:maxBriefLines-1], "") + "… Run without -q for the rest.\n"
	}
	if !supportsUnicode() {
		text = asciiSymbols.Replace(text)
	}
	_, err := io.WriteString(w, escape.WorkflowCommands(text))
	return err
}

// forText returns what the text of p shows. The details come first, so that the summary is on the last screen.
func (p Page) forText(o Options) Page {
	if o.Detail == Brief {
		if p.Brief != nil {
			p.Answer = slices.Concat(p.Answer[:1], p.Brief)
		}
		return Page{Status: p.Status, Answer: p.Answer}
	}
	var details, summary []Part
	for _, part := range p.Parts {
		visibility := part.Visibility
		if part.Abridged != nil && o.Detail != Full {
			part = *part.Abridged
		}
		switch visibility {
		case Shown, FoldedOnPages:
			summary = append(summary, part)
		case Folded, Verbose:
			if o.Detail == Full {
				details = append(details, part)
			}
		case OnRequest:
			if o.Histogram {
				details = append(details, part)
			}
		}
	}
	p.Parts = append(details, summary...)
	if o.Detail == Full && p.MaxLines > 0 && !o.Histogram {
		return p.withDetailsThatFit(slices.DeleteFunc(slices.Clone(details), Part.Empty), summary)
	}
	if o.Detail == Normal {
		p.Answer = slices.Clip(p.Answer)
		name := "Details"
		if len(p.Answer) == 1 { // nothing else could be mistaken for its beginning
			name = ""
		}
		p.Answer.Add(name, p.More)
	}
	return p
}

// withDetailsThatFit returns p with as many of the details as MaxLines allows, and says where the others are.
func (p Page) withDetailsThatFit(details, summary []Part) Page {
	without := func(omitted int) Page {
		kept := len(details) - omitted
		shorter := p
		shorter.Parts = slices.Concat(details[:kept], []Part{{Text: describeOmitted(details[kept:])}}, summary)
		return shorter
	}
	if p.printedHeight() <= p.MaxLines {
		return p
	}
	return without(sort.Search(len(details), func(omitted int) bool { return without(omitted).printedHeight() <= p.MaxLines }))
}

// describeOmitted names the parts that a text has left out. It returns "" if there are none.
func describeOmitted(parts []Part) string {
	const maxNames = 4
	if len(parts) == 0 {
		return ""
	}
	var names []string
	for _, part := range parts[:min(len(parts), maxNames)] {
		names = append(names, strconv.Quote(part.Title))
	}
	if others := len(parts) - len(names); others > 0 {
		names = append(names, fmt.Sprint(others, " more"))
	}
	return "For " + JoinNames(names) + ", add -o markdown or -o report.html."
}

func (out *printer) writePage(p Page) {
	out.writeLines("", p.Scope)
	for _, part := range p.Parts {
		if part.Empty() {
			continue
		}
		out.startSection()
		word, _, _ := strings.Cut(strings.ReplaceAll(part.Title, ",", " "), " ")
		out.writeColored(part.Status, word, func(out *printer) {
			switch {
			case part.isCompact() && len(part.Rows) > 0:
			case part.Text != "" && part.Title == "":
				out.writeWrapped("", 2, part.Text)
			case part.Text != "":
				out.writeWrapped(part.Title+": ", 4, part.Text)
			case part.Title != "":
				out.writeWrapped("", 0, part.Title)
			}
		})
		out.writeLines("  ", part.Lines)
		for i, s := range part.Steps {
			out.writeWrapped(fmt.Sprintf("  %d. ", i+1), 5, s.Text)
			if s.Command != "" {
				fmt.Fprintf(out, "       %s\n", escape.Terminal(s.Command))
			}
		}
		if len(part.Rows) > 0 {
			out.writeTable(part.withDrawnCells(out.tableWidth))
		}
		if part.Footnote != "" {
			out.writeWrapped("", 0, part.Footnote)
		}
		for _, line := range part.Strip.lines() {
			fmt.Fprintln(out, line)
		}
		if part.Code != "" {
			fmt.Fprintf(out, "\n    %s\n", strings.Join(part.codeLines(), "\n    "))
		}
	}
	for i, paragraph := range p.Footer {
		if i == 0 {
			out.startSection()
		}
		out.writeWrapped("", 2, paragraph)
	}
	if len(p.Answer) > 0 {
		out.startSection()
		out.writeColored(p.Status, p.Answer[0].Name, func(out *printer) { out.writeSummary(p.Answer) })
	}
}

// startSection separates what follows from any earlier output by an empty line.
func (out *printer) startSection() {
	if out.Len() > 0 {
		out.WriteByte('\n')
	}
}

// printer accumulates the text of a page.
type printer struct {
	strings.Builder
	tableWidth, textWidth int
	color                 bool
}

// writeColored calls write and colors the first occurrence of word in its output.
func (p *printer) writeColored(status, word string, write func(*printer)) {
	out := printer{tableWidth: p.tableWidth, textWidth: p.textWidth, color: p.color}
	write(&out)
	text := out.String()
	if p.color {
		text = strings.Replace(text, word, colorize(status, word), 1)
	}
	p.WriteString(text)
}

// displayWidth returns the width of s on a terminal after escaping.
func displayWidth(s string) int { return text.RuneWidthWithoutEscSequences(escape.Terminal(s)) }

// Text returns the lines as they appear on a terminal of 80 columns.
func (l Lines) Text() []string {
	p := printer{tableWidth: defaultWidth, textWidth: defaultWidth}
	p.writeSummary(l)
	return strings.Split(strings.TrimSuffix(p.String(), "\n"), "\n")
}

// commandLine matches a value that is only a command. It is printed without backquotes, ready to copy.
var commandLine = regexp.MustCompile("^( *)`([^`]+)`$")

// inlineCommand matches a command in backquotes, which is never wrapped.
var inlineCommand = regexp.MustCompile("`[^`]{1,160}`")

// noBreakSpace is a private-use character that temporarily replaces the spaces in a command.
const noBreakSpace = "\ue000"

// writeWrapped writes body after prefix and indents the following lines. It does not break words or
// commands.
func (p *printer) writeWrapped(prefix string, indent int, body string) {
	keepTogether := func(command string) string { return strings.ReplaceAll(command, " ", noBreakSpace) }
	body = inlineCommand.ReplaceAllStringFunc(escape.Terminal(body), keepTogether)
	line := escape.Terminal(prefix)
	for i, word := range strings.Split(body, " ") {
		switch {
		case i > 0 && displayWidth(strings.ReplaceAll(line+" "+word, noBreakSpace, " ")) <= p.textWidth:
			line += " "
		case i > 0 && strings.TrimSpace(line) != "":
			fmt.Fprintln(p, strings.TrimRight(line, " "))
			line = strings.Repeat(" ", indent)
		}
		line += strings.ReplaceAll(word, noBreakSpace, " ")
	}
	fmt.Fprintln(p, strings.TrimRight(line, " "))
}

// Values are aligned in a column after names up to maxNameWidth. Names up to shortNameWidth all use the
// same column.
const shortNameWidth, maxNameWidth = 9, 18

// writeSummary writes an answer. Its values share the narrowest column that their names allow.
func (p *printer) writeSummary(lines Lines) {
	column := 0
	for _, l := range lines {
		column = max(column, displayWidth(l.Name)+columnGap)
	}
	for _, l := range lines {
		p.writeLine("", column, l)
	}
}

// writeLine writes the value of l in a column after its name.
func (p *printer) writeLine(indent string, column int, l Line) {
	name := indent + text.AlignLeft.Apply(escape.Terminal(l.Name), column)
	if m := commandLine.FindStringSubmatch(l.Value); m != nil {
		fmt.Fprintln(p, name+m[1]+escape.Terminal(m[2]))
		return
	}
	p.writeWrapped(name, len(indent)+column, l.Value)
}

// writeLines aligns the values in a column, or writes "name: value" if a name is too long.
func (p *printer) writeLines(indent string, lines Lines) {
	if lines.IsList() {
		for _, l := range lines {
			p.writeWrapped(indent+"- ", len(indent)+2, l.Value)
		}
		return
	}
	column := shortNameWidth + 1
	for _, l := range lines {
		if n := displayWidth(l.Name); n > shortNameWidth {
			column = max(column, n+columnGap)
		}
	}
	for _, l := range lines {
		if column > maxNameWidth+columnGap {
			p.writeWrapped(indent+strings.TrimPrefix(l.Name+": ", ": "), len(indent)+4, l.Value)
		} else {
			p.writeLine(indent, column, l)
		}
	}
}

// writeTable splits the table into groups of columns if it is too wide.
func (p *printer) writeTable(part Part) {
	for i, group := range part.columnGroups(p.tableWidth) {
		if i > 0 {
			p.WriteByte('\n')
		}
		t := newTable()
		t.Style().Options.SeparateHeader = !part.isCompact()
		t.SetColumnConfigs(part.columnConfigs(group, p.tableWidth))
		t.AppendHeader(selectCells(part.Header(), group))
		for r, row := range part.Rows {
			line := selectCells(row, group)
			for c, cell := range line {
				if word, _, _ := strings.Cut(cell.(string), ","); p.color && strings.EqualFold(word, part.StatusOf(r)) {
					line[c] = colorize(part.StatusOf(r), cell.(string))
				}
			}
			if part.Outcomes != nil && p.color {
				mark := part.Outcomes[r].Mark()
				line[0] = strings.Replace(line[0].(string), mark, colorize(part.Outcomes[r].Status(), mark), 1)
			}
			t.AppendRow(line)
		}
		for line := range strings.SplitSeq(t.Render(), "\n") {
			fmt.Fprintln(p, strings.TrimSuffix(strings.TrimRight(line, " "), strings.Repeat("─", columnGap)))
		}
	}
}

// columnWidths returns the width of each column without wrapping.
func (p Part) columnWidths() (widths []int) {
	for c, name := range p.Header() {
		widths = append(widths, displayWidth(name))
		for _, row := range p.Rows {
			widths[c] = max(widths[c], displayWidth(row[c]))
		}
	}
	return widths
}

// selectCells returns the escaped cells of the columns in group.
func selectCells(row []string, group []int) (selected table.Row) {
	for _, c := range group {
		selected = append(selected, escape.Terminal(row[c]))
	}
	return selected
}

// columnConfigs aligns the columns in group and narrows the text columns to fit width: from the right,
// or from the left if KeepTogether is set.
func (p Part) columnConfigs(group []int, width int) []table.ColumnConfig {
	widths := p.columnWidths()
	excess := -width - columnGap
	configs := make([]table.ColumnConfig, len(group))
	for n, c := range group {
		excess += widths[c] + columnGap
		configs[n].Number = n + 1
		if !p.IsText(c) {
			configs[n].Align, configs[n].AlignHeader = text.AlignRight, text.AlignRight
		}
	}
	order := slices.Backward(group)
	minWidth := minColumnWidth
	if p.KeepTogether {
		order = slices.All(group)
		minWidth = minCompactColumnWidth
	}
	for n, c := range order {
		if shrink := min(excess, widths[c]-minWidth); shrink > 0 && p.IsText(c) {
			configs[n].WidthMax = widths[c] - shrink
			configs[n].WidthMaxEnforcer = text.WrapSoft
			excess -= shrink
		}
	}
	return configs
}

// columnGroups splits the columns into groups that fit width. Each group starts with the first column.
func (p Part) columnGroups(width int) [][]int {
	if whole := p.groupColumns(minCompactColumnWidth, width); p.KeepTogether && len(whole) == 1 {
		return whole
	}
	return p.groupColumns(minColumnWidth, width)
}

// groupColumns implements columnGroups for text wrapped at wrapAt.
func (p Part) groupColumns(wrapAt, width int) (groups [][]int) {
	widths := p.columnWidths()
	used := width
	for c := range widths {
		if p.IsText(c) {
			widths[c] = min(widths[c], wrapAt)
		}
		if c == 0 {
			continue
		}
		if used+columnGap+widths[c] > width {
			groups = append(groups, []int{0})
			used = widths[0]
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], c)
		used += columnGap + widths[c]
	}
	return groups
}

// newTable returns a table without borders and with a rule below its header.
func newTable() table.Writer {
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.Options{SeparateHeader: true}
	t.Style().Box.PaddingLeft = ""
	t.Style().Box.PaddingRight = strings.Repeat(" ", columnGap)
	t.Style().Format.Header = text.FormatDefault
	return t
}

var barLevels = []rune(" ▁▂▃▄▅▆▇█")

// Max returns the largest count, at least 1.
func (r StripRow) Max() int64 { return max(1, slices.Max(r.Counts)) }

// Bar draws the row as a sparkline.
func (r StripRow) Bar() string {
	peak := r.Max()
	drawn := make([]rune, len(r.Counts))
	for i, n := range r.Counts {
		drawn[i] = barLevels[(n*int64(len(barLevels)-1)+peak-1)/peak]
	}
	return string(drawn)
}

// lines renders the strip as text, one labeled sparkline per row.
func (s Strip) lines() (lines []string) {
	width := 0
	for _, r := range s.Rows {
		width = max(width, displayWidth(r.Kind))
	}
	for _, r := range s.Rows {
		lines = append(lines, "  "+text.AlignLeft.Apply(escape.Terminal(r.Kind), width)+"  │"+r.Bar()+"│")
	}
	return lines
}
