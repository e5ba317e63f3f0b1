package evaluate

// This file judges the replacement of a server: how long clients wait, and how long it takes.
// A run has the reads of a leader for a few seconds, so the figures come from the model in package workload, with the
// measured rates.

import (
	"fmt"
	"math"
	"strings"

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
	overruleReplacement(run, r)
	return r
}

// modeledReplacement is ReplacementOf without a rehearsal. If the run has measured a longer wait than the model's, the range
// ends there.
func modeledReplacement(run *results.Run) *workload.Replacement {
	volumes, ok := catchupVolumesOf(run)
	if !ok || !run.Workload.Replicated() {
		return nil
	}
	r := run.Workload.Replacement(volumes)
	observed := observedWait(run, r.Turns.High)
	setTurns(run, &r, max(r.Turns.Low, workload.LowEndOfTurns(observed)), max(r.Turns.High, observed))
	return &r
}

// setTurns changes the wait for turns during a replacement on the volume of a run, with the reads that explain it. An
// observation counts as such a wait, because it cannot show how long a backlog would grow.
func setTurns(run *results.Run, r *workload.Replacement, low, high float64) {
	reads := r.Turns.Reads
	if high != r.Turns.High {
		volumes, _ := catchupVolumesOf(run) // r exists
		reads = workload.Task{Load: volumes.Utilization * volumes.Reads, Work: 1}
		reads.Work = high / reads.Seconds(volumes.Reads)
	}
	r.SetWaits(workload.WaitRange{Low: low, High: high, Reads: reads}, r.Backlog)
}

// observedWait returns the longest wait of a publish during the catch-up of a run, or 0 without one. modeled is the model's wait
// for turns.
func observedWait(run *results.Run, modeled float64) float64 {
	measured := longestOf(run.Rounds.Readings(metrics.CatchupBlockWrite))
	tested := testedRun(run)
	if tested == run || measured == 0 {
		return measured
	}
	volumes, ok := catchupVolumesOf(tested)
	if !ok {
		return 0
	}
	return results.Extrapolate(measured, tested.Workload.Replacement(volumes).Turns.High, modeled)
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

func lowWait(r *workload.Replacement) float64  { return r.LowWait }
func highWait(r *workload.Replacement) float64 { return r.Wait }

// replacementWait returns the function that derives one end of the longest wait of a publish. If the run has a step with a
// catch-up, that must have run.
func replacementWait(end func(*workload.Replacement) float64) deriver {
	return func(run *results.Run) (derivation, bool) {
		r := ReplacementOf(run)
		step := run.StepOf(metrics.ReplacementWait)
		sentStreams := len(run.Rounds.Readings(metrics.CatchupBlockLoad)) > 0
		ranCatchup := sentStreams || !step.Measures(metrics.CatchupBlockLoad) || hasGivenSpeed(run)
		if r == nil || step.Skipped || !ranCatchup {
			return derivation{}, false
		}
		reads := SustainedCapacityOf(run, metrics.ReadThroughput)
		wait := &Wait{r.Turns.Worse(r.Backlog).Reads, reads.Value * WholeBackendFactor(run, reads)}
		d := derivation{value: end(r), capacity: reads, wait: wait}
		if writes := SustainedCapacityOf(run, metrics.WriteThroughput); r.FallsBehind() && writes.AtLeast {
			d.capacity = writes // faster writes would leave more time for reads
		}
		if measured := run.Rounds.Readings(metrics.CatchupBlockWrite); len(measured) > 0 && r.Wait == longestOf(measured) {
			d.capacity = Capacity{Metric: metrics.CatchupBlockWrite, Readings: measured}
		}
		return d, true
	}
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

// IsWithinRange reports whether the threshold of f lies between the ends of a predicted range, so that a rehearsal may pass it.
func (f Finding) IsWithinRange() bool {
	return f.Outcome == Warned && f.Wait != nil && f.Check().deriveLow != nil && f.Threshold.Passes(f.Low)
}

// MayTimeOut reports whether f is about a replacement in which publishes may time out.
func (f Finding) MayTimeOut() bool {
	return f.Metric() == metrics.ReplacementWait && f.Value != nil && *f.Value >= results.WarnPromise.Ack.Seconds()
}

func replacementWaitProblem(_ *results.Run, f Finding) Claim {
	if f.IsWithinRange() {
		return Claim{Predicate: "may have too little throughput to replace a server"}
	}
	return Claim{Predicate: "has too little throughput to replace a server"}
}

func replacementWaitEvidence(run *results.Run, f Finding) string {
	c := run.Workload.Catchup()
	text := fmt.Sprintf("A leader reads old blocks of %s at once, %s in all. ", units.Plural(c.Streams, "stream"), formatBytes(c.Burst))
	throughput := fmt.Sprintf("since %s %s for reads", hasOrSustains(run, f), formatThroughput(f.Wait.Throughput))
	switch {
	case f.LimitedBy == metrics.CatchupBlockWrite:
		return text + "A publish waited " + units.FormatElapsed(*f.Value) + " meanwhile"
	case f.Wait.Ahead > 0:
		return text + "That leaves the busiest stream too few reads to delete its oldest messages, " + throughput
	}
	return text + "Publishes wait up to " + units.FormatElapsed(*f.Value) + ", " + throughput
}

func replacementWaitImpact(_ *results.Run, f Finding) string {
	timeout := results.WarnPromise.Ack.Seconds()
	switch {
	case f.Low >= timeout && f.Wait.Ahead > 0:
		return "While a new server catches up, that stream falls behind, publishes time out, and leaders may be lost"
	case f.Low >= timeout:
		return "While a new server catches up, publishes time out, and leaders may be lost"
	case f.MayTimeOut():
		return "While a new server catches up, publishes may time out, and a stream may have to elect a leader"
	}
	return "Acks may take seconds while a new server catches up"
}

// settleByRehearsal is the way to replace a predicted range by an observation.
const settleByRehearsal = "settle it with `check --rehearse`"

// settleReplacementWait returns the two most useful alternatives to a faster volume.
func settleReplacementWait(run *results.Run, f Finding) string {
	const most = 2
	var fixes []string
	if !run.Workload.Catchup().SizeKnown {
		fixes = append(fixes, "give the size of the streams with --stored if they are small")
	}
	if f.IsWithinRange() && run.Rehearsal == nil {
		fixes = append(fixes, settleByRehearsal)
	}
	if f.Wait.Ahead > 0 {
		fixes = append(fixes, "spread the messages of the busiest stream over more streams")
	} else {
		fixes = append(fixes, acceptWait(run, f))
	}
	return strings.Join(fixes[:min(len(fixes), most)], ", or ")
}

// acceptWait returns the fix that raises the threshold above the wait.
func acceptWait(run *results.Run, f Finding) string {
	// The threshold must also hold at the low end of the volume's rates, and a lower one would leave the warning in place.
	slowest := *run
	slowest.Assumed.Rates = results.LowestRates
	accepted := max(2*math.Ceil(*f.Value), results.WarnPromise.Ack.Seconds())
	if r := ReplacementOf(&slowest); r != nil {
		accepted = max(accepted, math.Ceil(workload.Margin*r.Wait))
	}
	return fmt.Sprintf("accept that wait with `--threshold '%s<%.0fs'`", f.Metric(), accepted)
}

func replacementTimeEvidence(run *results.Run, f Finding) string {
	return fmt.Sprintf("A new server copies %s, which takes %s", formatBytes(ReplacementOf(run).Bytes), units.FormatElapsed(*f.Value))
}
