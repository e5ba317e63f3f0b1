package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/measure"
)

// chart is the input of charts.js. Data has a column of x values and one per series; nil is a gap.
type chart struct {
	Kind   string          `json:"kind"` // percentile, time, stack or load
	Unit   measure.Unit    `json:"unit"`
	Series []string        `json:"series"`
	Data   [][]*float64    `json:"data"`
	Stalls [][2]float64    `json:"stalls,omitempty"` // start and end x of each stall
	Syncs  []float64       `json:"syncs,omitempty"`  // x of each dashed vertical line
	Load   *referenceLines `json:"load,omitempty"`
	// InSeconds shows times in seconds instead of milliseconds.
	InSeconds bool `json:"in_seconds,omitempty"`

	caption string
	marks   []legendMark
	xLabel  string
	formatX func(x float64) string
	// lastUnit is that of the last series, if it differs from Unit.
	lastUnit measure.Unit
}

// latencySeries is one line of a latency chart.
type latencySeries struct {
	label        string
	readings     measure.Readings
	distribution *measure.Distribution // of all readings
}

// operationCharts plots the operations of the latency table, by percentile and over time. The stream groups share
// a line, since a chart has six colors.
func (r Check) operationCharts() []chart {
	var lines []latencySeries
	for _, m := range r.Run.Rounds.Metrics() {
		if !m.Is(measure.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(m)
		if d := readings.Merged(); d.Count() > 0 {
			lines = append(lines, latencySeries{m.Title(), readings, d})
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return []chart{percentileChart(lines), timeChart(r.Run.Started, lines, nil)}
}

// pointsPerDecade is the resolution of a percentile curve.
const pointsPerDecade = 12

// percentileChart plots latency against 1/(1-q) on a logarithmic axis, which spreads out the tail.
func percentileChart(lines []latencySeries) chart {
	c := chart{
		Kind: "percentile", Unit: measure.Seconds, caption: "Latency by percentile", xLabel: "percentile",
		formatX: func(x float64) string { return fmt.Sprintf("%.6g%%", 100*(1-1/x)) },
		Data:    make([][]*float64, len(lines)+1),
	}
	for _, l := range lines {
		c.Series = append(c.Series, l.label)
	}
	for _, x := range percentilePoints(lines) {
		c.Data[0] = append(c.Data[0], &x)
		for i, l := range lines {
			c.Data[i+1] = append(c.Data[i+1], latencyExceededBy(l.distribution, x))
		}
	}
	return c
}

// percentilePoints returns the x values of a percentile chart: evenly spaced on the logarithmic axis,
// plus the sample count of each line, which is the x of its maximum.
func percentilePoints(lines []latencySeries) []float64 {
	var xs []float64
	maxTotal := 1.0
	for _, l := range lines {
		total := float64(l.distribution.Count() + l.distribution.Lost())
		xs, maxTotal = append(xs, total), max(maxTotal, total)
	}
	for k := 0; math.Pow(10, float64(k)/pointsPerDecade) < maxTotal; k++ {
		xs = append(xs, math.Pow(10, float64(k)/pointsPerDecade))
	}
	slices.Sort(xs)
	return slices.Compact(xs)
}

// latencyExceededBy returns the latency that one in x operations exceeds, or nil if there are too few
// samples. Lost operations count as the slowest, so the curve ends before them.
func latencyExceededBy(d *measure.Distribution, x float64) *float64 {
	total := float64(d.Count() + d.Lost())
	rank := (1 - 1/x) * total
	if x == total && d.Lost() == 0 {
		return logAxisValue(d.Max())
	}
	if x > total || rank > float64(d.Count()) {
		return nil
	}
	return logAxisValue(d.Quantile(rank / float64(d.Count())))
}

// logAxisValue rounds x, or returns nil if a logarithmic axis cannot show it.
func logAxisValue(x float64) *float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return nil
	}
	return roundForJSON(x)
}

// roundForJSON rounds x to four significant digits, more than a histogram has, to keep the output
// small.
func roundForJSON(x float64) *float64 {
	rounded, err := strconv.ParseFloat(strconv.FormatFloat(x, 'e', 3, 64), 64)
	if err != nil {
		return nil
	}
	return &rounded
}

// timeChart plots the max latency of each time slice, in seconds since origin. Stalls are marked, and so are
// the operations of syncs.
func timeChart(origin time.Time, lines []latencySeries, syncs measure.Readings) chart {
	position := func(r measure.Reading) float64 { return roundToTenth(r.Start.Sub(origin).Seconds()) }
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "Max latency over time", xLabel: "elapsed time",
		formatX: formatSeconds, Data: make([][]*float64, len(lines)+1),
	}
	rows := map[float64][]*float64{}
	row := func(x float64) []*float64 {
		if rows[x] == nil {
			rows[x] = make([]*float64, len(lines))
		}
		return rows[x]
	}
	for i, l := range lines {
		c.Series = append(c.Series, l.label)
		for _, r := range l.readings {
			start := position(r)
			row(start + r.Elapsed + roundGap) // an empty row breaks the line between two rounds
			if r.Latency == nil {
				continue
			}
			for _, s := range r.Latency.Slices() {
				values := row(roundToTenth(start + s.Start))
				values[i] = maxOptional([]*float64{values[i], logAxisValue(s.Max)})
			}
			for _, s := range r.Latency.Stalls {
				c.Stalls = append(c.Stalls, [2]float64{start + max(0, s.At-s.Seconds), start + s.At})
			}
		}
	}
	for _, x := range slices.Sorted(maps.Keys(rows)) {
		c.Data[0] = append(c.Data[0], &x)
		for i, y := range rows[x] {
			c.Data[i+1] = append(c.Data[i+1], y)
		}
	}
	c.Data = downsample(c.Data, maxPoints)
	if c.Stalls = mergeIntervals(c.Stalls); len(c.Stalls) > 0 {
		c.marks = append(c.marks, legendMark{"stall", "an operation took ≥ 0.5 s"})
	}
	for _, r := range syncs {
		if r.Latency != nil {
			for _, s := range r.Latency.Slices() {
				c.Syncs = append(c.Syncs, position(r)+s.Start+s.Width/2)
			}
		}
	}
	if slices.Sort(c.Syncs); len(c.Syncs) > 0 {
		c.marks = append(c.marks, legendMark{"sync", "sync"})
	}
	return c
}

// roundGap is the distance in seconds from the end of a round to the break in its line. The last slice
// may start at the very end of the round.
const roundGap = 0.05

// mergeIntervals merges overlapping intervals, because many writers see the same stall.
func mergeIntervals(spans [][2]float64) [][2]float64 {
	slices.SortFunc(spans, func(a, b [2]float64) int { return cmp.Compare(a[0], b[0]) })
	merged := spans[:0]
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s[0] <= merged[last][1] {
			merged[last][1] = max(merged[last][1], s[1])
			continue
		}
		merged = append(merged, s)
	}
	return merged
}

// roundToTenth rounds to 0.1 s, so that the metrics of a round, whose clocks start slightly apart,
// share a row.
func roundToTenth(s float64) float64 { return math.Round(s*10) / 10 }

// Charts and their tables are downsampled to these sizes.
const (
	maxPoints    = 600
	maxChartRows = 120
)

// downsample reduces columns to about maxRows rows by taking the maximum of adjacent ones. It keeps
// gaps.
func downsample(columns [][]*float64, maxRows int) [][]*float64 {
	span := (len(columns[0]) + maxRows - 1) / maxRows
	if span <= 1 {
		return columns
	}
	out := make([][]*float64, len(columns))
	for from := 0; from < len(columns[0]); {
		to := from + 1
		end := min(len(columns[0]), from+span)
		for to < end && !isGap(columns, to) && !isGap(columns, to-1) {
			to++
		}
		out[0] = append(out[0], columns[0][from])
		for i, column := range columns[1:] {
			out[i+1] = append(out[i+1], maxOptional(column[from:to]))
		}
		from = to
	}
	return out
}

// isGap reports whether no series has a value in row.
func isGap(columns [][]*float64, row int) bool {
	return !slices.ContainsFunc(columns[1:], func(column []*float64) bool { return column[row] != nil })
}

// table returns the data of the chart as a table, for screen readers and browsers without JavaScript.
func (c chart) table() html.Table {
	t := html.Table{Caption: c.caption, Header: append([]string{c.xLabel}, c.Series...)}
	data := downsample(c.Data, maxChartRows)
	for row := range data[0] {
		if isGap(data, row) {
			continue
		}
		cells := []string{c.formatX(*data[0][row])}
		for _, column := range data[1:] {
			cell := formatOptional(column[row], c.Unit)
			if c.InSeconds && column[row] != nil {
				cell = formatTime(*column[row]) + " s"
			}
			cells = append(cells, cell)
		}
		if c.lastUnit != "" {
			cells[len(cells)-1] = formatOptional(data[len(data)-1][row], c.lastUnit)
		}
		t.Rows = append(t.Rows, cells)
	}
	return t
}

// maxOptional returns the largest non-nil value, or nil.
func maxOptional(values []*float64) *float64 {
	var largest *float64
	for _, x := range values {
		if x != nil && (largest == nil || *x > *largest) {
			largest = x
		}
	}
	return largest
}

// referenceLines holds the reference lines of a latency-by-load chart. Zero omits a line.
type referenceLines struct {
	Unit        measure.Unit `json:"unit"` // of the x axis
	Recommended float64      `json:"recommended,omitempty"`
	Limit       float64      `json:"limit,omitempty"`
	// Verdicts has the status at each x, for a chart of trials.
	Verdicts []results.Status `json:"verdicts,omitempty"`
	// Thresholds has those of each series, for a chart of trials.
	Thresholds [][]thresholdLine `json:"thresholds,omitempty"`
}

// thresholdLine is a horizontal line of a chart.
type thresholdLine struct {
	Value  float64        `json:"value"`
	Status results.Status `json:"status"` // of a miss
	Label  string         `json:"label"`
}
