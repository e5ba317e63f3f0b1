package page

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"storebench/internal/text/escape"
	"storebench/internal/text/units"
)

// htmlPage is the input of page.html.tmpl.
type htmlPage struct {
	Page
	Tested, OtherScope Lines // below the headline, and at the end of the page
	// Cards come before OtherScope, and Charts and Details after it.
	Cards, Charts, Details []Part
	HasCharts              bool
}

// writeHTML writes the page as one self-contained file. All text is escaped, and control characters are replaced.
func (p Page) writeHTML(w io.Writer, o Options) error {
	tested := min(2, len(p.Scope))
	data := htmlPage{Page: p, Tested: p.Scope[:tested], OtherScope: p.Scope[tested:]}
	for _, part := range p.Parts {
		hasCharts := len(part.Charts) > 0
		switch {
		case part.Empty() && !hasCharts, part.Visibility == OnRequest && p.Ticket && !o.Histogram:
			continue
		case part.Visibility == Shown, part.Visibility == Verbose:
			data.Cards = append(data.Cards, part)
		default:
			data.Details = append(data.Details, part)
		}
		data.HasCharts = data.HasCharts || hasCharts
	}

	if last := len(data.Cards) - 1; last >= 0 && data.Cards[last].Empty() { // it has only charts
		data.Charts = data.Cards[last:]
		data.Cards = data.Cards[:last]
	}

	var out bytes.Buffer
	if err := templates.ExecuteTemplate(&out, "page.html.tmpl", data); err != nil {
		return fmt.Errorf("render HTML: %w", err)
	}
	_, err := w.Write(bytes.Map(escape.Printable, out.Bytes()))
	return err
}

// The characters that fit in a table row.
const (
	paperWidth = 123
	phoneWidth = 36
)

// htmlTable is the input of table.html.tmpl: some columns of a part.
type htmlTable struct {
	Part
	Shown []int          // the indexes of the columns
	Wide  bool           // on a phone, each row must wrap
	Plot  *histogramPlot // nil without histograms
}

// htmlTables splits the table of p into groups of columns that fit on paper. The first has the bars or histograms.
func htmlTables(p Part) (tables []htmlTable) {
	if len(p.Rows) == 0 {
		return nil
	}
	groups := p.columnGroups(paperWidth)
	if p.KeepTogether { // the browser wraps the cells
		groups = p.columnGroups(math.MaxInt32)
	}
	if len(groups) == 0 { // the table has only one column
		groups = [][]int{{0}}
	}
	widths := p.columnWidths()
	for _, group := range groups {
		var width int
		for _, column := range group {
			width += widths[column] + columnGap
		}
		plot := plotHistograms(p.Histograms)
		wide := width > phoneWidth || plot != nil || p.Bars != nil
		tables = append(tables, htmlTable{Part: p, Shown: group, Wide: wide, Plot: plot})
		p.Bars = nil
		p.Remarks = nil
		p.Histograms = nil
	}
	return tables
}

// CellClass returns the CSS classes that align a cell, and let it wrap if its text is long.
func (t htmlTable) CellClass(row, column int) string {
	const maxUnwrapped = 14
	switch {
	case !t.IsText(column):
		return ""
	case displayWidth(t.Rows[row][column]) > maxUnwrapped:
		return "text prose"
	}
	return "text"
}

// StatusOf returns the status of a table row, or "" if it has none.
func (p Part) StatusOf(row int) string {
	switch {
	case p.RowStatus != nil:
		return p.RowStatus[row]
	case p.Outcomes != nil:
		return p.Outcomes[row].Status()
	}
	return ""
}

// CodeWidth returns the characters in the longest line of Code, by which a narrow screen scales it.
func (p Part) CodeWidth() (width int) {
	for line := range strings.Lines(p.Code) {
		width = max(width, utf8.RuneCountInString(line))
	}
	return width
}

// svgBar is a bar of a histogram or a strip. Its lengths are fractions of the picture, which has no fixed size.
type svgBar struct {
	Left, Width, Height float64
	Tooltip             string
}

// svgBars returns a bar for each count above 0. scale converts a fraction of the largest count to a height.
func svgBars(counts []int64, scale func(float64) float64, tooltip func(i int) string) (bars []svgBar) {
	const minHeight = 0.05 // keeps a single outlier visible
	width := 1 / float64(len(counts))
	peak := float64(slices.Max(counts))
	for i, count := range counts {
		if count > 0 {
			height := max(minHeight, scale(float64(count)/peak))
			bars = append(bars, svgBar{Left: float64(i) * width, Width: width, Height: height, Tooltip: tooltip(i)})
		}
	}
	return bars
}

// Bars returns the picture of a row.
func (s Strip) Bars(row StripRow) []svgBar {
	linear := func(fraction float64) float64 { return fraction }
	return svgBars(row.Counts, linear, func(i int) string {
		at := s.Start.Add(time.Duration(i) * s.Step)
		return units.Plural(row.Counts[i], "line") + " from " + Clock(at)
	})
}

// histogramPlot is the histograms of a table on their shared axis. Positions are fractions of the axis.
type histogramPlot struct {
	Ticks         []axisTick
	Rows          []histogramRow
	HasThresholds bool
}

type axisTick struct {
	At    float64
	Label string
	Minor bool // a narrow axis omits the label
}

type histogramRow struct {
	Color          string
	Bars           []svgBar
	ThresholdAt    float64
	ThresholdLabel string // empty without a threshold
}

// plotHistograms returns nil if the histograms have no samples.
func plotHistograms(histograms []Histogram) *histogramPlot {
	axis := axisOf(histograms)
	if axis.decades() == 0 {
		return nil
	}
	for _, h := range histograms {
		if decade, ok := h.thresholdDecade(); ok {
			axis.start = min(axis.start, int(decade))
			axis.end = max(axis.end, int(math.Ceil(decade)))
		}
	}

	plot := &histogramPlot{Ticks: axis.ticks()}
	for _, h := range histograms {
		row := histogramRow{Color: SeriesColor(h.Series), Bars: axis.bars(h)}
		if decade, ok := h.thresholdDecade(); ok {
			row.ThresholdAt = axis.position(decade)
			row.ThresholdLabel = units.FormatValue(h.Threshold, units.Seconds)
			plot.HasThresholds = true
		}
		plot.Rows = append(plot.Rows, row)
	}
	return plot
}

// thresholdDecade returns the decades from 1 µs to the threshold. ok is false if h has none that an axis can show.
func (h Histogram) thresholdDecade() (decade float64, ok bool) {
	const lastDecade = 10 // about three hours
	decade = math.Log10(h.Threshold) - firstExponent
	return decade, decade >= 0 && decade <= lastDecade
}

func (a latencyAxis) position(decade float64) float64 {
	return (decade - float64(a.start)) / float64(a.decades())
}

func (a latencyAxis) ticks() (ticks []axisTick) {
	const maxNarrowDecades = 5
	for decade := a.start; decade <= a.end; decade++ {
		number, unit := decadeLabel(decade)
		minor := a.decades() > maxNarrowDecades && (decade-a.start)%2 == 1
		ticks = append(ticks, axisTick{At: a.position(float64(decade)), Label: number + " " + unit, Minor: minor})
	}
	return ticks
}

// bars returns the picture of h. Its heights are square roots, because a linear scale would flatten the tail.
func (a latencyAxis) bars(h Histogram) []svgBar {
	counts := a.counts(h, BucketsPerDecade)
	return svgBars(counts, math.Sqrt, func(i int) string {
		bucket := a.start*BucketsPerDecade + i
		from := "0"
		if bucket > 0 {
			from = units.FormatValue(BucketEnd(bucket-1), units.Seconds)
		}
		to := units.FormatValue(BucketEnd(bucket), units.Seconds)
		return fmt.Sprintf("%s to %s: %s", from, to, units.Plural(counts[i], "operation"))
	})
}
