package evaluate

import (
	"slices"

	"storebench/results"
	"storebench/results/measure"
)

// Timeline is the key metrics of a soak run over time.
type Timeline struct {
	KeyMetrics []results.KeyMetric // of the whole run
	Intervals  []Interval          // in order of time
	// Stalled is the share (0 to 1) of the measured time in which operations stalled.
	Stalled float64
}

// Interval is one row of a Timeline.
type Interval struct {
	At         float64              // seconds since the start of the run
	KeyMetrics []*results.KeyMetric // parallel to those of the Timeline; nil where nothing was measured
	Stalled    float64              // share of the interval's measured time, 0 to 1
}

// intervalWidths are the preferred widths of a timeline interval, in seconds.
var intervalWidths = []float64{1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 300, 600, 900, 1800, 3600}

// NewTimeline divides a soak run into at most the given number of intervals. It returns nil for
// other runs and for one without data. Each interval spans two rounds, so that none is empty.
func NewTimeline(run *results.Run, maxIntervals int) *Timeline {
	if !run.Profile.Soak {
		return nil
	}
	timeline := &Timeline{KeyMetrics: keyMetrics(run, nil)}
	if len(timeline.KeyMetrics) == 0 {
		return nil
	}
	rounds, last := 0, 0.0 // when the last round began
	for step, m := range run.Measurements() {
		rounds = max(rounds, step.RoundsMeasured())
		for _, r := range m.Rounds {
			last = max(last, r.Start.Sub(run.Started).Seconds())
		}
	}
	width := max(last/float64(maxIntervals), 2*last/float64(rounds))
	if i := slices.IndexFunc(intervalWidths, func(w float64) bool { return w >= width }); i >= 0 {
		width = intervalWidths[i]
	}
	timeline.Stalled = stalledShare(run)
	for at := 0.0; at <= last; at += width {
		part := run.Window(at, at+width)
		s := Interval{At: at, KeyMetrics: make([]*results.KeyMetric, len(timeline.KeyMetrics))}
		for _, c := range keyMetrics(part, nil) {
			if i := slices.IndexFunc(timeline.KeyMetrics, func(f results.KeyMetric) bool { return f.Title == c.Title }); i >= 0 {
				s.KeyMetrics[i] = &c
			}
		}
		s.Stalled = stalledShare(part)
		timeline.Intervals = append(timeline.Intervals, s)
	}
	return timeline
}

// stalledShare returns the share of the measured time in which operations stalled. It ignores
// batches, whose operations wait for each other, markers, for which others wait, and harness delays.
func stalledShare(run *results.Run) float64 {
	stalled, measured := 0.0, 0.0
	for _, step := range run.Steps {
		byRound := map[int64][]measure.Stall{}
		elapsed := map[int64]float64{}
		for _, m := range step.Measurements {
			if m.Kind == measure.Batch || m.Kind == measure.Marker || m.Kind == measure.Harness {
				continue
			}
			for _, r := range m.Rounds {
				if r.Distribution != nil { // the metrics of a round began at the same time
					at := r.Start.UnixNano()
					byRound[at] = append(byRound[at], r.Distribution.Stalls...)
					elapsed[at] = max(elapsed[at], r.Elapsed)
				}
			}
		}
		for at, stalls := range byRound {
			measured += elapsed[at]
			for _, s := range measure.MergeStalls(stalls) {
				stalled += s.Seconds
			}
		}
	}
	if measured <= 0 {
		return 0
	}
	return min(1, stalled/measured)
}
