package evaluate

import (
	"math"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// workloadSoak returns a soak run that measures the block write latency.
func workloadSoak(t *testing.T, minutes int, latency func(minute float64) time.Duration) *results.Run {
	t.Helper()
	run := soakRun(t, minutes, 1, latency)
	run.Steps[0].Measurements[0].ID = measure.BlockWrite
	return run
}

func TestTimeline(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		minutes int
		width   float64 // seconds per interval
		rows    int
	}{
		{"half an hour", 30, 120, 15},
		{"an hour", 60, 120, 30},
		{"six hours", 360, 900, 24},
		{"ended after three minutes", 3, 120, 2},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			run := workloadSoak(t, tc.minutes, slowDuring(0, 1e9, 1e9))
			run.Ended = run.Ended.Add(time.Second) // cleanup time, without measurements
			timeline := NewTimeline(run, 30)
			if len(timeline.Intervals) != tc.rows {
				t.Fatalf("%d intervals, want %d", len(timeline.Intervals), tc.rows)
			}
			for i, s := range timeline.Intervals {
				if s.At != float64(i)*tc.width || s.Metrics[0] == nil {
					t.Errorf("interval %d: %+v", i, s)
				}
			}
		})
	}
	run := workloadSoak(t, 30, slowDuring(0, 1e9, 1e9))
	run.Profile.Soak = false
	if timeline := NewTimeline(run, 30); timeline != nil {
		t.Errorf("NewTimeline() = %+v for a run that is not a soak, want nil", timeline)
	}
}

// One minute of 3 s writes in an hour is a stalled share of 1/60.
func TestTimelineStalled(t *testing.T) {
	timeline := NewTimeline(workloadSoak(t, 60, slowDuring(3*time.Second, 30, 31)), 60)
	stalled := 0
	for _, s := range timeline.Intervals {
		if s.Stalled > 0 {
			stalled++
			if s.At != 30*60 || s.Stalled < 0.4 {
				t.Errorf("stalled interval = %+v, want minute 30 with a share of at least 0.4", s)
			}
		}
	}
	if stalled != 1 || math.Abs(timeline.Stalled-1./60) > 0.01 {
		t.Errorf("%d minutes with stalls, %v of the time", stalled, timeline.Stalled)
	}
}
