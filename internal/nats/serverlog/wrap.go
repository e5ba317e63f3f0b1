package serverlog

import (
	"bufio"
	"bytes"
	"regexp"
	"strings"
)

// pasted is how many lines somebody copies from a screen or a page, which may have wrapped them.
const pasted = 100

// rejoined is a warning, an error, or why a server did not start, with the lines behind it that go on with it. It takes
// only what has been read already, and so never waits for a server.
func rejoined(line string, in *bufio.Reader) string {
	head, level, _ := cutLevel(plain(chomp(line)))
	if level < Warning && !strings.HasPrefix(line, "nats-server: ") && !containsAny(line, "`nats-server: ", "error parsing include") || strings.Count(head, `"`)%2 == 1 { // within a collector's quotes a line is whole, or cut off
		return line
	}
	for len(line) < MaxText {
		ahead, _ := in.Peek(in.Buffered())
		next, _, _ := bytes.Cut(ahead, []byte("\n"))
		if len(next) > MaxText {
			break
		}
		joined, is := joinWrapped(chomp(line), strings.TrimRight(string(next), "\r"))
		if !is {
			break
		}
		line = joined
		_, _ = in.Discard(min(len(next)+1, len(ahead))) // it was buffered
	}
	return line
}

// joinWrapped makes one line of two where the second goes on with words of nats-server's, or with a secret, or where the
// first cannot end as it does. An indent is enough only where somebody has edited the first, and the second is nothing
// by itself. Any other line may be another program's, and is not for others to read.
func joinWrapped(line, next string) (joined string, is bool) {
	broken := strings.HasSuffix(line, " ") && !strings.HasSuffix(line, "  ") // a screen fills its lines with more
	line = strings.TrimRight(line, " ")
	indent := len(line) - len(strings.TrimLeft(line, " "))
	if mark := commentMark.FindString(line); mark != "" && strings.HasPrefix(next, mark) {
		next, indent = next[len(mark):], 0
	}
	rest := strings.TrimLeft(next, " ")
	_, level, _ := cutLevel(plain(next))
	if rest == "" || level != Unknown || strings.HasSuffix(line, `"}`) || datePattern.MatchString(rest) || bareOwnTime.MatchString(rest) ||
		crashPattern.MatchString(rest) || stackPattern.MatchString(rest) {
		return "", false
	}
	last := line[strings.LastIndexByte(line, ' ')+1:]
	if first, _, _ := strings.Cut(rest, " "); hide(last+first) != hide(last)+hide(first) && Parse(rest).Foreign {
		return line + rest, true // with a blank in it the secret would not be found
	}
	for _, joint := range []string{" ", ""} { // a page wraps between words, a terminal anywhere
		if joined = line + joint + rest; spans(joined, len(line), len(line+joint)) {
			return joined, true
		}
	}
	head, _, text := cutLevel(plain(line))
	indented := len(next)-len(rest) > indent+1
	if numberEnd(last) > 0 && rest[0] != '-' { // behind a connection's number
		return line + " - " + rest, indented
	}
	joined = line + " " + rest
	switch alone := Parse(rest); {
	case indented && rest[0] == '-' && !ownHead.MatchString(head):
		return joined, true
	case text == "":
		return joined, !alone.Foreign
	case !alone.Foreign:
		return "", false
	case last == ">" || last == "-" || strings.HasSuffix(last, "',") || strings.Count(line, "`") == 1 && strings.Count(rest, "`")%2 == 1 || broken && (rest[0] == '"' || strings.Contains(text, `"`)):
		return joined, true
	}
	whole := Parse(line).Kind != Other && Parse(joined).Kind == Other
	return joined, indented && !whole && (strings.HasSuffix(line, ":") || !ownHead.MatchString(head))
}

// commentMark finds what stands before each line of a comment in a program or a configuration.
var commentMark = regexp.MustCompile(`^\s*(?://|#)[ \t]`)

// spans says whether a text of nats-server's begins before one place of a line, and ends behind another.
func spans(line string, from, to int) bool {
	all := texts()
	for at := 0; at < from && at+textKey <= len(line); at++ {
		for _, t := range all[line[at:at+textKey]] {
			if at+len(t.text) > to && strings.HasPrefix(line[at:], t.text) {
				return true
			}
		}
	}
	return false
}
