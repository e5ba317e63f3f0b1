package checkreport

// This file has the lines of an answer, for a check and for a prediction. An answer has two parts: the load, and the replacement
// of a server.

import (
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// answerLines returns the answer that leads with a problem, and the lines that follow its headline in a brief report. Both lack
// the caveats.
func (r Builder) answerLines(worst Problem) (answer, brief page.Lines) {
	answer.Add(prose.StatusLabel(r.Verdict.Status), r.decision(worst))
	leading := r.LeadingFinding()
	keepsPromise := r.Verdict.Status == results.Warn && r.describePromise() != "" && !r.ignoresSlowReplacement()
	if keepsPromise && !leading.AboutColdStart() && !leading.MayTimeOut() { // the impact is that of a failure
		worst.Impact = ""
	}
	if r.hasTwoParts() {
		answer.Add("Load", marked(r.loadStatus(), r.describeLoad()))
		answer.Add("Replace", marked(r.whole.StatusOf(evaluate.Finding.AboutReplacement), r.describeReplacementCost()))
		if partsExplain(leading) {
			worst.Cause = ""
		}
	}
	answer = append(answer, worst.Lines()...)

	brief = worst.BriefOthers()
	if r.lacksEvidence() { // the headline does not say what is missing
		brief.Add("Cause", worst.Cause)
	}
	brief.Add("Fix", worst.Fix)
	return answer, brief
}

// partsExplain reports whether the lines Load and Replace have the figures of the cause of a problem.
func partsExplain(f evaluate.Finding) bool {
	if f.Rule == evaluate.RuleMemory {
		return f.Reason != evaluate.LowGoMemLimit && f.Reason != evaluate.UnknownTopSpeed
	}
	return f.Metric() == metrics.ReplacementTime && f.IsFault() && !f.Threshold.Custom
}

func marked(status results.Status, text string) string {
	return report.OutcomeOfStatus(status).Mark() + " " + text
}

// decision returns the headline of the answer. A warning allows the use of what was tested, unless that may lose data.
func (r Builder) decision(worst Problem) string {
	tested := testedIn(r.Run).Name
	switch {
	case slices.ContainsFunc(r.Verdict.Problems(), evaluate.Finding.AboutDurability):
	case r.Verdict.Status == results.Warn:
		return prose.Sentences("You can use " + tested + ", but " + worst.Claim.About(worst.Subject.pronoun))
	case r.LeadingFinding().AboutReplacement() && r.loadStatus() <= results.Warn:
		return prose.Sentences(prose.Capitalize(tested) + " can sustain the load, but " + worst.Claim.About(worst.Subject.pronoun))
	}
	return worst.Headline()
}

// loadStatus returns the verdict on running servers, which leaves out restarts, replacements and the history.
func (r Builder) loadStatus() results.Status {
	status := r.whole.StatusOf(isAboutLoad)
	if r.Verdict.Missing.Any() {
		return max(status, results.Incomplete)
	}
	return status
}

func isAboutLoad(f evaluate.Finding) bool {
	return !f.AboutReplacement() && !f.AboutColdStart() && f.Rule != evaluate.RuleRegression
}

// explainLoadMark names the problem of the load, or returns "" if it has none, or if the headline or the figures show it.
func (r Builder) explainLoadMark() string {
	problems := r.whole.Problems()
	worst := slices.IndexFunc(problems, isAboutLoad)
	if worst < 0 || isAboutLoad(r.LeadingFinding()) {
		return ""
	}
	f := problems[worst]
	if f.Rule == evaluate.RuleMemory || f.Metric().Is(metrics.Utilization) {
		return ""
	}
	return "but see " + prose.FindingTitle(f)
}

// hasTwoParts reports whether the run has measured enough to judge a replacement beside the load.
func (r Builder) hasTwoParts() bool {
	return r.recovery != nil && r.recovery.Replacement != nil && testedReplacement(r.Run) && !r.InterruptedWithoutFault()
}

// describeLoad returns what the steady load takes of the volumes and of the memory.
func (r Builder) describeLoad() string {
	var used []string
	for _, s := range r.Situations.Rows {
		if s.Kind.IsSteady() && s.Used() > 0 {
			used = append(used, prose.FormatUtilization(s.Used())+" of the "+limitWords[s.Kind.Utilization()].name)
		}
	}
	underLoad := func(f evaluate.Finding) bool { return !f.AboutReplacement() }
	memory := r.describeMemoryNeed(r.recovery.Memory.Steady, underLoad)
	return strings.Join(prose.Unique([]string{page.JoinNames(used), memory, r.explainLoadMark()}), "; ")
}

// describeReplacementCost returns the time of a replacement, the wait of the clients, and the memory of the new server.
func (r Builder) describeReplacementCost() string {
	replacement := *r.recovery.Replacement
	for _, s := range r.Situations.Rows {
		if f := s.Finding; s.Kind == capacity.Replacement && f != nil && f.Reason == evaluate.RateUncertain {
			replacement.Wait = max(replacement.Wait, f.Bound)
		}
	}
	wait := describeWait(replacement)
	memory := r.describeMemoryNeed(r.recovery.Memory.Catchup, evaluate.Finding.AboutReplacement)
	var duration string
	switch {
	case replacement.Never:
		duration = "never ends"
	case replacement.SizeKnown:
		duration = "takes " + prose.FormatWholeSeconds(max(1, replacement.Seconds))
	default:
		memory = strings.Replace(memory, " of memory", " of memory for big streams", 1)
	}
	cost := strings.Join(prose.Unique([]string{duration, wait, memory}), "; ")
	if s := r.rehearsal(); s != nil && !s.Overrules {
		return "by the model, " + cost
	}
	return cost
}

// describeMemoryNeed returns what a server needs in one part of the answer, and its limit if that is a problem of this part.
func (r Builder) describeMemoryNeed(need workload.MemoryRange, isOfPart func(evaluate.Finding) bool) string {
	for _, f := range r.Verdict.Problems() {
		if f.Rule != evaluate.RuleMemory || !isOfPart(f) || f.Reason == evaluate.LowGoMemLimit {
			continue
		}
		needs := "a server needs " + evaluate.FormatMemoryRange(f.Low, f.Bound) + " of memory"
		if f.Reason == evaluate.LacksGoMemLimit {
			needs += " without GOMEMLIMIT"
		}
		limit := prose.FormatBytes(int64(*f.Value))
		if f.Outcome == evaluate.Warned {
			return needs + ", and may be killed at " + limit
		}
		return needs + ", and has " + limit
	}
	text := prose.FormatBytes(int64(need.WithGoMemLimit)) + " of memory"
	server := r.Run.Workload.Server
	lacksGoMemLimit := server.HasMemoryLimit() && server.GoMemLimit == 0
	if lacksGoMemLimit && r.Run.Prediction == nil { // the screen of a plan has no room
		text += " with GOMEMLIMIT"
	}
	return text
}

// Prediction is the answer of a check, for a load that has not run.
type Prediction struct {
	Problem Problem
	// Answer starts with the verdict. Brief follows that in a brief report. Both end with Caveats, which they do not include.
	Answer, Brief, Caveats page.Lines
	Checks                 []page.Check
	// Situations explains the verdict, and AllChecks has every threshold.
	Situations, AllChecks page.Part
}

// OfPrediction puts a predicted verdict into words.
func OfPrediction(predicted capacity.Predicted) (p Prediction) {
	var r Builder
	if predicted.Run.Together() {
		volumes := volumesBuilderOf(predicted.Judged, predicted.Volumes)
		r = volumes.Worst
		p = Prediction{Problem: volumes.Answer(), Checks: volumes.checks(), Situations: r.SituationsPart(volumes.problemRows())}
	} else {
		r = BuilderOf(predicted.Run, predicted.Verdict)
		p = Prediction{Problem: r.WorstProblem(), Checks: r.checks(), Situations: r.SituationsPart(r.ProblemRows())}
	}
	p.AllChecks = r.allChecksPart()
	p.Caveats = slices.DeleteFunc(r.Caveats(), func(l page.Line) bool { return l.Name == "Recorded" }) // the page has that verdict
	p.Answer, p.Brief = r.answerLines(p.Problem)
	p.Answer[0].Value = "Prediction: " + prose.Uncapitalize(p.Answer[0].Value)
	return p
}
