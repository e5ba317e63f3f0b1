package evaluate

import (
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// MeasuredDemand is the I/O that a workload needs on a volume, as measured while the workload ran. Rates are
// per second and sizes in bytes.
type MeasuredDemand struct {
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
	// Fraction is the part of the workload that ran, from which the rates were scaled up. If Fraction is
	// below 1, LimitedBy names the resource of the machine that prevented a larger part.
	Fraction  float64          `json:"fraction"`
	LimitedBy measure.Resource `json:"limited_by,omitempty"`
}

// saturatedUtilization is the utilization of a volume's write IOPS from which the volume counts as saturated. Consumers
// then coalesce their state writes, so the device's counters show what it delivered, not what the workload
// needs.
const saturatedUtilization = 0.75

// saturatedUtilizationWithStalls replaces saturatedUtilization if block writes stalled. A throttled device has idle
// moments even while writes wait for seconds, so half of its IOPS counts as saturated, as for an I/O limit in
// package cause.
const saturatedUtilizationWithStalls = 0.5

// DemandOf returns the I/O that the recorded workload needs on a server, or nil if no step measured it.
func DemandOf(run *results.Run) *MeasuredDemand {
	if run.Prediction != nil {
		return demandFrom(run.Prediction.Demand)
	}
	rec := &run.Recording
	median := func(m metrics.Metric) float64 { return rec.Rounds.Readings(m).Median() }
	step := rec.StepOf(metrics.DemandProcessIOPS)
	d := &MeasuredDemand{
		WriteThroughput: median(metrics.DemandWriteThroughput),
		ReadThroughput:  median(metrics.DemandReadThroughput),
		Fsyncs:          median(metrics.DemandFsyncs),
		RandomReads:     median(metrics.DemandRandomReads),
		Fraction:        fractionOf(step),
		LimitedBy:       step.LimitedBy,
	}
	d.ReadIOPS = d.ReadThroughput / workload.RequestSize
	d.WriteIOPS, d.Source = neededWriteIOPS(run, d.ReadIOPS, d.Fsyncs)
	if keptUpWithFsyncs(run) && !hasUnsyncedMessages(run.Workload) && countsRequests(rec) {
		d.WriteIOPS = min(d.WriteIOPS, mostWriteIOPSDelivered(rec, d.Fraction))
	}
	if d.WriteIOPS <= 0 { // every workload writes, so nothing was counted
		return nil
	}
	return d
}

// demandFrom returns a demand of the model in the form of a measured one.
func demandFrom(d workload.Demand) *MeasuredDemand {
	return &MeasuredDemand{
		WriteIOPS: d.WriteIOPS, ReadIOPS: d.ReadIOPS, WriteThroughput: d.WriteThroughput, ReadThroughput: d.ReadThroughput,
		Fsyncs: d.Fsyncs, RandomReads: d.RandomReads, Fraction: 1,
	}
}

// neededWriteIOPS returns the write IOPS that a workload needs beside its reads and fsyncs per second, and the metric that
// they come from.
//
// A run counts writes in two places. The count of the device is the more exact one, but it is too low if consumers had
// to wait, because they then merge several writes of their state into one. The count of what the stores requested does
// not have that fault. It is an upper bound, because it includes a journal commit for every fsync.
func neededWriteIOPS(run *results.Run, readIOPS, fsyncs float64) (float64, metrics.Metric) {
	rec := &run.Recording
	onDevice := rec.Rounds.Readings(metrics.DemandDeviceIOPS).Median()
	requests := rec.Rounds.Readings(metrics.DemandProcessIOPS)
	requested := requests.Median()
	if !countsRequests(rec) {
		return requested, metrics.DemandProcessIOPS
	}

	waitedForVolume := saturates(rec, onDevice+readIOPS) || fellBehind(rec)
	if waitedForVolume && requested > onDevice && !keptUpWithFsyncs(run) {
		return requested, metrics.DemandProcessIOPS
	}

	// Neither a busy machine nor one synced stream among others must make the volume look better or worse. So the requests
	// count here too, but without the commits that they may overstate.
	waitedForCPUs := requests.Rounds().CPUUse().Limit() >= measure.CPUsContended
	mayHaveMerged := waitedForCPUs || waitedForVolume && hasUnsyncedMessages(run.Workload)
	withoutCommits := requested - fsyncs*workload.CommitWrites
	if mayHaveMerged && withoutCommits > onDevice {
		return withoutCommits, metrics.DemandProcessIOPS
	}
	return onDevice, metrics.DemandDeviceIOPS
}

// countsRequests reports whether the volume has a device that showed how many requests it completed.
func countsRequests(rec *results.Recording) bool {
	return rec.Rounds.Readings(metrics.DemandDeviceIOPS).Median() > 0
}

// hasUnsyncedMessages reports whether some messages of w do not wait for an fsync. Their consumers can lag unnoticed.
func hasUnsyncedMessages(w workload.Workload) bool {
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool { return g.Rate > 0 && !w.Server.WaitsForFsync(g) })
}

// overstatesIOPS reports whether the IOPS of a run are only an upper bound, because it does not show how many commits its
// fsyncs have shared.
func overstatesIOPS(run *results.Run) bool {
	if run.Prediction != nil {
		return run.Workload.WaitsForFsync()
	}
	return keptUpWithFsyncs(run) && !countsRequests(&run.Recording)
}

// keptUpWithFsyncs reports whether a workload has kept up although its messages wait for fsyncs. Those share journal
// commits as the volume gets busy, so those messages needed no more IOPS than they got.
func keptUpWithFsyncs(run *results.Run) bool {
	return run.Workload.WaitsForFsync() && !fellBehind(&run.Recording)
}

// mostWriteIOPSDelivered returns the most write IOPS that a workload can have got from the volume. fraction is the part
// of the workload that ran.
func mostWriteIOPSDelivered(rec *results.Recording, fraction float64) float64 {
	capacity := CapacityOf(rec, metrics.WriteIOPS)
	if !capacity.measured() {
		return math.Inf(1)
	}
	return max(capacity.Value, fraction*rec.Rounds.Readings(metrics.DemandDeviceIOPS).Median())
}

// saturates reports whether iops, which the device completed under the workload, is near the volume's
// capacity.
func saturates(rec *results.Recording, iops float64) bool {
	stalled := func(r measure.Reading) bool { return r.Latency != nil && r.Latency.Max() >= measure.StallSeconds }
	utilization := saturatedUtilization
	if slices.ContainsFunc(rec.Rounds.Readings(metrics.BlockWrite), stalled) {
		utilization = saturatedUtilizationWithStalls
	}
	capacity := CapacityOf(rec, metrics.WriteIOPS).Value
	return capacity > 0 && iops >= utilization*capacity
}

// fellBehind reports whether the workload ended with a backlog as long as a stall, whatever its cause.
func fellBehind(rec *results.Recording) bool {
	backlogs := rec.Rounds.Readings(metrics.Backlog).Values()
	return slices.ContainsFunc(backlogs, func(seconds float64) bool { return seconds >= measure.StallSeconds })
}
