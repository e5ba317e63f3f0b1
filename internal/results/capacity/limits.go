package capacity

import (
	"cmp"
	"slices"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// SafetyMargin is the least ratio of the first load that did not pass to the recommended load, which amounts to two steps of a
// search. The highest load that passes a trial is within one step of a threshold, and a max latency varies by more than that
// between runs.
const SafetyMargin = 1.5

// HighestSafe returns the highest factor at which a short trial may be recommended, with a margin below one that did not pass. A
// lack of space does not vary between runs, so it needs no margin.
func HighestSafe(notPassed Trial, margin float64) float64 {
	if showsSpeedLimit(&notPassed) {
		return notPassed.Factor / margin
	}
	return notPassed.Factor
}

// Limits returns the capacity that some trials show, with a margin such as SafetyMargin. As in MLRsearch
// (draft-ietf-bmwg-mlrsearch), the lowest load that exceeded a threshold bounds the capacity, even if the next higher load
// exceeded none.
func Limits(trials []Trial, margin float64) *LoadLimits {
	c := &LoadLimits{Trials: slices.SortedStableFunc(slices.Values(trials), byFactor)}
	c.Contradiction = contradiction(Standing(trials))
	if c.Contradiction != nil {
		return c
	}
	c.recommend(margin)
	sustained, unsustained := Bracket(trials, results.Inconclusive)
	if sustained != nil {
		c.Limit = &sustained.TrialLoad
	}
	switch {
	case unsustained == nil: // the volume sustained the highest load that ran
		c.LimitAtLeast = true
	case unsustained.Status != results.Fail: // the next higher load was inconclusive
		c.LimitAtLeast = true
		c.MachineLimit = unsustained.MachineLimit
	}
	return c
}

// recommend sets Recommended and RecommendedAtLeast.
func (c *LoadLimits) recommend(margin float64) {
	passed, notPassed := Bracket(c.Trials, results.Warn)
	if passed == nil {
		return
	}
	if notPassed == nil || notPassed.LimitedByMachine() { // there is no limit of the volume to stay away from
		c.Recommended = &passed.TrialLoad
		c.RecommendedAtLeast = true
		return
	}
	highestSafe := HighestSafe(*notPassed, margin)
	for _, t := range c.Trials {
		safe := t.FullCheck || t.Factor <= highestSafe
		if t.Status == results.Pass && t.Factor <= passed.Factor && safe {
			c.Recommended = &t.TrialLoad
		}
	}
}

// showsSpeedLimit reports whether the first trial that did not pass, which may be nil, was too much for the speed of
// the volume. Otherwise it was too much for the test machine, or its streams did not fit.
func showsSpeedLimit(notPassed *Trial) bool {
	if notPassed == nil || notPassed.LimitedByMachine() {
		return false
	}
	isAboutSpeed := func(f evaluate.Finding) bool {
		return f.Rule != evaluate.RuleSpace && f.Rule != evaluate.RuleStorageLimit
	}
	return len(notPassed.Problems) == 0 || slices.ContainsFunc(notPassed.Problems, isAboutSpeed)
}

// Standing returns the trials that count, in ascending order of load: all but those that were Overruled.
func Standing(trials []Trial) []Trial {
	ascending := slices.SortedStableFunc(slices.Values(trials), byFactor)
	return slices.DeleteFunc(ascending, func(t Trial) bool { return t.Overruled(trials) })
}

func byFactor(a, b Trial) int { return cmp.Compare(a.Factor, b.Factor) }

// Bracket returns the two Standing trials between which the verdict becomes status or worse. above has the lowest load
// with such a verdict, and below has the highest load under that. Either may be nil. An inconclusive trial is
// ignored if a higher load passed or warned.
func Bracket(trials []Trial, status results.Status) (below, above *Trial) {
	trials = Standing(trials)
	sustained := func(t Trial) bool { return t.Status <= results.Warn }
	for i, t := range trials {
		if t.Status == results.Inconclusive && slices.ContainsFunc(trials[i:], sustained) {
			continue
		}
		if t.Status >= status {
			return below, &t
		}
		below = &t
	}
	return below, nil
}

// clearlyHigher is the ratio from which two loads are not adjacent in the search. Adjacent loads differ by
// less than a latency varies between runs.
const clearlyHigher = 1.5

// contradiction returns a load that warned or failed, and a clearly higher one with a better verdict, or nil.
func contradiction(ascending []Trial) []TrialLoad {
	for i, low := range ascending {
		if low.Status == results.Inconclusive {
			continue
		}
		for _, high := range ascending[i+1:] {
			better := high.Status < low.Status && high.Status < results.Inconclusive
			if better && high.Factor >= clearlyHigher*low.Factor {
				return []TrialLoad{low.TrialLoad, high.TrialLoad}
			}
		}
	}
	return nil
}
