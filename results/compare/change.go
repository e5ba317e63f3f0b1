package compare

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/aclements/go-moremath/mathx"
	"golang.org/x/perf/benchmath"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// The constants are chosen so that at most 1 in 20 pairs of runs on the same volume shows a
// regression.
const (
	// MinRounds is the number of rounds that each side needs for the Mann–Whitney test. With 5
	// the exact test can reach p = 0.008; with 3 it cannot go below 0.1.
	MinRounds = 5
	// significance is the adjusted p-value below which a change is significant.
	significance = 0.05
	// fewRoundsFactor is the separation that shows a change without enough rounds for the test.
	fewRoundsFactor = 4
	// singleRunFactor is how much two runs of one volume may differ. The rounds of a run are
	// close in time, so they understate the variation between runs.
	singleRunFactor = 1.6
	// maxNoiseFactor is more than CPU contention explains: it made recorded runs up to 16 times slower.
	maxNoiseFactor = 30
)

// Change compares one statistic of a candidate with its base: the reference, or in an
// interference test the candidate's own runs alone.
type Change struct {
	Candidate string `json:"candidate"`
	// ID is the stable ID of the statistic, such as fsync.p99. Name adds the step and labels if
	// the ID occurs more than once.
	ID   string       `json:"id"`
	Name string       `json:"name"`
	Step string       `json:"step"`
	Unit measure.Unit `json:"unit"`
	Base Sample       `json:"base"`
	New  Sample       `json:"new"`
	// Ratio is the new median over the base median, nil if that is 0.
	Ratio *float64 `json:"ratio"`
	// P is the p-value of the two-sided Mann–Whitney test, and AdjustedP the same corrected for
	// the number of tests. Both are nil if there are too few rounds.
	P         *float64 `json:"p"`
	AdjustedP *float64 `json:"adjusted_p"`
	Outcome   Outcome  `json:"outcome"`
	Reason    string   `json:"reason,omitempty"` // why the outcome is inconclusive
	// Regression reports that the statistic is worse by more than the comparison's threshold.
	Regression bool `json:"regression,omitempty"`
	// PossibleRegression reports that the medians differ by as much, the outcome is
	// inconclusive, and the metric counts for the verdict.
	PossibleRegression bool `json:"possible_regression,omitempty"`

	base, changed *series
}

// Sample summarizes the rounds on one side of a change.
type Sample struct {
	Rounds int     `json:"rounds"`
	Median float64 `json:"median"`
	// CPUContention is the mean fraction of CPU time that was unavailable during the rounds.
	CPUContention float64 `json:"cpu_contention,omitempty"`
}

// Outcome classifies a change.
type Outcome string

// The outcomes of a change.
const (
	Worse        Outcome = "worse"
	Better       Outcome = "better"
	Changed      Outcome = "changed" // for a metric where neither direction is better
	Inconclusive Outcome = "inconclusive"
	Unchanged    Outcome = "unchanged" // no significant change
)

// changesBetween returns a change for each series that both sides have. The outcomes are not yet
// corrected for the number of tests.
func changesBetween(candidate string, base, changed []Source) (changes []Change) {
	others, uses := map[string]*series{}, map[string]int{}
	for _, s := range seriesOf(changed) {
		others[s.key] = s
		uses[s.id]++
	}
	for _, s := range seriesOf(base) {
		if other := others[s.key]; other != nil {
			c := newChange(s, other)
			c.Candidate = candidate
			if uses[s.id] > 1 {
				c.Name += " (" + strings.TrimSpace(s.step+" "+labelText(s.labels)) + ")"
			}
			changes = append(changes, c)
		}
	}
	return changes
}

// newChange tests two series for a difference: with the Mann–Whitney test if they have enough
// rounds, and otherwise by the gap between them.
func newChange(base, changed *series) Change {
	c := Change{ID: base.id, Name: base.id, Step: base.step, Unit: base.unit, Base: base.summary(), New: changed.summary(), base: base, changed: changed}
	c.Ratio, c.Outcome = results.Finite(c.New.Median/c.Base.Median), c.apparentOutcome()
	if enoughRounds(c.Base.Rounds, c.New.Rounds) {
		c.P = results.Finite(benchmath.AssumeNothing.Compare(base.sample(), changed.sample()).P)
		return c
	}
	low, high := base, changed
	if c.Base.Median > c.New.Median {
		low, high = high, low
	}
	switch {
	case slices.Min(high.values) <= slices.Max(low.values):
		c.Outcome = Unchanged
	case !farApart(low, high):
		c.markTooFewRounds()
	}
	return c
}

// apparentOutcome returns the outcome that the medians suggest.
func (c *Change) apparentOutcome() Outcome {
	switch moved := cmp.Compare(c.New.Median, c.Base.Median); {
	case moved == 0:
		return Unchanged
	case c.base.direction == 0:
		return Changed
	case moved == c.base.direction:
		return Better
	}
	return Worse
}

// markTooFewRounds makes the change inconclusive and discards its p-value.
func (c *Change) markTooFewRounds() {
	c.P, c.Outcome, c.Reason = nil, Inconclusive, "too few rounds"
}

// enoughRounds reports whether the test can reach as low a p-value as with MinRounds on each
// side. More rounds on one side make up for fewer on the other.
func enoughRounds(base, changed int) bool {
	orderings := func(a, b int) float64 { return mathx.Choose(a+b, a) }
	return orderings(base, changed) >= orderings(MinRounds, MinRounds)-.5 // allow for rounding
}

// farApart reports whether two latency series differ beyond doubt despite too few rounds: every
// round of high is far above every round of low, and so is a significantly larger share of its
// operations. A single round may be an outlier as a whole, so it needs a wider gap.
func farApart(low, high *series) bool {
	gap := fewRoundsFactor * slices.Max(low.values)
	if min(len(low.values), len(high.values)) == 1 {
		gap = maxNoiseFactor * slices.Max(low.values)
	}
	if low.unit != measure.Seconds || slices.Min(high.values) <= gap {
		return false
	}
	below := measure.MergedRounds(low.rounds).FractionAbove(gap)
	above := measure.MergedRounds(high.rounds).FractionAbove(gap)
	return above.Low > below.High
}

// adjustPValues controls the false discovery rate over all tests (Benjamini and Hochberg, Journal
// of the Royal Statistical Society B 57, 1995) and marks what is not significant as unchanged.
func adjustPValues(changes []Change) {
	var tested []*Change
	for i := range changes {
		if changes[i].P != nil {
			tested = append(tested, &changes[i])
		}
	}
	slices.SortFunc(tested, func(a, b *Change) int { return cmp.Compare(*a.P, *b.P) })
	adjusted := 1.0
	for i, c := range slices.Backward(tested) {
		adjusted = min(adjusted, *c.P*float64(len(tested))/float64(i+1))
		c.AdjustedP = new(adjusted)
		if adjusted >= significance {
			c.Outcome = Unchanged
		}
	}
}

// discountNoise marks a significant change as inconclusive if two runs of the same volume could
// also show it: the slower side had CPU contention, or one side is a single run.
func (c *Change) discountNoise() {
	slower, faster := c.New, c.Base
	switch c.Outcome {
	case Better:
		slower, faster = faster, slower
	case Worse:
	default:
		return
	}
	median := c.base.stat.Name == profiles.StatQuantile && c.base.stat.Quantile <= .5 // contention affects the tail first
	contended := slower.CPUContention >= faster.CPUContention+measure.CPUContentionLow || slower.CPUContention >= measure.CPUContentionHigh && !median
	switch {
	case contended && c.factor() < maxNoiseFactor:
		c.Outcome, c.Reason = Inconclusive, "CPU contention"
	case min(c.base.runs, c.changed.runs) == 1 && c.factor() < singleRunFactor:
		c.Outcome, c.Reason = Inconclusive, "within noise"
	}
}

// gate marks a change that is, or may be, worse by more than threshold, if there is one.
func (c *Change) gate(threshold *float64) {
	if threshold != nil && c.apparentOutcome() == Worse && c.factor() > 1+*threshold {
		c.Regression = c.Outcome == Worse
		c.PossibleRegression = c.Outcome == Inconclusive && (c.base.metricGated || c.changed.metricGated)
	}
}

// factor returns the larger median over the smaller one.
func (c *Change) factor() float64 {
	low, high := min(c.Base.Median, c.New.Median), max(c.Base.Median, c.New.Median)
	if low <= 0 {
		return math.Inf(1)
	}
	return high / low
}

// byImportance orders changes: regressions, possible regressions, then by outcome, and the
// largest first within each.
func byImportance(a, b Change) int {
	rank := func(c Change) int {
		switch {
		case c.Regression:
			return 0
		case c.PossibleRegression:
			return 1
		}
		return 2 + slices.Index([]Outcome{Worse, Better, Changed, Inconclusive, Unchanged}, c.Outcome)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.factor(), a.factor()))
}
