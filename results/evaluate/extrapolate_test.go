package evaluate

import (
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/measure"
)

func TestExtrapolate(t *testing.T) {
	for scale, want := range map[float64]results.Status{0: results.Pass, 50: results.Pass, 200: results.Fail} {
		run := runOf(t, []measure.Round{latencies(ops(1, 100*ms))}, "disk.write max < 10s")
		run.Steps[0].Scale = scale
		f := Run(run).Findings[0]
		if ratio := *f.Observed / (0.1 * max(1, scale)); f.Status != want || ratio < 0.99 || ratio > 1.01 || f.Threshold.Value != 10 || strings.Contains(f.Title, "extrapolated") != (scale > 0) {
			t.Errorf("scale %g: %v, %q, %g s", scale, f.Status, f.Title, *f.Observed)
		}
	}
}
