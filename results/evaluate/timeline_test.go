package evaluate

import (
	"math"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
)

// figured is a steady run with its median over time.
func figured(t *testing.T, minutes int, latency func(minute float64) time.Duration) *results.Run {
	t.Helper()
	f, err := profiles.ParseKeyMetric("disk.write p50")
	if err != nil {
		t.Fatal(err)
	}
	f.Title = "Write, p50"
	run := hours(t, minutes, 1, latency)
	run.Profile.KeyMetrics = []profiles.KeyMetric{f}
	return run
}

func TestTimeline(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		minutes int
		width   float64 // seconds of a stretch
		rows    int
	}{
		{"half an hour", 30, 120, 15},
		{"an hour", 60, 120, 30},
		{"six hours", 360, 900, 24},
		{"ended after three minutes", 3, 120, 2},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			run := figured(t, tc.minutes, from(0, 1e9, 1e9))
			run.Ended = run.Ended.Add(time.Second) // it closes, and measures nothing
			line := NewTimeline(run, 30)
			if len(line.Intervals) != tc.rows {
				t.Fatalf("%d stretches, want %d", len(line.Intervals), tc.rows)
			}
			for i, s := range line.Intervals {
				if s.At != float64(i)*tc.width || s.Figures[0] == nil {
					t.Errorf("stretch %d: %+v", i, s)
				}
			}
		})
	}
	run := figured(t, 30, from(0, 1e9, 1e9))
	run.Profile.Soak = false
	if line := NewTimeline(run, 30); line != nil {
		t.Errorf("a run that is not steady: %+v", line)
	}
}

// A minute in which each write takes 3 s is one in sixty that stands still.
func TestTimelineStalled(t *testing.T) {
	line := NewTimeline(figured(t, 60, from(3*time.Second, 30, 31)), 60)
	stalled := 0
	for _, s := range line.Intervals {
		if s.Stalled > 0 {
			stalled++
			if s.At != 30*60 || s.Stalled < 0.4 {
				t.Errorf("%+v", s)
			}
		}
	}
	if stalled != 1 || math.Abs(line.Stalled-1./60) > 0.01 {
		t.Errorf("%d minutes with stalls, %v of the time", stalled, line.Stalled)
	}
}
