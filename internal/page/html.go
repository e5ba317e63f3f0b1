package page

import (
	"io"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"storebench/internal/units"
)

// HTML writes the page as one self-contained HTML file.
func (p Page) HTML(w io.Writer) error {
	headline := p.Answer[0]
	p.Answer = p.Answer[1:]
	return writeHTML(w, struct {
		Page
		Heading, Summary string
	}{p, headline.Name, headline.Value})
}

// printWidth is the width of a printed table row in characters.
const printWidth = 123

// Tables splits the table into groups of columns that fit on a printed page.
func (p Part) Tables() (tables []Part) {
	if len(p.Rows) == 0 {
		return nil
	}
	width := printWidth
	if p.KeepTogether { // the browser wraps the cells
		width = math.MaxInt32
	}
	for _, group := range p.columnGroups(width) {
		t := Part{Title: p.Title, RowStatus: p.RowStatus}
		if tables == nil {
			t.Headroom = p.Headroom
		}
		for _, c := range group {
			t.Columns = append(t.Columns, p.Columns[c])
		}
		for _, row := range p.Rows {
			cells := make([]string, len(group))
			for i, c := range group {
				cells[i] = row[c]
			}
			t.Rows = append(t.Rows, cells)
		}
		tables = append(tables, t)
	}
	return tables
}

// CodeWidth returns the characters in the longest line of Code, by which a narrow screen scales it.
func (p Part) CodeWidth() (width int) {
	for line := range strings.Lines(p.Code) {
		width = max(width, utf8.RuneCountInString(line))
	}
	return width
}

// StatusOf returns the status of a table row, or "" if it has none.
func (p Part) StatusOf(row int) string {
	if p.RowStatus == nil {
		return ""
	}
	return p.RowStatus[row]
}

// HeadroomBar is the position of a bar in percent of its axis. It extends from the threshold to the
// right for a pass, and to the left for a failure.
type HeadroomBar struct{ Left, Width int }

// HeadroomBar places the headroom of a row on a logarithmic axis from 0.1× to 1,000×. It returns nil if
// the headroom is unknown.
func (p Part) HeadroomBar(row int) *HeadroomBar {
	const (
		decades      = 4  // on the axis
		decadesBelow = 1  // to the left of the threshold
		threshold    = 25 // its position, in percent of the axis
	)
	x := p.Headroom[row]
	if math.IsNaN(x) {
		return nil
	}
	fraction := max(0, (math.Log10(x)+decadesBelow)/decades)
	at := int(math.Round(100 * min(1, fraction)))
	left, right := min(at, threshold), max(at, threshold)
	return &HeadroomBar{Left: left, Width: max(1, right-left)}
}

// Bar is one bucket of a strip in SVG coordinates.
type Bar struct {
	X, Y, Height int
	Title        string
}

const (
	barWidth  = 10
	barHeight = 24
)

// Width returns the width of a row in SVG coordinates.
func (s Strip) Width() int { return len(s.Rows[0].Counts) * barWidth }

// Bars returns the bars of the buckets of row that are not empty.
func (s Strip) Bars(row StripRow) (bars []Bar) {
	for i, n := range row.Counts {
		if n > 0 {
			height := max(2, int(n*barHeight/row.Max()))
			at := s.Start.Add(time.Duration(i) * s.Step)
			bars = append(bars, Bar{i * barWidth, barHeight - height, height, units.Plural(n, "line") + " from " + Clock(at)})
		}
	}
	return bars
}
