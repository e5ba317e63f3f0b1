package results

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/measure"
	"storebench/profiles"
)

// tail is from which quantile on a limit is about spells that a step may miss.
const tail = 0.9

// between holds a limit on flushes, which f is about, against those between the measurements as well. A writer
// that waits sends few flushes into a slow spell, and none where nobody measures just then. So a limit is not met
// by its step's flushes alone. By the others it is a warning at most, and an undecided one unless the volume was
// slow for too much of the whole run even if it was fast in all of the time that nobody watched, and no lack of CPU
// can explain that.
func between(run *Run, f Finding, m measure.Measurement, sure measure.Confidence) Finding {
	switch {
	case m.Kind != measure.FileSync || f.Limit.Stat.Name != profiles.StatQuantile:
		return f
	case f.Limit.Stat.Quantile < tail:
		return seconded(run, f, sure)
	case f.Status != Pass && !(f.Status == Warn && f.Undecided):
		return f
	}
	for beside, watch := range run.Measurements() {
		if watch.Kind != measure.Watch {
			continue
		}
		watch.Rounds = settled(watch.Rounds, f.Limit.Bound)
		if tooFew(f.Limit, m.Rounds, watch.Rounds) {
			f.watcher = beside.Title()
		}
		watched := *f.Limit
		watched.Level = profiles.LevelWarn
		other := judgeOne(run, &watched, watch, beside, sure)
		if other.Status != Warn || other.Observed == nil || watched.Holds(*other.Observed) || other.excused(&watched, watch.Rounds, sure) {
			continue
		}
		whole := watched
		whole.Stat.Quantile = 1 - (1-watched.Stat.Quantile)/watchedShare(watch.Rounds)
		certain := whole.Stat.Quantile > 0 && other.again(&whole, watch.Rounds, measure.Early).Status == Fail
		other.Undecided, other.byWatch = other.Undecided || !certain, true
		if other.Undecided {
			f.watcher, other.watcher = beside.Title(), beside.Title()
		}
		if other.Undecided && f.Status == Warn {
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

// excused says whether what is left of the canary's writes keeps a limit, once those are set aside that the machine
// disturbed while the device was seen not to be slow. They need not prove it: the step's own flushes have to.
// Nobody knows which those are where it was not seen when CPUs were missing.
func (f *Finding) excused(limit *profiles.Limit, rounds []measure.Round, sure measure.Confidence) bool {
	if slices.ContainsFunc(rounds, func(r measure.Round) bool { return r.Context.Device == nil || r.Context.Withheld == nil }) {
		return false
	}
	kept, _ := quiet(limit, rounds)
	rest := f.again(limit, doubtful(limit, rounds, kept), sure)
	return rest.Observed != nil && limit.Holds(*rest.Observed)
}

// seconded lets the canary decide a limit on the usual flush that the step's own flushes break, but are too few for: the
// slower a volume is, the fewer of them fit into a round. For the same reason they may keep it on a volume that is slow
// for most of the time; then the canary takes the pass away.
func seconded(run *Run, f Finding, sure measure.Confidence) Finding {
	broken := f.Undecided && f.Observed != nil && !f.Limit.Holds(*f.Observed)
	if !broken && (f.Status != Pass || f.Limit.Level == profiles.LevelWarn) {
		return f
	}
	for beside, watch := range run.Measurements() {
		if watch.Kind != measure.Watch {
			continue
		}
		if !broken {
			watch.Rounds = settled(watch.Rounds, f.Limit.Bound)
		}
		switch other := judgeOne(run, f.Limit, watch, beside, sure); {
		case other.Status != Fail && !other.Warned():
		case broken:
			f.Status, f.Undecided, f.Cause = other.Status, false, other.Cause
			f.because("above the threshold, and so are the small durable writes between the measurements")
		case mostly(f.Limit, watch.Rounds):
			f.Status, f.Undecided, f.Cause = Inconclusive, true, other.Cause
			f.because("met by this step's own flushes, but not by the small durable writes between the measurements")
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
