package serverlog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Parser reads lines. Its zero value is ready.
type Parser struct {
	// Location is where the server's clock was when it wrote the log: its times
	// name no zone. Nil is UTC, which most containers have and logtime_utc says.
	Location *time.Location
	// Now dates what a collector wrote without a year, as syslog does: it is of the
	// last twelve months. The zero time leaves such lines without a time.
	Now time.Time
	// Server says that a server writes the log: no line that nobody knows waits for others.
	Server bool
	// programs are the nats-servers of this log; see crash.go.
	programs programs
	said     Memo[said]
}

// Parse reads one line of the log of a server whose clock showed UTC.
func Parse(line string) Event { return Parser{}.Parse(line) }

// Parse reads one line. It takes what nats-server writes, with or without the
// process and the time, in colours or not, as syslog has it, in JSON or logfmt of a
// collector, framed by a viewer, and behind any prefix of at most 1 KiB. Where the
// line has no level it is looked at as a whole. Of a line that holds several it
// reads the first.
func (p Parser) Parse(line string) Event {
	first, _ := p.unwrap(line[:min(len(line), MaxLine)])
	e, _ := p.read(first)
	return e
}

// read makes an event of what was inside the wrappers. It waits for other lines where nothing shows yet whose
// crash or warning it is.
func (p Parser) read(w wrapped) (e Event, waits bool) {
	line := unframe(plain(strings.TrimRight(w.line, "\r\n")))
	w.line = line
	head, level, text := cutLevel(line)
	e = Event{Level: level, Kind: Other}
	own := level != Unknown
	if !own {
		head, text, own = p.cutCrash(w, line)
	}
	if !own {
		head, text, e.Level = cutSyslog(line)
		own = natsTag.MatchString(head) || ofConnection.MatchString(text)
	}
	if !own {
		if console, level, rest, ok := cutConsole(text); ok {
			head, text, e.Level = head+console, rest, level
		}
	}
	if e.Level == Unknown {
		e.Level = w.level
	}
	e.Source, e.At, e.Process = p.readHead(head)
	if level == Unknown && head == "" {
		text = p.cutBareHead(text, &e)
	}
	if e.At.IsZero() {
		e.At = w.at
	}
	if w.source != "" {
		e.Source = printable(w.source, maxName)
	}
	e.Source = hide(e.Source)
	s := p.said.Of(level, text, func(text string) said { return saying(e.Level, text, level != Unknown) })
	s.Source, s.At, s.Process = e.Source, e.At, e.Process
	e, text = s.Event, s.Text
	known := s.known || level == Unknown && (own && e.ofStack(text) || !own && e.ofManager(text))
	own = own && (e.Kind != Died || known || p.owns(w, head))
	if own && !known && e.Level == Unknown && ofTrouble.MatchString(text) {
		e.Level = Error // as a person would take it
	}
	known = known && (own || e.Kind != NotStorage || ofConnection.MatchString(text) || ofServer.MatchString(text))
	// Other programs of NATS's log as it does: what nobody knows is its own where its other lines stand so.
	strange := own && !known && e.Level >= Warning && p.programs != nil && !p.programs.has(w, head)
	own = own && !(strange && len(p.programs) > 0) && (known || !ofExporter(text))
	if !own && (!known || e.Kind == Panic || e.Kind == Stack) {
		e.Foreign, e.Kind, e.Subject, e.Level = true, Other, "", min(e.Level, Error)
	}
	e.Text = shorten(text, MaxText)
	p.programs.learn(w, head, e)
	return e, strange || e.Foreign && (len(p.programs) == 0 && mayQuote(line) || level == Fatal || crashPattern.MatchString(text) || mayBeStack(text) && stackPattern.MatchString(text))
}

// said is what the text of a line tells, and whether a rule knows it.
type said struct {
	Event
	known bool
}

func saying(level Level, text string, logged bool) (s said) {
	s.Level, s.Kind = level, Other
	s.Text = hide(strings.TrimRight(printable(text[:min(len(text), maxInner)], maxInner), " "))
	bare := s
	if s.known = s.classify(s.Text, logged); !s.known && logged && level >= Info && strings.Contains(s.Text, "  ") {
		if bare.Text = remark.ReplaceAllString(s.Text, "$1"); bare.Text != s.Text && bare.classify(bare.Text, logged) {
			return said{bare.Event, true}
		}
	}
	return s
}

// remark finds what a person has written behind a line, apart from it.
var remark = regexp.MustCompile(`([^ :]) {2,}(?:\([^() ][^()]*\)|(?:#|//|<-+|←) .*)$`)

// classify finds the rule that the text fits, and says whether there is one. What a server logs at the two
// lowest levels holds messages of its clients, so of those it looks at Raft's own alone. What comes from
// outside of the log has no level of the server's, and that of a collector says nothing.
func (e *Event) classify(text string, logged bool) (known bool) {
	by, of, line := cutSpeaker(text)
	if e.Level == Trace || e.Level == Debug && by != raft {
		return false
	}
	told := e.Level >= Warning || e.Level == Unknown
	known = e.fits(by, line, logged)
	for _, other := range []speaker{raft, store} { // people leave out who says it
		known = known || by == server && told && e.fits(other, line, logged)
	}
	if !known && told {
		known = e.cutOff(by, line)
	}
	if !known && by == connection && (e.Level >= Warning || e.Level == Unknown && ofTrouble.MatchString(line)) {
		e.Kind, known = NotStorage, true // its trouble is its own
	}
	known = known || (logged || by == connection) && told && (e.holds(line, false) != "" || e.holds(uncapitalised(line), false) != "")
	if known {
		if e.Subject == "" {
			e.Subject = of
		}
		if e.Subject == "" && strings.Contains(line, "_js_") {
			if m := groupFile.FindStringSubmatch(line); m != nil {
				e.Subject = m[1]
			}
		}
		if e.Subject == "" && e.Level != Info && strings.Contains(line, " > ") {
			if m := quotedName.FindStringSubmatch(line); m != nil { // of a line that was cut off, say
				e.Subject = m[1]
			}
		}
		e.Subject = printable(e.Subject, maxName)
		e.refine(by, line)
	}
	if e.Level == Fatal && (!known || e.Kind == NotStorage) {
		e.Kind = Died
	}
	return known
}

// uncapitalised is the error that a line may be: nats-server logs some with a capital letter (titleCase in its
// auth_callout.go). It is empty where the line has none.
func uncapitalised(line string) string {
	if line == "" || line[0] < 'A' || line[0] > 'Z' {
		return ""
	}
	return strings.ToLower(line[:1]) + line[1:]
}

// ofTrouble finds a line without a level that tells of trouble.
var ofTrouble = regexp.MustCompile(`(?i)\b(?:errors?|timed? ?out|unable|fail(?:ed|ure)|violation|invalid|refused|rejected|exceeded|segfault|killed|aborted|denied)\b`)

// fits finds the rule of a speaker that a line fits, and says whether there is one.
func (e *Event) fits(by speaker, line string, logged bool) bool {
	for _, m := range candidates(by, line) {
		if m.by == outside && logged || !m.match(line, e) {
			continue
		}
		if m.by == outside {
			e.Level = Unknown
		}
		return true
	}
	return false
}

// quotedName finds the name of a stream or a consumer with that of its account.
var quotedName = regexp.MustCompile(`'([^']+ > [^']+)'`)

// groupFile finds the Raft group that a file is of.
var groupFile = regexp.MustCompile(`[/\\]_js_[/\\]([\w-]+)[/\\]`)

// wholeBegin is how long the fixed beginning of a format is that tells a line by itself.
const wholeBegin = 16

// cutOff finds what a line was of that ended at the edge of a screen, before its last words: what the rules mean that
// begin as it does, if that is one thing, and not harmless.
func (e *Event) cutOff(by speaker, line string) bool {
	var kind Kind
	for _, m := range candidates(by, line) {
		if m.by == outside || len(line) < wholeBegin || len(m.begin) < wholeBegin && len(m.verbs) > 0 || !m.goesOn(0, line) {
			continue
		}
		if m.kind == Harmless || kind != "" && m.kind != kind {
			return false
		}
		kind = m.kind
	}
	if kind != "" {
		e.Kind = kind
		if took := wholeDuration.FindString(line); took != "" {
			e.Took = parseDuration(took)
		}
	}
	return kind != ""
}

// wholeDuration finds one that a line ends with, and that was not cut within.
var wholeDuration = regexp.MustCompile(`\b(?:\d+h)?(?:\d+m)?\d+(?:\.\d+)?m?s$`)

// openQuote finds a quoted text without its end.
var openQuote = regexp.MustCompile(`^"[^\s"]`)

// goesOn says whether the rest of a line, behind the literal before a verb, ends before the rule's does.
func (m *matcher) goesOn(at int, text string) bool {
	rest, ok := strings.CutPrefix(text, m.literals[at])
	switch {
	case !ok:
		return strings.HasPrefix(m.literals[at], text)
	case at == len(m.verbs):
		return false
	case m.verbs[at] != nil:
		found := rest[:m.verbs[at](rest)]
		return found != "" && m.goesOn(at+1, rest[len(found):]) || m.fields[at] == "took" && rest != "" && strings.Trim(rest, "0123456789.hmµs ") == "" || found == "" && openQuote.MatchString(rest) && m.verbs[at](`""`) > 0
	}
	next := strings.Index(rest, m.literals[at+1])
	return next < 0 || m.literals[at+1] != "" && m.goesOn(at+1, rest[next:])
}

// limits are reasons for which a store takes no more though nothing failed (errors.json and store.go in nats-server).
var limits = []struct {
	words string
	kind  Kind
}{
	{"insufficient storage resources available", LimitReached},
	{"insufficient memory resources available", LimitReached},
	{"resource limits exceeded for account", AccountLimit},
	{"maximum messages exceeded", AccountLimit},
	{"maximum bytes exceeded", AccountLimit},
	{"maximum messages per subject exceeded", AccountLimit},
}

// reasons are words of which a line has one if it tells of a limit, of a key, or of what was closed.
var reasons = NewSieve("exceeded", "insufficient", "cipher", "encrypt", " keys", "main key", "closed", "stopped", "not running", "raft: ")

// refine gives a line another meaning for the reason that it ends with.
func (e *Event) refine(by speaker, line string) {
	may := (e.Level != Info && by != connection || e.Grave()) && reasons.May(line) != 0
	// A health check repeats the error at which a replica stopped, and that error counts as in any other line.
	stopped := (e.Kind == HealthcheckFailed || e.Kind == NotCurrent) && strings.Contains(line, " write error: ")
	if stopped {
		e.Kind, e.Subject = WriteError, ""
		if m := quotedName.FindStringSubmatch(line); m != nil {
			e.Subject = printable(m[1], maxName)
		}
	}
	if may && e.Grave() {
		for _, l := range limits {
			if strings.Contains(line, l.words) {
				e.Kind = l.kind
				return
			}
		}
	}
	switch {
	case e.Kind == ListenFailed && addressInUse(line):
		e.Kind = AddressInUse
	case e.Kind == MetaSnapshotBlocking && e.Took > slowSnapshot:
		e.Kind = MetaSnapshotSlow
	case e.Kind == HealthcheckFailed && e.Count == 0 && !strings.HasPrefix(line, "Healthcheck"):
		e.Subject = shorten(line, maxName) // what a server finds once an hour when it asks itself
	case e.Kind == HealthBehind && nothingApplied.MatchString(line):
		e.Kind = ReplicaNew
	case e.Kind == NotStorage && by == connection && containsAny(line, "JetStream system temporarily unavailable", "request type ", "Request type "):
		e.Kind = APISilent // as MQTT's clients are told (mqtt.go in nats-server)
	case may && by != connection && e.Level != Info && containsAny(line, "cipher", "encrypt", "keys") && keyPattern.MatchString(line):
		e.Kind = KeyMissing // whatever was to be read
	case e.Kind == ApplyFailed && strings.HasSuffix(line, "old update ignored") && !strings.Contains(line, "snapshot entry"): // that one stopped a consumer
		e.Kind = Harmless
	case e.Kind == RaftStateNotWritten && strings.HasSuffix(line, "could not store entry to WAL"):
		e.Kind = RaftLogReset // it was written, and stands at another place than in the leader's log
	case e.Kind == RaftLogBroken && strings.Contains(line, " index: no message found"):
		e.Kind = RaftLogReset // an entry is missing, and none is damaged
	case readKinds[e.Kind] && strings.Contains(line, "corrupt") && by == raft:
		e.Kind = RaftLogBroken
	case readKinds[e.Kind] && tellsDamage(line):
		e.Kind = DataDamaged
	case e.Kind == RaftCatchupFailed && strings.HasSuffix(line, "raft: no snapshot available"):
		e.Kind = SnapshotMissing
	case e.Kind == RequestFailed && strings.HasSuffix(line, ")") && apiError.MatchString(line):
		e.Kind = cmp.Or(apiErrors[apiError.FindStringSubmatch(line)[1]], e.Kind)
	case may && e.Grave() && !stopped && containsAny(line, "closed", "stopped", "not running", "raft: ") && closedPattern.MatchString(line):
		e.Kind = PutOff
	}
}

// keyPattern finds the errors of stores that cannot be decrypted (errBadKeySize and what follows it in nats-server's
// filestore.go).
var keyPattern = regexp.MustCompile(`cipher: message authentication failed|unable to recover keys|encryption bad key size|encryption not enabled|unknown cipher|with no main key`)

// readKinds are those whose line may be of what was read, and is damaged, though it speaks of writing.
var readKinds = map[Kind]bool{
	WriteError: true, MessageNotStored: true, MessageNotRead: true, RaftStateNotWritten: true,
	RaftCatchupFailed: true, CatchupAborted: true,
}

// nothingApplied finds a replica that has nothing of its group yet.
var nothingApplied = regexp.MustCompile(` != applied 0$|, processed 0 < `)

// slowSnapshot is from when on nats-server tells of a meta snapshot that blocks nothing
// (monitorCluster in its jetstream_cluster.go).
const slowSnapshot = 2 * time.Second

// closedPattern finds the errors of work on what was closed meanwhile (ErrStoreClosed, errNodeClosed and their
// like in nats-server), and those of snapshots that Raft does not take now. A server that stops logs some.
var closedPattern = regexp.MustCompile(`\b(?:store is closed|(?:stream|consumer) closed|stream has been stopped|server is not running` +
	`|raft: (?:node is closed|no snapshot available|snapshot (?:is already in progress|was aborted|can not be installed)))\b`)

// addressInUse knows the words of the systems that nats-server runs on.
func addressInUse(text string) bool {
	return strings.Contains(text, "address already in use") ||
		strings.Contains(text, "Only one usage of each socket address")
}

// colourPattern finds colours, also as pages, consoles and clipboards show their escape character, or leave it out.
var colourPattern = regexp.MustCompile(`(?:\x1b|←|␛|\^\[|\\u001[bB]|\\x1[bB]|\\033|\\e)?\[[0-9;]*m`)

// escaped undoes what JSON writes for three characters: lines are copied out of it.
var escaped = strings.NewReplacer(`\\u003e`, ">", `\\u003c`, "<", `\\u0026`, "&", `\u003e`, ">", `\u003c`, "<", `\u0026`, "&")

// plain takes the colours off, which stand inside the level, and what is left of JSON around the line.
func plain(line string) string {
	if strings.Contains(line, `\u00`) {
		line = strings.TrimRight(escaped.Replace(line), `"} `)
	}
	line = strings.TrimPrefix(line, "^C")                                    // typed on the same terminal
	if strings.IndexByte(line, 0x1b) < 0 && !strings.Contains(line, "[0m") { // which ends each colour
		return line
	}
	return colourPattern.ReplaceAllString(line, "")
}

// unframe takes off the frame of a table that a line was copied from, Markdown's marks of code, and quotes.
func unframe(line string) string {
	if line != "" && strings.IndexByte(" >-*+", line[0]) >= 0 {
		line = markPattern.ReplaceAllString(line, "$1")
	}
	if len(line) > 1 && line[0] == '"' && strings.Count(line, `"`) == 2 {
		line = strings.TrimSuffix(line[1:], `"`)
	}
	if strings.IndexByte(line, '`') >= 0 && (line[0] == '`' || strings.Count(line, "`")%2 == 1) {
		line = strings.TrimSuffix(strings.TrimPrefix(line, "`"), "`")
	}
	const bars = " │┃|"
	inner := strings.TrimLeft(line, " ")
	framed := strings.HasPrefix(inner, "│") || strings.HasPrefix(inner, "┃") || strings.HasPrefix(inner, "| ")
	if framed {
		line = strings.TrimLeft(line, bars)
	}
	if end := strings.TrimRight(line, " "); framed || strings.HasSuffix(end, "│") || strings.HasSuffix(end, "┃") || strings.HasSuffix(end, " |") {
		line = strings.TrimRight(end, bars)
	}
	return line
}

// markPattern finds Markdown's marks of quotes and lists before a line, or before the mark of code that it begins with.
var markPattern = regexp.MustCompile("^\\s*(?:>\\s*|[-*+]\\s+)+(`|[\\[{A-Za-z0-9])")

// maxHead is how far into a line its level is looked for.
const maxHead = 1 << 10

// labels are the levels from Trace on, as nats-server writes them.
var labels = []string{"[TRC]", "[DBG]", "[INF]", "[WRN]", "[ERR]", "[FTL]"}

// ownHead finds what nats-server writes before a level.
var ownHead = regexp.MustCompile(`\[\d+\] \d{4}/\d\d/\d\d [\d:.]+ $`)

// longLabel reads a level in full letters, "[ERROR]", which others write in the place of nats-server's own.
func longLabel(line string, at int) (level Level, end int) {
	width := strings.IndexByte(line[at:min(len(line), at+9)], ']')
	if width < 0 || !ownHead.MatchString(line[:at]) {
		return Unknown, at
	}
	return levelOf(line[at+1 : at+width]), at + width + 1
}

// cutLevel cuts a line around the first level in it. Without one it is all text.
func cutLevel(line string) (head string, level Level, text string) {
	for at := 0; ; at++ {
		next := strings.IndexByte(line[at:], '[')
		if at += next; next < 0 || at >= maxHead || at+5 > len(line) {
			return "", Unknown, line
		}
		level, end := Trace+Level(slices.Index(labels, line[at:at+5])), at+5
		if level == Unknown && line[at+1] >= 'D' && line[at+1] <= 'W' {
			level, end = longLabel(line, at)
		}
		if rest := line[end:]; level != Unknown && (rest == "" || rest[0] == ' ') {
			return line[:at], level, strings.TrimPrefix(rest, " ")
		}
	}
}

// printable makes text safe to show on a terminal and bounds its bytes.
func printable(text string, limit int) string {
	if !plainASCII(text) {
		text = strings.Map(func(r rune) rune {
			switch {
			case r == '\t':
				return ' '
			case unicode.IsGraphic(r):
				return r
			default:
				return utf8.RuneError
			}
		}, text)
	}
	return shorten(text, limit)
}

// plainASCII reports whether every byte can be shown as it is.
func plainASCII(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

const ellipsis = "…"

// shorten cuts valid text to at most limit bytes.
func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := limit - len(ellipsis)
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}
