package checkreport

// This file names the problems that an answer does not lead with.

import (
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// otherProblem is a finding that an answer names besides its headline.
type otherProblem struct {
	evaluate.Finding
	volume Builder
}

// otherProblems returns the problems of the run, the worst first, without the steps that did not run and without the
// statistic and scope of leading.
func (r Builder) otherProblems(leading evaluate.Finding) (others []otherProblem) {
	for _, f := range r.Verdict.Problems() {
		if StatisticKey(f) != StatisticKey(leading) && r.OutcomeOf(f) != page.Skipped {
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
	return StatisticKey(o.Finding)
}

// withOthers returns p, which describes the finding leading, with the other problems of a number of volumes. Each gets a
// fix, unless an earlier one removes it too. leading is the zero value if p is about missing evidence.
func (p Problem) withOthers(leading evaluate.Finding, others []otherProblem, volumes int) Problem {
	given := []string{p.Remedy, ""}
	removed := slices.Clone(p.Removes)
	var notMeasured, exceeded, undecided []string
	p.alsoBesideTables = []string{}
	for _, same := range results.GroupBy(others, otherProblem.key) {
		// A run that has failed does not go on to decide whether a warning is a failure too.
		isFault := func(o otherProblem) bool { return o.IsFault() }
		if i := slices.IndexFunc(same, isFault); i > 0 && leading.Outcome == evaluate.Failed {
			same = same[i:]
		}
		o := same[0]
		p.AlsoTitles = append(p.AlsoTitles, prose.WithDetail(prose.FindingTitle(o.Finding), riskOf(o.Finding)))
		if o.IsThreshold() && o.Value == nil {
			notMeasured = append(notMeasured, prose.FindingTitle(o.Finding))
			continue
		}
		described := o.volume.Describe(o.Finding)
		text := summarizeProblem(same, described, volumes)
		// A hang, a stall or an I/O error explains slow operations, and a faster volume is no fix for it.
		isExplained := leading.Incident != nil && leading.IsFault() && o.IsThreshold() || isStall(leading) && followsStall(o.Finding)
		isFixed := slices.Contains(given, described.Remedy) || slices.Contains(removed, o.ID())
		needsAdvice := o.IsFault() && !isFixed && !isExplained
		switch {
		case needsAdvice:
			text = prose.Sentences(text, described.Remedy)
			given = append(given, described.Remedy)
			removed = append(removed, described.Removes...)
			p.alsoBesideTables = append(p.alsoBesideTables, text)
		case !o.IsThreshold():
			p.alsoBesideTables = append(p.alsoBesideTables, text)
		case o.IsFault() && o.AboutReplacement() && testedReplacement(o.volume.Run): // the line Replace has it
		case o.IsFault():
			exceeded = append(exceeded, nameProblem(same, volumes))
		default:
			undecided = append(undecided, nameProblem(same, volumes))
		}
		p.Also = append(p.Also, text)
	}
	list := func(heading string, names []string) string {
		return prose.WithPrefix(heading+": ", strings.Join(names, ", "))
	}
	if notMeasured != nil {
		p.Also = append(p.Also, prose.Sentences(list("Not measured", notMeasured)))
	}
	lists := prose.Sentences(list("Exceeded", exceeded), list("Undecided", undecided), list("Not measured", notMeasured))
	p.alsoBesideTables = prose.Unique(append(p.alsoBesideTables, lists))
	return p
}

// BriefOthers returns the line of a brief report that names the other problems. It is empty but not nil without any.
func (p Problem) BriefOthers() page.Lines {
	lines := page.Lines{}
	lines.Add("Also", prose.Sentences(strings.Join(p.AlsoTitles, ", ")))
	return lines
}

// summarizeProblem returns one sentence on problems with the same key: the worst result, and the other scopes that have
// the problem. described is the first of them.
func summarizeProblem(same []otherProblem, described Problem, volumes int) string {
	worst := same[0]
	text := prose.Capitalize(described.Claim.About(described.Subject.Name))
	switch {
	case worst.IsOverload() && worst.IsFault():
		text = describeExceeded(worst.Finding) + ", so the volume is overloaded"
	case worst.IsThreshold() && worst.IsFault():
		text = describeExceeded(worst.Finding)
	case worst.IsThreshold():
		text = prose.FindingTitle(worst.Finding) + " is undecided: " + describeResult(worst.Finding)
	}
	others := slices.DeleteFunc(scopesOf(same), func(scope string) bool { return scope == worst.Scope })
	text += prose.WithPrefix("; likewise for ", page.JoinNames(others))
	return prose.Sentences(prose.WithScope(prose.WithPrefix("On ", whereIs(same, volumes)), text))
}

// nameProblem returns a text such as "block write max (jobs and events) on nats-1:/data".
func nameProblem(same []otherProblem, volumes int) string {
	f := same[0].Finding
	f.Scope = page.JoinNames(scopesOf(same))
	return prose.FindingTitle(f) + prose.WithPrefix(" on ", whereIs(same, volumes))
}

func scopesOf(problems []otherProblem) (scopes []string) {
	for _, o := range problems {
		scopes = append(scopes, o.Scope)
	}
	return prose.Unique(scopes)
}

// whereIs names the volumes that have a problem, or counts them if their names are long. It returns "" if all of some
// number of volumes have it, or if it is not about a volume.
func whereIs(same []otherProblem, volumes int) string {
	const maxLength = 24
	var names []string
	for _, o := range same {
		names = append(names, o.volume.Run.Name)
	}
	names = prose.Unique(names)
	switch {
	case volumes == 1, len(names) == volumes, !same[0].AboutOneVolume():
		return ""
	case len(names) > 1 && len(page.JoinNames(names)) > maxLength:
		return units.Plural(len(names), "volume")
	}
	return page.JoinNames(names)
}

// riskOf returns what even the shortest answer must announce about a warning, or "".
func riskOf(f evaluate.Finding) string {
	switch {
	case f.MayKill():
		return "a server may be killed"
	case f.MayTimeOut() && f.Outcome.Status() == results.Warn:
		return "publishes may time out"
	}
	return ""
}
