package evaluate

// This file alone decides what a fact that a run does not show means for its verdict. The run is evaluated again in the
// worst case that the evidence allows. If that case would not exit 0, the run is inconclusive, and if it would warn,
// so does the run. The finding names the fact, and its Fix says what settles it.

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/results"
)

// unknown is a fact that a run may not show.
type unknown struct {
	rule Rule
	// worstCases returns a copy of a run for each value of the fact that may be the worst, or nil if the fact is known.
	worstCases func(*results.Run) []*results.Run
}

// unknownsOf returns the facts that a run does not show.
func unknownsOf(run *results.Run) []unknown {
	all := []unknown{
		{RuleBurstCredits, asEachType},
		{RuleInstance, onSlowestInstance},
		{RuleBackend, onPooledBackend},
		{RuleQueue, withLongQueue},
	}
	return slices.DeleteFunc(all, func(u unknown) bool { return u.worstCases(run) == nil })
}

// withLongQueue returns a copy of run whose device does not limit its writeback, or nil if the device shows whether it does.
func withLongQueue(run *results.Run) []*results.Run {
	if run.Volume.LimitsWriteback() || hasLongQueue(run) {
		return nil
	}
	assumed := *run
	assumed.Assumed.LongQueue = true
	return []*results.Run{&assumed}
}

// mayHaveUnknowns reports whether a fact about the tested volume may make a run worse than its findings say.
func mayHaveUnknowns(run *results.Run, findings []Finding) bool {
	return !run.ChecksCluster() && !hasGivenSpeed(run) && worstStatus(findings) != results.Fail
}

// judgeUnknowns returns a finding for each unknown fact that may make a run worse than its findings say.
func judgeUnknowns(run *results.Run, findings []Finding) (added []Finding) {
	if !mayHaveUnknowns(run, findings) {
		return nil
	}
	unknowns := unknownsOf(run)
	together := problemsInWorstCase(run, findings, unknowns...)
	if together != nil {
		for _, u := range unknowns {
			if alone := problemsInWorstCase(run, findings, u); alone != nil {
				added = append(added, u.finding(run, alone))
			}
		}
	}
	// Some facts do harm only together, such as a slow type and a long queue. Settling any one of them may help.
	if min(worstStatus(together), results.Inconclusive) > worstStatus(added) {
		added = nil
		for _, u := range unknowns {
			added = append(added, u.finding(run, together))
		}
	}
	return added
}

// finding returns the finding on u, for a run that would have more problems in its worst case.
func (u unknown) finding(run *results.Run, problems []Finding) Finding {
	f := Finding{Rule: u.rule, Outcome: Undecided, WorstCase: problems}
	if worstStatus(problems) > results.Warn {
		f.Outcome = Inconclusive
	}
	if u.rule == RuleBurstCredits {
		f.Types = verdictsByType(run)
	}
	return f
}

// problemsInWorstCase returns the problems that a run would have if all the unknown facts were at their worst, the most
// severe first. It leaves out those that are no worse than in findings.
func problemsInWorstCase(run *results.Run, findings []Finding, unknowns ...unknown) (problems []Finding) {
	if len(unknowns) == 0 {
		return nil
	}
	for _, assumed := range combinedCases(run, unknowns) {
		worst := Verdict{Findings: knownFindings(assumed)}
		problems = append(problems, worst.WorseThan(Verdict{Findings: findings})...)
	}
	slices.SortStableFunc(problems, BySeverity)
	return problems
}

// combinedCases returns a copy of run for each combination of the worst cases of the facts.
func combinedCases(run *results.Run, unknowns []unknown) []*results.Run {
	cases := []*results.Run{run}
	for _, u := range unknowns {
		var combined []*results.Run
		for _, c := range cases {
			worst := u.worstCases(c)
			if worst == nil { // an earlier assumption has settled this fact
				worst = []*results.Run{c}
			}
			combined = append(combined, worst...)
		}
		cases = combined
	}
	return cases
}

// sameCheck reports whether two findings are about the same rule or statistic, scope and level.
func sameCheck(a, b Finding) bool {
	levelOf := func(f Finding) profiles.Level {
		if !f.IsThreshold() {
			return profiles.LevelFail
		}
		return f.Threshold.Level
	}
	return a.ID() == b.ID() && a.Scope == b.Scope && levelOf(a) == levelOf(b)
}
