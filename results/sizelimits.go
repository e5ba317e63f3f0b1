package results

import (
	"fmt"

	"storebench/results/measure"
)

// checkSize rejects a run that is larger than any storebench produces. Evaluating and rendering
// take linear, and in places quadratic, time.
func (run *Run) checkSize() error {
	measurements, rounds := 0, 0
	for _, m := range run.Measurements() {
		measurements++
		rounds += len(m.Rounds)
	}
	cells := 0
	if run.Bench != nil {
		for _, op := range run.Bench.Operations {
			n := 1
			for _, a := range op.Axes {
				n = min(n, maxCells+1) * min(max(2, len(a.Values)), maxCells+1)
			}
			cells += n
		}
	}
	findings := measurements * len(run.Profile.Thresholds) * max(1, len(run.Semaphore.Evaluated))
	for _, limit := range []struct {
		what   string
		n, max int
	}{
		{"steps", len(run.Steps), 2000},
		{"measurements", measurements, 10_000},
		{"rounds of measurements", rounds, 500_000},
		{"limits", len(run.Profile.Thresholds), 1000},
		{"measurements to hold against limits", findings, 200_000},
		{"figures", len(run.Profile.KeyMetrics), 1000},
		{"incidents", len(run.Incidents), 10_000},
		{"notes", len(run.Notes), 10_000},
		{"cells of a benchmark", cells, maxCells},
	} {
		if limit.n > limit.max {
			return fmt.Errorf("it has too many %s: %s, where at most %s are read", limit.what, measure.Comma(int64(limit.n)), measure.Comma(int64(limit.max)))
		}
	}
	return nil
}

// maxCells is far above the size of any real benchmark.
const maxCells = 4096
