package page

import (
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/internal/text/units"
)

// Chart is the input of charts.js. Values are in base units, and colors are the names of variables in
// style.css.
type Chart struct {
	X      XKind      `json:"x"`
	XLabel string     `json:"x_label"`
	Unit   units.Unit `json:"unit"` // of the y axis
	// InSeconds shows times in seconds instead of milliseconds.
	InSeconds bool `json:"in_seconds,omitempty"`
	Log       bool `json:"log,omitempty"` // the y axis is logarithmic
	Stacked   bool `json:"stacked,omitempty"`

	Series []Series  `json:"series"`
	Levels []Mark    `json:"levels,omitempty"` // horizontal lines at Y
	Events []Mark    `json:"events,omitempty"` // vertical lines at X
	Dots   []Mark    `json:"dots,omitempty"`   // labeled points
	Time   *TimeAxis `json:"time,omitempty"`   // set for ByClock
	// Suitable is the range of x that the answer recommends.
	Suitable *Span `json:"suitable,omitempty"`

	Title string `json:"-"`
	Note  string `json:"-"` // how to read the chart
	Table Part   `json:"-"` // the same data, for screen readers and browsers without JavaScript
	// Leads puts the first chart of a part above the others, at the full width.
	Leads bool `json:"-"`
}

// TimeAxis is the clock that the time charts of a page share. Positions are in seconds since Origin.
type TimeAxis struct {
	Origin time.Time `json:"origin"`
	From   float64   `json:"from"`
	To     float64   `json:"to"`
	Steps  []Span    `json:"steps,omitempty"`
	Shades []Shade   `json:"shades,omitempty"`
}

// Span is an interval of an x axis.
type Span struct {
	From  float64 `json:"from"`
	To    float64 `json:"to"`
	Label string  `json:"label,omitempty"`
}

// Shade is a set of shaded intervals with one entry in the legend.
type Shade struct {
	Label string `json:"label"`
	Color string `json:"color"`
	Spans []Span `json:"spans"`
}

// XKind is what the x axis of a chart shows.
type XKind string

const (
	ByPercentile XKind = "percentile" // 1/(1-q), logarithmic
	ByClock      XKind = "clock"      // seconds since the start of the run
	BySeconds    XKind = "seconds"    // seconds since the start of a round
	ByLoad       XKind = "load"       // logarithmic, with a tick at each point
	ByMonth      XKind = "month"      // months from now
	ByDate       XKind = "date"       // Unix time in seconds
)

// Series is one line of a chart. X ascends, and a nil in Y breaks the line.
type Series struct {
	Label string     `json:"label"`
	Color string     `json:"color"`
	Dash  []int      `json:"dash,omitempty"` // the lengths of dashes and spaces, in pixels
	Style LineStyle  `json:"style,omitempty"`
	X     []float64  `json:"x"`
	Y     []*float64 `json:"y"`
}

// LineStyle is how a series is drawn. The default is a plain line.
type LineStyle string

const (
	BoldLine   LineStyle = "bold"
	ThinLine   LineStyle = "thin"
	PointsOnly LineStyle = "points"
)

// Mark is a labeled line or point.
type Mark struct {
	X     float64 `json:"x"`
	Y     float64 `json:"y"`
	Label string  `json:"label"`
	Color string  `json:"color"`
}

// PaletteSize is the number of series colors in style.css.
const PaletteSize = 8

// SeriesColor returns the color of the series with an index.
func SeriesColor(i int) string { return "s" + strconv.Itoa(i%PaletteSize) }

// Colors of style.css for marks and shades.
const (
	InkColor   = "ink" // as for text
	MutedColor = "muted"
	FailColor  = "fail"
	StallColor = "stall"
	WaitColor  = "wait"
)

// The significant digits of a point in the page.
const (
	xDigits = 9
	yDigits = 4
)

// Add appends a point. It ignores a point whose x is not finite or does not ascend. A y that is not finite
// breaks the line.
func (s *Series) Add(x, y float64) {
	if x != math.Trunc(x) { // a Unix time has more digits
		x = RoundForJSON(x, xDigits)
	}
	ascends := len(s.X) == 0 || x > s.X[len(s.X)-1]
	if !isFinite(x) || !ascends {
		return
	}
	s.X = append(s.X, x)
	if isFinite(y) {
		s.Y = append(s.Y, new(RoundForJSON(y, yDigits)))
	} else {
		s.Y = append(s.Y, nil)
	}
}

// EndLine keeps the next point from being connected to the last one.
func (s *Series) EndLine() {
	const gap = 1e-3 // the break is a point without a y, whose x must ascend too
	if len(s.X) > 0 {
		lastX := s.X[len(s.X)-1]
		s.X = append(s.X, RoundForJSON(lastX+gap, xDigits))
		s.Y = append(s.Y, nil)
	}
}

// RoundForJSON rounds x to some significant digits, to keep the page small.
func RoundForJSON(x float64, digits int) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64)
	return rounded
}

// CanShow reports whether the y axis has a position for a value. A logarithmic axis has only positive values.
func (c *Chart) CanShow(y float64) bool {
	if !isFinite(y) {
		return false
	}
	return y > 0 || !c.Log
}

// AddSeries adds the series that have a point to show.
func (c *Chart) AddSeries(candidates ...Series) {
	for _, s := range candidates {
		if slices.ContainsFunc(s.Y, func(y *float64) bool { return y != nil && c.CanShow(*y) }) {
			c.Series = append(c.Series, s)
		}
	}
}

// AddLevel adds a horizontal line, unless the chart already has it.
func (c *Chart) AddLevel(y float64, label, color string) {
	level := Mark{Y: RoundForJSON(y, yDigits), Label: label, Color: color}
	if c.CanShow(y) && !slices.Contains(c.Levels, level) {
		c.Levels = append(c.Levels, level)
	}
}

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }
