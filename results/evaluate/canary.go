package evaluate

import (
	"fmt"
	"slices"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// tail is from which quantile on a limit is about spells that a step may miss.
const tail = 0.9

// withCanary holds a limit on flushes, which f is about, against those between the measurements as well. A writer
// that waits sends few flushes into a slow spell, and none where nobody measures just then. So a limit is not met
// by its step's flushes alone. By the others it is a warning at most, and an undecided one unless the volume was
// slow for too much of the whole run even if it was fast in all of the time that nobody watched, and no lack of CPU
// can explain that.
func withCanary(run *results.Run, f results.Finding, m measure.Measurement, confidence measure.Confidence) results.Finding {
	switch {
	case m.Kind != measure.FileSync || f.Limit.Stat.Name != profiles.StatQuantile:
		return f
	case f.Limit.Stat.Quantile < tail:
		return withCanaryMedian(run, f, confidence)
	case f.Status != results.Pass && !(f.Status == results.Warn && f.Undecided):
		return f
	}
	for beside, watch := range run.Measurements() {
		if watch.Kind != measure.Watch {
			continue
		}
		watch.Rounds = settled(watch.Rounds, f.Limit.Bound)
		if tooFew(f.Limit, m.Rounds, watch.Rounds) {
			f.Canary = beside.Title()
		}
		watched := *f.Limit
		watched.Level = profiles.LevelWarn
		other := evaluateMeasurement(run, &watched, watch, beside, confidence)
		if other.Status != results.Warn || other.Observed == nil || watched.Holds(*other.Observed) || explainedByCPU(&other, &watched, watch.Rounds, confidence) {
			continue
		}
		whole := watched
		whole.Stat.Quantile = 1 - (1-watched.Stat.Quantile)/watchedShare(watch.Rounds)
		certain := whole.Stat.Quantile > 0 && reevaluate(&other, &whole, watch.Rounds, measure.Early).Status == results.Fail
		other.Undecided, other.ByCanary = other.Undecided || !certain, true
		if other.Undecided {
			f.Canary, other.Canary = beside.Title(), beside.Title()
		}
		if other.Undecided && f.Status == results.Warn {
			continue
		}
		other.Limit, other.ID, other.Name, other.Step = f.Limit, f.ID, f.Name, f.Step
		other.Title = "durable write between steps, " + f.Limit.Stat.String()
		other.Reasons[0] += fmt.Sprintf(", by the small durable writes between the measurements (by this step's own flushes: %s)", f.Reasons[0])
		return other
	}
	return f
}

// tooFew says whether the canary has made too few writes for a quantile, although one of them or of a step's own flushes was
// beyond the limit. That may be a spell which comes again.
func tooFew(limit *profiles.Limit, own, watched []measure.Round) bool {
	writes := measure.MergedRounds(watched)
	slow := !limit.Holds(max(writes.Max(), measure.MergedRounds(own).Max()))
	return slow && writes.Count() < int64(measure.EffectiveNeeded(limit.Stat.Quantile))
}

// explainedByCPU says whether what is left of the canary's writes keeps a limit, once those are set aside that the machine
// disturbed while the device was seen not to be slow. They need not prove it: the step's own flushes have to.
// Nobody knows which those are where it was not seen when CPUs were missing.
func explainedByCPU(f *results.Finding, limit *profiles.Limit, rounds []measure.Round, confidence measure.Confidence) bool {
	if slices.ContainsFunc(rounds, func(r measure.Round) bool { return r.Context.Device == nil || r.Context.Withheld == nil }) {
		return false
	}
	kept, _ := excludeCPUWait(limit, rounds)
	rest := reevaluate(f, limit, doubtful(limit, rounds, kept), confidence)
	return rest.Observed != nil && limit.Holds(*rest.Observed)
}

// withCanaryMedian lets the canary decide a limit on the usual flush that the step's own flushes break, but are too few for: the
// slower a volume is, the fewer of them fit into a round. For the same reason they may keep it on a volume that is slow
// for most of the time; then the canary takes the pass away.
func withCanaryMedian(run *results.Run, f results.Finding, confidence measure.Confidence) results.Finding {
	broken := f.Undecided && f.Observed != nil && !f.Limit.Holds(*f.Observed)
	if !broken && (f.Status != results.Pass || f.Limit.Level == profiles.LevelWarn) {
		return f
	}
	for beside, watch := range run.Measurements() {
		if watch.Kind != measure.Watch {
			continue
		}
		if !broken {
			watch.Rounds = settled(watch.Rounds, f.Limit.Bound)
		}
		switch other := evaluateMeasurement(run, f.Limit, watch, beside, confidence); {
		case other.Status != results.Fail && !other.Warned():
		case broken:
			f.Status, f.Undecided, f.Cause = other.Status, false, other.Cause
			setReason(&f, "above the threshold, and so are the small durable writes between the measurements")
		case mostly(f.Limit, watch.Rounds):
			f.Status, f.Undecided, f.Cause = results.Inconclusive, true, other.Cause
			setReason(&f, "met by this step's own flushes, but not by the small durable writes between the measurements")
		}
	}
	return f
}

// mostly says whether the canary's rounds that break a limit are half of all, or more. Each stands for a second at least, however
// little it looked. Its writes alone make too much of stalls: it looks at all of each, and at little else while steps measure.
func mostly(limit *profiles.Limit, rounds []measure.Round) bool {
	seconds := func(rounds []measure.Round) (all float64) {
		for _, r := range rounds {
			all += max(1, r.Elapsed)
		}
		return all
	}
	return 2*seconds(breaking(limit, rounds)) >= seconds(rounds)
}

// watchedShare is for how much of the time from the first of some rounds to the end of the last one
// these looked at the volume, from 0 to 1. A clock that was set meanwhile makes it too small, and not too large.
func watchedShare(rounds []measure.Round) float64 {
	if len(rounds) == 0 {
		return 0
	}
	first, last := rounds[0].Start, rounds[0].Start
	for _, r := range rounds {
		if r.Start.Before(first) {
			first = r.Start
		}
		if end := r.Start.Add(time.Duration(r.Elapsed * float64(time.Second))); end.After(last) {
			last = end
		}
	}
	return min(1, measure.Elapsed(rounds)/last.Sub(first).Seconds())
}

// settled are the rounds without those at the beginning of which a tenth is beyond a bound in seconds: blocks are
// slow when they are used for the first time, and a spell comes again. But half of the rounds must be left: what is
// slow for most of the time is no first use.
func settled(rounds []measure.Round, bound float64) []measure.Round {
	slow := 0
	for slow < len(rounds) && rounds[slow].Distribution != nil && rounds[slow].Distribution.AtLeast().Quantile(tail) > bound {
		slow++
	}
	if 2*slow > len(rounds) {
		return rounds
	}
	return rounds[slow:]
}
