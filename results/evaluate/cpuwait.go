package evaluate

import (
	"fmt"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// discountCPUWait asks the one question about the machine: with the CPU time given back that it
// withheld, would the limit have been kept? What it disturbed is set aside, slow and quick alike,
// and the rest passes where it is at least half. Where the rest breaks the limit, that speaks against
// the volume. Else the machine may be the cause.
func discountCPUWait(f *results.Finding, limit *profiles.Limit, m measure.Measurement, step results.Step, confidence measure.Confidence) (evidence diskEvidence) {
	each := mustHoldInEachRound(limit.Stat, f.Unit)
	if f.Observed == nil || each && (m.Kind == measure.Whole || limit.Stat.Name == profiles.StatValue) { // which have no moments of their own
		return diskEvidence{}
	}
	kept, aside := excludeCPUWait(limit, m.Rounds)
	unseen := slices.ContainsFunc(m.Rounds, func(r measure.Round) bool { return r.Context.Withheld == nil })
	if aside.Operations == 0 && aside.Slices == 0 { // in a moment without a CPU maybe nothing ended
		return diskEvidence{always: each && f.Status == results.Fail && !unseen && reevaluate(f, limit, atBest(limit, step, m.Rounds, kept), confidence).Status == results.Fail}
	}
	without, best := reevaluate(f, limit, kept, confidence), reevaluate(f, limit, atBest(limit, step, m.Rounds, kept), confidence)
	// What is left may have waited, too, if for less: it speaks against the volume without that time.
	slow := reevaluate(f, limit, atBest(limit, step, calm(limit, m.Rounds, kept, *f.Observed), kept), confidence).Status == results.Fail
	clear := without.Status == results.Pass && reevaluate(f, limit, doubtful(limit, m.Rounds, kept), confidence).Status == results.Pass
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
		addReason(&without, "%s are not counted: this process had no CPU for %.2f s; with them %v is %s", disturbed, aside.Seconds, limit.Stat, measure.Amount(*f.Observed, f.Unit))
		without.Excluded = true
		*f = without
	case !rounds && unseen:
		// Nobody saw when CPUs were missing, so whole rounds were set aside: they blame nobody.
	case f.Status == results.Fail && (slow || best.Status == results.Fail):
		evidence.always = best.Status == results.Fail
		if without.Observed != nil {
			evidence.words = fmt.Sprintf("%v was %s also without the moments that lacked CPU", limit.Stat, measure.Amount(*without.Observed, f.Unit))
		}
	case f.Status == results.Fail && (without.Status == results.Pass || !rounds):
		markInconclusive(f, cause.Cause{Name: cause.CPU, Evidence: []string{rest}})
		if without.Status == results.Pass && !clear {
			evidence.words = "its device was slow at the same moments"
		}
	case f.Status == results.Inconclusive && without.Observed != nil:
		addReason(f, "%s", rest)
	}
	return evidence
}

// diskEvidence is what speaks against a volume where the machine lacked CPU, too.
type diskEvidence struct {
	words string // what its operations took at other moments
	// always says that the limit is broken even if each operation had waited for a CPU as long as it
	// can have.
	always bool
}

// reevaluate is the finding of other rounds.
func reevaluate(f *results.Finding, limit *profiles.Limit, rounds []measure.Round, confidence measure.Confidence) results.Finding {
	other := *f
	other.Status, other.Observed, other.Undecided, other.Reasons = results.Inconclusive, nil, false, nil
	evaluateStat(&other, limit, rounds, confidence)
	return other
}

// excludeCPUWait is what the machine did not disturb of some rounds, and what was set aside: of rates
// and single values the time in which it withheld its CPUs, else operations.
func excludeCPUWait(limit *profiles.Limit, rounds []measure.Round) (kept []measure.Round, aside measure.Aside) {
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
func atBest(limit *profiles.Limit, step results.Step, rounds, kept []measure.Round) []measure.Round {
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

// markInconclusive leaves a limit undecided that is not met: where the machine lacked CPU or memory, its
// volume need not be the cause. Quieter rounds may decide it, unless each round must keep it.
func markInconclusive(f *results.Finding, by cause.Cause) {
	f.Status, f.Undecided, f.Cause = results.Inconclusive, !mustHoldInEachRound(f.Limit.Stat, f.Unit), &by
	addReason(f, "%s: run it again on a quiet machine", by.Caveat())
}

// withMaxDelay is the run with its longest single delay known in each round (measure.Withheld.Single).
func withMaxDelay(run *results.Run) *results.Run {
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

// WithoutCPUWait returns the rounds without the samples that CPU contention affected.
func WithoutCPUWait(stat profiles.Stat, rounds []measure.Round) []measure.Round {
	kept, _ := excludeCPUWait(&profiles.Limit{Stat: stat}, rounds)
	return kept
}
