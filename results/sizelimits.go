package results

import (
	"fmt"

	"storebench/results/measure"
)

// checkSize refuses a run with more things in it than any that storebench makes. Judging and
// telling take a while for each of them, and for some for each pair.
func (run *Run) checkSize() error {
	measurements, parts := 0, 0
	for _, m := range run.Measurements() {
		measurements++
		parts += len(m.Rounds)
	}
	cells, points := 0, 0
	if run.Bench != nil {
		for _, op := range run.Bench.Operations {
			n := 1
			for _, a := range op.Axes {
				n = min(n, maxCells+1) * min(max(2, len(a.Values)), maxCells+1)
			}
			cells += n
		}
	}
	if run.Plan != nil {
		for _, d := range run.Plan.Dimensions {
			points += len(d.Points)
		}
	}
	findings := measurements * len(run.Profile.Thresholds) * max(1, len(run.Semaphore.Evaluated))
	for _, of := range []struct {
		things     string
		have, most int
	}{
		{"steps", len(run.Steps), 2000},
		{"measurements", measurements, 10_000},
		{"rounds of measurements", parts, 500_000},
		{"limits", len(run.Profile.Thresholds), 1000},
		{"measurements to hold against limits", findings, 200_000},
		{"figures", len(run.Profile.KeyMetrics), 1000},
		{"incidents", len(run.Incidents), 10_000},
		{"notes", len(run.Notes), 10_000},
		{"cells of a benchmark", cells, maxCells},
		{"points of a plan", points, 2000},
	} {
		if of.have > of.most {
			return fmt.Errorf("it has too many %s: %s, where at most %s are read", of.things, measure.Comma(int64(of.have)), measure.Comma(int64(of.most)))
		}
	}
	return nil
}

// maxCells is many times what a benchmark may have.
const maxCells = 4096
