package logs

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results/measure"
)

// meaningOf is what a line means by its own words; nil where its kind says all.
func meaningOf(e serverlog.Event) *finding.Meaning {
	switch {
	case e.Level == serverlog.Trace, e.Kind == serverlog.SlowConsumer && e.Storage(), e.Kind == serverlog.Harmless && e.Level < serverlog.Warning:
	case e.Kind == serverlog.Other && (strings.HasSuffix(e.Text, " Ping Timer") || !mayBeOfConnection(e) || strings.Contains(e.Text, " connection c")): // as most are
	default:
		m := finding.Table().OfKind[string(e.Kind)].Find(e.Text)
		if (e.Grave() || endsWithError[e.Kind]) && strings.Contains(e.Text, ": ") {
			m = cmp.Or(finding.Table().OfKind["any"].Find(e.Text), m)
		}
		if m == nil {
			break
		}
		if text, _ := errnoOf(e.Text); text == "" || m.Names(text) { // what the system refuses says more
			return m
		}
	}
	if isAside(e) {
		return finding.Table().Topics.Find(e.Text)
	}
	return nil
}

// mayBeOfConnection says whether a line names a connection, or is for debuggers and not Raft's: people leave the name out.
func mayBeOfConnection(e serverlog.Event) bool {
	return strings.Contains(e.Text, "id:") || e.Level == serverlog.Debug && !strings.HasPrefix(e.Text, "RAFT")
}

// endsWithError are the kinds that may end with an error of a store's file, besides those that are grave.
var endsWithError = map[sign]bool{
	serverlog.RequestFailed: true, serverlog.NotCurrent: true, serverlog.HealthcheckFailed: true, serverlog.BackupFailed: true,
	serverlog.SourceFailed: true, serverlog.StateOutdated: true, serverlog.StateDamaged: true,
}

// signOf is that of lines with a meaning, on the kind of connection that one of them names.
func signOf(m *finding.Meaning, line string) sign {
	return sign(m.Name + "#" + strconv.Itoa(m.Place*(len(between)+1)+betweenOf(line)))
}

// nameOf is a sign as people see it: its number changes with the table.
func nameOf(s string) string { return strings.Split(s, "#")[0] }

// meant is the meaning that a sign is of; nil of other signs.
func meant(s sign) *finding.Meaning {
	_, number, is := strings.Cut(string(s), "#")
	if !is {
		return nil
	}
	n, _ := strconv.Atoi(number)
	return finding.Meanings()[n/(len(between)+1)]
}

// own are the findings of lines that have left their kind: those that are causes, or the others.
func (in *incident) own(causes bool) (found []*finding.Finding) {
	for _, m := range finding.Meanings() {
		if !m.Own() || m.Marked(finding.Cause) != causes {
			continue
		}
		if f := certain(in.told(&m.About, signOf(m, ""))); f != nil {
			say(f, m, in.sum(signOf(m, "")), in.few)
			found = append(found, f)
		}
	}
	return found
}

// exactly says a finding as exactly as its telling line allows.
func (in *incident) exactly(f *finding.Finding) {
	where := page.If(f.Is(finding.Crash), "%s", crashedIn.FindString(f.What))
	m := finding.Table().InFinding[f.Name].Find(f.Line + where)
	if m == nil || f.Told != "" || f.Is(finding.UncleanStop) && f.Certainty == finding.Certain { // other lines prove the kill
		return
	}
	if m.Now != nil {
		f.Now = slices.Clone(m.Now)
	}
	if m.After != nil {
		f.After = slices.Clone(m.After)
	}
	t := tally{subjects: f.Where}
	if f.Is(finding.APISilent) { // whose lines name those who wait
		t = in.sum(serverlog.APISilent)
	}
	say(f, m, t, in.few)
	f.Told += where
}

// crashedIn finds the function that the sentence of a crash ends with.
var crashedIn = regexp.MustCompile(`, in \S+$`)

// ofMeta finds lines that are about the meta group, and do not name it.
var ofMeta = regexp.MustCompile(`\bmeta (?:layer|group)\b|JetStream cluster (?:entries|state|snapshot)`)

// say gives a finding the sentence of a meaning, with whom its lines name and why, and then the telling line itself.
func say(f *finding.Finding, m *finding.Meaning, t tally, inWords func([]string) string) {
	why, names := "", t.subjects
	if strings.Contains(m.What, "{why}") {
		why = because(f)
	}
	e := reread(f.Line)
	if e.Kind == serverlog.HealthcheckFailed {
		e.Subject, names = strings.Trim(named.FindString(f.Line), "'"), slices.Clone(names)
		for i, text := range names {
			names[i] = strings.Trim(named.FindString(text), "'")
		}
		names = without(slices.Compact(names), []string{""})
	}
	parts := strings.Split(f.Line, ": ")
	if len(names) < 2 {
		names = []string{cmp.Or(e.Subject, page.If(ofMeta.MatchString(f.Line), "_meta_"), "a stream")}
	}
	f.What = strings.NewReplacer("{why}", why, "{of}", inWords(names), "{error}", parts[len(parts)-1], "{port}", portOf(f.Line)).Replace(m.What)
	f.Told = quote(f.Line, t.count)
	if len(t.subjects) > 1 && ofLine.MatchString(t.subjects[0]+" - ") {
		f.Told = strings.TrimSuffix(f.Told, ")") + ", of " + page.If(t.more, "over ") + measure.Plural(len(t.subjects), "connection") + ")"
		who := otherEnds(t.subjects)
		f.What += page.If(len(who) > 1, " (%s%s)", page.If(t.more, "at least "), few(who))
	}
}

// because is what the error means that the line of a finding ends with, as the end of a sentence; what to do about it then comes first.
func because(f *finding.Finding) string {
	r := finding.Table().Reasons.Find(f.Line)
	if r == nil {
		return ""
	}
	f.Now = slices.Concat(r.Now, f.Now)
	return ", as " + r.Why
}

// localPort finds the server's own port in the error of a connection.
var localPort = regexp.MustCompile(`(?:read|write) tcp \S+?:(\d+)->`)

// portOf is where the connection of a line came in.
func portOf(line string) string {
	port := "the client port"
	switch i := betweenOf(line); {
	case i < len(between):
		port = between[i].port
	case strings.Contains(line, "monitoring: "):
		port = "the HTTPS monitoring port"
	case strings.Contains(line, "websocket: "):
		port = "the WebSocket port"
	}
	if m := localPort.FindStringSubmatch(line); m != nil {
		port += page.If(betweenOf(line) >= clientsFrom, " (%s)", m[1])
	}
	return port
}
