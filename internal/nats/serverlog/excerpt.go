package serverlog

import (
	"bufio"
	"bytes"
	"regexp"
	"strings"
)

// Limits for repairs that apply only to text that was pasted from a screen or a web page.
const (
	maxPastedLines   = 100
	maxContinuations = 3
	minQuotedMarker  = 13 // shorter markers could match another program's output
)

var (
	// storeError matches a Go PathError for a file of a store.
	storeError = regexp.MustCompile(`\b[a-z]+ (?:/|[A-Z]:\\)[^\s:]*[/\\]jetstream[/\\][^:]*: [a-zA-Z /-]+[a-z]`)
	// quotedConnection matches a message about a connection, up to the end of an enclosing quote.
	quotedConnection = regexp.MustCompile(`\S+:\d+ - [a-z]id(?:_ws)?:\d+ - (?:[^"\\]|"[^"]*")*`)
	commentMarker    = regexp.MustCompile(`^\s*(?://|#)[ \t]`)
)

// findQuoted searches a foreign line for a message of nats-server's, such as one in a sentence or in
// a client's error. The event's text omits what precedes the message.
func (p Parser) findQuoted(w wrappedLine) (Event, bool) {
	line := maskSecrets(printable(stripEscapes(chomp(w.line)), maxHeaderLen))
	quote := func(text string) (Event, bool) {
		e := Event{At: w.at, Level: Error, Kind: Other, Text: text}
		known := e.classify(text, false)
		return e, known
	}
	for at := range len(line) {
		if c := line[at]; c < '1' || c > 'z' || !startsWord(line, at) {
			continue
		}
		comp, _, message := cutComponent(line[at:])
		if message == "" {
			continue
		}
		r, _ := matchRule(rulesByInitial[message[0]], message)
		if comp == store || comp == raft || len(r.prefix+r.contains) >= minQuotedMarker {
			return quote(line[at:])
		}
	}
	if e, _ := quote(storeError.FindString(line)); e.Fault != "" {
		return e, true
	}
	if text := quotedConnection.FindString(line); text != "" {
		return quote(text)
	}
	if header, level, text := cutLevel(line); level == Fatal && !fromExporter(text) {
		e := Event{Level: Fatal, Kind: Other, Text: text}
		e.Source, e.At, e.PID = p.parseHeader(header)
		e.classify(text, true)
		return e, true
	}
	if e, _ := quote(line); e.Kind == Panic && e.Fault != "" && e.Fault != NoFiles {
		return e, true
	}
	for _, f := range faultTexts {
		storageFault := f.scope == always && f.fault != NoFiles && f.fault != NoMemory
		if storageFault && strings.Contains(line, f.text) {
			return Event{At: w.at, Level: Error, Kind: Other, Fault: f.fault, Text: f.text}, true
		}
	}
	if at := strings.Index(line, "has NO quorum"); at >= 0 {
		return Event{At: w.at, Level: Warning, Kind: NoQuorum, Text: "has NO quorum"}, true
	}
	return Event{}, false
}

// joinWrapped appends to a warning the following lines that continue it. A line counts as a continuation
// only if it completes a secret or changes the classification: any other could be another program's.
// It uses only buffered input, so it never blocks.
func joinWrapped(line string, in *bufio.Reader) string {
	header, level, _ := cutLevel(stripEscapes(chomp(line)))
	if level < Warning || strings.Count(header, `"`)%2 == 1 || len(line) > MaxText {
		return line
	}
	ahead, _ := in.Peek(in.Buffered())
	spaced := strings.TrimRight(chomp(line), " ")
	length := 0
	consumed := 0
	unspaced := spaced
	best := Parse(line)
	comment := commentMarker.FindString(line)
	for range maxContinuations {
		raw, _, _ := bytes.Cut(ahead[length:], []byte("\n"))
		length = min(length+len(raw)+1, len(ahead))
		next := strings.TrimSpace(strings.TrimPrefix(string(raw[:min(len(raw), MaxText)]), comment))
		_, level, _ := cutLevel(stripEscapes(next))
		if next == "" || level != Unknown || startsEntry(next) {
			break
		}
		if best.Text != "" && !Parse(next).Foreign {
			break
		}
		lastWord := spaced[strings.LastIndexByte(spaced, ' ')+1:]
		firstWord, _, _ := strings.Cut(next, " ")
		if maskSecrets(lastWord+firstWord) != maskSecrets(lastWord)+maskSecrets(firstWord) {
			spaced += next
			unspaced = spaced
			line = spaced
			consumed = length
			continue
		}
		spaced, unspaced = spaced+" "+next, unspaced+next // a page wraps between words, a terminal anywhere
		for _, joined := range []string{spaced, unspaced} {
			e := Parse(joined)
			addsKind := best.Kind == Other && e.Kind != Other
			addsFault := e.Fault != best.Fault && (best.Fault == "" || best.Fault == OSError)
			if addsKind || addsFault || best.Text == "" {
				best = e
				line = joined
				consumed = length
			}
		}
		if consumed == length {
			spaced, unspaced = line, line
		}
	}
	_, _ = in.Discard(consumed) // cannot fail for buffered bytes
	return line
}

// startsWord reports whether line[at] starts the line or follows a space, a quote or markup.
func startsWord(line string, at int) bool {
	return at == 0 || strings.Contains(" \"'`(*_>\x9c\x98", line[at-1:at]) // the last two end “ and ‘
}

// startsEntry reports whether line has a date or belongs to a crash, and so does not continue the line before it.
func startsEntry(line string) bool {
	return datePattern.MatchString(line) || crashPattern.MatchString(line) || stackPattern.MatchString(line)
}
