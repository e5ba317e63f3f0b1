package finding

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"

	"storebench/results"
)

//go:embed meanings.txt
var meaningsText string

// Meaning is what a line of a log tells by its own words: an entry of meanings.txt, whose head explains the fields.
type Meaning struct {
	About
	Place  int // in the table
	Why    string
	Like   *regexp.Regexp
	marks  []string
	has    [][]word
	of, in []string
}

// The marks of a meaning. Besides, "fail" is its status, "store" says that the status of the whole answer counts it,
// and "symptom" that it does not rule out storage.
const (
	Aside   = "aside"   // the line keeps its kind, and is told with those that are not about storage
	Cause   = "cause"   // it explains other lines, and is said before them
	Follows = "follows" // other lines explain it, and are said before it
	Advice  = "advice"  // nothing is wrong
	Stays   = "stays"   // it does not pass by itself: a log that ends with it is no good news
	Link    = "link"    // the same, on a connection between servers
	Repeats = "repeats" // the same, where it is told again and again
	Lasts   = "lasts"   // the same, where that goes on for a minute: restarts tell it, and no line tells its end
	OfStart = "start"   // every start tells it, until there is a meta leader
	Ends    = "ends"    // a connection ended, which may be back
	AnyEnd  = "any"     // connections of all kinds meet it, and its advice is for clients
)

// Marked says whether the meaning has a mark.
func (m *Meaning) Marked(mark string) bool { return slices.Contains(m.marks, mark) }

// Names says whether a text is among the words by which a line has this meaning.
func (m *Meaning) Names(text string) bool {
	return slices.ContainsFunc(slices.Concat(m.has...), func(w word) bool { return w.text == text })
}

// Meanings are all entries of the table, in its order. Nobody may change them.
var Meanings = sync.OnceValue(func() (all []*Meaning) {
	var m *Meaning
	for line := range strings.Lines(meaningsText) {
		field, text, _ := strings.Cut(line, " ")
		text = strings.TrimSpace(text)
		switch words := strings.Fields(text); field {
		case "=":
			m = &Meaning{About: About{Name: words[0], Status: results.Warn}, Place: len(all), marks: words[1:]}
			if m.Elsewhere, m.Symptom = !m.Marked("store"), m.Marked("symptom"); m.Marked("fail") {
				m.Status = results.Fail
			}
			all = append(all, m)
		case "has":
			var row []word
			for one := range strings.SplitSeq(text, "|") {
				row = append(row, wordOf(one))
			}
			m.has = append(m.has, row)
		case "like":
			m.Like = regexp.MustCompile(text)
		case "of":
			m.of = words
		case "in":
			m.in = words
		case "why":
			m.Why = text
		case "says":
			m.What = text
		case "now":
			m.Now = append(m.Now, text)
		case "then":
			m.After = append(m.After, strings.Replace(text, "{new consumer}", NewConsumer, 1))
		}
	}
	return all
})

// Choice is a part of the table.
type Choice []*Meaning

// Choices are the parts of the table, by what is known of a line.
type Choices struct {
	Reasons, Topics, Outside, Strangers Choice
	OfKind, InFinding                   map[string]Choice
}

// Table is made once, and safe for concurrent use.
var Table = sync.OnceValue(func() *Choices {
	t := &Choices{OfKind: map[string]Choice{}, InFinding: map[string]Choice{}}
	for _, m := range Meanings() {
		for _, kind := range m.of {
			t.OfKind[kind] = append(t.OfKind[kind], m)
		}
		for _, name := range m.in {
			t.InFinding[name] = append(t.InFinding[name], m)
		}
		if part := map[string]*Choice{"reason": &t.Reasons, "outside": &t.Outside, "stranger": &t.Strangers}[m.Name]; part != nil {
			*part = append(*part, m)
		} else if m.of == nil && m.in == nil {
			t.Topics = append(t.Topics, m)
		}
	}
	return t
})

// Own says whether lines with this meaning leave their kind, and make a finding of their own.
func (m *Meaning) Own() bool { return m.of != nil && !m.Marked(Aside) }

// word is one of a row "has", with the hashes of its first and last three letters.
type word struct {
	text        string
	first, last uint16
}

// hashes is how many there are of three letters.
const hashes = 1 << 12

// roll gives the hash of the three letters that end with this one.
func roll(hash uint16, letter byte) uint16 { return (hash<<4 ^ uint16(letter&0x1f)) % hashes }

// wordOf takes three letters or more.
func wordOf(text string) word {
	hash := func(three string) uint16 { return roll(roll(roll(0, three[0]), three[1]), three[2]) }
	return word{text, hash(text), hash(text[len(text)-3:])}
}

// Find is the first meaning that a line has; nil where it has none.
func (c Choice) Find(text string) *Meaning {
	if len(c) == 0 {
		return nil
	}
	// A word is looked for only where the line may have its first and last three letters, as that costs little.
	var seen [hashes]bool
	var hash uint16
	for i := range len(text) {
		hash = roll(hash, text[i])
		seen[hash] = true
	}
	line := ""
	lacks := func(words []word) bool {
		for _, w := range words {
			if !seen[w.first] || !seen[w.last] {
				continue
			}
			if line == "" {
				line = strings.ToLower(withoutNames(text))
			}
			if strings.Contains(line, w.text) {
				return false
			}
		}
		return true
	}
	for _, m := range c {
		if !slices.ContainsFunc(m.has, lacks) && (m.Like == nil || m.Like.MatchString(text)) {
			return m
		}
	}
	return nil
}

// bareNames are those without double quotes, of streams, other servers, accounts and hosts: what they hold, what they stand
// behind, and the letters that end them.
var bareNames = []struct{ holds, behind, until string }{{" > ", " '", "'"}, {"", "Remote: ", ""}, {"", "Account [", "]"}, {"", ": lookup ", " :"}, {"", `" (`, ")"}}

// withoutNames leaves out what people have named: a user "callout" or a subject "ocsp.check" must not decide what a line means.
func withoutNames(line string) string {
	for _, n := range bareNames {
		if at := strings.LastIndex(line, n.behind) + len(n.behind); at >= len(n.behind) {
			rest := strings.TrimLeftFunc(line[at:], func(r rune) bool { return !strings.ContainsRune(n.until, r) })
			if strings.Contains(line[at:len(line)-len(rest)], n.holds) {
				line = line[:at] + rest
			}
		}
	}
	if !strings.Contains(line, ` "`) {
		return line
	}
	parts := strings.Split(line, `"`)
	for i := 1; i < len(parts)-1; i += 2 {
		before := strings.TrimSuffix(parts[i-1], " ")
		switch word := before[strings.LastIndexByte(before, ' ')+1:]; {
		case word == "User", word == "Subject", word == "Reply", word == "stream", word == "consumer", word == "host", word == "server", word == "gateway", word == "account",
			word == "-" && strings.Contains(parts[0], "id:"):
			parts[i] = ""
		}
	}
	return strings.Join(parts, `"`)
}
