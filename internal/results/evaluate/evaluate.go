// Package evaluate turns a run into a verdict. It is a pure function of the result file. Each check is one
// entry of the table in table.go.
//
// Three rules apply to thresholds:
//
//  1. A threshold compares one measured value with one required value (threshold.go).
//  2. An exceeded threshold is undecided if the CPUs rather than the device explain it (cause.Find). It never
//     becomes a pass, and no sample is discarded.
//  3. A certain failure ends the run early, and an undecided threshold may get more rounds (progress.go).
//
// Knowing less never improves a verdict. A threshold on a rate must hold at the low end of its measure.SustainedRate, and a
// fact that the run does not show counts with its worst case (unknown.go).
//
// The verdict is the worst finding, and at best Incomplete without the evidence that its promise needs (evidence.go).
package evaluate

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/system"
)

// Verdict is the result of a run, with all findings.
type Verdict struct {
	Status   results.Status
	Findings []Finding
	Missing  Missing
	// Durability is the volume's state, or suspect if the measurements suggest a no-op fsync.
	Durability system.DurabilityState
	// NoopSyncTested reports that fsyncs could be compared with the I/O requests that they caused.
	NoopSyncTested bool
	// Demand is nil if no step ran the workload, or the volume hung or returned wrong data.
	Demand *MeasuredDemand
}

// Run returns the verdict of one volume or of a running cluster. That of a whole check is the Worst of its Volumes.
func Run(run *results.Run) Verdict { return withoutGate(run).withGate(run) }

// withGate adds the regression gate of a run, which is about its whole check, to the verdict of its volume.
func (v Verdict) withGate(run *results.Run) Verdict {
	findings := regression(run)
	v.Findings = slices.Concat(v.Findings, findings)
	v.Status = max(v.Status, worstStatus(findings))
	return v
}

// withoutGate returns the verdict of the volume itself.
func withoutGate(run *results.Run) Verdict {
	v := Verdict{Durability: run.Volume.Durability.State}
	if !run.ChecksCluster() && !run.Host.Qualifies() { // the checks assume measurements that this system cannot make
		v.Findings = append(Incidents(run, run.Incidents), Finding{Rule: RulePlatform, Outcome: Inconclusive})
		v.Status = v.MeasuredStatus()
		return v
	}
	v.Findings = knownFindings(run)
	v.Findings = append(v.Findings, judgeUnknowns(run, v.Findings)...)
	blameThinPool(run.Volume, v.Findings)

	if v.Has(RuleNoopSync) && !v.Durability.AtRisk() {
		v.Durability = system.DurabilitySuspect
	}
	v.NoopSyncTested = noopSyncTested(run)

	// What was measured before or during a hang is not the volume's capacity, and no load is safe from wrong data.
	if !run.HasIncident(results.Stalled, results.Corruption) {
		v.Demand = DemandOf(run)
	}

	withholdWarmup(v.Findings)
	v.Status = v.MeasuredStatus()
	v.Missing = missingEvidence(run)
	if v.Missing.Any() {
		v.Status = max(v.Status, results.Incomplete)
	}
	return v
}

// knownFindings returns the findings on what a run shows or assumes.
func knownFindings(run *results.Run) []Finding {
	return applyRules(run, append(Incidents(run, run.Incidents), applyThresholds(run)...))
}

// MeasuredStatus returns the status of the worst finding. It ignores Missing, so it promises nothing.
func (v Verdict) MeasuredStatus() results.Status { return worstStatus(v.Findings) }

func worstStatus(findings []Finding) results.Status {
	status := results.Pass
	for _, f := range findings {
		status = max(status, f.Outcome.Status())
	}
	return status
}

// Has reports whether a rule has a problem.
func (v Verdict) Has(rule Rule) bool {
	return slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Rule == rule && f.IsProblem() })
}

// With returns the findings that have one of the outcomes.
func (v Verdict) With(outcomes ...Outcome) []Finding {
	return slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool {
		return !slices.Contains(outcomes, f.Outcome)
	})
}

// Problems returns the findings that keep the run from passing, the most important first.
func (v Verdict) Problems() []Finding {
	problems := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return !f.IsProblem() })
	slices.SortStableFunc(problems, BySeverity)
	return problems
}

// Deciding returns the most severe threshold finding of each metric and scope, in the order of a report.
func (v Verdict) Deciding() (deciding []Finding) {
	type row struct {
		metric metrics.Metric
		scope  string
	}
	for _, group := range results.GroupBy(v.Findings, func(f Finding) row { return row{f.Metric(), f.Scope} }) {
		if group[0].IsThreshold() {
			deciding = append(deciding, slices.MinFunc(group, BySeverity))
		}
	}
	slices.SortStableFunc(deciding, func(a, b Finding) int { return a.Metric().Order() - b.Metric().Order() })
	return deciding
}
