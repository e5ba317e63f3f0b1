package serverlog

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// rule makes an event of a line; see rules.
type rule struct {
	kind   Kind
	by     speaker
	format string
	fields string
	until  string
}

// matcher is a rule made ready.
type matcher struct {
	rule
	begin    string    // how the line begins
	literals []string  // between the verbs, the first and the last may be empty
	longest  string    // of them: it is looked for first, as that costs little
	verbs    []scanner // what each prints; nil where that is any words
	fields   []string  // one a verb
	loose    bool      // other words may follow
}

// keyLength is how many bytes of a line choose the rules to try.
const keyLength = 4

// index has the rules to try, in their order: by who speaks, and how the line begins, or nothing where it may begin anyhow.
var index = sync.OnceValue(func() (of [outside]map[string][]*matcher) {
	for by := range outside {
		heard := slices.DeleteFunc(slices.Clone(matchers()), func(m *matcher) bool { return !m.heardAs(by) })
		of[by] = map[string][]*matcher{}
		for _, m := range heard {
			of[by][m.key()] = nil
		}
		for begin := range of[by] {
			of[by][begin] = slices.DeleteFunc(slices.Clone(heard), func(m *matcher) bool { return m.key() != begin && m.key() != "" })
		}
	}
	return of
})

// matchers are all rules, made ready.
var matchers = sync.OnceValue(func() (list []*matcher) {
	for _, r := range allRules() {
		list = append(list, r.matcher())
	}
	return list
})

// heardAs says whether a line is looked for among those of a speaker. Some print a connection's line without its name.
func (m *matcher) heardAs(by speaker) bool {
	return m.by == by || by == server && (m.by == connection || m.by == outside)
}

func (m *matcher) key() string {
	if len(m.begin) < keyLength {
		return ""
	}
	return m.begin[:keyLength]
}

// candidates are the rules that may fit a line.
func candidates(by speaker, line string) []*matcher {
	all := index()[by]
	if list, ok := all[line[:min(len(line), keyLength)]]; ok {
		return list
	}
	return all[""]
}

var (
	// verbPattern finds the verbs of a format string.
	verbPattern = regexp.MustCompile(`%[+.\d]*[a-zT]`)
	// namePattern finds those that print the name of a stream or a consumer.
	namePattern = regexp.MustCompile("['`]%s'? > '?%s(?: > %s)?'")
)

func (r rule) matcher() *matcher {
	format, fields := r.fixed()
	m := &matcher{rule: r, literals: verbPattern.Split(format, -1), fields: fields}
	m.begin = m.literals[0]
	m.longest = slices.MaxFunc(m.literals, func(a, b string) int { return len(a) - len(b) })
	for i, verb := range verbPattern.FindAllString(format, -1) {
		m.verbs = append(m.verbs, printed(verb, fields[i]))
	}
	return m
}

// fixed is the format, and the words for its verbs, where those that stand for one
// text alone are that text.
func (r rule) fixed() (format string, fields []string) {
	words := r.words()
	format = verbPattern.ReplaceAllStringFunc(strings.TrimLeft(r.format, " "), func(verb string) string {
		word := words[0]
		words = words[1:]
		if text, fixed := strings.CutPrefix(word, "="); fixed {
			return text
		}
		fields = append(fields, word)
		return verb
	})
	return format, fields
}

// words are those for the verbs of a rule. One that has none keeps the names in its format.
func (r rule) words() []string {
	if r.fields != "" {
		return strings.Fields(r.fields)
	}
	names := namePattern.FindStringIndex(r.format)
	var words []string
	for _, verb := range verbPattern.FindAllStringIndex(r.format, -1) {
		word := "-"
		if names != nil && verb[0] >= names[0] && verb[1] <= names[1] {
			word = "subject"
		}
		words = append(words, word)
	}
	return words
}

// fit finds what the verbs from one on have printed in the rest of a line, behind the literal before them. Words are as
// short as they may be. Behind the text of a connection stands whose it is. Words that were looked for in vain are not
// looked for again further on, so that no line takes long.
func (m *matcher) fit(at int, text string, found []string, failed *uint64) bool {
	text, ok := strings.CutPrefix(text, m.literals[at])
	switch {
	case !ok:
		return false
	case at == len(m.verbs):
		return text == "" || m.loose || m.by == connection && strings.HasPrefix(text, " - ")
	case m.verbs[at] != nil:
		found[at] = text[:m.verbs[at](text)]
		return found[at] != "" && m.fit(at+1, text[len(found[at]):], found, failed)
	case at+1 == len(m.verbs) && m.literals[at+1] == "":
		found[at] = text
		if m.by == connection {
			found[at], _, _ = strings.Cut(text, " - ")
		}
		return true
	}
	for n := 0; *failed&(1<<at) == 0; n++ {
		next := strings.Index(text[n:], m.literals[at+1])
		if next < 0 {
			break
		}
		if n += next; m.fit(at+1, text[n:], found, failed) {
			found[at] = text[:n]
			return true
		}
	}
	*failed |= 1 << at
	return false
}

// match fills an event where the line is the rule's.
func (m *matcher) match(line string, e *Event) bool {
	if !strings.HasPrefix(line, m.begin) || m.begin == "" && !strings.Contains(line, m.longest) {
		return false
	}
	var room [8]string
	var failed uint64
	found := append(room[:0], m.fields...)
	if !m.fit(0, line, found, &failed) {
		return false
	}
	e.Kind, e.Until = m.kind, m.until
	var subject []string
	var marks []uint64
	for i, group := range found {
		switch m.fields[i] {
		case "subject":
			subject = append(subject, unquote(group))
		case "took":
			e.Took = parseDuration(group)
		case "count":
			e.Count = parseInt(strings.ReplaceAll(group, ",", ""))
		case "bytes":
			e.Bytes = parseSize(group)
		case "mark":
			marks = append(marks, parseUint(group))
		}
	}
	if subject != nil {
		e.Subject = strings.Join(subject, " > ")
	}
	e.Count = max(e.Count, largestGap(marks))
	return true
}

// unquote undoes %q. What a format with another verb printed stays as it is, as
// does what is in quotes and was not printed by Go.
func unquote(text string) string {
	if plain, err := strconv.Unquote(text); err == nil {
		return plain
	}
	return text
}

// parseDuration reads what %v prints of a time.Duration, exactly, or a number of
// seconds.
func parseDuration(text string) time.Duration {
	if last := text[len(text)-1]; last >= '0' && last <= '9' {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	switch {
	case err == nil:
		return d
	case strings.HasPrefix(text, "-"):
		return math.MinInt64
	default:
		return math.MaxInt64
	}
}

// parseInt reads digits. Where they are too many it is the nearest number there
// is, and so are the two below.
func parseInt(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func parseUint(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// parseSize reads a number of bytes, or a size as nats-server rounds it: "73 B",
// "1.00 GB", also without the space, the letters being powers of 1024.
func parseSize(text string) int64 {
	number := strings.TrimRight(text, " BKMGTPE")
	power := strings.IndexByte("BKMGTPE", (strings.TrimSpace(text[len(number):]) + "B")[0])
	if power == 0 {
		return parseInt(number)
	}
	value, _ := strconv.ParseFloat(number, 64)
	value = math.Round(math.Ldexp(value, 10*power))
	switch {
	case value >= math.MaxInt64:
		return math.MaxInt64
	case value <= math.MinInt64:
		return math.MinInt64
	default:
		return int64(value)
	}
}

// largestGap is the largest distance by which a mark lies behind the one before.
func largestGap(marks []uint64) int64 {
	var gap uint64
	for i := 1; i < len(marks); i++ {
		if marks[i] < marks[i-1] {
			gap = max(gap, marks[i-1]-marks[i])
		}
	}
	return int64(min(gap, math.MaxInt64))
}
