package serverlog

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Where no line of a log is nats-server's, one may still repeat what it said: a person's words, a client that was
// told the server's error, or a page that put other words around it.

// storeError finds an error about a file of a store, as the system words it.
var storeError = regexp.MustCompile(`\b(?:open|read|write|sync|fsync|fdatasync|mkdir|rename|remove|truncate|close) (?:/|[A-Z]:\\)[^\s:]*[/\\]jetstream[/\\][^:]*: [a-zA-Z /]+[a-z]`)

// connectionWithin finds what a server said of a connection, as far as the end of a quote.
var connectionWithin = regexp.MustCompile(`\S+:\d+ - [a-z]id(?:_ws)?:\d+ - (?:[^"\\]|"[^"]*")*`)

// mayQuote costs little, and is asked before a line is kept for this.
func mayQuote(line string) bool {
	return containsAny(line, "JetStream", "jetstream", "Filestore [", "RAFT [", "Raft", "Catchup", "Healthcheck", "Internal subscription", "Detected ", "WriteFullState", "Resetting ", "id:")
}

// quoted is the line of nats-server's that another line repeats, and whether there is one.
func (p Parser) quoted(w wrapped) (e Event, is bool) {
	line := plain(chomp(w.line[:min(len(w.line), maxHead)]))
	e = Event{At: w.at, Level: Error, Quoted: true}
	if head, level, text := cutLevel(line); level == Fatal && ownHead.MatchString(head) && !ofExporter(text) {
		e.Source, e.At, e.Process = p.readHead(head)
		e.Level, e.Kind, e.Text, e.Quoted = Fatal, Died, shown(text), false
		return e, true
	}
	if text := storeError.FindString(line); text != "" {
		e.Kind, e.Text = MessageNotStored, shown(text)
		return e, true
	}
	if text := connectionWithin.FindString(line); text != "" {
		if e.Text = shown(text); e.classify(e.Text, false) {
			return e, true
		}
	}
	for at := range line {
		if before, _ := utf8.DecodeLastRuneInString(line[:at]); at > 0 && !strings.ContainsRune(" \"'`(“‘*_>", before) || line[at] < 'A' || line[at] > 'Z' {
			continue
		}
		by, of, rest := cutSpeaker(line[at:])
		for _, speaker := range []speaker{by, store, raft} {
			for _, m := range candidates(speaker, rest) {
				loose := *m
				loose.loose = true
				if m.kind == Harmless || m.kind == NotStorage || len(m.begin) < wholeBegin && (by == server || m.begin == "") || !loose.match(rest, &e) {
					continue
				}
				e.Subject, e.Text = printable(cmp.Or(e.Subject, of), maxName), shown(line[at:])
				e.refine(by, rest)
				return e, true
			}
		}
	}
	line = strings.TrimSpace(line)
	found := e.holds(line, true)
	if words, _, _ := strings.Cut(found, `"`); found != line && len(words) < 3*textKey { // short ones among other words may be anybody's
		found = ""
	}
	if found == "" && e.isCut(line) {
		found = line
	}
	if found != "" {
		e.Text = shown(found)
		e.refine(server, line)
		return e, true
	}
	return e, false
}

// shown is a text as an Event has it. What stands for a secret may be longer than the secret.
func shown(text string) string { return shorten(hide(printable(text, MaxText)), MaxText) }
