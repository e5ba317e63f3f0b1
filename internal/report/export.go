package report

import (
	"strconv"
	"time"

	"storebench/internal/report/export"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// statistic is a percentile or the max of a latency, with its name in the JSON summary.
type statistic struct {
	Name    string
	Seconds *float64 // nil if there were too few samples
}

// StatisticsOf returns the statistics that every export has of a latency.
func StatisticsOf(p measure.Percentiles) []statistic {
	return []statistic{{"p50", p.P50}, {"p99", p.P99}, {"p999", p.P999}, {"max", p.Max}}
}

// ExportedSettings returns the settings of a benchmark's test case, under the names of their CSV columns. A setting that
// does not apply has an empty value.
func ExportedSettings(s results.Settings) []export.Setting {
	return []export.Setting{
		{Name: "concurrency", Value: formatSetting(s.Concurrency)},
		{Name: "io_semaphore", Value: formatSetting(s.Semaphore)},
		{Name: "size_bytes", Value: formatSetting(int(s.Size))},
		{Name: "cipher", Value: s.Cipher},
	}
}

// formatSetting formats a setting, which is 0 if it does not apply.
func formatSetting(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// FormatTimestamp formats a time for other programs, in UTC.
func FormatTimestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
