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
	last     *heading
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
	line := unframe(plain(chomp(w.line)))
	w.line = line
	head, level, text := cutLevel(line)
	e = Event{Level: level, Kind: Other}
	own := level != Unknown
	if !own {
		head, text, own = p.cutCrash(w, line)
	}
	tagged := false
	if !own {
		head, text, e.Level = cutSyslog(line)
		tagged = natsTag.MatchString(head) || w.tag == "nats-server"
		own = tagged || ofConnection.MatchString(text)
	}
	if tagged {
		text = strings.TrimLeft(text, " ") // rsyslog keeps the blank behind the tag
	}
	if tagged || !own { // a program that embeds the server may have its name
		if console, level, rest, ok := cutConsole(text); ok {
			head, text, e.Level = head+console, rest, level
		}
	}
	e.Level = cmp.Or(e.Level, w.level)
	guessed := tagged && e.Level == Unknown
	if guessed {
		e.Level = likelyLevel(text)
	}
	e.Source, e.At, e.Process = p.readHead(head)
	if level == Unknown && head == "" {
		text = p.cutBareHead(text, &e)
	}
	e.At = cmp.Or(e.At, w.at)
	if w.source != "" {
		e.Source = printable(w.source, maxName)
	}
	e.Source = hide(e.Source)
	logged := level
	if tagged && e.Level >= Warning { // by its own syslog
		logged = e.Level
	}
	s := p.said.Of(logged, text, func(text string) said { return saying(e.Level, text, logged != Unknown) })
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
	e.Text, e.Guessed = shorten(text, MaxText), guessed && !known && e.Level == Info
	p.programs.learn(w, head, &e)
	e.Source = cmp.Or(e.Source, w.file)
	return e, strange || e.Foreign && (len(p.programs) == 0 && mayQuote(line) || level == Fatal || crashPattern.MatchString(text) || mayBeStack(text) && stackPattern.MatchString(text))
}

// said is what the text of a line tells, and whether a rule knows it.
type said struct {
	Event
	known bool
}

func saying(level Level, text string, logged bool) (s said) {
	s.Level, s.Kind, s.Text = level, Other, strings.TrimRight(text[:min(len(text), maxInner)], " ")
	odd := oddities.May(s.Text) != 0
	if odd {
		s.Text = hide(strings.TrimRight(printable(s.Text, maxInner), " "))
	}
	if s.known = s.classify(s.Text, logged); !s.known && logged && level >= Info && odd && strings.Contains(s.Text, "  ") {
		bare := Event{Level: level, Kind: Other, Text: remark.ReplaceAllString(s.Text, "$1")}
		if bare.Text != s.Text && bare.classify(bare.Text, logged) {
			return said{bare, true}
		}
	}
	return s
}

// oddities finds in one pass what few texts have: the mark of a secret, the blanks before a remark, a byte that is not plain.
var oddities = NewSieve(append(markWords(), "  ")...).orByte(notPlain)

// remark finds what a person has written behind a line, apart from it.
var remark = regexp.MustCompile(`([^ :]) {2,}(?:\([^() ][^()]*\)|(?:#|//|<-+|←) .*)$`)

// colourPattern finds colours, also as pages, consoles and clipboards show their escape character, or leave it out.
var colourPattern = regexp.MustCompile(`(?:\x1b|←|␛|\^\[|\\u001[bB]|\\x1[bB]|\\033|\\e)?\[[0-9;]*m`)

// escaped undoes what JSON writes for three characters: lines are copied out of it.
var escaped = strings.NewReplacer(`\\u003e`, ">", `\\u003c`, "<", `\\u0026`, "&", `\u003e`, ">", `\u003c`, "<", `\u0026`, "&")

// chomp takes the ends of lines off one, at a fraction of what strings.TrimRight costs.
func chomp(line string) string {
	for strings.HasSuffix(line, "\n") || strings.HasSuffix(line, "\r") {
		line = line[:len(line)-1]
	}
	return line
}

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
	if strings.IndexByte(line, '`') >= 0 {
		line = uncoded(line)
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

// codePattern finds the rest of Markdown's code, in which nats-server may have marked a word itself.
var codePattern = regexp.MustCompile("^(?:[^`]|\\B`[\\w.]+`)*")

// uncoded is a line without Markdown's marks of code, and without the sentence that stands around them.
func uncoded(line string) string {
	head, level, _ := cutLevel(line)
	if level == Unknown {
		head = line[:strings.Index(line, "`nats-server: ")+1]
	}
	if open := strings.LastIndexByte(head, '`'); open >= 0 && strings.Count(head, "`")%2 == 1 {
		return codePattern.FindString(line[open+1:])
	}
	if line[0] == '`' || strings.Count(line, "`")%2 == 1 {
		return strings.TrimSuffix(strings.TrimPrefix(line, "`"), "`")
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
		if line[at+1] < 'D' || line[at+1] > 'W' { // as the number of a process
			continue
		}
		level, end := Trace+Level(slices.Index(labels, line[at:at+5])), at+5
		if level == Unknown {
			level, end = longLabel(line, at)
		}
		if rest := line[end:]; level != Unknown && (rest == "" || rest[0] == ' ') {
			return line[:at], level, strings.TrimPrefix(rest, " ")
		}
	}
}

// printable makes text safe to show on a terminal and bounds its bytes.
func printable(text string, limit int) string {
	if slices.ContainsFunc([]byte(text), notPlain) {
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

// notPlain reports whether a byte cannot be shown as it is.
func notPlain(c byte) bool { return c < ' ' || c > '~' }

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
