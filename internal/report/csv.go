package report

import (
	"slices"
	"strconv"
	"time"

	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// The CSV of a report is its main table, with plain numbers and with the units in the header. A field is empty if it
// does not apply, or if its value was not measured.

// originColumns end every CSV, so that the rows of several files can be told apart.
var originColumns = []string{"volume", "labels", "date"}

// OriginFields returns the fields of originColumns. started is zero if nothing was measured.
func OriginFields(volume string, labels map[string]string, started time.Time) []string {
	date := ""
	if !started.IsZero() {
		date = FormatTimestamp(started)
	}
	return []string{volume, prose.JoinLabels(labels), date}
}

func OriginOf(rec *results.Recording) []string {
	return OriginFields(rec.VolumeName(), rec.Labels, rec.Started)
}

// NewRecords returns the header of a CSV.
func NewRecords(columns ...[]string) [][]string {
	return [][]string{append(slices.Concat(columns...), originColumns...)}
}

// CSVNumber formats x times factor. x may be nil.
func CSVNumber(x *float64, factor float64) string {
	if x == nil || !measure.IsFinite(*x) {
		return ""
	}
	return strconv.FormatFloat(*x*factor, 'f', 4, 64)
}

func CSVMillis(seconds *float64) string { return CSVNumber(seconds, 1e3) }

func CSVPercent(ratio *float64) string { return CSVNumber(ratio, 100) }

// The columns of a latency distribution.
var (
	CountColumns      = []string{"samples", "incomplete"}
	PercentileColumns = []string{"p50_ms", "p99_ms", "p999_ms", "max_ms"}
)

func CountFields(p measure.Percentiles) []string {
	return []string{strconv.FormatInt(p.Count, 10), strconv.FormatInt(p.Incomplete, 10)}
}

func PercentileFields(p measure.Percentiles) (fields []string) {
	for _, s := range StatisticsOf(p) {
		fields = append(fields, CSVMillis(s.Seconds))
	}
	return fields
}
