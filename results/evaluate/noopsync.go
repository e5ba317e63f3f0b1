package evaluate

import (
	"slices"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

const (
	// syscallSeconds is the cost of a system call alone. The fastest devices with power-loss
	// protection need over twice as long for a cache flush.
	syscallSeconds = 5e-6
	// noopRatio is how many times faster than a file's fsync a rename with a directory fsync is
	// if the latter does nothing. On journaling file systems the ratio is 0.5 to 2.
	noopRatio = 20
	// minSyncs is how many fsyncs a round needs to be compared with the I/O request count.
	minSyncs = 20
)

// noopSync withholds a pass if fsync cannot have made anything durable: it caused no I/O, or
// it returned too fast.
func noopSync(run *results.Run) []Finding {
	if run.Volume.Durability.State == system.NotDurable { // stronger evidence
		return nil
	}
	files, directories := run.Rounds.Readings(metrics.Fsync), run.Rounds.Readings(metrics.DirSync)
	writers := float64(max(1, run.Concurrency))
	if f, found := syncsWithoutIO(run, files, writers); found {
		f.Outcome, f.Reason = Inconclusive, FileSyncWithoutIO // the kernel may not count the path to the storage
		return []Finding{f}
	}
	f, found := syncsWithoutIO(run, directories, 1)
	sync := files.Merged().Quantile(0.5)
	rename := directories.Merged().Quantile(0.5)
	call := callSeconds(run, metrics.Fsync, sync)
	switch {
	case found:
		f.Reason = DirSyncWithoutIO
	case call < syscallSeconds:
		f.Reason, f.Value = FileSyncTooFast, &call
	case rename*noopRatio < sync/writers: // concurrent fsyncs may queue
		f.Reason, f.Value, f.Bound = DirSyncTooFast, &rename, sync
	default:
		return nil
	}
	f.Rule, f.Outcome = RuleNoopSync, Warned
	return []Finding{f}
}

// callSeconds returns an upper bound on the time of the fsync call within an operation of the given median.
// That of metrics.Fsync includes a write, which alone takes longer than syscallSeconds.
func callSeconds(run *results.Run, operation metrics.Metric, median float64) float64 {
	calls := run.Rounds.Readings(metrics.FsyncCall)
	if operation != metrics.Fsync || len(calls) == 0 {
		return median
	}
	return min(median, calls.Median())
}

// noopSyncTested reports whether the fsyncs of the run could be compared with a count of I/O requests.
// That needs the counters of a block device, or a FUSE daemon in the same PID namespace.
func noopSyncTested(run *results.Run) bool {
	if run.Volume.Durability.State == system.DurabilityUnknown && run.Volume.Device.Name != "" {
		return false // a device in software may drop the requests that it counts
	}
	return slices.ContainsFunc(run.Rounds.Readings(metrics.Fsync), func(r measure.Reading) bool {
		return r.System.Device != nil || r.System.DownstreamRequests != nil
	})
}

// syncsWithoutIO finds the first round in which each writer made over twice as many fsyncs as there were
// I/O requests. Each fsync of one writer needs a request, which others may share. One round is enough,
// since other programs may have made the requests in the others.
func syncsWithoutIO(run *results.Run, readings measure.Readings, writers float64) (_ Finding, found bool) {
	dax := slices.Contains(run.Volume.MountOptions, "dax") || slices.Contains(run.Volume.MountOptions, "dax=always")
	for _, r := range readings {
		var requests float64
		switch d := r.System.Device; {
		case r.Latency == nil:
			continue
		case r.System.DownstreamRequests != nil:
			requests = float64(*r.System.DownstreamRequests)
		// A file system may span devices, so one device's count is evidence only if fsync was
		// instant. Persistent memory (dax) needs no requests.
		case d != nil && !dax && callSeconds(run, r.Metric, r.Latency.Quantile(0.5)) < syscallSeconds:
			requests = float64(d.Writes + d.Flushes)
		default:
			continue
		}
		if syncs := float64(r.Latency.Count()); syncs >= minSyncs && 2*requests < syncs/writers {
			return Finding{Rule: RuleNoopSync, Value: &requests, Bound: syncs, Missed: measure.Readings{r}}, true
		}
	}
	return Finding{}, false
}
