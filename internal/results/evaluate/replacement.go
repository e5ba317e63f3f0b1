package evaluate

// This file judges the replacement of a server: how long clients wait, and how long it takes.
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
	if run.Workload.WaitsForFsync() {
		fsync = medianFsync(run)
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
	if hasGivenSpeed(run) {
		return factor
	}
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
// or if the run lacks a rate or the demand. A rehearsal overrules the model.
func ReplacementOf(run *results.Run) *workload.Replacement {
	r := modeledReplacement(run)
	if r == nil {
		return nil
	}
	wait, seconds := overruledReplacement(run, *r)
	setWait(run, r, wait)
	r.Seconds = seconds
	return r
}

// modeledReplacement is ReplacementOf without a rehearsal. The wait is the measured one if that is longer than the model's.
func modeledReplacement(run *results.Run) *workload.Replacement {
	volumes, ok := catchupVolumesOf(run)
	if !ok || !run.Workload.Replicated() {
		return nil
	}
	r := run.Workload.Replacement(volumes)
	setWait(run, &r, max(r.Wait, observedWait(run, r.Wait)))
	return &r
}

// setWait changes the wait of a replacement on the volume of a run, with the reads that explain it.
func setWait(run *results.Run, r *workload.Replacement, wait float64) {
	if wait == r.Wait {
		return
	}
	volumes, _ := catchupVolumesOf(run) // r exists
	r.Reads.Work = wait / workload.Task{Load: r.Reads.Load, Work: 1}.Seconds(volumes.Reads)
	r.Wait = wait
}

// observedWait returns the longest wait that the catch-up of a run shows, or 0 without one. modeled is the wait of the model.
func observedWait(run *results.Run, modeled float64) float64 {
	measured := longestOf(catchupReadings(run))
	tested := testedRun(run)
	if tested == run || measured == 0 {
		return measured
	}
	volumes, ok := catchupVolumesOf(tested)
	if !ok {
		return 0
	}
	return results.Extrapolate(measured, tested.Workload.Replacement(volumes).Wait, modeled)
}

// longestOf returns the max latency of some readings, or 0 if they have none.
func longestOf(readings measure.Readings) (seconds float64) {
	for _, r := range readings {
		if r.Latency != nil && r.Latency.Count() > 0 {
			seconds = max(seconds, r.Latency.Max())
		}
	}
	return seconds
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
	ranCatchup := len(measured) > 0 || !step.Measures(metrics.CatchupBlockLoad) || hasGivenSpeed(run)
	if r == nil || step.Skipped || !ranCatchup {
		return derivation{}, false
	}
	reads := SustainedCapacityOf(run, metrics.ReadThroughput)
	d := derivation{value: r.Wait, capacity: reads, wait: &Wait{r.Reads, reads.Value * WholeBackendFactor(run, reads)}}
	if len(measured) > 0 && r.Wait == longestOf(measured) {
		d.capacity = Capacity{Metric: metrics.CatchupBlockLoad, Readings: measured}
	}
	return d, true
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
	d := derivation{value: r.Seconds, capacity: lowerThroughput(run)}
	if r.Never {
		d.value = math.Inf(1)
	}
	return d, true
}

func replacementWaitEvidence(run *results.Run, f Finding) string {
	c := run.Workload.Catchup()
	text := fmt.Sprintf("A leader reads old blocks of %s at once, %s in all. Publishes wait up to %s",
		units.Plural(c.Streams, "stream"), formatBytes(c.Burst), units.FormatElapsed(*f.Value))
	if f.LimitedBy == metrics.CatchupBlockLoad {
		return text + ", as was measured"
	}
	return fmt.Sprintf("%s, since %s %s for reads", text, hasOrSustains(run, f), formatThroughput(f.Wait.Throughput))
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
	accepted := max(2*math.Ceil(*f.Value), results.WarnPromise.Ack.Seconds())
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
