package comparereport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

// answer returns the headline of a comparison, and what a reader must not miss. It names every candidate that
// regressed, failed or has no verdict.
func (c comparisonBuilder) answer() (lines page.Lines) {
	label := "Result"
	if c.Status != nil {
		label = prose.StatusLabel(*c.Status)
	}
	regressions := prose.Sentences(
		prose.WithPrefix("Regression in ", c.listRegressed(results.Fail)),
		prose.WithPrefix("Possible regression in ", c.listRegressed(results.Inconclusive)))
	unqualified := c.listUnqualified()
	first := c.Candidates[0]
	switch {
	case c.HasReference():
		lines.Add(label, c.referenceConclusion(regressions))
		if c.Status == nil || !first.Sustains() { // the headline of a gate names all but the reference
			lines.Add("Problems", unqualified)
		}
		for _, candidate := range c.gated() {
			if candidate.Regressed() && candidate.Sustains() && candidate.Problem != nil {
				answer := c.answers[candidate]
				lines.Add("Also", prose.WithScope(candidate.Name, prose.Sentences(answer.Headline(), answer.Cause)))
			}
		}
		lines.Add("Trade-off", c.describeTradeOff())
	case c.Recommended == "":
		lines.Add(label, prose.Sentences(regressions, c.whyNoChoice()))
		if len(c.Candidates) > 1 && !c.allFail() {
			lines.Add("Problems", unqualified)
		}
		if c.Unequal != nil {
			lines.Add("Fix", "Check all volumes with the same profile and flags.")
		}
	case len(c.Candidates) == 1:
		lines.Add(label, prose.Sentences(regressions, prose.WithScope(first.Name, c.answers[first].Headline()), first.Reason))
	case *c.Status > results.Warn: // the command requires every candidate to qualify
		lines.Add(label, prose.Sentences(regressions, prose.WithPrefix("Not every volume qualifies: ", unqualified)))
		lines.Add("Choose", c.describeChoice())
		lines = append(lines, c.costLines()...)
	default:
		lines.Add("Choose", c.describeChoice())
		lines.Add("Problems", unqualified)
		lines = append(lines, c.costLines()...)
	}
	return lines
}

// brief returns what follows the headline with -q. If no candidate qualifies, it says why the first does not.
func (c comparisonBuilder) brief(answer page.Lines) page.Lines {
	lines := slices.Clone(answer[1:])
	if first := c.Candidates[0]; !c.HasReference() && c.Unequal == nil && !first.Sustains() {
		lines.Add("Cause", prose.WithScope(first.Name, c.describeProblem(first)))
	}
	return lines
}

// noteLines returns what limits the answer.
func (c comparisonBuilder) noteLines() (lines page.Lines) {
	var notes, contended []string
	if c.Unequal == nil { // otherwise the headline names them
		notes = append(notes, prose.Capitalize(summarizeDifferences(c.Differences)))
	}
	for _, candidate := range c.Candidates {
		if candidate.CPUContention >= measure.CPUNoise {
			contended = append(contended, fmt.Sprintf("%s (%.0f%%)", candidate.Name, 100*candidate.CPUContention))
		}
	}
	notes = append(notes, prose.WithPrefix("CPU contention may have slowed ", page.JoinNames(contended)))
	if first := c.Candidates[0]; c.Recommended != "" && !first.Worst.Run.ChecksCluster() {
		run := first.Worst.Run
		if profiles.Screening(run.Profile.Duration) {
			notes = append(notes, "Such short checks only screen a volume")
		}
		if evaluate.Loosened(run) != nil {
			notes = append(notes, "A loosened threshold may hide a problem")
		}
		if first.Durability == system.DurabilityUnknown && run.Volume.Durability.Reason != "" {
			notes = append(notes, "It is unknown whether "+first.Name+" is durable")
		}
	}
	if !c.HasReference() {
		notes = append(notes, prose.WithPrefix("No baseline yet for ", c.listWithoutBaseline()))
	}
	lines.Add("Note", prose.Sentences(notes...))
	return lines
}

// listUnqualified names the candidates that have neither a PASS nor a WARN, those that failed first. A saved
// run that regressed is among them.
func (c comparisonBuilder) listUnqualified() string {
	var failed, others []string
	for _, candidate := range c.Candidates {
		switch {
		case candidate.Fails():
			failed = append(failed, prose.WithDetail(candidate.Name, formatVerdict(candidate)))
		case !candidate.Sustains():
			others = append(others, prose.WithDetail(candidate.Name, formatVerdict(candidate)))
		case candidate.Reason != "":
			others = append(others, prose.WithDetail(candidate.Name, "a result is missing"))
		case candidate.Gate == nil && candidate.Regressed():
			failed = append(failed, prose.WithDetail(candidate.Name, "regressed from its history"))
		}
	}
	return prose.Sentences(page.JoinNames(append(failed, others...)))
}

func (c comparisonBuilder) allFail() bool {
	return !slices.ContainsFunc(c.Candidates, func(candidate *compare.Candidate) bool { return !candidate.Fails() })
}

// whyNoChoice says why a ranking has no recommendation.
func (c comparisonBuilder) whyNoChoice() string {
	switch {
	case c.allFail():
		return "No volume qualifies: " + c.listUnqualified()
	case c.Unequal != nil:
		return "No volume can be chosen, because " + summarizeDifferences(c.Unequal)
	case len(c.Alternatives()) > 0:
		return "No volume can be chosen, because those that are fast enough may lose data"
	}
	return "No volume is known to sustain the workload"
}

// describeTradeOff returns both sides of the first trade-off between a candidate and the reference, or "".
func (c comparisonBuilder) describeTradeOff() string {
	i := slices.IndexFunc(c.Contrasts, compare.Contrast.IsTradeOff)
	if i < 0 {
		return ""
	}
	return prose.Sentences(describeGap(c.Contrasts[i].Advantage), describeGap(c.Contrasts[i].Drawback))
}

// listRegressed names every candidate whose gate has a regression and the given status, each with its changes.
func (c comparisonBuilder) listRegressed(status results.Status) string {
	var items []string
	for _, candidate := range c.gated() {
		g := checkreport.Gate{Gate: candidate.Gate}
		if g.Status == status && len(g.Regressions()) > 0 {
			items = append(items, prose.WithDetail(candidate.Name, checkreport.ListChanges(g.Regressions())))
		}
	}
	return strings.Join(items, ", ")
}

// listWithoutBaseline names every candidate whose history has no run to compare with.
func (c comparisonBuilder) listWithoutBaseline() string {
	var names []string
	for _, candidate := range c.gated() {
		if g := (checkreport.Gate{Gate: candidate.Gate}); !g.HasBaseline() {
			names = append(names, candidate.Name)
		}
	}
	return strings.Join(names, ", ")
}

// referenceConclusion returns the headline of a comparison with a reference, given the sentences on its regressions.
func (c comparisonBuilder) referenceConclusion(regressions string) string {
	var failed, undecided []*compare.Candidate
	var worse, better []string
	for _, candidate := range c.gated() {
		changes := candidate.Gate.Changes
		switch {
		case candidate.Fails():
			failed = append(failed, candidate)
		case !candidate.Sustains():
			undecided = append(undecided, candidate)
		}
		worse = append(worse, prose.WithPrefix(candidate.Name+": ", checkreport.ListChanges(results.ChangesWith(changes, results.Worse))))
		better = append(better, prose.WithPrefix(candidate.Name+": ", checkreport.ListChanges(results.ChangesWith(changes, results.Better))))
	}
	differences := prose.Sentences(
		prose.WithPrefix("Worse in ", strings.Join(prose.Unique(worse), "; ")),
		prose.WithPrefix("Better in ", strings.Join(prose.Unique(better), "; ")))
	switch {
	case c.Status == nil:
		return cmp.Or(differences, "No change from "+c.Reference+" beyond the noise.")
	case *c.Status > results.Warn: // smaller changes would only distract
		differences = ""
	}
	return prose.Sentences(
		prose.WithPrefix("Failure in ", c.nameWithProblem(failed)), regressions,
		prose.WithPrefix("No verdict for ", c.nameWithProblem(undecided)), c.baselineConclusion(), differences)
}

// nameWithProblem names candidates that did not pass. A single one gets the headline of its own report.
func (c comparisonBuilder) nameWithProblem(candidates []*compare.Candidate) string {
	var names []string
	for _, candidate := range candidates {
		names = append(names, candidate.Name)
	}
	if len(candidates) != 1 {
		return page.JoinNames(names)
	}
	answer := c.answers[candidates[0]]
	return names[0] + prose.WithPrefix(": ", cmp.Or(prose.Sentences(answer.Claim.About(answer.Subject.Name)), prose.Uncapitalize(candidates[0].Reason)))
}

// baselineConclusion states that a gate against the reference passed, or why the reference is no baseline. Otherwise
// it returns "".
func (c comparisonBuilder) baselineConclusion() string {
	g := checkreport.Gate{Gate: c.gated()[0].Gate} // all have the same threshold, and the same baseline unless that is a fork
	hasOnlyForks := func(candidate *compare.Candidate) bool {
		return candidate.Gate.Baseline.Earlier > 0 && candidate.Gate.Baseline.Comparable == 0
	}
	switch {
	case slices.ContainsFunc(c.gated(), hasOnlyForks):
		return "The gate cannot pass, because " + c.Reference +
			" ran a fork of nats-server, which is no baseline for the stock build"
	case !g.HasBaseline():
		return "The gate cannot pass, because every run of " + c.Reference + " " + checkreport.WhyNotGood
	case *c.Status == results.Pass:
		return "No regression" + g.Allowance() + " from " + c.Reference
	}
	return ""
}
