package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/escape"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// histogram is a named latency distribution.
type histogram struct {
	name string
	*measure.Distribution
}

// histograms draws the latency distribution of each cell of t.
func (r Bench) histograms(t capacity.Table) string {
	var all []histogram
	for _, row := range t.Rows {
		var settings []string
		for _, cell := range axisCells(columnAxes(t), row) {
			settings = append(settings, fmt.Sprintf("%5s", cell))
		}
		all = append(all, histogram{strings.Join(settings, " "), r.Rounds.OfStep(row.Step).Readings(t.Metric).Merged()})
	}
	return drawHistograms(all)
}

// histogramPart draws the distribution of each row of the latency table.
func (r Check) histogramPart() page.Part {
	var all []histogram
	for _, op := range r.operations() {
		all = append(all, histogram{escape.Terminal(op.title), op.readings.Merged()})
	}
	return page.Part{Title: "Latency histograms", Code: drawHistograms(all)}
}

// drawHistograms draws the completed operations of each distribution as one line of bars, on a shared logarithmic
// axis. A bar's height is relative to the largest bucket of its line. It returns "" if nothing completed.
func drawHistograms(all []histogram) string {
	const (
		margin       = 10 // columns for the indent, the frame and the unit
		maxWidth     = 60
		minPerDecade = 6 // columns for a label
	)
	all = slices.DeleteFunc(all, func(h histogram) bool { return h.Count() == 0 })
	if len(all) == 0 {
		return ""
	}
	decadeOf := func(seconds float64) int { return int(math.Floor(math.Log10(max(seconds, 1e-6)))) }
	low, high := math.MaxInt, math.MinInt // in powers of ten
	nameWidth := 0
	for _, h := range all {
		low = min(low, decadeOf(h.Min()))
		high = max(high, decadeOf(h.Max())+1)
		nameWidth = max(nameWidth, len(h.name))
	}
	high = max(high, low+1) // a corrupt file may have a minimum above its maximum
	width := min(maxWidth, screenColumns-margin-nameWidth)
	perDecade := max(minPerDecade, width/(high-low))

	var out strings.Builder
	for _, h := range all {
		var row page.StripRow
		above := h.Count()
		for bucket := 1; bucket <= perDecade*(high-low); bucket++ {
			remaining := h.CountAbove(math.Pow(10, float64(low)+float64(bucket)/float64(perDecade)))
			row.Counts = append(row.Counts, above-remaining)
			above = remaining
		}
		fmt.Fprintf(&out, "%*s │%s│\n", nameWidth, h.name, row.Bar())
	}
	out.WriteString(strings.Repeat(" ", nameWidth+2))
	for exponent := low; exponent < high; exponent++ {
		fmt.Fprintf(&out, "%-*s ", perDecade-1, units.Number(math.Pow10(exponent+3)))
	}
	return strings.TrimRight(out.String(), " ") + " ms"
}
