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

// The values of Headroom.Resource that are not metrics.
const (
	FreeSpace    metrics.Metric = "space"
	StorageLimit metrics.Metric = "storage_limit"
)

// resourceMetrics are the metrics that may approach their thresholds as the rate grows.
var resourceMetrics = []metrics.Metric{
	metrics.IOPSShare, metrics.ThroughputShare, metrics.StreamUtilization, metrics.PublishRate, metrics.BlockWrite,
	metrics.Get, metrics.Election, metrics.WriteFullStateSync, metrics.Startup, metrics.CrashRecovery,
	metrics.WritebackWait, metrics.WarmupWait,
}

// Headroom is how far the rates of a workload can grow, with the same streams, consumers, keys and limits,
// until a resource first warns, or fails without a warning. It is an estimate for the volume alone: the CPUs,
// memory or network of a server may run out first.
type Headroom struct {
	// Ratio is the factor on the rates; see workload.Workload.Scaled. Below 1 the verdict is WARN or FAIL.
	Ratio    float64        `json:"ratio"`
	Resource metrics.Metric `json:"resource"`
	Subject  string         `json:"subject,omitempty"` // the stream group with the least headroom, if groups differ
	// Required is the value that the volume needs to pass: a minimum, or for a time or a share a maximum.
	Required float64    `json:"required"`
	Measured float64    `json:"measured"`
	Unit     units.Unit `json:"unit"`
	// AtLeast reports that Measured is a lower bound: the CPUs limited a rate, or an operation timed out. For
	// a share or the wait behind writeback, it reports an upper bound.
	AtLeast bool `json:"at_least,omitempty"`
	// Limit is the factor at which the verdict becomes FAIL; 0 if the resource fails at no rate.
	Limit  float64        `json:"limit_ratio,omitempty"`
	Status results.Status `json:"status"` // of the resource's thresholds
}

// CanFail reports whether enough growth makes the resource fail the volume, rather than only warn.
func (h Headroom) CanFail() bool { return h.Limit > 0 }

// IsTime reports whether the resource is a time, of which less is better.
func (h Headroom) IsTime() bool { return h.Unit == units.Seconds }

// TimedOut reports whether Measured is the latency of an operation that did not finish.
func (h Headroom) TimedOut() bool {
	return h.IsTime() && h.AtLeast && h.Resource != metrics.WritebackWait
}

// DependsOnLoad reports whether another workload can change a finding of the run. Any other warning, such as
// about the fsync latency of the idle volume, limits neither the headroom nor the load that a plan recommends.
func DependsOnLoad(run *results.Run, f Finding) bool {
	if f.Rule == RuleSpace || f.Rule == RuleStorageLimit {
		return true
	}
	return f.Metric().Is(metrics.Derived) || run.StepOf(f.Metric()).UnderLoad()
}

// resourceHeadrooms returns the headroom of each resource that passes at one rate and misses at another, the
// scarcest first.
func resourceHeadrooms(run *results.Run, findings []Finding) []Headroom {
	g := newGrowth(run)
	var resources []Headroom
	for _, metric := range resourceMetrics {
		if metric == metrics.BlockWrite && missedBacklog(findings) {
			continue // the latency is then time in a queue, which grows for as long as the run lasts
		}
		resources = append(resources, g.metricHeadroom(metric, findings))
	}
	if run.Volume.SizeKnown() {
		resources = append(resources, g.spaceHeadroom())
	}
	if !run.ChecksCluster() {
		resources = append(resources, g.storageLimitHeadroom())
	}
	resources = slices.DeleteFunc(resources, func(h Headroom) bool { return h.Ratio == 0 || math.IsInf(h.Ratio, 1) })
	slices.SortStableFunc(resources, func(a, b Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return resources
}

// overallHeadroom returns the scarcest of the resources, which are sorted, as the headroom of the whole run.
// It returns nil if the run does not show that a lower rate than that would pass.
func overallHeadroom(run *results.Run, resources []Headroom, findings []Finding) *Headroom {
	if len(resources) == 0 {
		return nil
	}
	scarcest := &resources[0]
	overloaded := scarcest.Ratio < 1
	if !overloaded && !hasMainResources(run, findings) {
		return nil
	}
	for _, f := range findings {
		if f.IsProblem() && !f.IsShortage(resources) && hidesHeadroom(run, f, overloaded) {
			return nil
		}
	}
	return scarcest
}

// SpeedHeadroom is the headroom that the speed of a volume gives, by which runs are compared. It differs from
// Verdict.Headroom in two ways: free space and storage limits do not count, and a run in which the workload caused a
// warning or a failure has a headroom of at most 1, rather than none.
type SpeedHeadroom struct {
	Ratio float64
	// WithoutTails is the ratio by the resources other than tail latencies, which a few slow operations set. It is 0
	// if the IOPS or the throughput were not evaluated.
	WithoutTails float64
}

// SpeedHeadroomOf returns the SpeedHeadroom of a run with its verdict. It returns nil for a running cluster, and if
// the run measured too little.
func SpeedHeadroomOf(run *results.Run, v Verdict) *SpeedHeadroom {
	speed := &SpeedHeadroom{Ratio: maxGrowth, WithoutTails: maxGrowth}
	for _, h := range v.Resources {
		if h.Resource == FreeSpace || h.Resource == StorageLimit {
			continue
		}
		speed.Ratio = min(speed.Ratio, h.Ratio)
		if !h.Resource.Is(metrics.Histogram) {
			speed.WithoutTails = min(speed.WithoutTails, h.Ratio)
		}
	}
	for _, f := range v.With(Warned, Failed) {
		missedUnderLoad := f.IsThreshold() && DependsOnLoad(run, f)
		if missedUnderLoad || f.Rule == RuleStalls {
			speed.Ratio = min(speed.Ratio, 1)
		}
		if missedUnderLoad && !f.Metric().Is(metrics.Histogram) {
			speed.WithoutTails = min(speed.WithoutTails, 1)
		}
	}
	complete := len(v.Resources) > 0 && hasMainResources(run, v.Findings)
	if !complete {
		speed.WithoutTails = 0
	}
	known := complete || speed.Ratio <= 1
	if run.ChecksCluster() || !known {
		return nil
	}
	return speed
}

// IsShortage reports whether f is about one of the resources, and that is expected to pass at a lower rate.
func (f Finding) IsShortage(resources []Headroom) bool {
	resource := f.Metric()
	switch f.Rule {
	case RuleSpace:
		resource = FreeSpace
	case RuleStorageLimit:
		resource = StorageLimit
	}
	return slices.ContainsFunc(resources, func(h Headroom) bool {
		return h.Resource == resource && h.Ratio <= 1 && h.Status >= f.Outcome.Status()
	})
}

// hidesHeadroom reports whether a problem other than a shortage leaves open which rate would pass.
func hidesHeadroom(run *results.Run, f Finding, overloaded bool) bool {
	switch {
	case f.Rule == RuleRegression: // it is about other runs
		return false
	case f.Outcome == Failed, f.Outcome == Inconclusive: // slow fsyncs fail any load, and a backlog hides the demand
		return true
	case f.Outcome == NotMeasured, f.Rule == RuleSlowdown, f.AboutClients(), f.Metric() == metrics.WriteFullStateSync:
		return !overloaded // an overload ends a run early, and makes operations wait
	}
	return DependsOnLoad(run, f)
}

// hasMainResources reports whether both the rate of operations and the throughput were evaluated.
func hasMainResources(run *results.Run, findings []Finding) bool {
	evaluated := func(metric metrics.Metric) bool {
		return slices.ContainsFunc(findings, func(f Finding) bool { return f.Metric() == metric && f.Value != nil })
	}
	// With sync always, the publish rate of real servers replaces the IOPS, because the servers share more
	// fsyncs as the volume gets busier.
	operations := metrics.IOPSShare
	if run.Workload.WaitsForFsync() {
		operations = metrics.PublishRate
	}
	return evaluated(operations) && evaluated(metrics.ThroughputShare)
}

// missedBacklog reports whether a backlog was measured and did not pass a threshold.
func missedBacklog(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool {
		return f.Metric() == metrics.Backlog && f.Outcome != Passed && f.Value != nil
	})
}

// metricHeadroom returns the headroom of one resource by the threshold that it misses first. Ratio may be 0 or
// infinite, as in growthUntil.
func (g *growth) metricHeadroom(resource metrics.Metric, findings []Finding) Headroom {
	h := Headroom{Resource: resource, Ratio: math.Inf(1), Status: results.Pass}
	for _, f := range findings {
		if f.Metric() != resource || !limitsGrowth(f) {
			continue
		}
		t := f.Threshold
		value := *f.Value * growthToFullLoad(g.run, f)
		ratio := g.untilMiss(f, value)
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
	return h
}

// limitsGrowth reports whether the finding of a threshold shows how far the workload can grow on the volume.
func limitsGrowth(f Finding) bool {
	t := f.Threshold
	switch {
	case f.Value == nil, t.Stat.Name == profiles.StatRate:
		return false
	case f.LimitedByCPUs() && t.BaseUnit() == units.Seconds:
		return false // the CPUs caused this time, not the volume
	}
	return true
}

// untilMiss returns the factor from which a measured value misses the threshold of f, or 0 if no rate is known
// to pass.
func (g *growth) untilMiss(f Finding, value float64) float64 {
	t := f.Threshold
	if t.Stat.Name == profiles.StatMax && (f.IsProblem() || !t.Passes(value)) {
		return 0 // one cold block or one stall can set a max latency at any rate
	}
	valueAt := g.valueAt(f, value)
	return growthUntil(func(factor float64) bool { return !t.Passes(valueAt(factor)) })
}

// spaceHeadroom returns the headroom of the free space.
func (g *growth) spaceHeadroom() Headroom {
	h := Headroom{Resource: FreeSpace, Unit: units.Bytes, Status: results.Pass}
	h.Required, h.Measured = Space(g.run)
	h.Ratio = growthUntil(func(factor float64) bool {
		required := g.model(factor).Space
		return required > availableFor(g.run, required)
	})
	h.Limit = h.Ratio
	if h.Required > h.Measured {
		h.Status = results.Fail
	}
	return h
}

// storageLimitHeadroom returns the headroom of the storage limits, with the values of the fullest. Its Ratio is 0 if
// there is no limit.
func (g *growth) storageLimitHeadroom() Headroom {
	w := g.run.Workload
	uses := w.StorageUses()
	if uses == nil {
		return Headroom{}
	}
	h := Headroom{
		Resource: StorageLimit, Unit: units.Bytes, Status: results.Pass,
		Required: float64(uses[0].Required()), Measured: float64(uses[0].Limit),
		Ratio: growthUntil(func(factor float64) bool { return w.Scaled(factor).OutgrownLimits() != nil }),
	}
	if uses[0].Outgrown() {
		h.Status = results.Warn
	}
	return h
}
