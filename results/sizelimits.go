package results

import (
	"fmt"
	"slices"

	"storebench/results/measure"
)

// checkSize rejects a run that is larger than any storebench produces. Evaluating and rendering
// take linear, and in places quadratic, time.
func (run *Run) checkSize() error {
	var trials []Trial
	if run.Plan != nil {
		trials = run.Plan.Trials
	}
	all := Run{Steps: slices.Clone(run.Steps), Incidents: slices.Clone(run.Incidents)}
	thresholds := len(run.Profile.Thresholds)
	for _, t := range trials {
		all.Steps, all.Incidents = append(all.Steps, t.Steps...), append(all.Incidents, t.Incidents...)
		thresholds += len(t.Thresholds)
	}
	measurements, rounds := 0, 0
	for _, m := range all.Measurements() {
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
	findings := measurements * thresholds * max(1, len(run.Semaphore.Evaluated))
	for _, limit := range []struct {
		what   string
		n, max int
	}{
		{"trials", len(trials), 100},
		{"steps", len(all.Steps), 2000},
		{"measurements", measurements, 10_000},
		{"rounds", rounds, 500_000},
		{"thresholds", thresholds, 1000},
		{"threshold evaluations", findings, 400_000},
		{"incidents", len(all.Incidents), 10_000},
		{"notes", len(run.Notes), 10_000},
		{"benchmark cells", cells, maxCells},
	} {
		if limit.n > limit.max {
			return fmt.Errorf("too many %s: %s (max %s)", limit.what, measure.Comma(int64(limit.n)), measure.Comma(int64(limit.max)))
		}
	}
	return nil
}

// maxCells is the max number of benchmark cells in a result file, far above any real benchmark.
const maxCells = 4096
