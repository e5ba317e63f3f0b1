package evaluate

// Some thresholds are in no profile, because they follow from what a run shows of its volume.

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/system"
)

// thresholdsOf returns the thresholds by which a run is judged. Those are its own, and one on the IOPS if its messages
// wait for fsyncs. Only the user's threshold on the need of all servers counts, because that need is an unknown fact.
func thresholdsOf(run *results.Run) []profiles.Threshold {
	thresholds := slices.DeleteFunc(slices.Clone(run.Thresholds), func(t profiles.Threshold) bool {
		return t.Metric == metrics.BackendUtilization && !t.Custom
	})
	synced, applies := syncedIOPSThreshold(run)
	// A threshold that tightens the one for the tested volume must not loosen the one for a slower volume.
	replaces := func(t profiles.Threshold) bool {
		return failsAbove(t, metrics.IOPSUtilization) && (t.Value <= synced.Value || t.Value > profiles.ForSyncedIOPS(false).Value)
	}
	if !applies || slices.ContainsFunc(thresholds, replaces) {
		return thresholds
	}
	return append(thresholds, synced)
}

// syncedIOPSThreshold returns the threshold on the IOPS of a run, if its messages wait for fsyncs.
func syncedIOPSThreshold(run *results.Run) (_ profiles.Threshold, applies bool) {
	measuresIOPS := run.StepOf(metrics.IOPSUtilization).Name != "" || !wasMeasured(run)
	if !run.Workload.WaitsForFsync() || !measuresIOPS {
		return profiles.Threshold{}, false
	}
	demand := DemandOf(run)
	exceedsBaseline := demand != nil && demand.WriteIOPS+demand.ReadIOPS >= min(baselinesOf(run, metrics.WriteIOPS))
	return profiles.ForSyncedIOPS(exceedsBaseline || run.Assumed.SharedBackend), true
}

// failsAbove reports whether t fails a run in which a metric is too high.
func failsAbove(t profiles.Threshold, metric metrics.Metric) bool {
	return t.Metric == metric && t.Level == profiles.LevelFail && !t.Op.HigherIsBetter()
}

// Loosened returns the statistics for which a run accepts more than it would by default; see profiles.Loosened.
func Loosened(run *results.Run) []string {
	var implied []profiles.Threshold
	if synced, applies := syncedIOPSThreshold(run); applies {
		implied = append(implied, synced)
	}
	if backend, _ := BackendOf(run); backend == system.PooledBackend {
		implied = append(implied, profiles.ForSharedBackend())
	}
	return profiles.Loosened(thresholdsOf(run), run.Workload, implied...)
}
