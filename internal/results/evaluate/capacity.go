package evaluate

import (
	"cmp"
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
	// SustainedRate is zero if no round measured the rate.
	measure.SustainedRate
	// AtLeast reports that the volume may be faster still, because the load generator or its CPUs limited the rate.
	AtLeast bool `json:"at_least,omitempty"`
	// LimitedByType reports that Value is what the volume's type sustains, which is less than was measured.
	LimitedByType bool `json:"limited_by_type,omitempty"`
	// Readings are the readings that show what limited the rate.
	Readings measure.Readings `json:"-"`
}

// measured reports whether the capacity is known: from any round, or from the speed that a prediction gives.
func (c Capacity) measured() bool { return len(c.Readings) > 0 || c.Value > 0 }

// CapacityOf returns the capacity that the rounds of a metric show.
func CapacityOf(rec *results.Recording, metric metrics.Metric) Capacity {
	c := capacityOf(metric, rec.Rounds.Readings(metric))
	// Several volumes at once may take all CPUs. Those are not the limit of a volume that is no faster alone.
	alone := capacityOf(metric, rec.Alone.Readings(metric))
	if c.AtLeast && alone.measured() && !alone.AtLeast && c.Value >= sharedFraction*alone.Value {
		c.High = max(c.High, alone.High)
		c.Readings = alone.Readings
	}
	return c
}

// capacityOf is like CapacityOf, but for some of the metric's readings.
func capacityOf(metric metrics.Metric, readings measure.Readings) Capacity {
	c := Capacity{Metric: metric}
	readings = readings.Where(func(r measure.Reading) bool { return r.Value != nil })
	if len(readings) == 0 {
		return c
	}
	c.SustainedRate, c.Readings = readings.Sustained()
	// A round above the median could be faster still without changing it.
	slowestFirst := slices.SortedFunc(slices.Values(c.Readings), func(a, b measure.Reading) int { return cmp.Compare(*a.Value, *b.Value) })
	c.AtLeast = slices.ContainsFunc(slowestFirst[:len(slowestFirst)/2+1], limitedByGenerator)
	return c
}

// limitedByGenerator reports whether the load generator or its CPUs limited the rate of a reading.
func limitedByGenerator(r measure.Reading) bool {
	return r.AtLeast || r.System.CPUUse().Limit() >= measure.CPUsSaturated
}

// SustainedCapacityOf returns the capacity by which a run is judged: its CapacityOf, within what the types of its
// volume and its instance sustain.
func SustainedCapacityOf(run *results.Run, metric metrics.Metric) Capacity {
	if !hasGivenSpeed(run) {
		return asAssumed(run, limitedToType(run, CapacityOf(&run.Recording, metric)))
	}
	rate := run.Prediction.Volume.Throughput
	if metric == metrics.WriteIOPS {
		rate = run.Prediction.Volume.IOPS
	}
	return limitedToType(run, Capacity{Metric: metric, SustainedRate: measure.SustainedRate{Low: rate, Value: rate, High: rate}})
}

// SpeedOf returns the speed by which the volume of a run is judged. Its throughput is the lower of the writes and the reads.
// What was not measured is 0.
func SpeedOf(run *results.Run) results.Speed {
	speed := ratesOf(run)
	speed.Fsync = medianFsync(run)
	speed.FsyncUnknown = hasGivenSpeed(run) && run.Prediction.Volume.FsyncUnknown
	return speed
}

// ratesOf is SpeedOf without the latency.
func ratesOf(run *results.Run) results.Speed {
	return results.Speed{IOPS: SustainedCapacityOf(run, metrics.WriteIOPS).Value, Throughput: lowerThroughput(run).Value}
}

// medianFsync returns the seconds of a median fsync on the volume of a run, or 0 if that is unknown.
func medianFsync(run *results.Run) float64 {
	if hasGivenSpeed(run) {
		return run.Prediction.Volume.Fsync
	}
	if run.Prediction != nil {
		return run.Prediction.Tested.Fsync
	}
	if fsyncs := run.Rounds.Readings(metrics.Fsync).Merged(); fsyncs.Count() > 0 {
		return fsyncs.Quantile(0.5)
	}
	return 0
}

// lowerThroughput returns the lower of the write and the read throughput of a run.
func lowerThroughput(run *results.Run) Capacity {
	writes := SustainedCapacityOf(run, metrics.WriteThroughput)
	if reads := SustainedCapacityOf(run, metrics.ReadThroughput); reads.measured() && reads.Value < writes.Value {
		return reads
	}
	return writes
}

// asAssumed returns a capacity as it is in the case that a copy of a run stands for.
func asAssumed(run *results.Run, c Capacity) Capacity {
	if run.Assumed.SharedBackend {
		servers := loadOfAllServers(run, c.Metric)
		c.Low /= servers
		c.Value /= servers
		c.High /= servers
	}
	switch run.Assumed.Rates {
	case results.LowestRates:
		c.Value = c.Low
	case results.HighestRates:
		c.Value = c.High
	}
	return c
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
	if hasLongQueue(run) {
		return run.Workload.LongQueueBurst(run.Host.WritebackAge())
	}
	return run.Workload.WritebackBurst().PartOfEach(run.OnQueue()).Limited
}

// hasLongQueue reports whether the device of a run is known or assumed not to limit its writeback.
func hasLongQueue(run *results.Run) bool {
	return !run.Volume.LimitsWriteback() && (run.Volume.QueueKnown() || run.Assumed.LongQueue)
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
