package serverlog

import (
	"cmp"
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// errorTexts are the errors that nats-server's source makes, by what they are; lines end with them, and clients are told
// them. So are lines that tell of nothing in a store: a new one is added below its kind by hand, and stays there.
//
//go:embed errors.txt
var errorTexts string

// told is a text of nats-server's, and what it is.
type told struct {
	text  string
	begin string // of the line or the error that it is in
	kind  Kind
	rule  bool // it is of a line, not of an error
	names bool // that has names in quotes
}

// textKey is how many bytes of a text find it.
const textKey = 8

// tells says whether a text is long enough to be nats-server's wherever it stands.
func tells(text string) bool { return len(text) >= 2*textKey && strings.Count(text, " ") > 0 }

// texts are the longest fixed parts of all lines and errors, by how they begin, so that they are found within a line.
var texts = sync.OnceValue(func() map[string][]told {
	all := map[string][]told{}
	add := func(begin, text string, kind Kind, rule, names bool) {
		if text = strings.TrimSpace(text); tells(text) && kind != Harmless {
			all[text[:textKey]] = append(all[text[:textKey]], told{text, begin, kind, rule, names})
		}
	}
	for _, m := range matchers() {
		for _, text := range m.literals {
			add(m.begin, text, m.kind, true, false)
		}
	}
	kind := Other
	for line := range strings.Lines(errorTexts) {
		line = strings.TrimSuffix(line, "\n")
		if of, is := strings.CutPrefix(line, "= "); is {
			kind = Kind(of)
		} else if line[0] != '#' {
			begin, _, _ := strings.Cut(line, "%")
			add(begin, longest(line), kind, false, strings.Contains(line, "%q"))
		}
	}
	return all
})

// longest is the longest fixed part of a format.
func longest(format string) string {
	return strings.TrimSpace(slices.MaxFunc(verbPattern.Split(format, -1), func(a, b string) int { return len(a) - len(b) }))
}

// holds finds the longest text of nats-server's errors within a line, or of its lines as well. It gives that text,
// or the whole line where nothing but the errors around it stands before; empty where there is none.
func (e *Event) holds(line string, rules bool) (found string) {
	if m := apiError.FindStringSubmatch(line[max(0, len(line)-len("(10000)")):]); m != nil {
		e.Kind = cmp.Or(apiErrors[m[1]], RequestFailed)
		return line
	}
	longest, all := 0, texts()
	for at := 0; at+2*textKey <= len(line); at++ {
		for _, t := range all[line[at:at+textKey]] {
			if len(t.text) > longest && strings.HasPrefix(line[at:], t.text) && (rules || !t.rule) {
				longest, e.Kind, found = len(t.text), t.kind, t.text
				if t.names {
					found += namesBehind.FindString(line[at+len(t.text):])
				}
				before, _, begun := strings.Cut(line, t.begin[:min(len(t.begin), 2*textKey)])
				if t.begin != "" && begun && (before == "" || tells(t.begin) && aroundError.MatchString(before)) || aroundError.MatchString(line[:at]) {
					found = line
				} else if tells(t.begin) && strings.Contains(line[:at], t.begin) {
					found = t.begin + ellipsis + found // what stands between may be anybody's
				}
			}
		}
	}
	if e.Kind == RequestFailed && tellsDamage(line) {
		e.Kind = DataDamaged
	}
	return found
}

// namesBehind finds the names with which a text goes on, as in: User "till", Subject "orders.new".
var namesBehind = regexp.MustCompile(`^(?:,?(?: User| Subject| Reply| Queue:)? "[^"\s]*")+`)

// aroundError finds what programs put before an error that they pass on, as nats-server does the kind of a connection, or its user.
// Other words may be anything, and are not shown.
var aroundError = regexp.MustCompile(`^(?:\d{4}[/-]\d\d[/-]\d\d (?:\d\d:\d\d:\d\d\S* )?)?(?:[A-Za-z -]{1,12}: ?|code=\d+ |err_code=\d+ |description=)*(?:(?:Client|Router?|Gateway|Leafnode) (?:Error '?)?|(?:(?:User )?"[^"]*" - )+)?$`)

// OwnReason says whether a line ends with an error that nats-server itself has made, and not the system.
func OwnReason(line string) bool {
	line = strings.TrimRight(line, `: 0123456789"`)
	all := texts()
	for at := 0; at+2*textKey <= len(line); at++ {
		if slices.ContainsFunc(all[line[at:at+textKey]], func(t told) bool { return !t.rule && t.text == line[at:] }) {
			return true
		}
	}
	return false
}

// cutPiece is how much of a text shows it where the rest was cut off.
const cutPiece = 20

// isCut says whether a line begins, or ends, within a text of nats-server's.
func (e *Event) isCut(line string) bool {
	line = strings.Trim(line, " .…")
	if !tells(line) {
		return false
	}
	n, first := min(len(line), cutPiece), ""
	for _, list := range texts() {
		for _, t := range list {
			// Of several texts the first by letter counts, since a map has no order.
			if (first == "" || t.text < first) && (strings.Contains(t.text, line[:n]) || strings.Contains(t.text, line[len(line)-n:])) {
				first, e.Kind = t.text, t.kind
			}
		}
	}
	return first != ""
}

// damagePattern finds the errors of a store, or of Raft, whose files are not as they were written.
var damagePattern = regexp.MustCompile(`\bcorrupt|block data missing|checksums? d(?:id|o) not match`)

func tellsDamage(line string) bool {
	return containsAny(line, "corrupt", "data missing", "checksum") && damagePattern.MatchString(line)
}

// apiError finds the number of an error of JetStream's API, which ends a line; apiErrors are those that tell more than
// that a request was refused (errors.json in nats-server).
var (
	apiError  = regexp.MustCompile(`\((10[0-2]\d\d)\)$`)
	apiErrors = map[string]Kind{
		"10002": AccountLimit, "10023": PlacementFailed, "10028": PlacementFailed, "10005": PlacementFailed, "10047": PlacementFailed, "10008": APISilent,
	}
)
