package engine

import (
	"math"
	"sort"

	"storebench/results"
	"storebench/results/capacity"
)

// The loads of the trials are levels of one fixed series, so that two plans choose among the same loads.
// Level 0 is the workload as given, and each further level is about a quarter higher.
//
//	level   -10  -1   0  1     2    3  ...  9  10
//	factor  0.1  0.8  1  1.25  1.6  2  ...  8  10
const minLevel, maxLevel = -30, 50

// decadeFactors are the factors of the levels 0 to 9: the R10 preferred numbers of ISO 3.
var decadeFactors = [10]float64{1, 1.25, 1.6, 2, 2.5, 3.15, 4, 5, 6.3, 8}

// stepDown is the number of levels by which the search first descends while no lower load is known to suffice.
// Four levels down is 40% of the load.
const stepDown = 4

// factorAt returns the multiple of the workload's rates at a level.
func factorAt(level int) float64 {
	decade := math.Floor(float64(level) / 10)
	position := level - 10*int(decade)
	return decadeFactors[position] * math.Pow(10, decade)
}

// highestLevel returns the highest level whose factor is ok, or minLevel-1 if there is none. If a factor is
// ok, all lower factors must be too.
func highestLevel(ok func(factor float64) bool) int {
	okLevels := sort.Search(maxLevel-minLevel+1, func(i int) bool { return !ok(factorAt(minLevel + i)) })
	return minLevel + okLevels - 1
}

// levelOf returns the highest level that does not exceed a factor.
func levelOf(factor float64) int {
	return highestLevel(func(f float64) bool { return f <= factor })
}

// lowestLevel returns the lowest level that is worth a trial for a workload of rate msg/s. A trial needs
// messages to measure, so that is about 1 msg/s, unless the workload itself is nearly as slow.
func lowestLevel(rate float64) int {
	return max(minLevel, min(levelOf(1/rate), -stepDown))
}

// nextLevel returns the level to try next in the search for the load at which the verdict becomes miss or
// worse, among the levels from bottom to top. more is false once two adjacent levels bracket that load. With
// predict, the level comes from the headroom of a trial, which mostly finds the load in two trials. Otherwise
// the search bisects.
func nextLevel(trials []capacity.Trial, miss results.Status, bottom, top int, predict bool) (level int, more bool) {
	// The untried levels lie strictly between low and high.
	below, above := capacity.Bracket(trials, miss)
	low, high := bottom-1, top+1
	if below != nil {
		low = levelOf(below.Factor)
	}
	if above != nil {
		high = min(high, levelOf(above.Factor))
	}

	nearest := trials[len(trials)-1]
	if below != nil && below.Factor > nearest.Factor {
		nearest = *below
	}
	predicted := nearest.Factor * nearest.Growth(miss)
	hasPrediction := predicted > 0
	refuted := above != nil && predicted >= above.Factor
	switch {
	case predict && hasPrediction && !refuted:
		level = levelOf(predicted)
	case below == nil:
		// No load is known to be low enough. The steps grow, because the streams and consumers may be too many
		// at any rate.
		descended := max(0, min(0, top)-high)
		level = high - max(stepDown, 2*descended)
	default:
		level = (low + high) / 2
	}
	level = max(level, low+1)
	level = min(level, high-1)
	return level, high-low > 1 && attempts(trials, level) < maxAttempts
}

// maxAttempts is the most trials at one level. An inconclusive trial may not narrow the search, which then
// chooses its level again.
const maxAttempts = 2

// attempts returns the number of trials at a level.
func attempts(trials []capacity.Trial, level int) (n int) {
	for _, t := range trials {
		if levelOf(t.Factor) == level {
			n++
		}
	}
	return n
}
