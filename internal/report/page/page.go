// Package page holds a report as plain data, and lays it out as text, Markdown, HTML, JUnit or GitHub annotations. It
// does all wrapping, alignment and escaping, and knows nothing of runs. Callers supply plain text, with commands in
// backquotes.
package page

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Page is a report. HTML and Markdown begin with its answer. Text ends with it, so that it is next to the prompt.
type Page struct {
	Title string // the kind of report, such as "Volume check"
	Stamp string // the date, the run and what ran; not in text
	Scope Lines  // what was tested, such as the volume and the workload
	// Command is the one that made the run or the report; not in text.
	Command string
	// Ticket marks a page that is meant to be forwarded. Its first printed sheet has all but the charts and the details, and its
	// Markdown has the details only with Full.
	Ticket bool

	Status string // the name of a results.Status, or empty
	// Answer begins with the headline, whose name is a verdict or a key figure. The other lines say what to do, and
	// what the answer depends on.
	Answer Lines
	// Brief is what follows the headline in a brief report. If it is nil, the rest of Answer does.
	Brief Lines
	// Decision follows the headline in HTML and Markdown, for a reader who does not run servers. The rest of Answer then
	// comes after the tables.
	Decision Lines
	// More says how to see the details. Only text that omits them has it.
	More string
	// MaxLines limits the text with Full, which then leaves out the last details. 0 is no limit.
	MaxLines int

	Figures []Figure // at most four; HTML only
	Parts   []Part
	Footer  []string // paragraphs below the parts

	// Checks decide the exit code, and are the content of JUnit and of annotations.
	Checks []Check
	// Properties identify the run in JUnit.
	Properties Lines
}

// Figure is a key figure of a report.
type Figure struct {
	Name, Value string
	Note        string   // such as its threshold
	Status      string   // as in Page
	Fill        *float64 // of its bar, where 1 is full; nil without a bar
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
	Steps  []Instruction // a numbered list

	// Columns is the table header. A leading # marks a numeric, right-aligned column.
	Columns      []string
	Rows         [][]string
	Footnote     string // a note below the table
	KeepTogether bool   // wrap text more narrowly rather than split the table
	// Each of these is nil or has one element per row.
	RowStatus  []string      // colors the row
	Outcomes   []CheckResult // marks the row; an empty one leaves it unmarked
	RowNotes   []string      // explains the name of the row; HTML only
	Bars       []float64     // adds a bar, where 1 is full; 0 leaves it out
	Remarks    []string      // follows the bar
	Histograms []Histogram   // adds a histogram, on an axis that the rows share

	Strip  Strip
	Code   string  // preformatted text
	Charts []Chart // HTML only

	Visibility Visibility
	// Abridged replaces the part in text without Full, unless it is nil.
	Abridged *Part
}

// Visibility is where a part appears.
type Visibility int

// The visibilities.
const (
	Shown Visibility = iota
	// Folded is a detail. HTML and Markdown collapse it, and text has it only with Full.
	Folded
	// FoldedOnPages is like Shown, but HTML collapses it, because a chart has the same values.
	FoldedOnPages
	// Verbose is like Shown, but text has it only with Full.
	Verbose
	// OnRequest is like Folded, but text, Markdown and a Ticket have it only with Options.Histogram.
	OnRequest
)

// Fold marks parts as details, and returns them.
func Fold(parts ...Part) []Part {
	for i := range parts {
		parts[i].Visibility = Folded
	}
	return parts
}

// Instruction is an instruction with an optional command, which is printed on its own line, ready to copy.
type Instruction struct{ Text, Command string }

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

// Empty reports whether the part has nothing to show, apart from charts.
func (p Part) Empty() bool {
	return p.Status == "" && p.Text == "" && len(p.Lines)+len(p.Steps)+len(p.Rows)+len(p.Strip.Rows)+len(p.Code) == 0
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

// Options select what a format contains.
type Options struct {
	// Detail applies to text, and to the Markdown of a Ticket. Any other page has the details, but collapses them.
	Detail Detail
	// Histogram adds the parts that appear OnRequest.
	Histogram bool
	// WarningsFail makes a warning fail the command; see Check.Effect.
	WarningsFail bool
}

// Detail is the verbosity of text.
type Detail int

// The verbosity levels.
const (
	Normal Detail = iota
	Brief         // only the answer, in at most maxBriefLines
	Full          // also the details
)

// Write writes the page in a format. The format brief has the whole answer, and nothing else.
func (p Page) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "text":
		return p.writeText(w, o)
	case "brief":
		return Page{Status: p.Status, Answer: p.Answer}.writeText(w, Options{})
	case "markdown":
		return p.leadingWithDecision().writeMarkdown(w, o)
	case "html":
		return p.leadingWithDecision().writeHTML(w, o)
	case "junit":
		return p.writeJUnit(w, o)
	case "github":
		return p.writeAnnotations(w, o)
	}
	return fmt.Errorf("format %s is not supported by this report", format)
}

// leadingWithDecision returns p with any Decision in the place of the lines that follow its headline.
func (p Page) leadingWithDecision() Page {
	if p.Decision == nil {
		return p
	}
	details := Part{Title: "The verdict on today's load", Lines: p.Answer[1:]}
	firstDetail := slices.IndexFunc(p.Parts, func(part Part) bool { return part.Visibility == Folded || len(part.Charts) > 0 })
	if firstDetail < 0 {
		firstDetail = len(p.Parts)
	}
	p.Answer = slices.Concat(p.Answer[:1], p.Decision)
	p.Parts = slices.Insert(slices.Clone(p.Parts), firstDetail, details)
	return p
}
