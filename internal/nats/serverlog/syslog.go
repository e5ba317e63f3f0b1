package serverlog

import (
	"cmp"
	"regexp"
	"strconv"
)

// ownTag is the name under which nats-server's own syslog writes, or that of its unit.
const ownTag = `\bnats(?:-server(?:\.exe)?|(?:-server)?(?:@\S+)?\.service)\[\d+\]: `

var (
	// natsTag finds that name in a head of either form.
	natsTag = regexp.MustCompile(ownTag + `|^<\d+>\d+ \S+ \S+ nats-server `)
	// facilityPattern finds a priority in words.
	facilityPattern = regexp.MustCompile(` (?:daemon|user|kern|syslog|local\d)\.([a-z]+) `)
	// syslog5424 is the head of a line as RFC 5424 has it: priority, time, host, process.
	syslog5424 = regexp.MustCompile(`^<(\d{1,3})>\d{1,2} (\S+) (\S+) \S+ (\S+) \S+ (?:-|(?:\[[^\]]*\])+) ?(?:\x{FEFF})?`)
	// syslogPattern is a line as RFC 3164 has it, under nats-server's name; taggedPattern
	// the same under any name, where priority or time stands before it.
	syslogPattern = regexp.MustCompile(`^(?:<(\d{1,3})>)?.{0,200}?` + ownTag)
	taggedPattern = regexp.MustCompile(`^(?:<(\d{1,3})>)?(?:` + datePattern.String() + `|\[ *\d+\.\d{6}\]) \S{1,255}(?:` + facilityPattern.String() + `| )[^\s\[\]:]{1,64}(?:\[\d+\])?: `)
	windowsEvent  = regexp.MustCompile(`^.{0,200}?\bpid\[\d+\]\[(\w+)\]: `)
)

// cutSyslog cuts off what syslog puts before a line; nats-server writes no level
// and no time there itself. The level is what the priority tells.
func cutSyslog(line string) (head, text string, level Level) {
	for _, pattern := range []*regexp.Regexp{syslog5424, syslogPattern, taggedPattern} {
		if m := pattern.FindStringSubmatch(line); m != nil {
			return line[:len(m[0])], line[len(m[0]):], cmp.Or(levelOfPriority(m[1]), levelOf(captured(facilityPattern, m[0])))
		}
	}
	if m := windowsEvent.FindStringSubmatch(line); m != nil {
		return "", line[len(m[0]):], levelOf(m[1])
	}
	return "", line, Unknown
}

// levelOfPriority is the level of syslog's priority, a facility and a severity in
// one number.
func levelOfPriority(text string) Level {
	n, err := strconv.Atoi(text)
	if err != nil {
		return Unknown
	}
	return severities[n&7]
}

// severities are syslog's, from emergency to debug. nats-server writes what is
// fatal as critical, and what is a notice or a trace as a notice.
var severities = [...]Level{Fatal, Fatal, Fatal, Error, Warning, Info, Info, Debug}

// noticePattern finds notices that a rule knows, or that may have words of trouble.
var noticePattern = regexp.MustCompile(`id(?:_ws)?:\d+ - (?:.* - )?\w+ connection (?:created|closed)`)

// likelyLevel is that of a line of nats-server's in a syslog that keeps none, as most do by default. It stays unknown
// where the words tell enough.
func likelyLevel(text string) Level {
	e := Event{Kind: Other}
	switch text = text[:min(len(text), MaxText)]; {
	case noticePattern.MatchString(text):
		return Info
	case e.classify(text, false) && e.Kind != Harmless:
		return Unknown
	case e.Kind == Harmless, e.classify(text, true):
		return Warning
	case ofTrouble.MatchString(text):
		return Unknown
	}
	return Info
}
