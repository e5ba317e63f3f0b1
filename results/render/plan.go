package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/page"
)

// capacities are the findings of a plan: what the volume carries in each dimension, the least headroom first.
func capacities(v results.Verdict) []results.Finding {
	all := slices.DeleteFunc(slices.Clone(v.Findings), func(f results.Finding) bool { return !f.Planned() })
	slices.SortStableFunc(all, severity)
	return all
}

// planned is how far each part of the workload can grow, and what nats.conf should say.
func (s story) planned() []page.Part {
	p := page.Part{Title: "What this volume carries", Columns: []string{"what", "#asked", "#carried", "#the edge", "#headroom"}}
	why := page.Part{Title: "What breaks first"}
	for _, f := range capacities(s.Verdict) {
		p.Rows = append(p.Rows, []string{titleOf(f), strings.TrimPrefix(bound(f), ">= "), observed(f), interval(f), margin(f)})
		p.Marks, p.Headroom = append(p.Marks, f.Status.String()), append(p.Headroom, reach(f))
		why.Lines.Add(titleOf(f), f.Reason()+page.If(causeOf(f) != "", " (%s)", causeOf(f)))
	}
	why.Lines.Add("At most", saturationWords(s.Verdict.Saturation, s.Run.Profile.Workload))
	why.Lines.Add("But only", unsharedWords(s.Verdict.Saturation))
	p.Figure = s.curves()
	return append([]page.Part{p, why}, s.findings()...)
}

// carriedLines are how much a volume carries against what was asked, and what breaks first.
func (s story) carriedLines() (lines page.Lines) {
	name := "carries"
	for _, f := range capacities(s.Verdict) {
		if f.Observed == nil {
			lines.Add(name, titleOf(f)+": "+f.Reason())
		} else {
			lines.Add(name, titleOf(f)+": "+page.If(f.High == nil, "at least ")+observed(f)+", asked "+strings.TrimPrefix(bound(f), ">= ")+page.If(margin(f) != "", " (%s)", margin(f)))
		}
		name = ""
	}
	if all := capacities(s.Verdict); len(all) > 0 && all[0].Observed != nil {
		lines.Add(blameWords[results.Fail], all[0].Reasons[0])
	}
	return lines
}

// saturationWords say what the volume gives at most, and for which of the four loads that holds.
func saturationWords(s *results.Saturation, w profiles.Workload) string {
	if s == nil {
		return ""
	}
	words := fmt.Sprintf("%s messages a second with %s and sync %s", measure.Amount(s.Rate, measure.Count), measure.Counted(cmp.Or(w.Replicas, profiles.Replicas), "replica"), w.Sync)
	if s.P99 == 0 {
		return words + ", as far as the volume goes: servers may run out of CPU before"
	}
	return fmt.Sprintf("%s, from %s without pause; p99 is then %s", words, measure.Counted(s.Publishers, "publisher"), measure.Amount(s.P99, measure.Seconds))
}

// unsharedWords say what is left of that when messages no longer share flushes. The wait is by Little's law.
func unsharedWords(s *results.Saturation) string {
	if s == nil || s.Unshared == 0 {
		return ""
	}
	return fmt.Sprintf("%s a second and waits of %s once followers fall behind: on slower volumes, or at a limit of IOPS",
		measure.Amount(s.Unshared, measure.Count), measure.Amount(float64(s.Publishers)/s.Unshared, measure.Seconds))
}

// searched says what a plan made larger.
func searched(run *results.Run) string {
	var names []string
	for _, d := range run.Plan.Dimensions {
		names = append(names, d.Name)
	}
	return strings.Join(slices.Compact(names), ", ")
}

// planSentence says whether a volume carries what is asked.
func planSentence(r Report) string {
	asked := "profile " + r.Run.Profile.Name + " asks"
	if r.Run.Profile.Changed {
		asked = "is asked"
	}
	if r.Verdict.Status != results.Fail { // the rest of the workload was not judged
		asked += " (judged: only " + searched(r.Run) + ")"
	}
	switch r.Verdict.Status {
	case results.Pass:
		return "this volume carries what " + asked
	case results.Warn:
		return "this volume carries what " + asked + ", with warnings"
	case results.Fail:
		return "this volume carries less than " + asked
	}
	return "this run cannot tell whether the volume carries what " + asked
}

// wantedSentence says whether a workload fits, and if not, what breaks first.
func wantedSentence(r Report) string {
	tried := statesTried(r.Run)
	untried := page.If(tried != "", "; what its consumers write was %s", tried)
	switch r.Verdict.Status {
	case results.Pass:
		return "it fits: " + r.Run.Wanted + untried
	case results.Warn:
		return "it fits, with warnings: " + r.Run.Wanted + untried
	case results.Inconclusive:
		return "it is undecided whether this fits: " + r.Run.Wanted
	}
	first := slices.MinFunc(r.Verdict.Findings, severity)
	why := ""
	if first.Cause != nil {
		why = fmt.Sprintf(" (cause: %s)", first.Cause.Name)
	}
	return fmt.Sprintf("it does not fit: %s; what breaks first: %s%s", r.Run.Wanted, titleOf(first), why)
}
