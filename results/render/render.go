// Package render writes reports from a saved run, with one file per format.
package render

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

// Report is an evaluated run with the options for rendering it.
type Report struct {
	results.Document
	Detail Detail // of the text formats
	// Histogram adds the latency distribution of each cell of a benchmark.
	Histogram bool
	// WarningsFail makes JUnit and GitHub annotations count a warning as a failure, like the exit code.
	WarningsFail bool
	// Baseline is the comparison of the run with its baseline, if it has one.
	Baseline *compare.Comparison
}

// NewReport evaluates run.
func NewReport(run *results.Run) Report { return Report{Document: evaluate.Document(run)} }

// Detail is the verbosity of a text report.
type Detail int

// Verbosity levels.
const (
	Normal Detail = iota
	Brief         // only the verdict
	Full          // every measurement, and the rationale of every threshold
)

// withDetails overrides Brief for the formats that can collapse their details instead.
func (r Report) withDetails() Report {
	if r.Detail == Brief {
		r.Detail = Normal
	}
	return r
}

// Comparison is a comparison with the level of detail for its text format.
type Comparison struct {
	*compare.Comparison
	Detail Detail
	// WarningsFail is as in Report.
	WarningsFail bool
}

// Format writes reports. Compare is nil for a format that cannot write comparisons.
type Format struct {
	Name    string
	Render  func(w io.Writer, r Report) error
	Compare func(w io.Writer, c Comparison) error
}

// formats holds every format by name; each format's file adds its own.
var formats = map[string]Format{}

// register adds a format. It returns a value so that a format's file can call
// it in a variable declaration.
func register(f Format) struct{} {
	formats[f.Name] = f
	return struct{}{}
}

// Names returns the sorted names of the formats for reports.
func Names() []string { return formatNames(func(f Format) bool { return f.Render != nil }) }

func formatNames(keep func(Format) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(formats)), func(name string) bool { return !keep(formats[name]) })
}

// ComparisonNames returns the sorted names of the formats for comparisons.
func ComparisonNames() []string { return formatNames(func(f Format) bool { return f.Compare != nil }) }

// Find returns the named format, or an error that lists the valid names.
func Find(name string) (Format, error) {
	f, ok := formats[name]
	if !ok {
		return Format{}, fmt.Errorf("unknown output format %q (available: %s)", name, strings.Join(Names(), ", "))
	}
	return f, nil
}
