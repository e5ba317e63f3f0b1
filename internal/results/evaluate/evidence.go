package evaluate

import (
	"math"
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
)

// The least that a run must measure. Both are the values of the profile quick, the shortest that was validated.
const (
	// MinLoad is the time for which the workload must run without a break.
	MinLoad = 8 * time.Second
	// minRounds keeps one fast round from setting a median. A step that plans fewer rounds needs all of them.
	minRounds = 3
)

// basicMetrics are the inputs of the utilizations and of the test for a no-op fsync. They need no threshold of their own.
var basicMetrics = []metrics.Metric{
	metrics.Fsync, metrics.WriteIOPS, metrics.WriteThroughput,
	metrics.DemandProcessIOPS, metrics.DemandWriteThroughput, metrics.DemandReadThroughput,
}

// Missing is the evidence that a run lacks for the promise of exit code 0; see results.Promise. A run that lacks
// any is at best Incomplete, whatever its profile. A threshold without data has a finding instead.
type Missing struct {
	// Settings affect the I/O of the workload, but no run covers them.
	Settings []string
	// OldReads reports that consumers lag or replay where that is not run: in a KV bucket, or on a running cluster.
	OldReads bool
	// Thresholds are the required failure thresholds that the run does not have, with any value; see
	// results.Run.Omitted.
	Thresholds []profiles.Threshold
	// Steps were skipped.
	Steps []string
	// ShortLoad is the time in seconds for which the workload ran, if that is less than MinLoad.
	ShortLoad *float64
	// Metrics were measured in too few rounds.
	Metrics []metrics.Metric
}

// Any reports whether any evidence is missing.
func (m Missing) Any() bool { return m.InEveryRun() || m.Metrics != nil }

// InEveryRun reports whether another run with the same profile and flags would lack evidence too.
func (m Missing) InEveryRun() bool {
	return m.Settings != nil || m.OldReads || m.Thresholds != nil || m.Steps != nil || m.ShortLoad != nil
}

// MissingFor returns what any statement about a volume lacks if it rests on w and thresholds. required are the
// thresholds that it needs.
func MissingFor(w workload.Workload, thresholds, required []profiles.Threshold) Missing {
	return Missing{
		Settings:   w.NotCovered(),
		OldReads:   slices.ContainsFunc(w.Whole().Streams, lagsInBucket),
		Thresholds: profiles.Omitted(thresholds, required),
	}
}

// missingEvidence returns what a run lacks.
func missingEvidence(run *results.Run) Missing {
	required := run.Omitted
	if len(run.Thresholds) == 0 { // nothing was judged, whatever was required at the time
		required = run.BuiltInThresholds()
	}
	m := MissingFor(run.Workload, run.Thresholds, required)
	if !wasMeasured(run) {
		return m
	}
	m.Steps = run.SkippedSteps()
	if seconds, ran := loadSeconds(run); ran && math.Round(seconds) < MinLoad.Seconds() {
		m.ShortLoad = &seconds
	}
	if run.ChecksCluster() { // a client sees real servers, but not their volumes
		m.OldReads = slices.ContainsFunc(run.Workload.Streams, readsOldMessages)
		return m
	}
	for _, metric := range basicMetrics {
		step := run.StepOf(metric)
		needed := min(minRounds, max(1, step.Rounds))
		if !step.Skipped && len(run.Rounds.Readings(metric)) < needed {
			m.Metrics = append(m.Metrics, metric)
		}
	}
	if lacksGroup(testedRun(run)) {
		m.Metrics = append(m.Metrics, metrics.Backlog)
	}
	return m
}

func readsOldMessages(g workload.StreamGroup) bool {
	return slices.ContainsFunc(g.Consumers, func(c workload.ConsumerGroup) bool { return c.Lag > 0 || c.ReplayRate > 0 })
}

// lagsInBucket reports whether g is a KV bucket with consumers that are far enough behind to read from the disk.
func lagsInBucket(g workload.StreamGroup) bool {
	lags := func(c workload.ConsumerGroup) bool { return time.Duration(c.Lag) >= workload.WritebackAge }
	return g.History() > 0 && slices.ContainsFunc(g.Consumers, lags)
}

// lacksGroup reports whether the workload was measured by stream group, but not for every group with messages.
func lacksGroup(run *results.Run) bool {
	measured := run.Rounds.Readings(metrics.Backlog).Scopes()
	if len(measured) == 0 || slices.Contains(measured, "") {
		return false
	}
	return slices.ContainsFunc(run.Workload.Streams, func(g workload.StreamGroup) bool {
		return g.Rate > 0 && !slices.Contains(measured, g.Name)
	})
}

// loadSeconds returns the longest time for which the workload ran without a break.
func loadSeconds(run *results.Run) (seconds float64, ran bool) {
	if run.ChecksCluster() {
		return run.Cluster.Seconds, len(run.Rounds) > 0
	}
	readings := run.Rounds.Readings(metrics.Backlog)
	for _, r := range readings {
		seconds = max(seconds, r.Elapsed)
	}
	// A round overruns its planned time only to drain its backlog.
	return min(seconds, run.WorkloadStep().Seconds), len(readings) > 0
}
