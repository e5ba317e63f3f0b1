package evaluate

import (
	"cmp"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
)

// reducedLoad makes a run inconclusive if only a part of the workload ran, unless the measurements also hold
// for the whole workload. The Value of the finding is the fraction that ran. findings must include the
// findings of the thresholds.
func reducedLoad(run *results.Run, findings []Finding) []Finding {
	fraction := fractionOf(MostReducedStep(run))
	ranWorkload := len(run.Rounds.Readings(metrics.Backlog)) > 0
	if fraction >= 1 || !ranWorkload {
		return nil
	}
	f := Finding{Rule: RuleFullLoad, Outcome: Inconclusive, Value: &fraction}
	switch {
	case run.Workload.WaitsForFsync():
		f.Reason = FsyncsQueue
	case semaphoreCanQueue(run.Workload):
		f.Reason = SemaphoreQueues
	case !hasSpareCapacity(findings):
		f.Reason = NoSpareCapacity
	case !latenciesScale(run, findings):
		f.Reason = LatencyMayGrow
	default:
		return nil
	}
	return []Finding{f}
}

// untestedServers makes a run inconclusive if a server of its layout needs more than the load that it ran.
func untestedServers(run *results.Run) []Finding {
	if run.Workload.UntestedServers() == nil {
		return nil
	}
	return []Finding{{Rule: RuleEveryServer, Outcome: Inconclusive}}
}

// MostReducedStep returns the step of the steady load or the step of the failover, whichever ran the smaller
// fraction of the workload.
func MostReducedStep(run *results.Run) results.Step {
	steady := run.WorkloadStep()
	failover := run.StepOf(metrics.WriteFullStateSync)
	if fractionOf(failover) < fractionOf(steady) {
		return failover
	}
	return steady
}

// fractionOf returns the fraction of the workload that a step ran, above 0 and up to 1.
func fractionOf(step results.Step) float64 { return cmp.Or(step.Fraction, 1) }

// semaphoreCanQueue reports whether the streams and consumers of w may wait for the I/O semaphore while the
// volume has spare capacity.
func semaphoreCanQueue(w workload.Workload) bool {
	// A semaphore of this size is many times the queue depth at which the volume's capacity was measured.
	const largeSemaphore = 1024
	writers := w.StreamCount() + workload.Sum(w, workload.StreamGroup.DurableConsumers)
	sizeKnown := w.Server.Semaphore > 0
	return sizeKnown && w.Server.Semaphore < min(writers, largeSemaphore)
}

// hasSpareCapacity reports whether the scaled demand passed every threshold on a utilization or on the writeback,
// including those on IOPS and throughput. If a volume is closer to its limits, only the latency under the whole load shows
// whether the volume keeps up.
func hasSpareCapacity(findings []Finding) bool {
	passed := map[metrics.Metric]bool{}
	for _, f := range findings {
		if !f.AboutShortage() {
			continue
		}
		if f.Outcome != Passed {
			return false
		}
		passed[f.Metric()] = true
	}
	return passed[metrics.IOPSUtilization] && passed[metrics.ThroughputUtilization]
}

// latenciesScale reports whether every value that was measured under a reduced load would still pass its
// threshold under the whole workload.
func latenciesScale(run *results.Run, findings []Finding) bool {
	for _, f := range findings {
		if !f.IsThreshold() || f.Value == nil {
			continue
		}
		reduced := fractionOf(run.StepOf(f.Metric())) < 1
		if reduced && !f.Threshold.Passes(*f.Value*growthToFullLoad(run, f)) {
			return false
		}
	}
	return true
}

// growthToFullLoad returns the factor by which the value of a finding may be higher under the whole workload.
// The factor is 1 if the whole workload ran.
func growthToFullLoad(run *results.Run, f Finding) float64 {
	fraction := fractionOf(run.StepOf(f.Metric()))
	switch {
	case fraction >= 1:
		return 1
	case f.AboutClients() && run.Workload.HasCacheMissBursts():
		utilization := utilizationOf(run, metrics.ThroughputUtilization)
		return cacheMissBurstGrowth(1/fraction, fraction*utilization, utilization)
	case f.AboutClients(), f.Metric() == metrics.StreamUtilization, f.Metric() == metrics.WriteFullStateSync:
		// With spare capacity, waits grow no faster than the bursts of writeback, which are proportional to
		// the load.
		return 1 / fraction
	case f.Metric() == metrics.Election:
		// All Raft groups voted, but they had more spare IOPS than the whole workload would leave.
		utilization := utilizationOf(run, metrics.IOPSUtilization)
		return spareRatio(fraction*utilization, utilization)
	}
	return 1
}

// maxUtilization is the most of a volume's capacity that a workload keeps from another request, so that the predicted
// latency stays finite on a saturated volume.
const maxUtilization = 0.95

// utilizationOf returns the utilization of the volume by the whole workload, up to maxUtilization, or 0 if that is unknown.
func utilizationOf(run *results.Run, metric metrics.Metric) float64 {
	demand := DemandOf(run)
	if demand == nil {
		return 0
	}
	return min(maxUtilization, TotalUtilization(Uses(run, *demand, metric)))
}

// spareRatio returns the spare capacity at one utilization of a volume, over the spare capacity at another.
func spareRatio(from, to float64) float64 {
	return (1 - min(from, maxUtilization)) / (1 - min(to, maxUtilization))
}

// cacheMissBurstGrowth returns how many times as long the pause behind a burst of uncached gets is at a factor on the
// rates, which changes the utilization of the throughput from one value to another. The excess of cache misses grows
// with the square root of the pause, so the pause is proportional to the rate over the square of the spare throughput.
func cacheMissBurstGrowth(factor, from, to float64) float64 {
	spare := spareRatio(from, to)
	return factor * spare * spare
}
