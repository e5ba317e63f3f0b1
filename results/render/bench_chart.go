package render

import (
	"cmp"
	"slices"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
)

// dashPatterns tell lines of the same color apart.
var dashPatterns = [][]int{nil, {9, 5}, {2, 4}, {12, 4, 2, 4}, {5, 9}}

// charts plots the latency distributions and the rates of the cells of t.
func (r Bench) charts(t capacity.Table) (charts []*chart) {
	sizeAndCipher := func(row capacity.Row) string { return cellName(t, row, "concurrency", "semaphore") }
	for _, rows := range results.GroupBy(t.Rows, sizeAndCipher) {
		c := newPercentileChart(withDetail(benchTitle(t)+": latency by percentile", sizeAndCipher(rows[0])))
		c.note = "Each curve ends at its maximum."
		c.addSeries(r.cellCurves(t, rows)...)
		charts = append(charts, c)
	}
	if !measuresSingleOperations(t.Metric) { // a round is one event, which has no rate
		return charts
	}
	if len(r.Cells) == 1 { // the rounds of several cells alternate
		charts = append(charts, newTimeAxis(&r.Recording).metricChart(t.Metric))
	}
	if i := slices.IndexFunc(axes, func(a axis) bool { return a.number != nil && a.varies(t) }); i >= 0 {
		return append(charts, rateChart(t, axes[i]))
	}
	return append(charts, roundRatesChart(t))
}

// cellCurves returns the percentile curves of rows, with a color per concurrency and a dash pattern per semaphore size.
func (r Bench) cellCurves(t capacity.Table, rows []capacity.Row) (curves []series) {
	groups := results.GroupBy(rows, func(row capacity.Row) int { return row.Concurrency })
	for i, group := range groups {
		for k, row := range group {
			label := cmp.Or(cellName(t, row, "size", "cipher"), benchTitle(t))
			curve := percentileCurve(label, seriesColor(k), r.Rounds.OfStep(row.Step).Readings(t.Metric).Merged())
			if len(groups) > 1 {
				curve.Color = seriesColor(i)
				curve.Dash = dashPatterns[(len(group)-1-k)%len(dashPatterns)]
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
		s := series{Label: lineName(rows[0]), Color: seriesColor(i), Dash: dashPatterns[i/paletteSize%len(dashPatterns)]}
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
