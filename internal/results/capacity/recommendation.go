package capacity

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// Recommendation is the requirements of a workload, and the cloud volumes that meet them.
type Recommendation struct {
	Requirements
	// SizeKnown reports whether the size of every stream is known.
	SizeKnown bool `json:"size_known"`
	// Instance is set if the user has named the type of the servers' machines.
	Instance *InstanceFit `json:"instance,omitempty"`
	// Volumes has each volume type, by vendor. With an Instance, it has only those of its vendor.
	Volumes []Volume `json:"volume_types"`
	// Unmodeled are the user's thresholds that only a measurement can evaluate.
	Unmodeled []profiles.Threshold `json:"unmodeled_thresholds,omitempty"`
}

// InstanceFit is what a type of instance sustains on its volumes, and whether that meets the requirements.
type InstanceFit struct {
	volumetype.Instance
	// Shortfall is nil if it does.
	Shortfall *volumetype.Shortfall `json:"shortfall,omitempty"`
}

// Volume is the smallest volume of a vendor's type that meets the requirements, by its published limits.
type Volume struct {
	Name   string `json:"name"`
	Title  string `json:"title"`
	Vendor string `json:"vendor"`
	Fit    Fit    `json:"fit"`
	// Shortfall is set if Fit is Insufficient. The fields after ThroughputUnit are then zero.
	Shortfall *volumetype.Shortfall `json:"shortfall,omitempty"`
	// LimitedByInstance reports that the type itself would suffice, but has that Shortfall on the Recommendation's Instance.
	LimitedByInstance bool `json:"limited_by_instance,omitempty"`
	// ThroughputUnit is the bytes per second in whose multiples the vendor states throughput.
	ThroughputUnit units.Size `json:"throughput_unit"`

	// MinSize is in bytes. It does not cover streams of unknown size; see Recommendation.SizeKnown.
	MinSize    int64   `json:"min_size,omitempty"`
	Tier       string  `json:"tier,omitempty"` // the vendor's name for that size, such as P10
	IOPS       float64 `json:"iops,omitempty"`
	Throughput float64 `json:"throughput,omitempty"` // bytes per second
	// These report whether IOPS and Throughput must be provisioned. Otherwise they come with the volume.
	ProvisionIOPS       bool `json:"order_iops,omitempty"`
	ProvisionThroughput bool `json:"order_throughput,omitempty"`

	limits volumetype.Limits
	// preference and upgradeOf are those of the volumetype.Type.
	preference int
	upgradeOf  string
}

// Fit is how well a volume type suits a workload.
type Fit string

// The fits. A vendor has at most one recommended type.
const (
	Recommended  Fit = "recommended"
	Alternative  Fit = "alternative"
	Oversized    Fit = "oversized"    // it is fast enough only at a size that another type of its vendor avoids
	Insufficient Fit = "insufficient" // at any size
)

// With returns the volumes that have one of the fits.
func (o Recommendation) With(fits ...Fit) []Volume {
	return slices.DeleteFunc(slices.Clone(o.Volumes), func(v Volume) bool { return !slices.Contains(fits, v.Fit) })
}

// First returns the first recommended volume. If there is none, it returns the zero value.
func (o Recommendation) First() Volume {
	if recommended := o.With(Recommended); len(recommended) > 0 {
		return recommended[0]
	}
	return Volume{}
}

// firstVolume returns the type and the size of First.
func (o Recommendation) firstVolume() GivenVolume {
	first := o.First()
	t, _ := volumetype.Find(first.Name) // the zero value if no type suffices
	return GivenVolume{Type: t, Size: units.Size(max(float64(first.MinSize), o.Size.Required))}
}

// limitsOf returns the limits of a volume that has exactly some amounts.
func limitsOf(a Amounts) volumetype.Limits {
	iops := volumetype.Rate{Sustained: a.IOPS}
	return volumetype.Limits{Reads: iops, Writes: iops, Throughput: volumetype.Rate{Sustained: a.Throughput}}
}

// NewRecommendation returns the recommendation for w and the thresholds that apply to it, on an instance that may be nil.
// It returns an error if no volume can be shown to meet one of the user's thresholds.
func NewRecommendation(w workload.Workload, thresholds []profiles.Threshold, instance *volumetype.Instance) (Recommendation, error) {
	s := newSizing(w, thresholds)
	if err := s.checkStartupGoals(); err != nil {
		return Recommendation{}, err
	}
	recommendation := s.recommend(instance)
	if anySuffices(recommendation.Volumes) || anySuffices(s.volumes()) { // perhaps only on another instance
		return recommendation, nil
	}
	return recommendation, s.checkUserThresholds()
}

// recommend is NewRecommendation for any thresholds. It leaves out those that no volume can meet.
func (s sizing) recommend(instance *volumetype.Instance) Recommendation {
	recommendation := Recommendation{Requirements: s.requirements(), SizeKnown: !s.workload.HasUnboundedStream(), Volumes: s.volumes()}
	if instance != nil {
		need := s.requiredIO(recommendation.Requirements)
		recommendation.Instance = &InstanceFit{Instance: *instance, Shortfall: instance.Limits().Shortfall(need)}
		recommendation.Volumes = attach(recommendation.Volumes, instance, need)
	}
	for _, t := range s.thresholds {
		if t.Custom && !s.canSizeFor(t) {
			recommendation.Unmodeled = append(recommendation.Unmodeled, t)
		}
	}
	return recommendation
}

// checkStartupGoals returns an error for a user's threshold on a start-up time that no volume can be shown to
// meet, because the size of the streams is unknown or the CPUs alone take too long.
func (s sizing) checkStartupGoals() error {
	for _, goal := range s.startupGoals() {
		t := goal.threshold
		if t.Metric == metrics.CrashRecovery && !s.hasBoundedStream() {
			return fmt.Errorf("threshold %q needs the size of the streams: set their limits, or use --stored", t)
		}
		if goal.reachable() {
			continue
		}
		remedy := "store less on each server"
		if t.Metric == metrics.Startup {
			remedy = "shorten duplicate_window"
		}
		return fmt.Errorf("no volume can meet %q: the server reads %s, "+
			"and two CPUs alone need about %s to process that. Allow well over that, or %s",
			t, units.Size(goal.job.Bytes).Human(), roundUpDuration(s.cpuSeconds(t.Metric)), remedy)
	}
	return s.checkReplacementGoals()
}

// checkReplacementGoals is checkStartupGoals for the time of a replacement.
func (s sizing) checkReplacementGoals() error {
	for _, t := range s.thresholds {
		if t.Metric != metrics.ReplacementTime || !ForReplacementTime.mustMeet(t) {
			continue
		}
		if !s.workload.Catchup().SizeKnown {
			return fmt.Errorf("threshold %q needs the size of the streams: set their limits, or use --stored", t)
		}
		if least := s.workload.LeastReplacementSeconds(s.requiredFsync()); !t.Passes(least) {
			return fmt.Errorf("no volume can meet %q: with two CPUs, the copy takes about %s at any throughput. "+
				"Allow well over that, or store less on each server", t, roundUpDuration(least))
		}
	}
	return nil
}

// roundUpDuration rounds up to two digits of seconds, minutes or hours, so that a threshold can use the result.
func roundUpDuration(seconds float64) units.Duration {
	const digits = 2
	unit := time.Second
	switch {
	case seconds > time.Hour.Seconds():
		unit = time.Hour
	case seconds > time.Minute.Seconds():
		unit = time.Minute
	}
	rounded := units.RoundUp(seconds/unit.Seconds(), digits) * unit.Seconds()
	return units.Duration(units.FromSeconds(rounded))
}

// checkUserThresholds is called if no volume type suffices. It returns an error that names the user's threshold which
// rules them all out, or nil if the workload does so by itself. To find that threshold, it adds one at a time.
func (s sizing) checkUserThresholds() error {
	isCustom := func(t profiles.Threshold) bool { return t.Custom }
	relaxed := s
	relaxed.thresholds = slices.DeleteFunc(slices.Clone(s.thresholds), isCustom)
	if !anySuffices(relaxed.volumes()) {
		return nil
	}
	for _, t := range s.thresholds {
		if !t.Custom {
			continue
		}
		relaxed.thresholds = append(relaxed.thresholds, t)
		if !anySuffices(relaxed.volumes()) {
			r := relaxed.requirements()
			return fmt.Errorf("no cloud volume can meet %q: that would take %s IOPS and %s. Relax the threshold", t,
				units.FormatValue(r.IOPS.Required, units.Count),
				units.FormatValue(r.Throughput.Required, units.BytesPerSecond))
		}
	}
	return nil
}

func anySuffices(volumes []Volume) bool {
	return slices.ContainsFunc(volumes, func(v Volume) bool { return v.Fit != Insufficient })
}

// canSizeFor reports whether the requirements take t into account. They do if t, as the only threshold, sets a need.
func (s sizing) canSizeFor(t profiles.Threshold) bool {
	if limitsFsyncLatency(t) { // the requirements have only the median
		return t.ID() == "fsync.p50"
	}
	s.thresholds = []profiles.Threshold{t}
	r := s.requirements()
	needs := slices.Concat(r.IOPS.Needs, r.Throughput.Needs, r.FsyncLatency.Needs)
	return slices.ContainsFunc(needs, func(n Need) bool { return n.Threshold != "" })
}

// volumes evaluates every volume type, and recommends one of each vendor.
func (s sizing) volumes() []Volume {
	required := s.requirements()
	// Queues without limits have no required size, but their Raft logs need space too.
	size := int64(max(s.size().Required, math.Ceil(VolumeSize(s.workload)/gib)*gib))
	var volumes []Volume
	for _, t := range volumetype.All() {
		volumes = append(volumes, s.volume(t, required, size))
	}
	volumes = withoutNeedlessUpgrades(volumes)
	slices.SortStableFunc(volumes, func(a, b Volume) int { return cmp.Compare(a.Vendor, b.Vendor) })
	vendors := results.GroupBy(volumes, func(v Volume) string { return v.Vendor })
	for _, ofVendor := range vendors {
		recommend(ofVendor)
	}
	return slices.Concat(vendors...)
}

// withoutNeedlessUpgrades leaves out each type that only adds paid performance to a type that already suffices.
func withoutNeedlessUpgrades(volumes []Volume) []Volume {
	suffices := map[string]bool{}
	for _, v := range volumes {
		suffices[v.Name] = v.Fit != Insufficient
	}
	return slices.DeleteFunc(volumes, func(v Volume) bool { return suffices[v.upgradeOf] })
}

// requiredIO returns the requirements in the form in which each type compares them with its own limits.
func (s sizing) requiredIO(required Requirements) volumetype.IORates {
	iops := required.IOPS
	readFraction := 0.0
	if s.demand.ReadIOPS > 0 {
		readFraction = s.demand.ReadIOPS / s.demand.IOPS()
	}
	reads := max(math.Round(readFraction*iops.Required), iops.Of(ForStartup), iops.Of(ForCrashRecovery))
	return volumetype.IORates{Reads: reads, Writes: iops.Required - reads, Bytes: required.Throughput.Required}
}

// volume returns the smallest volume of type t that meets the requirements and has size bytes.
func (s sizing) volume(t volumetype.Type, required Requirements, size int64) Volume {
	v := Volume{
		Name: t.Name, Title: t.Title, Vendor: t.Vendor, ThroughputUnit: t.ThroughputUnit,
		preference: t.Preference, upgradeOf: t.UpgradeOf,
	}
	need := s.requiredIO(required)
	offer, shortfall := t.Smallest(need, size)
	if shortfall != nil {
		return v.lacking(*shortfall)
	}
	// No size and no provisioning lowers the latency of a type.
	latency := max(t.FsyncLatency.Seconds(), t.MinFsyncLatency())
	if maxLatency := required.FsyncLatency.Required; maxLatency > 0 && latency > maxLatency {
		return v.lacking(volumetype.Shortfall{Quantity: volumetype.FsyncLatency, Offered: latency, Required: maxLatency})
	}

	limits := offer.Limits
	v.Fit = Alternative
	v.MinSize = offer.Size
	v.Tier = limits.Name
	v.IOPS = limits.Writes.Sustained
	v.Throughput = limits.Throughput.Sustained
	v.ProvisionIOPS = slices.Contains(t.Provisioned, volumetype.IOPS)
	v.ProvisionThroughput = slices.Contains(t.Provisioned, volumetype.Throughput)
	v.limits = limits
	return v
}

// attach returns the volumes of the vendor of an instance, and marks those that it makes insufficient.
func attach(volumes []Volume, instance *volumetype.Instance, need volumetype.IORates) []Volume {
	volumes = slices.DeleteFunc(volumes, func(v Volume) bool { return v.Vendor != instance.Vendor })
	for i, v := range volumes {
		if v.Fit == Insufficient {
			continue
		}
		if shortfall := v.limits.On(*instance).Shortfall(need); shortfall != nil {
			v = v.lacking(*shortfall)
			v.LimitedByInstance = true
		}
		volumes[i] = v
	}
	return volumes
}

// lacking returns the type of v as one that is insufficient.
func (v Volume) lacking(s volumetype.Shortfall) Volume {
	return Volume{
		Name: v.Name, Title: v.Title, Vendor: v.Vendor, ThroughputUnit: v.ThroughputUnit, upgradeOf: v.upgradeOf,
		Fit: Insufficient, Shortfall: &s,
	}
}

// A volume is oversized at more than maxSizeFactor times the size of its vendor's smallest volume. That
// factor is the step between two Azure tiers. Up to negligibleSize, the difference in price does not matter.
const (
	maxSizeFactor  = 2
	negligibleSize = 16 << 30
)

// recommend marks the oversized volumes of one vendor, and recommends the most preferred of the others, which
// has the lowest preference number. A type with preference 0 is never recommended.
func recommend(volumes []Volume) {
	var candidates []*Volume
	for i, v := range volumes {
		recommendable := v.preference > 0
		if v.Fit != Insufficient && recommendable {
			candidates = append(candidates, &volumes[i])
		}
	}
	if candidates == nil {
		return
	}
	smallest := slices.MinFunc(candidates, func(a, b *Volume) int { return cmp.Compare(a.MinSize, b.MinSize) })
	sizeLimit := max(maxSizeFactor*smallest.MinSize, negligibleSize)
	for i, v := range volumes {
		if v.MinSize > sizeLimit {
			volumes[i].Fit = Oversized
		}
	}
	candidates = slices.DeleteFunc(candidates, func(v *Volume) bool { return v.Fit == Oversized })
	best := slices.MinFunc(candidates, func(a, b *Volume) int { return cmp.Compare(a.preference, b.preference) })
	best.Fit = Recommended
}
