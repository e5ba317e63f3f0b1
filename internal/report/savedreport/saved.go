// Package savedreport returns the report of any result file.
package savedreport

import (
	"storebench/internal/report"
	"storebench/internal/report/benchreport"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
)

// Of evaluates a check, a plan or a benchmark.
func Of(file results.File) report.Report {
	switch {
	case file.Plan != nil:
		return planreport.Of(file.Plan)
	case file.Bench != nil:
		return benchreport.Of(file.Bench)
	}
	return checkreport.Of(file.Check)
}
