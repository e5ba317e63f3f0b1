package checkup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/machine"
	"storebench/internal/doctor/servers"
	"storebench/internal/doctor/store"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/measure"
)

// Seen is all that was looked at of running servers. A checkup is made from it alone, so
// that one that was kept can be judged again anywhere.
type Seen struct {
	At      time.Time         `json:"at"`
	Servers []servers.Watched `json:"servers,omitempty"`
	Logs    *logs.Diagnosis   `json:"logs,omitempty"`
	Store   *store.Inspection `json:"store,omitempty"`
	// Facts are of the store's volume and of this machine, where the servers run on it.
	Facts *machine.Examination `json:"facts,omitempty"`
	// Flushes is a run of the gentle probe beside the store.
	Flushes *results.Run `json:"flushes,omitempty"`
	// Settings are findings of configurations that were Configured by these names.
	Settings   []*finding.Finding `json:"settings,omitempty"`
	Configured []string           `json:"configured,omitempty"`
	Missed     []Missed           `json:"not_looked_at,omitempty"`
}

// Add takes over what was seen in a part of the look.
func (s *Seen) Add(part *Seen) {
	s.Missed, s.Servers = append(s.Missed, part.Missed...), append(s.Servers, part.Servers...)
	s.Settings, s.Configured = append(s.Settings, part.Settings...), append(s.Configured, part.Configured...)
	s.Logs, s.Store, s.Facts = cmp.Or(s.Logs, part.Logs), cmp.Or(s.Store, part.Store), cmp.Or(s.Facts, part.Facts)
}

// logsAlone says whether nothing but logs was looked at.
func (s *Seen) logsAlone() bool {
	return s.Logs != nil && len(s.Servers)+len(s.Settings)+len(s.Missed) == 0 && s.Store == nil && s.Facts == nil && s.Flushes == nil
}

// SetStores completes the processes with what they store.
func (s *Seen) SetStores(of map[int]*host.Store) {
	for _, w := range s.Servers {
		if w.Process != nil {
			w.Process.Store = of[w.Process.PID]
		}
	}
}

// Missed is something that was not looked at.
type Missed struct {
	What  string `json:"what"`
	Why   string `json:"why"`             // with what lets it be looked at
	Named bool   `json:"named,omitempty"` // somebody asked to look at it, or it is a server that was asked
	Hangs bool   `json:"hangs,omitempty"` // its volume gives no answer
}

// Checkup is what all that was seen of running servers tells together.
type Checkup struct {
	// Verdict is the first word of the answer, and its exit code.
	Verdict results.Status `json:"status"`
	// Status is as that of a Diagnosis: Fail where storage fails, Pass where nothing is
	// storage's doing.
	Status   results.Status     `json:"-"`
	Findings []*finding.Finding `json:"findings"` // the likely cause first
	Seen     *Seen              `json:"seen"`
}

// Page shows a checkup.
func (c *Checkup) Page() page.Page {
	p := page.Page{Command: "doctor", Status: c.Verdict.String()}
	p.Lines, p.Parts = c.answer()
	p.Parts = append(p.Parts, page.Part{Title: "To be changed one day", Lines: c.besides()})
	p.Parts = append(p.Parts, servers.Tables(servers.Clusters(c.Seen.Servers))...)
	p.Parts = append(p.Parts, page.Part{Title: "Looked at", Lines: c.looked()}, page.Part{Title: "Not looked at", Lines: c.missed()})
	return p
}

// answer is what is wrong and what to do, in a few lines.
func (c *Checkup) answer() (page.Lines, []page.Part) {
	if c.Seen.logsAlone() {
		return c.Seen.Logs.Answer() // as storebench logs has it
	}
	if len(c.Findings) > 0 {
		return finding.Answer(c.Status, c.Findings)
	}
	if c.Seen.volumeIncomplete() {
		return page.Lines{{Name: finding.Words[c.Status], Value: "the inspection of the store's volume did not finish: it may be hung"}}, nil
	}
	if c.Status == results.Inconclusive {
		return page.Lines{{Name: finding.Words[c.Status], Value: "nothing is wrong with what was looked at, but that was no running server and no log: how JetStream is, is not known"}}, nil
	}
	var names []string
	for _, w := range c.Seen.Servers {
		names = append(names, w.Name())
	}
	text := "healthy: " + cmp.Or(finding.Servers(names), "nothing is wrong with what was looked at")
	text += page.If(names != nil, "; monitoring may not show an earlier loss, applications that lag, or all limits")
	if servers.Uncompared(c.Seen.Servers) {
		text += "; not all replicas were compared (name every server, with an --interval over 2s)"
	}
	text += page.If(names == nil, "; no running server was asked") + page.If(c.Seen.Logs == nil, "; no log was read") + page.If(c.Seen.Store == nil, "; no store was read")
	if missed := c.Seen.Missed; len(missed) > 0 {
		text += "; not looked at: " + finding.Shorten(missed[0].What, 60) + page.If(len(missed) > 1, ", and %d more", len(missed)-1)
	}
	if c.Seen.Flushes == nil {
		text += "; no disk was tested (storebench doctor --store DIR --probe 5s, beside a server)"
	}
	return page.Lines{{Name: finding.Words[c.Status], Value: text}}, nil
}

// besides names what is not failing, and still to be changed one day.
func (c *Checkup) besides() (lines page.Lines) {
	add := func(of string, found []*finding.Finding, command, dir string) {
		var warned []string
		for _, f := range found {
			if f.Status == results.Warn && canWait(f, of) {
				warned = append(warned, f.Name)
			}
		}
		if warned != nil {
			lines.Add(of, page.Names(warned)+" (`storebench "+command+" "+finding.Argument(cmp.Or(dir, "DIR"))+"`)")
		}
	}
	if e := c.Seen.Facts; e != nil {
		add(ofMachine, e.Findings, "info", e.Volume.Path)
	}
	if i := c.Seen.Store; i != nil {
		add(ofStore, i.Findings, "inspect", i.Store.Dir)
	}
	return lines
}

// looked names what a checkup is made from.
func (c *Checkup) looked() (lines page.Lines) {
	s := c.Seen
	if len(s.Servers) > 0 {
		var asked []string
		for _, w := range s.Servers {
			asked = append(asked, w.Name())
		}
		between := s.Servers[0].After.At.Sub(s.Servers[0].Before.At)
		lines.Add("monitoring", fmt.Sprintf("%s, asked twice, %s apart: %s", measure.Plural(len(asked), "server"), page.Duration(between), page.Names(asked)))
	}
	if s.Logs != nil {
		lines.Add("logs", s.Logs.Span())
	}
	if s.Store != nil {
		lines.Add("store", s.Store.Summary())
	}
	if e := s.Facts; e != nil {
		lines = append(lines, e.Lines()...)
	}
	if s.Flushes != nil {
		lines.Add("flushes", flushWords(s.Flushes))
	}
	lines.Add("settings", s.Configured...)
	return lines
}

// missed is what could not be looked at, and what nobody asked to look at.
func (c *Checkup) missed() (lines page.Lines) {
	s := c.Seen
	for _, m := range s.Missed {
		lines.Add(m.What, m.Why)
	}
	if len(s.Servers) == 0 {
		lines.Add("running servers", "--monitor http://HOST:8222 for each, or --context NAME for all")
	}
	if s.Logs == nil {
		lines.Add("logs", "--log FILE for each server")
	}
	if s.Facts == nil && !slices.ContainsFunc(s.Servers, func(w servers.Watched) bool { return w.Process != nil }) {
		lines.Add("disks, limits and processors", "run storebench doctor on the machines of the servers")
	}
	if c.Seen.Facts != nil {
		lines = append(lines, c.Seen.Facts.Unseen()...)
	}
	return lines
}

// volumeIncomplete reports whether the inspection of the store's volume timed out.
func (s *Seen) volumeIncomplete() bool { return s.Facts != nil && s.Facts.Volume.Incomplete }
