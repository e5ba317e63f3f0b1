// Package results reads and evaluates the result files of storebench. It measures nothing, so it works on any machine.
package results

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
)

// Run is a saved check, plan or benchmark. The methods of the zero value return an error.
type Run struct{ file *results.File }

// ErrNoVerdict is the error of Evaluate for a benchmark.
var ErrNoVerdict = errors.New("a benchmark has no verdict")

var errNotRead = errors.New("the run is empty: get one from results.Open or results.Read")

// Open reads the result file at a path, which may be compressed with zstd.
func Open(path string) (Run, error) {
	in, err := os.Open(path)
	if err != nil {
		return Run{}, err
	}
	defer in.Close()
	return Read(path, in)
}

// Read is like Open for a file that is already open. Its errors refer to the file by the given name.
func Read(name string, in io.Reader) (Run, error) {
	if in == nil {
		return Run{}, errors.New("read a result file: the reader is nil")
	}
	file, err := results.Read(name, in)
	if err != nil {
		return Run{}, err
	}
	return Run{&file}, nil
}

// Evaluate judges a check or a plan by the thresholds that were saved with it, as "storebench report" does.
func (r Run) Evaluate() (Verdict, error) {
	if r.file != nil && r.file.Bench != nil {
		return Verdict{}, ErrNoVerdict
	}
	// A Verdict is a part of the documented JSON, so this package cannot disagree with the command.
	var summary bytes.Buffer
	if err := r.WriteReport(&summary, "summary"); err != nil {
		return Verdict{}, err
	}
	var v Verdict
	err := json.Unmarshal(summary.Bytes(), &v)
	return v, err
}

// WriteReport writes the report of the run in one of the output formats of docs/reference.md, such as "html".
func (r Run) WriteReport(w io.Writer, format string) error {
	if r.file == nil {
		return errNotRead
	}
	if formats := report.FormatsOf(*r.file); !slices.Contains(formats, format) {
		return fmt.Errorf("this run has no format %q; expected one of %s", format, strings.Join(formats, ", "))
	}
	return savedreport.Of(*r.file).Write(w, format, page.Options{})
}
