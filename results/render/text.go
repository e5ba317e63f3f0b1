package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/escape"
	"storebench/internal/page"
)

// screenColumns is the width of a check's summary.
const screenColumns = 80

// painter colors a word by a status.
type painter = func(status, word string) string

// writeText writes the report with the verdict last, next to the prompt.
func (r Check) writeText(w io.Writer, o Options) error {
	paint := page.Colorizer(w)
	lines := r.verdictLines(paint)
	if o.Detail != Brief {
		before := r.baselineParts()
		if o.Detail == Full {
			before = slices.Concat(r.detailParts(""), r.optionalParts(nil), before)
		} else {
			before = append(compositionParts(&r.Run.Recording, nil), before...)
		}
		if o.Histogram {
			before = append(before, r.histogramPart())
		}
		lines = append(r.summaryLines(paint, o.Detail), lines...)
		if len(before) > 0 {
			if err := (page.Page{Parts: before}).Text(w); err != nil {
				return err
			}
			lines = slices.Insert(lines, 0, "")
		}
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n")+"\n")
	return err
}

// summaryLines returns the header, the tables and the notes, and then an empty line.
func (r Check) summaryLines(paint painter, detail Detail) (lines []string) {
	for _, line := range r.header() {
		lines = append(lines, wrap(fmt.Sprintf("%-10s", line.Name), line.Value)...)
	}
	rules := r.rulesPart()
	rules.Columns[0] = strings.ToUpper(rules.Title)
	for _, table := range []page.Part{r.latencyPart(), r.serversPart(), r.thresholdsPart(), rules} {
		if len(table.Rows) > 0 {
			lines = slices.Concat(lines, []string{""}, tableLines(table, paint), wrap("  ", table.Rest))
		}
	}
	if r.onlyLatencies() {
		return append(lines, "")
	}
	lines = slices.Concat(lines, []string{""}, wrap("Not tested: ", r.notTested()))
	notes := r.mainNotes()
	if detail == Full {
		notes = r.allNotes()
	}
	for _, note := range notes {
		lines = append(lines, wrap("Note: ", withPeriod(note))...)
	}
	return append(lines, "")
}

// verdictLines returns the verdict with its explanation.
func (r Check) verdictLines(paint painter) []string {
	word := statusLabel(r.Verdict.Status)
	lines := wrap(word+"  ", r.describeVerdict())
	lines[0] = strings.Replace(lines[0], word, paint(r.Verdict.Status.String(), word), 1)
	if r.onlyLatencies() {
		return lines
	}
	headroom := withPeriod(describeHeadroom(r.Verdict.Headroom))
	sentences := []string{
		withPrefix("Expect ", r.describePromise()), headroom, r.thresholdCounts(), withPrefix("Undecided: ", r.describeUndecided()),
		r.describeBaseline(),
	}
	for _, sentence := range sentences {
		lines = append(lines, wrap(strings.Repeat(" ", len(word)+2), sentence)...)
	}
	for _, line := range r.explain().lines() {
		lines = append(lines, wrap(fmt.Sprintf("%-8s", line.Name), line.Value)...)
	}
	return lines
}

// tableLines aligns a table whose rows begin with a status symbol. The last column is at least as wide as a usual
// threshold. The first two share the width that the others leave, so a short title makes room for a long result.
func tableLines(p page.Part, paint painter) (lines []string) {
	const gap = 2
	widthOf := func(cell string) int { return text.RuneWidthWithoutEscSequences(escape.Terminal(cell)) }
	rows := append([][]string{p.Header()}, p.Rows...)
	widths := slices.Repeat([]int{5}, len(p.Columns))
	widths[len(widths)-1] = 12
	shared := screenColumns
	for c := 2; c < len(widths); c++ {
		for _, row := range rows {
			widths[c] = max(widths[c], widthOf(row[c]))
		}
		shared -= gap + widths[c]
	}
	for _, row := range rows {
		shared = max(shared, widthOf(row[0])+gap+widthOf(row[1]))
	}
	for i, row := range rows {
		line := text.Pad(escape.Terminal(row[0]), shared-widthOf(row[1]), ' ') + escape.Terminal(row[1])
		if symbol, _, _ := strings.Cut(line, " "); i > 0 && symbol != "" {
			line = paint(p.StatusOf(i-1), symbol) + line[len(symbol):]
		}
		for c := 2; c < len(row); c++ {
			cell := row[c]
			if !p.IsText(c) {
				cell = text.AlignRight.Apply(cell, widths[c])
			}
			line += strings.Repeat(" ", gap) + cell
		}
		lines = append(lines, strings.TrimRight(line, " "))
	}
	return lines
}

// wrap word-wraps body after prefix, with a hanging indent.
func wrap(prefix, body string) (lines []string) {
	width := screenColumns - len(prefix)
	for word := range strings.FieldsSeq(escape.Terminal(body)) {
		if last := len(lines) - 1; last >= 0 && text.RuneWidthWithoutEscSequences(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	for i := range lines {
		lines[i], prefix = prefix+lines[i], strings.Repeat(" ", len(prefix))
	}
	return lines
}
