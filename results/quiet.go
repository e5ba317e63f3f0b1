package results

import (
	"fmt"
	"slices"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/profiles"
)

// giveBack asks the one question about the machine: with the CPU time given back that it
// withheld, would the limit have been kept? What it disturbed is set aside, slow and quick alike,
// and the rest passes where it is at least half. Where the rest breaks the limit, that speaks against
// the volume. Else the machine may be the cause.
func (f *Finding) giveBack(limit *profiles.Limit, m measure.Measurement, step Step, sure measure.Confidence) (spoken against) {
	each := mustHoldInEachRound(limit.Stat, f.Unit)
	if f.Observed == nil || each && (m.Kind == measure.Whole || limit.Stat.Name == profiles.StatValue) { // which have no moments of their own
		return against{}
	}
	kept, aside := quiet(limit, m.Rounds)
	unseen := slices.ContainsFunc(m.Rounds, func(r measure.Round) bool { return r.Context.Withheld == nil })
	if aside.Operations == 0 && aside.Slices == 0 { // in a moment without a CPU maybe nothing ended
		return against{always: each && f.Status == Fail && !unseen && f.again(limit, atBest(limit, step, m.Rounds, kept), sure).Status == Fail}
	}
	without, best := f.again(limit, kept, sure), f.again(limit, atBest(limit, step, m.Rounds, kept), sure)
	// What is left may have waited, too, if for less: it speaks against the volume without that time.
	slow := f.again(limit, atBest(limit, step, calm(limit, m.Rounds, kept, *f.Observed), kept), sure).Status == Fail
	clear := without.Status == Pass && f.again(limit, doubtful(limit, m.Rounds, kept), sure).Status == Pass
	half := 2*aside.Operations <= aside.Of && 2*measure.Elapsed(kept) >= measure.Elapsed(m.Rounds)
	what, rounds := "operations", limit.Stat.Name == profiles.StatValue
	if rounds {
		what = "rounds"
	}
	disturbed := fmt.Sprintf("%s of %s %s", measure.Grouped(aside.Operations), measure.Grouped(aside.Of), what)
	if aside.Operations == 0 {
		disturbed = measure.Counted(int64(aside.Slices), "moment") + " in which nothing ended"
	}
	rest := fmt.Sprintf("this process had no CPU for %.2f s, which disturbed %s", aside.Seconds, disturbed)
	if without.Observed != nil {
		rest += fmt.Sprintf("; without these %v is %s", limit.Stat, measure.Amount(*without.Observed, f.Unit))
	}
	switch {
	// How long those that are set aside would have taken nobody knows, so no longest one passes.
	case clear && half && !each:
		without.also("%s are not counted: this process had no CPU for %.2f s; with them %v is %s", disturbed, aside.Seconds, limit.Stat, measure.Amount(*f.Observed, f.Unit))
		without.Excluded = true
		*f = without
	case !rounds && unseen:
		// Nobody saw when CPUs were missing, so whole rounds were set aside: they blame nobody.
	case f.Status == Fail && (slow || best.Status == Fail):
		spoken.always = best.Status == Fail
		if without.Observed != nil {
			spoken.words = fmt.Sprintf("%v was %s also without the moments that lacked CPU", limit.Stat, measure.Amount(*without.Observed, f.Unit))
		}
	case f.Status == Fail && (without.Status == Pass || !rounds):
		f.excuse(cause.Cause{Name: cause.CPU, Evidence: []string{rest}})
		if without.Status == Pass && !clear {
			spoken.words = "its device was slow at the same moments"
		}
	case f.Status == Inconclusive && without.Observed != nil:
		f.also("%s", rest)
	}
	return spoken
}

// against is what speaks against a volume where the machine lacked CPU, too.
type against struct {
	words string // what its operations took at other moments
	// always says that the limit is broken even if each operation had waited for a CPU as long as it
	// can have.
	always bool
}

// again is the finding of other rounds.
func (f *Finding) again(limit *profiles.Limit, rounds []measure.Round, sure measure.Confidence) Finding {
	other := *f
	other.Status, other.Observed, other.Undecided, other.Reasons = Inconclusive, nil, false, nil
	other.hold(limit, rounds, sure)
	return other
}

// quiet is what the machine did not disturb of some rounds, and what was set aside: of rates
// and single values the time in which it withheld its CPUs, else operations.
func quiet(limit *profiles.Limit, rounds []measure.Round) (kept []measure.Round, aside measure.Aside) {
	for _, r := range rounds {
		var one measure.Aside
		if ofTime(limit.Stat) {
			r, one = r.Quiet()
		} else {
			r.Distribution, one = r.Undisturbed(limit.Bound)
		}
		aside.Add(one)
		kept = append(kept, r)
	}
	return kept, aside
}

// calm are the rounds that may speak against a volume. For a share of operations these must be a fair sample:
// of the moments in which too little was lost for the quantile that was observed.
func calm(limit *profiles.Limit, rounds, kept []measure.Round, observed float64) []measure.Round {
	if limit.Stat.Name != profiles.StatQuantile {
		return kept
	}
	var all []measure.Round
	for _, r := range rounds {
		all = append(all, r.Calm(max(limit.Bound, observed)))
	}
	return all
}

// atBest are rounds with the time given back for which operations can have waited for a CPU; for a
// rate that is the time in which nobody had to wait.
func atBest(limit *profiles.Limit, step Step, rounds, kept []measure.Round) []measure.Round {
	if ofTime(limit.Stat) {
		return kept
	}
	var best []measure.Round
	queued := step.Loop == measure.AtRate && limit.Stat.Name != profiles.StatMax // the longest one is the first of its queue
	for _, r := range rounds {
		best = append(best, r.AtBest(limit.Bound, queued))
	}
	return best
}

// doubtful are the rounds that must keep the limit as well for a pass: with what was slow while the
// volume's device was slow, too.
func doubtful(limit *profiles.Limit, rounds, kept []measure.Round) []measure.Round {
	if limit.Stat.Name == profiles.StatValue {
		return kept
	}
	all := slices.Clone(rounds)
	for i := range all {
		if ofTime(limit.Stat) {
			all[i] = all[i].DoubtfulTime()
			continue
		}
		all[i].Distribution = all[i].Doubtful(limit.Bound)
	}
	return all
}

// ofTime says of a statistic whether it is one of a time, and not of operations.
func ofTime(stat profiles.Stat) bool {
	return stat.Name == profiles.StatRate || stat.Name == profiles.StatValue
}

// excuse leaves a limit undecided that is not met: where the machine lacked CPU or memory, its
// volume need not be the cause. Quieter rounds may decide it, unless each round must keep it.
func (f *Finding) excuse(by cause.Cause) {
	f.Status, f.Undecided, f.Cause = Inconclusive, !mustHoldInEachRound(f.Limit.Stat, f.Unit), &by
	f.also("%s: run it again on a quiet machine", unclear(by))
}

// unclear says what a cause of the machine leaves open.
func unclear(by cause.Cause) string {
	return fmt.Sprintf("this machine was short of %s, so this run cannot say whether the volume or the %[1]s is the cause", by.Name)
}

// knowingDelays is the run with its longest single delay known in each round (measure.Withheld.Single).
func (run *Run) knowingDelays() *Run {
	longest := 0.0
	for _, r := range run.Rounds() {
		longest = max(longest, r.Context.Withheld.Longest())
	}
	knowing := *run
	knowing.Steps = slices.Clone(run.Steps)
	for i := range knowing.Steps {
		step := &knowing.Steps[i]
		step.Measurements = slices.Clone(step.Measurements)
		for j := range step.Measurements {
			m := &step.Measurements[j]
			m.Rounds = slices.Clone(m.Rounds)
			for k := range m.Rounds {
				if c := &m.Rounds[k].Context; c.Withheld != nil {
					w := *c.Withheld
					w.Single, c.Withheld = longest, &w
				}
			}
		}
	}
	return &knowing
}
