package serverlog

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// heading is what stood before the level of a line: a collector's prefix, the process, the server's time in whole seconds.
type heading struct {
	source  string
	at      time.Time
	process int
	second  string // the text of all that
}

// readHead reads what stands before the level. A busy server writes many lines a second, whose heads differ in its fraction alone.
func (p Parser) readHead(head string) (source string, at time.Time, process int) {
	head = strings.TrimSuffix(head, " ")
	if h := p.last; h != nil && h.second != "" && strings.HasPrefix(head, h.second) {
		if nanos, ok := readFraction(head[len(h.second):]); ok {
			return h.source, h.at.Add(time.Duration(nanos)), h.process
		}
	}
	rest, own := p.cutOwnTime(head)
	prefix, process := cutProcess(rest)
	source, collected, tagged := p.readPrefix(prefix)
	process = cmp.Or(process, tagged)
	if p.last != nil && !own.IsZero() {
		*p.last = heading{source, own.Truncate(time.Second), process, head[:len(rest)+len(ownTime)]}
	}
	return source, cmp.Or(own, collected), process
}

// cutOwnTime cuts the time that nats-server writes off the end of a head.
func (p Parser) cutOwnTime(head string) (rest string, at time.Time) {
	clock := strings.LastIndexByte(head, ' ') + 1
	day := clock - len("2006/01/02 ")
	if day < 0 || day > 0 && head[day-1] != ' ' || head[day+4] != '/' || head[day+7] != '/' {
		return head, time.Time{}
	}
	return head[:day], p.readOwnTime(head[day:])
}

// ownTime is how nats-server writes a time; a fraction may follow.
const ownTime = "2006/01/02 15:04:05"

// readOwnTime is zero where the text is no such time.
func (p Parser) readOwnTime(text string) time.Time {
	if _, ok := readFraction(text[min(len(text), len(ownTime)):]); !ok || len(text) < len(ownTime) {
		return time.Time{}
	}
	at, _ := time.ParseInLocation(ownTime, text, p.zone())
	return at.UTC()
}

// readFraction reads ".123456" as nanoseconds.
func readFraction(text string) (nanos int, ok bool) {
	digits := strings.TrimPrefix(text, ".")
	if text != "" && (digits == text || digits == "" || len(digits) > 9 || scanDigits(digits) < len(digits)) {
		return 0, false
	}
	for i := range 9 {
		if nanos *= 10; i < len(digits) {
			nanos += int(digits[i] - '0')
		}
	}
	return nanos, true
}

func (p Parser) zone() *time.Location { return cmp.Or(p.Location, time.UTC) }

// cutProcess cuts "[7]" off the end of a head.
func cutProcess(head string) (rest string, process int) {
	trimmed := strings.TrimSuffix(head, " ")
	open := strings.LastIndexByte(trimmed, '[')
	if open < 0 || !strings.HasSuffix(trimmed, "]") || open > 0 && trimmed[open-1] != ' ' {
		return head, 0
	}
	n, err := strconv.ParseUint(trimmed[open+1:len(trimmed)-1], 10, 31)
	if err != nil {
		return head, 0
	}
	return trimmed[:open], int(n)
}

var (
	criPattern    = regexp.MustCompile(`\bstd(?:out|err) [FP]\b`)
	hostPattern   = regexp.MustCompile(`(?:(\S+) |^)\S+?\[(\d+)\]:\s*$`)
	numberPattern = regexp.MustCompile(`^\s*(?:(?i:line)\s+)?\d+\s*[:|]`)
	// sternPattern is how stern names a container of several namespaces: namespace, pod, container.
	sternPattern = regexp.MustCompile(`^[a-z0-9-]+ ([a-z0-9.-]+ [a-z0-9-]+)$`)
)

// wrapperLevels are what a program puts before the lines of a server that it has started.
var wrapperLevels = map[string]bool{"DEBUG": true, "INFO": true, "WARN": true, "WARNING": true, "ERROR": true, "SEVERE": true}

// readPrefix reads what a collector put before a line.
func (p Parser) readPrefix(prefix string) (source string, at time.Time, process int) {
	if strings.TrimSpace(prefix) == "" {
		return "", time.Time{}, 0
	}
	if m := syslog5424.FindStringSubmatch(prefix); m != nil {
		at, _ = time.Parse(time.RFC3339Nano, m[2])
		process, _ = strconv.Atoi(m[4])
		return printable(m[3], maxName), at.UTC(), process
	}
	prefix = numberPattern.ReplaceAllString(prefix, "")
	at, prefix = p.takeDate(prefix)
	if strings.Contains(prefix, "]:") { // costs less than the pattern
		if host := hostPattern.FindStringSubmatch(strings.TrimSpace(facilityPattern.ReplaceAllString(prefix, " "))); host != nil {
			prefix = host[1]
			process, _ = strconv.Atoi(host[2])
		}
	}
	prefix = criPattern.ReplaceAllString(prefix, "")
	prefix = strings.Trim(prefix, " \t|:│┃›>")
	if strings.HasPrefix(prefix, "[") && strings.HasSuffix(prefix, "]") {
		prefix = prefix[1 : len(prefix)-1]
	}
	if strings.IndexFunc(prefix, unicode.IsLetter) < 0 || strings.Count(prefix, " ") > 3 || wrapperLevels[prefix] {
		prefix = "" // a viewer's time, number or level, or a sentence, not a name
	}
	prefix = sternPattern.ReplaceAllString(prefix, "$1")
	return printable(prefix, maxName), at, process
}

// cutBareHead cuts a time and a process off a line that has no level. A line that
// begins with anything else is all text.
func (p Parser) cutBareHead(line string, e *Event) (text string) {
	rest := numberPattern.ReplaceAllString(line, "")
	if m := leadingDate.FindStringSubmatch(rest); m != nil {
		e.At = p.readDate(m[1])
		rest = rest[len(m[0]):]
	} else if m := bareOwnTime.FindStringSubmatch(rest); m != nil {
		e.Process, _ = strconv.Atoi(m[1])
		e.At = p.readOwnTime(m[2])
		rest = rest[len(m[0]):]
	}
	if len(rest) == len(line) {
		return line
	}
	rest = strings.TrimLeft(rest, "]|│: ")
	if m := leadingProcess.FindStringSubmatch(rest); m != nil {
		e.Process, _ = strconv.Atoi(m[1])
		rest = rest[len(m[0]):]
	}
	return rest
}

var (
	bareOwnTime    = regexp.MustCompile(`^\s*(?:\[(\d{1,9})\] )?(\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(?:\.\d{1,9})?)(?:\s|$)`)
	leadingDate    = regexp.MustCompile(`^[ \[]*(` + datePattern.String() + `)`)
	leadingProcess = regexp.MustCompile(`^\[(\d{1,9})\] `)
)
