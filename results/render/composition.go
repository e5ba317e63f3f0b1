package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// minComponentShare is the fraction of the total below which a component is merged into "other".
const minComponentShare = 0.02

// composition breaks a metric, such as a server's memory, down into its components.
type composition struct {
	metric  string
	unit    measure.Unit
	columns []compositionColumn // one per measurement of the metric
}

// compositionColumn is one measurement of a composition, formatted for its table.
type compositionColumn struct {
	name, total, sparkline string
	components             []results.Part // largest first
}

// compositions returns a composition for each metric of step whose components were measured.
func compositions(step results.Step) (all []composition) {
	totals := slices.DeleteFunc(slices.Clone(step.Measurements), func(m measure.Measurement) bool { return m.Kind == measure.Part })
	for _, group := range results.GroupBy(totals, func(m measure.Measurement) string { return m.Metric }) {
		c := composition{metric: group[0].Metric, unit: group[0].Unit}
		for _, m := range group {
			mean := 0.0 // over the rounds, like the components
			for _, x := range roundValues(m) {
				mean += x / float64(len(m.Rounds))
			}
			c.columns = append(c.columns, compositionColumn{cmp.Or(labelValues(m.Labels), m.Metric), formatValue(mean, m.Unit), sparkline(m), step.PartsOf(m)})
		}
		if slices.ContainsFunc(c.columns, func(c compositionColumn) bool { return len(c.components) > 0 }) {
			all = append(all, c)
		}
	}
	return all
}

// compositionRow is one component across all measurements of a composition.
type compositionRow struct {
	name, description string
	values            []float64 // one per column
}

// rows returns a row per component, largest first, and a last one that sums the small components.
func (c composition) rows() []compositionRow {
	large := map[string]bool{}
	for _, column := range c.columns {
		for _, p := range column.components {
			large[p.Name] = large[p.Name] || p.Share >= minComponentShare
		}
	}
	var rows, small []compositionRow
	for i, column := range c.columns {
		for _, p := range column.components {
			list, name, description := &rows, p.Name, p.Description
			if !large[name] {
				list, name, description = &small, "other", fmt.Sprintf("Each under %.0f%%", 100*minComponentShare)
			}
			row := slices.IndexFunc(*list, func(r compositionRow) bool { return r.name == name })
			if row < 0 {
				row, *list = len(*list), append(*list, compositionRow{name, description, make([]float64, len(c.columns))})
			}
			(*list)[row].values[i] += p.Value
		}
	}
	slices.SortStableFunc(rows, func(a, b compositionRow) int { return cmp.Compare(slices.Max(b.values), slices.Max(a.values)) })
	return append(rows, small...)
}

// compositionParts returns a table for each composition of each step.
func compositionParts(run *results.Run) (parts []page.Part) {
	for _, step := range run.Measured() {
		for _, c := range compositions(step) {
			parts = append(parts, c.part(step.Title()))
		}
	}
	return parts
}

// part renders the composition as a table with a total row.
func (c composition) part(title string) page.Part {
	p, totals := page.Part{Title: title + ": " + c.metric + " breakdown", Columns: []string{"component"}}, []string{"total"}
	for _, column := range c.columns {
		p.Columns, totals = append(p.Columns, "#"+column.name), append(totals, column.total)
		if column.sparkline != "" {
			p.Lines.Add("over time", column.name+": "+column.sparkline)
		}
	}
	for _, row := range c.rows() {
		cells := []string{row.name}
		for _, x := range row.values {
			var cell string
			if x != 0 {
				cell = formatValue(x, c.unit)
			}
			cells = append(cells, cell)
		}
		p.Rows = append(p.Rows, append(cells, row.description))
	}
	p.Columns, p.Rows = append(p.Columns, "description"), append(p.Rows, append(totals, ""))
	return p
}

// benchCompositionParts returns tables with a row per benchmark cell: its total and largest component.
func benchCompositionParts(run *results.Run) (parts []page.Part) {
	metric := ""
	for _, step := range run.Measured() {
		for _, c := range compositions(step) {
			header, row := []string{"cell"}, []string{cmp.Or(step.Variant, step.Title())}
			for _, column := range c.columns {
				cell := column.total
				if p := column.components; len(p) > 0 {
					cell += fmt.Sprintf(", %s %.0f%%", p[0].Name, 100*p[0].Share)
				}
				header, row = append(header, column.name), append(row, cell)
			}
			if parts == nil || c.metric != metric {
				metric = c.metric
				parts = append(parts, page.Part{Title: metric + " and its largest component", Columns: header})
			}
			last := &parts[len(parts)-1]
			last.Rows = append(last.Rows, row)
		}
	}
	return parts
}

// labelValues joins the values of labels in the order of their names.
func labelValues(labels map[string]string) string {
	var values []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		values = append(values, labels[name])
	}
	return strings.Join(values, " ")
}

// sparkline draws the time series of the peak round, scaled from zero to its maximum.
func sparkline(m measure.Measurement) string {
	const maxWidth = 30
	round := peakRound(m)
	if round == nil {
		return ""
	}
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

// peakRound returns the round with the largest value among those with a time series, or nil.
func peakRound(m measure.Measurement) (peak *measure.Round) {
	for i, r := range m.Rounds {
		hasSeries := r.Series != nil && len(r.Series.Values) > 0
		if !hasSeries || r.Value == nil {
			continue
		}
		if peak == nil || *r.Value > *peak.Value {
			peak = &m.Rounds[i]
		}
	}
	return peak
}

// stackCharts returns a stacked area chart of the peak round for each measurement with components.
func stackCharts(step results.Step) (charts []chart) {
	for _, m := range step.Measurements {
		if round := peakRound(m); round != nil && m.Kind != measure.Part {
			if c := stackChart(m, round, step.PartsOf(m)); len(c.Series) > 1 {
				charts = append(charts, c)
			}
		}
	}
	return charts
}

// stackChart stacks the largest components from the bottom up, and the remainder on top.
func stackChart(m measure.Measurement, round *measure.Round, components []results.Part) chart {
	const maxComponents = 5 // the palette has one more color, for the remainder
	c := chart{
		Kind: "stack", Unit: m.Unit, caption: withDetail(capitalize(m.Metric), labelValues(m.Labels)) + " over time, by component",
		xLabel: "elapsed time", formatX: formatSeconds, Syncs: []float64{0, round.Elapsed}, marks: []legendMark{{"sync", "start and end of the round"}},
	}
	var series [][]float64
	for _, p := range components {
		for _, r := range p.Rounds {
			sameLength := r.Series != nil && len(r.Series.Values) == len(round.Series.Values)
			if r.Start.Equal(round.Start) && sameLength && len(series) < maxComponents {
				c.Series, series = append(c.Series, p.Name), append(series, r.Series.Values)
			}
		}
	}
	c.Series, c.Data = append(c.Series, "other"), make([][]*float64, len(series)+2)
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
