package render

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// composition breaks the peak memory of a step's servers down into factors.
type composition struct {
	title   string
	columns []compositionColumn
}

// compositionColumn is one server in the round in which its memory was highest.
type compositionColumn struct {
	measure.Measurement
	peak    *measure.Round
	factors []results.Part // largest first; none if the server returned no heap profile
}

func (c compositionColumn) name() string { return cmp.Or(labelValues(c.Labels), c.Metric) }

// compositions returns a composition for each memory metric of step whose factors were measured.
func compositions(step results.Step) (all []composition) {
	totals := slices.DeleteFunc(slices.Clone(step.Measurements), func(m measure.Measurement) bool {
		return m.Kind == measure.Part || m.Unit != measure.Bytes || results.PeakRound(m) == nil
	})
	for _, group := range results.GroupBy(totals, func(m measure.Measurement) string { return m.Metric }) {
		c := composition{title: step.Title() + ": " + cmp.Or(group[0].Title, group[0].Metric) + ", by factor (MiB)"}
		for _, m := range group {
			c.columns = append(c.columns, compositionColumn{m, results.PeakRound(m), step.PartsOf(m)})
		}
		if slices.ContainsFunc(c.columns, func(c compositionColumn) bool { return len(c.factors) > 0 }) {
			all = append(all, c)
		}
	}
	return all
}

// compositionRow is one factor on all servers.
type compositionRow struct {
	name string
	mib  []int64 // one per column
}

func wholeMiB(bytes float64) int64 { return int64(math.Round(bytes / (1 << 20))) }

// rows returns every factor that rounds to at least 1 MiB on some server, largest first, and then the
// remainder, so that each column adds up to its peak.
func (c composition) rows() (rows []compositionRow) {
	remainder := compositionRow{"Smaller factors and rounding", make([]int64, len(c.columns))}
	for i, column := range c.columns {
		remainder.mib[i] = wholeMiB(*column.peak.Value)
		for _, factor := range column.factors {
			name, mib := factorName(factor), wholeMiB(factor.Value)
			if mib == 0 {
				continue
			}
			row := slices.IndexFunc(rows, func(r compositionRow) bool { return r.name == name })
			if row < 0 {
				row, rows = len(rows), append(rows, compositionRow{name, make([]int64, len(c.columns))})
			}
			rows[row].mib[i] += mib
			remainder.mib[i] -= mib
		}
	}
	slices.SortStableFunc(rows, func(a, b compositionRow) int { return cmp.Compare(slices.Max(b.mib), slices.Max(a.mib)) })
	return append(rows, remainder)
}

func factorName(p results.Part) string { return cmp.Or(p.Description, p.Name) }

// compositionParts returns a table for each composition of each step. figures is nil for a format
// without charts.
func compositionParts(run *results.Run, figures *chartSet) (parts []page.Part) {
	for _, step := range run.Measured() {
		for _, c := range compositions(step) {
			parts = append(parts, c.part(figures))
		}
	}
	return parts
}

// part renders the composition as a table with a total row, and each server's memory over time as a
// chart or else a sparkline.
func (c composition) part(figures *chartSet) page.Part {
	p, totals := page.Part{Title: c.title, Columns: []string{"factor"}, KeepTogether: true, Rest: c.legend()}, []string{"Total"}
	var charts []chart
	for _, column := range c.columns {
		p.Columns, totals = append(p.Columns, "#"+column.name()), append(totals, measure.Comma(wholeMiB(*column.peak.Value)))
		switch {
		case column.peak.Series == nil:
		case figures == nil:
			p.Lines.Add(column.name(), sparkline(*column.peak))
		default:
			charts = append(charts, column.stackChart())
		}
	}
	for _, row := range c.rows() {
		cells := []string{row.name}
		for i, mib := range row.mib {
			cell := missing
			if len(c.columns[i].factors) > 0 {
				cell = measure.Comma(mib)
			}
			cells = append(cells, cell)
		}
		p.Rows = append(p.Rows, cells)
	}
	p.Rows, p.Figure = append(p.Rows, totals), figures.add(charts...)
	return p
}

// legend explains the columns and where their values come from.
func (c composition) legend() string {
	var sentences []string
	for _, column := range c.columns {
		if column.Description != "" {
			sentences = append(sentences, column.name()+": "+column.Description+".")
		}
	}
	return strings.Join(append(sentences, "Each column is that server's highest resident memory in any round.",
		"Factors are estimated from a heap profile near that peak, so a difference can be negative."), " ")
}

// labelValues joins the values of labels in the order of their names.
func labelValues(labels map[string]string) string {
	var values []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		values = append(values, labels[name])
	}
	return strings.Join(values, " ")
}

// sparkline draws the time series of a round, scaled from zero to its maximum.
func sparkline(round measure.Round) string {
	const maxWidth = 30
	series := round.Series.Within(round.Elapsed)
	if len(series) == 0 || slices.Max(series) <= 0 {
		return ""
	}
	peak, levels := slices.Max(series), []rune("▁▂▃▄▅▆▇█")
	var line []rune
	for values := range slices.Chunk(series, (len(series)+maxWidth-1)/maxWidth) {
		level := int(slices.Max(values) / peak * float64(len(levels)))
		line = append(line, levels[min(max(level, 0), len(levels)-1)])
	}
	return string(line) + " over " + formatValue(round.Series.Interval*float64(len(series)), measure.Seconds)
}

// stackChart stacks the largest factors from the bottom up, and the remainder on top.
func (column compositionColumn) stackChart() chart {
	const maxFactors = 5 // the palette has one more color, for the remainder
	round := column.peak
	c := chart{
		Kind: "stack", Unit: column.Unit, caption: withDetail("Memory", labelValues(column.Labels)) + " over time, by factor",
		xLabel: "elapsed time", formatX: formatSeconds, Syncs: []float64{0, round.Elapsed}, marks: []legendMark{{"sync", "start and end of the round"}},
	}
	var series [][]float64
	for _, p := range column.factors {
		sameLength := p.Series != nil && len(p.Series.Values) == len(round.Series.Values)
		if sameLength && len(series) < maxFactors {
			c.Series, series = append(c.Series, factorName(p)), append(series, p.Series.Values)
		}
	}
	c.Series, c.Data = append(c.Series, "Other"), make([][]*float64, len(series)+2)
	add := func(column int, x float64) { c.Data[column] = append(c.Data[column], roundForJSON(x)) }
	for i, remainder := range round.Series.Values {
		add(0, float64(i)*round.Series.Interval-round.Series.Before)
		for column, values := range series {
			add(column+1, values[i])
			remainder -= values[i]
		}
		add(len(series)+1, max(0, remainder))
	}
	return c
}
