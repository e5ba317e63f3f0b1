package evaluate

import (
	"cmp"
	"slices"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
)

// Demand is the I/O that a workload needs on a volume, as measured while the workload ran. Rates are
// per second and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// ReadIOPS counts a read of workload.RequestSize as one operation.
	ReadIOPS        float64 `json:"read_iops"`
	WriteThroughput float64 `json:"write_throughput"`
	ReadThroughput  float64 `json:"read_throughput"`
	Fsyncs          float64 `json:"fsyncs"`
	// RandomReads is the part of ReadThroughput that gets and KV puts cause.
	RandomReads float64 `json:"random_read_throughput,omitempty"`
	// Source is the metric that WriteIOPS comes from: metrics.DemandDeviceIOPS or metrics.DemandProcessIOPS.
	Source metrics.Metric `json:"source"`
	// Fraction is the share of the workload that ran, from which the rates were scaled up. If Fraction is
	// below 1, LimitedBy names the resource of the machine that prevented a larger share.
	Fraction  float64          `json:"fraction"`
	LimitedBy measure.Resource `json:"limited_by,omitempty"`
}

// saturatedShare is the share of a volume's write IOPS from which the volume counts as saturated. Consumers
// then coalesce their state writes, so the device's counters show what it delivered, not what the workload
// needs.
const saturatedShare = 0.75

// saturatedShareWithStalls replaces saturatedShare if block writes stalled. A throttled device has idle
// moments even while writes wait for seconds, so half of its IOPS counts as saturated, as for an I/O limit in
// package cause.
const saturatedShareWithStalls = 0.5

// DemandOf returns the I/O that the recorded workload needs on a server, or nil if no step measured it.
func DemandOf(rec *results.Recording) *Demand {
	median := func(m metrics.Metric) float64 { return rec.Rounds.Readings(m).Median() }
	step := rec.StepOf(metrics.DemandProcessIOPS)
	d := &Demand{
		WriteIOPS:       median(metrics.DemandDeviceIOPS),
		Source:          metrics.DemandDeviceIOPS,
		WriteThroughput: median(metrics.DemandWriteThroughput),
		ReadThroughput:  median(metrics.DemandReadThroughput),
		Fsyncs:          median(metrics.DemandFsyncs),
		RandomReads:     median(metrics.DemandRandomReads),
		Fraction:        fractionOf(step),
		LimitedBy:       step.LimitedBy,
	}
	d.ReadIOPS = d.ReadThroughput / workload.RequestSize

	// The device's IOPS understate the demand if the device is not visible, or if the volume was overloaded
	// and writes were coalesced. The IOPS that the stores requested then take their place.
	requested := median(metrics.DemandProcessIOPS)
	overloaded := saturates(rec, d.WriteIOPS+d.ReadIOPS) || fellBehind(rec)
	coalesced := overloaded && requested > d.WriteIOPS
	if d.WriteIOPS == 0 || coalesced {
		d.WriteIOPS = requested
		d.Source = metrics.DemandProcessIOPS
	}
	if d.WriteIOPS <= 0 { // every workload writes, so nothing was counted
		return nil
	}
	return d
}

// saturates reports whether iops, which the device completed under the workload, is near the volume's
// capacity.
func saturates(rec *results.Recording, iops float64) bool {
	stalled := func(r measure.Reading) bool { return r.Latency != nil && r.Latency.Max() >= measure.StallSeconds }
	share := saturatedShare
	if slices.ContainsFunc(rec.Rounds.Readings(metrics.BlockWrite), stalled) {
		share = saturatedShareWithStalls
	}
	capacity := CapacityOf(rec, metrics.WriteIOPS).Value
	return capacity > 0 && iops >= share*capacity
}

// fellBehind reports whether the workload ended with a backlog as long as a stall, whatever its cause.
func fellBehind(rec *results.Recording) bool {
	backlogs := rec.Rounds.Readings(metrics.Backlog).Values()
	return slices.ContainsFunc(backlogs, func(seconds float64) bool { return seconds >= measure.StallSeconds })
}

// Capacity is a rate that the volume delivers.
type Capacity struct {
	Metric metrics.Metric `json:"metric"`
	// Value is the rate of the median round, or 0 if no round measured the rate.
	Value float64 `json:"value"`
	// AtLeast reports that Value is a lower bound, because the load generator or its CPUs limited the rate.
	AtLeast bool `json:"at_least,omitempty"`
	// DroppedFrom is set if the last two rounds were far below the median round. DroppedFrom is then the rate
	// of the median round, and Value is the higher rate of the last two rounds.
	DroppedFrom float64 `json:"dropped_from,omitempty"`
	// Readings are the readings that Value comes from.
	Readings measure.Readings `json:"-"`
}

// CapacityOf returns the capacity that the rounds of a metric show.
func CapacityOf(rec *results.Recording, metric metrics.Metric) Capacity {
	readings := rec.Rounds.Readings(metric).Where(func(r measure.Reading) bool { return r.Value != nil })
	return capacityOf(rec, metric, readings, func(r measure.Reading) float64 { return *r.Value })
}

// capacityOf is like CapacityOf, but for the given readings and any rate that can be computed from a reading.
func capacityOf(
	rec *results.Recording, metric metrics.Metric, readings measure.Readings, rate func(measure.Reading) float64,
) Capacity {
	c := Capacity{Metric: metric, Readings: withoutStalls(rec, readings)}
	if len(c.Readings) == 0 {
		plannedRounds := max(1, rec.StepOf(metric).Rounds)
		if len(readings) < plannedRounds {
			return c
		}
		// All planned rounds overlapped a stall, so stalling is the volume's normal state. The best round
		// counts.
		best := slices.MaxFunc(readings, func(a, b measure.Reading) int { return cmp.Compare(rate(a), rate(b)) })
		c.Readings = measure.Readings{best}
	}

	var rates []float64
	for _, r := range c.Readings {
		rates = append(rates, rate(r))
	}
	c.Value = measure.Median(rates)
	lastTwo := rates[max(0, len(rates)-2):]
	if recent := slices.Max(lastTwo); recent < c.Value/minSlowdown {
		c.DroppedFrom = c.Value
		c.Value = recent
	}

	for i, r := range c.Readings {
		generatorLimited := r.AtLeast || r.System.CPULimited()
		affectsValue := rates[i] <= c.Value // a round above Value could be faster still without changing it
		if generatorLimited && affectsValue {
			c.AtLeast = true
		}
	}
	return c
}

// withoutStalls drops the readings whose round overlaps an I/O stall, because such a round measures the stall
// and not the capacity.
func withoutStalls(rec *results.Recording, readings measure.Readings) measure.Readings {
	stalls := rec.Rounds.Readings(metrics.IOStall).Stalls()
	return readings.Where(func(r measure.Reading) bool { return !slices.ContainsFunc(stalls, r.Overlaps) })
}

// Use is a demand and the capacity that serves it, both in the unit of the capacity's metric.
type Use struct {
	Demand   float64  `json:"demand"`
	Capacity Capacity `json:"capacity"`
}

// Share returns the demand divided by the capacity.
func (u Use) Share() float64 { return u.Demand / u.Capacity.Value }

// TotalShare returns the sum of the shares. This assumes that a volume serves reads and writes in turn, as a
// volume with a single limit for both does.
func TotalShare(uses []Use) (share float64) {
	for _, u := range uses {
		share += u.Share()
	}
	return share
}

// Uses returns the terms of a metric with the trait metrics.Share: the uses whose shares add up to its value.
// It returns nil if a capacity was not measured.
func Uses(run *results.Run, d Demand, share metrics.Metric) (uses []Use) {
	rec := &run.Recording
	switch share {
	case metrics.IOPSShare:
		uses = []Use{{d.WriteIOPS + d.ReadIOPS, CapacityOf(rec, metrics.WriteIOPS)}}
	case metrics.ThroughputShare:
		uses = []Use{{d.WriteThroughput, CapacityOf(rec, metrics.WriteThroughput)}}
		if sequential := d.ReadThroughput - d.RandomReads; sequential > 0 {
			uses = append(uses, Use{sequential, CapacityOf(rec, metrics.ReadThroughput)})
		}
	case metrics.TotalThroughputShare:
		if reads := RandomReadsOf(run); reads != nil {
			uses = reads.uses()
		}
	}
	if slices.ContainsFunc(uses, func(u Use) bool { return len(u.Capacity.Readings) == 0 }) {
		return nil
	}
	return uses
}

// Space returns the bytes that the workload's store requires, and the bytes that the volume has available for
// the store. required is 0 if the size of the store is unknown.
func Space(run *results.Run) (required, available float64) {
	required = run.Workload.Demand().Space
	available = float64(run.Volume.AvailableBytes)
	if run.LiveData {
		// The volume already holds the store or a part of it, so used space counts up to the size of the
		// store.
		storeSize := required * workload.StoreShare
		used := float64(run.Volume.SizeBytes) - available
		available += min(storeSize, used)
	}
	return required, available
}
