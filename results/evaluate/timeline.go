package evaluate

import (
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// Interval is a part of a soak test.
type Interval struct {
	At      float64 // seconds since the start of the run
	Rounds  measure.Rounds
	Stalled float64 // the share of the measured time in which operations stalled, 0 to 1
}

// intervalWidths are the preferred widths of an interval, in seconds.
var intervalWidths = []float64{1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 300, 600, 900, 1800, 3600}

// Timeline divides a run into at most the given number of intervals. Each spans two rounds of the most
// frequent step, so that none is empty.
func Timeline(run *results.Run, maxIntervals int) (intervals []Interval) {
	rounds, last := 0, 0.0 // when the last round began
	for _, step := range run.Steps {
		rounds = max(rounds, roundsMeasured(run, step))
	}
	for _, r := range run.Rounds {
		last = max(last, run.Since(r.Start))
	}
	if rounds == 0 {
		return nil
	}
	width := max(last/float64(maxIntervals), 2*last/float64(rounds))
	if i := slices.IndexFunc(intervalWidths, func(w float64) bool { return w >= width }); i >= 0 {
		width = intervalWidths[i]
	}
	for at := 0.0; at <= last; at += width {
		from := run.Started.Add(units.FromSeconds(at))
		part := run.Rounds.Between(from, from.Add(units.FromSeconds(width)))
		intervals = append(intervals, Interval{At: at, Rounds: part, Stalled: StalledShare(part)})
	}
	return intervals
}

// StalledShare returns the share of the measured time in which operations stalled, 0 to 1.
func StalledShare(rounds measure.Rounds) float64 {
	stalled, measured := 0.0, 0.0
	for _, r := range rounds {
		var stalls []measure.Stall
		counts := false
		for _, m := range r.Measurements {
			if m.Latency != nil && !m.Metric.Is(metrics.Batch) {
				stalls, counts = append(stalls, m.Latency.Stalls...), true
			}
		}
		if counts {
			measured += r.Elapsed
		}
		for _, s := range measure.MergeStalls(stalls) {
			stalled += s.Seconds
		}
	}
	if measured <= 0 {
		return 0
	}
	return min(1, stalled/measured)
}
