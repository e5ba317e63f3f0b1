package page

import (
	"math"
	"slices"
	"strings"
)

// isCompact reports whether the table of p has marks or pictures, or has its title as the header of its first column. In
// text, that header then serves as its title.
func (p Part) isCompact() bool {
	return p.Outcomes != nil || p.Histograms != nil || len(p.Columns) > 0 && p.Columns[0] == p.Title
}

// withDrawnCells returns p with its marks, bars and histograms as characters in its cells, for a table of some width.
func (p Part) withDrawnCells(width int) Part {
	p.Columns = slices.Clone(p.Columns)
	p.Rows = slices.Clone(p.Rows)
	for i, outcome := range p.Outcomes {
		p.Rows[i] = slices.Clone(p.Rows[i])
		p.Rows[i][0] = outcome.Mark() + " " + p.Rows[i][0]
	}
	for _, used := range p.columnWidths() {
		width -= used + columnGap
	}
	var remarkWidth int
	for _, remark := range p.Remarks {
		remarkWidth = max(remarkWidth, displayWidth(remark))
	}
	if remarkWidth > 0 {
		width -= remarkWidth + columnGap
	}

	switch {
	case p.Histograms != nil && width >= minHistogramWidth:
		p.addColumn(drawHistograms(p.Histograms, width))
	case p.Bars != nil && width >= minBarWidth:
		var bars []string
		for _, fill := range p.Bars {
			bars = append(bars, drawBar(fill, min(width, maxBarWidth)))
		}
		p.addColumn("", bars)
	default:
		p.Histograms = nil // so that Markdown does not take the last column for a picture
	}
	if remarkWidth > 0 {
		p.addColumn("", p.Remarks)
	}
	return p
}

// addColumn adds a column with a cell for each row. It replaces the elements of Rows.
func (p *Part) addColumn(header string, cells []string) {
	p.Columns = append(slices.Clip(p.Columns), header)
	for i, cell := range cells {
		p.Rows[i] = append(slices.Clip(p.Rows[i]), cell)
	}
}

// The widths of pictures, in characters.
const (
	minHistogramWidth = 10
	minBarWidth       = 5
	maxBarWidth       = 10
)

// drawBar draws a bar that is full at 1, and fills at least one column. It returns "" unless fill is above 0.
func drawBar(fill float64, width int) string {
	if fill > 0 {
		filled := int(math.Ceil(min(fill, 1) * float64(width)))
		return strings.Repeat("█", filled) + strings.Repeat("░", width-filled)
	}
	return ""
}

// AddColumnIfItFits adds a column with a cell for each row, unless a terminal of the default width would then split the
// table.
func (p *Part) AddColumnIfItFits(header string, cells []string) {
	wider := *p
	wider.Rows = slices.Clone(p.Rows)
	wider.addColumn(header, cells)
	if len(wider.withDrawnCells(defaultWidth).columnGroups(defaultWidth)) == 1 {
		*p = wider
	}
}
