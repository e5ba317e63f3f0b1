package logs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// Diagnosis is what logs tell.
type Diagnosis struct {
	// Verdict is the first word of the answer, and its exit code.
	Verdict results.Status `json:"status"`
	// Status is storage's part of it: Fail for a failing pattern of storage or of JetStream itself, Warn for one
	// that is not failing yet, Pass where nothing speaks of storage, and Inconclusive where slow
	// storage can neither be told nor excluded.
	Status   results.Status     `json:"-"`
	Findings []*finding.Finding `json:"findings"` // of the worst incident, the most important first; streams deleted in others stand beside them
	// Others are the other incidents, the newest first: logs of months hold several.
	Others []Incident `json:"other_incidents,omitempty"`
	Nodes  []Node     `json:"nodes"`
	Kinds  []Kind     `json:"kinds"`
	// NotStorage is what warnings and errors tell of clients, leaf nodes, TLS, accounts and MQTT.
	NotStorage []*finding.Finding `json:"not_storage,omitempty"`
	// Stopped are the servers whose last lines tell of a stop that somebody asked for.
	Stopped []string   `json:"stopped,omitempty"`
	Limits  string     `json:"limits,omitempty"` // in words, those that a server will soon reach
	Ready   bool       `json:"ready,omitempty"`  // the last that each server tells of its life is that it became ready
	Strip   page.Strip `json:"timeline"`
	Notes   []string   `json:"notes,omitempty"`

	From  time.Time `json:"from,omitzero"` // the first and the last line with a time
	To    time.Time `json:"to,omitzero"`
	Lines int64     `json:"lines"`
	// Foreign lines are not nats-server's; Undated ones tell of trouble, but not when.
	Foreign int64 `json:"foreign"`
	Undated int64 `json:"undated"`
	Skipped int64 `json:"skipped"` // outside of what was asked for

	Again   bool `json:"-"`                   // the only server was asked to stop before its last start
	Guessed bool `json:"no_levels,omitempty"` // syslog kept no levels, and lines that no rule knows were taken for notices
}

// Incident is a time of trouble in short.
type Incident struct {
	From   time.Time      `json:"from"`
	To     time.Time      `json:"to"`
	Status results.Status `json:"status"`
	What   string         `json:"what"`
	Nodes  []string       `json:"nodes"`
}

// Node is a server of which there are lines.
type Node struct {
	Name    string    `json:"name"`
	Version string    `json:"version,omitempty"`
	From    time.Time `json:"from,omitzero"`
	To      time.Time `json:"to,omitzero"`
	Lines   int64     `json:"lines"`
	Starts  int       `json:"starts"`
}

// Kind is a row of the table: what lines of a kind tell together.
type Kind struct {
	Kind     string        `json:"kind"`
	Count    int64         `json:"count"`
	Worst    string        `json:"worst,omitempty"` // as text, with its unit
	Took     time.Duration `json:"took_ns,omitempty"`
	First    time.Time     `json:"first,omitzero"`
	Last     time.Time     `json:"last,omitzero"`
	Nodes    []string      `json:"nodes"`
	Subjects []string      `json:"subjects,omitempty"`
	More     bool          `json:"more_subjects,omitempty"`
	Example  string        `json:"example"`
}

// Diagnose says what the lines tell that were taken so far.
func (l *Lines) Diagnose() *Diagnosis {
	nodes := l.servers()
	d := &Diagnosis{Status: results.Pass, Lines: l.lines, Foreign: l.foreign, Undated: l.undated, Skipped: l.skipped, Guessed: l.guessed}
	d.Ready = !slices.ContainsFunc(nodes, func(n *node) bool { return len(n.marks) == 0 || n.marks[len(n.marks)-1].kind != serverlog.Ready })
	for _, n := range nodes {
		d.From, d.To = earliest(d.From, n.first), latest(d.To, n.last)
		d.Limits = cmp.Or(d.Limits, n.limits())
		if n.stopped() {
			d.Stopped = append(d.Stopped, n.key)
		}
		d.Again = len(nodes) == 1 && n.lastStart().orderly
		d.Nodes = append(d.Nodes, Node{n.key, n.version, n.first, n.last, n.lines, len(n.lives)})
	}
	if !slices.ContainsFunc(nodes, func(n *node) bool { return n.lines > 0 }) || l.notOurs() {
		d.Status = results.Inconclusive // what nobody looked at, or understood, is not clear
	}
	d.tell(incidents(nodes, l.step))
	d.findFragment(nodes)
	d.addDefects(nodes)
	d.addOutside(l)
	for _, f := range d.Findings {
		tell(f)
	}
	if l.others.tested() {
		test := finding.TestOutput.On("")
		if len(d.Findings) > 0 {
			test.What += "; in it, " + d.Findings[0].Whole()
		}
		for _, f := range d.Findings { // tests make servers fail on purpose
			f.Status = min(f.Status, results.Inconclusive)
		}
		d.Status, d.Findings = results.Inconclusive, append([]*finding.Finding{test}, d.Findings...)
	}
	if l.hung != nil { // what gives no answer comes before all that logs tell
		d.Status, d.Findings = results.Fail, slices.Concat(l.hung, d.Findings)
	}
	d.Kinds = kinds(nodes, isTrouble)
	d.NotStorage = asides(nodes, d.To, d.Findings, l.Whole)
	d.onlyOld()
	if found := d.Ranked(); len(found) > 0 && !found[0].Is(finding.Outside) && l.quoted == l.lines-l.foreign && l.others.kind != nil {
		found[0].What += "; these lines are " + l.others.kind.What + ", and not the server's log"
	}
	d.Strip = strip(nodes, l.step, d.Kinds)
	for i := range d.Kinds {
		d.Kinds[i].Kind = nameOf(d.Kinds[i].Kind)
	}
	d.note(l)
	d.Verdict = finding.Verdict(d.Status, d.Ranked())
	return d
}

// Same says whether another diagnosis tells a person the same: the verdict, and the
// findings with their nodes and how certain they are.
func (d *Diagnosis) Same(o *Diagnosis) bool {
	return d.Verdict == o.Verdict && slices.EqualFunc(d.Ranked(), o.Ranked(), func(a, b *finding.Finding) bool {
		return a.Name == b.Name && a.Status == b.Status && a.Certainty == b.Certainty && slices.Equal(a.Nodes, b.Nodes)
	})
}

// tell takes the findings of the worst incident, the newest of equals, with the streams that
// were deleted at any time, and names the others.
func (d *Diagnosis) tell(all []*incident) {
	found, worst := make([][]*finding.Finding, len(all)), -1
	for i, in := range all {
		if found[i] = in.findings(); len(found[i]) > 0 && (worst < 0 || weight(found[i]) >= weight(found[worst])) {
			worst = i
		}
		d.Status = max(d.Status, status(found[i]))
	}
	for i, list := range found {
		if i == worst {
			d.Findings = slices.Concat(list, d.Findings)
		} else if len(list) > 0 {
			d.Others = append(d.Others, Incident{all[i].from, all[i].to, finding.Verdict(results.Pass, list), list[0].What, list[0].Nodes})
			if list[0].Is(finding.StreamDeleted) {
				d.Findings = append(d.Findings, list[0])
			}
		}
	}
	slices.Reverse(d.Others)
}

// status is what findings say of storage.
func status(found []*finding.Finding) results.Status {
	s := results.Pass
	for _, f := range found {
		if f.Storage {
			s = max(s, f.Status)
		}
	}
	return s
}

// weight ranks incidents: what fails comes first, then what is worse for storage; of two that are as grave, one that is more than a restart says more.
func weight(found []*finding.Finding) int {
	w := 2 * int(status(found))
	if finding.Verdict(results.Pass, found) == results.Fail {
		w += 2 * int(results.Fail-results.Pass)
	}
	if !found[0].Is(finding.EndedSilently) {
		w++
	}
	return w
}

// findings are the patterns of an incident, the most important first.
func (in *incident) findings() []*finding.Finding {
	var found []*finding.Finding
	add := func(f *finding.Finding) {
		if f != nil {
			found = append(found, f)
		}
	}
	add(deletion.find(in))
	add(endedSilently(in))
	deleted := len(found)
	for _, r := range refusals {
		add(r.find(in))
	}
	if len(found) == deleted && !(in.removedGroup() && in.count(writes[failed:]...) <= in.count(gone)) {
		add(writeFailed.find(in))
	}
	found = append(found, in.crashes()...)
	if found = append(found, in.own(true)...); len(found) == 0 { // else that says why no stream was loaded
		add(noStreams(in))
	}
	for _, find := range []func(*incident) *finding.Finding{
		emptyVolume, madeAnew, olderCopy, withoutJetStream, renamed, notApplying, slowStorage, suspected, unhealthy, starvation, restarts, applyQueue, ingest.find, lostServer, slowWithoutStorage, metaLayer, catchups, uncleanStop,
	} {
		add(find(in))
	}
	found = append(found, fromLines(in)...)
	likelyFirst(found)
	explained := len(found) > 0
	if !explained {
		if in.count(serverlog.ApplyFailed, serverlog.SnapshotMissing) > 0 { // which say why replicas are behind
			add(in.least())
			explained = true
		}
		add(unexplained(in))
		add(unasked(in))
	}
	if len(found) == 0 {
		add(in.least())
	}
	found = in.diverged(append(found, in.own(false)...))
	for _, f := range found {
		in.exactly(f)
		in.locate(f)
	}
	if explained {
		in.meanwhile(found)
	}
	add(certain(in.told(finding.TooOld, tooOld)))
	add(unread(in))
	return found
}

// likelyFirst puts a crash, a failed start or a loss before what is only worth a warning, and what is likely before a first finding that
// is only possible, and no worse.
func likelyFirst(found []*finding.Finding) {
	lead := func(better func(*finding.Finding) bool) {
		if i := slices.IndexFunc(found, better); i > 0 {
			f := found[i]
			copy(found[1:], found[:i])
			found[0] = f
		}
	}
	if len(found) > 0 && found[0].Status < results.Fail {
		lead(func(f *finding.Finding) bool { return f.Is(finding.Crash, finding.NotStarted) })
	}
	if len(found) > 0 && found[0].Status == results.Warn {
		lead(func(f *finding.Finding) bool {
			return f.Status == results.Fail && f.Told != "" || f.Is(finding.MessagesLost, finding.ConsumersLost, finding.StreamsLost, finding.Offline, finding.JetStreamOff)
		})
	}
	if len(found) > 0 && found[0].Certainty == finding.Possible {
		first := found[0]
		lead(func(f *finding.Finding) bool {
			return f.Certainty != finding.Possible && f.Storage && f.Status >= first.Status
		})
	}
}

// kinds are the rows of the table, in the order in which they came.
func kinds(nodes []*node, counts func(sign) bool) (rows []Kind) {
	sums, on := tallies{}, map[sign][]string{}
	for _, n := range nodes {
		for s, t := range n.totals {
			if counts(s) && (s != serverlog.Starting || len(n.lives) > 1) {
				sums.add(s, t)
				on[s] = append(on[s], n.key)
			}
		}
	}
	for _, s := range slices.SortedFunc(maps.Keys(sums), func(a, b sign) int { return cmp.Or(sums[a].began.Compare(sums[b].began), cmp.Compare(a, b)) }) {
		t := sums[s]
		rows = append(rows, Kind{string(s), t.count, worst(s, t), t.took, t.first, t.last, on[s], t.subjects, t.more, t.example})
	}
	return rows
}

// rowsOf are those of some signs.
func rowsOf(nodes []*node, of ...sign) []Kind {
	return kinds(nodes, func(s sign) bool { return slices.Contains(of, s) })
}

// total is what all lines with one of some signs tell, at any time.
func total(nodes []*node, of ...sign) (all tally) {
	for _, n := range nodes {
		all.add(n.totals.sum(of...))
	}
	return all
}

// maxSteps is how many columns a strip has at most.
const maxSteps = 40

// strip counts the kinds of the table by time, with a step of a minute, or as many as
// make the strip short enough.
func strip(nodes []*node, step time.Duration, rows []Kind) page.Strip {
	var s page.Strip
	var from, to time.Time
	for _, k := range rows {
		from, to = earliest(from, k.First), latest(to, k.Last)
	}
	if from.IsZero() {
		return s
	}
	for to.Sub(from.Truncate(step))/maxSteps >= step { // a wrong year may lie further away than a duration is long
		step *= 2
	}
	s.Start, s.Step = from.Truncate(step), step
	columns := int(to.Sub(s.Start)/step) + 1
	for _, k := range rows {
		counts := make([]int64, columns)
		for _, n := range nodes {
			for key, t := range n.cells {
				if string(key.sign) == k.Kind && !key.at.IsZero() {
					counts[max(0, min(columns-1, int(key.at.Sub(s.Start)/step)))] += t.count
				}
			}
		}
		s.Rows = append(s.Rows, page.StripRow{Kind: nameOf(k.Kind), Counts: counts})
	}
	return s
}

// note adds what a reader has to know of the logs themselves.
func (d *Diagnosis) note(l *Lines) {
	if l.foreign > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("%s of %s not nats-server's", measure.Comma(l.foreign), measure.Plural(l.lines, "line")))
	}
	if l.undated > 0 {
		d.Notes = append(d.Notes, measure.Plural(l.undated, "line")+" of trouble without a time, which could not be ordered")
	}
	if len(d.Nodes) == 0 && len(l.nodes) > 0 {
		var all []string
		for _, n := range l.nodes {
			all = append(all, n.name())
		}
		d.Notes = append(d.Notes, "no node fits --node; the logs are of "+page.Names(unique(all)))
	}
	if l.skipped > 0 {
		d.Notes = append(d.Notes, measure.Plural(l.skipped, "line")+" outside of --since and --until")
	}
	if l.step > firstStep {
		d.Notes = append(d.Notes, "times are rounded to "+page.Duration(l.step)+", as the logs hold much trouble over a long time")
	}
}
