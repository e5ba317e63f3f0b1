package results

import (
	"fmt"
	"strings"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/profiles"
)

// hurry says what would decide an open limit sooner. Where much of the CPUs was lost, the
// machine is the cause: operations that wait for a CPU come in clusters, and tell little each.
func (f *Finding) hurry(rounds []measure.Round) {
	f.also("a longer --duration may decide it")
	lost := measure.MeanLost(rounds)
	short := fmt.Sprintf("CPU contention %.0f%% of the time", 100*lost)
	if lost >= measure.CPULittle {
		f.Reasons[len(f.Reasons)-1] += ", and so may an idle machine: there was " + short
	}
	if lost >= measure.CPUMuch {
		f.Cause = &cause.Cause{Name: cause.CPU, Evidence: []string{short}}
	}
}

// blame names the cause of a limit that is not met: always says that no wait for a
// CPU that was seen explains it.
func (f *Finding) blame(run *Run, limit *profiles.Limit, step Step, m measure.Measurement, always bool) {
	rounds := breaking(limit, m.Rounds)
	found, change, known := largestPart(step, m)
	if f.Change = change; !known && !f.OfMemory { // no rule on latencies explains memory
		c := run.explain(step, rounds)
		c.Kind, c.Longest, c.Always = m.Kind, limit.Stat.Name == profiles.StatMax, always
		if f.Unit == measure.Seconds && f.Observed != nil {
			c.Seconds = max(*f.Observed, limit.Bound)
		}
		if c.Longest && m.Kind == measure.Whole {
			c.Over = drain(rounds) / limit.Bound
		} else if !mustHoldInEachRound(limit.Stat, f.Unit) { // of one operation a mean share of the CPUs says nothing
			c.Over = c.Seconds / limit.Bound
		}
		found = cause.Find(c)
	}
	f.Cause, f.Log = &found, measure.Gravest(rounds, maxTold)
	if found.OfHost() {
		f.excuse(found)
	}
}

// explain is what is to be explained of a step's rounds.
func (run *Run) explain(step Step, rounds []measure.Round) cause.Case {
	c := cause.Case{FileSystems: fileSystems(run.Volumes(step)), Rounds: rounds}
	c.Held, c.HeldBelow = run.heldBack(rounds)
	return c
}

// drain is how long the worst of some storms would have taken in seconds, had
// it gone on at its rate after it was cut; infinite when nothing was done by then.
// That rate is one of writes, since groups end late: all of them make their first
// write before most make their second.
func drain(rounds []measure.Round) (worst float64) {
	for _, r := range rounds {
		done := r.Progress
		if d := r.Distribution; done == 0 && d != nil {
			done = float64(d.Count()) / float64(d.Count()+d.Lost())
		}
		worst = max(worst, r.Elapsed/done)
	}
	return worst
}

// breaking are the rounds that break a limit by themselves, or all where none does alone.
func breaking(limit *profiles.Limit, rounds []measure.Round) []measure.Round {
	var bad []measure.Round
	for _, r := range rounds {
		x, ok := statOf(limit.Stat, r)
		if d := r.Distribution; ok && (!limit.Holds(x) || d != nil && d.Lost() > 0) {
			bad = append(bad, r)
		}
	}
	if len(bad) == 0 {
		return rounds
	}
	return bad
}

// maxTold is how many of a kind a finding names.
const maxTold = 3

// stalls tells when operations stood still longest and what share of the
// measured time that took; quantiles do not see it.
func (f *Finding) stalls(rounds []measure.Round) {
	var told []string
	stalled := 0.0
	for _, s := range measure.StandstillsOf(rounds) {
		stalled += s.Seconds
		if len(told) < maxTold {
			told = append(told, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(told) > 0 {
		f.also("stalled %.0f %% of the time: %s", 100*min(1, stalled/measure.Elapsed(rounds)), strings.Join(told, ", "))
	}
}
