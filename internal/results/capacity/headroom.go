package capacity

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// Headroom is how far the rates of a workload can grow, with the same streams, consumers, keys and limits, until its
// Requirements exceed what a run measured. It is about the volume alone: the CPUs, memory or network of a server may
// run out first.
type Headroom struct {
	// Ratio is the factor on the rates; see workload.Scenario. It is 0 if the volume is short at any rate.
	Ratio float64 `json:"ratio"`
	// Resource is what runs out at that factor.
	Resource Resource `json:"resource"`
	// AtLeast reports that Ratio is a lower bound, because the measured capacity is one.
	AtLeast bool `json:"at_least,omitempty"`
}

// The range of the factors in which the headroom is searched.
const minGrowth, maxGrowth = 1e-6, 1e6

// HeadroomOf returns the EstimateHeadroom of a run that has the verdict v. It returns nil if the run has refuted that
// estimate, by failing at a load for which the volume should suffice, or if the estimate may rest on burst credits.
func HeadroomOf(run *results.Run, v evaluate.Verdict) *Headroom {
	if v.Has(evaluate.RuleBurstCredits) || v.Has(evaluate.RuleInstance) {
		return nil
	}
	h := EstimateHeadroom(run)
	// A regression is a failure only in comparison with other runs.
	isOwnFailure := func(f evaluate.Finding) bool { return f.Rule != evaluate.RuleRegression }
	if h != nil && h.Ratio >= 1 && slices.ContainsFunc(v.With(evaluate.Failed), isOwnFailure) {
		return nil
	}
	return h
}

// EstimateHeadroom returns the headroom of a run by the sizing model. It returns nil if the run has not measured the
// capacity of a volume, or if no rate exhausts that capacity.
func EstimateHeadroom(run *results.Run) *Headroom {
	volume, ok := worstVolumeOf(run)
	check := withBuiltInLatencies(run)
	shortageAt := func(factor float64) Resource {
		scaled := scaledRun(check, factor)
		return Assess(scaled.Workload, scaled.Thresholds, volume.supplyFor(scaled)).firstShort()
	}
	if !ok || shortageAt(maxGrowth) == "" {
		return nil
	}
	h := &Headroom{Resource: shortageAt(minGrowth)}
	if h.Resource == "" {
		isShort := func(factor float64) bool { return shortageAt(factor) != "" }
		h.Ratio = workload.Bisect(minGrowth, maxGrowth, isShort)
		h.Resource = shortageAt(h.Ratio)
	}
	switch h.Resource {
	case IOPS:
		h.AtLeast = volume.iops.AtLeast
	case Throughput:
		h.AtLeast = volume.throughput.AtLeast
	}
	if h.Ratio == 0 && h.AtLeast { // that says nothing
		return nil
	}
	return h
}

// withBuiltInLatencies returns a shallow copy of a run that has the built-in thresholds on latencies. The model's
// latencies are worst cases, so by a tighter threshold a volume would be too small for a load that it has just passed.
func withBuiltInLatencies(run *results.Run) *results.Run {
	plain := *run
	plain.Thresholds = nil
	for _, t := range run.Thresholds {
		if !t.Metric.Is(metrics.Histogram) {
			plain.Thresholds = append(plain.Thresholds, t)
		}
	}
	for _, t := range run.BuiltInThresholds() {
		if t.Metric.Is(metrics.Histogram) {
			plain.Thresholds = append(plain.Thresholds, t)
		}
	}
	return &plain
}

// scaledRun returns a shallow copy of a run, whose workload has its rates multiplied by a factor.
func scaledRun(run *results.Run, factor float64) *results.Run {
	scaled := *run
	scaled.Workload = run.Workload.At(workload.Scenario{Rate: factor})
	scaled.Workload.AssumeMemory(run.Host.UsableMemory())
	return &scaled
}
