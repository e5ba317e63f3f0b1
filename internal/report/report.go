// Package report has the Report that a command writes, and the tables and exports that several commands share. The packages
// below it build the report of each command, as a value of plain data. Package page lays that out.
package report

import (
	"encoding/json"
	"io"

	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// Outcomes maps the outcome of a finding to the mark of its row.
var Outcomes = map[evaluate.Outcome]page.CheckResult{
	evaluate.Passed:       page.Passed,
	evaluate.Warned:       page.Warned,
	evaluate.Failed:       page.Failed,
	evaluate.Inconclusive: page.Inconclusive,
	evaluate.NotMeasured:  page.Inconclusive,
	evaluate.Undecided:    page.Undecided,
	evaluate.Skipped:      page.Skipped,
}

// Report is everything that a command can write.
type Report struct {
	page.Page
	// File is the result file of a check, a plan or a benchmark, and otherwise nil.
	File *results.File
	// Summary is a few kB of JSON for tools such as jq.
	Summary any
	// Records are the lines of the CSV format, starting with the header.
	Records [][]string
	// Metrics are the Prometheus samples of a check, a plan or a benchmark.
	Metrics export.Metrics
	// Benchmarks are the rounds of a benchmark, for benchstat.
	Benchmarks export.Benchmarks
	// Interrupted reports that the user ended the run.
	Interrupted bool
}

// The formats of each kind of report. "json" writes the result file, or the summary if there is none.
var (
	CheckFormats           = []string{"brief", "csv", "github", "html", "json", "junit", "log", "markdown", "prometheus", "summary", "text"}
	PlanFormats            = []string{"csv", "github", "html", "json", "junit", "markdown", "prometheus", "summary", "text"}
	BenchFormats           = []string{"benchstat", "csv", "html", "json", "markdown", "prometheus", "summary", "text"}
	ComparisonFormats      = []string{"csv", "github", "html", "json", "junit", "markdown", "summary", "text"}
	BenchComparisonFormats = []string{"csv", "html", "json", "markdown", "summary", "text"}
	TrendFormats           = []string{"csv", "html", "json", "markdown", "summary", "text"}
)

// FormatsOf returns the formats in which the report of a file can be written.
func FormatsOf(file results.File) []string {
	switch {
	case file.Plan != nil:
		return PlanFormats
	case file.Bench != nil:
		return BenchFormats
	}
	return CheckFormats
}

// FileOf returns the result file of a check.
func FileOf(check *results.Check) results.File {
	return results.File{Check: check, Verdict: new(evaluate.OfCheck(check).Verdict.Status), Rules: evaluate.Rules}
}

// OfPage returns the report of a command that builds its own page. The page's status decides the exit code.
func OfPage(p page.Page, summary any, status results.Status) Report {
	p.Checks = []page.Check{{Group: p.Title, Name: "verdict", Outcome: OutcomeOfStatus(status)}}
	return Report{Page: p, Summary: summary}
}

// Write writes the report in one of its formats.
func (r Report) Write(w io.Writer, format string, o page.Options) error {
	switch {
	case format == "json" && r.File != nil:
		data, err := r.File.Encode()
		if err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	case format == "json", format == "summary":
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", " ")
		return enc.Encode(r.Summary)
	case format == "csv":
		return export.WriteCSV(w, r.Records)
	case format == "prometheus":
		return export.WritePrometheus(w, r.Metrics)
	case format == "benchstat":
		return export.WriteBenchstat(w, r.Benchmarks)
	case format == "log":
		return r.writeLog(w, o)
	}
	return r.Page.Write(w, format, o)
}

// writeLog writes the text and then the encoded result file, which can be recovered from a container's log.
func (r Report) writeLog(w io.Writer, o page.Options) error {
	if err := r.Page.Write(w, "text", o); err != nil {
		return err
	}
	data, err := r.File.EncodeLog()
	if err != nil {
		return err
	}
	_, err = w.Write(append([]byte("\n"), data...))
	return err
}

// OutcomeOfStatus returns the outcome of a check that stands for a whole verdict.
func OutcomeOfStatus(s results.Status) page.CheckResult {
	switch s {
	case results.Pass:
		return page.Passed
	case results.Warn:
		return page.Warned
	case results.Fail:
		return page.Failed
	}
	return page.Inconclusive
}
