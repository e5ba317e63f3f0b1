package page

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"storebench/internal/text/escape"
)

// markdownWidth is the characters of a table with pictures.
const markdownWidth = 100

// writeMarkdown writes the page as GitHub-flavored Markdown.
func (p Page) writeMarkdown(w io.Writer, o Options) error {
	var out strings.Builder
	fmt.Fprintf(&out, "## %s: %s\n", escapeMarkdown(p.Answer[0].Name), escapeMarkdown(p.Answer[0].Value))
	writeMarkdownLines(&out, slices.Concat(p.Answer[1:], p.Scope))
	for _, part := range p.Parts {
		isLeftOut := part.Visibility == OnRequest && !o.Histogram || part.Visibility == Folded && p.Ticket && o.Detail != Full
		if !part.Empty() && !isLeftOut {
			part.withDrawnCells(markdownWidth).writeMarkdown(&out)
		}
	}
	for _, paragraph := range p.Footer {
		fmt.Fprintf(&out, "\n%s\n", escapeMarkdown(paragraph))
	}
	if p.Command != "" {
		writeCodeBlock(&out, Part{Code: p.Command}.codeLines())
	}
	if p.Stamp != "" {
		fmt.Fprintf(&out, "\n%s\n", escape.Markdown(p.Stamp))
	}
	_, err := io.WriteString(w, escape.WorkflowCommands(out.String()))
	return err
}

func writeMarkdownLines(out *strings.Builder, lines Lines) {
	if len(lines) > 0 {
		out.WriteByte('\n')
	}
	isList := lines.IsList()
	for _, l := range lines {
		switch {
		case l.Name != "":
			fmt.Fprintf(out, "- **%s** %s\n", escapeMarkdown(l.Name), escapeMarkdown(l.Value))
		case isList:
			fmt.Fprintf(out, "- %s\n", escapeMarkdown(l.Value))
		default: // it continues the previous line
			fmt.Fprintf(out, "  - %s\n", escapeMarkdown(l.Value))
		}
	}
}

func (p Part) writeMarkdown(out *strings.Builder) {
	switch {
	case p.Visibility == Folded:
		fmt.Fprintf(out, "\n<details><summary>%s</summary>\n", escape.Markdown(p.Title)) // HTML has no code spans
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
			fmt.Fprintf(out, "\n       %s\n", escape.Terminal(s.Command))
		}
	}
	if len(p.Rows) > 0 {
		out.WriteString("\n" + p.markdownTable())
	}
	if p.Footnote != "" {
		fmt.Fprintf(out, "\n%s\n", escapeMarkdown(p.Footnote))
	}
	if rows := p.Strip.lines(); rows != nil {
		writeCodeBlock(out, rows)
	}
	if p.Code != "" {
		writeCodeBlock(out, p.codeLines())
	}
}

// writeCodeBlock writes lines inside a fence that none of them can close.
func writeCodeBlock(out *strings.Builder, lines []string) {
	code := strings.Join(lines, "\n")
	fence := "```"
	for strings.Contains(code, fence) {
		fence += fence
	}
	fmt.Fprintf(out, "\n%stext\n%s\n%[1]s\n", fence, code)
}

// codeLines returns the escaped lines of Code.
func (p Part) codeLines() (lines []string) {
	for line := range strings.SplitSeq(p.Code, "\n") {
		lines = append(lines, escape.Terminal(line))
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
	for r, row := range append([][]string{p.Header(), rules}, p.Rows...) {
		for c, cell := range row {
			cell = escape.Markdown(cell)
			isRule := r == 1
			if p.Histograms != nil && c == len(row)-1 && !isRule && strings.TrimSpace(row[c]) != "" {
				cell = "`" + strings.ReplaceAll(row[c], " ", "\u00a0") + "`" // bars and labels need their columns
			}
			out.WriteString("| " + cell + " ")
		}
		out.WriteString("|\n")
	}
	return out.String()
}

// escapeMarkdown escapes text except for its commands in backquotes.
func escapeMarkdown(text string) string {
	return formatWithCommands(text, escape.Markdown, func(command string) string {
		return "`" + escape.Terminal(command) + "`"
	})
}
