package benchreport

import (
	"slices"

	"storebench/internal/report"
	"storebench/internal/results/benchmark"
)

// records returns a record per test case of a benchmark.
func (r benchBuilder) records() [][]string {
	records := report.NewRecords(
		[]string{"probe", "metric", "concurrency", "io_semaphore", "size_bytes", "cipher"},
		report.CountColumns,
		[]string{"ops_per_second"},
		report.PercentileColumns,
		[]string{"mean_ms", "semaphore_wait_ms", "cpu_percent", "failure"})
	failure := []string{FailureID(r.Bench)}
	for _, t := range r.tables {
		for _, row := range t.Rows {
			records = append(records, slices.Concat(caseFields(row), failure, report.OriginOf(&r.Recording)))
		}
	}
	return records
}

func caseFields(row benchmark.Row) []string {
	benchCase := []string{row.Probe, string(row.Metric)}
	for _, s := range report.ExportedSettings(row.Settings) {
		benchCase = append(benchCase, s.Value)
	}
	return slices.Concat(
		benchCase,
		report.CountFields(row.Latency),
		[]string{report.CSVNumber(row.Rate, 1)},
		report.PercentileFields(row.Latency),
		[]string{report.CSVMillis(row.Mean), report.CSVMillis(row.SemaphoreWait), report.CSVPercent(row.CPUUtilization)})
}
