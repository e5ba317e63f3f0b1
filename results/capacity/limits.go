package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// Limits returns the capacity that some trials show. As in MLRsearch (draft-ietf-bmwg-mlrsearch), the lowest
// load that missed counts, even if the next one did not miss.
func Limits(trials []Trial) *Capacity {
	c := &Capacity{Trials: slices.SortedStableFunc(slices.Values(trials), byFactor)}
	if c.Contradiction = contradiction(c.Trials); c.Contradiction != nil {
		return c
	}
	if passing, _ := Bracket(trials, results.Warn); passing != nil {
		c.Recommended = &passing.Load
	}
	highest, end := Bracket(trials, results.Inconclusive)
	if highest != nil {
		c.Limit = &highest.Load
	}
	if c.LimitAtLeast = end == nil || end.Status != results.Fail; c.LimitAtLeast && end != nil {
		c.MachineLimit = end.MachineLimit
	}
	return c
}

func byFactor(a, b Trial) int { return cmp.Compare(a.Factor, b.Factor) }

// Bracket returns the trial of the lowest load with the verdict miss or a worse one, and that of the highest load
// below it. Either may be nil. An inconclusive trial does not count if a higher load passed or warned.
func Bracket(trials []Trial, miss results.Status) (below, above *Trial) {
	trials = slices.SortedStableFunc(slices.Values(trials), byFactor)
	sustained := func(t Trial) bool { return t.Status <= results.Warn }
	for i, t := range trials {
		if t.Status == results.Inconclusive && slices.ContainsFunc(trials[i:], sustained) {
			continue
		} else if t.Status >= miss {
			return below, &t
		}
		below = &t
	}
	return below, nil
}

// clearlyHigher is a ratio of two loads that are not adjacent in the search. Adjacent ones differ by less than a
// latency varies.
const clearlyHigher = 1.5

// contradiction returns a load that warned or failed, and a clearly higher one with a better verdict, or nil.
func contradiction(ascending []Trial) []Load {
	for i, low := range ascending {
		for _, high := range ascending[i+1:] {
			better := high.Status < min(low.Status, results.Inconclusive) && low.Status != results.Inconclusive
			if better && high.Factor >= clearlyHigher*low.Factor {
				return []Load{low.Load, high.Load}
			}
		}
	}
	return nil
}

// estimateLimit returns the msg/s at which the volume would fail by the shares that the trials used: the median
// of their estimates, within what the trials have shown. It is 0 if none measured a share.
func (c *Capacity) estimateLimit() float64 {
	var rates []float64
	for _, t := range c.Trials {
		if t.Used > 0 && !math.IsInf(t.Used, 0) {
			rates = append(rates, t.Rate/t.Used)
		}
	}
	if rates == nil {
		return 0
	}
	estimate := units.RoundDown(measure.Median(rates))
	if _, failed := Bracket(c.Trials, results.Fail); failed != nil {
		estimate = min(estimate, failed.Rate)
	}
	if c.Limit != nil {
		return max(estimate, c.Limit.Rate)
	}
	return estimate
}
