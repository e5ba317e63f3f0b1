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

// newPercentileChart returns an empty chart of latency by percentile. The x of quantile q is 1/(1-q), so p50
// is at 2, p90 at 10 and p99 at 100. The logarithmic axis thus spreads out the tail.
func newPercentileChart(title string) *chart {
	return &chart{X: byPercentile, XLabel: "percentile", Unit: units.Seconds, Log: true, Tall: true, title: title}
}

// percentileCurve plots the latency that one in x operations exceeds, up to the maximum at x = the sample
// count. As in the tables, lost operations count as the slowest, with the longest known latency.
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
	s.add(total, d.WithCensored().Max())
	return s
}

// sampleCount returns the number of operations, including lost ones. It is at least 1.
func sampleCount(d *measure.Distribution) float64 { return float64(max(1, d.Count()+d.Lost())) }

// percentileChart plots a curve for each operation of the latency table, and for any other latency that has a
// problem. A curve pools all stream groups, unless its metric has a problem: it then shows only the group
// with the most severe one.
func (r Check) percentileChart() *chart {
	c := newPercentileChart("Latency by percentile")
	// The samples of the stall probe are weighted by their duration, so its percentiles are not those of
	// operations.
	problems := slices.DeleteFunc(r.Verdict.Problems(), func(f evaluate.Finding) bool {
		return !isLatencyThreshold(f) || f.Metric() == metrics.IOStall
	})
	for _, m := range r.Run.Rounds.Metrics() {
		worst := slices.IndexFunc(problems, func(f evaluate.Finding) bool { return f.Metric() == m })
		hasProblem := worst >= 0
		if !hasProblem && !m.Is(metrics.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(m)
		label := chartLabel(m)
		minSamples := int64(2) // a single sample makes no curve, and is plotted only if it is a problem
		if hasProblem {
			subject := problems[worst].Subject
			readings = readings.Of(subject)
			label = withDetail(label, subject)
			minSamples = 1
		}
		latencies := readings.Merged()
		if latencies.WithCensored().Count() < minSamples {
			continue
		}
		curve := percentileCurve(label, seriesColor(len(c.Series)), latencies)
		switch {
		case hasProblem:
			curve.Style = boldLine
		case len(problems) > 0:
			curve.Style = faintLine
		}
		c.addSeries(curve)
	}
	return c
}

// percentileX returns the x of a statistic on the curve of d. ok is false for a statistic that is not on the
// curve, such as a rate.
func percentileX(stat profiles.Stat, d *measure.Distribution) (x float64, ok bool) {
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
