package checkreport

import (
	"cmp"
	"fmt"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// Problem is a finding in sentences. Any but the claim may be empty.
type Problem struct {
	Claim   evaluate.Claim `json:"-"`
	Subject subject        `json:"-"`

	Cause  string `json:"cause,omitempty"`
	Impact string `json:"impact,omitempty"`
	Fix    string `json:"fix,omitempty"`
	// ForPass is what a PASS takes, if that is more than Fix. Only the problem of an answer has it.
	ForPass string `json:"fix_for_pass,omitempty"`
	// Also describes the other problems of a run, the worst first. Only the problem of an answer has it.
	Also []string `json:"also,omitempty"`

	// Remedy is Fix without its alternative. Problems that one change removes have the same.
	Remedy string `json:"-"`
	// Removes has the IDs of the findings that the changes in Fix and ForPass remove.
	Removes []string `json:"-"`
	// forPassAfterFix is ForPass without the changes that Fix has too.
	forPassAfterFix string
	// alsoBesideTables replaces Also where tables have the figures, unless it is nil.
	alsoBesideTables []string
	// AlsoTitles only names those problems.
	AlsoTitles []string `json:"-"`
}

// subject is what a claim is about. The pronoun follows a clause that has named all that was tested.
type subject struct{ Name, pronoun string }

var (
	ThisVolume   = subject{"this volume", "it"}
	thisCluster  = subject{"this cluster", "it"}
	theseVolumes = subject{"these volumes", "they"}
)

// subjectOf returns what a run has checked, or stands for.
func subjectOf(run *results.Run) subject {
	switch {
	case run.ChecksCluster():
		return thisCluster
	case run.Prediction == nil || run.Prediction.Tested != nil:
		return ThisVolume
	case run.Prediction.BelowRecommended:
		speed := run.Prediction.Volume
		return subject{"a volume with " + prose.DescribeRates(capacity.Amounts{IOPS: speed.IOPS, Throughput: speed.Throughput}), "it"}
	case run.Prediction.ToBeChosen:
		return subject{"the recommended volume", "it"}
	}
	return subject{strings.Join(prose.Unique([]string{"this", run.KnownType().Name, "volume"}), " "), "it"}
}

// testedIn returns all that the check of a run has tested.
func testedIn(run *results.Run) subject {
	if run.Together() {
		return theseVolumes
	}
	return subjectOf(run)
}

// Stating returns the claim of a clause that has its own subject.
func Stating(clause string) evaluate.Claim { return evaluate.Claim{Statement: clause} }

// Headline returns the claim as a sentence.
func (p Problem) Headline() string {
	return prose.Sentences(prose.Capitalize(p.Claim.About(p.Subject.Name)))
}

// Lines returns what follows the headline.
func (p Problem) Lines() (lines page.Lines) {
	lines.Add("Cause", p.Cause)
	lines.Add("Impact", p.Impact)
	lines.Add("Fix", p.Fix)
	lines.Add("Or", p.forPassAfterFix)
	others := p.Also
	if p.alsoBesideTables != nil {
		others = p.alsoBesideTables
	}
	name := "Also"
	for _, text := range others {
		lines.Add(name, text)
		name = ""
	}
	return lines
}

// Describe puts a finding into words, as if it were the only problem of a run.
func Describe(run *results.Run, f evaluate.Finding) Problem {
	return Describer(run, evaluate.Verdict{Findings: []evaluate.Finding{f}}).Describe(f)
}

// Describe puts one of the run's problems into words.
func (r Builder) Describe(f evaluate.Finding) Problem {
	run := r.Run
	check := f.Check()
	reason := explainReason(run, f)
	cause := r.describeCause(f)
	p := Problem{
		Claim: check.Problem(run, f), Subject: subjectOf(run),
		Cause:  prose.Sentences(DescribeObservation(run, f), reason.text, cause.text),
		Impact: check.Impact.Of(run, f),
		Fix:    cause.fix,
	}
	if evaluate.LimitedByInstance(run, f) {
		instance := "the " + strings.TrimSpace(run.KnownType().Instance.Name+" instance")
		p.Subject = subject{instance, instance}
	}
	switch {
	case f.IsThreshold() && !f.IsFault():
		p.Claim = doubtAbout(run, f)
		p.Impact = "That is unknown until a run decides this threshold"
	case f.IsThreshold() && f.Threshold.Custom && f.IsWithinRange():
		p.Claim = evaluate.Claim{Predicate: fmt.Sprintf("may not meet your threshold %s", f.Threshold)}
	case f.IsThreshold() && f.Threshold.Custom:
		p.Claim = evaluate.Claim{Predicate: fmt.Sprintf("does not meet your threshold %s", f.Threshold)}
		p.Impact = cmp.Or(f.Threshold.Why, "Your own objective is not met")
	}
	var alternative string
	if p.Fix == "" {
		if reason.fix == "" { // the fix of a check may need the value, which a finding with a reason can lack
			reason.fix = evaluate.FixOf(run, f)
		}
		p.Fix, alternative = r.usualFix(f, reason.fix)
		p.Removes = idsOf(r.fixFor(f).Removes)
	}
	p.Impact = prose.Sentences(prose.Capitalize(p.Impact))
	p.Remedy = prose.Sentences(prose.Capitalize(p.Fix))
	p.Fix = prose.Sentences(p.Remedy, prose.WithPrefix("Or ", alternative))
	return p
}

// doubtAbout returns the claim for a threshold that a run has not decided.
func doubtAbout(run *results.Run, f evaluate.Finding) evaluate.Claim {
	switch {
	case f.Reason == evaluate.ReducedSize:
		return Stating("this test was too small to qualify " + testedIn(run).Name)
	case f.Outcome == evaluate.Undecided, f.Threshold.Custom:
		return Stating("it is unknown whether " + prose.FindingTitle(f) + " is within its threshold")
	}
	if run.Prediction != nil {
		return Stating("it is unknown whether " + testedIn(run).Name + " can sustain the workload")
	}
	return Stating("this run does not show whether " + testedIn(run).Name + " can sustain the workload")
}

// explanation is a sentence on why a finding has its outcome, and the fix that this calls for. Either may be empty.
type explanation struct{ text, fix string }

// explainReason returns why a finding has its outcome where its value does not show that, and the way to decide it.
func explainReason(run *results.Run, f evaluate.Finding) explanation {
	e := reasons[f.Reason]
	switch {
	case f.Outcome == evaluate.NotMeasured && f.Reason == "":
		e = explanation{"It was not measured", "run the check with --verbose, to see why its step did not finish"}
	case f.Reason == evaluate.RateUncertain:
		e.text = "The volume's rate varied or may include saved credit, so " + prose.FindingTitle(f) + " could also be " +
			prose.FormatMetric(f.Metric(), f.Bound, f.Threshold.BaseUnit())
	case f.Reason == evaluate.ReducedSize:
		e = explanation{evaluate.ReducedSizeEvidence(run), evaluate.ReducedSizeFix(run)}
	}
	lacksRounds := f.Outcome == evaluate.NotMeasured || f.Reason == evaluate.TooFewSamples || f.Reason == evaluate.MissingRounds
	needsOwnRun := f.Reason == evaluate.RateUncertain || f.Reason == evaluate.UncountedRequests
	switch {
	case lacksRounds && run.StoppedEarly:
		e.fix = "run the check again with --fail-fast=false"
	case needsOwnRun && run.Prediction != nil:
		e.fix = checkThisLoad
	}
	if f.Reason == evaluate.UncountedRequests && run.Prediction != nil {
		e.text = "Messages share their fsyncs when a volume is busy, so the workload may need fewer"
	}
	return e
}

const checkThisLoad = "run a check of this load"

// reasons explains the outcome of a threshold where its value does not.
var reasons = map[evaluate.Reason]explanation{
	evaluate.RateUncertain:   {fix: "use a longer --duration to measure this volume more exactly"},
	evaluate.OnlyInWorstCase: {"That is the worst case of the model, and a check often measures much less", checkThisLoad},
	evaluate.BetweenTrials:   {"That follows from a heavier trial, but a lighter one did not fail", checkThisLoad},
	evaluate.Unmodeled:       {"The model does not cover that threshold", checkThisLoad},
	evaluate.Unexplained:     {"That was under the checked load, and the model does not explain it", checkThisLoad},
	evaluate.UnknownFsync:    {"That depends on the fsync latency, which is not published for this volume type", checkThisLoad},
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
		"raise the threshold on iops_share if this volume has no burst credits",
	},
	evaluate.OwnSaturation: {
		"That happened while storebench saturated the volume, which may have caused it",
		"run the check again, or use --profile soak, which watches for stalls for much longer",
	},
}

// DescribeObservation returns what was observed.
func DescribeObservation(run *results.Run, f evaluate.Finding) string {
	evidence := f.Check().Evidence
	switch {
	case f.Reason == evaluate.UnknownFsync, f.Reason == evaluate.Unmodeled:
		return "The threshold is " + f.Threshold.String()
	case f.IsThreshold() && f.Value == nil:
		return prose.FindingTitle(f) + " has no value"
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
	text := prose.FindingTitle(f) + ": " + describeResult(f)
	if median := f.Readings.Percentiles().P50; f.ID() == "fsync.p99" && median != nil {
		text += "; the median is " + prose.FormatMetric(metrics.Fsync, *median, units.Seconds)
	}
	return text
}

// describeResult returns a text such as "22.1 ms (threshold < 10 ms)", with any operations that were lost.
func describeResult(f evaluate.Finding) string {
	text := prose.WithDetail(prose.FormatObserved(f), "threshold "+prose.FormatThreshold(*f.Threshold))
	if f.Threshold.Stat.PerRound() {
		return text
	}
	return text + prose.WithPrefix("; ", f.Readings.Merged().DescribeLost())
}

// targetName returns what a run checked: "volume" or "cluster".
func targetName(run *results.Run) string {
	if run.ChecksCluster() {
		return "cluster"
	}
	return "volume"
}
