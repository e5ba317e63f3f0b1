package capacity

// Some warnings follow from the size of the store or the number of consumers, and remain at any rate. If they decided
// the trials, a search would go down to its lowest load, and recommend nothing.

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// FixedWarnings returns the warnings of a plan's check that no lower rate removes. For the size of the store, that can be
// calculated. Any other warning must have recurred in a trial that had almost no load. trials begin with the check.
func FixedWarnings(trials []Trial) (fixed []evaluate.Finding) {
	check := trials[0]
	for _, f := range check.verdict.With(evaluate.Warned, evaluate.Failed) {
		recurs := func(t Trial) bool { return t.isIdle() && hasFindingLike(t.verdict.With(evaluate.Warned), f) }
		refutes := func(t Trial) bool {
			return hasFindingLike(t.verdict.With(evaluate.Passed), f) && !hasFindingLike(t.verdict.Problems(), f)
		}
		isCalculated := followsFromSize(check.Run, f) && !slices.ContainsFunc(trials[1:], refutes)
		if evaluate.DependsOnLoad(check.Run, f) && (isCalculated || slices.ContainsFunc(trials, recurs)) {
			fixed = append(fixed, f)
		}
	}
	return fixed
}

// followsFromSize reports whether f is a warning that the run's streams cause by the size that they have at any rate.
func followsFromSize(run *results.Run, f evaluate.Finding) bool {
	if f.Outcome != evaluate.Warned {
		return false
	}
	idle := scaledRun(run, minGrowth)
	switch {
	case f.Rule == evaluate.RuleSpace, f.Rule == evaluate.RuleStorageLimit, f.Rule == evaluate.RuleAssets:
		return hasFindingLike(evaluate.Run(idle).With(evaluate.Warned), f)
	case f.Metric() == metrics.ReplacementWait && f.Wait != nil:
		withoutLoad := idle.Workload.CatchupWaits(0).Turns
		return !f.Threshold.Passes(withoutLoad.Seconds(f.Wait.Throughput))
	case (f.Metric() == metrics.CrashRecovery || f.Metric() == metrics.ReplacementTime) && f.Value != nil:
		remaining := float64(idle.Workload.StoreSize()) / float64(run.Workload.StoreSize())
		return remaining >= 1/SameSize || !f.Threshold.Passes(*f.Value*remaining)
	}
	return false
}

// SameSize is the ratio up to which two stores take the same time to recover, as far as a measurement can tell.
const SameSize = 1.1

// isIdle reports whether t has the lowest load of a search: one message per second, or a thousandth of the workload.
func (t Trial) isIdle() bool {
	return t.Factor < 1 && (t.Run.Workload.Rate() <= 1 || t.Factor <= 0.001)
}

// WithoutWarnings returns the trials as they are judged without some warnings. A failure of the same check still counts.
func WithoutWarnings(trials []Trial, warnings []evaluate.Finding) []Trial {
	judged := make([]Trial, len(trials))
	for i, t := range trials {
		judged[i] = t.judged(warnings)
	}
	return judged
}

// hasFindingLike reports whether one of the findings is about the same statistic or rule as f.
func hasFindingLike(findings []evaluate.Finding, f evaluate.Finding) bool {
	return slices.ContainsFunc(findings, func(other evaluate.Finding) bool { return other.ID() == f.ID() })
}
