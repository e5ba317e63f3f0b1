// Package page lays out a command's output as text, Markdown or HTML. It does all wrapping, alignment
// and escaping: callers supply plain text, with commands in backquotes.
package page

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Page is a report: its answer, what the answer is about, and parts with the evidence. HTML and Markdown have them
// in that order. Text ends with the answer instead, so that it is next to the prompt.
type Page struct {
	Command string // the command, such as "doctor", or its subject
	Status  string // the name of a results.Status, or empty
	Answer  Lines  // the first is the headline
	Scope   Lines  // such as the volume and the workload
	Lead    Figure // the chart that decides the answer; HTML only
	Parts   []Part
	Footer  []string // paragraphs below the parts
	Script  Figure   // draws the figures of the parts
}

// OnlyAnswer returns the page with nothing but its answer.
func (p Page) OnlyAnswer() Page { return Page{Command: p.Command, Status: p.Status, Answer: p.Answer} }

// WithoutDetails returns the page without the parts that are collapsed by default.
func (p Page) WithoutDetails() Page {
	p.Parts = slices.DeleteFunc(slices.Clone(p.Parts), func(part Part) bool { return part.Folded })
	return p
}

// Line is a labeled value. A line without a name continues the previous one.
type Line struct{ Name, Value string }

// Lines is a sequence of labeled values, or a bullet list if none has a name.
type Lines []Line

// IsList reports whether no line has a name.
func (l Lines) IsList() bool {
	return !slices.ContainsFunc(l, func(line Line) bool { return line.Name != "" })
}

// Add adds a line for each value that is not empty.
func (l *Lines) Add(name string, values ...string) {
	for _, value := range values {
		if value != "" {
			*l = append(*l, Line{name, value})
		}
	}
}

// Part is a titled section of a page: a finding, lines, a table or a strip. An empty part is omitted.
type Part struct {
	Status string // set for a finding
	Title  string
	Text   string // follows the title
	Lines  Lines
	Steps  []Step // a numbered list

	// Columns is the table header. A leading # marks a numeric, right-aligned column.
	Columns      []string
	Rows         [][]string
	Footnote     string // a note below the table
	KeepTogether bool   // wrap text more narrowly rather than split the table
	// RowStatus holds the status of each row, and Headroom its distance from the threshold as a factor (NaN if
	// unknown). Each is nil or has one element per row.
	RowStatus []string
	Headroom  []float64

	Strip  Strip
	Code   string // preformatted text
	Figure Figure // HTML only
	Folded bool   // a detail that is collapsed by default
}

// Step is an instruction with an optional command, which is printed on its own line, ready to copy.
type Step struct{ Text, Command string }

// BulletList returns a bullet list of the texts that are not empty.
func BulletList(title string, texts ...string) Part {
	p := Part{Title: title}
	p.Lines.Add("", texts...)
	return p
}

// Strip is a histogram of events over time, with one row per kind.
type Strip struct {
	Start time.Time     `json:"start,omitzero"`
	Step  time.Duration `json:"step_ns"`
	Rows  []StripRow    `json:"rows"`
}

// StripRow is the event count of one kind for each time step of a Strip.
type StripRow struct {
	Kind   string  `json:"kind"`
	Counts []int64 `json:"counts"`
}

// Empty reports whether the part has nothing to show.
func (p Part) Empty() bool {
	return p.Status == "" && len(p.Lines)+len(p.Steps)+len(p.Rows)+len(p.Strip.Rows)+len(p.Code) == 0
}

// Header returns the column names without the # prefix.
func (p Part) Header() (names []string) {
	for _, name := range p.Columns {
		names = append(names, strings.TrimPrefix(name, "#"))
	}
	return names
}

// IsText reports whether a column is not numeric.
func (p Part) IsText(column int) bool { return !strings.HasPrefix(p.Columns[column], "#") }

// Document is a command's result. It is rendered from its page, or marshaled as JSON.
type Document interface{ Page() Page }

// Write writes a document as text, json, html or markdown.
func Write(w io.Writer, format string, d Document) error {
	switch format {
	case "text":
		return d.Page().Text(w)
	case "markdown":
		return d.Page().Markdown(w)
	case "html":
		return d.Page().HTML(w)
	case "json":
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", "  ")
		return enc.Encode(d)
	}
	return fmt.Errorf("format %s is not supported by this command", format)
}
