package render

import (
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// pointsPerDecade is the resolution of a percentile curve.
const pointsPerDecade = 10

// newPercentileChart returns an empty chart of latency against 1/(1-q), whose logarithmic axis spreads out the tail.
func newPercentileChart(title string) *chart {
	return &chart{X: byPercentile, XLabel: "percentile", Unit: units.Seconds, Log: true, Tall: true, title: title}
}

// percentileCurve plots the latency that one in x operations exceeds, up to the maximum at x = the sample count.
// As in the tables, lost operations count as the slowest, with the longest known latency.
func percentileCurve(label, color string, d *measure.Distribution) series {
	s := series{Label: label, Color: color}
	if d.Lost() > 0 {
		s.Label = withDetail(label, "lower bound: "+d.DescribeLost())
	}
	total := sampleCount(d)
	for k := 0.0; math.Pow(10, k/pointsPerDecade) < total; k++ {
		x := roundForJSON(math.Pow(10, k/pointsPerDecade), 2) // rounding puts points at p50, p75 and p95
		if x < total {
			latency, _ := d.QuantileOfAll(1 - 1/x)
			s.add(x, latency)
		}
	}
	s.add(total, d.AtLeast().Max())
	return s
}

func sampleCount(d *measure.Distribution) float64 { return float64(max(1, d.Count()+d.Lost())) }

// percentileChart plots the operations of the latency table with their thresholds, and any other latency that missed
// one. The stream groups share a curve, except that the group with the worst miss stands for its metric.
func (r Check) percentileChart() *chart {
	c := newPercentileChart("Latency by percentile")
	c.note = "Each curve ends at its maximum. A triangle is a threshold: the curve of its color must pass below it."
	// The samples of the stall probe are weighted by their duration, so its percentiles are not those of operations.
	problems := slices.DeleteFunc(r.Verdict.Problems(), func(f evaluate.Finding) bool {
		return !isLatencyThreshold(f) || f.Metric() == metrics.IOStall
	})
	for _, m := range r.Run.Rounds.Metrics() {
		i := slices.IndexFunc(problems, func(f evaluate.Finding) bool { return f.Metric() == m })
		if i < 0 && !m.Is(metrics.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(m)
		label := chartLabel(m)
		if i >= 0 {
			readings = readings.Of(problems[i].Subject)
			label = withDetail(label, problems[i].Subject)
		}
		d := readings.Merged()
		if samples := d.AtLeast().Count(); samples == 0 || samples == 1 && i < 0 { // one sample is no curve
			continue
		}
		curve := percentileCurve(label, seriesColor(len(c.Series)), d)
		switch {
		case i >= 0:
			curve.Style = boldLine
		case len(problems) > 0:
			curve.Style = faintLine
		}
		c.addSeries(curve)
		for _, t := range r.Run.Thresholds {
			if x, ok := percentileOf(t.Stat, d); ok && t.Metric == m && c.canShow(t.Value) {
				text := m.Title() + " " + t.Stat.String() + " " + describeLevel(t)
				c.Targets = append(c.Targets, mark{x, t.Value, text, curve.Color})
			}
		}
	}
	return c
}

// percentileOf returns the x of a statistic on the curve of d. ok is false if the statistic is no point of a curve.
func percentileOf(stat profiles.Stat, d *measure.Distribution) (x float64, ok bool) {
	switch stat.Name {
	case profiles.StatMax:
		return sampleCount(d), true
	case profiles.StatQuantile:
		return roundForJSON(1/(1-stat.Quantile), 6), stat.Quantile < 1
	}
	return 0, false
}

// isLatencyThreshold reports whether f is a threshold on a measured latency distribution.
func isLatencyThreshold(f evaluate.Finding) bool {
	return f.Metric().Is(metrics.Histogram) && f.Threshold.BaseUnit() == units.Seconds && f.Value != nil
}

// chartLabel names a metric in a chart, where lastChecksum must be recognizable as the read latency.
func chartLabel(m metrics.Metric) string {
	if m == metrics.LastChecksum {
		return withDetail(m.Title(), "cold read")
	}
	return m.Title()
}
