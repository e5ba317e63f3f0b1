package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/measure"
)

// chart is the data of a chart as the page's script draws it: columns of x and
// of each series, null where nothing is known.
type chart struct {
	Kind   string       `json:"kind"` // percentile, time, stack or load
	Unit   measure.Unit `json:"unit"`
	Series []string     `json:"series"`
	Data   [][]*float64 `json:"data"`
	Stalls [][2]float64 `json:"stalls,omitempty"` // from and to
	Syncs  []float64    `json:"syncs,omitempty"`
	Rounds [][2]float64 `json:"rounds,omitempty"` // where each begins, and when in seconds of the run
	Load   *loadMarks   `json:"load,omitempty"`

	caption string
	marks   []htmlMark
	x       string // name of the x column
	words   func(x float64) string
}

// latencyLine is one metric of a step in its charts.
type latencyLine struct {
	label  string
	metric measure.Measurement
	whole  *measure.Distribution
}

// operationCharts plots the operations of the latency table.
func operationCharts(r Report) []chart {
	var lines []latencyLine
	for _, op := range r.Operations() {
		lines = append(lines, latencyLine{operationTitle(op), op.Measurement, measure.MergedRounds(op.Measurement.Rounds)})
	}
	return latencyCharts(r.Run, lines, nil)
}

// stepCharts plots the latencies and compositions of a step.
func stepCharts(run *results.Run, step results.Step) []chart {
	var lines []latencyLine
	var syncs []measure.Round
	for _, m := range step.Measurements {
		if m.Unit == measure.Seconds {
			lines = append(lines, latencyLine{metricName(m), m, measure.MergedRounds(m.Rounds)})
		}
		if m.Kind == measure.Mark {
			syncs = append(syncs, m.Rounds...)
		}
	}
	charts := append(latencyCharts(run, lines, syncs), stackCharts(step)...)
	for i := range charts {
		charts[i].caption += ", " + step.Title()
	}
	return charts
}

// latencyCharts plots the lines that have samples, by percentile and over time.
func latencyCharts(run *results.Run, lines []latencyLine, syncs []measure.Round) []chart {
	lines = slices.DeleteFunc(lines, func(l latencyLine) bool { return l.whole.Count() == 0 })
	if len(lines) == 0 {
		return nil
	}
	return []chart{percentileChart(lines), timeChart(run, lines, syncs)}
}

// pointsPerDecade is how finely a percentile curve is drawn.
const pointsPerDecade = 12

// percentileChart plots latency against 1/(1-q) on a logarithmic axis, which spreads out the tail.
func percentileChart(lines []latencyLine) chart {
	c := chart{
		Kind: "percentile", Unit: measure.Seconds, caption: "Latency by percentile", x: "percentile",
		words: func(x float64) string { return fmt.Sprintf("%.6g %%", 100*(1-1/x)) }, Data: make([][]*float64, len(lines)+1),
	}
	for _, l := range lines {
		c.Series = append(c.Series, l.label)
	}
	for _, x := range shares(lines) {
		c.Data[0] = append(c.Data[0], &x)
		for i, l := range lines {
			c.Data[i+1] = append(c.Data[i+1], atShare(l.whole, x))
		}
	}
	return c
}

// shares are the places at which the curves are known: so many to a power of
// ten, and for each curve its longest operation.
func shares(lines []latencyLine) []float64 {
	var all []float64
	most := 1.0
	for _, l := range lines {
		total := float64(l.whole.Count() + l.whole.Lost())
		all, most = append(all, total), max(most, total)
	}
	for k := 0; math.Pow(10, float64(k)/pointsPerDecade) < most; k++ {
		all = append(all, math.Pow(10, float64(k)/pointsPerDecade))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// atShare is the latency that one in x operations exceeds, nil where that is not
// known.
func atShare(d *measure.Distribution, x float64) *float64 {
	total := float64(d.Count() + d.Lost())
	rank := (1 - 1/x) * total
	if x == total && d.Lost() == 0 {
		return positive(d.Max())
	}
	if x > total || rank > float64(d.Count()) {
		return nil
	}
	return positive(d.Quantile(rank / float64(d.Count())))
}

// positive is what an axis by powers of ten can show.
func positive(x float64) *float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return nil
	}
	return short(x)
}

// short has so few digits that a page stays small.
func short(x float64) *float64 {
	short, err := strconv.ParseFloat(strconv.FormatFloat(x, 'e', 3, 64), 64)
	if err != nil {
		return nil
	}
	return &short
}

// timeChart plots the max latency of each time slice. Rounds are placed side by side, without the
// time between them. Stalls are marked, and so are the operations of the rounds in syncs.
func timeChart(run *results.Run, lines []latencyLine, syncs []measure.Round) chart {
	axis := turnsOf(run, lines)
	c := chart{
		Kind: "time", Unit: measure.Seconds, caption: "Max latency over time", x: "seconds of the run",
		words: func(x float64) string { return formatSeconds(axis.time(x)) }, Data: make([][]*float64, len(lines)+1),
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
		for _, r := range l.metric.Rounds {
			start := axis.at(sinceStart(run, r))
			row(start + r.Elapsed + roundGap) // an empty row breaks the line between two rounds
			if r.Distribution == nil {
				continue
			}
			for _, s := range r.Distribution.Slices() {
				row(tenth(start + s.Start))[i] = positive(s.Max)
			}
			for _, s := range r.Distribution.Stalls {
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
	c.Data = thinned(c.Data, maxPoints)
	for _, r := range axis {
		c.Rounds = append(c.Rounds, [2]float64{r.at, r.from})
	}
	if c.Stalls = joinSpans(c.Stalls); len(c.Stalls) > 0 {
		c.marks = append(c.marks, htmlMark{"stall", "stall of 0.5 s or more"})
	}
	for _, r := range syncs {
		if r.Distribution != nil {
			for _, s := range r.Distribution.Slices() {
				c.Syncs = append(c.Syncs, axis.at(sinceStart(run, r))+s.Start+s.Width/2)
			}
		}
	}
	if slices.Sort(c.Syncs); len(c.Syncs) > 0 {
		c.marks = append(c.marks, htmlMark{"sync", "sync"})
	}
	return c
}

// turn is a round on the axis of measured time: when it began, in seconds of the
// run, and where it stands.
type turn struct{ from, at float64 }

// turns are the rounds of a step in order of time.
type turns []turn

func turnsOf(run *results.Run, lines []latencyLine) turns {
	lasted := map[float64]float64{}
	for _, l := range lines {
		for _, r := range l.metric.Rounds {
			from := tenth(sinceStart(run, r))
			lasted[from] = max(lasted[from], r.Elapsed)
		}
	}
	var all turns
	at := 0.0
	for _, from := range slices.Sorted(maps.Keys(lasted)) {
		all = append(all, turn{from, at})
		at = tenth(at + lasted[from] + 5*roundGap)
	}
	return all
}

// at is where a second of the run stands, which lies in a round.
func (all turns) at(second float64) float64 {
	for _, t := range slices.Backward(all) {
		if tenth(second) >= t.from {
			return t.at + tenth(second) - t.from
		}
	}
	return 0
}

// time is the second of the run that stands somewhere.
func (all turns) time(at float64) float64 {
	for _, t := range slices.Backward(all) {
		if at >= t.at {
			return t.from + at - t.at
		}
	}
	return 0
}

// roundGap is where a curve is broken after a round, in seconds: behind the last
// slice, which may begin as the round ends. The next round stands further off.
const roundGap = 0.05

// joinSpans joins spans that overlap: operations of many writers wait for one
// and the same stall.
func joinSpans(spans [][2]float64) [][2]float64 {
	slices.SortFunc(spans, func(a, b [2]float64) int { return cmp.Compare(a[0], b[0]) })
	joined := spans[:0]
	for _, s := range spans {
		if last := len(joined) - 1; last >= 0 && s[0] <= joined[last][1] {
			joined[last][1] = max(joined[last][1], s[1])
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// sinceStart is when a round began, in seconds of the run; below 0 for one of an earlier run that it went on from.
func sinceStart(run *results.Run, r measure.Round) float64 {
	return r.Start.Sub(run.Started).Seconds()
}

// tenth rounds to a tenth of a second, so that the metrics of a round, whose
// clocks began a moment apart, stand in one row.
func tenth(s float64) float64 { return math.Round(s*10) / 10 }

// How many points a chart has at most, and rows its table: more are thinned.
const (
	maxPoints    = 600
	maxChartRows = 120
)

// thinned takes the largest values of neighbours until there are at most so many
// rows. A row of nothing, where a curve is broken, stays.
func thinned(columns [][]*float64, most int) [][]*float64 {
	span := (len(columns[0]) + most - 1) / most
	if span <= 1 {
		return columns
	}
	thin := make([][]*float64, len(columns))
	for from := 0; from < len(columns[0]); {
		to := from + 1
		for to < len(columns[0]) && to < from+span && !unknown(columns, to) && !unknown(columns, to-1) {
			to++
		}
		thin[0] = append(thin[0], columns[0][from])
		for i, column := range columns[1:] {
			thin[i+1] = append(thin[i+1], largest(column[from:to]))
		}
		from = to
	}
	return thin
}

// unknown says whether nothing is known in a row.
func unknown(columns [][]*float64, row int) bool {
	return !slices.ContainsFunc(columns[1:], func(column []*float64) bool { return column[row] != nil })
}

// table is the same as the chart, for who cannot see it.
func (c chart) table() html.Table {
	t := html.Table{Caption: c.caption, Header: append([]string{c.x}, c.Series...)}
	data := thinned(c.Data, maxChartRows)
	for row := range data[0] {
		if unknown(data, row) {
			continue
		}
		cells := []string{c.words(*data[0][row])}
		for _, column := range data[1:] {
			cells = append(cells, formatOptional(column[row], c.Unit))
		}
		t.Rows = append(t.Rows, cells)
	}
	return t
}

func largest(values []*float64) *float64 {
	var most *float64
	for _, x := range values {
		if x != nil && (most == nil || *x > *most) {
			most = x
		}
	}
	return most
}

// loadMarks are the lines in a chart of a latency over the load. One that is 0 is not there.
type loadMarks struct {
	Unit    measure.Unit `json:"unit"` // of the load
	Limit   float64      `json:"limit,omitempty"`
	Carried float64      `json:"carried,omitempty"`
	Knee    float64      `json:"knee,omitempty"`
}
