package logs

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
)

const (
	maxGroups        = 200
	maxGroupSegments = 64
	maxPattern       = 96  // bytes that distinguish two groups
	maxExample       = 320 // bytes
	maxRoutineDials  = 120 // attempts, at one per second, while a peer restarts
)

// routineWarnings occur in healthy clusters, mostly during restarts and elections.
var routineWarnings = []string{
	"Plaintext passwords", "Expected first catchup entry", "Detected another leader", "JetStream Encryption is Beta",
	"Error flushing", "raft: ", "store is closed", "could not subscribe to progress inbox", "Detected orphaned NRG",
	"Metalayer blocking snapshot", "deprecated", "Maximum payloads over", "Health check OK", "Cache lookup", "on catchup request",
}

// warningGroups counts warnings by pattern.
type warningGroups struct {
	byPattern map[string]*group
	key       []byte
}

// group is the warnings that share a pattern, with the segments that logged them.
type group struct {
	diagnosis.WarningGroup
	segments []*segment
	dials    bool // failed attempts to connect to a route
}

// add counts e if it is a warning, a slow consumer or a closed route, and not part of every startup.
func (g *warningGroups) add(seg *segment, e *serverlog.Event) {
	var notice bool
	switch e.Kind {
	case serverlog.SlowConsumer, serverlog.ProducerStalled:
	case serverlog.RouteClosed:
		if strings.Contains(e.Text, "Duplicate Route") {
			return // part of every route setup
		}
		notice = true
	case serverlog.RouteDialFailed:
		notice = e.Count < maxRoutineDials
		seg.dialing = seg.stopped.IsZero()
	case serverlog.TemporaryStore, serverlog.Stack:
		return
	default:
		if e.Level < serverlog.Warning && !e.Storage() {
			return
		}
	}
	starting := !seg.started.IsZero() && e.At.Sub(seg.started) < startupGrace
	isRoutine := func() bool { return notice || containsAny(e.Text, routineWarnings...) }
	if starting && e.Kind != serverlog.RouteDialFailed && isRoutine() {
		return
	}
	if g.byPattern == nil {
		g.byPattern = map[string]*group{}
	}
	g.key = appendPattern(g.key[:0], e.Text)
	entry := g.byPattern[string(g.key)]
	if entry == nil && len(g.byPattern) >= maxGroups {
		g.key = g.key[:0]
		entry = g.byPattern[""]
		if entry == nil {
			entry = &group{WarningGroup: diagnosis.WarningGroup{Example: "(further patterns)"}}
			g.byPattern[""] = entry
		}
	} else if entry == nil {
		entry = &group{WarningGroup: diagnosis.WarningGroup{Example: strings.TrimSpace(e.Level.Label() + " " + redact(e.Text)), Notice: true}}
		g.byPattern[string(g.key)] = entry
	}
	entry.Count++
	entry.dials = e.Kind == serverlog.RouteDialFailed
	entry.First, entry.Last = earliest(entry.First, e.At), latest(entry.Last, e.At)
	if entry.Notice {
		stopping := !seg.stopped.IsZero() && e.At.Sub(seg.stopped) > -time.Second
		routine := seg.active && containsAny(e.Text, routineWarnings...)
		entry.Notice = notice || stopping || routine
	}
	seg.warned = seg.warned || !entry.Notice
	if len(entry.segments) < maxGroupSegments && !slices.Contains(entry.segments, seg) {
		entry.segments = append(entry.segments, seg)
	}
}

// appendPattern appends the words of text that do not vary between occurrences. It omits quoted and
// bracketed names, and words with a digit, such as addresses and IDs.
func appendPattern(key []byte, text string) []byte {
	word := 0 // start of the current word in key
	variable := false
	for i := 0; i <= len(text) && word < maxPattern; i++ {
		c := byte(' ')
		if i < len(text) {
			c = text[i]
		}
		opensQuote := c == '"' || c == '\'' || c == '['
		switch {
		case c == ' ':
			if variable {
				key = key[:word]
			} else if len(key) > word {
				key = append(key, ' ')
			}
			word = len(key)
			variable = false
		case c >= '0' && c <= '9':
			variable = true
		case len(key) == word && opensQuote:
			if c == '[' {
				c = ']'
			}
			i += 1 + strings.IndexByte(text[i+1:], c)
		case c|0x20 >= 'a' && c|0x20 <= 'z':
			key = append(key, c)
		}
	}
	return append(key[:min(len(key), 2*maxPattern)], '.')
}

// list returns the groups, the most frequent first and notices last.
func (g *warningGroups) list(nodeOf map[*segment]*node) (list []diagnosis.WarningGroup) {
	for _, pattern := range slices.Sorted(maps.Keys(g.byPattern)) {
		w := g.byPattern[pattern].WarningGroup
		for _, seg := range g.byPattern[pattern].segments {
			w.Nodes = append(w.Nodes, nodeOf[seg].name)
			if g.byPattern[pattern].dials && seg.dialing {
				w.Notice = false // no route was established afterwards
			}
		}
		w.Nodes = slices.Compact(slices.Sorted(slices.Values(w.Nodes)))
		list = append(list, w)
	}
	weight := func(w diagnosis.WarningGroup) int64 {
		if w.Notice {
			return w.Count - 1<<62
		}
		return w.Count
	}
	slices.SortStableFunc(list, func(a, b diagnosis.WarningGroup) int { return cmp.Compare(weight(b), weight(a)) })
	return list
}

var (
	// quotedSubject matches a quoted word that is introduced as a subject, or that has the form of one.
	quotedSubject = regexp.MustCompile(`(?i)(\b(?:subjects?|reply|topic|filter|(?:publish|subscription|reply) (?:to|on|of)):? \\?")((?:[^"\\]|\\[^"])+)` +
		`|((?:\bhost )?")([^\s"/\\:]+\.[^\s"/\\:]+)`)
	// embeddedSubject matches the system subjects that end in a message subject or a key.
	embeddedSubject = regexp.MustCompile(`(\$JS\.(?:[^.\s]+\.)?API\.(?:DIRECT\.GET|CONSUMER\.CREATE\.[^.\s]+)\.[^.\s]+\.|\$(?:KV|O)\.[^.\s]+\.)[^\s"']+`)
)

// redact removes message subjects from a line whose secrets are already masked, and truncates it.
func redact(text string) string {
	const placeholder = "(subject)"
	if strings.Contains(text, `"`) {
		text = quotedSubject.ReplaceAllStringFunc(text, func(match string) string {
			m := quotedSubject.FindStringSubmatch(match)
			subject := m[2] + m[4]
			if m[3] == `host "` || isSystemSubject(subject) {
				return match
			}
			return m[1] + m[3] + placeholder
		})
	}
	if strings.Contains(text, "$") {
		text = embeddedSubject.ReplaceAllString(text, "${1}"+placeholder)
	}
	return truncate(strings.TrimSpace(text))
}

// truncate returns a copy of text with at most maxExample bytes. It keeps the end, which has the error.
func truncate(text string) string {
	if len(text) <= maxExample {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(text[:maxExample*2/3]+"…"+text[len(text)-maxExample/4:], string(utf8.RuneError))
}

// isSystemSubject reports whether subject, which is not empty, belongs to the server and not to an application.
func isSystemSubject(subject string) bool {
	return subject[0] == '$' && !isMessageSubject(subject) && !strings.HasPrefix(subject, "$MQTT")
}
