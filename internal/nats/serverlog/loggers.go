package serverlog

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file parses the formats that replace nats-server's own header: syslog, the Windows event
// log, and the loggers of programs that embed the server.

// serverTag is the syslog tag of nats-server or of its systemd unit.
const serverTag = `\bnats(?:-server(?:\.exe)?|(?:-server)?(?:@\S+)?\.service)\[\d+\]: `

var (
	// natsTag matches an RFC 3164 or RFC 5424 header that names nats-server.
	natsTag         = regexp.MustCompile(serverTag + `|^<\d+>\d+ \S+ \S+ nats-server `)
	facilityPattern = regexp.MustCompile(` (?:daemon|user|kern|syslog|local\d)\.([a-z]+) `)
	// rfc5424 captures priority, timestamp, host and PID.
	rfc5424 = regexp.MustCompile(`^<(\d{1,3})>\d{1,2} (\S+) (\S+) \S+ (\S+) \S+ (?:-|(?:\[[^\]]*\])+) ?(?:\x{FEFF})?`)
	// rfc3164Server accepts any text before nats-server's tag; rfc3164 requires a timestamp and a host before any tag.
	rfc3164Server = regexp.MustCompile(`^(?:<(\d{1,3})>)?.*?` + serverTag)
	rfc3164       = regexp.MustCompile(`^(?:<(\d{1,3})>)?(?:` + datePattern.String() + `|\[ *\d+\.\d{6}\]) \S{1,255}(?:` + facilityPattern.String() + `| )[^\s\[\]:]{1,64}(?:\[\d+\])?: `)
	windowsEvent  = regexp.MustCompile(`^.*?\bpid\[\d+\]\[(\w+)\]: `)

	// consolePattern matches the timestamp and level in the console formats of zerolog, zap, logrus and slog.
	consolePattern = regexp.MustCompile(`^(?:(.{0,128}?[\dZM>])[\s|]+)?\[?` +
		`(?:(TRC|DBG|INF|WRN|ERR|FTL|PNC|TRACE|DEBUG|INFO|WARN|WARNING|ERROR|FATAL|PANIC)(?:\]|\[\d+\])?\s+|(debug|info|warn|error|fatal|panic)\t)`)
	zerologClock   = regexp.MustCompile(`(?:\d{1,2}:\d\d[AP]M|<nil>)$`)
	zerologCaller  = regexp.MustCompile(`^\S+\.go:\d+ > `)
	trailingFields = regexp.MustCompile(`(?:\s+[A-Za-z_][\w.-]*=(?:"(?:[^"\\]|\\.)*"|[^\s"]*))+$`)
)

// severities maps syslog severities, from emergency to debug, to levels.
var severities = [...]Level{Fatal, Fatal, Fatal, Error, Warning, Info, Info, Debug}

// cutSyslog splits a syslog or Windows event log line. The level is Unknown if the line has no priority.
func cutSyslog(line string) (header, text string, level Level) {
	start := line[:min(len(line), maxPrefix)]
	m := rfc5424.FindStringSubmatch(line)
	if m == nil && strings.Contains(start, "]: ") {
		m = rfc3164Server.FindStringSubmatch(start)
	}
	if m == nil && strings.Contains(line, ": ") {
		m = rfc3164.FindStringSubmatch(line)
	}
	if m != nil {
		if priority, err := strconv.Atoi(m[1]); err == nil {
			level = severities[priority&7]
		} else if facility := facilityPattern.FindStringSubmatch(m[0]); facility != nil {
			level = parseLevel(facility[1])
		}
		return m[0], line[len(m[0]):], level
	}
	if strings.Contains(start, "pid[") {
		if m := windowsEvent.FindStringSubmatch(start); m != nil {
			return "", line[len(m[0]):], parseLevel(m[1])
		}
	}
	return "", line, Unknown
}

// cutConsole splits a line in a console format and drops its caller and structured fields.
func cutConsole(line string) (header string, level Level, text string, ok bool) {
	var m []string
	if containsAny(line, "INF", "ERR", "WRN", "WARN", "FTL", "FATAL", "PNC", "PANIC", "DBG", "DEBUG", "TRC", "TRACE", "\t") {
		m = consolePattern.FindStringSubmatch(line)
	}
	if m == nil {
		return "", Unknown, line, false
	}
	header = zerologClock.ReplaceAllString(m[1], "")
	level = parseLevel(cmp.Or(m[2], m[3]))
	text = line[len(m[0]):]
	if seconds, err := strconv.ParseFloat(header, 64); err == nil { // zap
		header = parseUnixTime(strconv.FormatFloat(seconds, 'f', -1, 64)).Format(time.RFC3339Nano)
	}
	tab := strings.LastIndexByte(text, '\t')
	if tab < 0 {
		return header, level, trailingFields.ReplaceAllString(zerologCaller.ReplaceAllString(text, ""), ""), true
	}
	if strings.HasPrefix(text[tab+1:], "{") { // zap: name, caller, message, fields
		text = text[:tab]
	}
	return header, level, text[strings.LastIndexByte(text, '\t')+1:], true
}

// parseLevel parses a level name of any common logger, or a syslog severity number.
func parseLevel(text string) Level {
	switch strings.ToLower(text) {
	case "trace", "trc":
		return Trace
	case "debug", "dbg":
		return Debug
	case "info", "inf", "information", "notice":
		return Info
	case "warn", "warning", "wrn":
		return Warning
	case "error", "err":
		return Error
	case "fatal", "ftl", "pnc", "critical", "crit", "emergency", "alert", "panic":
		return Fatal
	}
	if len(text) == 1 && text[0] >= '0' && text[0] <= '7' {
		return severities[text[0]-'0']
	}
	return Unknown
}
