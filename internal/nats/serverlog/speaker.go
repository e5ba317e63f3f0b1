package serverlog

import (
	"strconv"
	"strings"
)

// speaker is what part of a server says a line.
type speaker int

const (
	server     speaker = iota
	connection         // "10.0.0.7:6222 - rid:7 - TEXT", and whose it is behind the text
	store              // "Filestore [STORE] TEXT"
	raft               // "RAFT [SERVER - GROUP] TEXT"
	outside            // not from the log: such a line has no level
)

// cutSpeaker takes off a text who says it, and of what.
func cutSpeaker(text string) (by speaker, of, line string) {
	text = strings.TrimLeft(text, " ") // some collectors do, too
	if name, line, ok := cutFramed(text, "Filestore ["); ok {
		return store, name, line
	}
	if name, line, ok := cutFramed(text, "RAFT ["); ok {
		_, group, _ := strings.Cut(name, " - ") // people blank the names
		return raft, group, line
	}
	if of, line := cutConnection(text); of != "" {
		if ownSpeaker(of) {
			return server, "", line
		}
		return connection, of, line
	}
	return server, "", text
}

// ownSpeaker says whether a client is one within a server, which says what is the server's.
func ownSpeaker(name string) bool {
	return name == "SYSTEM" || name == "JETSTREAM" || name == "ACCOUNT"
}

func cutFramed(text, begin string) (name, line string, ok bool) {
	if text, ok = strings.CutPrefix(text, begin); !ok {
		return "", "", false
	}
	return strings.Cut(text, "] ")
}

// cutConnection takes off "10.0.0.9:5100 - cid:7 - ", what the client calls itself and its account;
// of is empty where the text begins with no connection. People copy it without its address.
func cutConnection(text string) (of, line string) {
	alone := strings.TrimPrefix(text, "- ")
	end := numberEnd(alone)
	if end > 0 && strings.HasPrefix(alone[end:], " - ") {
		text = alone
	} else {
		end = strings.IndexByte(text, ' ')
		rest, ok := strings.CutPrefix(text[max(0, end):], " - ")
		if !ok {
			return "", text
		}
		if !ownSpeaker(text[:end]) {
			number := numberEnd(rest)
			if number == 0 {
				return "", text
			}
			end += len(" - ") + number
		}
	}
	line = text[end:]
	for strings.HasPrefix(line, ` - "`) {
		quoted, err := strconv.QuotedPrefix(line[len(" - "):])
		if err != nil {
			break
		}
		line = line[len(" - ")+len(quoted):]
	}
	line, ok := strings.CutPrefix(line, " - ")
	if !ok {
		return "", text
	}
	return text[:end], line
}

// numberEnd is how long a connection's number is that a text begins with, "lid_ws:3"; 0 for none.
func numberEnd(text string) int {
	i := 0
	for i < len(text) && (text[i] >= 'a' && text[i] <= 'z' || text[i] == '_') {
		i++
	}
	if i == 0 || i == len(text) || text[i] != ':' {
		return 0
	}
	digits := i + 1
	if digits < len(text) && text[digits] == ' ' && strings.HasSuffix(text[:i], "id") { // written by hand
		digits++
	}
	if n := scanDigits(text[digits:]); n > 0 {
		return digits + n
	}
	return 0
}
