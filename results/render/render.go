// Package render writes reports, with a file for each format. A report needs only the
// saved run.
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

// Report is a run with what it says of the volume, and how a person wants to read it.
type Report struct {
	results.Document
	Detail Detail // of the text formats
	// Histogram adds the latency distribution of each cell of a benchmark.
	Histogram bool
	// WarningsFail says that the exit code counts a warning as a failure, and so does JUnit.
	WarningsFail bool
	// Baseline is the comparison of the run with its baseline, if it has one.
	Baseline *compare.Comparison
}

// NewReport judges a run.
func NewReport(run *results.Run) Report { return Report{Document: evaluate.Document(run)} }

// Detail is how much a text report shows.
type Detail int

// The levels of detail.
const (
	Usual Detail = iota
	Brief        // the verdict, and the limits that are not met
	Full         // every round, and what every limit means
)

// whole is a report for a format that closes its details: nobody who wants little to read on a terminal wants them lost
// in a file.
func (r Report) whole() Report {
	if r.Detail == Brief {
		r.Detail = Usual
	}
	return r
}

// Comparison is a comparison with the level of detail for its text format.
type Comparison struct {
	*compare.Comparison
	Detail Detail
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

// Names returns the names of the formats that tell a report, in order.
func Names() []string { return namesOf(func(f Format) bool { return f.Render != nil }) }

func namesOf(tells func(Format) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(formats)), func(name string) bool { return !tells(formats[name]) })
}

// ComparisonNames returns the names of the formats that tell a comparison.
func ComparisonNames() []string { return namesOf(func(f Format) bool { return f.Compare != nil }) }

// Find returns the format of that name, or an error that names all.
func Find(name string) (Format, error) {
	f, ok := formats[name]
	if !ok {
		return Format{}, fmt.Errorf("unknown output format %q (there are: %s)", name, strings.Join(Names(), ", "))
	}
	return f, nil
}
