package evaluate

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// FreeSpace is the Headroom.Resource of the volume's size. Every other resource is a metric.
const FreeSpace measure.Metric = "space"

// resources are the metrics whose thresholds a growing workload comes closer to. The percentiles of block
// writes are among them because those queue for fsyncs with sync always.
var resources = []measure.Metric{
	measure.IOPSShare, measure.ThroughputShare, measure.PublishRate, measure.BlockWrite,
	measure.Election, measure.Restart, measure.Startup, measure.CrashRecovery,
	measure.TotalThroughputShare, measure.WarmupWait,
}

// Headroom is the factor by which a whole workload can grow before one resource misses a threshold.
type Headroom struct {
	// Ratio is Measured / Required, or the inverse for a time or a share. For random reads, it also allows for
	// the smaller part of a larger store that is cached. Below 1 the verdict is WARN or FAIL.
	Ratio    float64        `json:"ratio"`
	Resource measure.Metric `json:"resource"`
	Subject  string         `json:"subject,omitempty"` // the stream group with the least, if that differs
	// Required is the value that the volume needs to pass: a minimum, or for a time or a share a maximum.
	Required float64      `json:"required"`
	Measured float64      `json:"measured"`
	Unit     measure.Unit `json:"unit"`
	// AtLeast reports that Measured is a lower bound: the CPUs limited a rate, or an operation timed out. For
	// a share, it reports an upper bound.
	AtLeast bool `json:"at_least,omitempty"`
	// Limit is the factor at which the verdict becomes FAIL; 0 if the resource can only warn.
	Limit  float64        `json:"limit_ratio,omitempty"`
	Status results.Status `json:"status"` // of the resource's thresholds
}

// IsTime reports whether the resource is a time, of which less is better.
func (h Headroom) IsTime() bool { return h.Unit == measure.Seconds }

// ByRatio orders resources with the scarcest first.
func ByRatio(a, b Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) }

// headrooms returns Verdict.Resources and Verdict.Headroom.
func headrooms(run *results.Run, findings []Finding) (all []Headroom, scarcest *Headroom) {
	measured := map[measure.Metric]bool{}
	fellBehind := slices.ContainsFunc(findings, func(f Finding) bool {
		return f.Metric() == measure.Backlog && f.Outcome != Passed && f.Value != nil
	})
	for _, resource := range resources {
		if resource == measure.BlockWrite && fellBehind {
			continue // it is the time in a queue, which grows for as long as the run lasts
		}
		if h := headroom(run, resource, findings); measure.Finite(h.Ratio) != nil {
			all, measured[resource] = append(all, h), true
		}
	}
	if required, available := Space(run); required > 0 && run.Volume.SizeBytes > 0 {
		h := Headroom{
			Resource: FreeSpace, Required: required, Measured: available, Unit: measure.Bytes, Status: results.Pass,
		}
		if h.Ratio, h.Limit = available/required, available/required; h.Ratio < 1 {
			h.Status = results.Fail
		}
		all = append(all, h)
	}
	slices.SortStableFunc(all, ByRatio)

	// With sync always, real servers decide the rate instead of IOPS, because they share more fsyncs as
	// the volume gets busier.
	operations := measure.IOPSShare
	if run.Workload.WaitsForFsync() {
		operations = measure.PublishRate
	}
	// Spare capacity means nothing if the workload cannot even keep its size.
	missed := fellBehind || slices.ContainsFunc(findings, func(f Finding) bool {
		warnedUnderLoad := f.Outcome == Warned && run.StepOf(f.Metric()).UnderLoad()
		return f.Threshold != nil && (f.Outcome == Failed || warnedUnderLoad)
	})
	hasSpare := measured[operations] && measured[measure.ThroughputShare] && !missed
	if len(all) > 0 && (hasSpare || all[0].Ratio < 1) {
		scarcest = &all[0]
	}
	return all, scarcest
}

// headroom returns the headroom of one resource by its strictest threshold. The ratio is infinite if
// no finding measured it.
func headroom(run *results.Run, resource measure.Metric, findings []Finding) Headroom {
	h := Headroom{Resource: resource, Ratio: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric() != resource || f.Value == nil || f.Threshold.Stat.Name == profiles.StatRate || measuresCPUs(f) {
			continue
		}
		t := f.Threshold
		if resource == measure.BlockWrite && t.Stat.Name == profiles.StatMax {
			continue // one stall, which varies twofold between runs
		}
		ratio := t.Value / *f.Value
		switch {
		case resource == measure.TotalThroughputShare, resource == measure.WarmupWait:
			ratio = RandomReadsOf(run).growthUntil(t)
		case t.Op.HigherIsBetter():
			ratio = *f.Value / t.Value
		}
		if ratio < h.Ratio {
			h.Ratio, h.Required, h.Measured = ratio, t.Value, *f.Value
			h.Subject, h.AtLeast, h.Unit = f.Subject, f.AtLeast, t.BaseUnit()
		}
		if t.Level == profiles.LevelFail && measure.Finite(ratio) != nil {
			h.Limit = min(ratio, cmp.Or(h.Limit, ratio))
		}
		h.Status = max(h.Status, f.Outcome.Status())
	}
	return h
}

// measuresCPUs reports whether f is a time that was taken under CPU contention, on a device that was
// not slow. Such a time does not show how far the volume lets the workload grow. A start-up uses all CPUs by design.
func measuresCPUs(f Finding) bool {
	if _, isStartup := cachedStartups[f.Metric()]; isStartup || f.Threshold.BaseUnit() != measure.Seconds {
		return false
	}
	return cmp.Or(f.Cause, new(cause.Find(cause.Case{Readings: f.Readings}))).Name == cause.CPU
}
