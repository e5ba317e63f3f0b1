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

// composition is what the largest values of a metric were made of: a row a part, a column
// for each measurement of the metric.
type composition struct {
	metric  string
	unit    measure.Unit
	wholes  []string // what tells the measurements apart
	rows    []compositionRow
	totals  []string
	largest []string // the part that each has most of
	over    []string // how each came about
}

type compositionRow struct {
	name, what string
	values     []float64 // one for each measurement
	share      float64   // the largest that it has of one
}

// leastPart is the share that a part has of some measurement, or it is told with others.
const leastPart = 0.02

// compositions are those of a step, one for each metric whose parts are known.
func compositions(step results.Step) []composition {
	var all []composition
	for i, m := range step.Measurements {
		first := slices.IndexFunc(step.Measurements, func(other measure.Measurement) bool { return other.Metric == m.Metric })
		if first == i && m.Kind != measure.Part {
			if c, known := newComposition(step, m.Metric); known {
				all = append(all, c)
			}
		}
	}
	return all
}

func newComposition(step results.Step, metric string) (c composition, known bool) {
	var wholes []measure.Measurement
	for _, m := range step.Measurements {
		if m.Metric == metric && m.Kind != measure.Part {
			wholes = append(wholes, m)
		}
	}
	c.metric, c.unit = metric, wholes[0].Unit
	for at, m := range wholes {
		parts := step.PartsOf(m)
		known = known || len(parts) > 0
		c.wholes = append(c.wholes, cmp.Or(strings.Join(valuesIn(m.Labels), " "), metric))
		whole := 0.0 // the mean of the rounds, as of the parts
		for _, x := range summarise(m).values {
			whole += x / float64(len(m.Rounds))
		}
		c.totals = append(c.totals, figure(&whole, m.Unit))
		c.over = append(c.over, overTime(m))
		if c.largest = append(c.largest, ""); len(parts) > 0 {
			c.largest[at] = fmt.Sprintf("%s %.0f %%", parts[0].Name, 100*parts[0].Share)
		}
		for _, p := range parts {
			c.add(p, at, len(wholes))
		}
	}
	c.foldSmall(len(wholes))
	return c, known
}

// add puts a part into the column of its measurement.
func (c *composition) add(p results.Part, column, columns int) {
	at := slices.IndexFunc(c.rows, func(r compositionRow) bool { return r.name == p.Name })
	if at < 0 {
		at, c.rows = len(c.rows), append(c.rows, compositionRow{name: p.Name, what: p.What, values: make([]float64, columns)})
	}
	row := &c.rows[at]
	row.values[column], row.share = p.Value, max(row.share, p.Share)
}

// foldSmall sorts the rows, the largest first, and makes one of those that are small
// everywhere.
func (c *composition) foldSmall(columns int) {
	small := compositionRow{name: "smaller ones", what: fmt.Sprintf("Each under %.0f %%", 100*leastPart), values: make([]float64, columns)}
	found := false
	c.rows = slices.DeleteFunc(c.rows, func(r compositionRow) bool {
		if r.share >= leastPart {
			return false
		}
		for i, x := range r.values {
			small.values[i] += x
		}
		found = true
		return true
	})
	slices.SortStableFunc(c.rows, func(a, b compositionRow) int { return cmp.Compare(slices.Max(b.values), slices.Max(a.values)) })
	if found {
		c.rows = append(c.rows, small)
	}
}

// cells are the figures of a row.
func (c composition) cells(r compositionRow) []string {
	var all []string
	for _, x := range r.values {
		all = append(all, page.If(x != 0, "%s", figure(&x, c.unit)))
	}
	return all
}

func valuesIn(labels map[string]string) []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, labels[name])
	}
	return all
}

// overTimePoints is how many signs a curve in text has at most.
const overTimePoints = 30

// overTime draws the values of the round with the largest one, as far as they were kept:
// from nothing to the largest.
func overTime(m measure.Measurement) string {
	round := largestRound(m)
	if round == nil {
		return ""
	}
	within := round.Series.Within(round.Elapsed)
	if len(within) == 0 || slices.Max(within) <= 0 {
		return ""
	}
	most := slices.Max(within)
	levels := []rune("▁▂▃▄▅▆▇█")
	var b strings.Builder
	span := (len(within) + overTimePoints - 1) / overTimePoints
	for values := range slices.Chunk(within, span) {
		level := int(slices.Max(values) / most * float64(len(levels)))
		b.WriteRune(levels[min(max(level, 0), len(levels)-1)])
	}
	seconds := round.Series.Interval * float64(len(within))
	return fmt.Sprintf("%s in %s", b.String(), figure(&seconds, measure.Seconds))
}

// compositionParts returns a table for each step and metric whose parts are known.
func compositionParts(run *results.Run) (parts []page.Part) {
	for _, step := range run.Measured() {
		for _, c := range compositions(step) {
			parts = append(parts, c.part(step.Title()))
		}
	}
	return parts
}

func (c composition) part(title string) page.Part {
	p := page.Part{Title: title + ": what " + c.metric + " is for", Columns: []string{"part"}}
	for i, name := range c.wholes {
		p.Columns = append(p.Columns, "#"+name)
		if c.over[i] != "" {
			p.Lines.Add("over time", name+": "+c.over[i])
		}
	}
	p.Columns = append(p.Columns, "what")
	for _, row := range c.rows {
		p.Rows = append(p.Rows, append(append([]string{row.name}, c.cells(row)...), row.what))
	}
	p.Rows = append(p.Rows, append(append([]string{"all"}, c.totals...), ""))
	return p
}

// wholes are a row for each cell of a benchmark: what it had at most, and for what.
func wholes(run *results.Run) (parts []page.Part) {
	metric := ""
	for _, step := range run.Measured() {
		for _, c := range compositions(step) {
			if parts == nil || c.metric != metric {
				metric = c.metric
				parts = append(parts, page.Part{Title: c.metric + ", and the largest part", Columns: append([]string{"cell"}, c.wholes...)})
			}
			row := []string{cmp.Or(step.Variant, step.Title())}
			for i, total := range c.totals {
				row = append(row, strings.TrimSuffix(total+", "+c.largest[i], ", "))
			}
			last := &parts[len(parts)-1]
			last.Rows = append(last.Rows, row)
		}
	}
	return parts
}

// figuresOf are the measurements of a step that are told one by one: parts stand in a
// table of their own.
func figuresOf(step results.Step) []measure.Measurement {
	return slices.DeleteFunc(slices.Clone(step.Measurements), func(m measure.Measurement) bool { return m.Kind == measure.Part })
}
