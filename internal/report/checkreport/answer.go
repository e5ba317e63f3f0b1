package checkreport

// This file has the lines of an answer, for a check and for a prediction. An answer has two parts: the load, and the replacement
// of a server.

import (
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// answerLines returns the answer that leads with a problem, and the lines that follow its headline in a brief report.
func (r Builder) answerLines(worst Problem) (answer, brief page.Lines) {
	answer.Add(prose.StatusLabel(r.Verdict.Status), r.decision(worst))
	parts := r.twoParts()
	expectation := r.describeExpectation()
	leading := r.LeadingFinding()
	if expectation != "" && !leading.AboutColdStart() { // it has the impact on running clients, with figures
		worst.Impact = ""
	}
	answer = slices.Concat(answer, parts, worst.Lines())
	answer.Add("Expect", expectation)

	brief = worst.BriefOthers()
	brief.Add("Fix", worst.Fix)
	return append(answer, r.Caveats()...), append(brief, r.Caveats()...)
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

// loadStatus returns the verdict apart from the replacement of a server.
func (r Builder) loadStatus() results.Status {
	status := r.whole.StatusOf(func(f evaluate.Finding) bool { return !f.AboutReplacement() && f.Rule != evaluate.RuleRegression })
	if r.Verdict.Missing.Any() {
		return max(status, results.Incomplete)
	}
	return status
}

// twoParts returns a line on the load and one on a replacement, each with its own verdict. It returns nothing if no stream
// is replicated, or if the run has not measured enough to judge a replacement.
func (r Builder) twoParts() (lines page.Lines) {
	if r.recovery == nil || r.recovery.Replacement == nil || !testedReplacement(r.Run) {
		return nil
	}
	var load []string
	for _, s := range r.Situations.Rows {
		if s.Kind.IsSteady() && s.Used() > 0 {
			load = append(load, prose.FormatUtilization(s.Used())+" of the "+limitWords[s.Kind.Utilization()].name)
		}
	}
	memory := r.recovery.Memory
	steady := prose.FormatBytes(int64(memory.Steady.WithGoMemLimit)) + " of memory"
	lacksGoMemLimit := func(f evaluate.Finding) bool { return f.Reason == evaluate.LacksGoMemLimit && !f.AboutReplacement() }
	if slices.ContainsFunc(r.Verdict.Findings, lacksGoMemLimit) {
		steady = prose.FormatBytes(int64(memory.Steady.WithoutGoMemLimit)) + " without GOMEMLIMIT"
	}
	load = append(load, steady)
	lines.Add("Load", prose.StatusLabel(r.loadStatus())+": "+strings.Join(load, ", "))

	var costs []string
	replacement := r.recovery.Replacement
	switch {
	case replacement.Never:
		costs = append(costs, "never ends")
	case replacement.SizeKnown:
		costs = append(costs, "takes "+units.FormatEstimate(replacement.Seconds))
	}
	costs = append(costs, describeWait(*replacement), prose.FormatBytes(int64(memory.Catchup.WithGoMemLimit))+" of memory")
	if !replacement.SizeKnown {
		costs[len(costs)-1] += " for big streams"
	}
	lines.Add("Replace", prose.StatusLabel(r.whole.StatusOf(evaluate.Finding.AboutReplacement))+": "+strings.Join(prose.Unique(costs), ", "))
	return lines
}

// Prediction is the answer of a check, for a load that has not run.
type Prediction struct {
	Problem Problem
	// Answer starts with the verdict. Brief follows that in a brief report.
	Answer, Brief page.Lines
	Checks        []page.Check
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
		var problems []ProblemRow
		for _, f := range r.ProblemFindings() {
			problems = append(problems, ProblemRow{Finding: f})
		}
		p = Prediction{Problem: r.WorstProblem(), Checks: r.checks(), Situations: r.SituationsPart(problems)}
	}
	p.AllChecks = r.allChecksPart()
	p.Answer, p.Brief = r.answerLines(p.Problem)
	p.Answer[0].Value = "Prediction: " + prose.Uncapitalize(p.Answer[0].Value)
	return p
}
