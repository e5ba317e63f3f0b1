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

// rateResource is a resource whose demand grows with the workload.
type rateResource struct {
	resource results.Resource
	metric   string // ID of the metric that measures it at saturation
	required float64
}

// rateResources returns the resources that limit a workload. With sync always, real servers decide the
// rate instead of IOPS, because they share more fsyncs as the volume gets busier.
func rateResources(w profiles.Workload, demand results.Demand) []rateResource {
	throughput := rateResource{results.Throughput, measure.WriteThroughput, demand.Throughput}
	if w.SyncAlways() {
		return []rateResource{throughput, {results.SyncedMessages, measure.PublishRate, w.Rate}}
	}
	return []rateResource{{results.WriteIOPS, measure.WriteIOPS, demand.WriteIOPS}, throughput}
}

// Headrooms returns the headroom of each resource whose demand and capacity were measured, the scarcest
// first. demand may be nil. complete reports that none is missing.
func Headrooms(run *results.Run, demand *results.Demand, findings []results.Finding) (all []results.Headroom, complete bool) {
	if demand != nil {
		complete = true
		for _, r := range rateResources(run.Profile.Workload, *demand) {
			if h, measured := rateHeadroom(r, findings); measured {
				all = append(all, h)
			} else {
				complete = false
			}
		}
	}
	if required, available := Space(run); required > 0 && run.Volume.SizeBytes > 0 {
		h := results.Headroom{Ratio: available / required, Resource: results.Space, Required: required, Measured: available, Unit: measure.Bytes, FailBelow: 1, Status: results.Pass}
		if h.Ratio < h.FailBelow {
			h.Status = results.Fail
		}
		all = append(all, h)
	}
	slices.SortStableFunc(all, func(a, b results.Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return all, complete
}

// rateHeadroom returns the headroom of one resource, and whether a finding measured it.
func rateHeadroom(r rateResource, findings []results.Finding) (h results.Headroom, measured bool) {
	h = results.Headroom{Resource: r.resource, Required: r.required, Measured: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric != r.metric || f.Observed == nil || !f.Threshold.Op.HigherIsBetter() {
			continue
		}
		if *f.Observed < h.Measured {
			h.Measured, h.AtLeast, h.Unit = *f.Observed, f.AtLeast, f.Unit
		}
		h.Status = max(h.Status, f.Status)
		if f.Threshold.Level == profiles.LevelFail {
			h.FailBelow = roundFactor(f.Threshold.Value / h.Required)
		} else {
			h.WarnBelow = roundFactor(f.Threshold.Value / h.Required)
		}
	}
	h.Ratio = h.Measured / h.Required
	return h, results.Finite(h.Ratio) != nil
}

// roundFactor rounds x to a multiple of 0.05. That recovers a threshold's factor, such as 3.5x,
// from a value that was rounded to three digits.
func roundFactor(x float64) float64 { return math.Round(x*20) / 20 }
