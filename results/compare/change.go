package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"golang.org/x/perf/benchmath"
	"gonum.org/v1/gonum/stat/combin"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// How sure a comparison wants to be. Of pairs of runs on one volume at most one in twenty may show a regression;
// docs/accuracy.md counts them.
const (
	// MinRounds is how many rounds each side needs, or one side fewer and the other so many more that there are as many
	// ways to part them. With 5 a side the exact Mann–Whitney test can reach p = 0.008; with 3 it cannot go below 0.1.
	MinRounds = 5
	// Significant is below what an adjusted p-value shows a change.
	Significant = 0.05
	// MedianConfidence is the least that the interval of a median is asked for:
	// 5 rounds give 93.75 % from the least to the greatest, and never 95 %.
	MedianConfidence = 0.9
	// farApart is by what factor the operations of two sides with too few rounds must lie apart, and alike by what
	// factor the medians must differ where a side is a single run: its rounds share their time of day. Two recorded
	// runs of one volume seldom do.
	farApart, alike = 4, 1.6
	// unexplained is what no lack of CPU explains: it made recorded volumes up to 16 times slower.
	unexplained = 30
)

// pair is the same figure on both sides.
type pair struct{ base, changed *series }

// against compares a figure with the same of the other side.
func (f *series) against(other *series) Change {
	c := f.change
	base, fresh := benchmath.NewSample(f.values, &benchmath.DefaultThresholds), benchmath.NewSample(other.values, &benchmath.DefaultThresholds)
	c.Base, c.New = f.summary(base), other.summary(fresh)
	if c.Base.Median != 0 {
		c.Change = results.Finite(c.New.Median/c.Base.Median - 1)
	}
	c.Outcome = f.towards(c.Base.Median, c.New.Median)
	if enoughRounds(len(f.values), len(other.values)) {
		c.P = results.Finite(benchmath.AssumeNothing.Compare(base, fresh).P)
		return c
	}
	switch low, high := (pair{f, other}).ordered(c.Base.Median > c.New.Median); {
	case slices.Min(high.values) <= slices.Max(low.values):
		c.Outcome = Unchanged
	case !low.farBelow(high):
		c.undecided("too few rounds (%d, %d)", c.Base.Rounds, c.New.Rounds)
	}
	return c
}

// enoughRounds says whether the test can show a change between so many rounds.
func enoughRounds(base, changed int) bool {
	ways := func(a, b int) float64 { return combin.GeneralizedBinomial(float64(a+b), float64(a)) }
	return min(base, changed) > 0 && ways(base, changed) >= ways(MinRounds, MinRounds)-.5 // it is computed by logarithms
}

// ordered are the figures with the smaller values first.
func (p pair) ordered(swap bool) (low, high *series) {
	if swap {
		return p.changed, p.base
	}
	return p.base, p.changed
}

// farBelow says whether operations show a change that has too few rounds for the test: each round of the other side is
// far above each of this one, and has a share of operations there that this side has not. Operations of one round
// are no independent ones, which the intervals allow for. A single round may be odd as a whole, so it takes more.
func (f *series) farBelow(high *series) bool {
	bound := farApart * slices.Max(f.values)
	if min(len(f.values), len(high.values)) == 1 {
		bound = unexplained * slices.Max(f.values)
	}
	if f.change.Unit != measure.Seconds || slices.Min(high.values) <= bound {
		return false
	}
	below, _, _ := measure.ShareBeyond(measure.Distributions(f.rounds), bound, measure.Final)
	above, _, _ := measure.ShareBeyond(measure.Distributions(high.rounds), bound, measure.Final)
	return above.Low > below.High
}

func (f *series) summary(s *benchmath.Sample) Sample {
	sum := benchmath.AssumeNothing.Summary(s, MedianConfidence)
	sample := Sample{Rounds: len(s.Values), Median: sum.Center, Lost: measure.MeanLost(f.rounds)}
	if low, high := results.Finite(sum.Lo), results.Finite(sum.Hi); low != nil && high != nil { // half an interval is none
		sample.Low, sample.High = low, high
	}
	return sample
}

// towards is what a change is called when it is real.
func (f *series) towards(base, changed float64) Outcome {
	switch {
	case base == changed:
		return Unchanged
	case f.lower && changed < base, f.higher && changed > base:
		return Better
	case f.lower || f.higher:
		return Worse
	}
	return Changed
}

func (c *Change) undecided(why string, args ...any) {
	c.Outcome, c.Why = Unclear, fmt.Sprintf(why, args...)
}

// adjust corrects the p-values for their number (Benjamini and Hochberg,
// Journal of the Royal Statistical Society B 57, 1995), and takes back what is not significant: of the
// changes that are called real, at most one in twenty is not on average.
func (c *Comparison) adjust() {
	var tested []*Change
	for i := range c.Changes {
		if c.Changes[i].P != nil {
			tested = append(tested, &c.Changes[i])
		}
	}
	slices.SortFunc(tested, func(a, b *Change) int { return cmp.Compare(*a.P, *b.P) })
	least := 1.0
	for i := len(tested) - 1; i >= 0; i-- {
		least = min(least, *tested[i].P*float64(len(tested))/float64(i+1))
		tested[i].Adjusted = new(least)
		if least >= Significant {
			tested[i].Outcome = Unchanged
		}
	}
}

// doubt takes a change back that two runs of one volume may show, too: where the slower one was made while the machine
// was short of CPU, and where a side is a single run.
func (c *Change) doubt(p pair) {
	slower, faster := c.New, c.Base
	switch c.Outcome {
	case Better:
		slower, faster = faster, slower
	case Worse:
	default:
		return
	}
	typical := c.Stat.Name == profiles.StatQuantile && c.Stat.Quantile <= .5 // a lack of CPU shows in the tail first
	short := slower.Lost >= faster.Lost+measure.CPULittle || slower.Lost >= measure.CPUMuch && !typical
	switch factor := c.factor(); {
	case short && factor < unexplained:
		c.undecided("short of CPU (%.0f %%, %.0f %%)", 100*c.Base.Lost, 100*c.New.Lost)
	case min(p.base.runs, p.changed.runs) == 1 && factor < alike:
		c.undecided("single runs differ as much")
	}
}

// gate marks what is worse by more than the threshold, and what looks so.
func (c *Comparison) gate(common []pair) {
	if c.Threshold == nil {
		return
	}
	for i := range c.Changes {
		change, f := &c.Changes[i], common[i].base
		if f.towards(change.Base.Median, change.New.Median) != Worse || change.factor() <= 1+*c.Threshold {
			continue
		}
		change.Regression = change.Outcome == Worse
		change.Open = change.Outcome == Unclear && (f.limited || common[i].changed.limited)
	}
}

// factor is how many times the greater of the two medians is the smaller.
func (c Change) factor() float64 {
	low, high := min(c.Base.Median, c.New.Median), max(c.Base.Median, c.New.Median)
	if low <= 0 {
		return math.Inf(1)
	}
	return high / low
}

// sort puts regressions first, then what looks like one, and so on, the largest change of each first.
func (c *Comparison) sort() {
	rank := func(x Change) int {
		switch {
		case x.Regression:
			return 0
		case x.Open:
			return 1
		}
		return 2 + slices.Index([]Outcome{Worse, Better, Changed, Unclear, Unchanged}, x.Outcome)
	}
	slices.SortStableFunc(c.Changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.factor(), a.factor()))
	})
}
