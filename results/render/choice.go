package render

import (
	"cmp"
	"math"
	"slices"
	"unicode"
	"unicode/utf8"

	"storebench/internal/page"
	"storebench/results"
)

// Candidate is one of several volumes to choose from.
type Candidate struct {
	Name   string
	Report *Report // nil where the volume gave no answer
}

// carries says whether a volume is known to carry all that was asked.
func (c Candidate) carries() bool {
	return c.Report != nil && c.Report.Verdict.Status <= results.Warn
}

func (c Candidate) fails() bool {
	return c.Report != nil && c.Report.Verdict.Status == results.Fail
}

// Headroom is the number of the verdict as every report writes it; empty where there is none.
func (c Candidate) Headroom() string {
	if c.Report == nil || c.Report.Verdict.Tightest() == nil {
		return ""
	}
	return margin(*c.Report.Verdict.Tightest())
}

// Verdict is the verdict as a person reads it.
func (c Candidate) Verdict() string {
	if c.Report == nil {
		return "no answer"
	}
	return verdictWord(c.Report.Verdict)
}

// Closest is the limit that the verdict's number is of, or what does not hold.
func (c Candidate) Closest() string {
	switch {
	case c.Report == nil:
		return ""
	case !c.carries():
		return c.trouble()
	case c.Report.Verdict.Tightest() == nil:
		return ""
	}
	return result(*c.Report.Verdict.Tightest())
}

// trouble is what speaks most against a volume.
func (c Candidate) trouble() string {
	v := c.Report.Verdict
	if v.Status == results.Incomplete || len(v.Problems()) == 0 {
		return "not all thresholds were evaluated"
	}
	worst := v.Problems()[0]
	switch {
	case worst.Status == results.Fail && worst.Limit != nil && worst.Observed != nil:
		return result(worst)
	case worst.Cause != nil:
		return titleOf(worst) + " (" + string(worst.Cause.Name) + ")"
	}
	return titleOf(worst)
}

// Choice is what to do about several volumes that were asked for the same.
type Choice struct {
	// Status is Pass where a volume can be taken, Fail where none can, whatever else is
	// found out, and else Inconclusive.
	Status results.Status
	Take   string      // the volume to take; empty where none is known to carry what was asked
	Ranked []Candidate // the best first
}

// Choose ranks volumes: those that carry what was asked, then those of which that is not known, then
// those that fail. Within these the one with the most headroom is first.
func Choose(all []Candidate) Choice {
	c := Choice{Status: results.Inconclusive, Ranked: slices.Clone(all)}
	tier := func(c Candidate) int { return btoi(!c.carries()) + btoi(c.fails()) }
	slices.SortStableFunc(c.Ranked, func(a, b Candidate) int {
		return cmp.Or(tier(a)-tier(b), cmp.Compare(b.room(), a.room()))
	})
	switch {
	case len(all) == 0:
	case c.Ranked[0].carries():
		c.Status, c.Take = results.Pass, c.Ranked[0].Name
	case c.Ranked[0].fails():
		c.Status = results.Fail
	}
	return c
}

// room is the headroom to sort by.
func (c Candidate) room() float64 {
	if c.Report == nil || c.Report.Verdict.Tightest() == nil {
		return math.Inf(-1)
	}
	return *c.Report.Verdict.Tightest().Headroom
}

// Answer is the choice in one line, and what is to say of each volume: "TAKE gp3: 2.10× on raft/1.
// local-path works with less room (1.50×). Not premium: …".
func (c Choice) Answer(profile string) (word, text string) {
	answer, others := page.Line{Name: noneWord, Value: "none is known to carry " + profile + "."}, c.Ranked
	switch c.Status {
	case results.Pass:
		room := others[0].Headroom()
		answer = page.Line{Name: takeWord, Value: c.Take + ": " + cmp.Or(room, "carries") + page.If(room != "", " on") + " " + profile + "."}
		others = others[1:]
	case results.Fail:
		answer.Value = "none carries " + profile + "."
	}
	var silent []string
	for _, other := range others {
		if other.Report == nil {
			silent = append(silent, other.Name)
			continue
		}
		answer.Value += " " + other.beside(c.Ranked[0])
	}
	return answer.Name, answer.Value + page.If(len(silent) > 0, " No answer from %s.", page.Names(silent))
}

// beside is what there is to say of a volume that is not the first choice.
func (c Candidate) beside(best Candidate) string {
	switch {
	case c.fails():
		return "Not " + c.Name + ": " + lower(c.trouble()) + "."
	case !c.carries():
		return c.Name + " is undecided: " + lower(c.trouble()) + "."
	case c.Headroom() == "", c.Headroom() == best.Headroom():
		return c.Name + " works as well."
	}
	return c.Name + " works with less room (" + c.Headroom() + ")."
}

// lower begins a title as it stands within a sentence.
func lower(title string) string {
	first, n := utf8.DecodeRuneInString(title)
	if second, _ := utf8.DecodeRuneInString(title[n:]); unicode.IsUpper(second) { // NATS
		return title
	}
	return string(unicode.ToLower(first)) + title[n:]
}
