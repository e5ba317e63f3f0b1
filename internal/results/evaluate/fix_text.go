package evaluate

// This file has the fixes in the table that depend on their finding.

import (
	"fmt"
	"math"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/escape"
	"storebench/internal/text/units"
)

// FixOf returns the fix of a finding's check. That is no help with a threshold that asks for a slower volume.
func FixOf(run *results.Run, f Finding) string {
	if f.IsThreshold() && !f.demandsSpeed() {
		return "check the direction of the threshold, because a faster volume or a lower load does not meet it"
	}
	return f.Check().Fix.Of(run, f)
}

// byTarget returns a Text that differs between the check of a volume and that of a running cluster.
func byTarget(forVolume, forCluster string) Text {
	return func(run *results.Run, _ Finding) string {
		if run.ChecksCluster() {
			return forCluster
		}
		return forVolume
	}
}

func failedStepFix(run *results.Run, _ Finding) string {
	if run.ChecksCluster() {
		return "to remove any test streams, run `" + escape.ShellJoin("storebench", "clean", run.Volume.Path) + "` with the same login"
	}
	return "fix the error, and run the check again"
}

func needFewerIOPS(run *results.Run, f Finding) string {
	demand := run.Workload.Demand()
	if demand.StateWrites < (demand.WriteIOPS+demand.ReadIOPS)/2 {
		return needLessThroughput(run, f)
	}
	return "run fewer consumers, which cause most of the I/O"
}

func needLessThroughput(run *results.Run, f Finding) string {
	w := run.Workload
	demand := w.Demand()
	cacheMissesDominate := demand.RandomReads > 0 && demand.RandomReads >= (demand.WriteThroughput+demand.ReadThroughput)/2
	switch {
	case cacheMissesDominate:
		return avoidCacheMisses(run)
	case w.WaitsForFsync():
		return needFewerFsyncs(run, f)
	}
	return "lower the message rate or size"
}

// avoidCacheMisses returns the fix for a workload whose gets and KV puts load too many blocks.
func avoidCacheMisses(run *results.Run) string {
	fix := "give each server enough memory to cache its streams, whose size you can give with --stored"
	if memory := run.Workload.RequiredMemory(); memory > 0 {
		fix = "give each server " + formatBytes(memory) + " of memory, so that gets and KV puts hit the cache"
	}
	if reads := RandomReadsOf(run); reads != nil && reads.Use().ofOneStream() {
		factor := max(2, math.Ceil(2*reads.Use().Utilization())) // so that each stream is at most half busy
		fix += fmt.Sprintf(", or spread the data over %.0f times as many streams", factor)
	}
	return fix + ". If clients use only a part of the data, set working_set in a profile"
}

func needFewerFsyncs(run *results.Run, _ Finding) string {
	w := run.Workload
	if w.Server.FsyncPerMessage && w.Replicated() && w.WaitsForFsync() {
		return "upgrade to nats-server 2.15, where the messages of a replicated stream share their fsyncs"
	}
	return "spread the messages over more streams, or lower their rate"
}

func shortenSync(run *results.Run, _ Finding) string {
	fix := "spread the messages over more streams"
	server := run.Workload.Server
	if !server.SyncAlways() && server.SyncInterval.Period() >= workload.WritebackAge {
		fix += ", or set sync_interval to 10s"
	}
	return fix
}

func findStalls(run *results.Run, _ Finding) string {
	fix := "find what pauses the volume, such as snapshots, replication or another tenant"
	if times := stallTimes(run); times != nil {
		fix += ". It stalled at " + strings.Join(times, ", ") + " UTC"
	}
	return fix
}

// allowSlowStart returns the fix for a start-up time. readLess is the way to make the server read less.
func allowSlowStart(readLess string) Text {
	return func(run *results.Run, f Finding) string {
		periods := FailureThreshold(LongestStart(run))
		switch {
		case f.Threshold.Custom && cpusAloneExceed(run, f):
			return readLess + ", or use faster CPUs"
		case f.Threshold.Custom: // more patience does not meet the user's objective
			return readLess
		case onKubernetes(run):
			return fmt.Sprintf("raise the startup probe's failureThreshold to %d, or %s", periods, readLess)
		}
		return "allow " + units.FormatElapsed(float64(periods*ProbePeriodSeconds)) + " for a start (2× margin), or " + readLess
	}
}

func needLessSpace(run *results.Run, _ Finding) string {
	fix := "store less"
	if run.Workload.ReservesMoreThanStored() {
		fix = "lower max_bytes"
	}
	if run.GivenVolumeSize == 0 {
		fix += ". If this is only a test volume, give the size of the real one with --volume-size"
	}
	return fix
}

func raiseStorageLimit(_ *results.Run, f Finding) string {
	// The size has no space or comma, so that it can be copied into nats.conf.
	gibibytes := math.Ceil(float64(f.Storage.Required()) / (1 << 30))
	return fmt.Sprintf("raise %s to at least %.0fGiB, or lower the streams' limits", f.Storage.Setting(), gibibytes)
}

func raiseAssetLimit(_ *results.Run, f Finding) string {
	return fmt.Sprintf("raise max_ha_assets to at least %.0f, or use fewer consumers", f.Bound)
}

func regressionFix(_ *results.Run, f Finding) string {
	switch f.Outcome {
	case Failed:
		return "find out what changed. To accept the new level, move the earlier result files to a subdirectory of the history"
	case Warned:
		return "read the report of the first of the two runs, whose result file is in the history"
	}
	return "repeat the check on an otherwise idle machine"
}

// wholeLoadFixes has the way to run more of a workload, for each resource of the test machine.
var wholeLoadFixes = map[measure.Resource]string{
	measure.ResourceCPUs:      "run the check on a machine with more CPUs",
	measure.ResourceMemory:    "run the check on a machine with more memory",
	measure.ResourceSpace:     "use a volume with more free space",
	measure.ResourceSetupTime: "check fewer consumers",
}

func runWholeLoad(run *results.Run, _ Finding) string {
	return wholeLoadFixes[MostReducedStep(run).LimitedBy]
}

// nameVolumeType advises a flag of the check first, because an init container leaves no result file to report on.
func nameVolumeType(_ *results.Run, f Finding) string {
	var names []string
	for _, t := range f.Types {
		names = append(names, t.Name)
	}
	return fmt.Sprintf("add `--volume-type TYPE` to the check, or to the report of its saved run, where TYPE is %s or %s",
		strings.Join(names, ", "), results.OtherVolumeType)
}

func nameInstanceType(*results.Run, Finding) string {
	return "add `--instance-type TYPE` to the check, or to the report of its saved run. If the type is not listed, and has " +
		"what plan --requirements prints for this workload, use " + results.OtherInstanceType
}

// The startup probe of the NATS Helm chart.
const (
	ProbePeriodSeconds      = 10
	DefaultFailureThreshold = 90
)

// FailureThreshold returns the failureThreshold of a startup probe that allows twice a start-up time in
// seconds. It has two significant digits, and is at least the Helm chart's default.
func FailureThreshold(seconds float64) int64 {
	const digits = 2
	allowedSeconds := 2 * seconds
	periods := max(DefaultFailureThreshold, allowedSeconds/ProbePeriodSeconds)
	return int64(units.RoundUp(periods, digits))
}
