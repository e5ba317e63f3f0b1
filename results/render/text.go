package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/results"
)

var (
	_ = register(Format{Name: "text", Render: renderText, Compare: compareText})
	_ = register(Format{Name: "brief", Render: renderBrief})
)

// The size of a check's summary: one terminal screen.
const (
	screenLines   = 35
	screenColumns = 80
)

// Row limits of the summary's second table: notes may shrink it to minResultRows, and passed
// thresholds fill it only up to maxPassedRows.
const minResultRows, maxPassedRows = 4, 7

// renderText writes the summary of a check with the verdict last, next to the prompt. A memory breakdown
// and the baseline come before it. With full detail, everything else follows it.
func renderText(w io.Writer, r Report) error {
	if r.Run.Kind() == results.Benchmarking {
		return benchPage(r, nil, true).Text(w)
	}
	if r.Run.Kind() != results.Check {
		p := reportPage(r, nil)
		if r.Detail != Full {
			p = p.WithoutDetails()
		}
		return p.Text(w)
	}
	lines := summaryLines(r, page.Colorizer(w))
	var before []page.Part
	if r.Detail == Normal {
		before = compositionParts(r.Run, nil)
	}
	if r.Detail != Brief {
		before = append(before, baselineParts(r)...)
	}
	if len(before) > 0 {
		if err := (page.Page{Parts: before}).Text(w); err != nil {
			return err
		}
		lines = append([]string{""}, lines...)
	}
	if _, err := io.WriteString(w, strings.Join(lines, "\n")+"\n"); err != nil || r.Detail != Full {
		return err
	}
	return page.Page{Parts: detailParts(r, nil)}.Text(w)
}

// renderBrief writes only the verdict, for a container's termination message.
func renderBrief(w io.Writer, r Report) error {
	r.Detail = Brief
	return renderText(w, r)
}

// summaryLines returns the summary of a check. By default it fits screenLines: texts are cut to
// a few lines each, and notes and the second table take what is left.
func summaryLines(r Report, paint func(status, word string) string) []string {
	limit := func(lines int) int {
		if r.Detail != Normal {
			return screenLines
		}
		return lines
	}
	word := verdictLabel(r.Verdict)
	verdict := wrap(word+"  ", describeVerdict(r), 2)
	verdict[0] = strings.Replace(verdict[0], word, paint(r.Verdict.Status.String(), word), 1)
	indent := strings.Repeat(" ", len(word)+2)
	verdict = slices.Concat(verdict, wrap(indent, withPeriod(describeHeadroom(r.Verdict.Headroom)), 2), wrap(indent, thresholdCounts(r), 2), wrap(indent, describeContention(r.Verdict), 2))
	for _, line := range explanation(r) {
		verdict = append(verdict, wrap(fmt.Sprintf("%-8s", line.Name), line.Value, limit(map[string]int{"Cause": 4, "Impact": 2, "Fix": 3, "Also": 3}[line.Name]))...)
	}
	if r.Detail == Brief {
		return verdict
	}

	var top, bottom []string
	for _, line := range headerLines(r) {
		top = append(top, wrap(fmt.Sprintf("%-10s", line.Name), line.Value, limit(2))...)
	}
	latency := latencyPart(r)
	if len(latency.Rows) > 0 {
		top = slices.Concat(top, []string{""}, tableLines(latency, paint))
	}
	if latency.Rest != "" {
		top = append(top, wrap("  ", latency.Rest, 2)...)
	}
	if servers := serversPart(r); len(servers.Rows) > 0 {
		top = slices.Concat(top, []string{""}, tableLines(servers, paint), wrap("  ", servers.Rest, 1))
	}
	bottom = slices.Concat([]string{""}, wrap("Not tested: ", notTested(r), 3))
	free := screenLines - len(top) - len(bottom) - 1 - len(verdict) - 2 // a blank line and the table header

	table := otherThresholdsPart(r)
	if r.Detail == Normal {
		for _, note := range slices.Concat(runNotes(r.Run), informativeLines(r, false)) {
			if lines := wrap("Note: ", withPeriod(note), 3); free-len(lines) >= minResultRows {
				bottom, free = append(bottom, lines...), free-len(lines)
			}
		}
		table = truncateTable(table, free)
	}
	if len(table.Rows) > 0 {
		top = slices.Concat(top, []string{""}, tableLines(table, paint))
	}
	if table.Rest != "" {
		top = append(top, "  "+table.Rest)
	}
	return slices.Concat(top, bottom, []string{""}, verdict)
}

// truncateTable cuts a table to at most limit lines, including one that counts the rows left out.
func truncateTable(p page.Part, limit int) page.Part {
	problems := len(p.RowStatus)
	if i := slices.Index(p.RowStatus, results.Pass.String()); i >= 0 {
		problems = i
	}
	if limit = min(limit, max(problems, maxPassedRows)+1); len(p.Rows) > limit {
		keep := max(0, limit-1)
		p.Rows, p.Rest = p.Rows[:keep], fmt.Sprintf("%d more: storebench report -v", len(p.Rows)-keep)
	}
	return p
}

// tableLines aligns a table whose rows begin with a status symbol. The first column takes the width that
// the others leave, and the last one is at least as wide as a usual threshold.
func tableLines(p page.Part, paint func(status, word string) string) (lines []string) {
	rows := append([][]string{p.Header()}, p.Rows...)
	widths := slices.Repeat([]int{5}, len(p.Columns))
	widths[0], widths[len(widths)-1] = screenColumns, 12
	for c := 1; c < len(widths); c++ {
		for _, row := range rows {
			widths[c] = max(widths[c], text.RuneWidthWithoutEscSequences(row[c]))
		}
		widths[0] -= widths[c] + 2
	}
	for i, row := range rows {
		line := text.Pad(text.Snip(html.EscapeTerminal(row[0]), widths[0], "…"), widths[0], ' ')
		if symbol, _, _ := strings.Cut(line, " "); i > 0 && symbol != "" {
			line = paint(p.StatusOf(i-1), symbol) + line[len(symbol):]
		}
		for c, cell := range row[1 : len(row)-1] {
			line += "  " + text.AlignRight.Apply(cell, widths[c+1])
		}
		last := row[len(row)-1]
		if strings.HasPrefix(p.Columns[len(row)-1], "#") {
			last = text.AlignRight.Apply(last, widths[len(row)-1])
		}
		lines = append(lines, strings.TrimRight(line+"  "+last, " "))
	}
	return lines
}

// wrap word-wraps body after prefix with a hanging indent, and truncates it to at most limit lines.
func wrap(prefix, body string, limit int) []string {
	width := screenColumns - len(prefix)
	var lines []string
	for word := range strings.FieldsSeq(html.EscapeTerminal(body)) {
		if last := len(lines) - 1; last >= 0 && text.RuneWidthWithoutEscSequences(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, text.Snip(word, width, "…"))
		}
	}
	if len(lines) > limit {
		lines = append(lines[:limit-1], text.Snip(lines[limit-1]+" "+lines[limit], width, "…"))
	}
	for i := range lines {
		lines[i], prefix = prefix+lines[i], strings.Repeat(" ", len(prefix))
	}
	return lines
}
