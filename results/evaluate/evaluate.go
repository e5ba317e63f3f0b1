// Package evaluate turns a run into a verdict. It is a pure function of the result file.
//
// Three rules apply to thresholds:
//
//  1. A threshold compares one measured value with one bound (threshold.go).
//  2. A miss is inconclusive if the step had CPU contention and the device was not slow (cause.Find).
//     No sample is discarded.
//  3. A certain failure ends the run early (CertainFailure).
//
// Rules about the run as a whole are a table (runrules.go). The verdict is the
// worst finding.
package evaluate

import (
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Run returns the verdict of a run. For a benchmark it also reports whether every cell was measured.
func Run(run *results.Run) results.Verdict {
	v := verdict(run, slices.Concat(runFindings(run), benchFindings(run)))
	if run.Plan != nil {
		addPlan(&v, run)
	}
	if s, ok := findSlowdown(run); ok && run.Cluster == nil {
		v.ChangePoint = &s.ChangePoint
	}
	return v
}

// Document returns a run with its verdict and, for a benchmark, its matrices.
func Document(run *results.Run) results.Document {
	return results.Document{Run: run, Rules: results.Rules, Matrices: capacity.Matrices(run), Verdict: Run(run)}
}

// CertainFailure returns a failure of a run in progress that later rounds cannot reasonably reverse,
// or nil.
func CertainFailure(run *results.Run) *results.Finding {
	var findings []results.Finding
	for _, rule := range runRules {
		if rule.appliesTo(run) && !rule.finalOnly {
			findings = append(findings, rule.find(run)...)
		}
	}
	findings = slices.Concat(findings, benchFindings(run), evaluateThresholds(run).findings)
	slices.SortStableFunc(findings, results.BySeverity)
	for _, f := range findings {
		if f.Status == results.Fail && irreversible(f, run.Step(f.Step)) {
			return &f
		}
	}
	return nil
}

// irreversible reports whether a failure would stand after the remaining rounds of its step.
func irreversible(f results.Finding, step results.Step) bool {
	if f.Threshold == nil || worstRoundDecides(f.Threshold, f.Unit) {
		return true
	}
	if step.Rounds > 0 && step.RoundsMeasured() >= step.Rounds {
		return true
	}
	return step.RoundsMeasured() >= 2 && f.Code != results.RateDropped // a drop counts only in the last round
}

// verdict adds the thresholds to the findings about the run as a whole.
func verdict(run *results.Run, findings []results.Finding) results.Verdict {
	t := evaluateThresholds(run)
	v := results.Verdict{
		Findings: blameThinPool(run.Volume.ThinPool, slices.Concat(findings, t.findings)), Informative: t.informative, Skipped: t.skipped,
		Durability: durabilityOf(run.Volume, findings),
	}
	if run.Cluster == nil {
		v.NoopSyncTested = noopSyncTested(run)
	}
	if !run.Hung() { // what was measured before or during a hang is not the volume's capacity
		addHeadroom(&v, run)
	}
	v.OtherMetrics = otherMetrics(run)
	v.Findings = withDistinctTitles(v.Findings)
	v.Status = v.Measured()
	if len(run.SkippedSteps()) > 0 {
		v.Status = max(v.Status, results.Incomplete)
	}
	return v
}

// addHeadroom sets the demand and the headroom of v.
func addHeadroom(v *results.Verdict, run *results.Run) {
	var complete bool
	v.Demand = capacity.Demand(run)
	v.Resources, complete = capacity.Headrooms(run, v.Findings)
	// Spare capacity means nothing if the workload cannot even keep its size.
	missed := slices.ContainsFunc(v.Findings, func(f results.Finding) bool {
		if f.Threshold == nil || f.NoData {
			return false
		}
		fellBehind := f.Metric == measure.WorkloadBacklog && f.Status != results.Pass
		warnedUnderLoad := f.Warned() && run.Step(f.Step).UnderLoad()
		return f.Status == results.Fail || fellBehind || warnedUnderLoad
	})
	hasSpare := complete && !missed
	if len(v.Resources) > 0 && (hasSpare || v.Resources[0].Ratio < 1) {
		v.Headroom = &v.Resources[0]
	}
}

// benchFindings returns the findings of a benchmark, and nil for other runs.
func benchFindings(run *results.Run) []results.Finding {
	if run.Kind() == results.Benchmarking {
		return capacity.BenchFindings(run)
	}
	return nil
}

// thresholdResults is what the evaluation of one or more thresholds yields.
type thresholdResults struct {
	findings, informative []results.Finding
	skipped               []string // thresholds whose steps the user skipped
}

// evaluateThresholds evaluates all thresholds of the run's profile.
func evaluateThresholds(run *results.Run) (all thresholdResults) {
	demand := capacity.Demand(run)
	for _, threshold := range run.Profile.Thresholds {
		if demand != nil {
			threshold = threshold.WithDemand(demand.WriteIOPS, demand.Throughput)
		}
		var t thresholdResults
		if threshold.Relative() {
			t = withoutDemand(run, &threshold)
		} else {
			t = evaluateThreshold(run, &threshold)
		}
		all.findings, all.informative = append(all.findings, t.findings...), append(all.informative, t.informative...)
		all.skipped = append(all.skipped, t.skipped...)
	}
	return all
}

// withoutDemand returns the result of a threshold that is relative to a demand that was not measured.
func withoutDemand(run *results.Run, threshold *profiles.Threshold) thresholdResults {
	if slices.Contains(run.SkippedMetrics, measure.WorkloadIOPS) || slices.Contains(run.SkippedMetrics, threshold.Metric) {
		return thresholdResults{skipped: []string{threshold.Text}}
	}
	var step results.Step
	if i := slices.IndexFunc(run.Steps, func(s results.Step) bool { return s.Expects(threshold.Metric) }); i >= 0 {
		step = run.Steps[i]
	}
	return thresholdResults{findings: []results.Finding{noData(threshold, step, "the workload did not run, so its demand is unknown")}}
}

// evaluateThreshold evaluates one threshold on every measurement of its metric. Unless its steps
// were skipped, a threshold without a measurement is inconclusive.
func evaluateThreshold(run *results.Run, threshold *profiles.Threshold) (t thresholdResults) {
	expected, reason := results.Step{}, "no step measured this metric"
	for _, step := range run.Steps {
		for _, m := range step.Measurements {
			if m.ID != threshold.Metric {
				continue
			}
			if f := explain(decide(check{run: run, step: step, m: m, threshold: threshold})); step.Informative {
				t.informative = append(t.informative, f)
			} else {
				t.findings = append(t.findings, f)
			}
		}
		if step.Expects(threshold.Metric) {
			expected, reason = step, "the step ended before measuring this metric"
			if len(step.Measurements) == 0 {
				t.findings = append(t.findings, noData(threshold, step, "the step completed no rounds"))
			}
		}
	}
	switch {
	case len(t.findings) > 0:
	case slices.Contains(run.SkippedMetrics, threshold.Metric):
		t.skipped = []string{threshold.Text}
	default:
		t.findings = []results.Finding{noData(threshold, expected, reason)}
	}
	return t
}
