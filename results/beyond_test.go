package results

import (
	"math"
	"strings"
	"testing"
)

// TestCapacityBeyondWhatWasTried: what was carried is extrapolated to where the limit of 10 ms would break, as far as
// a line explains it and the volume has room.
func TestCapacityBeyondWhatWasTried(t *testing.T) {
	for _, test := range []struct {
		name    string
		took    map[float64]int // ms by value
		volume  int64
		carried float64 // to 3 %
		says    string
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
			f := Judge(run).Findings[0]
			if f.Status != Pass || f.Observed == nil || math.Abs(*f.Observed/test.carried-1) > .03 || !strings.Contains(f.Reason(), test.says) {
				t.Errorf("%v, carried %v: %s", f.Status, f.Observed, f.Reason())
			}
		})
	}
}

// TestExtrapolated: a workload that is too large to be measured is judged by what it would take.
func TestExtrapolated(t *testing.T) {
	for _, test := range []struct {
		asked  float64
		took   map[float64]int
		status Status
		says   string
	}{
		{8000, map[float64]int{1000: 1, 2000: 2, 4000: 4}, Pass, "extrapolated: 8 ms to 8 ms"},
		{20000, map[float64]int{1000: 1, 2000: 2, 4000: 4}, Fail, "above the threshold"},
		{7000, map[float64]int{1000: 2, 2000: 3, 4000: 6}, Inconclusive, "the limit lies within the interval"},
		{8000, map[float64]int{1000: 1, 2000: 2, 4000: 9}, Inconclusive, "it cannot be extrapolated"},
		{8000, nil, Inconclusive, "no data to extrapolate from"},
	} {
		run := plannedRun(t, test.took, nil)
		d := run.Plan.Dimensions[0]
		d.Asked = test.asked
		run.Bench, run.Extrapolated = nil, &d
		f := extrapolated(run)[0]
		if f.Status != test.status || !strings.Contains(f.Reason(), test.says) {
			t.Errorf("%v from %v: %v: %s", test.asked, test.took, f.Status, f.Reason())
		}
		if v := Judge(run); v.Status != test.status {
			t.Errorf("%v from %v: the verdict is %v", test.asked, test.took, v.Status)
		}
	}
}
