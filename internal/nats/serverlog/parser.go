package serverlog

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

// Parser converts log lines to events. The zero value is ready to use.
type Parser struct {
	// Location is the time zone of timestamps that have none, such as nats-server's. Nil means UTC.
	Location *time.Location
	// Now resolves timestamps without a year, such as syslog's, to the preceding twelve months.
	// If it is zero, those lines have no time.
	Now time.Time
	// Server indicates that the input is the live output of one nats-server, not a pasted excerpt.
	Server bool

	// Set by Read; nil when a single line is parsed.
	programs programs
	messages Memo[classified]
	headers  *headerCache
}

// Parse parses one line with the zero Parser.
func Parse(line string) Event { return Parser{}.Parse(line) }

// Parse parses one line. It accepts nats-server's format, with or without PID, timestamp and colors;
// syslog; the JSON and logfmt records of log collectors; the console formats of common Go loggers;
// Markdown and table decoration; and any prefix of up to 1 KiB. If the line contains several log
// lines, Parse returns the first.
func (p Parser) Parse(line string) Event {
	first, _ := p.unwrap(line[:min(len(line), MaxLine)])
	e, _ := p.read(first)
	return e
}

// parts is a line split into header, level and message.
type parts struct {
	header, text string
	level        Level
	labeled      bool // the level is in nats-server's format, "[WRN]"
	tagged       bool // syslog or the journal attributes the line to nats-server
	own          bool // the format indicates that nats-server wrote the line
	inferred     bool // the level was inferred from the message
}

// splitUnlabeled splits a line that has no nats-server level label.
func (p Parser) splitUnlabeled(w wrapped) (s parts) {
	s.header, s.text, s.own = p.cutCrash(w, w.line)
	if !s.own {
		s.header, s.text, s.level = cutSyslog(w.line)
		s.tagged = w.tag == "nats-server" || natsTag.MatchString(s.header)
		s.own = s.tagged || ofConnection.MatchString(s.text)
	}
	if s.tagged {
		s.text = strings.TrimLeft(s.text, " ") // rsyslog keeps the space after the tag
	}
	if s.tagged || !s.own { // a program that embeds the server may use its tag
		if header, level, text, ok := cutConsole(s.text); ok {
			s.header, s.level, s.text = s.header+header, level, text
		}
	}
	s.level = cmp.Or(s.level, w.level)
	if s.inferred = s.tagged && s.level == Unknown; s.inferred {
		s.level = inferLevel(s.text)
	}
	return s
}

// read converts an unwrapped line to an event. If undecided is true, a later line may still show
// that nats-server wrote this one.
func (p Parser) read(w wrapped) (e Event, undecided bool) {
	w.line = stripMarkup(plain(chomp(w.line)))
	s := parts{labeled: true, own: true}
	if s.header, s.level, s.text = cutLevel(w.line); s.level == Unknown {
		s = p.splitUnlabeled(w)
	}
	source, at, pid := p.readHead(s.header)
	if !s.labeled && s.header == "" {
		s.text, at, pid = p.cutBareHeader(s.text)
	}
	if w.source != "" {
		source = hide(printable(w.source, maxName))
	}

	serverLevel := Unknown // set only if nats-server itself assigned the level
	if s.labeled || s.tagged && s.level >= Warning {
		serverLevel = s.level
	}
	c := p.messages.Of(serverLevel, s.text, func(text string) classified { return classifyMessage(s.level, text, serverLevel != Unknown) })
	e = c.Event
	e.Source, e.At, e.Process = source, cmp.Or(at, w.at), pid
	text, own := e.Text, s.own

	known := c.known || !s.labeled && (own && e.ofStack(text) || !own && e.ofManager(text))
	own = own && (e.Kind != Died || known || p.owns(w, s.header))
	if own && !known && e.Level == Unknown && ofTrouble.MatchString(text) {
		e.Level = Error
	}
	known = known && (own || e.Kind != NotStorage || ofConnection.MatchString(text) || ofServer.MatchString(text))
	// Other NATS programs use the same format, so an unrecognized warning counts only if its source is a known server.
	unattributed := own && !known && e.Level >= Warning && p.programs != nil && !p.programs.has(w, s.header)
	own = own && (!unattributed || len(p.programs) == 0) && (known || !ofExporter(text))
	if !own && (!known || e.Kind == Panic || e.Kind == Stack) {
		e.Foreign, e.Kind, e.Subject, e.Level = true, Other, "", min(e.Level, Error)
	}
	e.Text, e.Guessed = shorten(text, MaxText), s.inferred && !known && e.Level == Info
	p.programs.learn(w, s.header, &e)
	e.Source = cmp.Or(e.Source, w.file)

	if unattributed || !e.Foreign {
		return e, unattributed
	}
	return e, len(p.programs) == 0 && mayQuote(w.line) || s.labeled && s.level == Fatal ||
		crashPattern.MatchString(text) || mayBeStack(text) && stackPattern.MatchString(text)
}

// classified holds the fields of an event that depend only on the level and the message.
type classified struct {
	Event
	known bool // a rule matched
}

var (
	// oddities detects in one pass a possible secret, annotation or non-printable byte.
	oddities = NewSieve(append(secretMarkers(), "  ")...).orByte(notPlain)
	// annotationPattern matches a comment that someone appended to a pasted line.
	annotationPattern = regexp.MustCompile(`([^ :]) {2,}(?:\([^() ][^()]*\)|(?:#|//|<-+|←) .*)$`)
)

// classifyMessage sanitizes a message, masks its secrets and applies the rules.
func classifyMessage(level Level, text string, logged bool) (c classified) {
	c.Level, c.Kind, c.Text = level, Other, strings.TrimRight(text[:min(len(text), maxInner)], " ")
	dirty := oddities.May(c.Text) != 0
	if dirty {
		c.Text = hide(strings.TrimRight(printable(c.Text, maxInner), " "))
	}
	c.known = c.classify(c.Text, logged)
	if !c.known && dirty && logged && level >= Info && strings.Contains(c.Text, "  ") {
		bare := Event{Level: level, Kind: Other, Text: annotationPattern.ReplaceAllString(c.Text, "$1")}
		if bare.Text != c.Text && bare.classify(bare.Text, logged) {
			return classified{bare, true}
		}
	}
	return c
}

// connectionNotice matches routine notices that can contain words such as "error".
var connectionNotice = regexp.MustCompile(`id(?:_ws)?:\d+ - (?:.* - )?\w+ connection (?:created|closed)`)

// inferLevel estimates the level of a message from a syslog that drops priorities, as most do by
// default. It returns Unknown if the message can be classified without a level.
func inferLevel(text string) Level {
	e := Event{Kind: Other}
	switch text = text[:min(len(text), MaxText)]; {
	case strings.Contains(text, " connection c") && connectionNotice.MatchString(text):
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
