package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/internal/volume"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/page"
)

// mostLines is how long an answer is in a terminal of 80 columns, so that it is on the first screen with
// what was typed.
const mostLines = 12

// answer is what a person needs to know before any detail: the verdict, what breaks first, why, what to do,
// what was asked and what the volume gave.
func (s story) answer() page.Lines {
	said := sentence(s.Report)
	lines := page.Lines{{Name: s.word(), Value: quoted(s.Report) + ": " + said}} // as it will be told, to count its lines
	switch s.Run.Kind() {
	case results.Sweeping:
		lines = append(lines, s.foundLines()...)
	case results.Planning:
		lines = append(lines, s.carriedLines()...)
	}
	lines = append(lines, s.blame()...)
	for _, more := range s.figures() {
		if len(append(lines, more).Text()) <= mostLines {
			lines = append(lines, more)
		}
	}
	lines[0].Value = said
	return lines
}

// word is the first one of the answer: the verdict, or what else a run is about.
func (s story) word() string {
	words := map[results.Kind]string{results.Sweeping: "SWEEP", results.Counting: "NEEDS"}
	return cmp.Or(words[s.Run.Kind()], verdictWord(s.Verdict))
}

// blameWords name the limit that decides the verdict.
var blameWords = map[results.Status]string{results.Fail: "breaks", results.Warn: "slower", results.Inconclusive: "open"}

// blame is the limit that decides, what is to blame for it and what to do; of a pass the closest limit.
func (s story) blame() (lines page.Lines) {
	if len(s.troubles) == 0 && s.Run.Kind() == results.Check {
		if met := closest(s.Verdict); len(met) > 0 {
			lines.Add("closest", fmt.Sprintf("%s (%s)", figuresOfLimit(met[0]), margin(met[0])))
		}
	}
	if len(s.troubles) == 0 {
		return lines
	}
	t := s.troubles[0]
	first := t.worst()
	if !first.Planned() { // which has lines of its own
		word := blameWords[first.Status]
		if first.Undecided || first.Doubt() { // a warning that may be none
			word = blameWords[results.Inconclusive]
		}
		lines.Add(word, figuresOfLimit(first))
	}
	lines.Add("because", shortCause(t))
	lines.Add("to do", t.advice)
	return lines
}

// figuresOfLimit is a limit with what was observed. What the volume gave names the same latency while a step flushed.
func figuresOfLimit(f results.Finding) string {
	if f.Limit == nil || f.Observed == nil {
		return titleOf(f)
	}
	return fmt.Sprintf("%s: %s%s, limit %s", titleOf(f), observed(f), when(f), bound(f))
}

// when tells a figure of the canary's from that of the step which its limit is about.
func when(f results.Finding) string {
	return page.If(f.Watched && f.Limit != nil && f.Limit.Stat.Name != profiles.StatMax, " between the steps")
}

// mostEvidence is how much of what speaks for a cause an answer has.
const mostEvidence = 2

// shortCause is what is to blame with the first evidence, or what else is the matter.
func shortCause(t trouble) string {
	f := t.worst()
	switch {
	case f.Cause != nil:
		short := *f.Cause
		short.Evidence = short.Evidence[:min(mostEvidence, len(short.Evidence))]
		f.Cause = &short
		return causeOf(f)
	case len(f.Reasons) > 0 && !f.Planned():
		return f.Reasons[0]
	}
	return ""
}

// mostFigures is how many of a profile's figures an answer has: the first.
const mostFigures = 3

// figures are what was asked, what the volume gave, and which it is.
func (s story) figures() (lines page.Lines) {
	lines.Add("at most", saturationWords(s.Verdict.Saturation, s.Run.Profile.Workload))
	lines.Add("but only", unsharedWords(s.Verdict.Saturation))
	if s.Run.Kind() != results.Sweeping && s.Run.Wanted == "" {
		lines.Add("asked", workload(s.Run.Profile.Workload))
	}
	var gave []string
	for _, c := range s.Verdict.Carries[:min(mostFigures, len(s.Verdict.Carries))] {
		gave = append(gave, c.Title+": "+carried(c)+page.If(c.Asked != nil, " (asked %s)", asked(c)))
	}
	lines.Add("gave", strings.Join(gave, "; "))
	v := s.Run.Volume
	durability := persistence(v.Persistence)
	if v.Persistence.State != volume.PersistenceTested { // what power cuts have shown is an answer by itself
		durability, _, _ = strings.Cut(durability, ":")
	}
	lines.Add("volume", v.Path+": "+strings.Join(volumeWords(v), ", ")+page.If(durability != "", "; durability: %s", durability))
	return lines
}

func verdictWord(v results.Verdict) string {
	word := strings.ToUpper(v.Status.String())
	if v.Partial {
		return "PARTIAL " + word
	}
	return word
}

// headline is the verdict with the number that can be quoted, where there is one: PASS 2.90× on raft/1.
func headline(r Report) string { return strings.TrimSpace(verdictWord(r.Verdict) + " " + quoted(r)) }

// quoted is how close the volume is to the edge, and of what; empty where no number says that.
func quoted(r Report) string {
	if edge := r.Verdict.Edge(); edge != nil && margin(*edge) != "" {
		return margin(*edge) + " on " + r.Run.Profile.ID()
	}
	return ""
}

// sentence is what the verdict says in words, and for how long where the user ended a run
// that has a verdict for any time.
func sentence(r Report) string {
	said := verdictSentence(r)
	if r.Run.Interrupted && r.Run.Profile.Steady {
		said += "; it was ended after " + r.Run.Ended.Sub(r.Run.Started).Round(time.Second).String() + ", and says nothing of a longer time"
	}
	return said
}

// verdictSentence is what the verdict says in words. A partial run qualifies nothing.
func verdictSentence(r Report) string {
	v, asked := r.Verdict, "profile "+r.Run.Profile.Name
	switch {
	case r.Run.Needs:
		return needsSentence(r)
	case r.Run.Wanted != "":
		return wantedSentence(r)
	case r.Run.Plan != nil:
		return planSentence(r)
	case v.Status == results.Fail && onlyMemory(v):
		return "a server takes more memory than " + asked + " allows"
	case r.Run.Sweep != nil:
		return sweptSentences[v.Status]
	case v.SlowerThanBaseline():
		return "this volume is slower than in the baseline, and sustains what was judged of " + asked
	case v.Status == results.Fail:
		return "this volume cannot sustain what " + asked + " asks"
	case v.Status == results.Inconclusive:
		text := "this run cannot tell whether the volume sustains what " + asked + " asks"
		if met, all := fileStoreAlone(r.Run, v); all > 0 {
			text += fmt.Sprintf("; nats-server's file store alone met %d of its %s, and this machine was too short of CPU to judge the Raft group", met, measure.Counted(all, "limit"))
		}
		return text
	case v.Partial && v.Status == results.Warn:
		return "what was judged is met, with warnings, and " + notJudged(v)
	case v.Partial:
		return "what was judged is met, and " + notJudged(v)
	case v.Status == results.Warn && !slices.ContainsFunc(v.Findings, results.Finding.Warned):
		n := len(withStatus(v.Findings, results.Warn))
		return fmt.Sprintf("qualified for %s; %s could not be decided", asked, measure.Counted(n, "warning limit"))
	case slices.ContainsFunc(v.Findings, results.Finding.Doubt):
		return "fast enough for " + asked + ", but this volume may not persist data"
	case v.Status == results.Warn:
		return "qualified for " + asked + ", with warnings: slower than a healthy node"
	}
	return "qualified for " + asked
}

// onlyMemory says whether all that fails is the memory of servers, which says nothing of the
// volume.
func onlyMemory(v results.Verdict) bool {
	return !slices.ContainsFunc(withStatus(v.Findings, results.Fail), func(f results.Finding) bool { return !f.OfMemory })
}

// notJudged counts the limits whose steps were left out.
func notJudged(v results.Verdict) string {
	if len(v.Skipped) == 1 {
		return "1 limit was not judged"
	}
	return measure.Counted(len(v.Skipped), "limit") + " were not judged"
}

// fileStoreAlone counts the limits of steps without a Raft group, and those of them that are
// met, where a lack of CPU left open what a group does. Else all is 0.
func fileStoreAlone(run *results.Run, v results.Verdict) (met, all int) {
	open := false
	for _, f := range v.Findings {
		switch {
		case f.Limit == nil:
		case run.Step(f.Step).Raft:
			open = open || f.Status == results.Inconclusive && f.Cause != nil && f.Cause.Name == cause.CPU
		default:
			all++
			if f.Status == results.Pass {
				met++
			}
		}
	}
	if !open {
		return 0, 0
	}
	return met, all
}
