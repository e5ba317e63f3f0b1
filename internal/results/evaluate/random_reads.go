package evaluate

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
)

// RandomReads compares the gets and KV puts of a workload with the rate at which a volume loads blocks.
type RandomReads struct {
	workload workload.Workload
	// others are the uses of the writes and the sequential reads.
	others []Use
	// volume is the read throughput of the volume.
	volume Capacity
	// streams holds, for each stream group, the throughput at which a single stream loads blocks.
	streams []Capacity
}

// RandomReadsOf returns the random reads of a run, or nil if it has none or lacks a measurement.
func RandomReadsOf(run *results.Run) *RandomReads {
	rec := &run.Recording
	w := run.Workload
	demand := DemandOf(run)
	if demand == nil || !w.HasRandomReads() {
		return nil
	}
	r := &RandomReads{
		workload: w,
		others:   sequentialUses(run, *demand),
		volume:   SustainedCapacityOf(run, metrics.ReadThroughput),
	}
	lacksCapacity := r.others == nil || r.volume.Value <= 0
	if lacksCapacity {
		return nil
	}
	for i, g := range w.Streams {
		readings := rec.Rounds.Readings(metrics.BlockLoad).Of(w.Scope(i))
		stream := Capacity{Metric: metrics.BlockLoad, Readings: readings}
		stream.Value = readings.Median()
		if hasGivenSpeed(run) || run.Prediction != nil && len(readings) == 0 {
			stream = r.volume
			stream.Metric = metrics.BlockLoad
			stream.Value *= workload.StreamEfficiency
		}
		lacksBlockLoads := g.HasRandomReads() && stream.Value <= 0
		if lacksBlockLoads {
			return nil
		}
		r.streams = append(r.streams, stream)
	}
	return r
}

// Use returns the use that is closest to its capacity. The random reads of all streams together must fit the read
// throughput of the volume. Those of each stream must fit a lower throughput, because a stream loads one block at a time.
func (r RandomReads) Use() Use {
	scarcest := Use{Demand: r.workload.RandomReadThroughput(), Capacity: r.volume}
	for i, reads := range r.workload.RandomReads() {
		perStream := reads.Throughput() / float64(r.workload.Streams[i].Count)
		stream := Use{Demand: perStream, Capacity: r.streams[i]}
		if stream.Demand > 0 && stream.Utilization() > scarcest.Utilization() {
			scarcest = stream
		}
	}
	return scarcest
}

// OverloadedWithoutCache reports whether the random reads of a run would exceed what its volume or one of its
// streams loads, if the server had no page cache.
func OverloadedWithoutCache(run *results.Run) bool {
	reads := RandomReadsOf(run)
	if reads == nil {
		return false
	}
	reads.workload = reads.workload.WithoutPageCache()
	return TotalUtilization(reads.uses()) >= 1
}

// Warmup returns how the page cache fills after a reboot, with the throughput that the other I/O leaves.
func (r RandomReads) Warmup() workload.Warmup {
	const minSpare = 0.1 // reads still get a part of a saturated volume
	spare := max(minSpare, 1-TotalUtilization(r.others))
	capacity := workload.ReadCapacity{Volume: spare * r.volume.Value}
	for _, stream := range r.streams {
		capacity.Stream = append(capacity.Stream, spare*stream.Value)
	}
	return r.workload.Warmup(capacity)
}

// withholdWarmup makes a passed warm-up undecided if the workload overloads the volume, since Warmup assumes
// that the queue drains once the cache is full. The overload has already decided the verdict.
func withholdWarmup(findings []Finding) {
	if !slices.ContainsFunc(findings, showsOverload) {
		return
	}
	for i := range findings {
		f := &findings[i]
		if f.Metric() == metrics.WarmupWait && f.Outcome == Passed {
			f.Outcome = Undecided
			f.Reason = Saturated
			f.ValueKind = LowerBound
		}
	}
}

// showsOverload reports whether f shows that requests arrive faster than the volume completes them. Only the built-in
// failure thresholds mark that point; a user's threshold may be anywhere.
func showsOverload(f Finding) bool {
	overloadMetrics := []metrics.Metric{metrics.Backlog, metrics.IOPSUtilization, metrics.ThroughputUtilization}
	if !slices.Contains(overloadMetrics, f.Metric()) {
		return false
	}
	return f.Threshold.Level == profiles.LevelFail && !f.Threshold.Custom && f.exceedsThreshold()
}

// uses returns the terms of metrics.ThroughputUtilization.
func (r RandomReads) uses() []Use { return append(slices.Clone(r.others), r.Use()) }

// cachedLoadsSaturate reports whether block loads from the page cache explain why the streams of the readings
// fell behind. This is the case if the run kept a CPU busy but not the device, and if the cached loads that
// one stream needs take most of that stream's time.
func cachedLoadsSaturate(run *results.Run, readings measure.Readings) bool {
	if len(readings) == 0 {
		return false
	}
	scope := readings[0].Scope
	cpu := readings[0].System.CPU
	device := readings[0].System.Device
	usedDevice := device != nil && device.Busy >= cause.DeviceBusy
	cachedThroughput := run.Rounds.Readings(metrics.BlockLoadCached).Of(scope).Median()
	if cpu == nil || usedDevice || cachedThroughput <= 0 {
		return false
	}
	w := run.Workload
	for i, reads := range w.RandomReads() {
		if w.Scope(i) == scope {
			cachedDemand := reads.ColdThroughput() - reads.Throughput()
			perStream := cachedDemand / float64(w.Streams[i].Count)
			// A stream loads one block at a time, so it has the time of one CPU.
			cpuUtilization := min(1, cpu.Used, perStream/cachedThroughput)
			return measure.IsCPUBound(cpuUtilization, 0)
		}
	}
	return false
}

// waitsForBlocks reports whether the readings are block loads that spent most of their time waiting for the
// volume: their throughput is less than half of the throughput from the page cache. Both kinds of loads ran
// on the same CPUs, so CPU contention does not explain the difference.
func waitsForBlocks(run *results.Run, readings measure.Readings) bool {
	if len(readings) == 0 || readings[0].Metric != metrics.BlockLoad {
		return false
	}
	scope := readings[0].Scope
	cold := readings.Of(scope).Median()
	cached := run.Rounds.Readings(metrics.BlockLoadCached).Of(scope).Median()
	return cold < cached/2
}
