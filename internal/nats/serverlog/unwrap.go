package serverlog

import (
	"cmp"
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// wrapped is a line as a collector carries it, and what it says of the line.
type wrapped struct {
	line      string
	source    string
	container string // or another name of the program, where the record has one
	at        time.Time
	level     Level
	tag       string // the program's name in syslog or the journal
	file      string // that a header before it names
}

const (
	// maxDepth is how often a line may be wrapped in another: a container's file
	// that a collector sent to a store that somebody exported.
	maxDepth = 4
	// maxLists is how many lists and objects a record may hold: it would take long to read
	// more, and the longest record of Loki's that is read whole has fewer.
	maxLists = 2000
	// maxBefore is how much may stand before the JSON of a line: a pod's name.
	maxBefore = 256
)

// unwrap takes a line out of the JSON or logfmt around it. A record of Loki's holds
// several lines; more are those behind the first.
func (p Parser) unwrap(line string) (first wrapped, more []wrapped) {
	first = wrapped{line: line}
	for range maxDepth {
		inner, rest := p.unwrapOnce(first.line)
		if inner.line == "" {
			break
		}
		first = inner.inside(first)
		for _, w := range rest {
			more = append(more, w.inside(first))
		}
	}
	first.line = withoutPayload(first.line)
	for i := range more {
		more[i].line = withoutPayload(more[i].line)
	}
	var behind []wrapped
	heads := furtherHeads(first.line)
	for i := 1; i < len(heads); i++ {
		next, rest := p.unwrap(first.line[heads[i-1]:heads[i]])
		behind = append(append(behind, next.inside(first)), rest...)
	}
	if behind != nil {
		first.line, more = first.line[:heads[0]], append(behind, more...)
	}
	return first, more
}

var (
	// headPattern finds a line of nats-server's by what it begins with; people leave out some of it.
	headPattern = regexp.MustCompile("[ `]" + processAndTime + `\[(?:TRC|DBG|INF|WRN|ERR|FTL)\] `)
	headEnd     = regexp.MustCompile(processAndTime + `$`)
	// crashWithin finds a crash behind other lines, by the stack that follows it.
	crashWithin = regexp.MustCompile(` (?:panic|fatal error): .*? goroutine \d+ \[`)
	// closedQuote finds what %q prints, and '%s' behind a colon, with the character that follows.
	closedQuote = regexp.MustCompile(`(?:\B"(?:[^"\\]|\\.)*"|: '.*?')(?:[ ,:;)\]}]|$)`)
)

// processAndTime is what nats-server writes before a level.
const processAndTime = `(?:\[\d+\] )?(?:\d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d{6} )?`

// longHead is how long nats-server's own head is at least, with its process, time and level.
const longHead = len("[7] 2006/01/02 15:04:05.999999 [INF] ")

// furtherHeads are where other lines begin behind the first, as where a page has run them together, and where the last ends.
// What clients send may hold lines of logs: a trace shows it, and other lines quote it.
func furtherHeads(line string) (at []int) {
	behind := line[min(len(line), longHead):]
	crash := len(behind) > maxBefore && strings.Contains(behind, " goroutine ")
	if !crash && !strings.Contains(behind, "] ") { // costs less than the patterns
		return nil
	}
	head, level, text := cutLevel(line)
	if level <= Trace || !crash && !containsAny(text, "[TRC] ", "[DBG] ", "[INF] ", "[WRN] ", "[ERR] ", "[FTL] ") {
		return nil
	}
	from := len(line) - len(text)
	text = closedQuote.ReplaceAllStringFunc(text, func(q string) string { return strings.Repeat("_", len(q)-1) + q[len(q)-1:] })
	// What a collector puts before a line stands before each.
	before, end := strings.TrimSpace(headEnd.ReplaceAllString(head, "")), 0
	for _, span := range headPattern.FindAllStringIndex(text, -1) {
		at = append(at, from+end+len(strings.TrimSuffix(strings.TrimRight(text[end:span[0]], " "), before)))
		if end = span[1]; strings.HasSuffix(text[:end], "[TRC] ") {
			break
		}
	}
	if crash && at == nil {
		if span := crashWithin.FindStringIndex(text); span != nil {
			at = append(at, from+span[0])
		}
	}
	return append(at, len(line))
}

// inside completes what is known of a line by what its wrapper knows.
func (w wrapped) inside(outer wrapped) wrapped {
	return wrapped{w.line, cmp.Or(w.source, outer.source), cmp.Or(w.container, outer.container), cmp.Or(w.at, outer.at), cmp.Or(w.level, outer.level), cmp.Or(w.tag, outer.tag), w.file}
}

// unwrapOnce takes off one wrapper. Its line is empty where there is none.
func (p Parser) unwrapOnce(line string) (first wrapped, more []wrapped) {
	open := strings.IndexByte(line[:min(len(line), maxBefore)], '{')
	if open < 0 && strings.IndexByte(line, '=') < 0 { // neither JSON nor logfmt
		return wrapped{}, nil
	}
	line = strings.TrimRight(line, "\r\n\t `")
	if open >= 0 && strings.Contains(line[:min(len(line), maxBefore)], `{"`) && !strings.HasSuffix(line, "}") {
		line += `"}` // it was cut off within its last text
	}
	if !strings.HasSuffix(line, "}") {
		if fields := logfmt(line); fields != nil {
			return p.carried(fields)
		}
	} else if open >= 0 {
		if _, level, _ := cutLevel(line[:open] + " "); level == Unknown { // else it is what a client sent, quoted
			return p.unwrapJSON(plain(line[:open]), line[open:])
		}
	}
	return wrapped{}, nil
}

func (p Parser) unwrapJSON(before, text string) (first wrapped, more []wrapped) {
	var fields map[string]any
	if strings.Count(text, "{")+strings.Count(text, "[") > maxLists || json.Unmarshal([]byte(text), &fields) != nil {
		return wrapped{}, nil
	}
	first, more = p.carried(fields)
	if first.source == "" {
		first.source, _, _ = p.readPrefix(before)
	}
	return first, more
}

// Where collectors put what they carry.
var (
	lineNames    = []string{"log", "message", "MESSAGE", "msg", "line", "textPayload", "@message", "body"}
	timeNames    = []string{"time", "timestamp", "@timestamp", "ts", "_SOURCE_REALTIME_TIMESTAMP", "__REALTIME_TIMESTAMP", "date", "timereported", "ISODATE", "DATE"}
	wordsOfLevel = []string{"level", "lvl", "severity", "PRIORITY", "syslogseverity"}
	sourceNames  = []string{"pod", "pod_name", "podName", "kubernetes_pod_name", "instance", "_HOSTNAME", "hostname", "host", "HOST", "container_name", "container"}
	tagNames     = []string{"SYSLOG_IDENTIFIER", "programname", "PROGRAM"}
	programNames = append([]string{"container_name", "container", "containerName", "kubernetes_container_name"}, tagNames...)
	// nested are objects that hold such fields one level below.
	nested = []string{"_source", "jsonPayload", "fields", "kubernetes", "labels", "stream", "metadata", "resource"}
)

// carried reads what a record tells. Its line is empty where the record has none.
func (p Parser) carried(fields map[string]any) (first wrapped, more []wrapped) {
	w := wrapped{
		source:    textOf(find(fields, sourceNames)),
		container: textOf(find(fields, programNames)),
		tag:       textOf(find(fields, tagNames)),
		at:        p.timeOf(find(fields, timeNames)),
		level:     levelOf(textOf(find(fields, wordsOfLevel))),
	}
	if list, ok := fields["values"].([]any); ok {
		return lokiValues(w, list)
	}
	w.line = chomp(textOf(find(fields, lineNames)))
	return w, nil
}

// lokiValues are pairs of a time in nanoseconds and a line.
func lokiValues(w wrapped, list []any) (first wrapped, more []wrapped) {
	var lines []wrapped
	for _, item := range list {
		pair, ok := item.([]any)
		if !ok || len(pair) < 2 {
			continue
		}
		w.at, w.line = epoch(textOf(pair[0])), chomp(textOf(pair[1]))
		if w.line != "" {
			lines = append(lines, w)
		}
	}
	if len(lines) == 0 {
		return wrapped{}, nil
	}
	return lines[0], lines[1:]
}

// find is the first field that has one of these names and tells something, in the
// record itself or in one of the objects in it.
func find(fields map[string]any, names []string) any {
	for _, name := range names {
		if textOf(fields[name]) != "" {
			return fields[name]
		}
	}
	for _, name := range nested {
		if inner, ok := fields[name].(map[string]any); ok {
			if found := find(inner, names); found != nil {
				return found
			}
		}
	}
	return nil
}

// textOf is a field as text: a string, a number, the name of an object, or the bytes
// that journald writes as numbers where a line is not plain text.
func textOf(field any) string {
	switch field := field.(type) {
	case string:
		return field
	case float64:
		return strconv.FormatFloat(field, 'f', -1, 64)
	case map[string]any:
		name, _ := field["name"].(string)
		return name
	case []any:
		var text []byte
		for _, item := range field {
			b, ok := item.(float64)
			if !ok || b < 0 || b > math.MaxUint8 {
				return ""
			}
			text = append(text, byte(b))
		}
		return string(text)
	}
	return ""
}

// timeOf reads a time as text or as a number since 1970.
func (p Parser) timeOf(field any) time.Time {
	text := textOf(field)
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at.UTC()
	}
	if at := epoch(text); !at.IsZero() || text == "" {
		return at
	}
	at, _ := p.takeDate(text)
	return at
}

// epoch reads seconds, milliseconds, microseconds or nanoseconds since 1970, told
// apart by their size.
func epoch(text string) time.Time {
	whole, fraction, _ := strings.Cut(text, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || n <= 0 {
		return time.Time{}
	}
	switch {
	case n < 1e11:
		nanos, _ := readFraction("." + fraction[:min(len(fraction), 9)])
		return time.Unix(n, int64(nanos)).UTC()
	case n < 1e14:
		return time.UnixMilli(n).UTC()
	case n < 1e17:
		return time.UnixMicro(n).UTC()
	default:
		return time.Unix(0, n).UTC()
	}
}

// levelOf reads a level as collectors and other log libraries write it.
func levelOf(text string) Level {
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
	if n, err := strconv.Atoi(text); err == nil && n >= 0 && n < len(severities) {
		return severities[n]
	}
	return Unknown
}

// logfmt reads a line of key=value pairs; nil where it is not one that carries a line.
func logfmt(line string) map[string]any {
	first := strings.IndexByte(line, '=')
	if first <= 0 || strings.Contains(line[:first], " ") || !strings.Contains(line, "msg=") && !strings.Contains(line, "message=") && !strings.Contains(line, "log=") {
		return nil
	}
	fields := map[string]any{}
	for line != "" {
		key, rest, ok := strings.Cut(strings.TrimLeft(line, " "), "=")
		if !ok || strings.ContainsAny(key, " \"[]") {
			break
		}
		var value string
		if value, line = cutValue(rest); value != "" {
			fields[key] = value
		}
	}
	return fields
}

// cutValue cuts a value, quoted or not, off the front of the pairs that follow.
func cutValue(text string) (value, rest string) {
	if quoted, err := strconv.QuotedPrefix(text); err == nil && quoted[0] == '"' {
		value, _ = strconv.Unquote(quoted)
		return value, text[len(quoted):]
	}
	value, rest, _ = strings.Cut(text, " ")
	return value, rest
}
