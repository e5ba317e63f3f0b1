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
// A load that has not run gets the same rules. The model only supplies its values (predicted.go).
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
func Run(run *results.Run) Verdict { return ofVolume(run).withWholeCheck(run) }

// withWholeCheck adds the findings that are about no single volume: those on the servers, and the regression gate.
func (v Verdict) withWholeCheck(run *results.Run) Verdict {
	return v.Adding(applyRules(run, nil, func(c Check) bool { return c.ofWholeCheck })...)
}

// Adding returns v with more findings, which can only make its status worse.
func (v Verdict) Adding(findings ...Finding) Verdict {
	v.Findings = slices.Concat(v.Findings, findings)
	v.Status = max(v.Status, worstStatus(findings))
	return v
}

// Problems returns the findings that keep a run from passing. It is much faster than Run, for a search over many loads.
func Problems(run *results.Run) Verdict {
	findings := knownFindings(run)
	v := Verdict{Findings: append(findings, judgeUnknowns(run, findings)...)}.withWholeCheck(run)
	return Verdict{Status: v.MeasuredStatus(), Findings: v.Problems()}
}

// ofVolume returns the verdict of the volume itself.
func ofVolume(run *results.Run) Verdict {
	v := Verdict{Durability: run.Volume.Durability.State}
	if !run.ChecksCluster() && !run.Host.Qualifies() { // the checks assume measurements that this system cannot make
		v.Findings = append(Incidents(run, run.Incidents), Finding{Rule: RulePlatform, Outcome: Inconclusive})
		v.Status = v.MeasuredStatus()
		return v
	}
	v.Findings = knownFindings(run)
	v.Findings = append(v.Findings, judgeUnknowns(run, v.Findings)...)
	v.Findings = append(v.Findings, hiddenBackendCondition(run, v.Findings)...)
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
	if run.Prediction != nil {
		return predictedFindings(run)
	}
	findings := append(Incidents(run, run.Incidents), applyThresholds(run, thresholdsOf(run)...)...)
	return applyRules(run, findings, func(c Check) bool { return !c.ofWholeCheck })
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

// StatusOf returns the status of the worst of the findings that are selected.
func (v Verdict) StatusOf(selected func(Finding) bool) results.Status {
	return worstStatus(slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return !selected(f) }))
}

// WorseThan returns the problems that v has and other lacks, or has with a better status. The most important is first.
func (v Verdict) WorseThan(other Verdict) []Finding {
	return slices.DeleteFunc(v.Problems(), func(f Finding) bool {
		return slices.ContainsFunc(other.Findings, func(known Finding) bool {
			hidesValue := known.Outcome == NotMeasured && f.Outcome != NotMeasured
			return sameCheck(f, known) && !hidesValue && known.Outcome.Status() >= f.Outcome.Status()
		})
	})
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
