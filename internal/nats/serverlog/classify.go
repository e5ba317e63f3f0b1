package serverlog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
)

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
		known = e.cutOff(by, line) || (by == connection || by == store) && e.goesFurther(by, line)
	}
	fitted := known
	if !known && by == connection && (e.Level >= Warning || e.Level == Unknown && ofTrouble.MatchString(line)) {
		e.Kind, known = NotStorage, true // its trouble is its own
	}
	known = known || (logged || by == connection) && told && (e.holds(line, false) != "" || e.holds(uncapitalised(line), false) != "")
	if (by == store || by == raft) && (e.Kind == RequestFailed || e.Kind == NotStorage) && !fitted { // no client asks their files for anything
		e.Kind, known = Other, false
	}
	if known {
		if e.Subject = cmp.Or(e.Subject, of); e.Subject == "" && strings.Contains(line, "_js_") {
			e.Subject = captured(groupFile, line)
		}
		if e.Subject == "" && e.Level != Info && strings.Contains(line, " > ") {
			e.Subject = captured(quotedName, line) // of a line that was cut off, say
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

// captured is what the group of a pattern finds; empty where that does not fit.
func captured(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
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

// goesFurther finds the warning that a line begins with, where other words follow it.
func (e *Event) goesFurther(by speaker, line string) bool {
	return slices.ContainsFunc(candidates(by, line), func(m *matcher) bool {
		if len(m.begin) < wholeBegin || m.kind == Harmless || m.kind == NotStorage {
			return false
		}
		loose := *m
		loose.loose = true
		return loose.match(line, e)
	})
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
	stopped := (e.Kind == HealthcheckFailed || e.Kind == NotCurrent) && containsAny(line, " write error: ", "meta layer apply error: ")
	if stopped {
		e.Kind, e.Subject = WriteError, printable(captured(quotedName, line), maxName)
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
	case e.Kind == ListenFailed && containsAny(line, "address already in use", "Only one usage of each socket address"): // the latter on Windows
		e.Kind = AddressInUse
	case e.Kind == MetaSnapshotBlocking && e.Took > slowSnapshot:
		e.Kind = MetaSnapshotSlow
	case e.Kind == HealthcheckFailed && e.Count == 0 && !strings.HasPrefix(line, "Healthcheck"):
		e.Subject = shorten(line, maxName) // what a server finds once an hour when it asks itself
	case e.Kind == HealthBehind && nothingApplied.MatchString(line):
		e.Kind = ReplicaNew
	case e.Kind == NotStorage && by == connection && containsAny(line, "JetStream system temporarily unavailable", "request type ", "Request type ", "no JetStream ack "):
		e.Kind = APISilent // as MQTT's clients are told (mqtt.go in nats-server)
	case may && by != connection && e.Level != Info && containsAny(line, "cipher", "encrypt", "keys") && keyPattern.MatchString(line):
		e.Kind = KeyMissing // whatever was to be read
	case e.Kind == ApplyFailed && strings.HasSuffix(line, "old update ignored") && !strings.Contains(line, "snapshot entry"): // that one may go with a consumer that is lost without a line
		e.Kind = Harmless
	case e.Kind == RaftStateNotWritten && strings.HasSuffix(line, "could not store entry to WAL"):
		e.Kind = RaftLogReset // it was written, and stands at another place than in the leader's log
	case e.Kind == RaftLogBroken && strings.Contains(line, " index: no message found"):
		e.Kind = RaftLogReset // an entry is missing, and none is damaged
	case readKinds[e.Kind] && strings.Contains(line, "corrupt") && by == raft:
		e.Kind = RaftLogBroken
	case readKinds[e.Kind] && tellsDamage(line), e.Kind == Harmless && by == store && containsAny(line, "corrupt", "unexpected EOF", "int capacity"):
		e.Kind = DataDamaged // the latter: isReadErr in nats-server's filestore.go
	case e.Kind == RaftCatchupFailed && strings.HasSuffix(line, "raft: no snapshot available"):
		e.Kind = SnapshotMissing
	case e.Kind == RequestFailed && strings.HasSuffix(line, ")") && apiError.MatchString(line):
		e.Kind = cmp.Or(apiErrors[captured(apiError, line)], e.Kind)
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
