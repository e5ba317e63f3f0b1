package checkreport

import (
	"fmt"
	"math"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// LimitsWarning returns sentences on each limit in nats.conf that w exceeds or will reach, or "".
func LimitsWarning(w workload.Workload) string {
	var texts []string
	run := &results.Run{Workload: w}
	for _, f := range evaluate.ExceededSettings(w) {
		texts = append(texts, DescribeObservation(run, f), f.Check().Impact.Of(run, f), prose.Capitalize(evaluate.FixOf(run, f)))
	}
	return prose.Sentences(append(texts, prose.Capitalize(UnlimitedGrowthNote(w)))...)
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
