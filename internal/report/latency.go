package report

import (
	"fmt"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// LatencyRow is a row of a table of latency distributions.
type LatencyRow struct {
	Name, Note  string
	Percentiles measure.Percentiles
	Latencies   *measure.Distribution
	Series      int // selects the color
}

// AddLatencyRow adds a row to the table of Builder.latencyPart.
func AddLatencyRow(p *page.Part, row LatencyRow, threshold string) {
	text := prose.FormatPercentiles(row.Percentiles)
	p.Rows = append(p.Rows, []string{row.Name, text.P50, text.P99, text.Max, threshold})
	p.RowNotes = append(p.RowNotes, row.Note)
	p.Histograms = append(p.Histograms, HistogramOf(row.Latencies, row.Series))
}

// HistogramOf counts the completed operations of d in the buckets of a histogram.
func HistogramOf(d *measure.Distribution, series int) page.Histogram {
	const maxBuckets = 10 * page.BucketsPerDecade // up to 10,000 s; a damaged file may have any latency
	h := page.Histogram{Series: series}
	aboveStart := d.Count()
	for bucket := 0; aboveStart > 0 && bucket < maxBuckets; bucket++ {
		aboveEnd := d.CountAbove(page.BucketEnd(bucket))
		h.Counts = append(h.Counts, aboveStart-aboveEnd)
		aboveStart = aboveEnd
	}
	return h
}

// Operations returns the metrics of the table of latencies. An operation has the same index, and so the same color,
// in every report.
func Operations() (operations []metrics.Metric) {
	for _, d := range metrics.Definitions() {
		if d.Metric.Is(metrics.Operation) {
			operations = append(operations, d.Metric)
		}
	}
	return operations
}

// HistogramsOnly returns the part that --histogram adds.
func HistogramsOnly(title string, rows []LatencyRow) page.Part {
	p := page.Part{Title: title, Columns: []string{title}, Visibility: page.OnRequest}
	for _, row := range rows {
		if row.Latencies.Count() > 0 {
			p.Rows = append(p.Rows, []string{row.Name})
			p.Histograms = append(p.Histograms, HistogramOf(row.Latencies, row.Series))
		}
	}
	return p
}

// LatencyThresholdCell formats a threshold, such as "p99 < 10". A time is in milliseconds without the unit,
// like the rest of the latency table.
func LatencyThresholdCell(t profiles.Threshold) string {
	if t.BaseUnit() == units.Seconds {
		return fmt.Sprintf("%s %s %s", t.Stat, t.Op, prose.FormatExact(t.Value*1e3))
	}
	return fmt.Sprintf("%s %s", t.Stat, prose.FormatThreshold(t))
}
