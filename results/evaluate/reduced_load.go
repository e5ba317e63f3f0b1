package evaluate

import (
	"cmp"

	"storebench/internal/metrics"
	"storebench/profiles/workload"
	"storebench/results"
)

// reducedLoad withholds exit code 0 from a run of only a part of the workload, unless its measurements carry over to
// the whole. Value is the fraction that ran. findings has the thresholds, which may fail the scaled demand.
func reducedLoad(run *results.Run, findings []Finding) []Finding {
	fraction := fractionOf(MostReducedStep(run))
	if fraction >= 1 || len(run.Rounds.Readings(metrics.Backlog)) == 0 {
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

// MostReducedStep returns the step that ran less of the workload: that of the steady load, or that of the failover.
func MostReducedStep(run *results.Run) results.Step {
	steady, failover := run.StepOf(metrics.Backlog), run.StepOf(metrics.WriteFullStateSync)
	if fractionOf(failover) < fractionOf(steady) {
		return failover
	}
	return steady
}

// fractionOf returns the share of the workload that a step ran, above 0 and up to 1.
func fractionOf(step results.Step) float64 { return cmp.Or(step.Fraction, 1) }

// semaphoreCanQueue reports whether the streams and consumers of w may wait for the I/O semaphore while the volume
// has spare capacity. A large semaphore exceeds the queue depth at which that capacity was measured many times over.
func semaphoreCanQueue(w workload.Workload) bool {
	const largeSemaphore = 1024
	writers := w.StreamCount() + workload.Sum(w, workload.StreamGroup.DurableConsumers)
	return w.Server.Semaphore > 0 && w.Server.Semaphore < min(writers, largeSemaphore)
}

// hasSpareCapacity reports whether the scaled demand passed the thresholds on IOPS and throughput. Nearer to its limits,
// only the latency under the whole load shows whether a volume keeps up.
func hasSpareCapacity(findings []Finding) bool {
	passed := map[metrics.Metric]bool{}
	for _, f := range findings {
		if !f.Metric().Is(metrics.Share) {
			continue
		}
		if f.Outcome != Passed {
			return false
		}
		passed[f.Metric()] = true
	}
	return passed[metrics.IOPSShare] && passed[metrics.ThroughputShare]
}

// latenciesScale reports whether all that was measured under a reduced load would pass under the whole.
func latenciesScale(run *results.Run, findings []Finding) bool {
	for _, f := range findings {
		reduced := f.Threshold != nil && f.Value != nil && fractionOf(run.StepOf(f.Metric())) < 1
		if reduced && !f.Threshold.Passes(*f.Value*growthToFullLoad(run, f)) {
			return false
		}
	}
	return true
}

// growthToFullLoad returns the factor by which the value of a threshold may be higher under the whole workload. It is 1
// if all of that ran.
func growthToFullLoad(run *results.Run, f Finding) float64 {
	fraction := fractionOf(run.StepOf(f.Metric()))
	switch {
	case fraction >= 1:
		return 1
	case f.AboutClients(), f.Metric() == metrics.StreamUtilization, f.Metric() == metrics.WriteFullStateSync:
		// With spare capacity, waits grow no faster than the bursts of writeback, which are proportional to the load.
		return 1 / fraction
	case f.Metric() == metrics.Election:
		// All groups voted, but with the IOPS that the reduced load left.
		const maxShare = 0.95
		demand := DemandOf(&run.Recording)
		if demand == nil {
			return 1
		}
		share := min(maxShare, TotalShare(Uses(run, *demand, metrics.IOPSShare)))
		return (1 - fraction*share) / (1 - share)
	}
	return 1
}
