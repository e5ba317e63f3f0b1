// Package checkup puts together what running servers answer, logs, a store and a machine show: the likely
// cause first, and what was not looked at. What it was made from can be kept, and judged again anywhere.
package checkup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/servers"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/defect"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Check puts all that was seen together: the causes that servers show, and what logs, a
// store and flushes say of the same or of more.
func Check(seen *Seen) *Checkup {
	c := &Checkup{Status: results.Pass, Findings: []*finding.Finding{}, Seen: seen}
	clusters, others := servers.Clusters(seen.Servers), seen.others()
	c.addMissed()
	c.Findings = append(c.Findings, servers.Find(clusters, seen.At, func(f servers.Cause) {
		for _, o := range others {
			asked := slices.ContainsFunc(clusters, func(of *servers.Cluster) bool { return of.Has(o.Nodes) })
			if o.Is(f.Alike...) && (!asked || f.Of.Has(o.Nodes)) { // a log may be of another cluster
				o.confirm(f)
			}
		}
		if f.Guessed() {
			whyOff(f, others)
		}
	})...)
	c.addOthers(others)
	c.addFlushes()
	c.Findings = append(c.Findings, seen.Settings...)
	servers.AddStops(c.Findings, clusters)
	for _, f := range c.Findings {
		if f.Since.Equal(seen.At) { // one look does not show when it began
			f.Since, f.Until = time.Time{}, seen.At
		}
		if f.Storage {
			c.Status = max(c.Status, f.Status)
		}
	}
	decides := func(f *finding.Finding) int { // whether the word and the exit code are its doing
		standing := f.Status == results.Warn && slices.ContainsFunc(others, func(o *other) bool { return f == &o.Finding && !o.ofLogs() })
		if f.Storage && f.Status == c.Status && !standing { // such a one must not hide what is wrong now
			return 0
		}
		return 1
	}
	slices.SortStableFunc(c.Findings, func(a, b *finding.Finding) int { return cmp.Or(decides(a)-decides(b), finding.Leading(a, b)) })
	c.addDefects() // what may come stands behind what is wrong now
	if len(c.Findings) == 0 && len(seen.Servers) == 0 && seen.Logs == nil && seen.Flushes == nil {
		c.Status = results.Inconclusive // a store alone tells nothing of what happens now
	}
	if seen.volumeIncomplete() {
		c.Status = max(c.Status, results.Inconclusive)
	}
	c.Verdict = finding.Verdict(c.Status, c.Findings)
	if seen.logsAlone() { // an older bundle has only storage's part as the verdict of its logs
		c.Verdict = finding.Verdict(seen.Logs.Verdict, seen.Logs.Ranked())
	}
	return c
}

// other is a finding of the logs, the store or this machine.
type other struct {
	finding.Finding
	from string // "the store"
	told bool   // a cause has taken it up
}

// others are what was found beside the servers. A store and a machine tell of now, unless they know since when.
func (s *Seen) others() (all []*other) {
	if s.Logs != nil {
		for _, f := range s.Logs.Ranked() {
			all = append(all, &other{*f, "the logs, " + page.Time(f.Since), false})
		}
	}
	add := func(from string, found []*finding.Finding) {
		for _, f := range found {
			now := *f
			now.Since, now.Certainty = cmp.Or(f.Since, s.At), finding.Certain
			if len(f.Where) > 0 {
				now.Told = f.Where[0]
			}
			all = append(all, &other{now, from, false})
		}
	}
	if s.Store != nil {
		add(ofStore, s.Store.Findings)
	}
	if s.Facts != nil {
		add(ofMachine, s.Facts.Findings)
	}
	return all
}

const ofStore, ofMachine = "the store", "this machine"

func (o *other) ofLogs() bool { return o.from != ofStore && o.from != ofMachine }

// confirm adds to a cause what is said of the same.
func (o *other) confirm(f servers.Cause) {
	o.told = true
	f.For = append(f.For, o.from+": "+o.What)
	if !o.Since.IsZero() && o.Since.Before(f.Since) {
		f.Since = o.Since
	}
	if o.Leads {
		f.Leads, f.Told = true, o.What
	}
	if o.from == ofMachine {
		f.After = append(f.After, o.After...)
		return
	}
	f.Certainty = finding.Likely
	if f.ByLogs {
		f.Now = slices.Concat(o.Now, f.Now)
	}
}

// whyOff puts in the place of a guess what the logs of the same servers said last of why JetStream went off.
func whyOff(f servers.Cause, others []*other) {
	var last *other
	for _, o := range others {
		same := !slices.ContainsFunc(f.Nodes, func(name string) bool { return !slices.Contains(o.Nodes, name) })
		if same && o.Is(finding.OutOfSpace, finding.Permission, finding.RemovedFromCluster) && (last == nil || o.Until.After(last.Until)) {
			last = o
		}
	}
	if last != nil {
		last.Nodes, last.Cluster, last.told = f.Nodes, f.Cluster, true
		*f.Finding = last.Finding
		f.Status, f.For = results.Fail, append(slices.Clone(f.For), "JetStream is still off there")
	}
}

// addMissed adds what could not be looked at and must not be taken for healthy: a volume that gives no answer
// fails, and of what somebody asked to look at it is not known how it is.
func (c *Checkup) addMissed() {
	missed := c.Seen.Missed
	if l := c.Seen.Logs; l != nil && l.Verdict == results.Inconclusive && l.Foreign > 0 && finding.Verdict(results.Pass, l.Ranked()) < l.Verdict {
		missed = append(slices.Clone(missed), Missed{What: "the logs", Why: "most of their lines are not nats-server's, or were not understood", Named: true})
	}
	for _, m := range missed {
		f := finding.NotLookedAt.Says("%s could not be looked at: %s", m.What, m.Why)
		switch {
		case m.Hangs:
			f = finding.VolumeSilent.Says("%s: %s", m.What, m.Why)
		case !m.Named:
			continue
		}
		f.Since, f.Certainty = c.Seen.At, finding.Certain
		c.Findings = append(c.Findings, f)
	}
}

// logsStaleAfter is how long ago the last line of an incident is, for it not to count as one of now
// where servers that were asked show nothing of it.
const logsStaleAfter = 10 * time.Minute

// soon are the warnings of a machine that end in lost messages, or in JetStream that stops.
var soon = []*finding.About{finding.MaxFileStore, finding.PromisedMore, finding.TemporaryStore, finding.ContainerLayer}

// canWait says whether a finding is something to change one day, and takes no good news away.
func canWait(f *finding.Finding, from string) bool {
	return from == ofStore && f.OnlyCosts() || from == ofMachine && f.Status <= results.Warn && !f.Is(soon...)
}

// addOthers adds what no cause has taken up, unless it can wait. A store and a machine see the same volume, of which is told once.
func (c *Checkup) addOthers(others []*other) {
	healthy := !slices.ContainsFunc(c.Seen.Servers, func(w servers.Watched) bool { return w.After.Health.Reasons() != nil })
	for _, o := range others {
		f, ofLogs := &o.Finding, o.ofLogs()
		known := slices.ContainsFunc(c.Findings, func(k *finding.Finding) bool { return k.Name == f.Name && k.Status == f.Status })
		if o.told || canWait(f, o.from) || !ofLogs && known {
			continue
		}
		if ofLogs && len(c.Seen.Servers) > 0 && !f.Is(finding.StreamDeleted) { // streams stay deleted
			if healthy && f.Storage { // monitoring does not tell of logins, leaf nodes or reloads
				f.Against = append(slices.Clone(f.Against), "the servers show nothing of it now")
			}
			if c.Seen.At.Sub(f.Until) > logsStaleAfter {
				if f.Name == "over-limit" { // servers tell whether they are at it now
					continue
				}
				f.Status = results.Warn
			}
		}
		c.Findings = append(c.Findings, f)
	}
}

const noFlushes = "nothing was measured"

// flushWords tell what the gentle probe measured, and what stopped it.
func flushWords(run *results.Run) string {
	text := noFlushes
	for _, m := range run.Measurements() {
		if m.Metric != "fdatasync" {
			continue
		}
		var count int64
		var longest, sum float64
		for _, r := range m.Rounds {
			if d := r.Distribution; d != nil && d.Count() > 0 {
				count, longest, sum = count+d.Count(), max(longest, d.Max()), sum+d.Mean()*float64(d.Count())
			}
		}
		if count > 0 {
			text = fmt.Sprintf("%s small writes beside the store were flushed in %s on average, %s at most", measure.Comma(count), page.Seconds(sum/float64(count)), page.Seconds(longest))
		}
	}
	for _, i := range run.Incidents {
		text += "; " + i.Detail
	}
	return text
}

// addFlushes adds what the probe beside the store says: to the cause that is the storage's,
// else as a finding of its own.
func (c *Checkup) addFlushes() {
	run := c.Seen.Flushes
	if run == nil {
		return
	}
	verdict := evaluate.Run(run)
	status := verdict.Measured() // doctor runs only the fsync step
	slow := status == results.Fail || status == results.Warn
	said := flushWords(run)
	for _, f := range c.Findings {
		if f.Is(finding.Device) {
			if slow {
				f.For = append(f.For, said)
			} else {
				f.Against = append(f.Against, said)
			}
			return
		}
	}
	if !slow {
		if strings.HasPrefix(said, noFlushes) || slices.ContainsFunc(run.Incidents, func(i results.Incident) bool { return i.Kind == results.ToolError }) {
			f := finding.NotLookedAt.Says("flushes beside the store could not be looked at: %s", said)
			f.Since, f.Certainty = c.Seen.At, finding.Certain
			c.Findings = append(c.Findings, f)
		}
		return
	}
	f := finding.Device.On("the machine of "+run.Volume.Path).Says("flushes take too long beside %s", run.Volume.Path)
	f.Status, f.Certainty, f.Since, f.For = status, finding.Likely, c.Seen.At, []string{said}
	for _, found := range verdict.Findings {
		if found.Status == status && found.Cause != nil {
			f.For = append(f.For, found.Cause.Evidence...)
		}
	}
	c.Findings = append(c.Findings, f)
}

// addDefects adds the known defects that servers and a store announce, before a stop or a start sets them off.
func (c *Checkup) addDefects() {
	add := func(found []*finding.Finding, nodes ...string) {
		for _, f := range found {
			if i := slices.IndexFunc(c.Findings, func(o *finding.Finding) bool { return o.Name == f.Name && o.What == f.What }); i >= 0 {
				f = c.Findings[i]
			} else {
				c.Findings = append(c.Findings, f)
			}
			f.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Nodes, nodes))))
		}
	}
	for _, w := range c.Seen.Servers {
		if v := w.After.Varz; v != nil && defect.IsVersion(v.Version) {
			add(finding.Ahead(v.Version, w.Places()), w.Name())
		}
	}
	if i := c.Seen.Store; i != nil {
		for _, of := range c.Seen.serversOfStore() {
			add(i.Defects(of))
		}
	}
}

// serversOfStore are those that may run on it, one for each version: its process, else those that were asked, else those of the logs.
func (s *Seen) serversOfStore() (all []store.Server) {
	own := s.Store.Server
	add := func(version string, started time.Time) {
		if own.Version == "" && defect.IsVersion(version) && !slices.ContainsFunc(all, func(o store.Server) bool { return o.Version == version }) {
			all = append(all, store.Server{Version: version, Started: cmp.Or(own.Started, started)})
		}
	}
	for _, w := range s.Servers {
		if v := w.After.Varz; v != nil {
			add(v.Version, v.Start)
		}
	}
	if all == nil && s.Logs != nil {
		for _, n := range s.Logs.Nodes {
			add(n.Version, time.Time{})
		}
	}
	if all == nil {
		return []store.Server{own}
	}
	return all
}
