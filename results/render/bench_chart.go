package render

import (
	"cmp"
	"slices"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
)

// dashPatterns distinguish lines of the same color. The first is a solid line.
var dashPatterns = [][]int{nil, {9, 5}, {2, 4}, {12, 4, 2, 4}, {5, 9}}

func dashPattern(i int) []int { return dashPatterns[i%len(dashPatterns)] }

// leadCharts returns the chart of the headline, if there is one: the latency distributions of the load that the
// semaphore's size affected most, or else of the slowest operation.
func (r Bench) leadCharts() []*chart {
	subject, _ := capacity.Slowest(r.tables)
	varied := "concurrency"
	if effect := capacity.MostAffected(r.tables); effect != nil && effect.Small.Latency.Count > 0 {
		subject = effect.Small
		varied = "semaphore"
	}
	if subject.Latency.Count < 2 { // a single sample makes no curve
		return nil
	}
	t := r.tableOf(subject)
	load := cellName(t, subject, varied)
	t.Rows = slices.DeleteFunc(slices.Clone(t.Rows), func(row capacity.Row) bool {
		return cellName(t, row, varied) != load
	})
	c := newPercentileChart(withDetail(benchTitle(t)+": latency by percentile", load))
	c.addSeries(r.cellCurves(t, t.Rows)...)
	return []*chart{c}
}

// charts plots the latency distributions and the rates of the cells of t.
func (r Bench) charts(t capacity.Table) (charts []*chart) {
	sizeAndCipher := func(row capacity.Row) string { return cellName(t, row, "concurrency", "semaphore") }
	for _, rows := range results.GroupBy(t.Rows, sizeAndCipher) {
		c := newPercentileChart(withDetail(benchTitle(t)+": latency by percentile", sizeAndCipher(rows[0])))
		c.addSeries(r.cellCurves(t, rows)...)
		charts = append(charts, c)
	}
	if !measuresSingleOperations(t.Metric) { // a round is one event, which has no rate
		return charts
	}
	if len(r.Cells) == 1 { // with several cells, the rounds alternate, and a line over time would mix them
		charts = append(charts, newTimeAxis(&r.Recording).metricChart(t.Metric))
	}
	for _, a := range axes {
		if a.isNumeric() && a.varies(t) {
			return append(charts, rateChart(t, a))
		}
	}
	return append(charts, roundRatesChart(t))
}

// cellCurves returns the percentile curves of rows. With several concurrencies, each has a color, and each
// semaphore size has a dash pattern, of which the last is solid. With one concurrency, each semaphore size
// has a color.
func (r Bench) cellCurves(t capacity.Table, rows []capacity.Row) (curves []series) {
	byConcurrency := results.GroupBy(rows, func(row capacity.Row) int { return row.Concurrency })
	for concurrencyIndex, group := range byConcurrency {
		for semaphoreIndex, row := range group {
			label := cmp.Or(cellName(t, row, "size", "cipher"), benchTitle(t))
			latencies := r.Rounds.OfStep(row.Step).Readings(t.Metric).Merged()
			curve := percentileCurve(label, seriesColor(semaphoreIndex), latencies)
			if len(byConcurrency) > 1 {
				indexFromEnd := len(group) - 1 - semaphoreIndex
				curve.Color = seriesColor(concurrencyIndex)
				curve.Dash = dashPattern(indexFromEnd)
			}
			curves = append(curves, curve)
		}
	}
	return curves
}

// rateChart plots ops/s against x, with a line for each combination of the other settings.
func rateChart(t capacity.Table, x axis) *chart {
	c := &chart{X: byLoad, XLabel: x.name, Unit: units.PerSecond, title: benchTitle(t) + ": ops/s by " + x.name}
	lineName := func(row capacity.Row) string { return cmp.Or(cellName(t, row, x.name), "ops/s") }
	for i, rows := range results.GroupBy(t.Rows, lineName) {
		// The dash pattern changes each time that the colors repeat.
		s := series{Label: lineName(rows[0]), Color: seriesColor(i), Dash: dashPattern(i / paletteSize)}
		slices.SortFunc(rows, func(a, b capacity.Row) int { return x.number(a.Settings) - x.number(b.Settings) })
		for _, row := range rows {
			if row.Rate != nil {
				s.add(float64(x.number(row.Settings)), *row.Rate)
			}
		}
		c.addSeries(s)
	}
	return c
}

// roundRatesChart plots the ops/s of each round, for cells that have no setting to plot them against.
func roundRatesChart(t capacity.Table) *chart {
	c := &chart{X: byRound, XLabel: "round", Unit: units.PerSecond, title: benchTitle(t) + ": ops/s by round"}
	for i, row := range t.Rows {
		s := series{Label: cmp.Or(cellName(t, row), "ops/s"), Color: seriesColor(i)}
		for k, rate := range row.Rates {
			s.add(float64(k+1), rate)
		}
		c.addSeries(s)
	}
	return c
}
