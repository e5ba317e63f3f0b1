package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/system"
)

// verdictLabel returns the verdict in capitals, such as PASS.
func verdictLabel(v results.Verdict) string { return strings.ToUpper(v.Status.String()) }

// describeVerdict returns the one-sentence summary that follows PASS, FAIL and so on.
func describeVerdict(r Report) string {
	v, subject := r.Verdict, r.Run.Subject()
	switch {
	case v.Durability.State == system.NotDurable:
		return "This volume can lose acknowledged writes, regardless of its speed."
	case v.Status == results.Incomplete:
		return "Nothing failed, but steps were skipped: the volume is not qualified."
	case v.Status == results.Fail && onlyMemoryFailed(v):
		return "A server uses more memory than the threshold allows."
	case v.SlowerThanBaseline():
		return "This " + subject + " is slower than in the baseline."
	case v.Status == results.Fail:
		return "This " + subject + " cannot sustain the workload."
	case v.Status == results.Inconclusive && v.Durability.State.Risk() > 0:
		return "This volume may not be safe for JetStream, and is not qualified."
	case v.Status == results.Inconclusive:
		return "This run does not show whether the " + subject + " sustains the workload."
	case slices.ContainsFunc(v.Findings, results.Finding.AboutDurability):
		return "This volume is fast enough, but may not be safe for JetStream."
	case v.Status == results.Warn:
		return "This " + subject + " can sustain the workload, with warnings."
	case r.Run.Profile.Name == "quick":
		return "This volume can sustain the workload. (Screening test only.)"
	}
	return "This " + subject + " can sustain the workload."
}

// describeContention lists the warning thresholds that are inconclusive only because of CPU contention.
func describeContention(v results.Verdict) string {
	var titles []string
	for _, t := range decidingThresholds(v) {
		if t.Contended {
			titles = append(titles, t.ID)
		}
	}
	// A failed run stops early, which is the likelier reason for an undecided threshold.
	if len(titles) == 0 || v.Status == results.Fail {
		return ""
	}
	return fmt.Sprintf("Inconclusive due to CPU contention: %s.", strings.Join(titles, ", "))
}

// onlyMemoryFailed reports whether server memory is all that failed, which is not the volume's fault.
func onlyMemoryFailed(v results.Verdict) bool {
	return !slices.ContainsFunc(v.Findings, func(f results.Finding) bool { return f.Status == results.Fail && !f.IsMemory })
}

// thresholdCounts counts the rows of a report by outcome and gives the duration of the run.
func thresholdCounts(r Report) string {
	count := map[string]int{"skipped": len(r.Verdict.Skipped)}
	for _, t := range decidingThresholds(r.Verdict) {
		count[outcomeLabel(t.Finding)]++
	}
	var counts []string
	for _, word := range slices.Concat(outcomes, []string{"skipped"}) {
		if count[word] > 0 {
			counts = append(counts, fmt.Sprint(count[word], " ", word))
		}
	}
	elapsed := r.Run.Ended.Sub(r.Run.Started).Round(time.Second).String()
	if r.Run.Interrupted {
		elapsed += ", interrupted"
	}
	return fmt.Sprintf("Thresholds: %s (%s).", cmp.Or(strings.Join(counts, ", "), "none"), elapsed)
}

// outcomeLabel returns "passed", "warned", "failed", "inconclusive" or "not measured".
func outcomeLabel(f results.Finding) string {
	switch {
	case f.NoData:
		return "not measured"
	case f.Status == results.Fail:
		return "failed"
	case f.Warned():
		return "warned"
	case f.Status == results.Pass:
		return "passed"
	}
	return "inconclusive"
}

// explanation returns the cause, impact and fix of the most severe problem; nothing for a pass.
func explanation(r Report) (lines page.Lines) {
	problems := r.Verdict.Problems()
	switch {
	case r.Verdict.Status == results.Incomplete && !slices.ContainsFunc(problems, results.Finding.AboutDurability):
		lines.Add("Cause", "Skipped: "+strings.Join(r.Run.SkippedSteps(), ", ")+".")
		lines.Add("Impact", "The volume may fail a threshold that was not evaluated.")
		lines.Add("Fix", "Run all steps, without --probe, --skip or --allow-live.")
	case len(problems) > 0:
		f := problems[0]
		why := describeCause(f, 2)
		if (why == "" || f.AboutDurability()) && len(f.Reasons) > 0 {
			why = f.Reasons[0]
		}
		impact, _, _ := strings.Cut(f.Impact, ". ") // the rest is the source of the threshold
		if f.Threshold != nil && !f.Warned() && f.Status != results.Fail {
			impact = "unknown; if the threshold is exceeded: " + uncapitalize(impact)
		}
		lines.Add("Cause", withPeriod(joinCause(f, why)))
		lines.Add("Impact", withPeriod(capitalize(impact)))
		lines.Add("Fix", withPeriod(capitalize(f.Advice())))
		lines.Add("Also", describeOtherFaults(r.Run, problems))
	case r.Verdict.Status == results.Inconclusive:
		lines.Add("Cause", "No threshold was evaluated.")
		lines.Add("Impact", "Nothing is known about this volume.")
		lines.Add("Fix", "Use a profile with thresholds, or add one with --threshold.")
	}
	return lines
}

// describeOtherFaults lists the failures and warnings after the first problem, one per metric. A hang
// explains all of them.
func describeOtherFaults(run *results.Run, problems []results.Finding) string {
	if run.Hung() {
		return ""
	}
	var faults []string
	listed := map[string]bool{cmp.Or(problems[0].Metric, problems[0].Name): true}
	for _, f := range problems[1:] {
		key := cmp.Or(f.Metric, f.Name)
		if isFault := f.Status == results.Fail || f.Warned(); isFault && !listed[key] {
			listed[key] = true
			faults = append(faults, strings.TrimSuffix(findingTitle(f)+": "+formatObserved(f), ": "))
		}
	}
	return withPeriod(strings.Join(faults, "; "))
}

// joinCause joins a finding and its explanation. A durability reason may begin with the name
// of a file system, which must keep its case.
func joinCause(f results.Finding, why string) string {
	if f.AboutDurability() {
		return describeFinding(f) + ": " + why
	}
	return withPeriod(describeFinding(f)) + " " + capitalize(why)
}

// describeFinding returns a finding's title with its value and threshold, if it has them.
func describeFinding(f results.Finding) string {
	if f.Threshold == nil || f.Observed == nil {
		return findingTitle(f)
	}
	return fmt.Sprintf("%s: %s (threshold %s)", findingTitle(f), formatObserved(f), formatThreshold(f))
}

// causeNames holds display names for the causes whose own name is too terse.
var causeNames = map[cause.Name]string{
	cause.Semaphore: "I/O semaphore", cause.Throttle: "I/O throttling", cause.Blocked: "I/O blocked above the device",
	cause.CPU: "CPU contention", cause.Memory: "memory pressure", cause.Unknown: "cause unknown",
}

// describeCause returns a finding's cause with at most limit items of evidence; empty if it has none.
func describeCause(f results.Finding, limit int) string {
	if f.Cause == nil {
		return ""
	}
	evidence := f.Cause.Evidence[:min(limit, len(f.Cause.Evidence))]
	name, text := cmp.Or(causeNames[f.Cause.Name], string(f.Cause.Name)), strings.Join(evidence, "; ")
	if len(f.Cause.Servers) > 0 && f.Cause.Name != cause.Unavailable {
		name += " on " + strings.Join(f.Cause.Servers, ", ")
	}
	if strings.HasPrefix(text, name+" ") {
		return text
	}
	return strings.TrimSuffix(name+": "+text, ": ")
}

// notTested lists the risks that the run did not cover, such as power loss.
func notTested(r Report) string {
	run := r.Run
	if run.Cluster != nil {
		return clusterNotTested(run)
	}
	var items []string
	if !r.Verdict.NoopSyncTested && !run.Volume.InMemory() {
		item := "no-op fsync"
		if run.Volume.Device.Name == "" {
			item += " (no device or FUSE daemon is visible)"
		}
		items = append(items, item)
	}
	items = append(items, "power loss")
	if !run.Profile.Soak {
		items = append(items, "burst credits")
	}
	if run.Raft == nil {
		items = append(items, "a cluster")
	} else {
		items = append(items, "network")
	}
	items = append(items, run.Profile.Workload.NotCovered()...)
	return strings.Join(items, ", ") + "."
}
