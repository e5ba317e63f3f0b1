package checkreport

// This file has the sentences of the answer on several volumes.

import (
	"fmt"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// limitWords has the name of the resource behind each utilization, and the words for a lack of it.
var limitWords = map[metrics.Metric]struct{ name, lack string }{
	metrics.IOPSUtilization:       {"IOPS", "too few IOPS"},
	metrics.ThroughputUtilization: {"throughput", "too little throughput"},
}

// Answer describes what decides the verdict, and names the other problems of all volumes.
func (r volumesBuilder) Answer() Problem {
	if r.Worst.InterruptedWithoutFault() {
		return r.Worst.headlineProblem()
	}
	leading := r.Worst.LeadingFinding()
	return r.Worst.withFixForPass(r.headlineProblem()).withOthers(leading, r.otherProblems(leading), len(r.volumes))
}

// otherProblems returns the problems of all volumes that the headline on leading does not cover, the worst first.
func (r volumesBuilder) otherProblems(leading evaluate.Finding) []otherProblem {
	_, blamesSharedLimit := r.describeSharedLimit(leading)
	var covered evaluate.Finding
	if blamesSharedLimit || r.allHave(leading) || !leading.AboutOneVolume() {
		covered = leading
	}
	others := r.Worst.otherProblems(leading)
	for _, v := range r.volumes {
		if v.Run.Name != r.Worst.Run.Name {
			others = append(others, v.otherProblems(covered)...)
		}
	}
	others = slices.DeleteFunc(others, func(o otherProblem) bool {
		return r.Worst.OutcomeOf(o.Finding) == page.Skipped || r.lostEarly(o.Finding)
	})
	slices.SortStableFunc(others, func(a, b otherProblem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
	return others
}

// headlineProblem describes a shared limit, or else the problem of the worst volume.
func (r volumesBuilder) headlineProblem() Problem {
	p := r.Worst.headlineProblem()
	if r.Worst.Verdict.Status == results.Pass || r.Worst.lacksEvidence() {
		return p
	}
	leading := r.Worst.LeadingFinding()
	if shared, explains := r.describeSharedLimit(leading); explains {
		p.Claim = shared.Claim
		p.Subject = shared.Subject
		p.Cause = shared.Cause
		p.Remedy = prose.Sentences(prose.Capitalize(describeFix(r.Worst.Run, r.Worst.fixFor(leading))))
		p.Fix = p.Remedy
		p.Removes = idsOf(r.Worst.fixFor(leading).Removes)
		return p
	}
	name := r.Worst.Run.Name
	switch {
	case !leading.AboutOneVolume():
		p.Subject = subject{"this set of volumes", "the set"}
	case r.allHave(leading):
		p.Subject = subject{"each of these volumes", "each"}
		p.Cause = prose.WithPrefix("On "+name+": ", p.Cause)
	case p.Claim.Predicate == "":
		p.Cause = prose.WithPrefix("On "+name+": ", p.Cause)
	default:
		p.Subject = subject{"the volume " + name, name}
	}
	return p
}

// allHave reports whether every volume has a finding like f.
func (r volumesBuilder) allHave(f evaluate.Finding) bool {
	isSame := func(other evaluate.Finding) bool { return other.ID() == f.ID() && other.Outcome == f.Outcome }
	lacksIt := func(v Builder) bool { return !slices.ContainsFunc(v.Verdict.Findings, isSame) }
	return !slices.ContainsFunc(r.volumes, lacksIt)
}

// describeSharedLimit describes a finding of the worst volume as the effect of a shared limit. It returns false unless
// the volumes share one that is below what they require together.
func (r volumesBuilder) describeSharedLimit(f evaluate.Finding) (_ Problem, explains bool) {
	short := r.sharedShortages(f)
	if len(short) == 0 {
		return Problem{}, false
	}
	blamed := short
	row := r.Worst.Situations.Of(f)
	isOfRow := func(s evaluate.CombinedCapacity) bool { return row != nil && s.Metric == row.Kind.Utilization() }
	if i := slices.IndexFunc(short, isOfRow); i >= 0 {
		blamed = short[i : i+1]
	}
	var lacks []string
	for _, s := range blamed {
		lacks = append(lacks, limitWords[s.Metric].lack)
	}
	lack := page.JoinNames(lacks)
	switch {
	case row != nil && !row.Kind.IsSteady():
		lack += " " + situationPhrases[row.Kind]
	case f.Outcome == evaluate.Warned:
		lack += " to spare"
	default:
		lack += " for the workload"
	}
	return Problem{
		Claim:   evaluate.Claim{Predicate: "share a limit, and have " + lack},
		Subject: r.subjectOf(short[0].SharedBy),
		Cause:   describeSharedCause(f, row, blamed[0]),
	}, true
}

// situationPhrases complete a clause such as "have too little throughput".
var situationPhrases = map[capacity.SituationKind]string{
	capacity.WritebackBurst: "for bursts of writes",
	capacity.Failover:       "for a failover",
	capacity.Replacement:    "to replace a server",
}

// describeSharedCause compares what volumes have together with their need, and with what one has alone. row is the
// situation of f, or nil.
func describeSharedCause(f evaluate.Finding, row *capacity.Situation, s evaluate.CombinedCapacity) string {
	factor := prose.FormatFactor(s.Shared.Together / s.Shared.Alone)
	if row == nil || row.Has == 0 || row.Kind.Utilization() != s.Metric {
		shared := fmt.Sprintf("Together they have only %s the %s of one alone", factor, limitWords[s.Metric].name)
		return prose.Sentences(describeExceeded(f), shared)
	}
	needs, has := FormatAmount(row.Kind, row.Needs), FormatAmount(row.Kind, row.Has)
	text := fmt.Sprintf("They need %s, and have %s, only %s what one has alone", needs, has, factor)
	if row.Used() < 1 {
		return prose.Sentences(text, "Bursts need more than the rest")
	}
	return prose.Sentences(text)
}

// sharedShortages returns the shared limits that must rise to remove a finding of the worst volume.
func (r volumesBuilder) sharedShortages(f evaluate.Finding) []evaluate.CombinedCapacity {
	if !f.IsFault() || !f.IsThreshold() || f.Threshold.Custom || !f.Check().NeedsFasterVolume || !evaluate.DependsOnLoad(r.Worst.Run, f) {
		return nil
	}
	backend := r.Worst.fixFor(f).Backend
	required := map[metrics.Metric]float64{metrics.IOPSUtilization: backend.IOPS, metrics.ThroughputUtilization: backend.Throughput}
	return slices.DeleteFunc(slices.Clone(r.combined), func(c evaluate.CombinedCapacity) bool { return required[c.Metric] == 0 })
}

// subjectOf returns the subject of a sentence about the volumes with some names.
func (r volumesBuilder) subjectOf(names []string) subject {
	if len(names) == len(r.volumes) {
		return theseVolumes
	}
	return subject{"the volumes " + page.JoinNames(names), page.JoinNames(names)}
}

// backendLines say whether the volumes share a limit, unless the headline does, and whether one is slower than the others.
func (r volumesBuilder) backendLines() (lines page.Lines) {
	byLimit := map[evaluate.Sharing][]string{}
	_, headlineSaysShared := r.describeSharedLimit(r.Worst.LeadingFinding())
	var particular []string
	for _, c := range r.combined {
		name := limitWords[c.Metric].name
		switch {
		case c.Limit == evaluate.SharedLimit && headlineSaysShared:
		case c.Limit == evaluate.SharedLimit && len(c.SharedBy) < len(r.volumes):
			particular = append(particular, prose.Capitalize(r.subjectOf(c.SharedBy).Name)+" share a limit on "+name)
		case c.Limit == evaluate.SharingUnknown && !c.TogetherAtLeast:
			particular = append(particular, "Only one volume lost "+name+" while the others were busy, so it is unknown whether they share that limit")
		default:
			byLimit[c.Limit] = append(byLimit[c.Limit], name)
		}
	}
	for _, v := range r.volumes {
		var lower []string
		for _, c := range r.combined {
			if slices.Contains(c.Slower, v.Run.Name) {
				lower = append(lower, limitWords[c.Metric].name)
			}
		}
		if lower != nil {
			particular = append(particular, v.Run.Name+" has much lower "+page.JoinNames(lower)+" than the others, even alone")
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
	add(evaluate.SharingUnknown, "The CPUs limited the test of %s, so it is unknown whether the volumes share a limit")
	if !r.Worst.InterruptedWithoutFault() {
		lines.Add("Backend", prose.Sentences(slices.Concat(texts, particular)...))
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
	run := r.Worst.Run
	burst := run.Workload.WritebackBurst()
	isShortened := run.Volume.LimitsWriteback() && burst.PartOfEach(run.OnQueue()) != burst
	if !isShortened || r.Worst.Verdict.Status > results.Warn {
		return nil
	}
	return []string{"the servers store on one file system, as tested. If each has its own on this backend, their bursts of " +
		"writeback are larger, so test those"}
}

// busiestLoadAssumption states that the volumes carried more than the cluster's load, if that may have cost them their pass.
func (r volumesBuilder) busiestLoadAssumption() []string {
	factors := r.Worst.Run.Workload.ClusterFactors()
	excess := float64(len(r.volumes)) / min(factors.IOPS, factors.Throughput)
	sharesLimit := slices.ContainsFunc(r.combined, func(c evaluate.CombinedCapacity) bool { return c.Limit == evaluate.SharedLimit })
	if excess < workload.Margin || !sharesLimit || r.Worst.Verdict.Status == results.Pass {
		return nil
	}
	return []string{fmt.Sprintf("any server can be the busiest, so each volume had that load. Together they had up to %.1f "+
		"times the load of the cluster. For its total, give the same workload to plan --requirements", excess)}
}
