package evaluate

// This file judges the replacement of a server: how long clients wait, how long it takes, and how much memory it needs.
// A run has the reads of a leader for a few seconds, so the figures come from the model in package workload, with the
// measured rates.

import (
	"fmt"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// catchupVolumesOf returns the volumes of a run as a replacement finds them. ok is false if a rate or the demand was
// not measured.
func catchupVolumesOf(run *results.Run) (_ workload.CatchupVolumes, ok bool) {
	reads := SustainedCapacityOf(run, metrics.ReadThroughput)
	writes := SustainedCapacityOf(run, metrics.WriteThroughput)
	demand := DemandOf(run)
	if demand == nil || reads.Value <= 0 || writes.Value <= 0 {
		return workload.CatchupVolumes{}, false
	}
	readFactor, writeFactor := WholeBackendFactor(run, reads), WholeBackendFactor(run, writes)
	var fsync float64
	if fsyncs := run.Rounds.Readings(metrics.Fsync).Merged(); fsyncs.Count() > 0 {
		fsync = fsyncs.Quantile(0.5)
	}
	return workload.CatchupVolumes{
		Reads: reads.Value * readFactor, Writes: writes.Value * writeFactor,
		Utilization: demand.WriteThroughput/writes.Value + demand.ReadThroughput/reads.Value,
		Shared:      min(readFactor, writeFactor) > 1,
		Fsync:       fsync,
	}, true
}

// WholeBackendFactor returns how many times its capacity a volume has while the others are not saturated. A replacement
// has the same I/O on any number of volumes, so it can use all that a shared backend has to spare.
func WholeBackendFactor(run *results.Run, c Capacity) float64 {
	factor := 1.0
	if run.Assumed.SharedBackend {
		factor = loadOfAllServers(run, c.Metric)
	}
	together := CapacityOf(&run.Recording, c.Metric)
	alone := provenAlone(run, c.Metric)
	isShared := alone.measured() && together.Value < sharedFraction*alone.Value
	if !isShared || c.LimitedByType {
		return factor
	}
	return factor * min(alone.Value/together.Value, float64(len(run.Whole().Volumes)))
}

// ReplacementOf returns the replacement of a server on the volume of a run. It returns nil if no stream is replicated,
// or if the run lacks a rate or the demand. The wait is the measured one if that is longer than the model's.
func ReplacementOf(run *results.Run) *workload.Replacement {
	volumes, ok := catchupVolumesOf(run)
	if !ok || !run.Workload.Replicated() {
		return nil
	}
	r := run.Workload.Replacement(volumes)
	if measured := catchupReadings(run).Merged(); measured.Count() > 0 {
		r.Wait = max(r.Wait, measured.Max())
	}
	return &r
}

// WaitWithoutLoad returns the seconds for which a replacement would delay a publish if the volume had no other load.
func WaitWithoutLoad(run *results.Run) float64 {
	volumes, ok := catchupVolumesOf(run)
	if !ok {
		return 0
	}
	volumes.Utilization = 0
	return run.Workload.Replacement(volumes).Wait
}

// LoadOfSharedBackend returns the bytes per second that the steady load of all servers takes from the reads of a backend that
// they share. It is 0 if the volume of the run has its own limits.
func LoadOfSharedBackend(run *results.Run) float64 {
	volumes, ok := catchupVolumesOf(run)
	if !ok || !volumes.Shared {
		return 0
	}
	return volumes.Utilization * volumes.Reads
}

// ReplacementReads returns the bytes per second of reads with which a replacement delays a publish for some seconds, and
// those that the volume of a run has for it. On a shared backend, both are for all servers. Both are 0 if ReplacementOf is nil.
func ReplacementReads(run *results.Run, seconds float64) (needs, has float64) {
	volumes, ok := catchupVolumesOf(run)
	if !ok || !run.Workload.Replicated() {
		return 0, 0
	}
	demand := DemandOf(run)
	load := demand.WriteThroughput + demand.ReadThroughput
	if volumes.Shared {
		load = LoadOfSharedBackend(run)
	}
	waitBytes := WaitWithoutLoad(run) * volumes.Reads
	return load + waitBytes/seconds, volumes.Reads
}

// catchupReadings returns the waits that a run has measured during its catch-up.
func catchupReadings(run *results.Run) measure.Readings {
	return slices.Concat(run.Rounds.Readings(metrics.CatchupBlockLoad), run.Rounds.Readings(metrics.CatchupBlockWrite))
}

// replacementWait derives the longest wait of a publish. If the run has a step with a catch-up, that must have run.
func replacementWait(run *results.Run) (derivation, bool) {
	r := ReplacementOf(run)
	measured := catchupReadings(run)
	step := run.StepOf(metrics.ReplacementWait)
	ranCatchup := len(measured) > 0 || !step.Measures(metrics.CatchupBlockLoad)
	if r == nil || step.Skipped || !ranCatchup {
		return derivation{}, false
	}
	if len(measured) > 0 && r.Wait == measured.Merged().Max() {
		return derivation{value: r.Wait, capacity: Capacity{Metric: metrics.CatchupBlockLoad, Readings: measured}}, true
	}
	return derivation{value: r.Wait, capacity: SustainedCapacityOf(run, metrics.ReadThroughput)}, true
}

// replacementTime derives the time of a replacement, which is infinite if that never ends.
func replacementTime(run *results.Run) (derivation, bool) {
	r := ReplacementOf(run)
	if r == nil || !r.SizeKnown {
		return derivation{}, false
	}
	volumes, _ := catchupVolumesOf(run)                                   // r is not nil
	if r.Seconds == run.Workload.LeastReplacementSeconds(volumes.Fsync) { // no throughput would shorten it
		return derivation{value: r.Seconds}, true
	}
	d := derivation{value: r.Seconds, capacity: SustainedCapacityOf(run, metrics.ReadThroughput)}
	if writes := SustainedCapacityOf(run, metrics.WriteThroughput); writes.Value < d.capacity.Value {
		d.capacity = writes
	}
	if r.Never {
		d.value = math.Inf(1)
	}
	return d, true
}

func replacementWaitEvidence(run *results.Run, f Finding) string {
	c := run.Workload.Catchup()
	text := fmt.Sprintf("A leader reads old blocks of %s at once, %s in all. Publishes wait up to %s",
		units.Plural(c.Streams, "stream"), formatBytes(c.Burst), units.FormatElapsed(*f.Value))
	if len(f.Readings) > 0 && f.Readings[0].Metric != metrics.ReadThroughput {
		return text + ", as was measured"
	}
	volumes, _ := catchupVolumesOf(run) // the finding has a value
	return fmt.Sprintf("%s, since %s %s for reads", text, hasOrSustains(run, f), formatThroughput(volumes.Reads))
}

func replacementWaitImpact(_ *results.Run, f Finding) string {
	if f.Outcome == Warned {
		return "Acks take seconds while a new server catches up"
	}
	return "Publishes time out while a new server catches up"
}

func sendFewerStreams(run *results.Run, f Finding) string {
	// The threshold must also hold at the low end of the volume's rates, and a lower one would leave the warning in place.
	slowest := *run
	slowest.Assumed.Rates = results.LowestRates
	accepted := 2 * max(math.Ceil(*f.Value), results.WarnPromise.Ack.Seconds())
	if r := ReplacementOf(&slowest); r != nil {
		accepted = max(accepted, math.Ceil(workload.Margin*r.Wait))
	}
	fix := fmt.Sprintf("accept that wait with `--threshold '%s<%.0fs'`", f.Metric(), accepted)
	if !run.Workload.Catchup().SizeKnown {
		return "give the size of the streams with --stored if they are small, or " + fix
	}
	return fix
}

func replacementTimeEvidence(run *results.Run, f Finding) string {
	return fmt.Sprintf("A new server copies %s, which takes %s", formatBytes(ReplacementOf(run).Bytes), units.FormatElapsed(*f.Value))
}

// MemoryNeedOf returns the memory that a server needs on the volume of a run, or on one with a throughput in bytes per
// second if that is faster. The highest measured rates count, because a copy also runs on burst credits.
func MemoryNeedOf(run *results.Run, throughput float64) workload.MemoryNeed {
	rateOf := func(metric metrics.Metric) float64 {
		highest := throughput
		for _, r := range slices.Concat(run.Rounds.Readings(metric), aloneReadings(run, metric)) {
			highest = max(highest, r.HighestRate())
		}
		return highest
	}
	return run.Workload.MemoryNeed(rateOf(metrics.ReadThroughput), rateOf(metrics.WriteThroughput))
}

// The reasons of RuleMemory, if the limit is not certainly too low.
const (
	LacksGoMemLimit Reason = "lacks-gomemlimit"
	LowGoMemLimit   Reason = "low-gomemlimit"
	MayLackMemory   Reason = "may-lack-memory"
)

// enoughMemory compares the memory limit that the user has given with the need of a server. The Value of the finding is
// the limit, and Bound is the need.
func enoughMemory(run *results.Run) []Finding {
	server := run.Workload.Server
	if !server.HasMemoryLimit() {
		return nil
	}
	need := MemoryNeedOf(run, 0)
	f := Finding{Rule: RuleMemory, Outcome: Warned, Value: new(float64(server.Memory)), Bound: need.Catchup.WithGoMemLimit}
	switch server.MemoryRisk(need) {
	case workload.MemorySuffices:
		return nil
	case workload.MemoryNeedsGoMemLimit:
		f.Reason = LacksGoMemLimit
		f.Bound = need.Catchup.WithoutGoMemLimit
	case workload.GoMemLimitTooLow:
		f.Reason = LowGoMemLimit
		f.Bound = need.LeastGoMemLimit()
	case workload.MemoryMayBeTooLow:
		f.Reason = MayLackMemory
	case workload.MemoryTooLow:
		f.Outcome = Failed
	}
	return []Finding{f}
}

func memoryProblem(run *results.Run, f Finding) Claim {
	switch {
	case f.Outcome == Failed:
		return Claim{Statement: "a new server would have too little memory to catch up"}
	case f.Reason == LowGoMemLimit:
		return Claim{Statement: "the servers' GOMEMLIMIT may be too low for the workload"}
	case run.Workload.Replicated():
		return Claim{Statement: "a new server may have too little memory to catch up"}
	}
	return Claim{Statement: "the server may have too little memory for the workload"}
}

func memoryEvidence(run *results.Run, f Finding) string {
	w := run.Workload
	condition := "even with GOMEMLIMIT"
	switch {
	case f.Reason == LowGoMemLimit:
		return fmt.Sprintf("Under its load, a server needs a GOMEMLIMIT of up to %s, and has %s", formatBytes(f.Bound), w.Server.GoMemLimit.Human())
	case f.Reason == LacksGoMemLimit:
		condition = "without a suitable GOMEMLIMIT"
	case f.Reason == MayLackMemory && !w.SizeKnown():
		condition = "if the streams of unknown size are large"
	}
	return fmt.Sprintf("A server needs up to %s %s, and its limit is %s", formatBytes(f.Bound), condition, formatBytes(*f.Value))
}

func memoryImpact(_ *results.Run, f Finding) string {
	if f.Reason == LowGoMemLimit {
		return "A server may spend its CPUs on garbage collections, and lose its leaders"
	}
	return "The kernel may kill the server for its memory, and do so again after each restart"
}

// MemoryFix returns the fix for a finding of RuleMemory. It also holds on a faster volume with a throughput in bytes per
// second.
func MemoryFix(run *results.Run, f Finding, throughput float64) string {
	limit := max(*f.Value, MemoryNeedOf(run, throughput).Catchup.WithGoMemLimit)
	goMemLimit := units.Size(workload.GoMemLimitFor(limit))
	if limit == *f.Value {
		return fmt.Sprintf("set GOMEMLIMIT=%v on the servers, and add `--gomemlimit %[1]v` to the check", goMemLimit)
	}
	fix := fmt.Sprintf("give each server %s of memory and GOMEMLIMIT=%v", formatBytes(limit), goMemLimit)
	if f.Reason == MayLackMemory && !run.Workload.SizeKnown() {
		return "give the size of the streams with --stored, or " + fix
	}
	return fix
}
