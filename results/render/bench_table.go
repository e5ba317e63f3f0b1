package render

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
)

// axis is one of the settings of a cell.
type axis struct {
	name   string
	text   func(results.Settings) string // "" if the setting does not affect the probe
	number func(results.Settings) int    // nil for a setting that no chart has on its x axis
}

func numericAxis(name string, number func(results.Settings) int) axis {
	text := func(s results.Settings) string { return strings.TrimPrefix(strconv.Itoa(number(s)), "0") }
	return axis{name, text, number}
}

var axes = []axis{
	numericAxis("concurrency", func(s results.Settings) int { return s.Concurrency }),
	{name: "size", text: func(s results.Settings) string {
		if s.Size == 0 {
			return ""
		}
		return formatSize(s.Size)
	}},
	{name: "cipher", text: func(s results.Settings) string { return s.Cipher }},
	numericAxis("semaphore", func(s results.Settings) int { return s.Semaphore }),
}

// varies reports whether the rows of t differ in a.
func (a axis) varies(t capacity.Table) bool {
	return slices.ContainsFunc(t.Rows, func(r capacity.Row) bool {
		return a.text(r.Settings) != a.text(t.Rows[0].Settings)
	})
}

// columnAxes returns the axes that are columns of t: those that vary, concurrency and the semaphore.
func columnAxes(t capacity.Table) []axis {
	return slices.DeleteFunc(slices.Clone(axes), func(a axis) bool {
		return a.text(t.Rows[0].Settings) == "" || a.number == nil && !a.varies(t)
	})
}

func axisHeaders(columns []axis) (headers []string) {
	for _, a := range columns {
		headers = append(headers, "#"+a.name)
	}
	return headers
}

func axisCells(columns []axis, row capacity.Row) (cells []string) {
	for _, a := range columns {
		cells = append(cells, a.text(row.Settings))
	}
	return cells
}

// cellName returns the settings in which a row differs from the others, such as "concurrency 4, semaphore 16",
// except for the named ones.
func cellName(t capacity.Table, row capacity.Row, except ...string) string {
	var values []string
	for _, a := range axes {
		if a.varies(t) && !slices.Contains(except, a.name) {
			values = append(values, a.name+" "+a.text(row.Settings))
		}
	}
	return strings.Join(values, ", ")
}

// benchTitle names the operation of a table.
func benchTitle(t capacity.Table) string {
	if t.Metric == metrics.BlockWrite && t.Rows[0].Concurrency == 0 {
		return "block write under the workload"
	}
	return t.Metric.Title()
}

// benchTable returns a table with one row per cell. Its title has the settings that they share.
func benchTable(t capacity.Table) page.Part {
	var shared []string
	for _, a := range axes {
		if value := a.text(t.Rows[0].Settings); value != "" && a.number == nil && !a.varies(t) {
			shared = append(shared, a.name+" "+value)
		}
	}
	if t.Metric == metrics.LastChecksum {
		shared = append(shared, "cold cache")
	}
	p := page.Part{Title: withDetail(benchTitle(t), strings.Join(shared, ", "))}
	columns, hasSemaphore := columnAxes(t), t.Rows[0].Semaphore > 0
	if p.Columns = append(axisHeaders(columns), "#p50", "#p99", "#p99.9", "#max", "#ops/s", "#mean"); hasSemaphore {
		p.Columns = append(p.Columns, "#wait")
	}
	p.Columns = append(p.Columns, "#CPU")
	for _, r := range t.Rows {
		row := append(axisCells(columns, r), percentileCells(r.Latency)[:4]...)
		row = append(row, rateCell(r), formatOptionalMillis(r.Mean))
		if hasSemaphore {
			row = append(row, formatOptionalMillis(r.SemaphoreWait))
		}
		p.Rows = append(p.Rows, append(row, cpuCell(r)))
	}
	return p
}

// cpuCell formats the share of its CPUs that a cell used, with a star if they were its limit.
func cpuCell(r capacity.Row) string {
	if r.CPUShare == nil {
		return missing
	}
	text := fmt.Sprintf("%.0f%%", math.Floor(100**r.CPUShare))
	if r.CPUBound() {
		return "*" + text
	}
	return text
}

func rateCell(r capacity.Row) string {
	if r.Rate == nil {
		return missing
	}
	return units.Number(*r.Rate)
}

// otherMeasurements returns what the cells of t measured besides their latency.
func (r Bench) otherMeasurements(t capacity.Table) page.Part {
	p := measurementsPart(benchTitle(t)+": other measurements", axisHeaders(columnAxes(t))...)
	for _, row := range t.Rows {
		inTable := func(m metrics.Metric) bool { return m == t.Metric }
		addMeasurements(&p, r.Rounds.OfStep(row.Step), inTable, axisCells(columnAxes(t), row)...)
	}
	return p
}
