package capacity_test

import (
	"math"
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/evaluate"
)

// TestCapacityBeyondWhatWasTried: what was carried is extrapolated to where the limit of 10 ms would break, as far as
// a line explains it and the volume has room.
func TestCapacityBeyondWhatWasTried(t *testing.T) {
	for _, test := range []struct {
		name      string
		took      map[float64]int // ms by value
		volume    int64
		sustained float64 // to 3 %
		says      string
	}{
		{"in a line", map[float64]int{1000: 1, 2000: 2, 4000: 4}, 1e9, 10000, "extrapolated from 3 values up to 4,000: Longest write < 10 ms; if it goes on to grow in a line"},
		{"the volume ends first", map[float64]int{1000: 1, 2000: 2, 4000: 4}, 6000, 6000, "all that the volume holds"},
		{"too few", map[float64]int{1000: 1, 2000: 2}, 1e9, 2000, "2 values are too few"},
		{"in no line", map[float64]int{1000: 1, 2000: 2, 4000: 9}, 1e9, 4000, "56 %, and 20 % is the most"},
		{"measured", map[float64]int{1000: 1, 2000: 2, 4000: 20}, 1e9, 2000, "at 4,000/s: Longest write: 20 ms"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := plannedRun(t, test.took, nil)
			run.Plan.Dimensions[0].Extrapolate, run.Volume.SizeBytes = true, test.volume
			f := evaluate.Run(run).Findings[0]
			if f.Status != results.Pass || f.Observed == nil || math.Abs(*f.Observed/test.sustained-1) > .03 || !strings.Contains(f.Reason(), test.says) {
				t.Errorf("%v, carried %v: %s", f.Status, f.Observed, f.Reason())
			}
		})
	}
}
