package evaluate

// A new cloud volume or instance has full burst credits, which outlast a check. This file keeps them from earning a pass.

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
)

// SustainedCapacityOf returns the capacity by which a run is judged: the lower of its CapacityOf, and what the type of
// its volume or its instance sustains.
func SustainedCapacityOf(run *results.Run, metric metrics.Metric) Capacity {
	return limitedToType(run, fairCapacityOf(run, metric))
}

// limitedToType lowers a capacity to what the type of a run's volume, and that of its instance, sustain.
func limitedToType(run *results.Run, c Capacity) Capacity {
	limit := min(baselinesOf(run, c.Metric))
	if c.Value <= limit {
		return c
	}
	return Capacity{Metric: c.Metric, Value: limit, LimitedByType: true, Unsettled: c.Unsettled, Readings: c.Readings}
}

// baselinesOf returns the rates to which the types of the volume and of the instance cap a metric. Each is infinite if
// there is no such cap. Directories on one volume get equal parts of it.
func baselinesOf(run *results.Run, metric metrics.Metric) (ofVolume, ofInstance float64) {
	choose := func(iops, throughput float64) float64 {
		switch metric {
		case metrics.WriteIOPS:
			return cmp.Or(iops, math.Inf(1))
		case metrics.WriteThroughput, metrics.ReadThroughput:
			return cmp.Or(throughput, math.Inf(1))
		}
		return math.Inf(1)
	}
	ofVolume, ofInstance = math.Inf(1), math.Inf(1)
	t := run.KnownType()
	if !t.MeasurementsStand {
		ofVolume = choose(t.IOPS, t.Throughput) / float64(len(run.InSameQueue()))
	}
	if t.Instance != nil && !t.Instance.Assumed {
		ofInstance = choose(t.Instance.IOPS, t.Instance.Throughput)
	}
	return ofVolume, ofInstance
}

// LimitedByInstance reports whether the capacity behind a finding is what the type of the run's instance sustains.
func LimitedByInstance(run *results.Run, f Finding) bool {
	metric := metrics.WriteThroughput
	if f.Metric() == metrics.IOPSUtilization || f.Metric() == metrics.WriteIOPS {
		metric = metrics.WriteIOPS
	}
	ofVolume, ofInstance := baselinesOf(run, metric)
	return f.Reason == LimitedByType && ofInstance < ofVolume
}

// TypeVerdict is the verdict that a run would have if its volume had a type.
type TypeVerdict struct {
	results.VolumeType
	Status results.Status `json:"verdict"`
}

// burstCredits makes a run inconclusive if it may fail once the burst credits of its volume or its instance are spent,
// and the limits that would then apply are unknown. If it would only warn, so does this rule. It must be the last rule,
// because it does not apply to a run that has failed.
func burstCredits(run *results.Run, findings []Finding) []Finding {
	hasFailed := Verdict{Findings: findings}.MeasuredStatus() == results.Fail
	if hasFailed {
		return nil
	}
	f := unknownVolumeType(run)
	ofInstance := unlistedInstance(run)
	if ofInstance.Outcome.Status() > f.Outcome.Status() {
		f = ofInstance
	}
	if f.Outcome == Passed {
		return nil
	}
	return []Finding{f}
}

// unknownVolumeType returns the finding on the types that a volume may have. It passes if they do not matter.
func unknownVolumeType(run *results.Run) Finding {
	f := Finding{Rule: RuleBurstCredits, Outcome: Passed}
	if run.KnownType().Name != "" {
		return f
	}
	for _, t := range possibleTypes(run) {
		typed := *run
		typed.SetVolumeType(t.Name, 0)
		typed.VolumeType.Instance = run.KnownType().Instance // as it was saved
		verdict := Run(&typed)
		f.Types = append(f.Types, TypeVerdict{*typed.VolumeType, verdict.Status})
		limits, _ := t.Nearest(run.DiskSize())
		// A warning that is due to the instance does not depend on the type of the volume.
		outcome := outcomeWithoutCredits(verdict, func(f Finding) bool { return !LimitedByInstance(&typed, f) })
		if limits.Bursts() && outcome.Status() > f.Outcome.Status() {
			f.Outcome = outcome
		}
	}
	slices.SortStableFunc(f.Types, func(a, b TypeVerdict) int { return int(b.Status) - int(a.Status) })
	return f
}

// unlistedInstance returns the finding on an instance whose baseline is assumed. It passes if the run does on
// that baseline, or if the user wants no published limits for the volume.
func unlistedInstance(run *results.Run) Finding {
	f := Finding{Rule: RuleBurstCredits, Outcome: Passed, Reason: UnlistedInstance}
	t := run.KnownType()
	if t.Instance == nil || !t.Instance.Assumed || t.Name == results.OtherVolumeType {
		return f
	}
	t.Name = cmp.Or(t.Name, results.OtherVolumeType)
	t.Instance = &results.InstanceBaseline{IOPS: t.Instance.IOPS, Throughput: t.Instance.Throughput}
	limited := *run
	limited.VolumeType = &t
	f.Outcome = outcomeWithoutCredits(Run(&limited), func(f Finding) bool { return LimitedByInstance(&limited, f) })
	return f
}

// outcomeWithoutCredits returns the outcome of RuleBurstCredits if v is the verdict on limits that may apply.
// counts selects the warnings that are due to those limits.
func outcomeWithoutCredits(v Verdict, counts func(Finding) bool) Outcome {
	warns := func(f Finding) bool { return f.Outcome == Warned && f.Reason == LimitedByType && counts(f) }
	switch {
	case v.Status == results.Fail:
		return Inconclusive
	case slices.ContainsFunc(v.Findings, warns):
		return Undecided
	}
	return Passed
}
