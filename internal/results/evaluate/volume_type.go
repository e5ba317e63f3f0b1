package evaluate

// A new cloud volume or instance has full burst credits, which outlast a check. This file keeps them from earning a pass.

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/volumetype"
)

// limitedToType lowers a capacity to what the type of a run's volume, and that of its instance, sustain.
func limitedToType(run *results.Run, c Capacity) Capacity {
	limit := min(baselinesOf(run, c.Metric))
	if c.Value > limit {
		c.Value = limit
		c.LimitedByType = true
		c.AtLeast = false
	}
	c.Low = min(c.Low, limit)
	c.High = min(c.High, limit)
	return c
}

// baselinesOf returns the rates to which the types of the volume and of the instance cap a metric. Each is infinite if
// there is no such cap. Volumes on one disk get equal parts of it.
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
		ofVolume = choose(t.IOPS, t.Throughput) / float64(run.OnDisk())
	}
	if t.Instance != nil && !t.Instance.Assumed {
		ofInstance = choose(t.Instance.IOPS, t.Instance.Throughput)
	}
	return ofVolume, ofInstance
}

// RateLimitsOf returns what the volume of a run sustains by itself, and what its instance allows, which may be infinite. The
// lower of them is the SustainedCapacityOf the metric.
func RateLimitsOf(run *results.Run, metric metrics.Metric) (ofVolume, ofInstance float64) {
	unlimited := *run
	t := run.KnownType()
	t.Instance = &results.InstanceBaseline{}
	unlimited.VolumeType = &t
	_, ofInstance = baselinesOf(run, metric)
	return SustainedCapacityOf(&unlimited, metric).Value, ofInstance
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

// asEachType returns a copy of run for each type that its volume may have, or nil if the type is known. The name of
// another vendor's type says nothing about the burst credits of the tested disk.
func asEachType(run *results.Run) (cases []*results.Run) {
	name := run.KnownType().Name
	named, err := volumetype.Find(name)
	contradictsDisk := err == nil && named.Vendor != run.DiskVendor()
	if name != "" && !contradictsDisk {
		return nil
	}
	for _, t := range possibleTypes(run) {
		typed := *run
		typed.SetVolumeType(t.Name, 0)
		typed.VolumeType.Instance = run.KnownType().Instance // it may be a worst case too
		cases = append(cases, &typed)
	}
	return cases
}

// verdictsByType returns the verdict of a run as each type that its volume may have, the worst first.
func verdictsByType(run *results.Run) (verdicts []TypeVerdict) {
	for _, typed := range asEachType(run) {
		verdicts = append(verdicts, TypeVerdict{typed.KnownType(), ofVolume(typed).Status})
	}
	slices.SortStableFunc(verdicts, func(a, b TypeVerdict) int { return cmp.Compare(b.Status, a.Status) })
	return verdicts
}

// onSlowestInstance returns a copy of run with the lowest baseline that its instance may have. It returns nil if the
// baseline is known.
func onSlowestInstance(run *results.Run) []*results.Run {
	t := run.KnownType()
	if t.Instance == nil || !t.Instance.Assumed {
		return nil
	}
	lowest := *t.Instance
	lowest.Assumed = false
	t.Instance = &lowest
	limited := *run
	limited.VolumeType = &t
	return []*results.Run{&limited}
}
