// Package render writes reports. It is the only package that turns findings into sentences.
package render

import (
	"encoding/json"
	"fmt"
	"io"

	"storebench/internal/page"
	"storebench/results"
)

// Report is the result of a command, ready to be written.
type Report interface {
	// Write writes the report in one of the formats of its type.
	Write(w io.Writer, format string, o Options) error
}

// The formats of each type of report. "json" writes the result file, if the report has one. "summary" writes
// a few kB of JSON for tools such as jq.
var (
	CheckFormats      = []string{"brief", "github", "html", "json", "junit", "log", "markdown", "summary", "text"}
	PlanFormats       = []string{"github", "html", "json", "junit", "markdown", "summary", "text"}
	BenchFormats      = []string{"csv", "html", "json", "markdown", "summary", "text"}
	ComparisonFormats = []string{"github", "html", "json", "junit", "markdown", "summary", "text"}
	TrendFormats      = []string{"html", "json", "markdown", "summary", "text"}
)

// Options select what a report contains.
type Options struct {
	// Detail applies only to the text format. HTML and Markdown always have the details, but collapse them.
	Detail Detail
	// Histogram adds the latency distribution of each cell of a benchmark, or of each operation of a check.
	Histogram bool
	// WarningsFail makes JUnit and GitHub annotations count a warning as a failure, like the exit code.
	WarningsFail bool
}

// Detail is the verbosity of a text report.
type Detail int

// Verbosity levels.
const (
	Normal Detail = iota
	Brief         // only the answer
	Full          // also the reasons, and every measurement
)

// writePage writes the page that layout returns as HTML, Markdown or text. layout adds its charts to figures,
// which is nil for Markdown and text.
func writePage(w io.Writer, format string, o Options, layout func(figures *chartSet) page.Page) error {
	switch format {
	case "html":
		figures := &chartSet{}
		p := layout(figures)
		p.Script = figures.script()
		return p.HTML(w)
	case "markdown":
		return layout(nil).Markdown(w)
	case "text":
		switch o.Detail {
		case Brief:
			return layout(nil).OnlyAnswer().Text(w)
		case Full:
			return layout(nil).Text(w)
		}
		return layout(nil).WithoutDetails().Text(w)
	}
	return fmt.Errorf("format %s is not supported by this report", format)
}

// writeFile writes a result file, which storebench report can read.
func writeFile(w io.Writer, f results.File) error {
	data, err := f.Encode()
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

func writeJSON(w io.Writer, data any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	return enc.Encode(data)
}

// folded marks parts as details, which are collapsed in HTML and Markdown, and printed as text only with
// Full.
func folded(parts ...page.Part) []page.Part {
	for i := range parts {
		parts[i].Folded = true
	}
	return parts
}

// unique returns the first occurrence of each element, in order, without zero values such as "". The result
// is never nil, so JSON encodes it as a list.
func unique[T comparable](elements []T) []T {
	var zero T
	seen := map[T]bool{zero: true}
	distinct := make([]T, 0, len(elements))
	for _, element := range elements {
		if !seen[element] {
			seen[element] = true
			distinct = append(distinct, element)
		}
	}
	return distinct
}
