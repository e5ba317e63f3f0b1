package render

import (
	"fmt"
	"math"
	"strings"

	"storebench/internal/page"
	"storebench/profiles/workload"
)

// limitName returns the setting of a storage limit, such as "max_file of account APP".
func limitName(use workload.StorageUse) string {
	switch {
	case use.Account == nil:
		return "max_file_store"
	case use.Account.Name == "":
		return "max_file of the account"
	}
	return "max_file of account " + use.Account.Name
}

// outgrownLimits names the storage limits of which the verdict warns.
func (r Check) outgrownLimits() string {
	var names []string
	for _, f := range r.Verdict.Findings {
		if f.Storage != nil {
			names = append(names, limitName(*f.Storage))
		}
	}
	return page.JoinNames(names)
}

// StorageWarning returns sentences on each storage limit that the streams of w outgrow, or "".
func StorageWarning(w workload.Workload) string {
	var sentences []string
	for _, use := range w.OutgrownLimits() {
		reason, impact, fix := describeStorageLimit(w, use)
		sentences = append(sentences, fmt.Sprintf("%s, so %s. %s.", capitalize(reason), impact, capitalize(fix)))
	}
	if note := unlimitedGrowthNote(w); note != "" {
		sentences = append(sentences, withPeriod(capitalize(note)))
	}
	return strings.Join(sentences, " ")
}

// describeStorageLimit describes a limit that the streams of w outgrow.
func describeStorageLimit(w workload.Workload, use workload.StorageUse) (reason, impact, fix string) {
	// The size has no space or comma, so that it can be copied into nats.conf.
	fix = fmt.Sprintf("raise %s to at least %.0fGiB, or lower the streams' limits",
		limitName(use), math.Ceil(float64(use.Required())/(1<<30)))
	comparison := fmt.Sprintf(", and %s is %s", limitName(use), use.Limit.Human())
	if use.Account != nil && w.Replicated() {
		comparison = ", counting every replica" + comparison
	}
	if use.Reserved > use.Limit {
		reason = "the streams reserve " + use.Reserved.Human() + " with max_bytes" + comparison
		return reason, "the server refuses to create a stream", fix
	}

	reason = "the streams hold up to " + use.Full.Human() + comparison
	impact = "the server rejects publishes"
	if seconds := w.FillSeconds(use); seconds > 0 {
		impact += " after about " + formatEstimate(seconds)
	}
	fitsWithoutBacklog := use.Full-use.Backlog <= use.Limit
	if fitsWithoutBacklog {
		impact += " if the consumers of its queues stop"
	}
	return reason, impact, fix
}

// unlimitedGrowthNote states when streams without limits reach their first storage limit, or returns "". This is a
// note rather than a finding, because the default workload has no limits even if the user's real streams do.
func unlimitedGrowthNote(w workload.Workload) (note string) {
	earliest := math.Inf(1)
	for _, use := range w.StorageUses() {
		seconds := w.FillSeconds(use)
		neverFills := seconds == 0
		if neverFills || use.Outgrown() || seconds >= earliest {
			continue
		}
		earliest = seconds
		note = fmt.Sprintf("without limits, the streams reach %s (%s) after about %s, "+
			"and the server then rejects publishes", limitName(use), use.Limit.Human(), formatEstimate(seconds))
	}
	return note
}
