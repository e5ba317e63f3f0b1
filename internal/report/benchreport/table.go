package benchreport

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// axis is a setting that a benchmark can vary, such as the concurrency. A test case is one combination of
// settings.
type axis struct {
	name   string
	text   func(results.Settings) string // "" if the setting does not affect the probe
	number func(results.Settings) int    // nil for a setting that no chart has on its x axis
}

// numericAxis returns the axis of an integer setting, which is 0 if it does not affect the probe.
func numericAxis(name string, number func(results.Settings) int) axis {
	text := func(s results.Settings) string {
		if number(s) == 0 {
			return ""
		}
		return strconv.Itoa(number(s))
	}
	return axis{name: name, text: text, number: number}
}

// axes are all settings, in the order of their columns.
var axes = []axis{
	numericAxis("concurrency", func(s results.Settings) int { return s.Concurrency }),
	{name: "size", text: func(s results.Settings) string {
		if s.Size == 0 {
			return ""
		}
		return prose.FormatSize(s.Size)
	}},
	{name: "cipher", text: func(s results.Settings) string { return s.Cipher }},
	numericAxis("semaphore", func(s results.Settings) int { return s.Semaphore }),
}

// isNumeric reports whether the setting is a count that a chart can have on its x axis.
func (a axis) isNumeric() bool { return a.number != nil }

// varies reports whether the rows of t differ in a.
func (a axis) varies(t benchmark.Table) bool {
	return slices.ContainsFunc(t.Rows, func(r benchmark.Row) bool {
		return a.text(r.Settings) != a.text(t.Rows[0].Settings)
	})
}

// appliesTo reports whether the setting affects the probe of t.
func (a axis) appliesTo(t benchmark.Table) bool { return a.text(t.Rows[0].Settings) != "" }

// needsColumn reports whether the setting gets a column in t rather than a place in the title. The numeric
// settings, concurrency and semaphore, get a column even if they do not vary.
func (a axis) needsColumn(t benchmark.Table) bool { return a.isNumeric() || a.varies(t) }

// columnAxes returns the axes that are columns of t.
func columnAxes(t benchmark.Table) (columns []axis) {
	for _, a := range axes {
		if a.appliesTo(t) && a.needsColumn(t) {
			columns = append(columns, a)
		}
	}
	return columns
}

func axisHeaders(columns []axis) (headers []string) {
	for _, a := range columns {
		headers = append(headers, "#"+a.name)
	}
	return headers
}

func axisCells(columns []axis, row benchmark.Row) (cells []string) {
	for _, a := range columns {
		cells = append(cells, a.text(row.Settings))
	}
	return cells
}

// caseName names a row by the settings that vary in t, such as "concurrency 4, semaphore 16". It leaves out
// the axes named in except.
func caseName(t benchmark.Table, row benchmark.Row, except ...string) string {
	var values []string
	for _, a := range axes {
		if a.varies(t) && !slices.Contains(except, a.name) {
			values = append(values, a.name+" "+a.text(row.Settings))
		}
	}
	return strings.Join(values, ", ")
}

// benchTitle names the operation of a table.
func benchTitle(t benchmark.Table) string {
	if t.Metric == metrics.BlockWrite && runsWorkload(t.Rows[0].Settings) {
		return "block write under the workload"
	}
	return t.Metric.Title()
}

// benchHelp explains the operation of a table.
func benchHelp(t benchmark.Table) string {
	switch {
	case t.Metric == metrics.WriteFullStateStall:
		return "the slowest call during each sync"
	case t.Metric == metrics.BlockWrite && !runsWorkload(t.Rows[0].Settings):
		return "storing messages at full speed"
	}
	return t.Metric.Help()
}

// benchTable returns a table with one row per test case. The settings that have no column are in its title.
func benchTable(t benchmark.Table) page.Part {
	var titleDetails []string
	for _, a := range axes {
		if a.appliesTo(t) && !a.needsColumn(t) {
			titleDetails = append(titleDetails, a.name+" "+a.text(t.Rows[0].Settings))
		}
	}
	if t.Metric == metrics.LastChecksum {
		titleDetails = append(titleDetails, "cold cache")
	}
	p := page.Part{Title: prose.WithDetail(benchTitle(t), strings.Join(titleDetails, ", ")), Text: benchHelp(t)}
	columns := columnAxes(t)
	p.Columns = append(axisHeaders(columns), "#p50", "#p99", "#p99.9", "#max", "#ops/s", "#mean")
	hasWait := usesSemaphore(t.Rows[0].Settings) && t.Metric != metrics.WriteFullStateStall
	if hasWait {
		p.Columns = append(p.Columns, "#wait")
	}
	p.Columns = append(p.Columns, "#CPU")
	for _, r := range t.Rows {
		latency := prose.FormatPercentiles(r.Latency)
		row := append(axisCells(columns, r), latency.P50, latency.P99, latency.P999, latency.Max)
		row = append(row, rateCell(r), meanCell(r))
		if hasWait {
			row = append(row, prose.FormatOptionalMillis(r.SemaphoreWait))
		}
		p.Rows = append(p.Rows, append(row, cpuCell(r)))
	}
	footnotes := []string{sampleCounts(t)}
	if spread, known := t.Spread(); known {
		footnotes = append(footnotes, "Spread: the mean of a row differs by up to "+prose.FormatFactor(spread)+" between its rounds.")
	}
	if t.Metric == metrics.BlockWrite && !runsWorkload(t.Rows[0].Settings) {
		footnotes = append(footnotes, highestThroughput(t))
	}
	p.Footnote = strings.Join(prose.Unique(footnotes), " ")
	return p
}

// sampleCounts states how many samples the rows of t have, or returns "" if each has enough for all percentiles.
func sampleCounts(t benchmark.Table) string {
	var counts []int64
	for _, r := range t.Rows {
		counts = append(counts, r.Latency.Count)
	}
	fewest := slices.Min(counts)
	most := slices.Max(counts)
	switch {
	case fewest >= measure.MinSamples(0.999):
		return ""
	case fewest == most:
		return "Samples per row: " + units.Comma(most) + "."
	}
	return "Samples per row: " + units.Comma(fewest) + " to " + units.Comma(most) + "."
}

// highestThroughput states the most bytes per second that a row of block writes stored, or returns "".
func highestThroughput(t benchmark.Table) string {
	highest := 0.0
	for _, r := range t.Rows {
		if r.Rate != nil {
			highest = max(highest, *r.Rate*float64(r.Size))
		}
	}
	if highest == 0 {
		return ""
	}
	return "The highest rate is " + prose.FormatValue(highest, units.BytesPerSecond) + "."
}

// decryptionTable divides the median latency of lastChecksum between the disk and the CPUs. It has only the default
// size of the I/O semaphore, whose latencies include no wait.
func decryptionTable(t benchmark.Table) page.Part {
	t.Rows = t.ReferenceRows()
	columns := columnAxes(t)
	p := page.Part{
		Title:   "lastChecksum, disk and decryption",
		Text:    "the two parts of the median",
		Columns: append(axisHeaders(columns), "#p50", "#disk", "#decryption"),
	}
	for _, r := range t.Rows {
		p.Rows = append(p.Rows, append(axisCells(columns, r),
			prose.FormatPercentiles(r.Latency).P50, prose.FormatOptionalMillis(r.Disk), prose.FormatOptionalMillis(r.Decryption)))
	}
	return p
}

// meanCell formats the mean latency. It omits the operations that did not complete, so it is then a lower bound.
func meanCell(r benchmark.Row) string {
	if r.Mean != nil && r.Latency.Incomplete > 0 {
		return ">" + prose.FormatMillis(*r.Mean)
	}
	return prose.FormatOptionalMillis(r.Mean)
}

// cpuCell formats the CPU utilization of a test case, with a star if it was CPU-bound.
func cpuCell(r benchmark.Row) string {
	if r.CPUUtilization == nil {
		return prose.Missing
	}
	return fmt.Sprintf("%s%.0f%%", cpuMark(r), math.Floor(100**r.CPUUtilization))
}

func rateCell(r benchmark.Row) string {
	if r.Rate == nil {
		return prose.Missing
	}
	return units.Number(*r.Rate)
}

// otherMeasurements returns what the test cases of t measured besides their latency.
func (r benchBuilder) otherMeasurements(t benchmark.Table) page.Part {
	p := report.NewMeasurementsPart(benchTitle(t)+": other measurements", axisHeaders(columnAxes(t))...)
	for _, row := range t.Rows {
		inTable := func(m metrics.Metric) bool { return m == t.Metric }
		benchCase := &results.Run{Recording: results.Recording{Rounds: r.Rounds.OfStep(row.Step)}}
		report.AddMeasurements(&p, benchCase, inTable, axisCells(columnAxes(t), row)...)
	}
	return p
}
