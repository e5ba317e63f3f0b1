package planreport

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// restartFootnote explains the columns of restartPart.
func (r Requirements) restartFootnote() string {
	sentences := []string{"The times assume two CPUs."}
	if r.SizeKnown {
		sentences = append(sentences,
			"After a crash they are the worst case, in which no stream was idle and all are read in full.",
			fmt.Sprintf("failureThreshold is for a startup probe every %d s, and allows twice the longest time "+
				"(the Helm chart's default is %d).",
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
	if !r.coversStore() || periods == evaluate.DefaultFailureThreshold || r.isAnswered() {
		return ""
	}
	advice := "allow " + units.FormatEstimate(float64(periods*evaluate.ProbePeriodSeconds)) + " for a start"
	if replacement := r.Recovery.Replacement; replacement != nil && replacement.Seconds > r.Recovery.AfterCrash {
		advice += " or a replacement"
	}
	if r.Recovery.AfterCrash > maxProbedRecovery {
		advice = "store less on each server"
	}
	text := fmt.Sprintf("After a crash, a server takes up to %s to start on the %s: %s.",
		units.FormatEstimate(r.Recovery.AfterCrash), r.volumeName(), advice)
	if !r.SizeKnown {
		text += " The streams of unknown size add to this."
	}
	return text
}

// isAnswered reports whether the answer already has a slow restart, at the load of the requirements.
func (r Requirements) isAnswered() bool {
	return r.sizedMonth() == 0 && slices.ContainsFunc(r.Today.Verdict.Problems(), evaluate.Finding.AboutColdStart)
}
