package finding

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/internal/page"
	"storebench/results"
)

// Words are the first ones of an answer, and of each finding, by the status: one scale for all commands.
var Words = map[results.Status]string{
	results.Pass: "CLEAR", results.Warn: "WARNING", results.Fail: "FAILING", results.Inconclusive: "UNKNOWN",
}

// MostLines is how long an answer is on a terminal of 80 columns, before the evidence begins.
const MostLines = 8

// Verdict is the first word of an answer, and so its exit code: that of the worst finding, and no better than what is
// known besides.
func Verdict(least results.Status, found []*Finding) results.Status {
	for _, f := range found {
		least = max(least, f.Status)
	}
	return least
}

// Leading orders findings: first one from which the others follow.
func Leading(a, b *Finding) int {
	if a.Leads == b.Leads {
		return 0
	} else if a.Leads {
		return -1
	}
	return 1
}

// failingFirst puts what fails before the others, where the word FAILING is not storage's doing: else it would stand before
// the sentence of a warning. Of storage, findings come in the order of cause and effect.
func failingFirst(found []*Finding) []*Finding {
	i := slices.IndexFunc(found, func(f *Finding) bool { return f.Status == results.Fail })
	if i < 0 || slices.ContainsFunc(found, func(f *Finding) bool { return f.Status == results.Fail && f.Storage }) {
		return found
	}
	return slices.Concat(found[i:i+1], found[:i], found[i+1:])
}

// Answer is what findings say in a few lines, and parts with the rest: the first one whole, then the others.
func Answer(s results.Status, found []*Finding) (page.Lines, []page.Part) {
	found = failingFirst(found)
	f := found[0]
	lines, steps := page.Lines{{Name: Words[Verdict(s, found)], Value: f.Sentence()}}, f.steps()
	first := firstStep(steps)
	fits := func(more ...page.Line) bool {
		return len(append(lines[:len(lines):len(lines)], more...).Text()) <= MostLines
	}
	since := page.Line{Name: "since", Value: f.when() + page.If(f.Stop != "", "; %s", f.Stop)}
	f.cut(&lines[0], (*Finding).Sentence, func() bool { return fits(append(layOut(steps[:first]), since)...) })
	var told page.Lines // of what was seen itself where it is, and why it matters, if there is room beside the first step
	if f.seenItself() {
		if len(f.Where) > 0 && !strings.HasSuffix(lines[0].Value, f.Where[0]) {
			told.Add("where", f.Where[0])
		}
		told.Add("reason", f.Reason)
	} else {
		quote := func(name string, cut func(width int) string) {
			for _, width := range []int{3 * rowWidth, 2 * rowWidth, rowWidth} { // as much of the line as there is room for
				l := page.Line{Name: name, Value: cut(width)}
				if fits(append(page.Lines{l, since}, layOut(steps[:first])...)...) {
					lines = append(lines, l)
					return
				}
			}
		}
		if f.Told == "" && !strings.Contains(f.What, f.Line) {
			quote("line", func(width int) string { return Shorten(f.Line, width) })
		}
		if f.Before != "" {
			quote("before", func(width int) string { return Shorten(f.Before, width) })
		}
		lines = append(lines, since)
	}
	for _, l := range told {
		if fits(append(page.Lines{l}, layOut(steps[:min(1, len(steps))])...)...) {
			lines = append(lines, l)
		}
	}
	n := 0
	others := page.Lines{} // each in a line, where there is room beside the first step
	if !f.seenItself() {
		for _, o := range found[1:min(len(found), 1+mostOthers)] {
			whose := page.If(o.Name == f.Name && !slices.Equal(o.Nodes, f.Nodes), "%s: ", page.Names(o.Nodes))
			more := append(others, page.Line{Name: page.If(len(others) == 0, "also"), Value: text.Snip(whose+o.Whole(), rowWidth, "…")})
			if fits(append(layOut(steps[:first]), more...)...) {
				others = more
			}
		}
	}
	for n < len(steps) && fits(append(layOut(steps[:n+1]), others...)...) {
		n++
	}
	for n > 0 && n < len(steps) && strings.HasPrefix(steps[n].Value, " ") { // the commands of a step stay with it
		n--
	}
	lines = append(append(lines, layOut(steps[:n])...), others...)
	if also := (page.Line{Name: "also", Value: names(found[1:])}); f.seenItself() && len(found) > 1 && fits(also) {
		lines = append(lines, also)
	}
	why := f.part(true)
	if slices.ContainsFunc(lines, func(l page.Line) bool { return l.Name == "reason" }) {
		why.Lines = slices.DeleteFunc(why.Lines, func(l page.Line) bool { return l.Name == "reason" })
		why.Lines.Add("source", f.Source)
	}
	var further page.Lines
	if slices.ContainsFunc(found, (*Finding).stopsServer) {
		further.Add("note", forgets)
	}
	return lines, append([]page.Part{{Title: "Further steps", Lines: append(further, layOut(steps[n:])...)}, why}, Parts(found[1:])...)
}

// forgets stands once in each answer that has a step which stops a server.
const forgets = "a server that stops loses its memory streams, unless another replica runs meanwhile"

// A step stops a server if it says so, other than in a warning, as a noun, or of something else.
var (
	saysStop = regexp.MustCompile(`(?i)\b(restart|stop)\b|--signal ldm|replace the volume`)
	noStop   = regexp.MustCompile(`(?i)\b(not|an?|any|each|the|last|clean|to) (restart|stop)|(restart|stop) (no|whatever|the (applications|publishers))`)
)

func (f *Finding) stopsServer() bool {
	return saysStop.MatchString(noStop.ReplaceAllString(strings.Join(slices.Concat(f.Now, f.After), "\n"), ""))
}

// firstStep is how many lines the first of some steps has, with its commands.
func firstStep(steps page.Lines) int {
	n := min(1, len(steps))
	for n < len(steps) && strings.HasPrefix(steps[n].Value, " ") {
		n++
	}
	return n
}

// accountKey finds the public key by which operator mode names an account.
var accountKey = regexp.MustCompile(`\b(A[A-Z2-7]{7})[A-Z2-7]{48}\b`)

// serverID finds the name of a server that was given none.
var serverID = regexp.MustCompile(`\b(N[A-Z2-7]{7})[A-Z2-7]{48}\b`)

// Servers are names in words, with those cut short that nats-server made up.
func Servers(names []string) string { return serverID.ReplaceAllString(page.Names(names), "$1…") }

// cut shortens the row that says a finding until an answer fits, as the first step matters more: first keys of accounts, then
// the quoted line, and the middle of the sentence last.
func (f *Finding) cut(row *page.Line, say func(*Finding) string, fits func() bool) {
	short := *f
	for !fits() {
		what, told := utf8.RuneCountInString(short.What), utf8.RuneCountInString(short.Told)
		switch {
		case accountKey.MatchString(short.What + " " + short.Told):
			short.What, short.Told = accountKey.ReplaceAllString(short.What, "$1…"), accountKey.ReplaceAllString(short.Told, "$1…")
		case told > 3*rowWidth/2:
			short.Told = Shorten(short.Told, told-rowWidth/4)
		case told > 0:
			short.Told = page.If(told > rowWidth, "%s", Shorten(short.Told, rowWidth))
		case what > 3*rowWidth:
			short.What = Shorten(short.What, what-rowWidth/4)
		default:
			return
		}
		row.Value = say(&short)
	}
}

// Besides adds to good news a finding that does not take it away, with as many of its steps as there is room for.
func Besides(lines page.Lines, f *Finding) page.Lines {
	at, steps := len(lines), f.steps()
	lines = slices.Concat(lines, page.Lines{{Name: "besides", Value: f.Whole()}}, layOut(steps))
	f.cut(&lines[at], (*Finding).Whole, func() bool { return len(lines[:at+1+firstStep(steps)].Text()) <= MostLines })
	for len(lines) > at && len(lines.Text()) > MostLines {
		lines = lines[:len(lines)-1]
	}
	return lines
}

const (
	mostOthers = 2  // findings that an answer tells besides the first, each in a row
	rowWidth   = 69 // of a row of 80 columns what is not its name
)

// Shorten cuts the middle out of a line of more than so many characters: it begins with whom, and ends with why.
func Shorten(line string, most int) string {
	if len(line) <= most || utf8.RuneCountInString(line) <= most {
		return line
	}
	all, end := []rune(line), 2*most/5
	return string(all[:most-end-1]) + "…" + string(all[len(all)-end:])
}

// seenItself says whether it is of a store or a machine as it was looked at, and not of a time.
func (f *Finding) seenItself() bool {
	return f.Since.IsZero() && f.Until.IsZero() && f.Certainty == "" && f.Line == ""
}

// names are those of findings, in words.
func names(found []*Finding) string {
	var list []string
	for _, f := range found {
		list = append(list, f.Name)
	}
	return page.Names(list)
}

// Parts are findings on a page.
func Parts(found []*Finding) (parts []page.Part) {
	for _, f := range found {
		parts = append(parts, f.part(false))
	}
	return parts
}

func (f *Finding) part(answered bool) page.Part {
	p := page.Part{Status: f.Status.String(), Title: Words[f.Status] + " " + f.Name, Text: f.Sentence()}
	if answered {
		p.Title, p.Text = "Why: "+f.Name, ""
	} else if !f.Since.IsZero() {
		p.Lines.Add("since", f.when())
	}
	p.Lines.Add("order", strings.Join(f.Order, " → "))
	p.Lines.Add("where", f.Where...)
	p.Lines.Add("before", f.Before)
	p.Lines.Add("for", f.For...)
	p.Lines.Add("against", f.Against...)
	if !answered {
		p.Lines = append(p.Lines, layOut(f.steps())...)
	}
	p.Lines.Add("reason", f.Reason+page.If(f.Source != "", " [%s]", f.Source))
	p.Lines.Add("threshold", f.Threshold)
	return p
}

// Sentence says what is wrong with whom, whether that is storage's doing, and how sure it is.
func (f *Finding) Sentence() string {
	text := f.Whole()
	if len(f.Nodes) > 0 && !slices.ContainsFunc(f.Nodes, func(name string) bool { return strings.Contains(f.What, name) }) {
		text = Servers(f.Nodes) + ": " + text
	}
	if !f.Storage && !f.Symptom && f.Name != "" {
		text = "not storage: " + text
	}
	return text
}

// Whole is what is wrong, how sure that is, and what the telling line adds.
func (f *Finding) Whole() string {
	sure := map[Certainty]string{Likely: ", probably", Possible: ", possibly"}[f.Certainty]
	return f.What + page.If(!f.Is(Unknown), "%s", sure) + page.If(f.Told != "", ": %s", f.Told) // what is not known is not probable
}

// when says since when, as far as that is known.
func (f *Finding) when() string {
	switch {
	case f.Since.IsZero() && f.Until.IsZero():
		return "not known"
	case f.Since.IsZero():
		return "not known; it was so at " + page.Time(f.Until)
	}
	return page.Time(f.Since) + page.If(f.Until.Truncate(time.Second).After(f.Since) && !f.Lasts, ", until %s", page.Time(f.Until)) + page.If(f.Lasts, ", and still so when the log ends") + page.If(f.Cluster != "", ", in the cluster %s", f.Cluster)
}

// steps are what to do, one after the other, each with a number. Commands at its end stand on lines of their own, as they
// are copied.
func (f *Finding) steps() (lines page.Lines) {
	n, all, then := 0, len(f.Now)+len(f.After), "then"
	if len(f.Now) == 0 {
		then = "change"
	}
	for _, part := range []struct {
		name  string
		texts []string
	}{{"now", f.Now}, {then, f.After}} {
		for _, text := range part.texts {
			n++
			commands := copied.FindString(text)
			lines.Add(part.name, page.If(all > 1, "%d. ", n)+strings.TrimSuffix(text, commands))
			for command := range strings.SplitSeq(strings.TrimSpace(commands), "; ") {
				lines.Add(part.name, page.If(command != "", "   %s", command))
			}
		}
	}
	return lines
}

// copied finds the commands that a text ends with.
var copied = regexp.MustCompile("(?:(?:^| |; )`[^`]+`)+$")

// unixOnly finds commands that Windows does not have.
var unixOnly = regexp.MustCompile("(?:; | )`(?:df|dmesg|iostat|findmnt|find|ls|grep|ps|top|journalctl|systemctl) [^`]*`")

// At puts the store's directory into commands, and leaves out those that its system does not have.
func (f *Finding) At(storeDir string) {
	for _, list := range [][]string{f.Now, f.After} {
		for i, text := range list {
			if strings.Contains(storeDir, `:\`) {
				text = unixOnly.ReplaceAllString(text, "")
			}
			list[i] = strings.ReplaceAll(text, "STORE_DIR", Argument(storeDir))
		}
	}
}

// layOut leaves out names that stand above already.
func layOut(steps page.Lines) page.Lines {
	lines := slices.Clone(steps)
	for i := len(lines) - 1; i > 0; i-- {
		if lines[i].Name == lines[i-1].Name {
			lines[i].Name = ""
		}
	}
	return lines
}
