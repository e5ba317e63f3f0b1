package render

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
)

// story is a report with what a person asks of it: what is wrong and what to do, what was found, and what must be
// known besides. It is made once; pageOf lays it out.
type story struct {
	Report
	troubles []trouble         // the worst first
	found    []found           // by a sweep or a plan
	timeline *results.Timeline // of a steady run
	notes    []string          // caveats, each once
	unseen   []string          // what the run could not see
	drawing  *drawing          // nil where no chart can be shown
}

// trouble is what does not hold for one reason: its findings share a cause and what to do.
type trouble struct {
	heading  string // the cause with what shows it, or what is the matter
	listed   bool   // the heading names the findings, and there is nothing more to say of them
	findings []results.Finding
	log      []string // lines of nats-servers, the gravest first
	advice   string   // empty where nothing need be done
}

// topic is what a run says of one part of a server.
type topic struct {
	name     string
	findings []results.Finding // those with the least headroom first
}

func tell(r Report) story {
	return story{
		Report: r, troubles: troubles(r.Verdict), found: foundBy(r.Document),
		timeline: results.TimelineOf(r.Run, tableStretches), notes: notes(r), unseen: results.Unseen(r.Run),
	}
}

// titleOf is what a person reads first of a finding.
func titleOf(f results.Finding) string { return cmp.Or(f.Title, f.Name) }

// byHeadroom sorts findings with the least headroom first; one without comes last.
func byHeadroom(a, b results.Finding) int {
	of := func(f results.Finding) float64 {
		if f.Headroom == nil {
			return math.Inf(1)
		}
		return *f.Headroom
	}
	return cmp.Compare(of(a), of(b))
}

// severity sorts findings with the worst status first; then failures that no limit asks, and what would leave
// another run inconclusive as well; and then by headroom.
func severity(a, b results.Finding) int {
	leads := func(f results.Finding) int {
		return btoi(f.Status == results.Fail && f.Limit == nil || f.Status == results.Inconclusive && f.OwnAdvice())
	}
	return cmp.Or(cmp.Compare(b.Status, a.Status), cmp.Compare(leads(b), leads(a)), byHeadroom(a, b))
}

// notMet are the findings that are no pass, the worst first.
func notMet(v results.Verdict) []results.Finding {
	all := slices.DeleteFunc(slices.Clone(v.Findings), func(f results.Finding) bool { return f.Status == results.Pass })
	slices.SortStableFunc(all, severity)
	return all
}

// troubles groups what does not hold by cause and advice. A round that was stopped, or
// another trouble of the run itself without advice of its own, goes with what is wrong at the same step.
func troubles(v results.Verdict) []trouble {
	var groups []trouble
	at := map[string]int{}
	stepAt := map[string]int{}
	for _, f := range sortedByCause(notMet(v)) {
		key := groupKey(v, f)
		i, known := at[key]
		if same, ok := stepAt[f.Step]; !known && ok && f.Limit == nil && f.Cause == nil && f.Step != "" && !f.OwnAdvice() {
			i, known = same, true
		}
		if !known {
			i = len(groups)
			groups = append(groups, trouble{heading: headingOf(v, f), advice: adviceOf(v, f)})
		}
		at[key] = i
		if f.Cause != nil {
			stepAt[f.Step] = i
		}
		groups[i].add(f)
	}
	for i := range groups {
		slices.SortStableFunc(groups[i].findings, severity)
		groups[i].list(v)
	}
	slices.SortStableFunc(groups, func(a, b trouble) int { return severity(a.worst(), b.worst()) })
	return groups
}

// sortedByCause puts findings without a cause behind the others, so that they find those
// that they go with.
func sortedByCause(all []results.Finding) []results.Finding {
	return slices.SortedStableFunc(slices.Values(all), func(a, b results.Finding) int {
		return cmp.Compare(btoi(a.Cause == nil), btoi(b.Cause == nil))
	})
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (t *trouble) add(f results.Finding) {
	t.findings = append(t.findings, f)
	for _, line := range f.Log {
		same := func(told string) bool { return withoutDigits(told) == withoutDigits(line) }
		if !slices.ContainsFunc(t.log, same) && len(t.log) < maxLog {
			t.log = append(t.log, line)
		}
	}
}

// withoutDigits is equal for lines of a log that differ only in their numbers.
func withoutDigits(line string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, line)
}

// maxListed is how many limits are named that change nothing in the verdict; more are counted.
const maxListed = 2

// list puts the titles of limits that nothing was measured for into the heading, and those
// of limits that could not be decided where that changes nothing.
func (t *trouble) list(v results.Verdict) {
	if f := t.worst(); !f.NoData && !(decided(v) && f.Undecided) {
		return
	}
	var titles []string
	for _, f := range t.findings {
		titles = append(titles, titleOf(f))
	}
	t.heading, t.listed = t.heading+": "+strings.Join(titles, "; "), true
	if n := len(titles); decided(v) && n > maxListed {
		t.heading = measure.Counted(n, "limit") + " were not measured or not decided; the verdict stands without them"
	}
}

// rows are the findings with what happened several times in one row, told by the first.
func (t trouble) rows() (rows []results.Finding) {
	times := map[string]int{}
	for _, f := range t.findings {
		times[f.Name]++
		if f.Limit != nil || times[f.Name] == 1 {
			rows = append(rows, f)
		}
	}
	for i, f := range rows {
		if n := times[f.Name]; f.Limit == nil && n > 1 {
			rows[i].Title = fmt.Sprintf("%s, %s times", titleOf(f), measure.Number(float64(n)))
		}
	}
	return rows
}

// worst is the finding that a trouble is told by.
func (t trouble) worst() results.Finding { return t.findings[0] }

// maxLog is how many lines of nats-servers a trouble tells.
const maxLog = 3

// groupKey is equal for findings that are told together.
func groupKey(v results.Verdict, f results.Finding) string {
	switch {
	case decided(v) && (f.NoData || f.Undecided):
		return "left open"
	case f.NoData:
		return "no data"
	case f.Cause != nil:
		if i := slices.IndexFunc(v.Findings, func(why results.Finding) bool { return why.Explains(f) }); i >= 0 {
			f = v.Findings[i]
		}
		return string(f.Cause.Name) + "\x00" + f.Advice()
	case f.Undecided:
		return "undecided"
	}
	return f.Name
}

// headingOf says what is the matter with findings like this one.
func headingOf(v results.Verdict, f results.Finding) string {
	switch {
	case decided(v) && (f.NoData || f.Undecided):
		return "not measured or not decided; the verdict stands without"
	case f.NoData:
		return "these limits were not measured"
	case f.Cause != nil:
		return causeOf(f)
	case f.Undecided:
		return "not enough data to decide"
	}
	return f.Reason()
}

// adviceOf is what to do about findings like this one. Where the verdict stands already,
// what could not be measured or decided is not worth another run.
func adviceOf(v results.Verdict, f results.Finding) string {
	if decided(v) && (f.NoData || f.Undecided || f.Limit == nil && f.Status == results.Inconclusive) {
		return ""
	}
	return f.Advice()
}

// decided says whether the verdict stands whatever else is measured.
func decided(v results.Verdict) bool { return v.Status == results.Fail }

// topics groups findings by what of a server they are about.
func topics(findings []results.Finding) []topic {
	var all []topic
	name := func(f results.Finding) string { return cmp.Or(f.Topic, "the run") }
	for _, group := range results.GroupBy(findings, name) {
		slices.SortStableFunc(group, byHeadroom)
		all = append(all, topic{name(group[0]), group})
	}
	return all
}

// countWords counts the findings of each status, the worst first.
func countWords(findings []results.Finding) string {
	count := map[string]int{}
	for _, f := range findings {
		count[statusWord(f)]++
	}
	var words []string
	for _, word := range []string{"failed", "inconclusive", "not measured", "warning", "undecided warning", "met"} {
		switch n := count[word]; {
		case n > 1 && strings.HasSuffix(word, "warning"):
			words = append(words, measure.Number(float64(n))+" "+word+"s")
		case n > 0:
			words = append(words, measure.Number(float64(n))+" "+word)
		}
	}
	return strings.Join(words, ", ")
}

// statusWord is a finding's status as a count names it.
func statusWord(f results.Finding) string {
	switch {
	case f.NoData:
		return "not measured"
	case f.Status == results.Fail:
		return "failed"
	case f.Status == results.Warn && f.Undecided:
		return "undecided warning"
	case f.Status == results.Warn:
		return "warning"
	case f.Status == results.Pass:
		return "met"
	}
	return "inconclusive"
}

// bound is a limit's comparison and its bound as a person writes it, and of one that is met whether it
// could only warn.
func bound(f results.Finding) string {
	if f.Limit == nil {
		return ""
	}
	words := string(f.Limit.Op) + " " + measure.Amount(f.Limit.Bound, cmp.Or(f.Unit, f.Limit.Unit))
	if f.Status == results.Pass && f.Limit.Level == profiles.LevelWarn {
		words += " (warn)" // the number of the verdict is none of these
	}
	return words
}

// reasonOf is why a finding of a trouble is what it is, where its figures and the heading do
// not say so.
func reasonOf(t trouble, f results.Finding) string {
	if f.Reason() == t.heading || f.Limit != nil && f.Observed != nil && !f.Undecided && f.Status != results.Inconclusive {
		return ""
	}
	if f.Cause != nil && len(f.Cause.Evidence) > 0 {
		return strings.TrimSuffix(strings.TrimSuffix(f.Reason(), f.Cause.Evidence[0]), ": ")
	}
	return f.Reason()
}

// margin is the headroom of a limit, in every format: how many times over it is kept, or how far over it, or short of
// it, the volume is. What is undecided has none: a number would say that it is known.
func margin(f results.Finding) string {
	const noted, most = 1.005, 1e6 // times
	if f.Headroom == nil || f.Limit != nil && (f.Status == results.Inconclusive || f.Undecided) {
		return ""
	}
	kept := *f.Headroom >= 1 && (f.Status == results.Pass || !f.AtLeast)
	times, words := *f.Headroom, ""
	if !kept {
		times = 1 / max(*f.Headroom, math.SmallestNonzeroFloat32)
		if times < noted {
			return ""
		}
		words = " over"
		if f.Limit != nil && f.Limit.Op.Upward() {
			words = " short"
		}
	}
	switch {
	case times > most:
		return "over " + measure.Number(most) + "×"
	case times < 99.5:
		words = measure.Significant(times) + "×" + words
	default:
		words = measure.Number(times) + "×" + words
	}
	switch {
	case f.AtLeast && kept:
		return "≤ " + words
	case f.AtLeast:
		return "≥ " + words
	}
	return words
}

// capital writes a sentence's first letter large.
func capital(s string) string {
	if s == "" {
		return ""
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
