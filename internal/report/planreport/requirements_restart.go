package planreport

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// restartVolumes returns the recommended volumes, followed by one with exactly the required IOPS and
// throughput.
func (r Requirements) restartVolumes() []capacity.Volume {
	minimal := capacity.Volume{Title: "a volume with just the required rates", Restart: r.Restart}
	return append(r.With(capacity.Recommended), minimal)
}

// restartFootnote explains the columns of restartPart.
func (r Requirements) restartFootnote() string {
	sentences := []string{"The times assume two CPUs."}
	if r.SizeKnown {
		sentences = append(sentences,
			"After a crash they are the worst case, in which no stream was idle and all are read in full.",
			fmt.Sprintf("failureThreshold is for a startup probe every %d s, and allows twice the longest time "+
				"(container.merge.startupProbe in the Helm chart, default %d).",
				evaluate.ProbePeriodSeconds, evaluate.DefaultFailureThreshold))
	} else {
		sentences = append(sentences, "Recovery after a crash reads up to the whole store, so it depends on the size.")
	}
	if r.hasWarmup() {
		sentences = append(sentences, "Warm-up is the max wait of a get or put after a reboot.")
	}
	return strings.Join(sentences, " ")
}

func (r Requirements) hasWarmup() bool { return r.Restart.Warmup.Bytes >= 1 }

// restartPart lists the start-up time on each volume that suffices, after a clean shutdown and after a crash.
func (r Requirements) restartPart() page.Part {
	p := page.Part{Title: "Restart times", Footnote: r.restartFootnote(), KeepTogether: true}
	p.Columns = []string{"volume type", "#clean", "#crash", "#failureThreshold"}
	hasReplacement := r.Workload.Replicated() && r.Restart.Replacement.SizeKnown
	if hasReplacement {
		p.Columns = slices.Insert(p.Columns, 3, "#replaced")
	}
	if r.hasWarmup() {
		p.Columns = append(p.Columns, "#warm-up")
	}
	for _, v := range slices.Concat(r.With(capacity.Recommended), r.With(capacity.Alternative)) {
		row := []string{prose.VolumeName(v), units.FormatEstimate(v.Restart.Startup)}
		crash := units.FormatEstimate(v.Restart.CrashRecovery)
		failureThreshold := fmt.Sprint(v.Restart.FailureThreshold)
		switch {
		case r.SizeKnown:
			row = append(row, crash, failureThreshold)
		case r.coversStore(): // the streams of unknown size add to both
			row = append(row, "> "+crash, "> "+failureThreshold)
		default:
			row = append(row, "unknown", "unknown")
		}
		if hasReplacement {
			replaced := units.FormatEstimate(v.Restart.Replacement.Seconds)
			if v.Restart.Replacement.Never {
				replaced = "never"
			}
			row = slices.Insert(row, 3, replaced)
		}
		if r.hasWarmup() {
			row = append(row, units.FormatEstimate(v.Restart.Warmup.MaxWait))
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// maxProbedRecovery is the longest crash recovery, in seconds, for which the advice is to wait for it.
const maxProbedRecovery = 6 * prose.SecondsPerHour

// describeSlowRecovery states the crash recovery on the volume of Recovery, and what to do about it. It returns "" if the
// default startup probe allows for every start, or if the size of the store is unknown.
func (r Requirements) describeSlowRecovery() string {
	periods := r.Recovery.Pod.FailureThreshold
	if !r.coversStore() || periods == evaluate.DefaultFailureThreshold {
		return ""
	}
	advice := "allow " + units.FormatEstimate(float64(periods*evaluate.ProbePeriodSeconds)) + " for a start"
	if replacement := r.Recovery.Replacement; replacement != nil && replacement.Seconds > r.Recovery.AfterCrash {
		advice += " or a replacement"
	}
	if r.Recovery.AfterCrash > maxProbedRecovery {
		advice = "store less on each server"
	}
	name := r.recoveryVolume()
	if r.given.Size > 0 && !r.given.HasFixedRates() && r.First().Name != "" { // the user's volume may be slower
		name = "the recommended " + name
	}
	text := fmt.Sprintf("After a crash, a server takes up to %s to start on %s: %s.",
		units.FormatEstimate(r.Recovery.AfterCrash), name, advice)
	if !r.SizeKnown {
		text += " The streams of unknown size add to this."
	}
	return text
}

// describeSlowWarmup states the warm-up on the first volume on which clients would time out, or returns "".
func (r Requirements) describeSlowWarmup() string {
	for _, v := range r.restartVolumes() {
		t := exceededThreshold(v.Restart, metrics.WarmupWait)
		if t == nil {
			continue
		}
		return fmt.Sprintf("After a reboot, gets and puts wait up to %s on %s, and time out. "+
			"Read the store's files before the start, or use a volume with %s.",
			units.FormatEstimate(v.Restart.Warmup.MaxWait), prose.VolumeName(v),
			prose.FormatValue(r.ForWarmup, units.BytesPerSecond))
	}
	return ""
}

// exceededThreshold returns a threshold on a metric that the restart exceeds, or nil.
func exceededThreshold(restart capacity.Restart, metric metrics.Metric) *profiles.Threshold {
	i := slices.IndexFunc(restart.Exceeded, func(t profiles.Threshold) bool { return t.Metric == metric })
	if i < 0 {
		return nil
	}
	return &restart.Exceeded[i]
}
