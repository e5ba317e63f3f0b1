package evaluate

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
)

// Capacity is a rate that the volume delivers.
type Capacity struct {
	Metric metrics.Metric `json:"metric"`
	// Value is the steady rate, or 0 if no round measured the rate. If no round waited for the rate to settle, it is
	// that of the median round.
	Value float64 `json:"value"`
	// AtLeast reports that Value is a lower bound, because the load generator or its CPUs limited the rate.
	AtLeast bool `json:"at_least,omitempty"`
	// Unsettled reports that the rate was still falling, so the volume may sustain less than Value.
	Unsettled bool `json:"unsettled,omitempty"`
	// DroppedFrom is the rate of the earlier rounds, if Value is far below that.
	DroppedFrom float64 `json:"dropped_from,omitempty"`
	// LimitedByType reports that Value is what the volume's type sustains, which is less than was measured.
	LimitedByType bool `json:"limited_by_type,omitempty"`
	// Readings are the readings that Value comes from.
	Readings measure.Readings `json:"-"`
}

// measured reports whether any round counts for the capacity.
func (c Capacity) measured() bool { return len(c.Readings) > 0 }

// dropped reports whether the rate fell steeply in the last rounds; see DroppedFrom.
func (c Capacity) dropped() bool { return c.DroppedFrom > 0 }

// CapacityOf returns the capacity that the rounds of a metric show.
func CapacityOf(rec *results.Recording, metric metrics.Metric) Capacity {
	return capacityOfValues(rec, metric, rec.Rounds.Readings(metric))
}

// capacityOfValues is like CapacityOf, but for some of the metric's readings.
func capacityOfValues(rec *results.Recording, metric metrics.Metric, readings measure.Readings) Capacity {
	readings = readings.Where(func(r measure.Reading) bool { return r.Value != nil })
	return capacityOf(rec, metric, readings, func(r measure.Reading) float64 { return *r.Value })
}

// capacityOf is like CapacityOf, but for the given readings and any rate that can be computed from a reading.
func capacityOf(
	rec *results.Recording, metric metrics.Metric, readings measure.Readings, rate func(measure.Reading) float64,
) Capacity {
	if slices.ContainsFunc(readings, hasSettling) {
		return steadyCapacity(readings, isStallFree(rec))
	}
	c := Capacity{Metric: metric, Readings: readings.Where(isStallFree(rec))}
	if !c.measured() {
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

	// Use the last two rounds instead if both were far slower than the median, as after a burst credit.
	lastTwo := rates[max(0, len(rates)-2):]
	if recent := slices.Max(lastTwo); recent < c.Value/minSlowdown {
		c.DroppedFrom = c.Value
		c.Value = recent
	}

	// Mark Value as a lower bound if the load generator limited a round that determines Value, or a slower
	// round. A faster round could be faster still without changing Value.
	highestCounted := lowestFrom(rates, c.Value)
	for i, r := range c.Readings {
		affectsValue := rates[i] <= highestCounted
		if limitedByGenerator(r) && affectsValue {
			c.AtLeast = true
		}
	}
	return c
}

// limitedByGenerator reports whether the load generator or its CPUs limited the rate of a reading.
func limitedByGenerator(r measure.Reading) bool {
	return r.AtLeast || r.System.CPUUse().Limit() >= measure.CPUsSaturated
}

// lowestFrom returns the lowest of rates that is at least floor. If floor is the median of an even number of
// rates, that is the higher of the two in the middle.
func lowestFrom(rates []float64, floor float64) float64 {
	lowest := math.Inf(1)
	for _, rate := range rates {
		if rate >= floor {
			lowest = min(lowest, rate)
		}
	}
	return lowest
}

// isStallFree returns a test for the readings whose round overlaps no I/O stall. Any other round measures the stall
// and not the capacity.
func isStallFree(rec *results.Recording) func(measure.Reading) bool {
	stalls := rec.Rounds.Readings(metrics.IOStall).Stalls()
	return func(r measure.Reading) bool { return !slices.ContainsFunc(stalls, r.Overlaps) }
}

// Use is a demand and the capacity that serves it, both in the unit of the capacity's metric.
type Use struct {
	Demand   float64  `json:"demand"`
	Capacity Capacity `json:"capacity"`
}

// Utilization returns the fraction of the capacity that the demand takes. It exceeds 1 for an overloaded volume.
func (u Use) Utilization() float64 { return u.Demand / u.Capacity.Value }

// ofOneStream reports whether the capacity is that of one stream, which loads one block at a time.
func (u Use) ofOneStream() bool { return u.Capacity.Metric == metrics.BlockLoad }

// TotalUtilization returns the sum of the utilizations. This assumes that a volume serves reads and writes in turn, as a
// volume with a single limit for both does.
func TotalUtilization(uses []Use) (utilization float64) {
	for _, u := range uses {
		utilization += u.Utilization()
	}
	return utilization
}

// Uses returns the pairs of demand and capacity behind a utilization metric, such as metrics.IOPSUtilization. The value of
// the metric is their TotalUtilization. Uses returns nil if a capacity was not measured.
func Uses(run *results.Run, d MeasuredDemand, metric metrics.Metric) (uses []Use) {
	switch metric {
	case metrics.IOPSUtilization:
		uses = []Use{{d.WriteIOPS + d.ReadIOPS, SustainedCapacityOf(run, metrics.WriteIOPS)}}
	case metrics.ThroughputUtilization:
		if !run.Workload.HasRandomReads() {
			return sequentialUses(run, d)
		}
		if reads := RandomReadsOf(run); reads != nil {
			uses = reads.uses()
		}
	}
	return ifMeasured(uses)
}

// sequentialUses returns the terms of metrics.ThroughputUtilization for the writes and the sequential reads, or nil if a
// capacity was not measured.
func sequentialUses(run *results.Run, d MeasuredDemand) []Use {
	uses := []Use{{d.WriteThroughput, SustainedCapacityOf(run, metrics.WriteThroughput)}}
	if sequential := d.ReadThroughput - d.RandomReads; sequential > 0 {
		uses = append(uses, Use{sequential, SustainedCapacityOf(run, metrics.ReadThroughput)})
	}
	return ifMeasured(uses)
}

// ifMeasured returns uses, or nil if one of their capacities was not measured.
func ifMeasured(uses []Use) []Use {
	if slices.ContainsFunc(uses, func(u Use) bool { return !u.Capacity.measured() }) {
		return nil
	}
	return uses
}

// WritebackBurst returns the bytes of I/O for which a stream can wait on the volume of a run.
func WritebackBurst(run *results.Run) float64 {
	if run.Volume.LimitsWriteback() {
		return run.Workload.WritebackBurst().PartOfEach(len(run.InSameQueue())).Limited
	}
	return run.Workload.LongQueueBurst(run.Host.WritebackAge())
}

// IOPSLimitThroughput reports whether the volume's IOPS explain its write throughput: while that was measured, it
// completed about as many operations as it can. An operation is a request of the device, or on a volume that counts
// a larger request several times, workload.RequestSize.
func IOPSLimitThroughput(rec *results.Recording) bool {
	// The journal's writes take up to a fifth of the IOPS. More than the IOPS shows that the volume counts otherwise.
	const minFraction, maxFraction = 0.8, 1.1
	iops := CapacityOf(rec, metrics.WriteIOPS)
	writes := CapacityOf(rec, metrics.WriteThroughput)
	if !iops.measured() || !writes.measured() || writes.AtLeast {
		return false
	}
	atLimit := func(operations float64) bool {
		return operations >= minFraction*iops.Value && operations <= maxFraction*iops.Value
	}
	requests := cause.Observe(writes.Readings).IOPS
	return atLimit(requests) || atLimit(writes.Value/workload.RequestSize)
}
