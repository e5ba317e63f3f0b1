// Package page lays out what a command has to say, as text, Markdown and HTML. It is the only
// place that folds, aligns and escapes: who fills a page writes plain sentences, with commands in
// backquotes.
package page

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"storebench/internal/page/html"
)

// Page is an answer in a few lines, and parts that tell more.
type Page struct {
	Command string // that says it, such as "doctor", or what it is about
	Status  string // of the answer, by the name that results.Status has; empty where there is none
	Lines   Lines  // the answer first
	Parts   []Part
	Script  html.Figure // what draws those of parts
}

// Open is the page without its details.
func (p Page) Open() Page {
	p.Parts = slices.DeleteFunc(slices.Clone(p.Parts), func(part Part) bool { return part.Folded })
	return p
}

// Line is a name and what it stands for. One without a name goes on with the line above.
type Line struct{ Name, Value string }

// Lines are several, in order. Where none has a name they are a list.
type Lines []Line

// Listed says whether the lines are a list.
func (l Lines) Listed() bool {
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

// Part is a finding, lines, a table or counts over time, with a title. One without content is
// left out.
type Part struct {
	Status string // of a finding
	Title  string
	Text   string // what a finding is
	Lines  Lines

	// Columns head the table. A # before a name says that the column holds numbers.
	Columns []string
	Rows    [][]string
	Rest    string // such as how many rows were left out
	Whole   bool   // a row is read as one: its words are folded more narrowly before the table is cut into pieces
	// Marks are the statuses that rows are about, and Headroom how far each is from its limit, as a
	// factor: 0 is as far beyond it as can be told, NaN is not known. Both are nil or have one for each row.
	Marks    []string
	Headroom []float64

	Strip  Strip
	Code   string      // to be copied as it is
	Figure html.Figure // which HTML alone has
	Folded bool        // it is a detail, which a page shows on demand
}

// Items is a list of the texts that are not empty.
func Items(title string, texts ...string) Part {
	p := Part{Title: title}
	p.Lines.Add("", texts...)
	return p
}

// Strip is how many there were of each kind, by time.
type Strip struct {
	Start time.Time     `json:"start,omitzero"`
	Step  time.Duration `json:"step_ns"`
	Rows  []StripRow    `json:"rows"`
}

// StripRow has one count a step.
type StripRow struct {
	Kind   string  `json:"kind"`
	Counts []int64 `json:"counts"`
}

// Empty says that there is nothing to show.
func (p Part) Empty() bool {
	return p.Status == "" && len(p.Lines)+len(p.Rows)+len(p.Strip.Rows)+len(p.Code) == 0
}

// Header is the names of the columns.
func (p Part) Header() (names []string) {
	for _, name := range p.Columns {
		names = append(names, strings.TrimPrefix(name, "#"))
	}
	return names
}

// Word says whether a column, counted from 0, holds text.
func (p Part) Word(column int) bool { return !strings.HasPrefix(p.Columns[column], "#") }

// Document is what a command found: its page is for people, its JSON for programs.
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
		if err := JSON(w, d, jsontext.WithIndent("  ")); err != nil {
			return err
		}
		_, err := io.WriteString(w, "\n")
		return err
	}
	return fmt.Errorf("format %s is not supported here", format)
}

// JSON writes as encoding/json does, while the text is made: what a large cluster answered is
// hundreds of megabytes.
func JSON(w io.Writer, v any, options ...json.Options) error {
	return json.MarshalWrite(w, v, append([]json.Options{jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false)}, options...)...)
}
