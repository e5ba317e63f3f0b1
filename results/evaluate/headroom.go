package evaluate

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// FreeSpace is the Headroom.Resource of the volume's size. Every other resource is a metric.
const FreeSpace metrics.Metric = "space"

// resources are the metrics whose thresholds a growing workload comes closer to.
var resources = []metrics.Metric{
	metrics.IOPSShare, metrics.ThroughputShare, metrics.StreamUtilization, metrics.PublishRate, metrics.BlockWrite,
	metrics.Election, metrics.WriteFullStateSync, metrics.Startup, metrics.CrashRecovery,
	metrics.TotalThroughputShare, metrics.WarmupWait,
}

// Headroom is the factor by which a whole workload can grow before one resource misses a threshold. It is an
// estimate for the volume alone: the CPUs, memory or network of a server may run out first.
type Headroom struct {
	// Ratio is Measured / Required, or the inverse for a time or a share. For random reads, it also allows for
	// the smaller part of a larger store that is cached. Below 1 the verdict is WARN or FAIL.
	Ratio    float64        `json:"ratio"`
	Resource metrics.Metric `json:"resource"`
	Subject  string         `json:"subject,omitempty"` // the stream group with the least, if that differs
	// Required is the value that the volume needs to pass: a minimum, or for a time or a share a maximum.
	Required float64    `json:"required"`
	Measured float64    `json:"measured"`
	Unit     units.Unit `json:"unit"`
	// AtLeast reports that Measured is a lower bound: the CPUs limited a rate, or an operation timed out. For
	// a share, it reports an upper bound.
	AtLeast bool `json:"at_least,omitempty"`
	// Limit is the factor at which the verdict becomes FAIL; 0 if the resource can only warn.
	Limit  float64        `json:"limit_ratio,omitempty"`
	Status results.Status `json:"status"` // of the resource's thresholds
	// Saturation reports that Ratio is where the resource is used up, rather than where a threshold is missed. It is
	// then 1 for a workload that is already there.
	Saturation bool `json:"saturation,omitempty"`
}

// IsTime reports whether the resource is a time, of which less is better.
func (h Headroom) IsTime() bool { return h.Unit == units.Seconds }

// ByRatio orders resources with the scarcest first.
func ByRatio(a, b Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) }

// headrooms returns Verdict.Resources and Verdict.Headroom.
func headrooms(run *results.Run, findings []Finding) (all []Headroom, scarcest *Headroom) {
	measured := map[metrics.Metric]bool{}
	missedBacklog := slices.ContainsFunc(findings, func(f Finding) bool {
		return f.Metric() == metrics.Backlog && f.Outcome != Passed && f.Value != nil
	})
	for _, resource := range resources {
		if resource == metrics.BlockWrite && missedBacklog {
			continue // it is the time in a queue, which grows for as long as the run lasts
		}
		if h := headroom(run, resource, findings); measure.Finite(h.Ratio) != nil {
			all, measured[resource] = append(all, h), true
		}
	}
	if !measured[metrics.IOPSShare] && run.Workload.WaitsForFsync() {
		all = append(all, iopsSaturation(run)...)
	}
	if required, available := Space(run); required > 0 && run.Volume.SizeBytes > 0 {
		h := Headroom{
			Resource: FreeSpace, Required: required, Measured: available, Unit: units.Bytes, Status: results.Pass,
		}
		if h.Ratio, h.Limit = available/required, available/required; h.Ratio < 1 {
			h.Status = results.Fail
		}
		all = append(all, h)
	}
	slices.SortStableFunc(all, ByRatio)

	// With sync always, real servers decide the rate instead of IOPS, because they share more fsyncs as
	// the volume gets busier.
	operations := metrics.IOPSShare
	if run.Workload.WaitsForFsync() {
		operations = metrics.PublishRate
	}
	// Spare capacity means nothing if the workload cannot even keep its size.
	missed := missedBacklog || slices.ContainsFunc(findings, func(f Finding) bool {
		missedUnderLoad := f.IsProblem() && f.Value != nil && run.StepOf(f.Metric()).UnderLoad()
		unknownCapacity := f.Rule == RuleFullLoad || f.Rule == RuleSlowdown
		return unknownCapacity || f.Threshold != nil && (f.Outcome == Failed || missedUnderLoad)
	})
	hasSpare := measured[operations] && measured[metrics.ThroughputShare] && !missed
	isShort := len(all) > 0 && all[0].Ratio < 1
	if (hasSpare || isShort) && explainsRejection(all, findings) {
		scarcest = &all[0]
	}
	return all, scarcest
}

// explainsRejection reports whether each finding that rules out exit code 0 is the shortage of a resource. Otherwise, the
// resources do not show which load would pass: slow fsyncs fail any load, and a backlog hides the real demand.
func explainsRejection(all []Headroom, findings []Finding) bool {
	for _, f := range findings {
		if f.Outcome != Failed && f.Outcome != Inconclusive {
			continue
		}
		resource := f.Metric()
		if f.Rule == RuleSpace {
			resource = FreeSpace
		}
		isShortage := func(h Headroom) bool { return h.Resource == resource && h.Status >= f.Outcome.Status() }
		if !slices.ContainsFunc(all, isShortage) {
			return false
		}
	}
	return true
}

// headroom returns the headroom of one resource by its strictest threshold. The ratio is infinite if
// no finding measured it.
func headroom(run *results.Run, resource metrics.Metric, findings []Finding) Headroom {
	h := Headroom{Resource: resource, Ratio: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric() != resource || f.Value == nil || f.Threshold.Stat.Name == profiles.StatRate {
			continue
		}
		t := f.Threshold
		if f.LimitedByCPUs() && t.BaseUnit() == units.Seconds {
			continue // that time is not the volume's
		}
		// One cold block or one stall can set the slowest write at any load. So it limits only the growth until a
		// failure, and a miss does not show which smaller load would pass.
		slowestWrite := resource == metrics.BlockWrite && t.Stat.Name == profiles.StatMax
		if slowestWrite && (t.Level == profiles.LevelWarn || f.IsProblem()) {
			continue
		}
		value := *f.Value * growthToFullLoad(run, f)
		ratio := t.Value / value
		switch {
		case resource == metrics.TotalThroughputShare, resource == metrics.WarmupWait:
			ratio = RandomReadsOf(run).growthUntil(t)
		case t.Op.HigherIsBetter():
			ratio = value / t.Value
		}
		if ratio < h.Ratio {
			h.Ratio, h.Required, h.Measured = ratio, t.Value, value
			h.Subject, h.AtLeast, h.Unit = f.Subject, f.AtLeast, t.BaseUnit()
		}
		if t.Level == profiles.LevelFail && measure.Finite(ratio) != nil {
			h.Limit = min(ratio, cmp.Or(h.Limit, ratio))
		}
		h.Status = max(h.Status, f.Outcome.Status())
	}
	return h
}

// iopsSaturation returns the growth at which a workload with sync always uses all IOPS, if those were measured. No
// threshold applies there, because messages then share more fsyncs. But latency rises faster than the load from then
// on, so the other resources cannot be extrapolated further.
func iopsSaturation(run *results.Run) []Headroom {
	demand := DemandOf(&run.Recording)
	if demand == nil {
		return nil
	}
	uses := Uses(run, *demand, metrics.IOPSShare)
	if uses == nil || uses[0].Capacity.Value <= 0 {
		return nil
	}
	share := TotalShare(uses)
	return []Headroom{{
		Resource: metrics.IOPSShare, Ratio: max(1, 1/share), Required: 1, Measured: share, Unit: units.Ratio,
		AtLeast: uses[0].Capacity.AtLeast, Status: results.Pass, Saturation: true,
	}}
}
