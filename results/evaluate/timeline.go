package evaluate

import (
	"slices"

	"storebench/results"
	"storebench/results/measure"
)

// Timeline is how a steady run went on: the profile's figures, stretch by stretch.
type Timeline struct {
	Figures   []results.KeyMetric // of the whole run
	Intervals []Interval          // in order of time
	// Stalled is the share (0 to 1) of the measured time in which operations stood still.
	Stalled float64
}

// Interval is a part of a run.
type Interval struct {
	At      float64              // seconds since the start of the run
	Figures []*results.KeyMetric // as those of the whole run; nil where nothing was measured
	Stalled float64
}

// even are the lengths that a stretch may have, in seconds, so that a reader can add them up.
var even = []float64{1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 300, 600, 900, 1800, 3600}

// NewTimeline is the timeline of a run in at most so many stretches; nil for a run that is
// not steady or has measured nothing. A stretch has two rounds of the steps that take turns,
// so that none is empty because a round began a moment late.
func NewTimeline(run *results.Run, most int) *Timeline {
	if !run.Profile.Steady {
		return nil
	}
	line := &Timeline{Figures: keyMetrics(run, nil)}
	if len(line.Figures) == 0 {
		return nil
	}
	turns, last := 0, 0.0 // when the last round began
	for step, m := range run.Measurements() {
		turns = max(turns, step.RoundsMeasured())
		for _, r := range m.Rounds {
			last = max(last, r.Start.Sub(run.Started).Seconds())
		}
	}
	width := max(last/float64(most), 2*last/float64(turns))
	if i := slices.IndexFunc(even, func(w float64) bool { return w >= width }); i >= 0 {
		width = even[i]
	}
	line.Stalled = stalledShare(run)
	for at := 0.0; at <= last; at += width {
		part := run.Window(at, at+width)
		s := Interval{At: at, Figures: make([]*results.KeyMetric, len(line.Figures))}
		for _, c := range keyMetrics(part, nil) {
			if i := slices.IndexFunc(line.Figures, func(f results.KeyMetric) bool { return f.Title == c.Title }); i >= 0 {
				s.Figures[i] = &c
			}
		}
		s.Stalled = stalledShare(part)
		line.Intervals = append(line.Intervals, s)
	}
	return line
}

// stalledShare is the share of the measured time in which operations stood still.
// Operations that all begin together wait for each other, and marks
// are what others wait for: neither tells of a volume that stands still.
func stalledShare(run *results.Run) float64 {
	stood, measured := 0.0, 0.0
	for _, step := range run.Steps {
		byRound := map[int64][]measure.Stall{}
		lasted := map[int64]float64{}
		for _, m := range step.Measurements {
			if m.Kind == measure.Whole || m.Kind == measure.Mark || m.Kind == measure.Harness {
				continue
			}
			for _, r := range m.Rounds {
				if r.Distribution != nil { // the metrics of a round began at the same time
					at := r.Start.UnixNano()
					byRound[at] = append(byRound[at], r.Distribution.Stalls...)
					lasted[at] = max(lasted[at], r.Elapsed)
				}
			}
		}
		for at, stalls := range byRound {
			measured += lasted[at]
			for _, s := range measure.Standstills(stalls) {
				stood += s.Seconds
			}
		}
	}
	if measured <= 0 {
		return 0
	}
	return min(1, stood/measured)
}
