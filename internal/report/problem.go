package report

import (
	"cmp"
	"fmt"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// problem is a finding in sentences. Any but the claim may be empty.
type problem struct {
	claim   evaluate.Claim
	subject subject

	Cause  string `json:"cause,omitempty"`
	Impact string `json:"impact,omitempty"`
	Fix    string `json:"fix,omitempty"`
	// Also describes the other problems of a run, the worst first. Only the problem of an answer has it.
	Also []string `json:"also,omitempty"`

	// remedy is Fix without its alternative. Problems that one change removes have the same.
	remedy string
	// alsoBesideTables replaces Also where tables have the figures, unless it is nil. alsoTitles is shorter still.
	alsoBesideTables, alsoTitles []string
}

// subject is what a claim is about. The pronoun follows a clause that has named all that was tested.
type subject struct{ name, pronoun string }

var (
	thisVolume   = subject{"this volume", "it"}
	thisCluster  = subject{"this cluster", "it"}
	theseVolumes = subject{"these volumes", "they"}
)

// subjectOf returns what a run has checked.
func subjectOf(run *results.Run) subject {
	if run.ChecksCluster() {
		return thisCluster
	}
	return thisVolume
}

// stating returns the claim of a clause that has its own subject.
func stating(clause string) evaluate.Claim { return evaluate.Claim{Statement: clause} }

// headline returns the claim as a sentence.
func (p problem) headline() string { return sentences(capitalize(p.claim.About(p.subject.name))) }

func (p problem) lines() (lines page.Lines) {
	lines.Add("Cause", p.Cause)
	lines.Add("Impact", p.Impact)
	lines.Add("Fix", p.Fix)
	also := p.Also
	if p.alsoBesideTables != nil {
		also = p.alsoBesideTables
	}
	name := "Also"
	for _, text := range also {
		lines.Add(name, text)
		name = ""
	}
	return lines
}

// describe puts a finding that did not pass into words. If it is given all problems of the run, which include f, a
// recommended volume removes those too.
func describe(run *results.Run, f evaluate.Finding, problems ...evaluate.Finding) problem {
	check := f.Check()
	reason := reasons[f.Reason]
	if f.Outcome == evaluate.NotMeasured && f.Reason == "" {
		reason = notMeasured
	}
	if f.Reason == evaluate.RateUncertain {
		reason.text = "The volume's rate varied or may include saved credit, so " + findingTitle(f) + " could also be " +
			formatMetric(f.Metric(), f.Bound, f.Threshold.BaseUnit())
	}
	if f.Reason == evaluate.ReducedSize {
		reason = explanation{evaluate.ReducedSizeEvidence(run), evaluate.ReducedSizeFix(run)}
	}
	cause := describeCause(run, f, problems)
	p := problem{
		claim: check.Problem(run, f), subject: subjectOf(run),
		Cause:  sentences(describeObservation(run, f), reason.text, cause.text),
		Impact: check.Impact.Of(run, f),
		Fix:    cmp.Or(cause.fix, reason.fix),
	}
	switch {
	case f.IsThreshold() && !f.IsFault():
		p.claim = doubtAbout(run, f)
		p.Impact = "That is unknown until a run decides this threshold"
		if f.Reason == evaluate.TooFewSamples && run.StoppedEarly {
			p.Fix = "use --fail-fast=false"
		}
	case f.IsThreshold() && f.Threshold.Custom:
		p.claim = evaluate.Claim{Predicate: fmt.Sprintf("does not meet your threshold %s", f.Threshold)}
		p.Impact = cmp.Or(f.Threshold.Why, "Your own objective is not met")
	}
	var alternative string
	if p.Fix == "" {
		p.Fix, alternative = usualFix(run, f, problems)
	}
	p.Impact = sentences(capitalize(p.Impact))
	p.remedy = sentences(capitalize(p.Fix))
	p.Fix = sentences(p.remedy, withPrefix("Or ", alternative))
	return p
}

// doubtAbout returns the claim for a threshold that a run has not decided.
func doubtAbout(run *results.Run, f evaluate.Finding) evaluate.Claim {
	switch {
	case f.Reason == evaluate.ReducedSize:
		return stating("this test was too small to qualify the " + targetName(run))
	case f.Outcome == evaluate.Undecided, f.Threshold.Custom:
		return stating("it is unknown whether " + findingTitle(f) + " is within its threshold")
	}
	return stating("this run does not show whether the " + targetName(run) + " can sustain the workload")
}

// explanation is a sentence on why a finding has its outcome, and the fix that this calls for. Either may be empty.
type explanation struct{ text, fix string }

var notMeasured = explanation{"It was not measured", "run the check with --verbose, to see why its step did not finish"}

// reasons explains the outcome of a threshold where its value does not.
var reasons = map[evaluate.Reason]explanation{
	evaluate.RateUncertain: {fix: "use a faster volume, or a longer --duration to measure this one more exactly"},
	evaluate.RateUnsettled: {
		"The volume's rate did not settle, as happens while a cache fills or burst credits run out",
		"use a longer --duration, or --profile soak",
	},
	evaluate.TooFewSamples: {"There are too few samples for that percentile", "use a longer --duration"},
	evaluate.Unfinished:    {"Operations timed out before they reached the threshold", "use a longer --duration"},
	evaluate.GeneratorLimited: {
		"The load generator limited the rate, and not the volume", "use a machine with faster or more CPUs",
	},
	evaluate.WarmCache: {
		"The page cache could not be dropped, so reads may have been cached", "run the check directly on ext4 or XFS, with nothing in between that keeps files cached",
	},
	evaluate.MissingRounds: {"It was measured for only a part of its step", "use a longer --duration"},
	evaluate.Hung:          {"The volume hung for longer than any completed write shows", "check the kernel log (dmesg)"},
	evaluate.NoDemand: {
		"The workload did not run, so its needs are unknown", "use a profile with the workload step, and do not skip it",
	},
	evaluate.Saturated: {"Requests queue even with a warm cache, so the wait may be far longer", "fix the overload first"},
	evaluate.UncountedRequests: {
		"The workload kept up, but no device shows how many IOPS it used. It either needs fewer, or has run on burst credits",
		"use a volume with more IOPS, or if this one has no burst credits, raise the threshold on iops_share",
	},
	evaluate.OwnSaturation: {
		"That happened while storebench saturated the volume, which may have caused it",
		"run the check again, or use --profile soak, which watches for stalls for much longer",
	},
}

// describeObservation returns what was observed.
func describeObservation(run *results.Run, f evaluate.Finding) string {
	evidence := f.Check().Evidence
	switch {
	case f.IsThreshold() && f.Value == nil:
		return findingTitle(f) + " has no value"
	case evidence != nil:
		return evidence.Of(run, f)
	case !f.IsThreshold():
		return ""
	}
	return describeExceeded(f)
}

// describeExceeded returns the title and the result of a threshold. For the tail of the fsyncs it adds their median, which
// shows whether all of them are slow.
func describeExceeded(f evaluate.Finding) string {
	text := findingTitle(f) + ": " + describeResult(f)
	if median := f.Readings.Percentiles().P50; f.ID() == "fsync.p99" && median != nil {
		text += "; the median is " + formatMetric(metrics.Fsync, *median, units.Seconds)
	}
	return text
}

// describeResult returns a text such as "22.1 ms (threshold < 10 ms)", with any operations that were lost.
func describeResult(f evaluate.Finding) string {
	text := withDetail(formatObserved(f), "threshold "+formatThreshold(*f.Threshold))
	if f.Threshold.Stat.PerRound() {
		return text
	}
	return text + withPrefix("; ", f.Readings.Merged().DescribeLost())
}

// findingTitle names the check, the statistic and the scope of a finding, such as "block write p99 (orders)".
func findingTitle(f evaluate.Finding) string {
	title := f.Check().Title
	switch {
	case !f.IsThreshold(), f.Threshold.Stat.Name == profiles.StatValue:
	case f.Threshold.Stat.Name == profiles.StatRate: // "delivery rate" would be the title of another metric
		title += "." + profiles.StatRate
	default:
		title += " " + f.Threshold.Stat.String()
	}
	return withDetail(title, f.Scope)
}

// formatObserved formats the value of a threshold's finding. A lower bound begins with ">". The utilization of a
// capacity that is a lower bound is itself an upper bound, and begins with "at most".
func formatObserved(f evaluate.Finding) string {
	if f.Value == nil {
		return missing
	}
	value := formatMetric(f.Metric(), *f.Value, f.Threshold.BaseUnit())
	switch {
	case f.ValueKind == evaluate.UpperBound:
		return "at most " + value
	case f.ValueKind == evaluate.LowerBound, f.Reason == evaluate.Hung:
		return "> " + value
	}
	return value
}

// formatThreshold formats the operator and the value of a threshold, such as "< 4 s".
func formatThreshold(t profiles.Threshold) string {
	return fmt.Sprintf("%s %s", t.Op, formatThresholdValue(t.Metric, t.Value, t.BaseUnit()))
}

// targetName returns what a run checked: "volume" or "cluster".
func targetName(run *results.Run) string {
	if run.ChecksCluster() {
		return "cluster"
	}
	return "volume"
}
