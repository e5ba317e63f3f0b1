package benchreport

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/text/units"
)

func dashPattern(i int) []int { return plot.DashPatterns[i%len(plot.DashPatterns)] }

// charts plots the test cases of t. The first chart is the main one. It shows the statistic on which the answer rests,
// against the concurrency or else the size of the I/O semaphore. If neither varies, it shows the latency by percentile.
func (r benchBuilder) charts(t benchmark.Table) (charts []*page.Chart) {
	i := slices.IndexFunc(axes, func(a axis) bool { return a.isNumeric() && a.varies(t) })
	if i >= 0 {
		rate := chartAlong(axes[i], t, benchTitle(t)+": ops/s", func(row benchmark.Row) *float64 { return row.Rate })
		rate.Unit = units.PerSecond
		charts = append(charts, r.statisticChart(axes[i], t), rate)
	}
	sizeAndCipher := func(row benchmark.Row) string { return caseName(t, row, "concurrency", "semaphore") }
	for _, rows := range results.GroupBy(t.Rows, sizeAndCipher) {
		c := plot.NewPercentileChart(prose.WithDetail(benchTitle(t)+": latency by percentile", sizeAndCipher(rows[0])))
		c.AddSeries(r.caseCurves(t, rows)...)
		charts = append(charts, c)
	}
	// With several test cases, the rounds alternate, and a line over time would mix them.
	if len(r.Cases) == 1 && plot.MeasuresSingleOperations(t.Metric) {
		charts = append(charts, plot.NewTimeAxis(&r.Recording).MetricChart(t.Metric))
	}
	return charts
}

// caseCurves returns the percentile curves of rows. With several concurrencies, each has a color, and each
// semaphore size has a dash pattern, of which the last is solid. With one concurrency, each semaphore size
// has a color.
func (r benchBuilder) caseCurves(t benchmark.Table, rows []benchmark.Row) (curves []page.Series) {
	byConcurrency := results.GroupBy(rows, func(row benchmark.Row) int { return row.Concurrency })
	for concurrencyIndex, group := range byConcurrency {
		for semaphoreIndex, row := range group {
			label := cmp.Or(caseName(t, row, "size", "cipher"), benchTitle(t))
			latencies := r.Rounds.OfStep(row.Step).Readings(t.Metric).Merged()
			curve := plot.PercentileCurve(label, page.SeriesColor(semaphoreIndex), latencies)
			if len(byConcurrency) > 1 {
				indexFromEnd := len(group) - 1 - semaphoreIndex
				curve.Color = page.SeriesColor(concurrencyIndex)
				curve.Dash = dashPattern(indexFromEnd)
			}
			curves = append(curves, curve)
		}
	}
	return curves
}

// SmallerSizeNote explains a chart or a table in which the default size of the I/O semaphore has the worst tail.
const SmallerSizeNote = "A small semaphore can have the shorter tail, because operations take turns instead of competing. " +
	"That is no reason to choose it while the larger size exceeds no threshold."

// statisticChart plots the statistic by which t is judged, with its thresholds.
func (r benchBuilder) statisticChart(x axis, t benchmark.Table) *page.Chart {
	statistic := r.found.StatisticOf(t)
	c := chartAlong(x, t, statisticTitle(t, statistic), func(row benchmark.Row) *float64 {
		o, measured := row.Observe(statistic)
		if !measured {
			return nil
		}
		return &o.Value
	})
	c.Unit = statistic.Metric.Unit()
	c.Log = c.Unit == units.Seconds
	for _, row := range t.Rows {
		for _, threshold := range row.Thresholds {
			level := page.Mark{Y: threshold.Value, Label: "check " + verbOf(threshold.Level), Color: string(threshold.Level)}
			if benchmark.StatisticOf(threshold) == statistic && !slices.Contains(c.Levels, level) {
				c.Levels = append(c.Levels, level)
			}
		}
	}
	if t.SmallerSizeLooksFaster(statistic) {
		c.Note = SmallerSizeNote
	}
	if t.Metric == metrics.Fsync && len(c.Levels) > 0 {
		c.Note = "The threshold applies at concurrency 1."
	}
	return c
}

// chartAlong plots a value against one setting, with a line for each combination of the other settings.
func chartAlong(x axis, t benchmark.Table, title string, value func(benchmark.Row) *float64) *page.Chart {
	c := &page.Chart{X: page.ByLoad, XLabel: x.name, Title: title + " by " + x.name}
	lineName := func(row benchmark.Row) string { return cmp.Or(caseName(t, row, x.name), benchTitle(t)) }
	for i, rows := range results.GroupBy(t.Rows, lineName) {
		// The dash pattern changes each time that the colors repeat.
		s := page.Series{Label: lineName(rows[0]), Color: page.SeriesColor(i), Dash: dashPattern(i / page.PaletteSize)}
		slices.SortFunc(rows, func(a, b benchmark.Row) int { return x.number(a.Settings) - x.number(b.Settings) })
		for _, row := range rows {
			if y := value(row); y != nil {
				s.Add(float64(x.number(row.Settings)), *y)
			}
		}
		c.AddSeries(s)
	}
	return c
}
