package evaluate

// This file judges the memory of the servers. A new server keeps the blocks that it has received in the last seconds, so its
// need depends on the speed of the copy and on the size of the streams. Where a check does not show those, they count with their
// worst case. The need also scatters, so a limit fails only below the low end of its range, and passes only from the high end.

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

// The reasons of RuleMemory, if the limit is not certainly too low.
const (
	WithinRange     Reason = "within-range"
	LacksGoMemLimit Reason = "lacks-gomemlimit"
	LowGoMemLimit   Reason = "low-gomemlimit"
	UnknownSize     Reason = "unknown-size"      // the limit is too low if the streams of unknown size are large
	UnknownTopSpeed Reason = "unknown-top-speed" // it is too low with saved credit, or on volumes that are faster than the check could drive them
)

// copySpeed is the bytes per second at which a volume serves a catch-up, from what it has sustained to what it may have.
type copySpeed struct{ least, most float64 }

// copySpeedOf returns the speed of the fastest volume in the check of a run, for its reads or its writes.
func copySpeedOf(run *results.Run, metric metrics.Metric) (fastest copySpeed) {
	if hasGivenSpeed(run) {
		speed := run.Prediction.Volume.BurstThroughput
		return copySpeed{speed, speed}
	}
	for _, volume := range run.Whole().Volumes {
		own := volumeCopySpeed(volume, metric)
		fastest = copySpeed{max(fastest.least, own.least), max(fastest.most, own.most)}
	}
	return fastest
}

// volumeCopySpeed returns the speed of one volume. A copy also runs on burst credits, so the limits of a type do not lower it.
func volumeCopySpeed(run *results.Run, metric metrics.Metric) (s copySpeed) {
	seconds := workload.HeldBlockTime.Seconds()
	together := capacityOf(metric, run.Rounds.Readings(metric))
	alone := capacityOf(metric, aloneReadings(run, metric))
	for _, r := range slices.Concat(together.Readings, alone.Readings) {
		s.least = max(s.least, *r.Value)
		s.most = max(s.most, r.RateOver(seconds))
	}
	// A volume is fastest alone. Another volume's round stands for that, unless this one was much faster than it.
	fastest := together
	if alone.measured() && alone.Value >= sharedFraction*together.Value {
		fastest = alone
	}

	t := run.KnownType()
	ofType := measure.WithSavedCredit(t.Throughput, seconds)
	switch {
	case fastest.measured() && !fastest.AtLeast:
	case t.MeasurementsStand && s.least <= ofType: // the type has no burst credits, and the volume behaves like it
		s.most = max(s.most, t.Throughput)
	default:
		s.most = math.Inf(1)
	}
	return s
}

// TopCopySpeed returns the most bytes per second that a new server may receive on the volumes of a check, or 0 if their
// throughput was not measured. It allows for at least a factor on the rates that they have sustained.
func TopCopySpeed(run *results.Run, factor float64) float64 {
	reads, writes := copySpeedOf(run, metrics.ReadThroughput), copySpeedOf(run, metrics.WriteThroughput)
	if writes.least == 0 {
		return 0
	}
	leaders := float64(max(1, run.Workload.ServerCount()-1))
	return min(leaders*max(reads.most, factor*reads.least), max(writes.most, factor*writes.least))
}

// MemoryNeedOf returns the most memory that a server may need on the volumes of a check.
func MemoryNeedOf(run *results.Run) workload.MemoryNeed {
	return memoryNeed(run, func(s copySpeed) float64 { return s.most })
}

// enoughMemory compares the memory limit and the GOMEMLIMIT that the user has given with the need of a server. The Value of
// a finding is the limit, and Bound is the need. The load and a replacement each get a finding.
func enoughMemory(run *results.Run) []Finding {
	server := run.Workload.Server
	if !server.HasMemoryLimit() && server.GoMemLimit == 0 {
		return nil
	}
	measured := memoryNeed(run, func(s copySpeed) float64 { return s.least })
	most := MemoryNeedOf(run)

	load := compareMemory(server, most.Steady, most.Steady)
	// A WARN allows a kill during a replacement, but not one that is certain under the steady load.
	if steady := most.Steady; load.Outcome == Warned && !server.LimitsGarbage() && *load.Value < steady.LowIfEmpty.WithoutGoMemLimit {
		load.Outcome = Failed
		load.Reason = LacksGoMemLimit
		load.Low = steady.Low.WithoutGoMemLimit
		load.Bound = steady.WithoutGoMemLimit
	}
	hasLowGoMemLimit := server.GoMemLimit > 0 && float64(server.GoMemLimit) < most.LeastGoMemLimit()
	if hasLowGoMemLimit && load.Outcome.Status() <= results.Warn && load.Reason != WithinRange {
		load = Finding{Rule: RuleMemory, Outcome: Warned, Reason: LowGoMemLimit, Value: new(float64(server.GoMemLimit)), Bound: most.LeastGoMemLimit()}
	}
	replacement := compareMemory(server, measured.Catchup, most.Catchup)
	replacement.duringCatchup = true
	if !run.Workload.Replicated() {
		replacement.Outcome = Skipped
	}
	return slices.DeleteFunc([]Finding{load, replacement}, func(f Finding) bool { return !f.IsProblem() })
}

// compareMemory compares the memory limit of a server with its need. measured is for the speed that was measured, and most for
// any speed that the volumes may have.
func compareMemory(server workload.Server, measured, most workload.MemoryRange) Finding {
	limit := float64(server.Memory)
	f := Finding{Rule: RuleMemory, Outcome: Inconclusive, Value: &limit, Low: most.Low.WithGoMemLimit, Bound: most.WithGoMemLimit}
	switch {
	case !server.HasMemoryLimit():
		f.Outcome = Skipped
	case limit < measured.LowIfEmpty.WithGoMemLimit:
		f.Outcome = Failed
	case limit < most.LowIfEmpty.WithGoMemLimit:
		f.Reason = UnknownTopSpeed
	case limit < most.Low.WithGoMemLimit:
		f.Reason = UnknownSize
	case limit < most.WithGoMemLimit:
		f.Outcome = Warned
		f.Reason = WithinRange
	case limit < most.WithoutGoMemLimit && !server.LimitsGarbage():
		f.Outcome = Warned
		f.Reason = LacksGoMemLimit
		f.Low = most.Low.WithoutGoMemLimit
		f.Bound = most.WithoutGoMemLimit
	default:
		f.Outcome = Passed
	}
	return f
}

// MayKill reports whether f warns that a server may be killed for its memory.
func (f Finding) MayKill() bool {
	return f.Rule == RuleMemory && f.Outcome == Warned && f.Reason != LowGoMemLimit
}

func memoryProblem(_ *results.Run, f Finding) Claim {
	switch {
	case f.Reason == LowGoMemLimit:
		return Claim{Statement: "the servers' GOMEMLIMIT may be too low for the workload"}
	case f.duringCatchup && f.Outcome == Failed:
		return Claim{Statement: "a new server would have too little memory to catch up"}
	case f.duringCatchup && f.Outcome == Warned:
		return Claim{Statement: "a new server may be killed for lack of memory"}
	case f.Outcome == Warned:
		return Claim{Statement: "the servers may be killed for lack of memory"}
	case f.duringCatchup:
		return Claim{Statement: "a new server may have too little memory to catch up"}
	case f.Outcome == Failed:
		return Claim{Statement: "the servers have too little memory for the workload"}
	}
	return Claim{Statement: "the servers may have too little memory for the workload"}
}

// memoryConditions has the case in which a server needs the Bound of a finding, for each reason.
var memoryConditions = map[Reason]string{
	"":              "even with GOMEMLIMIT",
	WithinRange:     "even with GOMEMLIMIT",
	LacksGoMemLimit: "without a suitable GOMEMLIMIT",
	UnknownSize:     "if the streams of unknown size are large",
	UnknownTopSpeed: "if a copy is faster than the rate that was measured",
}

func memoryEvidence(_ *results.Run, f Finding) string {
	if f.Reason == LowGoMemLimit {
		return fmt.Sprintf("Under its load, a server needs a GOMEMLIMIT of up to %s, and has %s", formatBytes(f.Bound), formatBytes(*f.Value))
	}
	return fmt.Sprintf("A server needs %s %s, and its limit is %s", FormatMemoryRange(f.Low, f.Bound), memoryConditions[f.Reason], formatBytes(*f.Value))
}

// FormatMemoryRange returns a text such as "1.1 to 2.2 GiB" for some bytes.
func FormatMemoryRange(low, high float64) string {
	return units.JoinRange(formatBytes(low), formatBytes(high))
}

func memoryImpact(_ *results.Run, f Finding) string {
	if f.Reason == LowGoMemLimit {
		return "A server may spend its CPUs on garbage collections, so that publishes time out and it loses its leaders"
	}
	kill := "The kernel may kill the server for its memory, and do so again after each restart"
	if f.duringCatchup {
		kill = "The kernel may kill the new server several times, and its leaders too"
	}
	if f.Reason == WithinRange {
		return kill + ". Near GOMEMLIMIT, publishes may time out"
	}
	return kill
}

// settleMemory returns how to learn whether less memory suffices, or "" if the need is known.
func settleMemory(run *results.Run, f Finding) string {
	isLowerBound := !hasGivenSpeed(run) && math.IsInf(copySpeedOf(run, metrics.WriteThroughput).most, 1)
	switch {
	case f.Reason == LowGoMemLimit, f.Reason == LacksGoMemLimit:
		return ""
	case !run.Workload.SizeKnown():
		return "give the size of the streams with --stored, because small ones need less"
	case f.Reason == WithinRange && run.Rehearsal == nil:
		return settleByRehearsal
	case !f.duringCatchup, !isLowerBound, run.StoppedEarly && TopCopySpeed(run, 1) == 0:
		return ""
	case run.KnownType().Name == "":
		return "name the type of a cloud volume with --volume-type, because the CPUs limited the test of its speed"
	}
	return "run the check with more CPUs, because these limited the test of the volume's speed"
}
