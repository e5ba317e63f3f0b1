package checkreport

import (
	"fmt"
	"math"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// StorageWarning returns sentences on each storage limit that the streams of w outgrow, or "".
func StorageWarning(w workload.Workload) string {
	var texts []string
	run := &results.Run{Workload: w}
	for _, use := range w.OutgrownLimits() {
		p := Describe(run, evaluate.Finding{Rule: evaluate.RuleStorageLimit, Outcome: evaluate.Warned, Storage: &use})
		texts = append(texts, p.Cause, p.Impact, p.Fix)
	}
	return prose.Sentences(append(texts, prose.Capitalize(UnlimitedGrowthNote(w)))...)
}

// DescribeLimitsToRaise names each limit that w exceeds, and the value that it needs. assets may be nil.
func DescribeLimitsToRaise(w workload.Workload, assets *capacity.Shortage) string {
	var texts []string
	for _, use := range w.OutgrownLimits() {
		// The new size has no space or comma, so that it can be copied into nats.conf.
		gibibytes := math.Ceil(float64(use.Required()) / (1 << 30))
		limit := prose.FormatSpace(use.Limit)
		if use.Limit == workload.NoStorage {
			limit = "0"
		}
		texts = append(texts, fmt.Sprintf("Raise %s from %s to at least %.0fGiB", use.Setting(), limit, gibibytes))
	}
	if assets != nil {
		texts = append(texts, fmt.Sprintf("Raise max_ha_assets from %.0f to at least %.0f", assets.Offered, assets.Required))
	}
	return prose.Sentences(texts...)
}

// UnlimitedGrowthNote states when streams without limits reach their first storage limit, or returns "". This is a
// note rather than a finding, because the default workload has no limits even if the user's real streams do.
func UnlimitedGrowthNote(w workload.Workload) (note string) {
	earliest := math.Inf(1)
	for _, use := range w.StorageUses() {
		seconds := w.FillSeconds(use)
		neverFills := seconds == 0
		if neverFills || use.Outgrown() || seconds >= earliest {
			continue
		}
		earliest = seconds
		note = fmt.Sprintf("without limits, the streams reach %s (%s) after about %s, "+
			"and the server then rejects publishes", use.Setting(), prose.FormatSpace(use.Limit), units.FormatEstimate(seconds))
	}
	return note
}

// DescribeTooManyAssets returns sentences on a shortage of max_ha_assets, or "" for nil.
func DescribeTooManyAssets(s *capacity.Shortage) string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf("A server has up to %s replicated streams and consumers, and max_ha_assets is %s. "+
		"The cluster refuses to create the others. Raise max_ha_assets to at least %.0f, or use fewer consumers.",
		prose.FormatCount(s.Required), prose.FormatCount(s.Offered), s.Required)
}
