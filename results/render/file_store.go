package render

import (
	"fmt"
	"math"

	"storebench/internal/units"
	"storebench/profiles/workload"
)

// describeFileStoreLimit describes a workload whose streams outgrow limit, which is the configured or the
// default max_file_store.
func describeFileStoreLimit(w workload.Workload, limit units.Size) (reason, impact, fix string) {
	use := w.FileStoreUse()
	// In nats.conf, GB is 2^30 bytes.
	fix = fmt.Sprintf("raise max_file_store to at least %.0fGB, or lower the streams' limits",
		math.Ceil(float64(use.Required())/(1<<30)))
	limitIsDefault := w.Server.MaxFileStore == 0
	if limitIsDefault {
		free := units.Size(float64(use.Required()) / workload.StoreShare)
		fix = "lower max_bytes, or use a volume with " + free.Human() + " free: by default, max_file_store is 75% of that"
	}
	if use.Reserved > limit {
		reason = fmt.Sprintf("the streams reserve %s with max_bytes, and max_file_store is %s",
			use.Reserved.Human(), limit.Human())
		return reason, "the server refuses to create a stream", fix
	}

	reason = fmt.Sprintf("the streams hold up to %s, and max_file_store is %s", use.Full.Human(), limit.Human())
	impact = "the server rejects publishes"
	if use.FillSeconds > 0 {
		impact += " after about " + formatEstimate(use.FillSeconds)
	}
	fitsWithoutBacklog := use.Full-use.Backlog <= limit
	if fitsWithoutBacklog {
		impact += " if the consumers of its queues stop"
	}
	return reason, impact, fix
}

// unlimitedGrowthNote states when streams without limits reach max_file_store, or returns "". This is a note
// rather than a finding, because the default workload has no limits even if the user's real streams do.
func unlimitedGrowthNote(w workload.Workload) string {
	seconds := w.FileStoreUse().FillSeconds
	neverFills := seconds == 0
	if neverFills || w.OutgrowsFileStore() {
		return ""
	}
	return fmt.Sprintf("without limits, the streams reach the max_file_store of %s after about %s, "+
		"and the server then rejects publishes", w.Server.MaxFileStore.Human(), formatEstimate(seconds))
}
