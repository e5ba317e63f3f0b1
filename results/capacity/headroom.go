// Package capacity compares a volume's measured capacity with a workload's demand, finds
// the limits of a plan among its trials, and derives benchmark matrices.
package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// resources are those whose demand grows with the workload, other than space.
var resources = []results.Resource{
	results.WriteIOPS, results.Throughput, results.SyncedMessages, results.WriteLatency,
	results.ElectionTime, results.RestartTime, results.RecoveryTime,
}

// Headrooms returns the headroom of each resource that was measured, the scarcest first. complete
// reports that no rate is missing.
func Headrooms(run *results.Run, findings []results.Finding) (all []results.Headroom, complete bool) {
	measured := map[results.Resource]bool{}
	for _, resource := range resources {
		if h := headroom(run, resource, findings); results.Finite(h.Ratio) != nil {
			all, measured[resource] = append(all, h), true
		}
	}
	if required, available := Space(run); required > 0 && run.Volume.SizeBytes > 0 {
		ratio := available / required
		h := results.Headroom{Ratio: ratio, Limit: ratio, Resource: results.Space, Required: required, Measured: available, Unit: measure.Bytes, Status: results.Pass}
		if ratio < 1 {
			h.Status = results.Fail
		}
		all = append(all, h)
	}
	slices.SortStableFunc(all, func(a, b results.Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })

	// With sync always, real servers decide the rate instead of IOPS, because they share more fsyncs as
	// the volume gets busier.
	operations := results.WriteIOPS
	if run.Profile.Workload.SyncAlways() {
		operations = results.SyncedMessages
	}
	return all, measured[operations] && measured[results.Throughput]
}

// headroom returns the headroom of one resource by its strictest threshold. The ratio is infinite if
// no finding measured it.
func headroom(run *results.Run, resource results.Resource, findings []results.Finding) results.Headroom {
	h := results.Headroom{Resource: resource, Ratio: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric != string(resource) || f.Observed == nil || measuresCPUs(run, f) {
			continue
		}
		if resource == results.WriteLatency && f.Threshold.Stat.Name == profiles.StatMax { // one stall, which varies twofold between runs
			continue
		}
		ratio := f.Threshold.Value / *f.Observed
		if f.Threshold.Op.HigherIsBetter() {
			ratio = *f.Observed / f.Threshold.Value
		}
		if ratio < h.Ratio {
			h.Ratio, h.Required, h.Measured, h.AtLeast, h.Unit = ratio, f.Threshold.Value, *f.Observed, f.AtLeast, f.Unit
		}
		if f.Threshold.Level == profiles.LevelFail && results.Finite(ratio) != nil {
			h.Limit = min(ratio, cmp.Or(h.Limit, ratio))
		}
		h.Status = max(h.Status, f.Status)
	}
	return h
}

// measuresCPUs reports whether f is a time that was taken under CPU contention, on a device that was
// not slow. Such a time does not show how far the volume lets the workload grow.
func measuresCPUs(run *results.Run, f results.Finding) bool {
	if f.Unit != measure.Seconds {
		return false
	}
	if f.Cause != nil {
		return f.Cause.Name == cause.CPU
	}
	return cause.Find(cause.Case{Rounds: run.Step(f.Step).ByID(f.Metric).Rounds}).Name == cause.CPU
}
