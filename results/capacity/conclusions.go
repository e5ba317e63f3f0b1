package capacity

import (
	"slices"

	"storebench/results"
)

// loadAxes are the parameters that set the amount of load.
var loadAxes = []string{results.ConcurrencyAxis, "groups", "streams", "consumers", results.RateAxis}

// scaling returns the two ends of each load axis. It uses the largest I/O semaphore, so that
// the throughput is not the semaphore's.
func (g *grid) scaling() (all []results.Scaling) {
	sizes := g.Values(results.SemaphoreAxis)
	for _, axis := range g.Axes {
		if !slices.Contains(loadAxes, axis.Parameter) {
			continue
		}
		for _, line := range g.lines(axis.Parameter) {
			lowest, highest := line[0], line[len(line)-1]
			largest := len(sizes) == 0 || lowest.At[results.SemaphoreAxis] == sizes[len(sizes)-1]
			paced := lowest.openLoop && axis.Parameter != results.RateAxis
			if len(line) > 1 && largest && !paced {
				all = append(all, results.Scaling{Parameter: axis.Parameter, Lowest: lowest.Cell, Highest: highest.Cell})
			}
		}
	}
	return all
}

// semaphoreEffect compares the smallest semaphore size with the largest at each load, and returns the
// comparison that shows the most. It returns nil for a benchmark of one size.
func (g *grid) semaphoreEffect() *results.SemaphoreEffect {
	var effects []results.SemaphoreEffect
	for _, line := range g.lines(results.SemaphoreAxis) {
		if small, large := line[0], line[len(line)-1]; len(line) > 1 {
			effects = append(effects, results.SemaphoreEffect{Small: small.Cell, Large: large.Cell, Outcome: semaphoreOutcome(small, large)})
		}
	}
	for _, c := range g.cells {
		if c.Latency.Count == 0 && len(g.Values(results.SemaphoreAxis)) > 1 { // it may have been the slow one
			effects = append(effects, results.SemaphoreEffect{Small: c.Cell, Large: c.Cell, Outcome: results.SemaphoreInconclusive})
		}
	}
	if effects == nil {
		return nil
	}
	return new(slices.MaxFunc(effects, results.CompareEffects))
}

// semaphoreOutcome returns whether the semaphore of small delayed its operations by enough to matter.
func semaphoreOutcome(small, large gridCell) results.SemaphoreOutcome {
	switch {
	case large.Mean == nil || large.Latency.Incomplete > 0 || small.SemaphoreWait == nil:
		return results.SemaphoreInconclusive
	case small.Latency.Incomplete > 0: // a timeout ends the cell's rounds, and waits that did not end are not counted
		return mattersIf(*small.SemaphoreWait > 0 && small.Latency.Max != nil && muchSlower(*small.Latency.Max, *large.Mean))
	case small.Mean == nil || !muchSlower(*small.Mean, *large.Mean):
		return results.SemaphoreIrrelevant
	}
	smallRounds, largeRounds := finiteValues(small.means), finiteValues(large.means)
	repeated := min(len(smallRounds), len(largeRounds)) > 1 && muchSlower(slices.Min(smallRounds), slices.Max(largeRounds))
	return mattersIf(repeated && *small.SemaphoreWait >= results.MinSemaphoreDelay)
}

// mattersIf returns the outcome of a large difference, which needs evidence that the semaphore caused it.
func mattersIf(evidence bool) results.SemaphoreOutcome {
	if evidence {
		return results.SemaphoreMatters
	}
	return results.SemaphoreInconclusive
}

// muchSlower reports whether latency a exceeds b by enough to matter.
func muchSlower(a, b float64) bool {
	return a >= results.MinSemaphoreFactor*b && a-b >= results.MinSemaphoreDelay
}
