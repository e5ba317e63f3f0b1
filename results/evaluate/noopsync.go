package evaluate

import (
	"fmt"
	"slices"

	"storebench/results"
	"storebench/results/cause"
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
func noopSync(run *results.Run) []results.Finding {
	if run.Volume.Durability.State == system.NotDurable { // stronger evidence
		return nil
	}
	f := results.Finding{
		Name: results.RuleNoopSync, Title: "The volume may not be durable", Status: results.Warn, Unit: measure.Seconds,
		Impact: "acknowledged messages, votes and terms may be lost on power loss",
		Fix:    "test the volume with storebench powercut, and find out which cache acknowledges writes: the hypervisor's, a controller's, or one that a mount option enables",
	}
	sync, rename := medianLatency(run, measure.FileSync), medianLatency(run, measure.DirSync)
	files, directories := syncsWithoutIO(run, measure.FileSync, "fdatasync"), syncsWithoutIO(run, measure.DirSync, "directory sync")
	var reason string
	switch {
	case files != "": // not a failure: the kernel may not count the path to the storage
		f.Code = results.FileSyncWithoutIO
		f.Status, f.Fix = results.Inconclusive, results.FixFor(cause.FileSystem)+", and do not let a container suppress fsync"
		reason = files + ": the file system, or a container around this process, seems to ignore them"
	case directories != "":
		f.Code = results.DirSyncWithoutIO
		f.Fix, reason = results.FixFor(cause.FileSystem), directories+": directory fsync does nothing"
	case sync < syscallSeconds:
		f.Code, f.Observed = results.FileSyncTooFast, &sync
		reason = fmt.Sprintf("fdatasync p50 is %.1f µs, the cost of a system call alone: it does not wait for the disk", sync*1e6)
	case rename*noopRatio < sync && run.Host.OS != "windows":
		f.Code, f.Observed = results.DirSyncTooFast, &rename
		reason = fmt.Sprintf("fdatasync p50 is %.2f ms, but a rename with a directory fsync takes only %.0f µs: directory fsync does nothing", sync*1e3, rename*1e6)
	default:
		return nil
	}
	f.Reasons = []string{reason}
	return []results.Finding{f}
}

// noopSyncTested reports whether the fsyncs of the run could be compared with a count of I/O requests.
// That needs the counters of a block device, or a FUSE daemon in the same PID namespace.
func noopSyncTested(run *results.Run) bool {
	if run.Volume.Durability.State == system.DurabilityUnknown && run.Volume.Device.Name != "" {
		return false // a device in software may drop the requests that it counts
	}
	for _, m := range run.Measurements() {
		counted := func(r measure.Round) bool { return r.Context.Device != nil || r.Context.DownstreamRequests != nil }
		if m.Kind == measure.FileSync && slices.ContainsFunc(m.Rounds, counted) {
			return true
		}
	}
	return false
}

// syncsWithoutIO describes the first round with over twice as many fsyncs as I/O requests, if
// any. Each fsync of a single writer needs a request. One round is enough, since other programs
// may have made the requests in the others.
func syncsWithoutIO(run *results.Run, kind measure.Kind, what string) string {
	dax := slices.Contains(run.Volume.MountOptions, "dax") || slices.Contains(run.Volume.MountOptions, "dax=always")
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if m.Kind != kind || r.Distribution == nil {
				continue
			}
			var requests int64
			var text string
			switch d := r.Context.Device; {
			case r.Context.DownstreamRequests != nil:
				requests, text = int64(*r.Context.DownstreamRequests), "the host issued %s to any disk or network"
			// A file system may span devices, so one device's count is evidence only if fsync was
			// instant. Persistent memory (dax) needs no requests.
			case d != nil && !dax && r.Distribution.Quantile(0.5) < syscallSeconds:
				requests, text = int64(d.Writes+d.Flushes), "the volume's device received %s"
			default:
				continue
			}
			if syncs := r.Distribution.Count(); syncs >= minSyncs && 2*requests < syncs {
				return "during " + measure.Plural(syncs, what) + " " + fmt.Sprintf(text, measure.Plural(requests, "request"))
			}
		}
	}
	return ""
}

// medianLatency returns the median of all operations of a kind in seconds, or NaN if there are none.
func medianLatency(run *results.Run, kind measure.Kind) float64 {
	var rounds []measure.Round
	for _, m := range run.Measurements() {
		if m.Kind == kind {
			rounds = append(rounds, m.Rounds...)
		}
	}
	return measure.MergedRounds(rounds).Quantile(0.5)
}
