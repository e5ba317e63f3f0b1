package logs

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/measure"
	"storebench/internal/serverlog"
	"storebench/results/page"
)

// incident is a time of trouble: what came before and after lies more than a quiet
// time away.
type incident struct {
	from, to time.Time
	servers  []*view // every node of the logs
}

// view is what the lines of one node tell within an incident.
type view struct {
	*node
	signs    map[sign]*tally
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

// troubles are signs of trouble that are not storage's.
var troubles = map[sign]bool{
	serverlog.Starting: true, serverlog.ProducerStalled: true, serverlog.AcceptFailed: true, serverlog.AccountLimit: true,
	serverlog.Panic: true, serverlog.Died: true, serverlog.JetStreamFailed: true, leaderless: true,
	serverlog.SteppedDown: true, serverlog.Orphaned: true, serverlog.OrphanedConsumer: true, serverlog.HealthcheckFailed: true,
	ioError: true, readOnly: true, noSpace: true, overQuota: true, denied: true, gone: true, staleHandle: true, tooManyOpen: true,
	notUnderstood: true, tooOld: true, slowRestore: true, standsStill: true, serverlog.UnitFailed: true, serverlog.QuorumForced: true, serverlog.TemporaryStore: true,
	serverlog.StartFailed: true, serverlog.ListenFailed: true, serverlog.AddressInUse: true, serverlog.Unsupported: true, notRecovered: true, recordTooLong: true, metaReset: true, serverlog.SnapshotMissing: true, serverlog.CleanUpLate: true, streaming: true,
	serverlog.RemovedFromMeta: true, serverlog.DuplicateName: true, serverlog.SourceFailed: true, serverlog.PlacementFailed: true,
	serverlog.BackupFailed: true, serverlog.PeerSilent: true,
	ownMistake: true, raftSlow: true, lockWait: true, routeSlow: true, clientSlow: true, routeLost: true,
}

func isTrouble(s sign) bool {
	return troubles[s] || serverlog.Event{Kind: s}.Storage() && !harmless[s] || meant(s) != nil && meant(s).Own()
}

// incidents are the times of trouble, in order. What has no time is part of the only
// one there is, or one of its own.
func incidents(nodes []*node, step time.Duration) []*incident {
	var list []*incident // of a cell each, from when what it tells began
	undated := false
	for _, n := range nodes {
		for key, t := range n.cells {
			if !isTrouble(key.sign) {
				continue
			}
			if key.at.IsZero() {
				undated = true
			} else {
				list = append(list, &incident{from: earliest(key.at, t.began.Truncate(step)), to: key.at})
			}
		}
	}
	slices.SortFunc(list, func(a, b *incident) int { return a.from.Compare(b.from) })
	n := 0
	for _, in := range list {
		if n > 0 && in.from.Sub(list[n-1].to) <= max(quiet, 2*step) {
			list[n-1].to = latest(list[n-1].to, in.to)
			continue
		}
		list[n] = in
		n++
	}
	list = list[:n]
	if undated && len(list) != 1 {
		list = append(list, &incident{})
	}
	for _, in := range list {
		in.look(nodes, step, undated && len(list) == 1)
	}
	return list
}

// look takes from the nodes what lies within the incident.
func (in *incident) look(nodes []*node, step time.Duration, undated bool) {
	end := in.to.Add(step)
	within := func(at time.Time) bool {
		if at.IsZero() || in.from.IsZero() {
			return at.IsZero() && (in.from.IsZero() || undated)
		}
		return !at.Before(in.from) && at.Before(end)
	}
	for _, n := range nodes {
		v := &view{node: n, signs: map[sign]*tally{}}
		for key, t := range n.cells {
			if !within(key.at) {
				continue
			}
			addTo(v.signs, key.sign, *t)
			if (key.sign == serverlog.HealthcheckFailed || wellKinds[key.sign]) && !key.at.IsZero() {
				v.health = append(v.health, healthLines{key.sign, *t})
			}
		}
		v.during = chosen(n.marks, func(m mark) bool { return within(m.at) })
		v.endings = chosen(n.endings, func(e ending) bool { return within(e.at) })
		v.lost = chosen(n.losses, func(l link) bool { return within(l.at) })
		v.crashed = chosen(n.crashes.all, func(c crashed) bool { return c.why.count > 0 && within(c.why.first) })
		v.starting = chosen(n.starts(), func(s start) bool { return within(s.at) })
		in.servers = append(in.servers, v)
	}
}

// chosen are those that fit.
func chosen[T any](list []T, fits func(T) bool) (some []T) {
	for _, one := range list {
		if fits(one) {
			some = append(some, one)
		}
	}
	return some
}

// sum is what all lines with one of these signs tell, on all nodes.
func (in *incident) sum(signs ...sign) tally {
	var all tally
	for _, v := range in.servers {
		for _, s := range signs {
			if t := v.signs[s]; t != nil {
				all.add(*t)
			}
		}
	}
	return all
}

// lead is how long before an incident a line may be that explains it.
const lead = 10 * time.Minute

// lately is as sum, of a sign that is no trouble by itself, with what came shortly before the incident.
func (in *incident) lately(s sign) (all tally) {
	for _, v := range in.servers {
		for key, t := range v.cells {
			if key.sign == s && !key.at.Before(in.from.Add(-lead)) && !key.at.After(in.to) {
				all.add(*t)
			}
		}
	}
	return all
}

func (in *incident) count(signs ...sign) int64 { return in.sum(signs...).count }

// on are the names of the nodes with one of these signs.
func (in *incident) on(signs ...sign) []string {
	return in.those(func(v *view) bool {
		return slices.ContainsFunc(signs, func(s sign) bool { return v.signs[s] != nil })
	})
}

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

// versions are those of the nodes, each once; an empty one is not known.
func (in *incident) versions() []string {
	var list []string
	for _, v := range in.servers {
		if !slices.Contains(list, v.version) {
			list = append(list, v.version)
		}
	}
	return list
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

// locate puts the store's directory into the advice of a finding on one server.
func (in *incident) locate(f *finding.Finding) {
	for _, v := range in.servers {
		if len(f.Nodes) == 1 && v.key == f.Nodes[0] && v.storeDir != "" {
			f.At(strings.TrimSuffix(strings.TrimSuffix(v.storeDir, "jetstream"), "/"))
		}
	}
}

// lasts marks what is a state, and is told until the logs end: nothing shows that it is over.
func (in *incident) lasts(f *finding.Finding) {
	var last time.Time
	for _, v := range in.servers {
		last = latest(last, v.last)
	}
	f.Lasts = f.Until.After(f.Since) && last.Sub(f.Until) <= probeEvery
}

// told is one that the lines say themselves, with how many they are; nil where there is none.
func (in *incident) told(about *finding.About, signs ...sign) *finding.Finding {
	t := in.sum(signs...)
	if t.count == 0 {
		return nil
	}
	f := in.finding(about, signs...)
	f.AddFor(true, "%s, such as: %s", measure.Counted(t.count, "line"), t.example)
	return f
}

// named is the same with the streams or groups that the lines are about.
func (in *incident) named(about *finding.About, signs ...sign) *finding.Finding {
	f := in.told(about, signs...)
	if f == nil {
		return nil
	}
	return in.naming(f, in.sum(signs...).subjects)
}

// naming adds to a finding what it is about, as far as the lines name it.
func (in *incident) naming(f *finding.Finding, names []string) *finding.Finding {
	f.What += page.If(len(names) > 0, ": %s", page.Names(in.groups(names)))
	return f
}

// ofFile finds the account, the stream and the consumer in the path of a file.
var ofFile = regexp.MustCompile(`([^/\\]+)[/\\]streams[/\\]([^/\\]+)(?:[/\\]obs[/\\]([^/\\]+))?`)

// groups says of Raft groups and files whose they are, as their names tell, and the other lines of that time.
func (in *incident) groups(names []string) (list []string) {
	for _, name := range names {
		switch {
		case name == "_meta_":
			name = "the meta group (_meta_)"
		case ofFile.MatchString(name):
			m := ofFile.FindStringSubmatch(name)
			name = m[1] + " > " + m[2] + page.If(m[3] != "", " > %s", m[3])
		case ofGroup.MatchString(name):
			of := page.If(len(names) == 1, "%s", in.nameOf(name))
			name = map[byte]string{'S': "a stream's group ", 'C': "a consumer's group "}[name[0]] + name + page.If(of != "", " (probably %s)", of)
		}
		if !slices.Contains(list, name) && !slices.ContainsFunc(names, func(full string) bool { return strings.Count(full, " > ") == 1 && strings.HasSuffix(full, " > "+name) }) {
			list = append(list, name) // once, though lines name it with and without its account, or by several files
		}
	}
	return list
}

// nameOf is the only stream, or consumer, that the lines name besides a group of one; empty where there are several.
func (in *incident) nameOf(group string) (name string) {
	for _, v := range in.servers {
		for _, t := range v.signs {
			for _, s := range t.subjects {
				if strings.Count(s, " > ") != map[byte]int{'S': 1, 'C': 2}[group[0]] || s == name {
					continue
				}
				if name != "" {
					return ""
				}
				name = s
			}
		}
	}
	return name
}
