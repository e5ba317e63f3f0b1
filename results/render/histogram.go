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
	var histograms []histogram
	for _, row := range t.Rows {
		var settings []string
		for _, cell := range axisCells(columnAxes(t), row) {
			settings = append(settings, fmt.Sprintf("%5s", cell))
		}
		latencies := r.Rounds.OfStep(row.Step).Readings(t.Metric).Merged()
		histograms = append(histograms, histogram{strings.Join(settings, " "), latencies})
	}
	return drawHistograms(histograms)
}

// histogramPart draws the distribution of each row of the latency table.
func (r Check) histogramPart() page.Part {
	var histograms []histogram
	for _, op := range r.operations() {
		histograms = append(histograms, histogram{escape.Terminal(op.title), op.readings.Merged()})
	}
	return page.Part{Title: "Latency histograms", Code: drawHistograms(histograms)}
}

// drawHistograms draws the completed operations of each distribution as one line of bars, on a shared
// logarithmic axis. A bar's height is relative to the largest bucket of its line. It returns "" if nothing
// completed.
//
//	      fsync │    ▂█▃▁          │
//	block write │ ▁█▅▂    ▁        │
//	             0.1   1     10 ms
func drawHistograms(histograms []histogram) string {
	const (
		margin              = 10 // columns for the indent, the frame and the unit
		maxWidth            = 60
		minBucketsPerDecade = 6 // each bucket is one column, and a label needs this many
	)
	histograms = slices.DeleteFunc(histograms, func(h histogram) bool { return h.Count() == 0 })
	if len(histograms) == 0 {
		return ""
	}
	nameWidth := 0
	for _, h := range histograms {
		nameWidth = max(nameWidth, len(h.name))
	}
	low, high := decadeRange(histograms)
	width := min(maxWidth, screenColumns-margin-nameWidth)
	bucketsPerDecade := max(minBucketsPerDecade, width/(high-low))

	var out strings.Builder
	for _, h := range histograms {
		row := page.StripRow{Counts: h.bucketCounts(low, high, bucketsPerDecade)}
		fmt.Fprintf(&out, "%*s │%s│\n", nameWidth, h.name, row.Bar())
	}
	out.WriteString(strings.Repeat(" ", nameWidth+2))
	for exponent := low; exponent < high; exponent++ {
		millis := math.Pow10(exponent + 3)
		fmt.Fprintf(&out, "%-*s ", bucketsPerDecade-1, units.Number(millis))
	}
	return strings.TrimRight(out.String(), " ") + " ms"
}

// decadeRange returns the exponents of an axis from 10^low to 10^high seconds that covers all latencies. The
// axis starts at 1 µs or later, and spans at least one decade.
func decadeRange(histograms []histogram) (low, high int) {
	const minSeconds = 1e-6
	exponentOf := func(seconds float64) int {
		seconds = max(seconds, minSeconds)
		return int(math.Floor(math.Log10(seconds)))
	}
	low, high = math.MaxInt, math.MinInt
	for _, h := range histograms {
		low = min(low, exponentOf(h.Min()))
		high = max(high, exponentOf(h.Max())+1)
	}
	high = max(high, low+1) // a corrupt file may have a minimum above its maximum
	return low, high
}

// bucketCounts counts the operations in logarithmic buckets from 10^low to 10^high seconds.
func (h histogram) bucketCounts(low, high, bucketsPerDecade int) (counts []int64) {
	aboveStart := h.Count()
	for bucket := 1; bucket <= bucketsPerDecade*(high-low); bucket++ {
		endExponent := float64(low) + float64(bucket)/float64(bucketsPerDecade)
		aboveEnd := h.CountAbove(math.Pow(10, endExponent))
		counts = append(counts, aboveStart-aboveEnd)
		aboveStart = aboveEnd
	}
	return counts
}
