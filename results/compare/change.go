package compare

import (
	"math"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// runNoise is the factor by which two runs on one volume are assumed to differ at least. It applies
// while there are too few runs to measure their noise.
const runNoise = 1.1

// changesBetween returns a change for each series that both sides have.
func changesBetween(candidate string, base, changed []Source) (changes []results.Change) {
	others := seriesOf(changed)
	for _, s := range seriesOf(base) {
		if other := findSeries(others, s.name); other != nil {
			c := newChange(s, other)
			c.Candidate = candidate
			changes = append(changes, c)
		}
	}
	return changes
}

// newChange compares the medians of two series. One side is better or worse only if their ratio exceeds the
// noise: the factor by which the 95% confidence interval of the ratio extends to either side.
func newChange(base, changed *series) results.Change {
	c := results.Change{
		ID: base.id, Name: base.name, Unit: base.unit, Base: base.summary(), New: changed.summary(),
		Outcome: results.WithinNoise,
	}
	c.Ratio = measure.FiniteOrNil(c.New.Median / c.Base.Median)
	noise := math.Exp(measure.DifferenceMargin(base.logSamples(), changed.logSamples()))
	tooFewRuns := min(c.Base.Runs, c.New.Runs) < minRuns
	if tooFewRuns {
		noise = max(noise, runNoise)
	}
	if !measure.IsFinite(noise) {
		c.Outcome = results.NoiseUnknown
		return c
	}
	// The smallest worsening that exceeds the noise, as a fraction of the base.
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

// outcomeOf returns the apparent outcome, or Contended if CPU contention can explain why one side is slower.
func outcomeOf(apparent results.ChangeOutcome, slower, faster results.Sample) results.ChangeOutcome {
	extra := measure.CPUUse{Lost: slower.CPUContention - faster.CPUContention}
	if extra.Limit() == measure.CPUsContended {
		return results.Contended
	}
	return apparent
}

// isRate reports whether c is about a rate, where more is better, rather than a latency.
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

// gate returns the status of a change in a regression gate that allows a worsening of threshold, a fraction.
// A larger worsening is inconclusive if noise or CPU contention can explain it.
func gate(c results.Change, threshold float64) results.Status {
	switch {
	case worsening(c) <= threshold, c.Outcome == results.CPUBound:
		return results.Pass
	case c.Outcome == results.Worse:
		return results.Fail
	}
	return results.Inconclusive
}
