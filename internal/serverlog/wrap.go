package serverlog

import (
	"bufio"
	"bytes"
	"strings"
)

// pasted is how many lines somebody copies from a screen or a page, which may have wrapped them.
const pasted = 100

// rejoined is a warning or an error with the lines behind it that go on with it. It takes only what has been read
// already, and so never waits for a server.
func rejoined(line string, in *bufio.Reader) string {
	if _, level, _ := cutLevel(plain(line)); level < Warning {
		return line
	}
	for len(line) < MaxText {
		ahead, _ := in.Peek(in.Buffered())
		next, _, _ := bytes.Cut(ahead, []byte("\n"))
		if len(next) > MaxText {
			break
		}
		joined, is := joinWrapped(strings.TrimRight(line, " \r\n"), strings.TrimRight(string(next), " \r"))
		if !is {
			break
		}
		line = joined
		_, _ = in.Discard(min(len(next)+1, len(ahead))) // it was buffered
	}
	return line
}

// joinWrapped makes one line of two where the second is nothing by itself, and is indented below the first, or goes on
// with words of nats-server's. Any other line may be another program's, and is not for others to read.
func joinWrapped(line, next string) (joined string, is bool) {
	rest := strings.TrimLeft(next, " ")
	_, level, _ := cutLevel(plain(next))
	if rest == "" || level != Unknown || strings.HasSuffix(line, `"}`) || datePattern.MatchString(rest) || bareOwnTime.MatchString(rest) ||
		crashPattern.MatchString(rest) || stackPattern.MatchString(rest) {
		return "", false
	}
	for _, joint := range []string{" ", ""} { // a page wraps between words, a terminal anywhere
		if joined = line + joint + rest; spans(joined, len(line), len(line+joint)) {
			return joined, true
		}
	}
	if numberEnd(line[strings.LastIndexByte(line, ' ')+1:]) > 0 && rest[0] != '-' { // behind a connection's number
		line += " -"
	}
	indent := len(line) - len(strings.TrimLeft(line, " "))
	return line + " " + rest, len(next)-len(rest) > indent+1
}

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
