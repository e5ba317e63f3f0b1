package compare

// This file has the rule of the regression gate:
//
// A run has regressed if its headroom fell or a latency rose 1.5-fold within the range that matters to the workload,
// and by more than the noise of its baseline. With a threshold of the user's, a latency or a rate has regressed if it
// is worse by more than that, whatever the noise.

import (
	"math"

	"github.com/montanaflynn/stats"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// regressionFactor lies between the drift of an unchanged disk, up to 1.3-fold in 17 runs, and a halving.
// docs/validation/gate.md has the runs that tested the rule.
const regressionFactor = 1.5

// The ends of the ranges that matter. A better value counts as the end.
const (
	// ampleHeadroom keeps the slowest write of a healthy disk from causing a regression. On an unchanged disk, that
	// write gave headrooms between 15× and 70× in 14 runs.
	ampleHeadroom = 20
	// ampleCapacityHeadroom is where the workload needs less than 1% of the volume.
	ampleCapacityHeadroom = 100
	// harmlessLatency is in seconds. Below it, the fsync p50 of a fast disk drifts by up to 1.9-fold.
	harmlessLatency = 1.5e-3
)

const (
	// runNoise is the factor by which two runs on one volume are assumed to differ at least. The headroom of 17
	// undisturbed runs on one disk was within it.
	runNoise = 1.25
	// noiseDeviations is the noise of a baseline in median absolute deviations: two standard deviations of a normal
	// distribution. Unlike a standard deviation, one outlier cannot inflate it.
	noiseDeviations = 3
	// minNoiseRuns is the number of runs from which that holds.
	minNoiseRuns = 3
)

// changesFrom compares each value with the median of the baseline, and leaves out those that it lacks. threshold is
// the user's fraction, or nil.
func changesFrom(baseline []Entry, values []Value, threshold *float64) (changes []results.Change) {
	for _, v := range values {
		samples := positiveValues(baseline, v.Name)
		if len(samples) == 0 {
			continue
		}
		c := results.Change{
			ID: v.ID, Name: v.Name, Unit: v.Unit, Base: measure.Median(samples), New: v.Value, Noise: noiseOf(samples),
		}
		c.Outcome = outcomeOf(c)
		if isRegression(c, samples, threshold) {
			c.Outcome = results.Regressed
		}
		changes = append(changes, c)
	}
	return changes
}

// positiveValues returns the value with a name of each entry in which it is positive.
func positiveValues(entries []Entry, name string) (samples []float64) {
	for _, e := range entries {
		if v := e.Value(name); v != nil && v.Value > 0 {
			samples = append(samples, v.Value)
		}
	}
	return samples
}

// noiseOf returns the factor by which another run may differ from the median of samples, which are positive.
func noiseOf(samples []float64) float64 {
	if len(samples) < minNoiseRuns {
		return runNoise
	}
	var logs []float64
	for _, x := range samples {
		logs = append(logs, math.Log(x))
	}
	deviation, _ := stats.MedianAbsoluteDeviationPopulation(logs) // it fails only without samples
	return min(max(runNoise, math.Exp(noiseDeviations*deviation)), math.MaxFloat64)
}

// outcomeOf classifies a change that is no regression.
func outcomeOf(c results.Change) results.ChangeOutcome {
	switch factor := slowdown(c); {
	case factor > c.Noise:
		return results.Worse
	case factor < 1/c.Noise:
		return results.Better
	}
	return results.WithinNoise
}

// isRegression applies the rule to a change from the samples of its baseline.
func isRegression(c results.Change, samples []float64, threshold *float64) bool {
	switch {
	case threshold != nil && worsening(c) <= *threshold:
		return false
	case threshold != nil && !isHeadroom(c.Unit):
		return true
	case !isHeadroom(c.Unit) && !isLatency(c): // a rate matters through the headroom
		return false
	}
	var baseline []float64
	for _, x := range samples {
		baseline = append(baseline, withinRange(c, x))
	}
	c.Base = measure.Median(baseline)
	c.New = withinRange(c, c.New)
	return slowdown(c) > max(regressionFactor, noiseOf(baseline))
}

// withinRange limits a value of the headroom or the latency of c to the range that matters.
func withinRange(c results.Change, x float64) float64 {
	switch c.ID {
	case results.HeadroomID:
		return min(x, ampleHeadroom)
	case results.CapacityHeadroomID:
		return min(x, ampleCapacityHeadroom)
	}
	return max(x, harmlessLatency)
}

func isHeadroom(unit units.Unit) bool { return unit == units.Ratio }

// isLatency reports whether less is better, unlike for a rate or the headroom.
func isLatency(c results.Change) bool { return c.Unit == units.Seconds }

// slowdown returns how many times worse the new value is.
func slowdown(c results.Change) float64 {
	if isLatency(c) {
		return c.Ratio()
	}
	return 1 / c.Ratio()
}

// worsening returns by which fraction of the base a latency rose or a rate fell. It is negative for an improvement.
func worsening(c results.Change) float64 {
	if isLatency(c) {
		return c.Ratio() - 1
	}
	return 1 - c.Ratio()
}

// hasRegression reports whether any of the changes is a regression.
func hasRegression(changes []results.Change) bool {
	return len(results.ChangesWith(changes, results.Regressed)) > 0
}
