// Package plot builds the charts of latencies that the reports of several commands share.
package plot

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/text/units"
)

// DashPatterns distinguish lines of the same color. The first is a solid line.
var DashPatterns = [][]int{nil, {9, 5}, {2, 4}, {12, 4, 2, 4}, {5, 9}}

// ChartsOf returns the charts that have data, each with its table.
func ChartsOf(candidates ...*page.Chart) (charts []page.Chart) {
	for _, c := range candidates {
		if len(c.Series) > 0 {
			c.Table = chartTable(c)
			charts = append(charts, *c)
		}
	}
	return charts
}

// AddThresholds adds a horizontal line for each threshold with the given ID, such as fsync.p99. The label of
// each line begins with name.
func AddThresholds(c *page.Chart, thresholds []profiles.Threshold, id, name string) {
	for _, t := range thresholds {
		if t.ID() == id {
			c.AddLevel(t.Value, name+" "+DescribeLevel(t), string(t.Level))
		}
	}
}

// DescribeLevel returns a text such as "fails at 2 s".
func DescribeLevel(t profiles.Threshold) string {
	where := "at"
	switch {
	case t.Op.HigherIsBetter():
		where = "below"
	case t.Op == profiles.LessEqual:
		where = "above"
	}
	return fmt.Sprintf("%ss %s %s", t.Level, where, units.FormatValue(t.Value, t.BaseUnit()))
}

// maxChartRows limits the table of a chart.
const maxChartRows = 100

// chartTable returns the data of the chart, for screen readers and browsers without JavaScript. It has a row for
// each x and a column for each series. With too many points, each row covers several.
func chartTable(c *page.Chart) page.Part {
	p := page.Part{Title: c.Title, Columns: []string{c.XLabel}}
	for _, s := range c.Series {
		p.Columns = append(p.Columns, "#"+s.Label)
	}
	xs := distinctX(c)
	pointsPerRow := len(xs)/maxChartRows + 1
	if pointsPerRow > 1 {
		p.Footnote = "Each row has the highest values until the next row."
	}
	for points := range slices.Chunk(xs, pointsPerRow) {
		from, to := points[0], points[len(points)-1]
		row := []string{formatX(c, from)}
		for _, s := range c.Series {
			row = append(row, formatY(c, maxBetween(s, from, to)))
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// distinctX returns each x at which a series has a value, in ascending order.
func distinctX(c *page.Chart) (xs []float64) {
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
func maxBetween(s page.Series, from, to float64) (largest *float64) {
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

func formatX(c *page.Chart, x float64) string {
	switch c.X {
	case page.ByPercentile:
		quantile := 1 - 1/x
		return fmt.Sprintf("p%.7g", 100*quantile)
	case page.ByClock:
		return prose.WithDetail(page.Clock(c.Time.Origin.Add(units.FromSeconds(x))), prose.FormatSeconds(x))
	case page.BySeconds:
		return prose.FormatSeconds(x)
	case page.ByDate:
		return prose.FormatMinute(time.Unix(int64(x), 0))
	}
	return prose.FormatCount(x)
}

func formatY(c *page.Chart, y *float64) string {
	switch {
	case y == nil:
		return ""
	case c.InSeconds:
		return prose.FormatTime(*y) + " s"
	}
	return prose.FormatValue(*y, c.Unit)
}
