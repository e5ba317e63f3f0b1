package serverlog

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A server that crashes does not log that: Go's runtime prints it, without a level and a
// time, as it does for every program. A fatal line that is not known tells as little: NATS's exporter
// for Prometheus logs as nats-server does. Whose it is the other lines of the log tell: a program is
// nats-server if one of its lines is, or the stack of its crash.

var (
	// crashPattern finds how Go's runtime begins to tell of a crash.
	crashPattern = regexp.MustCompile(`(?:^|\s)(?:panic|fatal error): |^(?:anic|atal error): |^(?:SIG[A-Z]+: [a-z ]+|runtime: out of memory: .*|Killed(?:: 9)?|Segmentation fault.*)$`)
	// copiedFromSecond mends a line that was copied without its first letter.
	copiedFromSecond = strings.NewReplacer("panic: ", "panic: ", "fatal error: ", "fatal error: ", "anic: ", "panic: ", "atal error: ", "fatal error: ")
	// settingsPattern finds a mistake of the configuration, with its line, that a server tells before it ends;
	// containersPattern what may stand before other words of its own: the names of a pod and its container.
	settingsPattern   = regexp.MustCompile(`^nats-server: (?:\S+:\d+:\d+|Parse error on line \d+): `)
	containersPattern = regexp.MustCompile(`^(?:\[?[\w./-]+\]?\s+)?(?:\[?\S*nats\S*\]?\s+|\S+\s+\|\s+)?$`)
	// placePattern finds such a mistake without the program's name. Others name a place so, too: the file or the words must be nats-server's.
	placePattern = regexp.MustCompile(`^\S+\.conf:\d+:\d+: `)
	ownMistake   = regexp.MustCompile(`^\S*nats|: (?:unknown field "|interface conversion: |Duplicate user )`)
	// filePattern finds a crash for a file. nats-server has one for files of its store alone.
	filePattern  = regexp.MustCompile(`^panic: [a-z]+ \S*[/\\]\S*: `)
	storePattern = regexp.MustCompile(`[/\\]jetstream[/\\]`)
	// ownPanic finds words that no program but nats-server crashes with.
	ownPanic = regexp.MustCompile(`^panic: (?:JetStream Cluster |jetstream memstore |.* n\.pindex is |corrupt state file$|Finished restore but not leader)`)
	// framePattern finds a call within nats-server in the stack of a crash, or the file of one.
	framePattern = regexp.MustCompile(`(?:^|\s)(?:created by |\S*)github\.com/nats-io/nats-server/(?:v2/)?(?:server\.|main\.go:)`)
	// stackPattern finds the lines of a stack, of registers and of a signal that follow a crash.
	stackPattern = regexp.MustCompile(`(?:^|\s)(?:goroutine \d+ [^\[]*\[[^\]]*\]:|created by \S+(?: in goroutine \d+)?|\S+\.go:\d+(?: \+0x[0-9a-f]+)?` +
		`|[\w./*()\[\]·%-]+\((?:[0-9a-fx{}, ?_]|\.\.\.)*\)|runtime stack:|\.\.\.\d* ?(?:additional )?frames elided\.\.\.|\[signal \S+: .*\]|[a-z0-9]{2,6} +0x[0-9a-f]+|exit status \d+)$`)
	// functionPattern finds the function of nats-server in one.
	functionPattern = regexp.MustCompile(`github\.com/nats-io/nats-server/(?:v2/)?server\.((?:\(\*\w+\)\.)?\w+)`)
	// ofConnection finds lines about a connection, which other programs with nats-server's logger
	// do not have. People leave out its address.
	ofConnection = regexp.MustCompile(`^(?:\S+ - |- )?[a-z]?[a-z]id(?:_ws)?: ?\d+ - `)
	// ofServer finds words that a line without storage has if it is a server's: many programs cannot connect or parse.
	ofServer = regexp.MustCompile(`\b(?:route|[Ll]eaf[Nn]odes?|[Gg]ateway|JetStream|MQTT|OCSP|ClientAdvertise|websocket|(?:for|from) (?:cluster traffic )?account)\b`)
)

// configWarning is in what a server says of a setting with which it starts all the same (configWarningErr in nats-server's errors.go).
const configWarning = ": invalid use of field "

// cutCrash cuts a line of a crash as cutLevel cuts others; ours is false where the
// line is none, or another program's.
func (p Parser) cutCrash(w wrapped, line string) (head, text string, ours bool) {
	if containsAny(line, "anic: ", "atal error: ", "SIG", "Killed", "runtime: ", "Segmentation ") {
		if head, text, found := cutBefore(line, crashPattern); found {
			why, _, _ := strings.Cut(text, " goroutine ") // where somebody has joined the lines
			why = copiedFromSecond.Replace(why)
			return head, why, (!filePattern.MatchString(text) || storePattern.MatchString(text)) && (p.owns(w, head) || framePattern.MatchString(text) || ownPanic.MatchString(why))
		}
	}
	if at := strings.Index(line, "nats-server: "); at >= 0 && (containersPattern.MatchString(line[:at]) || settingsPattern.MatchString(line[at:])) {
		return line[:at], line[at:], true
	}
	if strings.Contains(line, ".conf:") && placePattern.MatchString(line) && !strings.Contains(line, configWarning) &&
		(ownMistake.MatchString(line) || new(Event).holds(line, false) != "") { // further mistakes stand alone on their lines
		return "", "nats-server: " + line, true
	}
	if mayBeStack(line) {
		if head, text, found := cutBefore(line, stackPattern); found {
			return head, text, p.owns(w, head)
		}
	}
	return "", line, false
}

func mayBeStack(line string) bool {
	return containsAny(line, "0x", ".go:", "goroutine ", "runtime stack", "exit status ", "frames elided") || strings.HasSuffix(line, ")")
}

// ofStack makes an event of a line of a stack, and says whether it is one.
func (e *Event) ofStack(text string) bool {
	if !mayBeStack(text) || !stackPattern.MatchString(text) {
		return false
	}
	e.Kind, e.Subject = Stack, shorten(captured(functionPattern, text), maxName)
	return true
}

// cutBefore cuts a line before the word that a pattern begins with, behind a space or none.
func cutBefore(line string, pattern *regexp.Regexp) (head, text string, found bool) {
	span := pattern.FindStringIndex(line[:min(len(line), maxHead)])
	if span == nil {
		return "", line, false
	}
	at := span[0]
	if unicode.IsSpace(rune(line[at])) {
		at++
	}
	return line[:at], line[at:], true
}

// owns says whether what stands before a line is known to be before nats-server's. Of a line alone
// it is so where no collector names a source.
func (p Parser) owns(w wrapped, head string) bool {
	if p.programs == nil {
		source, _, _ := p.readPrefix(head)
		return source == "" || natsTag.MatchString(head)
	}
	return natsTag.MatchString(head) || p.programs.has(w, head)
}

// ofExporter says whether a line is of NATS's exporter for Prometheus, which logs as nats-server does.
func ofExporter(text string) bool {
	return strings.HasPrefix(text, "Prometheus exporter ") || strings.HasPrefix(text, "Could not find server id: ") || strings.HasPrefix(text, "Got an error starting the exporter")
}

// programs are the nats-servers of a log, each by what collectors say of its lines and put
// before them, as letters alone: times and processes differ from line to line, and are numbers.
type programs map[string]bool

// maxPrograms bounds the memory of them.
const maxPrograms = 1 << 10

// learn remembers whose a line is, if that shows it. It does nothing where there is no
// log, but a line alone.
func (p programs) learn(w wrapped, head string, e *Event) {
	if p == nil || len(p) >= maxPrograms {
		return
	}
	framed := false
	if e.Foreign {
		if !strings.Contains(w.line, "/nats-server/") { // costs less than the pattern
			return
		}
		head, _, framed = cutBefore(w.line, framePattern)
	}
	var room [256]byte
	key := w.program(room[:0], head)
	if !p[string(key)] && (framed || e.showsServer()) {
		p[string(key)] = true
	}
}

// showsServer says whether no program but nats-server, or NATS Streaming around one, logs such a line.
func (e Event) showsServer() bool {
	return !e.Foreign && e.Kind != Panic && e.Kind != Died && (e.Kind != Other || ofConnection.MatchString(e.Text) || strings.HasPrefix(e.Text, "STREAM: "))
}

func (p programs) has(w wrapped, head string) bool { return p[string(w.program(nil, head))] }

// program appends what tells the line's program from others in the log.
func (w wrapped) program(list []byte, head string) []byte {
	list = append(append(append(append(list, w.source...), 0), w.container...), 0)
	if strings.HasPrefix(head, "@4") { // a time with letters
		_, head, _ = strings.Cut(head, " ")
	}
	for i := range len(head) {
		if c := head[i]; c|0x20 >= 'a' && c|0x20 <= 'z' || c >= 0x80 {
			list = append(list, c)
		}
	}
	return list
}

// fewLines is how many somebody pastes to ask what an error means.
const fewLines = 20

// taking gives each line that it takes as an event; but crashes, and warnings that nobody knows, of programs of
// which no line showed yet that they are nats-servers wait for one, until the end. So do lines that may repeat one.
func (p Parser) taking(each func(Event)) (take func(wrapped), end func()) {
	var waiting []wrapped
	lines, logged, file := 0, false, ""
	// Lines may repeat a server's words where none is its own, or where a few were copied without their levels.
	mayRepeat := func() bool { return len(p.programs) == 0 || !logged && lines <= fewLines }
	take = func(w wrapped) {
		if name, is := tailHeader(chomp(w.line)); is {
			file = name
			return
		}
		lines++
		w.file = file
		known := len(p.programs)
		e, waits := p.read(w)
		logged = logged || !e.Foreign && (e.Level != Unknown || !e.At.IsZero() || e.Kind == Stack)
		if (waits || e.Foreign && !p.Server && mayRepeat() && lines <= fewLines && len(w.line) <= maxHead) && len(waiting) < maxPrograms {
			waiting = append(waiting, w)
		} else {
			each(e)
		}
		if len(p.programs) == known {
			return
		}
		waiting = slices.DeleteFunc(waiting, func(w wrapped) bool {
			e, _ := p.read(w)
			if !e.Foreign {
				each(e)
			}
			return !e.Foreign
		})
	}
	return take, func() {
		for _, w := range waiting {
			e, _ := p.read(w)
			if mayRepeat() && e.Foreign {
				if of, is := p.quoted(w); is {
					e = of
				}
			}
			each(e)
		}
	}
}
