package report

// This file has the sentences of the answer on several volumes.

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// limitWords has the name of the resource behind each utilization, and the words for a lack of it.
var limitWords = map[metrics.Metric]struct{ name, lack, unit string }{
	metrics.IOPSUtilization:       {"IOPS", "too few IOPS", " IOPS"},
	metrics.ThroughputUtilization: {"throughput", "too little throughput", ""},
}

// answer describes what decides the verdict, and names the other problems of all volumes.
func (r volumesBuilder) answer() problem {
	if r.worst.interruptedWithoutFault() {
		return r.worst.headlineProblem()
	}
	leading := r.worst.leadingFinding()
	return r.headlineProblem().withOthers(leading, r.otherProblems(leading), len(r.volumes))
}

// otherProblems returns the problems of all volumes that the headline on leading does not cover, the worst first.
func (r volumesBuilder) otherProblems(leading evaluate.Finding) []otherProblem {
	_, blamesSharedLimit := r.describeSharedLimit(leading)
	var covered evaluate.Finding
	if blamesSharedLimit || r.allHave(leading) {
		covered = leading
	}
	others := r.worst.otherProblems(leading)
	for _, v := range r.volumes {
		if v.Run.Name != r.worst.Run.Name {
			others = append(others, v.otherProblems(covered)...)
		}
	}
	others = slices.DeleteFunc(others, func(o otherProblem) bool {
		return r.worst.outcomeOf(o.Finding) == page.Skipped || r.lostEarly(o.Finding)
	})
	slices.SortStableFunc(others, func(a, b otherProblem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
	for i, o := range others {
		others[i].isFixed = blamesSharedLimit && capacity.SharedShortages(o.volume.Run, o.Finding, r.combined) != nil
	}
	return others
}

// headlineProblem describes a shared limit, or else the problem of the worst volume.
func (r volumesBuilder) headlineProblem() problem {
	p := r.worst.headlineProblem()
	switch {
	case r.worst.Verdict.Status == results.Pass:
		return problem{Headline: "These volumes can sustain the workload together."}
	case r.worst.lacksEvidence():
		p.Headline = strings.Replace(p.Headline, "this volume", "these volumes", 1)
		return p
	}
	leading := r.worst.leadingFinding()
	if shared, explains := r.describeSharedLimit(leading); explains {
		shared.Impact = p.Impact
		return shared
	}
	subject := "The volume " + r.worst.Run.Name
	switch {
	case leading.Rule == evaluate.RuleRegression:
		subject = "This set of volumes"
	case r.allHave(leading):
		subject = "Each of these volumes"
		p.Cause = withPrefix("On "+r.worst.Run.Name+": ", p.Cause)
	case !strings.HasPrefix(p.Headline, "This volume"):
		p.Cause = withPrefix("On "+r.worst.Run.Name+": ", p.Cause)
	}
	if rest, found := strings.CutPrefix(p.Headline, "This volume's "); found {
		p.Headline = "On " + uncapitalize(subject) + ", " + rest
	}
	p.Headline = strings.Replace(p.Headline, "This volume", subject, 1)
	return p
}

// allHave reports whether every volume has a finding like f.
func (r volumesBuilder) allHave(f evaluate.Finding) bool {
	isSame := func(other evaluate.Finding) bool { return other.ID() == f.ID() && other.Outcome == f.Outcome }
	lacksIt := func(v checkBuilder) bool { return !slices.ContainsFunc(v.Verdict.Findings, isSame) }
	return !slices.ContainsFunc(r.volumes, lacksIt)
}

// describeSharedLimit describes a finding of the worst volume as the effect of a shared limit. It returns false unless
// the volumes share one that is below what they require together.
func (r volumesBuilder) describeSharedLimit(f evaluate.Finding) (_ problem, explains bool) {
	short := capacity.SharedShortages(r.worst.Run, f, r.combined)
	if len(short) == 0 {
		return problem{}, false
	}
	var lacks, causes, required, requiredOfEach []string
	for _, s := range short {
		words := limitWords[s.Metric]
		format := func(value float64) string { return formatCapacity(s.Metric, value, false) }
		lacks = append(lacks, words.lack)
		required = append(required, format(s.Required)+words.unit)
		requiredOfEach = append(requiredOfEach, format(s.RequiredAlone)+words.unit)
		causes = append(causes, fmt.Sprintf("One volume alone has %s%s. All %d together have %s, and need %s",
			format(s.Shared.Alone), words.unit, len(s.SharedBy), format(s.Shared.Together), format(s.Shared.Needed)))
	}
	// Unless the need exceeds the capacity, the sentences above do not show the problem.
	if f.Metric() == metrics.WritebackWait {
		causes = append(causes, "A stream waits for "+describeResult(f)+" when Linux writes back the data of all servers at once")
	} else if !f.IsOverload() {
		causes = append(causes, capitalize(findingTitle(f))+": "+describeResult(f))
	}
	sharedBy := short[0].SharedBy
	lack := page.JoinNames(lacks)
	if f.Outcome == evaluate.Warned {
		lack += " to spare"
	}
	return problem{
		Headline: fmt.Sprintf("%s share a limit, and have %s for %d servers.", r.subjectOf(sharedBy), lack, len(sharedBy)),
		Cause:    sentences(causes...),
		Fix: fmt.Sprintf("Give the backend %s for these volumes, or give each server its own disks with %s.",
			page.JoinNames(required), page.JoinNames(requiredOfEach)),
	}, true
}

// subjectOf returns the subject of a sentence about the volumes with some names.
func (r volumesBuilder) subjectOf(names []string) string {
	if len(names) == len(r.volumes) {
		return "These volumes"
	}
	return "The volumes " + page.JoinNames(names)
}

// backendLines say whether the volumes share a limit, and whether one is slower than the others.
func (r volumesBuilder) backendLines() (lines page.Lines) {
	byLimit := map[evaluate.Sharing][]string{}
	var particular []string
	for _, c := range r.combined {
		name := limitWords[c.Metric].name
		switch {
		case c.Limit == evaluate.SharedLimit && len(c.SharedBy) < len(r.volumes):
			particular = append(particular, r.subjectOf(c.SharedBy)+" share a limit on "+name)
		case c.Limit == evaluate.SharingUnknown && !c.TogetherAtLeast:
			particular = append(particular, "Only one volume lost "+name+" while the others were busy, so it is unknown whether they share that")
		default:
			byLimit[c.Limit] = append(byLimit[c.Limit], name)
		}
		for _, volume := range c.Slower {
			particular = append(particular, fmt.Sprintf("%s has much lower %s than the others, even alone", volume, name))
		}
	}
	var texts []string
	add := func(limit evaluate.Sharing, format string) {
		if names := byLimit[limit]; names != nil {
			texts = append(texts, fmt.Sprintf(format, page.JoinNames(names)))
		}
	}
	add(evaluate.SharedLimit, "The volumes share a limit on %s")
	add(evaluate.SeparateLimits, "Each volume keeps its %s while the others are busy")
	add(evaluate.SharingUnknown, "The CPUs limited the test of %s, so it is unknown whether the volumes share that")
	if !r.worst.interruptedWithoutFault() {
		lines.Add("Backend", sentences(slices.Concat(texts, particular)...))
	}
	return lines
}

// assumed returns what the verdict rests on, and the user may not expect.
func (r volumesBuilder) assumed() []string {
	return slices.Concat(r.oneFileSystemAssumption(), r.busiestLoadAssumption())
}

// oneFileSystemAssumption states that the volumes qualify as directories of one file system, if the writeback wait would be
// longer on several.
func (r volumesBuilder) oneFileSystemAssumption() []string {
	run := r.worst.Run
	burst := run.Workload.WritebackBurst()
	isShortened := run.Volume.LimitsWriteback() && burst.PartOfEach(run.OnQueue()) != burst
	if !isShortened || r.worst.Verdict.Status > results.Warn {
		return nil
	}
	return []string{"the servers store on one file system, as tested. If each has its own on this backend, their bursts of " +
		"writeback are larger, so test those"}
}

// busiestLoadAssumption states that the volumes carried more than the cluster's load, if that may have cost them their pass.
func (r volumesBuilder) busiestLoadAssumption() []string {
	factors := r.worst.Run.Workload.ClusterFactors()
	excess := float64(len(r.volumes)) / min(factors.IOPS, factors.Throughput)
	sharesLimit := slices.ContainsFunc(r.combined, func(c evaluate.CombinedCapacity) bool { return c.Limit == evaluate.SharedLimit })
	if excess < workload.Margin || !sharesLimit || r.worst.Verdict.Status == results.Pass {
		return nil
	}
	return []string{fmt.Sprintf("any server can be the busiest, so each volume had that load. Together they had up to %.1f "+
		"times the load of the cluster. For its total, give the same workload to plan --requirements", excess)}
}
