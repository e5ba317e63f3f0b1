package compare

import (
	"math"
	"slices"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// runNoise is the least by which two runs on one volume are taken to differ, as a factor. It applies
// while there are too few runs to measure that.
const runNoise = 1.1

// changesBetween returns a change for each series that both sides have.
func changesBetween(candidate string, base, changed []Source) (changes []results.Change) {
	others := seriesOf(changed)
	for _, s := range seriesOf(base) {
		if i := slices.IndexFunc(others, func(other *series) bool { return other.name == s.name }); i >= 0 {
			c := newChange(s, others[i])
			c.Candidate = candidate
			changes = append(changes, c)
		}
	}
	return changes
}

// newChange compares the medians of two series with their noise, which is the half-width of the 95%
// confidence interval of their ratio.
func newChange(base, changed *series) results.Change {
	c := results.Change{
		ID: base.id, Name: base.name, Unit: base.unit, Base: base.summary(), New: changed.summary(),
		Outcome: results.WithinNoise,
	}
	c.Ratio = measure.Finite(c.New.Median / c.Base.Median)
	noise := math.Exp(measure.DifferenceMargin(base.logSamples(), changed.logSamples()))
	if min(c.Base.Runs, c.New.Runs) < minRuns {
		noise = max(noise, runNoise)
	}
	if measure.Finite(noise) == nil {
		c.Outcome = results.NoiseUnknown
		return c
	}
	c.Detectable = new(noise - 1)
	if isRate(c) {
		c.Detectable = new(1 - 1/noise)
	}
	switch factor := slowdown(c); {
	case factor > noise:
		c.Outcome = outcomeOf(results.Worse, c.New, c.Base)
	case factor < 1/noise:
		c.Outcome = outcomeOf(results.Better, c.Base, c.New)
	case isRate(c) && changed.cpuBound():
		c.Outcome = results.CPUBound
	}
	return c
}

// outcomeOf returns apparent, unless CPU contention can explain why one side is slower.
func outcomeOf(apparent results.ChangeOutcome, slower, faster results.Sample) results.ChangeOutcome {
	if slower.CPUContention-faster.CPUContention >= measure.CPUContentionHigh {
		return results.Contended
	}
	return apparent
}

// isRate reports whether more is better.
func isRate(c results.Change) bool { return c.Unit != units.Seconds }

// slowdown returns how many times slower the new side is.
func slowdown(c results.Change) float64 {
	if isRate(c) {
		return c.Base.Median / c.New.Median
	}
	return c.New.Median / c.Base.Median
}

// worsening returns by which fraction of the base a latency rose or a rate fell. It is negative for an
// improvement.
func worsening(c results.Change) float64 {
	if isRate(c) {
		return 1 - 1/slowdown(c)
	}
	return slowdown(c) - 1
}

// gate returns the status of the change if it may be worse by threshold.
func gate(c results.Change, threshold float64) results.Status {
	switch {
	case worsening(c) <= threshold, c.Outcome == results.CPUBound:
		return results.Pass
	case c.Outcome == results.Worse:
		return results.Fail
	}
	return results.Inconclusive
}
