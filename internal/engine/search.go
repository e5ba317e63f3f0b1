package engine

import (
	"math"
	"slices"
	"sort"

	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// The loads of the trials are levels of one fixed series, so that two plans choose among the same loads.
// Level 0 is the workload as given, and each further level is about a quarter higher.
//
//	level   -10  -1   0  1     2    3  ...  9  10
//	factor  0.1  0.8  1  1.25  1.6  2  ...  8  10
const minLevel, maxLevel = -30, 50

// decadeFactors are the factors of the levels 0 to 9: the R10 preferred numbers of ISO 3.
var decadeFactors = [10]float64{1, 1.25, 1.6, 2, 2.5, 3.15, 4, 5, 6.3, 8}

// The number of levels by which a search first moves.
const (
	narrowStep = 1 // from an estimate
	wideStep   = 4 // without one
)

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
	return max(minLevel, min(levelOf(1/rate), -wideStep))
}

// levelSearch chooses the next trial of a plan. It looks for the lowest load that does not pass, among the levels from
// bottom to top, and then runs the load that is the safety margin below that, or below the first that the machine
// cannot run.
type levelSearch struct {
	trials []capacity.Trial // so far
	// headroom is the factor for which the volume suffices by the sizing model, or 0 if that is unknown.
	headroom    float64
	margin      float64 // see capacity.Limits
	bottom, top int
}

// next returns the level to try next. more is false once the search has ended.
func (s levelSearch) next() (level int, more bool) {
	limits := capacity.Limits(s.trials, s.margin)
	if limits.Contradiction != nil {
		return 0, false
	}
	passed, notPassed := capacity.Bracket(s.trials, results.Warn)
	low, high := s.bottom-1, s.top+1 // the levels strictly between these are untried
	if passed != nil {
		low = levelOf(passed.Factor)
	}
	if notPassed != nil {
		high = min(high, levelOf(notPassed.Factor))
	}
	bracketed := high-low <= 1
	if notPassed != nil && s.mayBeChance(*notPassed) && s.canTry(levelOf(notPassed.Factor)) {
		// At a load for which the model expects a problem, the next lower trial often confirms it anyway.
		unexpected := levelOf(notPassed.Factor) < levelOf(s.headroom)
		if bracketed || unexpected {
			return levelOf(notPassed.Factor), true
		}
	}
	if passed == nil && notPassed != nil && s.mayWarnAtAnyRate(*notPassed) && s.attempts(s.bottom) == 0 {
		return s.bottom, s.canTry(s.bottom)
	}
	if !bracketed {
		level = s.between(low, high)
		return level, s.canTry(level)
	}
	if passed == nil {
		return 0, false
	}
	level = min(low, levelOf(capacity.HighestSafe(capacity.FirstUnproven(s.trials), s.margin)))
	isProven := slices.ContainsFunc(s.trials, func(t capacity.Trial) bool {
		needsNoMargin := t.FullCheck && levelOf(t.Factor) > level && t.Factor <= passed.Factor
		return t.Status == results.Pass && (levelOf(t.Factor) == level || needsNoMargin)
	})
	return level, !isProven && s.canTry(level)
}

// between returns a level strictly between low and high. The search moves away from its start in growing steps, and
// bisects once it has crossed the limit.
func (s levelSearch) between(low, high int) (level int) {
	start, step := s.start()
	middle := (low + high) / 2
	switch {
	case low >= start:
		level = low + max(step, low-start)
		if high <= s.top { // a trial has not passed
			level = min(level, middle)
		}
	case high <= start:
		level = high - max(step, 2*(start-high))
		if low >= s.bottom { // a trial has passed
			level = max(level, middle)
		}
	default:
		level = start
	}
	level = max(level, low+1)
	return min(level, high-1)
}

// start returns the level of the headroom, and the first step from there. If the headroom is unknown, or the workload
// as given has refuted it, the search starts at that workload.
func (s levelSearch) start() (level, step int) {
	givenLoadPassed := slices.ContainsFunc(s.trials, func(t capacity.Trial) bool {
		return t.Factor == 1 && t.Status == results.Pass
	})
	refuted := s.headroom >= 1 && s.top >= 0 && !givenLoadPassed
	if s.headroom == 0 || refuted {
		return 0, wideStep
	}
	return max(s.bottom, min(levelOf(s.headroom), s.top)), narrowStep
}

// mayBeChance reports whether a trial that did not pass is worth repeating. That is so if it was inconclusive, or if it
// warned only of max latencies that no other trial had a problem with. A failure always stands.
func (s levelSearch) mayBeChance(t capacity.Trial) bool {
	if t.Status != results.Warn {
		return t.Status != results.Fail
	}
	for _, f := range t.Problems {
		isMax := f.IsThreshold() && f.Threshold.Stat.Name == profiles.StatMax
		if !isMax || s.trialsWith(f) > 1 {
			return false
		}
	}
	return true
}

// mayWarnAtAnyRate reports whether the lowest trial so far has a warning that a lower load is unlikely to remove: a higher
// load had the same problem, and the model gives no reason for it. The lowest level then shows whether it is fixed.
func (s levelSearch) mayWarnAtAnyRate(lowest capacity.Trial) bool {
	isExpected := s.headroom > 0 && lowest.Factor > s.headroom
	return !isExpected && slices.ContainsFunc(lowest.Problems, func(f evaluate.Finding) bool {
		return f.Outcome == evaluate.Warned && s.trialsWith(f) > 1
	})
}

// trialsWith returns the number of trials that have a problem.
func (s levelSearch) trialsWith(problem evaluate.Finding) (n int) {
	for _, t := range s.trials {
		if slices.ContainsFunc(t.Problems, func(f evaluate.Finding) bool { return f.ID() == problem.ID() }) {
			n++
		}
	}
	return n
}

// maxAttempts is the most trials at one level.
const maxAttempts = 2

// canTry reports whether the machine can run a level, and the level has an attempt left.
func (s levelSearch) canTry(level int) bool {
	return level <= s.top && s.attempts(level) < maxAttempts
}

// attempts returns the number of trials at a level.
func (s levelSearch) attempts(level int) (n int) {
	for _, t := range s.trials {
		if levelOf(t.Factor) == level {
			n++
		}
	}
	return n
}
