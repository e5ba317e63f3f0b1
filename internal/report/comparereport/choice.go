package comparereport

// This file has the sentences on the volume that a ranking recommends: why to choose it, and what that costs.

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
)

// describeChoice names the recommended candidate, with the figure by which it ranks above the runner-up.
func (c comparisonBuilder) describeChoice() string {
	first := c.Candidates[0]
	if first.Tied {
		return c.describeTie()
	}
	second, criterion := c.RunnerUp()
	if criterion == compare.ByUtilization {
		if second.Utilization == nil {
			return prose.Sentences(first.Name, "The utilization of "+second.Name+" was not measured")
		}
		return prose.Sentences(first.Name, compareUtilization("It", first, second, second.Utilization.Metric))
	}

	if criterion == compare.ByRegression {
		changes := checkreport.ListChanges(second.RegressionGate().Regressions())
		return prose.Sentences(prose.WithDetail(first.Name+", because "+second.Name+" has regressed from its earlier runs", changes))
	}

	deciding := slices.DeleteFunc(second.Problems(), func(f evaluate.Finding) bool {
		if criterion == compare.ByDurability {
			return !f.AboutDurability()
		}
		return f.Outcome.Status() != *second.Verdict
	})
	hasVerdict := second.Sustains() || second.Fails()
	if !hasVerdict || len(deciding) == 0 {
		return prose.Sentences(first.Name, "No other volume is known to be safe and fast enough")
	}
	f := checkreport.LeadingProblem(deciding)
	headline := headlineAbout(second.Name, checkreport.Describe(second.Worst.Run, f))
	return prose.Sentences(first.Name+", because "+headline, compareFinding(f, second, first))
}

// describeTie names the candidates that could rank first in another run.
func (c comparisonBuilder) describeTie() string {
	var names []string
	for _, candidate := range c.Candidates {
		if candidate.Tied {
			names = append(names, candidate.Name)
		}
	}
	const reason = "These runs do not show which has more capacity to spare"
	if len(names) == 2 {
		return prose.Sentences(names[0]+" or "+names[1], reason)
	}
	return prose.Sentences("Any of "+page.JoinNames(names), reason)
}

// costLines returns what speaks against the recommended candidate: its worst problem, and the first respect in which
// another candidate that qualifies is better.
func (c comparisonBuilder) costLines() (lines page.Lines) {
	first := c.Candidates[0]
	subject := "It"
	if first.Tied {
		subject = first.Name
	}
	var texts []string
	add := func(p checkreport.Problem, figures string) {
		texts = append(texts, prose.Sentences(capitalizeUnless(subject, headlineAbout(subject, p)), figures))
	}

	var worst evaluate.Finding
	if problems := first.Problems(); len(problems) > 0 {
		worst = checkreport.LeadingProblem(problems)
	}
	avoided, other := c.avoidableProblem()
	isWorstAvoidable := avoided != nil && checkreport.StatisticKey(*avoided) == checkreport.StatisticKey(worst)
	hasCondition := evaluate.Verdict{Findings: first.Findings}.AssumesSeparateBackends()
	if !isWorstAvoidable && (first.Problem != nil || hasCondition) {
		add(c.answers[first], "")
	}
	if avoided != nil {
		add(checkreport.Describe(first.Worst.Run, *avoided), compareFinding(*avoided, first, other))
	} else {
		texts = append(texts, c.describeDrawback(subject))
	}
	lines.Add("But", prose.Sentences(texts...))
	return lines
}

// avoidableProblem returns a problem of the first candidate, and an alternative that does not have it. Both are nil if
// there is none.
func (c comparisonBuilder) avoidableProblem() (*evaluate.Finding, *compare.Candidate) {
	for _, other := range c.Alternatives() {
		if f := c.Candidates[0].ProblemAvoidedBy(other); f != nil {
			return f, other
		}
	}
	return nil, nil
}

// describeDrawback returns the latency in which an alternative is ahead of the first candidate by most, or else a
// resource of which one has more. In a tie, it adds the latency in which the first is ahead. It may return "".
func (c comparisonBuilder) describeDrawback(subject string) string {
	first := c.Candidates[0]
	var drawbacks, advantages []*compare.Gap
	for _, other := range c.Alternatives() {
		i := slices.IndexFunc(c.Contrasts, func(contrast compare.Contrast) bool { return contrast.Candidate == other.Name })
		if i < 0 {
			continue
		}
		drawbacks = append(drawbacks, c.Contrasts[i].Advantage)
		if other.Tied {
			advantages = append(advantages, c.Contrasts[i].Drawback)
		}
	}
	if text := prose.Sentences(describeGap(largestOf(drawbacks)), describeGap(largestOf(advantages))); text != "" {
		return text
	}
	for _, other := range c.Alternatives() {
		if u := first.ScarcerThan(other); u != nil {
			return compareUtilization(subject, first, other, u.Metric)
		}
	}
	return ""
}

// largestOf returns the largest of the gaps that are not nil, or nil.
func largestOf(gaps []*compare.Gap) (largest *compare.Gap) {
	for _, g := range prose.Unique(gaps) {
		if largest == nil || g.Factor() > largest.Factor() {
			largest = g
		}
	}
	return largest
}

// compareFinding compares the value of a candidate's finding with that of another candidate. It returns "" unless both
// have a value.
func compareFinding(f evaluate.Finding, own, other *compare.Candidate) string {
	theirs := other.Counterpart(f)
	if !f.IsThreshold() || f.Value == nil || theirs == nil || theirs.Value == nil {
		return ""
	}
	if own.UtilizationOf(f.Metric()) != nil && f.Uses != nil {
		return compareUtilization(own.Name, own, other, f.Metric())
	}
	text := compareValues("The "+prose.FindingTitle(f), prose.FormatObserved(f), own.Name, prose.FormatObserved(*theirs), other.Name)
	return prose.WithDetail(text, "threshold "+prose.FormatThreshold(*f.Threshold))
}

// compareUtilization compares how much of a resource two candidates have. subject stands for own.
func compareUtilization(subject string, own, other *compare.Candidate, m metrics.Metric) string {
	a, b := own.UtilizationOf(m), other.UtilizationOf(m)
	inPercent := compareValues("The "+m.Title(), formatUsed(a), own.Name, formatUsed(b), other.Name)
	if a == nil || b == nil || a.Uses == nil || b.Uses == nil {
		return inPercent
	}
	// The need is measured too, so it can differ by more than the capacity does.
	neededByA, capacityOfA := evaluate.Finding{Uses: a.Uses}.NeededAndMeasured()
	neededByB, capacityOfB := evaluate.Finding{Uses: b.Uses}.NeededAndMeasured()
	if (capacityOfA > capacityOfB) != (a.Value < b.Value) {
		return inPercent
	}
	needed := neededByA
	if b.Value > a.Value {
		needed = neededByB
	}
	return fmt.Sprintf("%s has %s, while %s has %s and the workload needs %s",
		subject, formatMeasured(m, capacityOfA, a.Uses), other.Name, formatMeasured(m, capacityOfB, b.Uses), prose.FormatCapacity(m, needed))
}

// formatMeasured formats the capacity behind a utilization, and marks a lower bound.
func formatMeasured(utilization metrics.Metric, capacity float64, uses []evaluate.Use) string {
	if slices.ContainsFunc(uses, func(u evaluate.Use) bool { return u.Capacity.AtLeast }) {
		return "≥ " + prose.FormatCapacity(utilization, capacity)
	}
	return prose.FormatCapacity(utilization, capacity)
}

// headlineAbout returns the headline of a problem as a clause about a candidate, which is a name or "It".
func headlineAbout(candidate string, p checkreport.Problem) string {
	switch {
	case p.Subject == checkreport.ThisVolume && p.Claim.Predicate != "":
		return p.Claim.About(candidate)
	case candidate == "It":
		return p.Claim.About(p.Subject.Name)
	}
	return "on " + candidate + ", " + p.Claim.About(p.Subject.Name)
}

// capitalizeUnless capitalizes a sentence unless it begins with a name, whose case must not change.
func capitalizeUnless(name, sentence string) string {
	if strings.HasPrefix(sentence, name+" ") {
		return sentence
	}
	return prose.Capitalize(sentence)
}
