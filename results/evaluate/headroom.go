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

// resourceMetrics are the metrics that approach their thresholds as the workload grows.
var resourceMetrics = []metrics.Metric{
	metrics.IOPSShare, metrics.ThroughputShare, metrics.StreamUtilization, metrics.PublishRate, metrics.BlockWrite,
	metrics.Election, metrics.WriteFullStateSync, metrics.Startup, metrics.CrashRecovery,
	metrics.TotalThroughputShare, metrics.WarmupWait,
}

// Headroom is the factor by which a whole workload can grow before one resource misses a threshold. It is an
// estimate for the volume alone: the CPUs, memory or network of a server may run out first.
type Headroom struct {
	// Ratio is Measured / Required, or the inverse for a time or a share. For random reads, it also allows
	// for the smaller part of a larger store that is cached. Below 1 the verdict is WARN or FAIL.
	Ratio    float64        `json:"ratio"`
	Resource metrics.Metric `json:"resource"`
	Subject  string         `json:"subject,omitempty"` // the stream group with the least headroom, if groups differ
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
	// Saturation reports that Ratio is the growth at which the resource is used up, rather than the growth at
	// which a threshold is missed. Ratio is then 1 for a workload that already uses up the resource.
	Saturation bool `json:"saturation,omitempty"`
}

// CanFail reports whether enough growth makes the resource fail the volume, rather than only warn.
func (h Headroom) CanFail() bool { return h.Limit > 0 }

// IsTime reports whether the resource is a time, of which less is better.
func (h Headroom) IsTime() bool { return h.Unit == units.Seconds }

// resourceHeadrooms returns the headroom of each resource that the run measured, the scarcest first.
func resourceHeadrooms(run *results.Run, findings []Finding) []Headroom {
	var resources []Headroom
	for _, metric := range resourceMetrics {
		if metric == metrics.BlockWrite && missedBacklog(findings) {
			continue // the latency is then time in a queue, which grows for as long as the run lasts
		}
		if h, ok := metricHeadroom(run, metric, findings); ok {
			resources = append(resources, h)
		}
	}
	if run.Workload.WaitsForFsync() && !hasResource(resources, metrics.IOPSShare) {
		if h, ok := iopsSaturation(run); ok {
			resources = append(resources, h)
		}
	}
	if h, ok := spaceHeadroom(run); ok {
		resources = append(resources, h)
	}
	slices.SortStableFunc(resources, func(a, b Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return resources
}

// overallHeadroom returns the scarcest of the resources, which are sorted, as the headroom of the whole run.
// It returns nil if that number would mislead:
//
//   - Something other than a shortage of a resource makes the run fail or inconclusive. The ratio then does
//     not show which load would pass.
//   - The ratio is at least 1, but a main resource was not measured, or the volume did not sustain the
//     workload at its present size.
func overallHeadroom(run *results.Run, resources []Headroom, findings []Finding) *Headroom {
	if len(resources) == 0 || !explainsRejection(resources, findings) {
		return nil
	}
	scarcest := &resources[0]
	isShort := scarcest.Ratio < 1
	hasSpare := hasMainResources(run, resources) && sustainedWorkload(run, findings)
	if isShort || hasSpare {
		return scarcest
	}
	return nil
}

// hasMainResources reports whether resources include both the rate of operations and the throughput.
func hasMainResources(run *results.Run, resources []Headroom) bool {
	// With sync always, the publish rate of real servers replaces the IOPS, because the servers share more
	// fsyncs as the volume gets busier.
	operations := metrics.IOPSShare
	if run.Workload.WaitsForFsync() {
		operations = metrics.PublishRate
	}
	return hasResource(resources, operations) && hasResource(resources, metrics.ThroughputShare)
}

func hasResource(resources []Headroom, metric metrics.Metric) bool {
	return slices.ContainsFunc(resources, func(h Headroom) bool { return h.Resource == metric })
}

// sustainedWorkload reports whether the findings leave no doubt that the volume sustains the whole workload.
func sustainedWorkload(run *results.Run, findings []Finding) bool {
	for _, f := range findings {
		// Only a part of the workload ran, or the volume became slower during the run.
		unknownCapacity := f.Rule == RuleFullLoad || f.Rule == RuleSlowdown
		if unknownCapacity {
			return false
		}
		if !f.IsThreshold() {
			continue
		}
		missedUnderLoad := f.IsProblem() && f.Value != nil && run.StepOf(f.Metric()).UnderLoad()
		if f.Outcome == Failed || missedUnderLoad {
			return false
		}
	}
	return !missedBacklog(findings)
}

// missedBacklog reports whether a backlog was measured and did not pass a threshold.
func missedBacklog(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool {
		return f.Metric() == metrics.Backlog && f.Outcome != Passed && f.Value != nil
	})
}

// explainsRejection reports whether each failed or inconclusive finding is the shortage of a resource.
// Otherwise, the resources do not show which load would pass: slow fsyncs fail any load, and a backlog hides
// the real demand.
func explainsRejection(resources []Headroom, findings []Finding) bool {
	for _, f := range findings {
		if f.Outcome != Failed && f.Outcome != Inconclusive {
			continue
		}
		resource := f.Metric()
		if f.Rule == RuleSpace {
			resource = FreeSpace
		}
		isShortage := func(h Headroom) bool { return h.Resource == resource && h.Status >= f.Outcome.Status() }
		if !slices.ContainsFunc(resources, isShortage) {
			return false
		}
	}
	return true
}

// metricHeadroom returns the headroom of one resource by its strictest threshold. ok is false if no finding
// gives a finite ratio.
func metricHeadroom(run *results.Run, resource metrics.Metric, findings []Finding) (_ Headroom, ok bool) {
	h := Headroom{Resource: resource, Ratio: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric() != resource || !limitsGrowth(f) {
			continue
		}
		t := f.Threshold
		value := *f.Value * growthToFullLoad(run, f)
		ratio := growthUntilMiss(run, t, value)
		if ratio < h.Ratio {
			h.Ratio = ratio
			h.Subject = f.Subject
			h.Required = t.Value
			h.Measured = value
			h.Unit = t.BaseUnit()
			h.AtLeast = f.ValueKind != Exact
		}
		canFail := t.Level == profiles.LevelFail && measure.IsFinite(ratio)
		lowestSoFar := h.Limit == 0 || ratio < h.Limit
		if canFail && lowestSoFar {
			h.Limit = ratio
		}
		h.Status = max(h.Status, f.Outcome.Status())
	}
	return h, measure.IsFinite(h.Ratio)
}

// limitsGrowth reports whether the finding of a threshold shows how far the workload can grow on the volume.
func limitsGrowth(f Finding) bool {
	t := f.Threshold
	switch {
	case f.Value == nil, t.Stat.Name == profiles.StatRate:
		return false
	case f.LimitedByCPUs() && t.BaseUnit() == units.Seconds:
		return false // the CPUs caused this time, not the volume
	case f.Metric() == metrics.BlockWrite && t.Stat.Name == profiles.StatMax:
		// One cold block or one stall can set the max latency at any load. The max latency therefore limits
		// only the growth until a failure, and a miss does not show which smaller load would pass.
		return t.Level != profiles.LevelWarn && !f.IsProblem()
	}
	return true
}

// growthUntilMiss returns the multiple of the workload at which a measured value would miss t.
func growthUntilMiss(run *results.Run, t *profiles.Threshold, value float64) float64 {
	switch {
	case t.Metric == metrics.TotalThroughputShare, t.Metric == metrics.WarmupWait:
		return RandomReadsOf(run).growthUntil(t)
	case t.Op.HigherIsBetter():
		return value / t.Value
	}
	return t.Value / value
}

// spaceHeadroom returns the headroom of the free space. ok is false if the size of the store or of the volume
// is unknown.
func spaceHeadroom(run *results.Run) (_ Headroom, ok bool) {
	required, available := Space(run)
	known := required > 0 && run.Volume.SizeKnown()
	if !known {
		return Headroom{}, false
	}
	ratio := available / required
	status := results.Pass
	if ratio < 1 {
		status = results.Fail
	}
	return Headroom{
		Resource: FreeSpace, Ratio: ratio, Limit: ratio, Status: status,
		Required: required, Measured: available, Unit: units.Bytes,
	}, true
}

// iopsSaturation returns the growth at which a workload with sync always uses all IOPS. No threshold applies
// at that point, because messages then share more fsyncs. But beyond it latency rises faster than the load,
// so the other resources cannot be extrapolated further. ok is false if the demand or the IOPS were not
// measured.
func iopsSaturation(run *results.Run) (_ Headroom, ok bool) {
	demand := DemandOf(&run.Recording)
	if demand == nil {
		return Headroom{}, false
	}
	uses := Uses(run, *demand, metrics.IOPSShare)
	if uses == nil {
		return Headroom{}, false
	}
	iops := uses[0].Capacity // this share has a single use
	if iops.Value <= 0 {
		return Headroom{}, false
	}
	share := TotalShare(uses)
	return Headroom{
		Resource: metrics.IOPSShare, Ratio: max(1, 1/share), Required: 1, Measured: share, Unit: units.Ratio,
		AtLeast: iops.AtLeast, Status: results.Pass, Saturation: true,
	}, true
}
