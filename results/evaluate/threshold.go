package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// check is one threshold on one measurement.
type check struct {
	run       *results.Run
	step      results.Step
	m         measure.Measurement
	threshold *profiles.Threshold
}

// outcome is the result of a check.
type outcome struct {
	check
	status  results.Status // Pass, Inconclusive or Fail, whatever the threshold's level
	code    results.ReasonCode
	value   *float64 // nil if unknown
	atLeast bool     // value is a lower bound
	detail  string   // supports code, if not empty
	cause   *cause.Cause
}

// unit returns the unit of the threshold's statistic.
func (c check) unit() measure.Unit { return c.threshold.Stat.Unit(c.m.Unit) }

// format formats a value of the threshold's statistic.
func (c check) format(x float64) string { return measure.FormatValue(x, c.unit()) }

// isRate reports whether t requires a minimum rate or throughput. unit is that of its statistic.
func isRate(t *profiles.Threshold, unit measure.Unit) bool {
	return t.Op.HigherIsBetter() && (unit == measure.PerSecond || unit == measure.BytesPerSecond)
}

// worstRoundDecides reports whether a miss in one round is a miss of t: for a maximum, and for a
// single value other than a rate.
func worstRoundDecides(t *profiles.Threshold, unit measure.Unit) bool {
	return t.Stat.Name == profiles.StatMax || timeBased(t.Stat) && !isRate(t, unit)
}

// timeBased reports whether stat is computed per round rather than over operations.
func timeBased(stat profiles.Stat) bool {
	return stat.Name == profiles.StatRate || stat.Name == profiles.StatValue
}

// decide compares the measured value with the bound. It then withholds a pass that lacks evidence,
// and makes a miss inconclusive if CPU contention is its cause.
func decide(c check) outcome {
	o := c.compare()
	switch {
	case o.status == results.Pass:
		if code, detail := c.missingEvidence(); code != "" {
			o.status, o.code, o.detail = results.Inconclusive, code, detail
		}
	case o.status == results.Fail:
		o.cause = new(findCause(o))
		if o.cause.Name.OfTester() {
			o.status, o.code = results.Inconclusive, results.CPUContention
		}
	case o.code == results.NotMeasured && c.run.Cluster != nil:
		o.cause = new(findCause(o))
	case o.code == results.TooFewSamples || o.code == results.GeneratorLimited:
		if found := findCause(o); found.Name == cause.CPU {
			o.cause = &found
		}
	}
	return o
}

// compare computes the threshold's statistic and compares it with the bound.
func (c check) compare() outcome {
	rounds, values := c.measuredRounds()
	switch {
	case len(rounds) == 0:
		return outcome{check: c, status: results.Inconclusive, code: results.NotMeasured}
	case isRate(c.threshold, c.unit()):
		return c.compareRate(rounds, values)
	case timeBased(c.threshold.Stat):
		return c.compareWorstRound(values)
	case c.threshold.Stat.Name == profiles.StatQuantile:
		return c.compareQuantile(measure.MergedRounds(rounds))
	}
	return c.comparePooled(measure.MergedRounds(rounds))
}

// measuredRounds returns the rounds that have the threshold's statistic, and its value in each.
func (c check) measuredRounds() (rounds []measure.Round, values []float64) {
	for _, r := range c.m.Rounds {
		if x, ok := results.StatOf(c.threshold.Stat, r); ok {
			rounds, values = append(rounds, r), append(values, x)
		}
	}
	return rounds, values
}

// compareValue compares x with the bound. NaN is a miss.
func (c check) compareValue(x float64) outcome {
	if !math.IsNaN(x) && c.threshold.Passes(x) {
		return outcome{check: c, status: results.Pass, code: results.WithinBound, value: results.Finite(x)}
	}
	return outcome{check: c, status: results.Fail, code: results.BeyondBound, value: results.Finite(x)}
}

// compareWorstRound compares the worst of the rounds' single values.
func (c check) compareWorstRound(values []float64) outcome {
	if c.threshold.Op.HigherIsBetter() {
		return c.compareValue(slices.Min(values))
	}
	return c.compareValue(slices.Max(values))
}

// compareRate compares the median round, or the last one if the rate had dropped by then.
func (c check) compareRate(rounds []measure.Round, rates []float64) outcome {
	median, last := measure.Median(rates), rates[len(rates)-1]
	o := c.compareValue(median)
	if last < median/minSlowdown {
		passedBefore := o.status == results.Pass
		o = c.compareValue(last)
		o.detail = fmt.Sprintf("the last round counts, since it fell from a median of %s: a cache filled or a burst credit ran out", c.format(median))
		if passedBefore && o.status == results.Fail {
			o.code = results.RateDropped
		}
	}
	for i, r := range rounds { // a faster round does not affect the value
		if r.AtLeast && rates[i] <= *o.value {
			o.atLeast = true
		}
	}
	if o.status == results.Fail && o.atLeast && !cause.SlowDevice(c.violatingRounds()) {
		o.status, o.code = results.Inconclusive, results.GeneratorLimited
	}
	return o
}

// comparePooled compares the max, mean or min of all operations. One that failed exceeds every
// bound, and an unfinished one took at least as long as it had been running.
func (c check) comparePooled(all *measure.Distribution) outcome {
	x, _ := results.StatOf(c.threshold.Stat, measure.Round{Distribution: all})
	o := c.compareValue(x)
	failed := all.Failed+all.Missed+all.Clamped > 0
	o.atLeast = failed || all.Unfinished > 0
	reachedBound := x >= c.threshold.Value
	switch {
	case failed, all.Unfinished > 0 && reachedBound:
		o.status, o.code = results.Fail, results.BeyondBound
	case all.Unfinished > 0:
		o.status, o.code = results.Inconclusive, results.Unfinished
	}
	return o
}

// compareQuantile compares a quantile of all operations, among which those without a latency rank
// as the slowest. With too few samples it cannot pass, and it is a miss only if the binomial
// interval of the fraction above the bound lies above the allowed fraction.
func (c check) compareQuantile(all *measure.Distribution) outcome {
	q, bound := c.threshold.Stat.Quantile, c.threshold.Value
	x, atLeast := all.QuantileOfAll(q)
	o := c.compareValue(x)
	if atLeast {
		o.status, o.code, o.atLeast = results.Fail, results.BeyondBound, true
	}

	samples, needed := all.Count()+all.Lost(), measure.MinSamples(q)
	if samples < needed {
		if o.status == results.Pass || all.FractionAbove(bound).Low <= 1-q {
			o.status, o.code = results.Inconclusive, results.TooFewSamples
			o.detail = fmt.Sprintf("%v needs %s samples, got %s", c.threshold.Stat, measure.Comma(needed), measure.Comma(samples))
		}
		return o
	}
	certainMiss := float64(all.CertainlyAbove(bound)) > (1-q)*float64(samples)
	if o.status == results.Fail && all.Unfinished > 0 && !certainMiss {
		o.status, o.code = results.Inconclusive, results.Unfinished
	}
	return o
}

// violatingRounds returns the rounds that violate the threshold on their own, or all if none does.
func (c check) violatingRounds() []measure.Round {
	var violating []measure.Round
	rounds, values := c.measuredRounds()
	for i, r := range rounds {
		lost := r.Distribution != nil && r.Distribution.Lost() > 0
		if lost || !c.threshold.Passes(values[i]) {
			violating = append(violating, r)
		}
	}
	if len(violating) == 0 {
		return c.m.Rounds
	}
	return violating
}

// missingEvidence returns why a value within the bound cannot pass, or an empty code.
func (c check) missingEvidence() (code results.ReasonCode, detail string) {
	if detail := c.warmCache(); detail != "" {
		return results.WarmCache, detail
	}
	if rounds, _ := c.measuredRounds(); len(rounds) < c.step.RoundsMeasured() {
		return results.MissingRounds, fmt.Sprintf("measured in only %d of %d rounds", len(rounds), c.step.RoundsMeasured())
	}
	if c.run.Hung() && c.m.Kind == measure.Canary && c.threshold.Stat.Name == profiles.StatMax { // the write that hung was never recorded
		return results.Hung, "the volume hung for longer than any completed write shows"
	}
	return "", ""
}

// warmCache returns a reason if the page cache may have served reads that had to be cold.
func (c check) warmCache() string {
	for _, r := range c.m.Rounds {
		if cache := r.Context.Cache; !cache.Cold() {
			cached := fmt.Sprintf("%s of %s pages were still cached", measure.Comma(cache.Resident), measure.Comma(cache.Pages))
			return "the page cache may have been warm: " + cmp.Or(cache.Unknown, cached)
		}
	}
	return ""
}
