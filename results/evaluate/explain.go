package evaluate

import (
	"fmt"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// explainUndecided says what would decide an open limit sooner. Where much of the CPUs was lost, the
// machine is the cause: operations that wait for a CPU come in clusters, and tell little each.
func explainUndecided(f *results.Finding, rounds []measure.Round) {
	addReason(f, "a longer --duration may decide it")
	lost := measure.MeanLost(rounds)
	short := fmt.Sprintf("CPU contention %.0f%% of the time", 100*lost)
	if lost >= measure.CPULittle {
		f.Reasons[len(f.Reasons)-1] += ", and so may an idle machine: there was " + short
	}
	if lost >= measure.CPUMuch {
		f.Cause = &cause.Cause{Name: cause.CPU, Evidence: []string{short}}
	}
}

// findCause names the cause of a limit that is not met: always says that no wait for a
// CPU that was seen explains it.
func findCause(f *results.Finding, run *results.Run, limit *profiles.Limit, step results.Step, m measure.Measurement, always bool) {
	rounds := breaking(limit, m.Rounds)
	found, change, known := largestPart(step, m)
	if f.Change = change; !known && !f.OfMemory { // no rule on latencies explains memory
		c := causeCase(run, step, rounds)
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
	f.Cause, f.Log = &found, measure.Gravest(rounds, maxListed)
	if found.OfHost() {
		markInconclusive(f, found)
	}
}

// causeCase is what is to be explained of a step's rounds.
func causeCase(run *results.Run, step results.Step, rounds []measure.Round) cause.Case {
	c := cause.Case{FileSystems: results.FileSystems(run.Volumes(step)), Rounds: rounds}
	c.Held, c.HeldBelow = ioLimit(run, rounds)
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
		x, ok := results.StatOf(limit.Stat, r)
		if d := r.Distribution; ok && (!limit.Holds(x) || d != nil && d.Lost() > 0) {
			bad = append(bad, r)
		}
	}
	if len(bad) == 0 {
		return rounds
	}
	return bad
}

// maxListed is how many of a kind a finding names.
const maxListed = 3

// describeStalls tells when operations stood still longest and what share of the
// measured time that took; quantiles do not see it.
func describeStalls(f *results.Finding, rounds []measure.Round) {
	var told []string
	stalled := 0.0
	for _, s := range measure.StandstillsOf(rounds) {
		stalled += s.Seconds
		if len(told) < maxListed {
			told = append(told, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(told) > 0 {
		addReason(f, "stalled %.0f %% of the time: %s", 100*min(1, stalled/measure.Elapsed(rounds)), strings.Join(told, ", "))
	}
}

// blamedParts is how many parts the cause of a broken limit names.
const blamedParts = 3

// largestPart is the cause of a value that is too large, and what makes it smaller, where it
// is known what it is made of.
func largestPart(step results.Step, m measure.Measurement) (c cause.Cause, change string, known bool) {
	parts := step.PartsOf(m)
	if len(parts) == 0 {
		return cause.Cause{Name: cause.Unknown}, "", false
	}
	first := parts[0]
	c = cause.Cause{Name: cause.Part, Evidence: []string{fmt.Sprintf("%s has %.0f %% (%s)", first.Name, 100*first.Share, first.What)}}
	var next []string
	for _, p := range parts[1:min(blamedParts, len(parts))] {
		next = append(next, fmt.Sprintf("%s %.0f %%", p.Name, 100*p.Share))
	}
	if len(next) > 0 {
		c.Evidence = append(c.Evidence, "then "+strings.Join(next, ", "))
	}
	return c, adviceOn(parts), true
}

// adviceOn is what makes the largest part smaller of which it is known, and the next one that
// something else does, where that is worth it.
func adviceOn(parts []results.Part) string {
	const most, worth = 2, 0.1 // of all
	var changes []string
	for _, p := range parts {
		said := slices.ContainsFunc(changes, func(s string) bool { return strings.Contains(s, p.Change) || strings.Contains(p.Change, s) })
		if p.Change != "" && !said && (len(changes) == 0 || len(changes) < most && p.Share >= worth) {
			changes = append(changes, p.Change)
		}
	}
	return strings.Join(changes, "; ")
}
