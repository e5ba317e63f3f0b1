// Package capacity compares a volume's measured capacity with a workload's demand, and derives
// benchmark matrices and their extrapolation.
package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// rateResources are the resources whose demand grows with the message rate, with the IDs of the
// metrics that measure them at saturation.
var rateResources = []struct {
	resource results.Resource
	metric   string
}{
	{results.WriteIOPS, profiles.WriteIOPS},
	{results.Throughput, profiles.WriteThroughput},
	{results.SyncedMessages, profiles.StoreRate},
}

// required returns the workload's demand for a resource, in that resource's unit.
func required(d profiles.Demand, r results.Resource) float64 {
	return map[results.Resource]float64{
		results.WriteIOPS: d.WriteIOPS, results.Throughput: d.Throughput, results.SyncedMessages: d.SyncedMessages, results.Space: d.Space,
	}[r]
}

// Headrooms returns the headroom of each resource that the workload needs and that a finding
// measured, the scarcest first. complete reports that none is missing.
func Headrooms(run *results.Run, findings []results.Finding) (all []results.Headroom, complete bool) {
	demand, complete := run.Profile.Workload.Demand(), true
	for _, r := range rateResources {
		h := results.Headroom{Resource: r.resource, Required: required(demand, r.resource), Measured: math.Inf(1), Status: results.Pass}
		if h.Required == 0 {
			continue
		}
		for _, f := range findings {
			if f.Metric != r.metric || f.Observed == nil || !f.Threshold.Op.HigherIsBetter() {
				continue
			}
			h.Measured, h.Unit, h.Status = min(h.Measured, *f.Observed), f.Unit, max(h.Status, f.Status)
			if f.Threshold.Level == profiles.LevelFail {
				h.FailBelow = roundFactor(f.Threshold.Value / h.Required)
			} else {
				h.WarnBelow = roundFactor(f.Threshold.Value / h.Required)
			}
		}
		if h.Ratio = h.Measured / h.Required; math.IsInf(h.Ratio, 0) {
			complete = false
		} else {
			all = append(all, h)
		}
	}
	if size := float64(run.Volume.SizeBytes); demand.Space > 0 && size > 0 {
		h := results.Headroom{Ratio: size / demand.Space, Resource: results.Space, Required: demand.Space, Measured: size, Unit: measure.Bytes, FailBelow: 1, Status: results.Pass}
		if h.Ratio < h.FailBelow {
			h.Status = results.Fail
		}
		all = append(all, h)
	}
	slices.SortStableFunc(all, func(a, b results.Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return all, complete
}

// roundFactor rounds x to a multiple of 0.05. That recovers a threshold's factor, such as 3.5x,
// from a value that was rounded to three digits.
func roundFactor(x float64) float64 { return math.Round(x*20) / 20 }

// MaxRate returns the highest message rate at which every resource has at least the ratio that
// minRatio returns for it, and the resource that sets it. The rest of w is unchanged.
func MaxRate(w profiles.Workload, headrooms []results.Headroom, minRatio func(results.Headroom) float64) (rate float64, bottleneck results.Resource) {
	scarce := func(rate float64) results.Resource {
		w.Rate = rate
		for _, h := range headrooms {
			if h.Resource != results.Space && h.Measured < minRatio(h)*required(w.Demand(), h.Resource) {
				return h.Resource
			}
		}
		return ""
	}
	low, high := 1e-3, 1e9
	for high > 1.001*low {
		if middle := math.Sqrt(low * high); scarce(middle) == "" {
			low = middle
		} else {
			high = middle
		}
	}
	return low, scarce(high)
}
