package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// CatchupParts returns a sentence on the slowest catch-up of each step that has recorded its size.
func CatchupParts(rec *results.Recording) (parts []page.Part) {
	for _, step := range rec.Steps {
		times := rec.Rounds.OfStep(step.Name).Readings(metrics.CatchupTime)
		if len(times) == 0 || step.Load == nil || step.Load.Stored() == 0 {
			continue
		}
		slowest := slices.MaxFunc(times, func(a, b measure.Reading) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
		outcome := "took"
		if (measure.Readings{slowest}).Merged().Count() == 0 {
			outcome = "had not finished after"
		}
		streams := units.Plural(step.Load.StreamCount(), "stream")
		elapsed := prose.FormatMetric(metrics.CatchupTime, slowest.Elapsed, units.Seconds)
		text := fmt.Sprintf("%s: copying %s in %s %s %s", step.Name, step.Load.Stored().Human(), streams, outcome, elapsed)
		if speeds := (measure.Rounds{*slowest.Round}).Readings(metrics.CatchupSpeed).Values(); len(speeds) > 0 {
			text += ", at " + prose.FormatValue(speeds[0], units.BytesPerSecond)
		}
		parts = append(parts, page.Part{Text: text + "."})
	}
	return parts
}

// composition breaks the peak memory of a step's servers down into factors. Each column is the reading of one
// server in the round in which its memory was highest. A column has no factors if its server returned no heap
// profile.
type composition struct {
	title   string
	columns measure.Readings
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
		remainder.mib[i] = wholeMiB(*column.Value)
		for _, factor := range column.Parts {
			mib := wholeMiB(factor.Bytes)
			if mib == 0 {
				continue
			}
			name := FactorName(factor)
			row := slices.IndexFunc(rows, func(r compositionRow) bool { return r.name == name })
			if row < 0 {
				row = len(rows)
				rows = append(rows, compositionRow{name, make([]int64, len(c.columns))})
			}
			rows[row].mib[i] += mib
			remainder.mib[i] -= mib
		}
	}
	slices.SortStableFunc(rows, func(a, b compositionRow) int {
		return cmp.Compare(slices.Max(b.mib), slices.Max(a.mib))
	})
	return append(rows, remainder)
}

func FactorName(p measure.MemoryPart) string { return cmp.Or(p.Description, p.Name) }

// CompositionParts returns a table for each step that has measured the factors of its servers' memory.
func CompositionParts(rec *results.Recording) (parts []page.Part) {
	for _, step := range rec.Steps {
		readings := rec.Rounds.OfStep(step.Name).Readings(metrics.CatchupMemory)
		c := composition{title: step.Name + ": " + metrics.CatchupMemory.Title() + ", by factor (MiB)"}
		for _, server := range readings.Scopes() {
			if peak, ok := readings.Of(server).Peak(); ok {
				c.columns = append(c.columns, peak)
			}
		}
		if slices.ContainsFunc(c.columns, func(r measure.Reading) bool { return len(r.Parts) > 0 }) {
			parts = append(parts, c.part())
		}
	}
	return parts
}

// part returns the composition as a table with a total row. Its charts show each server's memory over time.
func (c composition) part() page.Part {
	p := page.Part{Title: c.title, Columns: []string{"factor"}, KeepTogether: true, Footnote: CompositionLegend}
	totals := []string{"Total"}
	var charts []*page.Chart
	for _, column := range c.columns {
		p.Columns = append(p.Columns, "#"+column.Scope)
		totals = append(totals, units.Comma(wholeMiB(*column.Value)))
		if column.Series != nil { // it has samples over time
			charts = append(charts, StackChart(column))
		}
	}
	for _, row := range c.rows() {
		cells := []string{row.name}
		for i, mib := range row.mib {
			cell := prose.Missing
			if len(c.columns[i].Parts) > 0 {
				cell = units.Comma(mib)
			}
			cells = append(cells, cell)
		}
		p.Rows = append(p.Rows, cells)
	}
	p.Rows = append(p.Rows, totals)
	p.Charts = plot.ChartsOf(charts...)
	return p
}

// CompositionLegend explains the columns, and where their values come from.
const CompositionLegend = "Each column is that server's highest resident memory in any round; " +
	"behind is the one that catches up, on the volume. " +
	"Factors are estimated from a heap profile near that peak, so a difference can be negative."

// StackChart plots a server's memory during a round as stacked areas: the largest factors from the bottom up,
// and the remainder on top.
func StackChart(round measure.Reading) *page.Chart {
	const maxFactors = 5
	c := &page.Chart{
		X: page.BySeconds, XLabel: "time since the start of the round", Unit: units.Bytes, Stacked: true,
		Events: []page.Mark{{Label: "start", Color: page.InkColor}, {X: round.Elapsed, Label: "end", Color: page.InkColor}},
		Title:  prose.WithDetail("Memory", round.Scope) + " over time, by factor",
	}
	addArea := func(label string, values []float64) {
		s := page.Series{Label: label, Color: page.SeriesColor(len(c.Series))}
		for i, value := range values {
			sinceRoundStart := float64(i)*round.Series.Interval - round.Series.Before
			s.Add(sinceRoundStart, max(0, value))
		}
		c.AddSeries(s)
	}
	remainder := slices.Clone(round.Series.Values)
	for _, p := range round.Parts {
		hasAllSamples := len(p.Values) == len(remainder)
		if hasAllSamples && len(c.Series) < maxFactors {
			addArea(FactorName(p), p.Values)
			for i, value := range p.Values {
				remainder[i] -= value
			}
		}
	}
	addArea("Other", remainder)
	return c
}
