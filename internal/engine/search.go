package engine

import (
	"math"
	"sort"

	"storebench/results"
	"storebench/results/capacity"
)

// The loads of the trials are levels of one fixed series, so that two plans choose among the same ones. Level 0
// is the workload as given, and each further one is about a quarter higher.
const minLevel, maxLevel = -30, 50

// factorAt returns the multiple of the workload at a level: the R10 preferred numbers of ISO 3.
func factorAt(level int) float64 {
	decade := math.Floor(float64(level) / 10)
	return []float64{1, 1.25, 1.6, 2, 2.5, 3.15, 4, 5, 6.3, 8}[level-10*int(decade)] * math.Pow(10, decade)
}

// highestLevel returns the highest level whose factor is ok, or else minLevel-1. ok must hold for all below it.
func highestLevel(ok func(factor float64) bool) int {
	return minLevel - 1 + sort.Search(maxLevel-minLevel+1, func(i int) bool { return !ok(factorAt(minLevel + i)) })
}

// levelOf returns the highest level that does not exceed a factor.
func levelOf(factor float64) int {
	return highestLevel(func(f float64) bool { return f <= factor })
}

// nextLevel returns the level to try in order to find where the verdict becomes miss, or false once two
// adjacent levels show that. top is the highest that the machine can run. With predict, it goes by the headroom
// of the last trial, which mostly takes two trials. Otherwise it bisects.
func nextLevel(trials []capacity.Trial, miss results.Status, top int, predict bool) (int, bool) {
	below, above := capacity.Bracket(trials, miss)
	low, high := minLevel-1, top+1
	if below != nil {
		low = levelOf(below.Factor)
	}
	if above != nil {
		high = min(high, levelOf(above.Factor))
	}
	level := (low + high) / 2
	if below == nil {
		level = high - 4 // 40% of the load
	}
	if factor := predicted(trials[len(trials)-1], miss); predict && factor > 0 {
		if refuted := above != nil && factor >= above.Factor; !refuted {
			level = levelOf(factor)
		}
	}
	return min(max(level, low+1), high-1), high-low > 1
}

// predicted returns the factor at which the first resource of a trial would miss, or 0 if that is unknown.
func predicted(t capacity.Trial, miss results.Status) float64 {
	lowest := math.Inf(1)
	for _, h := range t.Resources {
		switch {
		case h.IsTime() && h.AtLeast: // it timed out
			return 0
		case h.Saturation: // the verdict does not change there
		case miss == results.Warn:
			lowest = min(lowest, h.Ratio)
		case h.Limit > 0:
			lowest = min(lowest, h.Limit)
		}
	}
	if math.IsInf(lowest, 1) {
		return 0
	}
	return t.Factor * lowest
}
