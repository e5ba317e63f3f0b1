// Package evaluate turns a run into a verdict. It is a pure function of the result file, and returns
// only data.
//
// Three rules apply to thresholds:
//
//  1. A threshold compares one measured value with one bound (threshold.go).
//  2. A miss is undecided if the CPUs rather than the device explain it (cause.Find). It never becomes a pass,
//     and no sample is discarded.
//  3. A certain failure ends the run early, and an undecided threshold may get more rounds (progress.go).
//
// Rules about the run as a whole are in rules.go. The verdict is the worst finding.
package evaluate

import (
	"slices"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/system"
)

// Rules is the version of the evaluation rules. Increment it with any change that may alter a
// verdict or headroom. Profiles have their own versions.
const Rules = 25

// Verdict is the result of a run, with all findings.
type Verdict struct {
	Status   results.Status
	Findings []Finding
	// Durability is that of the volume, or suspect if the measurements suggest a no-op fsync.
	Durability system.DurabilityState
	// NoopSyncTested reports that fsyncs could be compared with the I/O requests that they caused.
	NoopSyncTested bool
	// Demand is nil if no step ran the workload, or the volume hung.
	Demand *Demand
	// Resources are those that were measured, the scarcest first. Headroom is the first of them. Unless that
	// is already short, it is nil if a resource was not measured or the workload missed a threshold. It is also
	// nil if anything but a shortage makes the run fail or inconclusive.
	Resources []Headroom
	Headroom  *Headroom
}

// Run returns the verdict of a run.
func Run(run *results.Run) Verdict { return verdict(run, applyRules(run)) }

// verdict adds the thresholds to the findings about the run as a whole.
func verdict(run *results.Run, findings []Finding) Verdict {
	v := Verdict{Findings: findings, Durability: run.Volume.Durability.State}
	if v.Has(RulePlatform) { // the thresholds assume measurements that this system cannot make
		v.Status = v.Measured()
		return v
	}
	v.Findings = append(v.Findings, applyThresholds(run)...)
	v.Findings = append(v.Findings, reducedLoad(run, v.Findings)...)
	blameThinPool(run.Volume, v.Findings)
	if v.Has(RuleNoopSync) && v.Durability.Risk() == 0 {
		v.Durability = system.DurabilitySuspect
	}
	v.NoopSyncTested = noopSyncTested(run)
	if !run.HasIncident(results.Stalled) { // what was measured before or during a hang is not the volume's capacity
		v.Demand = DemandOf(&run.Recording)
		v.Resources, v.Headroom = headrooms(run, v.Findings)
	}
	withholdWarmup(v.Findings)
	v.Status = v.Measured()
	if len(run.SkippedSteps()) > 0 {
		v.Status = max(v.Status, results.Incomplete)
	}
	return v
}

// Measured returns the status of the steps that ran, ignoring any that were skipped. Without a
// decided threshold a run cannot pass.
func (v Verdict) Measured() results.Status {
	status, evaluated := results.Pass, false
	for _, f := range v.Findings {
		status = max(status, f.Outcome.Status())
		evaluated = evaluated || f.Threshold != nil && f.Outcome != Skipped && f.Outcome != Undecided
	}
	if !evaluated {
		return max(status, results.Inconclusive)
	}
	return status
}

// Has reports whether a rule has a finding.
func (v Verdict) Has(rule Rule) bool {
	return slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Rule == rule })
}

// With returns the findings that have one of the outcomes.
func (v Verdict) With(outcomes ...Outcome) []Finding {
	return slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool {
		return !slices.Contains(outcomes, f.Outcome)
	})
}

// Problems returns the findings that keep the run from passing, the most important first.
func (v Verdict) Problems() []Finding {
	all := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return !f.IsProblem() })
	slices.SortStableFunc(all, BySeverity)
	return all
}

// Deciding returns the most severe threshold of each metric and subject, in the order of a report.
func (v Verdict) Deciding() (deciding []Finding) {
	type row struct {
		metric  metrics.Metric
		subject string
	}
	for _, same := range results.GroupBy(v.Findings, func(f Finding) row { return row{f.Metric(), f.Subject} }) {
		if same[0].Threshold != nil {
			deciding = append(deciding, slices.MinFunc(same, BySeverity))
		}
	}
	slices.SortStableFunc(deciding, func(a, b Finding) int { return a.Metric().Order() - b.Metric().Order() })
	return deciding
}

// Merged evaluates several runs of one volume as one. It returns the newest with the rounds of all.
// Thresholds use those rounds. The other rules apply to each run, and an inconclusive one counts only if
// every run has it.
func Merged(runs []*results.Run) (*results.Run, Verdict) {
	runs = slices.SortedStableFunc(slices.Values(runs), func(a, b *results.Run) int {
		return a.Started.Compare(b.Started)
	})
	merged := *runs[len(runs)-1]
	merged.Rounds = nil
	var rules []Finding
	runsWith := map[string]int{} // by ID
	for _, run := range runs {
		merged.Rounds = append(merged.Rounds, run.Rounds...)
		found := applyRules(run)
		rules = append(rules, found...)
		for _, same := range results.GroupBy(found, Finding.ID) {
			runsWith[same[0].ID()]++
		}
	}
	rules = slices.DeleteFunc(rules, func(f Finding) bool {
		return f.Outcome == Inconclusive && runsWith[f.ID()] < len(runs)
	})
	return &merged, verdict(&merged, rules)
}
