package evaluate

import (
	"fmt"
	"slices"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// What no disk does, seen from the file system: a sync of a file, and the sync
// of a directory beside it.
const (
	// instant is what a system call alone takes. The fastest devices with a
	// cache that outlives a power cut need over twice as long for a flush.
	instant = 5e-6 // seconds
	// nothingDone is how many times shorter than the sync of a file a rename
	// with the sync of its directory is when it does nothing. Journals make it
	// half as long to twice as long.
	nothingDone = 20
	// leastSyncs are those of a round that are held against the requests which left the machine's memory meanwhile. Each sync
	// of a single writer needs one of its own. Half as many are let go, for counts that are not of one moment.
	leastSyncs = 20
)

// fakeSync takes the pass from a volume whose syncs cannot have made anything durable: they went nowhere, or it answers too fast.
func fakeSync(run *results.Run) []results.Finding {
	sync, rename := medianLatency(run, measure.FileSync), medianLatency(run, measure.DirSync) // NaN where it was not measured
	f := results.Finding{
		Name: results.RuleFakeSync, Title: "The volume may not persist data", Status: results.Warn, Unit: measure.Seconds,
		Meaning: "acknowledged messages, votes and terms may be gone after a power cut",
	}
	files, directories := unsentSyncs(run, measure.FileSync, "fdatasync"), unsentSyncs(run, measure.DirSync, "directory sync")
	switch {
	case run.Volume.Persistence.State == system.NotPersistent: // it is known, and fails
		return nil
	case files != "": // and no fail: it may have a way to its storage that the kernel does not count
		f.Status, f.Change = results.Inconclusive, results.FixFor(cause.FileSystem)+", and let no container suppress syncs"
		setReason(&f, "%s: the file system, or a container around this process, does not seem to pass them on", files)
	case directories != "":
		f.Change = results.FixFor(cause.FileSystem)
		setReason(&f, "%s: the sync of directories does nothing", directories)
	case sync < instant:
		f.Observed = &sync
		setReason(&f, "half of the fdatasyncs took under %.1f µs, which is the time of a system call alone: they did not wait for the disk", sync*1e6)
	case rename*nothingDone < sync && run.Host.OS != "windows":
		f.Observed = &rename
		setReason(&f, "syncing a file takes %.2f ms at p50, but a rename with the sync of its directory only %.0f µs: the sync of directories does nothing", sync*1e3, rename*1e6)
	default:
		return nil
	}
	return []results.Finding{f}
}

// unsentSyncs tells of a round with far more syncs of a kind than requests left the machine's memory; empty where
// there is none. One is enough: in the others, other programs may have made the requests.
func unsentSyncs(run *results.Run, kind measure.Kind, what string) string {
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if m.Kind != kind || r.Distribution == nil {
				continue
			}
			requests, sentence := outgoingRequests(run, r)
			if syncs := r.Distribution.Count(); sentence != "" && syncs >= leastSyncs && 2*requests < syncs {
				return "during " + measure.Counted(syncs, what) + " " + fmt.Sprintf(sentence, measure.Counted(requests, "request"))
			}
		}
	}
	return ""
}

// outgoingRequests is how many requests can have carried the syncs of a round, and a sentence with a place for them; empty where
// that is not known. The count of one device proves it only of instant syncs, since a file system may have other
// devices. Persistent memory (dax) takes no requests.
func outgoingRequests(run *results.Run, r measure.Round) (requests int64, sentence string) {
	dax := slices.Contains(run.Volume.MountOptions, "dax") || slices.Contains(run.Volume.MountOptions, "dax=always")
	switch d := r.Context.Device; {
	case r.Context.Onward != nil:
		return int64(*r.Context.Onward), "the whole machine made %s to a disk or a network"
	case d != nil && !dax && r.Distribution.Quantile(0.5) < instant:
		return int64(d.Writes + d.Flushes), "the volume's device got %s"
	}
	return 0, ""
}

// medianLatency is half way through all operations of a kind, in seconds.
func medianLatency(run *results.Run, kind measure.Kind) float64 {
	var rounds []measure.Round
	for _, m := range run.Measurements() {
		if m.Kind == kind {
			rounds = append(rounds, m.Rounds...)
		}
	}
	return measure.MergedRounds(rounds).Quantile(0.5)
}
