package evaluate

import (
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Timeline is the main latencies of a soak run over time.
type Timeline struct {
	Metrics   []results.MetricValue // of the whole run
	Intervals []Interval            // in order of time
	// Stalled is the share (0 to 1) of the measured time in which operations stalled.
	Stalled float64
}

// Interval is one row of a Timeline.
type Interval struct {
	At      float64                // seconds since the start of the run
	Metrics []*results.MetricValue // parallel to those of the Timeline; nil where nothing was measured
	Stalled float64                // share of the interval's measured time, 0 to 1
}

// timelineMetrics are the columns of a timeline.
var timelineMetrics = []struct {
	id, title string
	stat      profiles.Stat
}{
	{measure.BlockWrite, "Block write p99", profiles.Stat{Name: profiles.StatQuantile, Quantile: .99}},
	{measure.BlockWrite, "Block write max", profiles.Stat{Name: profiles.StatMax}},
	{measure.Fsync, "fsync p99", profiles.Stat{Name: profiles.StatQuantile, Quantile: .99}},
	{measure.Election, "Election", profiles.Stat{Name: profiles.StatMax}},
}

// timelineValues returns the values of those timelineMetrics that the run measured. Of several
// steps, the slowest counts.
func timelineValues(run *results.Run) (all []results.MetricValue) {
	for _, column := range timelineMetrics {
		var slowest *results.MetricValue
		for _, step := range run.Steps {
			value, ok := summarize(step.ByID(column.id), column.stat)
			if !ok || step.Informative {
				continue
			}
			if slowest == nil || value.Value > slowest.Value {
				slowest = &value
			}
		}
		if slowest != nil {
			slowest.Title = column.title
			all = append(all, *slowest)
		}
	}
	return all
}

// intervalWidths are the preferred widths of a timeline interval, in seconds.
var intervalWidths = []float64{1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 300, 600, 900, 1800, 3600}

// NewTimeline divides a soak run into at most the given number of intervals. It returns nil for
// other runs and for one without data. Each interval spans two rounds, so that none is empty.
func NewTimeline(run *results.Run, maxIntervals int) *Timeline {
	if !run.Profile.Soak {
		return nil
	}
	timeline := &Timeline{Metrics: timelineValues(run)}
	if len(timeline.Metrics) == 0 {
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
		s := Interval{At: at, Metrics: make([]*results.MetricValue, len(timeline.Metrics))}
		for _, c := range timelineValues(part) {
			if i := slices.IndexFunc(timeline.Metrics, func(f results.MetricValue) bool { return f.Title == c.Title }); i >= 0 {
				s.Metrics[i] = &c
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
