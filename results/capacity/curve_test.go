package capacity_test

import (
	"fmt"
	"testing"

	"storebench/results/capacity"
	"storebench/results/evaluate"
)

// TestCurves: a chart has the latency of the step that broke first, its limit, and the knee where
// the latency begins to grow faster than the load.
func TestCurves(t *testing.T) {
	for _, test := range []struct {
		name string
		a, b map[float64]int // ms by value
		want string
	}{
		{"a knee", map[float64]int{1000: 1, 2000: 1, 4000: 2, 5600: 50}, nil, "a: 4 points, carried 4000, knee 2000"},
		{"in a line", map[float64]int{1000: 3, 2000: 6, 4000: 12}, nil, "a: 3 points, carried 2000, knee 0"},
		{"the second step broke", map[float64]int{1000: 1, 4000: 2}, map[float64]int{1000: 1, 2000: 11}, "b: 2 points, carried 1000, knee 1000"},
		{"one value", map[float64]int{1000: 1}, nil, ""},
		{"nothing measured", map[float64]int{1000: 0, 2000: 0}, nil, ""},
	} {
		got := ""
		for _, c := range capacity.Curves(plannedRun(t, test.a, test.b), evaluate.Step) {
			got = fmt.Sprintf("%s: %d points, carried %v, knee %v", c.Step, len(c.Points), c.Sustained, c.Knee)
			if c.Metric != "write" || c.Limit.Title != "Longest write" || c.Points[0].Value != 1000 || c.Points[0].P99 != c.Points[0].Judged {
				t.Errorf("%s: %+v", test.name, c)
			}
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}
