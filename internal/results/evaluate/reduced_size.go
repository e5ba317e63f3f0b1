package evaluate

// A catch-up that was reduced to fit the test machine can exceed a threshold, but passes none that depends on its size.

import (
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// ReducedSize is the reason if a threshold was met by a catch-up that is smaller than that of the workload.
const ReducedSize Reason = "reduced-size"

// growsWithCatchup are the metrics that a larger catch-up may make worse.
var growsWithCatchup = []metrics.Metric{
	metrics.CatchupTime, metrics.CatchupMemory, metrics.ServerMemory, metrics.CatchupPublishAck, metrics.CatchupErrors,
}

// dependsOnReducedSize reports whether the whole catch-up may exceed the threshold, whatever was measured.
func (c *decision) dependsOnReducedSize() bool {
	if !slices.Contains(growsWithCatchup, c.Metric()) {
		return false
	}
	step := c.run.StepOf(metrics.CatchupTime)
	// The step cluster measures server_memory too.
	fromCatchup := slices.ContainsFunc(c.Readings, func(r measure.Reading) bool { return r.Step == step.Name })
	return fromCatchup && catchupReductions(c.run) != nil
}

// catchupReductions describes how much of the workload's catch-up a run has tested, or returns nil if that is all of it.
func catchupReductions(run *results.Run) []string {
	ran := run.StepOf(metrics.CatchupTime).Load
	if ran == nil {
		return nil
	}
	return ran.Reductions(run.Workload.CatchupLoad(workload.OutageStored))
}

// ReducedSizeEvidence explains the reason ReducedSize.
func ReducedSizeEvidence(run *results.Run) string {
	text := "The catch-up ran with only " + strings.Join(catchupReductions(run), ", ")
	if limit := run.StepOf(metrics.CatchupTime).LimitedBy.Title(); limit != "" {
		text += ", limited by " + limit
	}
	return text + ". The whole catch-up may exceed the threshold"
}

// wholeCatchupFixes has the way to run more of a catch-up, for each resource of the test machine.
var wholeCatchupFixes = map[measure.Resource]string{
	measure.ResourceCPUs:      "run the check on a machine with more CPUs",
	measure.ResourceMemory:    "run the check with more memory and a larger /dev/shm, or with --memory-dir on another fast disk",
	measure.ResourceSpace:     "use a volume with more free space",
	measure.ResourceSetupTime: "check fewer streams and consumers, or a lower rate",
	measure.ResourceDuration:  "use a longer --duration",
}

// ReducedSizeFix returns the fix for the reason ReducedSize.
func ReducedSizeFix(run *results.Run) string {
	fix, known := wholeCatchupFixes[run.StepOf(metrics.CatchupTime).LimitedBy]
	if !known {
		fix = "run the check again, with enough memory, free space and --duration for the whole catch-up"
	}
	const noDefault = 0
	assumesSize := run.Workload.CatchupLoad(noDefault).Stored() < run.Workload.CatchupLoad(workload.OutageStored).Stored()
	if assumesSize {
		fix += ". Streams without a limit are assumed to hold " + workload.OutageStored.Human() +
			"; if yours hold less, give their size with --stored"
	}
	return fix
}
