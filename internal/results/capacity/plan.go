// Package capacity has the model of loads that have not run. It predicts their values, sizes a volume for them, and finds the
// limits of a plan among its trials. It judges nothing: every verdict here is that of package evaluate.
package capacity

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// LoadLimits is how far the rate of a workload can grow on a volume. Every TrialLoad in it was run.
type LoadLimits struct {
	// Recommended is the highest load that passed, with the SafetyMargin below the FirstUnproven one. The load of a
	// full check needs no margin, nor does one below a lack of space. It is nil if there is none, or if Blocker or
	// Contradiction is set.
	Recommended *TrialLoad `json:"recommended"`
	// RecommendedAtLeast reports that the search ended before it had found the limit of the volume.
	RecommendedAtLeast bool `json:"recommended_at_least"`
	// Limit is the highest load that passed or warned, below any that did neither; nil if there is none.
	// LimitAtLeast reports that Limit is only a lower bound, because no trial failed right above it. That is usual:
	// the search ends at the first warning.
	Limit        *TrialLoad `json:"limit"`
	LimitAtLeast bool       `json:"limit_at_least"`
	// MachineLimit is the resource of the machine that ran out before the volume failed, if one did.
	MachineLimit measure.Resource `json:"machine_limit,omitempty"`
	// Estimate is the msg/s of the check's Headroom. It is set only if the machine ran out below that load, and every
	// trial passed.
	Estimate float64 `json:"estimated_messages_per_second,omitempty"`

	// Blocker is a problem that no lower load solves.
	Blocker *evaluate.Finding `json:"blocker,omitempty"`
	// FixedWarnings are the warnings of the check that no lower rate removes. They decide no trial.
	FixedWarnings []evaluate.Finding `json:"-"`
	// Contradiction is a load that exceeded a threshold, and a clearly higher one with a better verdict.
	Contradiction []TrialLoad `json:"contradiction,omitempty"`

	Trials []Trial `json:"trials"` // in ascending order of load, including the check
	// SyncModes are the workload as given with its own sync mode and with the other one, if that ran.
	SyncModes []Trial `json:"sync_modes,omitempty"`
}

// OfPlan returns the verdict of a plan and the capacity that its trials show. The verdict is that of the
// plan's check, made worse by an incident in a trial, and at best inconclusive if the search has no result.
func OfPlan(plan *results.Plan) (evaluate.Verdict, *LoadLimits) {
	check := &plan.Check
	v := evaluate.Run(check)
	trials := []Trial{ofCheck(plan, v)}
	for _, t := range plan.Trials {
		trials = append(trials, OfTrial(t))
	}
	v = v.Adding(evaluate.Incidents(check, plan.Incidents)...)
	blocker := findBlocker(check, v)

	fixed := FixedWarnings(trials)
	c := searchResult(plan, WithoutWarnings(trials, fixed))
	if blocker != nil || v.Missing.InEveryRun() {
		return v, &LoadLimits{Blocker: blocker, Trials: c.Trials}
	}
	c.FixedWarnings = fixed
	onlySearchedDown := fixed != nil && len(c.Trials) > 1 && c.Trials[len(c.Trials)-1].FullCheck
	if onlySearchedDown { // so it did not meet the limit of the machine
		c.MachineLimit = ""
		c.Estimate = 0
	}
	if plan.OtherSync != nil {
		c.SyncModes = WithoutWarnings([]Trial{trials[0], OfTrial(*plan.OtherSync)}, fixed)
	}
	// Trials that agree on a limit are a result, with or without the fixed warnings, even if none is recommended.
	hasLimit := c.Limit != nil || Limits(trials, 1).Limit != nil
	if (!hasLimit || leftRangeUntried(plan, c.Trials)) && v.Status <= results.Warn {
		v = v.Adding(evaluate.Finding{Rule: evaluate.RuleRecommended, Outcome: evaluate.Inconclusive})
	}
	return v, c
}

// searchResult returns the Limits of a plan's trials, corrected for a search that ended early or that reached
// the largest load the machine can run.
func searchResult(plan *results.Plan, trials []Trial) *LoadLimits {
	c := Limits(trials, SafetyMargin)
	passed, notPassed := Bracket(trials, results.Warn)
	if c.Contradiction != nil {
		return c
	}
	if c.RecommendedAtLeast || passed != nil && leftRangeUntried(plan, trials) {
		proven := slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool { return t.Factor > passed.Factor })
		c.Recommended = Limits(append(proven, untriedAbove(*passed)), SafetyMargin).Recommended
		c.RecommendedAtLeast = c.Recommended != nil
	}
	switch {
	case plan.Unfinished:
		c.LimitAtLeast = true
		c.MachineLimit = ""
	case c.Recommended != nil && notPassed == nil && plan.MachineLimit != "":
		c.MachineLimit = plan.MachineLimit
		if h := EstimateHeadroom(&plan.Check); h != nil && h.Ratio > passed.Factor {
			c.Estimate = units.RoundDown(h.Ratio * plan.Check.Workload.Whole().Rate())
		}
	}
	return c
}

// leftRangeUntried reports whether the search ended so early that the capacity may be far above the loads that passed.
func leftRangeUntried(plan *results.Plan, trials []Trial) bool {
	passed, notPassed := Bracket(trials, results.Warn)
	return plan.Unfinished && (passed == nil || notPassed == nil || notPassed.Factor >= clearlyHigher*passed.Factor)
}

// FirstUnproven returns the load below which a finished search keeps its margin. That is the first one that did not
// pass, or else the one that the machine could not run. One of the trials must have passed.
func FirstUnproven(trials []Trial) Trial {
	passed, notPassed := Bracket(trials, results.Warn)
	if notPassed == nil || notPassed.LimitedByMachine() {
		return untriedAbove(*passed)
	}
	return *notPassed
}

// searchStep is about the ratio of two adjacent loads of a search.
const searchStep = 1.25

// untriedAbove returns the worst case for the next load of the search, which has not run: that it warns.
func untriedAbove(passed Trial) Trial {
	return Trial{TrialLoad: TrialLoad{Factor: searchStep * passed.Factor}, Status: results.Warn}
}

// findBlocker returns a problem of a check that no lower load solves, or nil.
func findBlocker(run *results.Run, v evaluate.Verdict) *evaluate.Finding {
	overloaded := isOverloaded(v)
	for _, f := range v.Problems() {
		unsafe := f.AboutDurability() && v.Durability.AtRisk()
		// A stall without an overload is the volume's own. A short trial could miss it, and pass by chance.
		stallsByItself := f.Metric() == metrics.IOStall && !overloaded
		neverFits := f.Rule == evaluate.RuleSpace && evaluate.LacksSpace(scaledRun(run, minGrowth))
		atAnyLoad := stallsByItself || neverFits || !evaluate.DependsOnLoad(run, f)
		failsAtAnyLoad := f.Outcome == evaluate.Failed && atAnyLoad
		if unsafe || failsAtAnyLoad {
			return &f
		}
	}
	return nil
}

// isOverloaded reports whether a verdict shows that the volume was short of a rate.
func isOverloaded(v evaluate.Verdict) bool {
	return slices.ContainsFunc(v.With(evaluate.Warned, evaluate.Failed), func(f evaluate.Finding) bool {
		return f.AboutCapacity() && f.Metric() != metrics.Backlog // a stall by itself can cause a backlog
	})
}
