package evaluate

import (
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// estimate is a statistic with its uncertainty.
//
// An operation that failed exceeds every threshold, and one that timed out took at least
// as long as it had been running. So even a maximum may be known only as a lower bound.
type estimate struct {
	rounds   int              // that have the statistic
	value    *float64         // nil if unknown
	atLeast  bool             // value is a lower bound
	interval measure.Interval // of value; NaN if there is none
	lost     *measure.Distribution

	// For a quantile: the share of operations above the threshold, its confidence interval
	// and the effective sample size.
	share, effective float64
	shareInterval    measure.Interval

	// beforeDrop is the mean rate of the early rounds that were left out; see sustained.
	beforeDrop float64
}

// failed reports whether an operation is known to exceed every threshold.
func (e estimate) failed() bool { return e.lost.Failed+e.lost.Missed+e.lost.Clamped > 0 }

// censored reports whether an operation was still running when its round ended.
func (e estimate) censored() bool { return e.lost.Unfinished > 0 }

// perRound reports whether a single round decides a threshold on stat: a maximum, or a value
// other than a rate. One short round is weak evidence of the rate that a volume sustains.
func perRound(stat profiles.Stat, unit measure.Unit) bool {
	return stat.Name == profiles.StatMax || stat.Name == profiles.StatValue && unit != measure.PerSecond && unit != measure.BytesPerSecond
}

// estimateOn is stage 1: it estimates the threshold's statistic from rounds.
func (c check) estimateOn(rounds []measure.Round) estimate {
	var values []float64
	for _, r := range rounds {
		if x, ok := results.StatOf(c.threshold.Stat, r); ok {
			values = append(values, x)
		}
	}
	e := estimate{rounds: len(values), interval: measure.Interval{Low: math.NaN(), High: math.NaN()}, lost: &measure.Distribution{}}
	if len(values) == 0 {
		return e
	}
	if c.threshold.Stat.Name != profiles.StatRate { // a rate counts completed operations only
		e.lost = measure.LostIn(rounds)
	}
	e.atLeast = e.failed() || e.censored()
	switch {
	case c.threshold.Stat.Name == profiles.StatQuantile:
		return c.estimateQuantile(e, rounds)
	case c.perRound():
		e.value = c.worst(values)
		return e
	}
	return c.estimateMean(e, values)
}

// estimateQuantile treats p99 < B as: at most 1% of operations exceed B.
func (c check) estimateQuantile(e estimate, rounds []measure.Round) estimate {
	ds, q := measure.Distributions(rounds), c.threshold.Stat.Quantile
	shareOf := measure.FractionAbove
	if c.m.Kind == measure.Canary {
		shareOf = measure.FractionOfTime
	}
	e.shareInterval, e.effective, e.share = shareOf(ds, c.threshold.Value, c.confidence)
	value, atLeast := measure.Merged(ds).QuantileOfAll(q)
	e.value, e.atLeast = results.Finite(value), atLeast
	if c.confidence == measure.Final { // only reports show this interval, and it is expensive
		e.interval = measure.QuantileInterval(ds, q)
	}
	return e
}

// worst returns the worst of the rounds' values, or nil if none is known.
func (c check) worst(values []float64) *float64 {
	values = slices.DeleteFunc(slices.Clone(values), math.IsNaN)
	switch {
	case len(values) == 0:
		return nil
	case c.threshold.Op.HigherIsBetter():
		return results.Finite(slices.Min(values))
	}
	return results.Finite(slices.Max(values))
}

// estimateMean treats the value of each round as one sample.
func (c check) estimateMean(e estimate, values []float64) estimate {
	floor := 0.0
	if c.threshold.Op.HigherIsBetter() {
		values, e.beforeDrop = sustained(c.threshold, values)
		floor = max(0, measure.MeanLowerBound(values, c.confidence))
	}
	e.value, e.interval = results.Finite(measure.Mean(values)), measure.MeanInterval(values, c.confidence)
	e.interval.Low = max(e.interval.Low, floor)
	if e.atLeast {
		e.interval.High = math.Inf(1)
	}
	return e
}

// sustained returns the rates after a lasting drop, such as when a cache is full, and the
// mean of those before it. Without a drop it returns all rates and 0. A drop in the last
// round alone counts only if it violates the threshold.
func sustained(threshold *profiles.Threshold, rates []float64) (after []float64, before float64) {
	for i := 1; i < len(rates) && threshold.Passes(slices.Min(rates[:i])); i++ {
		if slices.Min(rates[:i]) > minSlowdown*slices.Max(rates[i:]) && (i < len(rates)-1 || !threshold.Passes(rates[i])) {
			return rates[i:], measure.Mean(rates[:i])
		}
	}
	return rates, 0
}

// compare is stage 2: it compares an estimate with the threshold. It returns Inconclusive
// unless the whole range of plausible values is on one side of it.
func (c check) compare(e estimate) results.Status {
	var met, violated bool
	switch {
	case e.rounds == 0:
	case c.threshold.Stat.Name == profiles.StatQuantile:
		allowed := 1 - c.threshold.Stat.Quantile
		met, violated = e.shareInterval.High <= allowed, e.shareInterval.Low > allowed
	case c.perRound():
		violated = e.failed() || e.value != nil && (!c.threshold.Passes(*e.value) || e.censored() && *e.value >= c.threshold.Value)
		met = !violated && !e.censored()
	default:
		low, high := c.threshold.Passes(e.interval.Low), c.threshold.Passes(e.interval.High)
		met, violated = low && high, e.failed() || !low && !high
	}
	return statusOf(met, violated)
}

// statusOf returns Pass if met, Fail if violated, and otherwise Inconclusive.
func statusOf(met, violated bool) results.Status {
	switch {
	case met:
		return results.Pass
	case violated:
		return results.Fail
	}
	return results.Inconclusive
}

// compareOn estimates the statistic from rounds and compares it with the threshold. Confounders
// call it with modified rounds.
func (c check) compareOn(rounds []measure.Round) outcome {
	e := c.estimateOn(rounds)
	status := c.compare(e)
	return outcome{check: c, estimate: e, compared: status, status: status, undecided: status == results.Inconclusive && e.rounds > 0}
}
