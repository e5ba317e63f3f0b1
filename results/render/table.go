package render

import (
	"strconv"

	"storebench/results"
	"storebench/results/measure"
)

// missing stands for a value that was not measured or has too few samples.
const missing = "-"

// milliseconds formats a latency given in seconds as milliseconds without a unit: three
// significant digits from 1 ms up, two below.
func milliseconds(seconds float64) string {
	ms := seconds * 1e3
	decimals := 3
	for _, from := range []float64{0.0995, 9.995, 99.95} {
		if ms >= from {
			decimals--
		}
	}
	return strconv.FormatFloat(ms, 'f', decimals, 64)
}

// percentileCells returns p50, p99, p99.9 and max in milliseconds, and the sample count.
func percentileCells(p results.Percentiles) []string {
	cell := func(seconds *float64, q float64) string {
		switch {
		case seconds == nil:
			return missing
		case p.LowerBound(q):
			return ">" + milliseconds(*seconds)
		}
		return milliseconds(*seconds)
	}
	return []string{cell(p.P50, .5), cell(p.P99, .99), cell(p.P999, .999), cell(p.Max, 1), measure.Comma(p.Count)}
}
