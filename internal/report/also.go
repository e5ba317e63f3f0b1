package report

// This file names the problems that an answer does not lead with.

import (
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// otherProblem is a finding that an answer names besides its headline.
type otherProblem struct {
	evaluate.Finding
	volume checkBuilder
	// isFixed reports that the fix for a shared limit removes the problem.
	isFixed bool
}

// otherProblems returns the problems of the run, the worst first, without the steps that did not run and without the
// statistic and scope of leading.
func (r checkBuilder) otherProblems(leading evaluate.Finding) (others []otherProblem) {
	for _, f := range r.Verdict.Problems() {
		if statisticKey(f) != statisticKey(leading) && r.outcomeOf(f) != page.Skipped {
			others = append(others, otherProblem{Finding: f, volume: r})
		}
	}
	return others
}

// key is the same for the problems that share a sentence: those of one statistic, or of one rule and scope.
func (o otherProblem) key() findingKey {
	if o.IsThreshold() {
		return findingKey{id: o.ID()}
	}
	return statisticKey(o.Finding)
}

// withOthers returns p, which describes the finding leading, with the other problems of a number of volumes. Each gets a
// fix, unless an earlier one removes it too. leading is the zero value if p is about missing evidence.
func (p problem) withOthers(leading evaluate.Finding, others []otherProblem, volumes int) problem {
	given := []string{p.remedy}
	var notMeasured []string
	for _, same := range results.GroupBy(others, otherProblem.key) {
		// A run that has failed does not go on to decide whether a warning is a failure too.
		isFault := func(o otherProblem) bool { return o.IsFault() }
		if i := slices.IndexFunc(same, isFault); i > 0 && leading.Outcome == evaluate.Failed {
			same = same[i:]
		}
		o := same[0]
		p.alsoTitles = append(p.alsoTitles, findingTitle(o.Finding))
		if o.IsThreshold() && o.Value == nil {
			notMeasured = append(notMeasured, findingTitle(o.Finding))
			continue
		}
		described := o.volume.describe(o.Finding)
		text := summarizeProblem(same, described.Headline, volumes)
		// A hang or an I/O error explains slow operations, and a faster volume is no fix for it.
		followsIncident := leading.Incident != nil && leading.IsFault() && o.IsThreshold()
		isFixed := o.isFixed || leading.Rule == evaluate.RuleMemory && joinsVolumeFix(o.volume.Run, o.Finding)
		if o.IsFault() && !isFixed && !followsIncident && !slices.Contains(given, described.remedy) {
			text = sentences(text, described.remedy)
			given = append(given, described.remedy)
		}
		p.Also = append(p.Also, text)
	}
	if notMeasured != nil {
		p.Also = append(p.Also, sentences("Not measured: "+strings.Join(notMeasured, ", ")))
	}
	return p
}

// briefOthers returns the line of a brief report that names the other problems. It is empty but not nil without any.
func (p problem) briefOthers() page.Lines {
	lines := page.Lines{}
	lines.Add("Also", sentences(strings.Join(p.alsoTitles, ", ")))
	return lines
}

// summarizeProblem returns one sentence on problems with the same key: the worst result, and the other scopes that have
// the problem. It names the volumes unless all of them have it.
func summarizeProblem(same []otherProblem, headline string, volumes int) string {
	worst := same[0]
	text := strings.TrimSuffix(headline, ".")
	switch {
	case worst.IsOverload() && worst.IsFault():
		text = describeExceeded(worst.Finding) + ", so the volume is overloaded"
	case worst.IsThreshold() && worst.IsFault():
		text = describeExceeded(worst.Finding)
	case worst.IsThreshold():
		text = findingTitle(worst.Finding) + " is undecided: " + describeResult(worst.Finding)
	}
	var scopes, names []string
	for _, o := range same {
		if o.Scope != worst.Scope {
			scopes = append(scopes, o.Scope)
		}
		names = append(names, o.volume.Run.Name)
	}
	text += withPrefix("; likewise for ", page.JoinNames(unique(scopes)))
	names = unique(names)
	if volumes > 1 && len(names) < volumes && worst.Rule != evaluate.RuleRegression {
		text = "On " + page.JoinNames(names) + ": " + text
	}
	return sentences(text)
}
