package plot

import (
	"math"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// pointsPerDecade is the resolution of a percentile curve.
const pointsPerDecade = 10

// NewPercentileChart returns an empty chart of latency by percentile. The x of quantile q is 1/(1-q), so p50
// is at 2, p90 at 10 and p99 at 100. The logarithmic axis thus spreads out the tail.
func NewPercentileChart(title string) *page.Chart {
	return &page.Chart{X: page.ByPercentile, XLabel: "percentile", Unit: units.Seconds, Log: true, Title: title}
}

// PercentileCurve plots the latency that one in x operations exceeds, up to the maximum at x = the sample
// count. As in the tables, lost operations count as the slowest, with the longest known latency.
func PercentileCurve(label, color string, d *measure.Distribution) page.Series {
	s := page.Series{Label: label, Color: color}
	if d.Lost() > 0 {
		s.Label = prose.WithDetail(label, "lower bound: "+d.DescribeLost())
	}
	total := sampleCount(d)
	for k := 0.0; math.Pow(10, k/pointsPerDecade) < total; k++ {
		x := page.RoundForJSON(math.Pow(10, k/pointsPerDecade), 2) // rounding puts points at p50, p75 and p95
		if x < total {
			latency, _ := d.QuantileOfAll(1 - 1/x)
			s.Add(x, latency)
		}
	}
	s.Add(total, d.WithCensored().Max())
	return s
}

// sampleCount returns the number of operations, including lost ones. It is at least 1.
func sampleCount(d *measure.Distribution) float64 { return float64(max(1, d.Count()+d.Lost())) }
