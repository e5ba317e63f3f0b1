package evaluate

import (
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// What is known of an operation is an interval: one that ended took its latency, one
// that failed is beyond every bound, and one that was given up took at least as long as
// it had been under way. So a statistic is an interval too, and either it keeps a bound
// at both ends, or it breaks it at both, or it straddles it.

// evaluateStat holds a limit's statistic against rounds, as sure as it is to be.
func evaluateStat(f *results.Finding, limit *profiles.Limit, rounds []measure.Round, confidence measure.Confidence) {
	var values []float64
	for _, r := range rounds {
		if x, ok := results.StatOf(limit.Stat, r); ok {
			values = append(values, x)
		}
	}
	if len(values) == 0 {
		f.NoData = true
		setReason(f, "no data: no round measured this")
		return
	}
	lost := &measure.Distribution{}
	if limit.Stat.Name != profiles.StatRate { // which counts those that ended
		lost = measure.LostIn(rounds)
	}
	beyond, open := lost.Failed+lost.Missed+lost.Clamped > 0, lost.Unfinished > 0
	switch {
	case limit.Stat.Name == profiles.StatQuantile:
		evaluateQuantile(f, limit, rounds, confidence)
	case mustHoldInEachRound(limit.Stat, f.Unit):
		known, worst := slices.DeleteFunc(slices.Clone(values), math.IsNaN), math.NaN() // of what did not finish maybe no time is
		switch {
		case len(known) > 0 && limit.Op.Upward():
			worst = slices.Min(known)
		case len(known) > 0:
			worst = slices.Max(known)
		}
		f.Observed, f.AtLeast = results.Finite(worst), beyond || open
		broken := beyond || len(known) > 0 && (!limit.Holds(worst) || open && worst >= limit.Bound)
		setStatus(f, !broken && !open, broken, "the longest operation did not finish")
		setReason(f, "%s in the worst of %s", f.Reason(), measure.Counted(len(values), "round"))
	default: // each round has one
		before := 0.0
		if limit.Op.Upward() {
			values, before = afterwards(limit, values)
		}
		interval := measure.MeanInterval(values, confidence)
		interval.Low = max(0, interval.Low) // nothing that is measured is below 0
		if limit.Op.Upward() {
			interval.Low = max(interval.Low, measure.LeastMean(values, confidence))
		}
		if beyond || open {
			interval.High = math.Inf(1)
		}
		f.Observed, f.Low, f.High, f.AtLeast = results.Finite(measure.Mean(values)), results.Finite(interval.Low), results.Finite(interval.High), beyond || open
		low, high := limit.Holds(interval.Low), limit.Holds(interval.High)
		setStatus(f, low && high, beyond || !low && !high, fmt.Sprintf("not enough data: the threshold lies within the 95%% CI over %s", measure.Counted(len(values), "round")))
		if before > 0 {
			addReason(f, "it was %s until a cache was full or a burst credit spent, and what came after that counts", measure.Amount(before, f.Unit))
		}
	}
	if told := lost.LostWords(); told != "" {
		addReason(f, "%s, which counts against the limit", told)
	}
	if f.Status != results.Pass && limit.Stat.Name == profiles.StatMax {
		describeStalls(f, rounds)
	}
}

// mustHoldInEachRound says of a statistic whether one round that breaks a limit decides it: a
// longest operation, and a single value, unless that is so much a second. What a volume did in
// a third of a second says little of what it sustains.
func mustHoldInEachRound(stat profiles.Stat, unit measure.Unit) bool {
	return stat.Name == profiles.StatMax || stat.Name == profiles.StatValue && unit != measure.PerSecond && unit != measure.BytesPerSecond
}

// evaluateQuantile judges p99 < B as: the share of operations beyond B is at most 1 %.
func evaluateQuantile(f *results.Finding, limit *profiles.Limit, rounds []measure.Round, confidence measure.Confidence) {
	ds, q := measure.Distributions(rounds), limit.Stat.Quantile
	shareBeyond := measure.ShareBeyond
	if f.Watched {
		shareBeyond = measure.ShareOfTime
	}
	share, effective, observed := shareBeyond(ds, limit.Bound, confidence)
	value, atLeast := measure.Merged(ds).QuantileOfAll(q)
	f.Observed, f.AtLeast, f.Effective = results.Finite(value), atLeast, effective
	if confidence == measure.Final { // no report shows a look before the last
		interval := measure.QuantileInterval(ds, q)
		f.Low, f.High = results.Finite(interval.Low), results.Finite(interval.High)
	}
	setStatus(f, share.High <= 1-q, share.Low > 1-q, fmt.Sprintf(
		"not enough data: %.2f%% of operations exceeded the threshold (95%% CI %.2f to %.2f%%), which allows %.2f%%; effective sample size %.0f",
		100*observed, 100*share.Low, 100*share.High, 100*(1-q), effective))
}

// setStatus sets the status from what is certain about a bound.
func setStatus(f *results.Finding, holds, broken bool, undecided string) {
	switch {
	case holds:
		f.Status = results.Pass
		setReason(f, "met")
	case broken && f.Limit != nil && f.Limit.Op.Upward():
		f.Status = results.Fail
		setReason(f, "below the threshold")
	case broken:
		f.Status = results.Fail
		setReason(f, "above the threshold")
	default:
		f.Status, f.Undecided, f.Reasons = results.Inconclusive, true, []string{undecided}
	}
}

// explainCensored says why a limit is not decided that would be met had the operations that were given
// up ended then: no second look can tell, unless it lasts longer.
func explainCensored(f *results.Finding, limit *profiles.Limit, m measure.Measurement, step results.Step, confidence measure.Confidence) {
	if f.Status != results.Inconclusive {
		return
	}
	all := measure.MergedRounds(m.Rounds)
	if len(all.GivenUp) == 0 {
		return
	}
	var ended []measure.Round
	for _, r := range m.Rounds {
		if r.Distribution != nil {
			r.Distribution = r.Distribution.AtLeast()
		}
		ended = append(ended, r)
	}
	then := results.Finding{Limit: limit, Unit: f.Unit}
	if evaluateStat(&then, limit, ended, confidence); then.Status != results.Pass {
		return
	}
	f.Undecided = false
	after := time.Duration(all.GivenUp[len(all.GivenUp)-1].Seconds * float64(time.Second)).Round(100 * time.Millisecond)
	setReason(f, "%s within %s and were given up, but the limit is longer", all.LostWords(), after)
	if m.Until != "" {
		addReason(f, "check --set %s.%s=%v lets them go on", step.Probe, m.Until, time.Duration(math.Round(limit.Bound*float64(time.Second))))
	}
}
