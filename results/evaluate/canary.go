package evaluate

import (
	"slices"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// The canary makes small durable writes between the steps. It sees slow periods that an
// fsync step misses: a blocked writer takes few samples, and none while another step runs.

// tailQuantile is the lowest quantile that counts as a tail latency.
const tailQuantile = 0.9

// canaryOf returns the same threshold as a check on the canary's writes. ok is false unless c
// is a quantile of fsync latency in a run with a canary.
func canaryOf(c check) (canary check, ok bool) {
	if c.m.Kind != measure.FileSync || c.threshold.Stat.Name != profiles.StatQuantile || c.step.Informative {
		return c, false
	}
	for step, m := range c.run.Measurements() {
		if m.Kind == measure.Canary {
			c.step, c.m = step, m
			return c, true
		}
	}
	return c, false
}

// canaryTail warns if the canary violates a threshold on tail fsync latency that the step's
// own fsyncs do not. The warning is undecided unless it would stand even if the volume had
// been fast whenever the canary was paused.
func canaryTail(o outcome) outcome {
	canary, ok := canaryOf(o.check)
	status, undecided := o.reported()
	undecidedWarning := status == results.Warn && undecided
	if !ok || o.threshold.Stat.Quantile < tailQuantile || status != results.Pass && !undecidedWarning {
		return o
	}
	threshold := *o.threshold
	threshold.Level = profiles.LevelWarn
	canary.threshold, canary.m.Rounds = &threshold, skipSlowStart(canary.m.Rounds, threshold.Value)
	if needsMoreWrites(canary, o.m.Rounds) {
		o.canary = canary.step.Title()
	}
	result := decide(canary)
	if result.status == results.Pass || !result.violates() || explainedByCPU(canary) {
		return o
	}
	if result.status != results.Fail || !failsOverWholeRun(canary) {
		result.undecided, o.canary = true, canary.step.Title()
		if undecidedWarning {
			return o
		}
	}
	result.origin = &o
	return result.withNote("measured by the canary between steps (the step's own fsyncs: %s)", o.reasons()[0])
}

// needsMoreWrites reports whether a write of the canary or the step was slow, while the canary
// has too few writes to estimate the quantile. The slow period may recur.
func needsMoreWrites(canary check, own []measure.Round) bool {
	writes := measure.MergedRounds(canary.m.Rounds)
	slow := !canary.threshold.Passes(max(writes.Max(), measure.MergedRounds(own).Max()))
	return slow && writes.Count() < int64(measure.MinSamples(canary.threshold.Stat.Quantile))
}

// explainedByCPU reports whether the canary's point estimate meets the threshold without the
// writes that CPU contention affected while the device was fast. That needs device statistics
// and timed CPU waits for every round.
func explainedByCPU(canary check) bool {
	rounds := canary.m.Rounds
	if !cpuWaitsTimed(rounds) || slices.ContainsFunc(rounds, func(r measure.Round) bool { return r.Context.Device == nil }) {
		return false
	}
	rest := canary.estimateOn(withSlowDevice(canary.threshold, rounds, nil))
	return rest.value != nil && canary.threshold.Passes(*rest.value)
}

// failsOverWholeRun reports whether the threshold fails at measure.Early confidence, assuming
// that the volume was fast whenever the canary was paused.
func failsOverWholeRun(canary check) bool {
	threshold := *canary.threshold
	threshold.Stat.Quantile = 1 - (1-threshold.Stat.Quantile)/coverage(canary.m.Rounds)
	canary.threshold, canary.confidence = &threshold, measure.Early
	return threshold.Stat.Quantile > 0 && canary.compareOn(canary.m.Rounds).status == results.Fail
}

// coverage returns the share of the time from the first round's start to the last one's end
// that rounds cover. A clock change can only make it smaller.
func coverage(rounds []measure.Round) float64 {
	var first, last time.Time
	for i, r := range rounds {
		if i == 0 || r.Start.Before(first) {
			first = r.Start
		}
		if end := r.Start.Add(duration(r.Elapsed)); end.After(last) {
			last = end
		}
	}
	return min(1, measure.Elapsed(rounds)/last.Sub(first).Seconds())
}

// canaryMedian consults the canary about typical fsync latency. The slower a volume is, the
// fewer fsyncs fit into a round, so the canary may confirm a violation that has too few
// samples. It also withholds a pass if the volume was slow most of the time.
func canaryMedian(o outcome) outcome {
	canary, ok := canaryOf(o.check)
	if !ok || o.threshold.Stat.Quantile >= tailQuantile {
		return o
	}
	switch _, undecided := o.reported(); {
	case undecided && o.violates():
		if result := decide(canary); result.status == results.Fail {
			o.status, o.undecided, o.cause = results.Fail, false, new(findCause(result))
			return o.withReason("above the threshold, as are the canary's writes between steps")
		}
	case o.status == results.Pass && o.threshold.Level != profiles.LevelWarn:
		canary.m.Rounds = skipSlowStart(canary.m.Rounds, o.threshold.Value)
		if result := decide(canary); result.status == results.Fail && mostlySlow(canary) {
			o.status, o.undecided, o.cause = results.Inconclusive, true, new(findCause(result))
			return o.withReason("the step's own fsyncs passed, but the canary's writes between steps failed")
		}
	}
	return o
}

// mostlySlow reports whether the canary's violating rounds make up half of its time. Each round
// counts for at least a second: the canary sees all of a stall but little else while a step
// runs, so its writes alone overweight stalls.
func mostlySlow(canary check) bool {
	seconds := func(rounds []measure.Round) (total float64) {
		for _, r := range rounds {
			total += max(1, r.Elapsed)
		}
		return total
	}
	return 2*seconds(canary.violatingRounds()) >= seconds(canary.m.Rounds)
}

// skipSlowStart drops the leading rounds whose p90 exceeds bound, since blocks may be slow on
// first use. It drops nothing if those are more than half of the rounds.
func skipSlowStart(rounds []measure.Round, bound float64) []measure.Round {
	slow := 0
	for slow < len(rounds) && rounds[slow].Distribution != nil && rounds[slow].Distribution.AtLeast().Quantile(tailQuantile) > bound {
		slow++
	}
	if 2*slow > len(rounds) {
		return rounds
	}
	return rounds[slow:]
}
