package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/page"
)

// pageOf lays a report out: the answer, all limits that are near or beyond their bounds, what is to blame, what
// the volume gave, and details.
func pageOf(s story) page.Page {
	p := page.Page{Command: s.Run.Volume.Path, Status: s.Verdict.Status.String(), Quote: quoted(s.Report), Lines: s.answer()}
	switch s.Run.Kind() {
	case results.Sweeping:
		p.Parts = slices.Concat(s.swept(), []page.Part{s.limits()})
	case results.Planning:
		p.Parts = s.planned()
	case results.Counting:
		p.Parts = needParts(s.Verdict.Needs)
	default:
		p.Parts = []page.Part{s.limits()}
	}
	if s.Detail == Brief {
		return p
	}
	p.Parts = append(p.Parts, s.causes()...)
	if s.Run.Kind() == results.Check {
		p.Parts = slices.Concat(p.Parts, []page.Part{s.gave()}, s.compositions())
	}
	p.Parts = append(p.Parts, s.caveats()...)
	// Paper has no other place for it.
	p.Parts = append(p.Parts, page.Part{Title: "Volume, machine and run", Lines: factLines(s.Run), Folded: s.drawing == nil && s.Run.Kind() == results.Check})
	if s.Run.Kind() == results.Check {
		p.Parts = append(p.Parts, s.topics()...)
		p.Parts = append(p.Parts, folded(needParts(s.Verdict.Needs))...)
	}
	p.Parts = append(p.Parts, s.measured(), memory(s.Run))
	if s.Detail == Full {
		p.Parts = append(p.Parts, rounds(s.Run))
	}
	return p
}

// folded makes details of parts.
func folded(parts []page.Part) []page.Part {
	for i := range parts {
		parts[i].Folded = true
	}
	return parts
}

// mostLimits is how many limits stand below the answer, unless more are not met.
const mostLimits = 5

// closest are the limits at level fail that are met, those with the least headroom first.
func closest(v results.Verdict) []results.Finding {
	met := slices.DeleteFunc(slices.Clone(v.Findings), func(f results.Finding) bool {
		return f.Status != results.Pass || f.Headroom == nil || f.Limit == nil || f.Limit.Level != profiles.LevelFail
	})
	slices.SortStableFunc(met, byHeadroom)
	return met
}

// limits are those that are not met, the worst first, and then those that are met with the least headroom.
func (s story) limits() page.Part {
	p := page.Part{Title: "Limits: " + countWords(s.Verdict.Findings), Columns: []string{"what", "status", "#observed", "#limit", "#headroom"}}
	causes := s.causeNames()
	if len(causes) > 1 {
		p.Columns = append(p.Columns, "cause")
	}
	add := func(f results.Finding) {
		row := []string{titleOf(f) + when(f), f.Word(), observed(f), bound(f), margin(f)}
		if len(causes) > 1 {
			row = append(row, causeName(f))
		}
		p.Rows, p.Marks, p.Headroom = append(p.Rows, row), append(p.Marks, f.Status.String()), append(p.Headroom, reach(f))
	}
	for _, f := range slices.SortedStableFunc(slices.Values(s.Verdict.Findings), severity) {
		if s.missed(f) {
			add(f)
		}
	}
	if met := closest(s.Verdict); s.Detail != Brief {
		for _, f := range met[:min(len(met), max(0, mostLimits-len(p.Rows)))] {
			add(f)
		}
	}
	if len(s.Verdict.Findings) == 0 && s.Run.Kind() == results.Check {
		p.Title, p.Lines = "Limits", page.Lines{{Value: "No limit was judged."}}
	}
	return p
}

// missed says whether a finding has a row of its own although it is not met: what was not measured, or changes nothing
// in the verdict, has none.
func (s story) missed(f results.Finding) bool {
	return f.Status == results.Fail || f.Status != results.Pass && f.Limit != nil && !f.NoData && !(decided(s.Verdict) && f.Undecided)
}

// reach is how far a limit is kept or broken, as a page draws it: what was cut is as far beyond as can be told, and
// what is undecided is nowhere.
func reach(f results.Finding) float64 {
	switch {
	case f.Status == results.Inconclusive || f.Undecided:
		return math.NaN()
	case f.Headroom == nil, f.AtLeast && f.Status != results.Pass:
		return 0
	}
	return *f.Headroom
}

// causeNames are those of limits that are not met.
func (s story) causeNames() (names []string) {
	for _, f := range s.Verdict.Findings {
		if name := causeName(f); name != "" && s.missed(f) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func causeName(f results.Finding) string {
	if f.Cause == nil || f.Status == results.Pass {
		return ""
	}
	return string(f.Cause.Name)
}

// causes are what does not hold, by what is to blame. What to do about the first one stands in the answer.
func (s story) causes() (parts []page.Part) {
	for i, t := range s.troubles {
		word := strings.ToUpper(t.worst().Word())
		p := page.Part{Status: t.worst().Status.String(), Title: word, Text: t.heading}
		if name, evidence, found := strings.Cut(t.heading, ": "); found && name == causeName(t.worst()) {
			p.Title, p.Text = word+" "+name, evidence
		}
		if !t.listed {
			for _, f := range t.rows() {
				if reason := reasonOf(t, f); reason != "" {
					p.Lines.Add("reason", titleOf(f)+": "+reason)
				}
			}
		}
		p.Lines.Add("log", t.log...)
		if i == 0 { // details have what the others mean
			p.Lines.Add("for NATS", t.worst().Meaning)
		} else {
			p.Lines.Add("to do", t.advice)
		}
		parts = append(parts, p)
	}
	return parts
}

// gave is what the volume gave in plain figures, with what the workload asks of a disk; of a long run over its time.
func (s story) gave() page.Part {
	if s.timeline != nil {
		return s.overTime()
	}
	p := page.Part{Title: "What this volume gave", Columns: []string{"figure", "#measured", "#asked"}, Rest: needsBeside(s.Report)}
	for _, c := range s.Verdict.Carries {
		p.Rows = append(p.Rows, []string{c.Title, carried(c), asked(c)})
	}
	return p
}

func carried(c results.Carried) string {
	if c.AtLeast {
		return "over " + figure(&c.Value, c.Unit)
	}
	return figure(&c.Value, c.Unit)
}

func asked(c results.Carried) string {
	if c.Asked == nil {
		return ""
	}
	return figure(c.Asked, c.Unit)
}

// caveats are what must be known besides: what was left out, notes, other servers and workloads, and what the run
// could not see, which takes nothing of a fail away.
func (s story) caveats() []page.Part {
	skipped := page.Items("Limits that were not judged, because their steps were left out: "+strings.Join(s.Run.Skipped, ", "), s.Verdict.Skipped...)
	informative := page.Items("For information, without a part in the verdict", s.informative()...)
	unseen := page.Items("What this run could not see", s.unseen...)
	skipped.Folded, informative.Folded, unseen.Folded = true, decided(s.Verdict), decided(s.Verdict)
	return []page.Part{page.Items("Notes", s.notes...), informative, unseen, skipped}
}

// informative tells of limits held against informative steps: whether this volume carries other servers, and which
// other workloads it does not.
func (s story) informative() (lines []string) {
	for _, f := range s.Verdict.Informative {
		step, what := s.Run.Step(f.Step), "with "+f.Step
		switch {
		case step.Note != "":
			what = fmt.Sprintf("with %s (%s)", measure.Counted(step.Slots, "I/O slot"), step.Note)
		case f.Status == results.Pass:
			continue
		}
		lines = append(lines, fmt.Sprintf("%s: %s: %s", what, figuresOfLimit(f), outcome(f)))
	}
	return lines
}

func outcome(f results.Finding) string {
	switch {
	case f.Undecided || f.Status == results.Inconclusive:
		return "undecided"
	case f.Status == results.Pass:
		return "met"
	}
	return "not met"
}

// topics are all limits, by what of a server they are about, each with its reason and what it means.
func (s story) topics() (parts []page.Part) {
	for _, t := range topics(s.Verdict.Findings) {
		p := page.Part{Title: capital(t.name) + ": " + countWords(t.findings), Folded: true, Columns: []string{"what", "status", "#observed", "#95 % CI", "#limit", "#headroom", "#as --threshold takes it"}}
		told := map[string]bool{}
		for _, f := range t.findings {
			p.Rows, p.Marks = append(p.Rows, []string{titleOf(f), f.Word(), observed(f), interval(f), bound(f), margin(f), limitText(f)}), append(p.Marks, f.Status.String())
			why := f.Reason()
			if f.Measured > 0 {
				why += fmt.Sprintf(" (in %.3g s of measuring)", f.Measured)
			}
			if cause := causeOf(f); cause != "" {
				why += "; cause: " + cause
			}
			if f.Meaning != "" && !told[f.Meaning] {
				why += ". " + f.Meaning
			}
			told[f.Meaning] = true
			p.Lines.Add(titleOf(f), why)
		}
		parts = append(parts, p)
	}
	return parts
}
