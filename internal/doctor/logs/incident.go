package logs

import (
	"slices"
	"sort"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results/measure"
)

// incident is a time of trouble: what came before and after lies more than a quiet
// time away.
type incident struct {
	from, to time.Time
	servers  []*view // every node of the logs
	// How the logs end is the same for all incidents, and takes long to find.
	away   *finding.Finding // by serverAway
	missed bool             // a route is dialled in vain
}

// view is what the lines of one node tell within an incident.
type view struct {
	*node
	signs    tallies
	during   []mark
	endings  []ending
	starting []start
	lost     []link // losses
	crashed  []crashed
	health   []healthLines
}

// quiet is how long there must be no trouble for the next one to be another incident.
const quiet = 30 * time.Minute

// harmless are signs of storage that tell of no trouble by themselves.
var harmless = map[sign]bool{
	serverlog.HealthRecovered: true, serverlog.QuorumResumed: true, serverlog.MetaSnapshotBlocking: true,
}

// troubles are signs of trouble that are not storage's: those that make a finding by themselves, and these.
var troubles = func() map[sign]bool {
	all := map[sign]bool{
		serverlog.Starting: true, serverlog.ProducerStalled: true, serverlog.Panic: true, serverlog.Died: true, leaderless: true,
		serverlog.SteppedDown: true, serverlog.Orphaned: true, serverlog.OrphanedConsumer: true, serverlog.HealthcheckFailed: true,
		notUnderstood: true, tooOld: true, slowRestore: true, standsStill: true,
		raftSlow: true, lockWait: true, routeSlow: true, clientSlow: true, routeLost: true,
	}
	for _, r := range slices.Concat(refusals, lineRefusals, lesser) {
		for _, s := range r.signs {
			all[s] = true
		}
	}
	return all
}()

func isTrouble(s sign) bool {
	return troubles[s] || serverlog.Event{Kind: s}.Storage() && !harmless[s] || meant(s) != nil && meant(s).Own()
}

// incidents are the times of trouble, in order. What has no time is part of the only
// one there is, or one of its own.
func incidents(nodes []*node, step time.Duration) (list []*incident) {
	var each []*incident // of a cell each, from when what it tells began
	undated := false
	for _, n := range nodes {
		for key, t := range n.cells {
			if !isTrouble(key.sign) {
				continue
			}
			if key.at.IsZero() {
				undated = true
			} else {
				each = append(each, &incident{from: earliest(key.at, t.began.Truncate(step)), to: key.at})
			}
		}
	}
	slices.SortFunc(each, func(a, b *incident) int { return a.from.Compare(b.from) })
	for _, in := range each {
		if last := len(list) - 1; last >= 0 && in.from.Sub(list[last].to) <= max(quiet, 2*step) {
			list[last].to = latest(list[last].to, in.to)
		} else {
			list = append(list, in)
		}
	}
	if undated && len(list) != 1 {
		list = append(list, &incident{})
	}
	away, missed := serverAway(nodes), unreached(nodes, "rid") != nil
	for _, in := range list {
		in.away, in.missed = away, missed
		in.look(nodes, step, undated && len(list) == 1)
	}
	return list
}

// look takes from the nodes what lies within the incident.
func (in *incident) look(nodes []*node, step time.Duration, undated bool) {
	p := period{from: in.from, to: in.to.Add(step - 1), undated: undated || in.from.IsZero()}
	for _, n := range nodes {
		v := &view{node: n, signs: tallies{}}
		for _, key := range within(n.byTime, p) {
			t := n.cells[key]
			v.signs.add(key.sign, *t)
			if (key.sign == serverlog.HealthcheckFailed || wellKinds[key.sign]) && !key.at.IsZero() {
				v.health = append(v.health, healthLines{key.sign, *t})
			}
		}
		v.during, v.endings, v.lost, v.starting = within(n.marks, p), within(n.endings, p), within(n.losses, p), within(n.lives, p)
		v.crashed = chosen(n.crashes.all, func(c crashed) bool { return c.why.count > 0 && p.has(c.why.first) })
		in.servers = append(in.servers, v)
	}
}

// period is from one time to another, both included; of lines without a time it has all or none.
type period struct {
	from, to time.Time
	undated  bool
}

func (p period) has(at time.Time) bool {
	return at.IsZero() && p.undated || !at.IsZero() && !p.from.IsZero() && !at.Before(p.from) && !at.After(p.to)
}

// timed is what has a time.
type timed interface{ when() time.Time }

func (k cellKey) when() time.Time { return k.at }
func (m mark) when() time.Time    { return m.at }
func (e ending) when() time.Time  { return e.at }
func (l link) when() time.Time    { return l.at }
func (s sample) when() time.Time  { return s.at }
func (s start) when() time.Time   { return s.at }

func byTime[T timed](a, b T) int { return a.when().Compare(b.when()) }

// span is the part of an ordered list from one time to another, both included. Logs of a year may hold thousands of incidents.
func span[T timed](list []T, from, to time.Time) []T {
	rest := list[sort.Search(len(list), func(i int) bool { return !list[i].when().Before(from) }):]
	return slices.Clip(rest[:sort.Search(len(rest), func(i int) bool { return rest[i].when().After(to) })])
}

// within is the part of an ordered list that a period has.
func within[T timed](list []T, p period) []T {
	if !p.undated {
		list = span(list, p.from, p.to)
	}
	return chosen(list, func(one T) bool { return p.has(one.when()) })
}

// sum is what all lines with one of these signs tell, on all nodes.
func (in *incident) sum(signs ...sign) (all tally) {
	for _, v := range in.servers {
		all.add(v.signs.sum(signs...))
	}
	return all
}

// lead is how long before an incident a line may be that explains it.
const lead = 10 * time.Minute

// lately is as sum, of a sign that is no trouble by itself, with what came shortly before the incident.
func (in *incident) lately(s sign) (all tally) {
	for _, v := range in.servers {
		for _, key := range span(v.byTime, in.from.Add(-lead), in.to) {
			if key.sign == s {
				all.add(*v.cells[key])
			}
		}
	}
	return all
}

func (in *incident) count(signs ...sign) int64 { return in.sum(signs...).count }

// on are the names of the nodes with one of these signs.
func (in *incident) on(signs ...sign) []string {
	return in.those(func(v *view) bool { return slices.ContainsFunc(signs, v.has) })
}

func (v *view) has(s sign) bool { return v.signs[s].count > 0 }

// nodes are the servers with all their lines, also those of other times.
func (in *incident) nodes() (nodes []*node) {
	for _, v := range in.servers {
		nodes = append(nodes, v.node)
	}
	return nodes
}

// those are the names of the nodes that fit.
func (in *incident) those(fit func(*view) bool) (names []string) {
	for _, v := range chosen(in.servers, fit) {
		names = append(names, v.key)
	}
	return names
}

// finding is one with the time and the nodes of these signs.
func (in *incident) finding(about *finding.About, signs ...sign) *finding.Finding {
	return in.findingOn(in.on(signs...), about, signs...)
}

// findingOn is one of certain nodes.
func (in *incident) findingOn(nodes []string, about *finding.About, signs ...sign) *finding.Finding {
	t, f := in.sum(signs...), about.On(page.Names(nodes))
	f.Since, f.Until, f.Nodes, f.Certainty, f.Line = t.began, t.last, nodes, finding.Likely, t.example
	return f
}

// locate puts the store's directory into the advice of a finding on one server, and fits it to the versions.
func (in *incident) locate(f *finding.Finding) {
	versions, alone := map[string]string{}, map[string]bool{}
	for _, v := range in.servers {
		s := v.lastStart()
		versions[v.key], alone[v.key] = v.version, s.ready && s.stores && !s.recovered && !s.empty && v.cluster == "" && !v.routed
	}
	f.Runs(versions, alone)
	for _, v := range in.servers {
		if len(f.Nodes) == 1 && v.key == f.Nodes[0] && v.storeDir != "" {
			f.At(strings.TrimSuffix(strings.TrimSuffix(v.storeDir, "jetstream"), "/"))
		}
	}
}

// lasts marks what is a state, and is told until the logs end: nothing shows that it is over.
func (in *incident) lasts(f *finding.Finding) {
	f.Lasts = f.Until.After(f.Since) && !slices.ContainsFunc(in.servers, func(v *view) bool { return v.last.Sub(f.Until) > probeEvery })
}

// told is one that the lines say themselves, with how many they are; nil where there is none.
func (in *incident) told(about *finding.About, signs ...sign) *finding.Finding {
	t := in.sum(signs...)
	if t.count == 0 {
		return nil
	}
	f := in.finding(about, signs...)
	f.AddFor(true, "%s, such as: %s", measure.Plural(t.count, "line"), t.example)
	return f
}

// certain marks a finding, if there is one, as told by the lines themselves.
func certain(f *finding.Finding) *finding.Finding {
	if f != nil {
		f.Certainty = finding.Certain
	}
	return f
}

// named is as told, with the streams or groups that the lines are about.
func (in *incident) named(about *finding.About, signs ...sign) *finding.Finding {
	if f := in.told(about, signs...); f != nil {
		return in.naming(f, in.sum(signs...).subjects)
	}
	return nil
}
