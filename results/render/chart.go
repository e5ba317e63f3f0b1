package render

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// chart is the input of charts.js. Values are in base units, and colors are the names of variables in
// style.css.
type chart struct {
	X      xKind      `json:"x"`
	XLabel string     `json:"x_label"`
	Unit   units.Unit `json:"unit"` // of the y axis
	// InSeconds shows times in seconds instead of milliseconds.
	InSeconds bool `json:"in_seconds,omitempty"`
	Log       bool `json:"log,omitempty"` // the y axis is logarithmic
	Stacked   bool `json:"stacked,omitempty"`
	Tall      bool `json:"tall,omitempty"`

	Series []series  `json:"series"`
	Levels []mark    `json:"levels,omitempty"` // horizontal lines at Y
	Events []mark    `json:"events,omitempty"` // vertical lines at X
	Dots   []mark    `json:"dots,omitempty"`   // labeled points
	Time   *timeAxis `json:"time,omitempty"`   // set for byClock

	title    string
	finding  string // the problem that the chart shows, if any
	evidence string // for the cause of that problem
	status   string // of that problem
	note     string // how to read the chart
}

// xKind is what the x axis of a chart shows.
type xKind string

const (
	byPercentile xKind = "percentile" // 1/(1-q), logarithmic
	byClock      xKind = "clock"      // seconds since the start of the run
	bySeconds    xKind = "seconds"    // seconds since the start of a round
	byLoad       xKind = "load"       // logarithmic, with a tick at each point
	byRound      xKind = "round"      // linear, with a tick at each point
	byDate       xKind = "date"       // Unix time in seconds
)

// series is one line of a chart. X ascends, and a nil in Y breaks the line.
type series struct {
	Label string     `json:"label"`
	Color string     `json:"color"`
	Dash  []int      `json:"dash,omitempty"` // the lengths of dashes and spaces, in pixels
	Style lineStyle  `json:"style,omitempty"`
	X     []float64  `json:"x"`
	Y     []*float64 `json:"y"`
}

// lineStyle is how a series is drawn. The default is a plain line.
type lineStyle string

const (
	boldLine   lineStyle = "bold"
	thinLine   lineStyle = "thin"
	faintLine  lineStyle = "faint"
	pointsOnly lineStyle = "points"
)

// mark is a labeled line or point.
type mark struct {
	X     float64 `json:"x"`
	Y     float64 `json:"y"`
	Label string  `json:"label"`
	Color string  `json:"color"`
}

// paletteSize is the number of series colors in style.css.
const paletteSize = 8

func seriesColor(i int) string { return "s" + strconv.Itoa(i%paletteSize) }

// Colors of style.css for marks and shades.
const (
	inkColor          = "ink" // as for text
	mutedColor        = "muted"
	passColor         = "pass"
	warnColor         = "warn"
	failColor         = "fail"
	inconclusiveColor = "inconclusive"
	stallColor        = "stall"
	waitColor         = "wait"
)

// statusColor returns the color of a status, which style.css names after it.
func statusColor(s results.Status) string { return s.String() }

// levelColor returns the color of a threshold's level, which style.css names after it.
func levelColor(l profiles.Level) string { return string(l) }

// The significant digits of a point in the page.
const (
	xDigits = 9
	yDigits = 4
)

// add appends a point. It ignores a point whose x is not finite or does not ascend. A y that is not finite
// breaks the line.
func (s *series) add(x, y float64) {
	if x != math.Trunc(x) { // a Unix time has more digits
		x = roundForJSON(x, xDigits)
	}
	ascends := len(s.X) == 0 || x > s.X[len(s.X)-1]
	if !measure.IsFinite(x) || !ascends {
		return
	}
	s.X = append(s.X, x)
	s.Y = append(s.Y, measure.FiniteOrNil(roundForJSON(y, yDigits)))
}

// endLine keeps the next point from being connected to the last one.
func (s *series) endLine() {
	const gap = 1e-3 // the break is a point without a y, whose x must ascend too
	if len(s.X) > 0 {
		lastX := s.X[len(s.X)-1]
		s.X = append(s.X, roundForJSON(lastX+gap, xDigits))
		s.Y = append(s.Y, nil)
	}
}

// roundForJSON rounds x to some significant digits, to keep the page small.
func roundForJSON(x float64, digits int) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64)
	return rounded
}

// hasData reports whether the chart has anything to plot. A page leaves out the other charts.
func (c *chart) hasData() bool { return len(c.Series) > 0 }

// canShow reports whether the y axis has a position for a value. A logarithmic axis has only positive values.
func (c *chart) canShow(y float64) bool {
	if !measure.IsFinite(y) {
		return false
	}
	return y > 0 || !c.Log
}

// addSeries adds the series that have a point to show.
func (c *chart) addSeries(candidates ...series) {
	for _, s := range candidates {
		if slices.ContainsFunc(s.Y, func(y *float64) bool { return y != nil && c.canShow(*y) }) {
			c.Series = append(c.Series, s)
		}
	}
}

// addLevel adds a horizontal line, unless the chart already has it.
func (c *chart) addLevel(y float64, label, color string) {
	level := mark{Y: roundForJSON(y, yDigits), Label: label, Color: color}
	if c.canShow(y) && !slices.Contains(c.Levels, level) {
		c.Levels = append(c.Levels, level)
	}
}

// addThresholds adds a horizontal line for each threshold with the given ID, such as fsync.p99. The label of
// each line begins with name.
func (c *chart) addThresholds(thresholds []profiles.Threshold, id, name string) {
	for _, t := range thresholds {
		if t.ID() == id {
			c.addLevel(t.Value, name+" "+describeLevel(t), levelColor(t.Level))
		}
	}
}

// describeLevel returns a text such as "fails at 2 s".
func describeLevel(t profiles.Threshold) string {
	where := "at"
	switch {
	case t.Op.HigherIsBetter():
		where = "below"
	case t.Op == profiles.LessEqual:
		where = "above"
	}
	return fmt.Sprintf("%ss %s %s", t.Level, where, formatThresholdValue(t.Metric, t.Value, t.BaseUnit()))
}

// maxChartRows limits the table of a chart.
const maxChartRows = 100

// table returns the data of the chart, for screen readers and browsers without JavaScript. It has a row for
// each x and a column for each series. With too many points, each row covers several.
func (c *chart) table() page.Part {
	p := page.Part{Title: c.title, Columns: []string{c.XLabel}}
	for _, s := range c.Series {
		p.Columns = append(p.Columns, "#"+s.Label)
	}
	xs := c.distinctX()
	pointsPerRow := len(xs)/maxChartRows + 1
	if pointsPerRow > 1 {
		p.Footnote = "Each row has the highest values until the next row."
	}
	for points := range slices.Chunk(xs, pointsPerRow) {
		from, to := points[0], points[len(points)-1]
		row := []string{c.formatX(from)}
		for _, s := range c.Series {
			row = append(row, c.formatY(s.maxBetween(from, to)))
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// distinctX returns each x at which a series has a value, in ascending order.
func (c *chart) distinctX() (xs []float64) {
	for _, s := range c.Series {
		for i, x := range s.X {
			if s.Y[i] != nil {
				xs = append(xs, x)
			}
		}
	}
	slices.Sort(xs)
	return slices.Compact(xs)
}

// maxBetween returns the largest value from one x to another, inclusive, or nil if there is none.
func (s *series) maxBetween(from, to float64) (largest *float64) {
	first, _ := slices.BinarySearch(s.X, from)
	for i := first; i < len(s.X) && s.X[i] <= to; i++ {
		y := s.Y[i]
		if y == nil {
			continue
		}
		if largest == nil || *y > *largest {
			largest = y
		}
	}
	return largest
}

func (c *chart) formatX(x float64) string {
	switch c.X {
	case byPercentile:
		quantile := 1 - 1/x
		return fmt.Sprintf("p%.7g", 100*quantile)
	case byClock:
		return withDetail(page.Clock(c.Time.Origin.Add(units.FromSeconds(x))), formatSeconds(x))
	case bySeconds:
		return formatSeconds(x)
	case byDate:
		return formatMinute(time.Unix(int64(x), 0))
	}
	return formatCount(x)
}

func (c *chart) formatY(y *float64) string {
	switch {
	case y == nil:
		return ""
	case c.InSeconds:
		return formatTime(*y) + " s"
	}
	return formatValue(*y, c.Unit)
}
