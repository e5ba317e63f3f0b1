package evaluate

import (
	"strings"
	"testing"

	"storebench/results"
)

func TestExtrapolated(t *testing.T) {
	for _, test := range []struct {
		asked  float64
		took   map[float64]int
		status results.Status
		says   string
	}{
		{8000, map[float64]int{1000: 1, 2000: 2, 4000: 4}, results.Pass, "extrapolated: 8 ms to 8 ms"},
		{20000, map[float64]int{1000: 1, 2000: 2, 4000: 4}, results.Fail, "above the threshold"},
		{7000, map[float64]int{1000: 2, 2000: 3, 4000: 6}, results.Inconclusive, "within the prediction interval"},
		{8000, map[float64]int{1000: 1, 2000: 2, 4000: 9}, results.Inconclusive, "it cannot be extrapolated"},
		{8000, nil, results.Inconclusive, "no data to extrapolate from"},
	} {
		run := plannedRun(t, test.took, nil)
		d := run.Plan.Dimensions[0]
		d.Required = test.asked
		run.Bench, run.Extrapolated = nil, &d
		f := extrapolated(run)[0]
		if f.Status != test.status || !strings.Contains(f.Reason(), test.says) {
			t.Errorf("%v from %v: %v: %s", test.asked, test.took, f.Status, f.Reason())
		}
		if v := Run(run); v.Status != test.status {
			t.Errorf("%v from %v: the verdict is %v", test.asked, test.took, v.Status)
		}
	}
}
