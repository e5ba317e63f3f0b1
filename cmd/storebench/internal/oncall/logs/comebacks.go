package logs

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/measure"
	"storebench/internal/serverlog"
	"storebench/results"
	"storebench/results/page"
)

// No line warns of a server that comes back with less than it had, or as another one. Only its starts together tell it.

// emptyVolume finds a server that came back without what it had stored.
func emptyVolume(in *incident) *finding.Finding {
	f := finding.EmptyVolume.On("")
	for _, v := range in.servers {
		for i, s := range v.starting {
			if !s.empty {
				continue
			}
			before := slices.ContainsFunc(v.lives, func(o start) bool { return o.at.Before(s.at) && (o.recovered || o.empty) })
			others := in.recoveredOn(v.key, s.at)
			if !before && (len(others) == 0 || i > 0) {
				continue
			}
			if before {
				f.Certainty = finding.Certain
			}
			f.AddFor(before, "%s started without Raft files at %s, and had some at an earlier start", v.key, page.Clock(s.at))
			f.AddFor(!before, "%s started without Raft files at %s, while %s still had theirs", v.key, page.Clock(s.at), page.Names(others))
			f.Nodes = append(f.Nodes, v.key)
			f.Since, f.Until = earliest(f.Since, s.at), latest(f.Until, s.at)
			v.cleaned(f)
		}
	}
	if f.Nodes == nil {
		return nil
	}
	if f.Certainty == "" {
		f.What = "a server started with an empty store: it is new in the cluster, or its volume is lost, or not mounted at store_dir"
	}
	f.AddAgainst(f.Certainty == "", "a new server in the cluster looks the same")
	f.Certainty, f.Nodes = cmp.Or(f.Certainty, finding.Possible), slices.Compact(f.Nodes)
	return in.mixed(f)
}

// noStreams finds a server without a cluster that had streams at one start, and none at the next. No line warns of that.
func noStreams(in *incident) *finding.Finding {
	for _, v := range in.servers {
		had, lives := v.totals[serverlog.StreamRestored], v.lives
		i := slices.IndexFunc(lives, func(s start) bool { return had.count > 0 && s.ready && s.at.After(had.last) })
		if i < 0 || len(v.names) > 1 || !lives[i].stores || lives[i].recovered || lives[i].empty || !slices.Contains(v.starting, lives[i]) {
			continue
		}
		f := finding.EmptyVolume.On("").Says("%s started with no stream, and had %s before: its store is lost, or they were deleted", v.key, in.few(had.subjects))
		f.Nodes, f.Since, f.Status, f.Certainty, f.For = []string{v.key}, lives[i].at, results.Warn, finding.Possible, []string{had.example}
		f.Now, f.After = []string{"did somebody delete them? If not, create none anew, and see what is mounted at store_dir: `findmnt -T STORE_DIR`"}, nil
		v.cleaned(f)
		return f
	}
	return nil
}

// withoutJetStream finds a member of a JetStream cluster whose last start had no JetStream. No line warns of that.
func withoutJetStream(in *incident) *finding.Finding {
	for _, v := range in.servers {
		lives := v.lives
		if n := len(lives); n > 1 && len(v.names) == 1 && slices.Contains(v.starting, lives[n-1]) {
			before, last := lives[n-2], lives[n-1]
			if before.stores && (before.recovered || before.empty) && last.ready && !last.stores && !last.recovered && !last.empty && !v.ledAfter(last.at) {
				f := finding.WithoutJetStream.On(v.key)
				f.Nodes, f.Since, f.Certainty = []string{v.key}, last.at, finding.Likely
				return f
			}
		}
	}
	return nil
}

// restore keeps the newest that is told of a stream's messages at a start.
func (n *node) restore(stream string, s sample) {
	if before, known := n.restored[stream]; s.at.After(before.at) && (known || len(n.restored) < maxMarks) {
		n.restored[stream] = s
	}
}

// inFlight is how many messages replicas may differ by that stop together, besides a tenth of all.
const inFlight = 100

// olderCopy finds replicas that stopped together, and came back with different numbers of messages. No line warns of that.
// One that starts later may have fewer, as they grow old meanwhile.
func olderCopy(in *incident) *finding.Finding {
	stopped := func(v *view, before time.Time) (at time.Time) {
		for _, m := range chosen(v.marks, func(m mark) bool { return m.kind == serverlog.ShuttingDown && m.at.Before(before) }) {
			at = m.at
		}
		return at
	}
	started := chosen(in.servers, func(v *view) bool {
		return v.cluster != "" && v.lastStart().orderly && slices.Contains(v.starting, v.lastStart())
	})
	for _, v := range started {
		for _, stream := range slices.Sorted(maps.Keys(v.restored)) {
			most := v.restored[stream]
			f := finding.OlderCopy.On(v.key)
			for _, o := range started {
				s, has := o.restored[stream]
				if has && o.cluster == v.cluster && most.n-s.n > inFlight+most.n/10 && s.at.Sub(most.at) <= spareRoute && stopped(o, s.at).Sub(stopped(v, most.at)).Abs() <= stopsWithin {
					f.Nodes, f.For = append(f.Nodes, o.key), append(f.For, measure.Grouped(s.n)+" on "+o.key)
				}
			}
			if f.Nodes != nil {
				f.Since, f.Certainty = most.at, finding.Possible
				return f.Says("%s: %s had %s messages on %s, and %s", f.What, stream, measure.Grouped(most.n), v.key, page.Names(f.For))
			}
		}
	}
	return nil
}

// renamed finds a server that was stopped, and found its Raft files again under another name. Raft knows a server by its
// name alone. Where a log has more names, or more lives, it may be that of several servers.
func renamed(in *incident) *finding.Finding {
	f := finding.Renamed.On("")
	for _, v := range in.servers {
		lives := v.lives
		if len(v.names) != 2 || len(lives) != 2 || !lives[1].orderly || !lives[1].recovered || !slices.Contains(v.starting, lives[1]) {
			continue
		}
		names := slices.SortedFunc(maps.Keys(v.names), func(a, b string) int { return cmp.Or(v.names[a].Compare(v.names[b]), cmp.Compare(a, b)) })
		f.Nodes, f.Since = append(f.Nodes, v.key), earliest(f.Since, lives[1].at)
		f.For = append(f.For, names[0]+" came back as "+names[1]+page.If(lives[1].at.IsZero(), " or the other way round"))
	}
	if f.Nodes == nil {
		return nil
	}
	f.Certainty, f.Against = finding.Likely, []string{"the logs of two servers in one file look the same"}
	return f.Says("%s, with the old Raft files: JetStream takes a new name for a new server, and misses the old one", page.Names(f.For))
}

// mixedDomains finds servers of one cluster whose last starts named different JetStream domains. No server warns of that.
func mixedDomains(nodes []*node) *finding.Finding {
	told := chosen(nodes, func(n *node) bool { return n.cluster != "" && !n.domainAt.IsZero() && n.routed && !n.stopped() })
	for _, n := range told {
		i := slices.IndexFunc(told, func(o *node) bool { return o.cluster == n.cluster && o.domain != n.domain })
		if i < 0 {
			continue
		}
		f := finding.MixedDomains.On("")
		f.Nodes, f.Since = []string{n.key, told[i].key}, latest(n.domainAt, told[i].domainAt)
		f.Certainty, f.Against = finding.Likely, []string{"the logs of two clusters of one name look the same"}
		return f.Says("%s: %s has %s, %s has %s", f.What, n.key, cmp.Or(n.domain, "none"), told[i].key, cmp.Or(told[i].domain, "none"))
	}
	return nil
}

// cleaned adds to a finding that the system removes the store's files.
func (v *view) cleaned(f *finding.Finding) {
	f.AddFor(v.temporary || strings.HasPrefix(v.storeDir, "/tmp/"), "%s stores in %s, which the system cleans up from time to time", v.key, v.storeDir)
}

// recoveredOn are the other nodes that found their Raft files when this one had none.
// Whoever made them anew earlier in the logs was part of the same beginning, and what a
// node recovers later it may have written since.
func (in *incident) recoveredOn(but string, when time.Time) []string {
	recovered := func(s start) bool { return s.recovered && !s.at.After(when.Add(besides)) }
	began := func(s start) bool { return s.empty && !s.at.After(when.Add(besides)) }
	return in.those(func(v *view) bool {
		return v.key != but && slices.ContainsFunc(v.starting, recovered) && !slices.ContainsFunc(v.lives, began)
	})
}

// besides is how far apart servers may start that are started together.
const besides = time.Minute
