package defect

import (
	"maps"
	"slices"

	"storebench/internal/nats/serverlog"
)

// Seen is what is known of one server.
type Seen struct {
	// Events are lines of its log, in any order; what Log keeps is enough.
	Events []serverlog.Event
	// Version is that of the server, for lines before which the log names none; empty where it is not known.
	Version string
	// Facts are those that are known to hold, or not to.
	Facts map[Fact]bool
}

// Match is a defect that was found.
type Match struct {
	Defect
	// Event is the first line that shows it; the zero one where the store or the settings do.
	Event serverlog.Event
	// Ahead says that nothing has happened yet, and what Defect.When names will set it off.
	Ahead   bool
	Version string // of the server; empty where it is not known
	// Ask are the questions that decide whether it is this defect; it is for certain where there are none.
	Ask []string
}

// Certain says whether nothing is left to ask.
func (m Match) Certain() bool { return len(m.Ask) == 0 }

// Find gives the defects that fit, each once: those that lose data first, of these the certain ones first.
func Find(seen Seen) []Match {
	events := slices.Clone(seen.Events)
	slices.SortStableFunc(events, func(a, b serverlog.Event) int { return a.At.Compare(b.At) })
	facts := learn(events)
	maps.Copy(facts, seen.Facts)
	var found []Match
	for _, d := range All() {
		if m, ok := d.find(events, seen.Version, facts); ok {
			found = append(found, m)
		}
	}
	rank := func(m Match) int {
		n := min(len(m.Ask), 1)
		if m.Loses == "" {
			n += 2
		}
		return n
	}
	slices.SortStableFunc(found, func(a, b Match) int { return rank(a) - rank(b) })
	return found
}

// learn is what the lines of its start tell of a server.
func learn(events []serverlog.Event) map[Fact]bool {
	facts := map[Fact]bool{}
	has := func(kinds ...serverlog.Kind) bool {
		return slices.ContainsFunc(events, func(e serverlog.Event) bool { return slices.Contains(kinds, e.Kind) })
	}
	if has(serverlog.StoreDirectory) && has(serverlog.Ready) {
		facts["encrypted"] = has(serverlog.Encryption)
		facts["clustered"] = has(serverlog.Bootstrapping, serverlog.Recovering)
		facts["single-server"] = !facts["clustered"]
	}
	return facts
}

// find looks for a line of a version that has the defect; then for what is ahead, by the newest version.
func (d Defect) find(events []serverlog.Event, version string, facts map[Fact]bool) (m Match, ok bool) {
	running := func(i int) string {
		for ; i >= 0; i-- {
			if events[i].Kind == serverlog.Version {
				return events[i].Subject
			}
		}
		return version
	}
	for i, e := range events {
		of := slices.IndexFunc(d.Lines, func(l Line) bool { return l.fits(e) })
		if of < 0 {
			continue
		}
		next, fits := d.judge(running(i), e, facts)
		next.Ahead = d.Lines[of].Ahead
		if ask := d.Lines[of].Ask; ask != "" {
			next.Ask = append(next.Ask, ask)
		}
		if fits && (!ok || len(next.Ask) < len(m.Ask) || m.Ahead && !next.Ahead) {
			m, ok = next, true
		}
	}
	if !ok && slices.ContainsFunc(d.Ahead, func(f Fact) bool { return facts[f] }) {
		version = running(len(events) - 1)
		if d.When == "upgrade" { // whichever runs now
			version = d.Affected[0][0].String()
		}
		m, ok = d.judge(version, serverlog.Event{}, facts)
		m.Ahead = true
	}
	return m, ok
}

// judge says whether a server may have the defect, and what that depends on.
func (d Defect) judge(running string, e serverlog.Event, facts map[Fact]bool) (m Match, ok bool) {
	m = Match{Defect: d, Event: e}
	if v, valid := parseVersion(running); valid {
		m.Version = v.String()
		if !d.Affected.has(v) {
			return m, false
		}
	} else {
		if newest, valid := parseVersion(e.Until); valid && !d.Affected.hasUpTo(newest) {
			return m, false
		}
		m.Ask = append(m.Ask, "Which version of nats-server is it? This is of "+d.Affected.String()+".")
	}
	for _, f := range d.Facts {
		switch holds, known := facts[f]; {
		case !known:
			m.Ask = append(m.Ask, questions()[f])
		case !holds:
			return m, false
		}
	}
	if d.Ask != "" {
		m.Ask = append(m.Ask, d.Ask)
	}
	return m, true
}

func questions() map[Fact]string { return known().Questions }

// IsVersion says whether a text names a release, as "2.12.4" and "v2.12.0-RC.3" do.
func IsVersion(text string) bool {
	_, valid := parseVersion(text)
	return valid
}

// MayHave says whether a version has the defect of this name; one that is not known may.
func MayHave(name, version string) bool {
	v, valid := parseVersion(version)
	return !valid || slices.ContainsFunc(All(), func(d Defect) bool { return d.Name == name && d.Affected.has(v) })
}
