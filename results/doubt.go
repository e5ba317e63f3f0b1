package results

import (
	"fmt"
	"slices"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/internal/volume"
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

// doubtRule is the name of the rule that nothing speaks against the volume's persisting.
const doubtRule = "the volume may not persist"

// Doubt says whether the finding is that the volume may not persist data, which says nothing of its speed.
func (f Finding) Doubt() bool { return f.Name == doubtRule }

// doubts takes the pass from a volume whose syncs cannot have made anything durable: they went nowhere, or it answers too fast.
func doubts(run *Run) []Finding {
	sync, rename := run.median(measure.FileSync), run.median(measure.DirSync) // NaN where it was not measured
	f := Finding{
		Name: doubtRule, Title: "The volume may not persist data", Status: Warn, Unit: measure.Seconds,
		Meaning: "acknowledged messages, votes and terms may be gone after a power cut",
	}
	files, directories := run.wentNowhere(measure.FileSync, "fdatasync"), run.wentNowhere(measure.DirSync, "directory sync")
	switch {
	case run.Volume.Persistence.State == volume.NotPersistent: // it is known, and fails
		return nil
	case files != "": // and no fail: it may have a way to its storage that the kernel does not count
		f.Status, f.Change = Inconclusive, advice[cause.FileSystem]+", and let no container suppress syncs"
		f.because("%s: the file system, or a container around this process, does not seem to pass them on", files)
	case directories != "":
		f.Change = advice[cause.FileSystem]
		f.because("%s: the sync of directories does nothing", directories)
	case sync < instant:
		f.Observed = &sync
		f.because("half of the fdatasyncs took under %.1f µs, which is the time of a system call alone: they did not wait for the disk", sync*1e6)
	case rename*nothingDone < sync && run.Host.OS != "windows":
		f.Observed = &rename
		f.because("syncing a file takes %.2f ms at p50, but a rename with the sync of its directory only %.0f µs: the sync of directories does nothing", sync*1e3, rename*1e6)
	default:
		return nil
	}
	return []Finding{f}
}

// wentNowhere tells of a round with far more syncs of a kind than requests left the machine's memory; empty where
// there is none. One is enough: in the others, other programs may have made the requests.
func (run *Run) wentNowhere(kind measure.Kind, what string) string {
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if m.Kind != kind || r.Distribution == nil {
				continue
			}
			requests, sentence := run.onward(r)
			if syncs := r.Distribution.Count(); sentence != "" && syncs >= leastSyncs && 2*requests < syncs {
				return "during " + measure.Counted(syncs, what) + " " + fmt.Sprintf(sentence, measure.Counted(requests, "request"))
			}
		}
	}
	return ""
}

// onward is how many requests can have carried the syncs of a round, and a sentence with a place for them; empty where
// that is not known. The count of one device proves it only of instant syncs, since a file system may have other
// devices. Persistent memory (dax) takes no requests.
func (run *Run) onward(r measure.Round) (requests int64, sentence string) {
	dax := slices.Contains(run.Volume.MountOptions, "dax") || slices.Contains(run.Volume.MountOptions, "dax=always")
	switch d := r.Context.Device; {
	case r.Context.Onward != nil:
		return int64(*r.Context.Onward), "the whole machine made %s to a disk or a network"
	case d != nil && !dax && r.Distribution.Quantile(0.5) < instant:
		return int64(d.Writes + d.Flushes), "the volume's device got %s"
	}
	return 0, ""
}

// median is half way through all operations of a kind, in seconds.
func (run *Run) median(kind measure.Kind) float64 {
	var rounds []measure.Round
	for _, m := range run.Measurements() {
		if m.Kind == kind {
			rounds = append(rounds, m.Rounds...)
		}
	}
	return measure.MergedRounds(rounds).Quantile(0.5)
}
