package serverlog

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// consolePattern finds the level that the loggers of other programs write behind the time on a console: zerolog,
// zap, logrus and slog. A nats-server within such a program logs through them.
var consolePattern = regexp.MustCompile(`^(?:(.{0,128}?[\dZM>])[\s|]+)?\[?` +
	`(?:(TRC|DBG|INF|WRN|ERR|FTL|PNC|TRACE|DEBUG|INFO|WARN|WARNING|ERROR|FATAL|PANIC)(?:\]|\[\d+\])?\s+|(debug|info|warn|error|fatal|panic)\t)`)

var (
	// timelessPattern finds what zerolog puts in the place of a date: a time of day, or none.
	timelessPattern = regexp.MustCompile(`(?:\d{1,2}:\d\d[AP]M|<nil>)$`)
	// callerPattern finds the place in the program that zerolog puts before a line.
	callerPattern = regexp.MustCompile(`^\S+\.go:\d+ > `)
	// fieldsPattern finds the fields that such loggers put behind one.
	fieldsPattern = regexp.MustCompile(`(?:\s+[A-Za-z_][\w.-]*=(?:"(?:[^"\\]|\\.)*"|[^\s"]*))+$`)
)

// cutConsole takes time, level, caller and fields off a line of such a logger.
func cutConsole(line string) (head string, level Level, text string, ok bool) {
	var m []string
	if containsAny(line, "INF", "ERR", "WRN", "WARN", "FTL", "FATAL", "PNC", "PANIC", "DBG", "DEBUG", "TRC", "TRACE", "\t") {
		m = consolePattern.FindStringSubmatch(line)
	}
	if m == nil {
		return "", Unknown, line, false
	}
	head, level, text = timelessPattern.ReplaceAllString(m[1], ""), levelOf(m[2]+m[3]), line[len(m[0]):]
	if seconds, err := strconv.ParseFloat(head, 64); err == nil { // zap's since 1970
		head = epoch(strconv.FormatFloat(seconds, 'f', -1, 64)).Format(time.RFC3339Nano)
	}
	if !strings.Contains(text, "\t") {
		text = callerPattern.ReplaceAllString(text, "")
		return head, level, fieldsPattern.ReplaceAllString(text, ""), true
	}
	parts := strings.Split(text, "\t") // zap's: name, caller, line, fields
	if last := len(parts) - 1; last > 0 && strings.HasPrefix(parts[last], "{") {
		parts = parts[:last]
	}
	return head, level, parts[len(parts)-1], true
}

// containsAny is asked before a pattern, as it costs less.
func containsAny(text string, marks ...string) bool {
	for _, mark := range marks {
		if strings.Contains(text, mark) {
			return true
		}
	}
	return false
}
