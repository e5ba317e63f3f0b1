package logs

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// No line warns of a server that comes back with less than it had, or as another one. Only its starts together tell it.

// emptyVolume finds a server that came back without what it had stored.
func emptyVolume(in *incident) *finding.Finding {
	f := finding.EmptyVolume.On("")
	kept, missed := true, false
	for _, v := range in.servers {
		empty := chosen(v.starting, func(s start) bool { return s.empty })
		named := chosen(empty, func(s start) bool { return v.several() && v.hadFiles(s, true) })
		if len(named) > 0 { // of several servers in one stream, the others may have had their first start
			empty = named
		}
		for _, s := range empty {
			before, streams, others := v.hadFiles(s, false), v.restoredIn(s), in.recoveredOn(v.key, s.at)
			if !before && !streams && (len(others) == 0 || s != v.starting[0]) {
				continue
			}
			if before || streams {
				f.Certainty = finding.Certain
			}
			name := cmp.Or(page.If(len(named) > 0, "%s", s.name), v.key)
			f.AddFor(before, "%s started without Raft files at %s, and had some at an earlier start", name, page.Clock(s.at))
			f.AddFor(streams, "%s restored streams at %s, and found no Raft files", name, page.Clock(s.at))
			f.AddFor(!before && !streams, "%s started without Raft files at %s, while %s still had theirs", name, page.Clock(s.at), page.Names(others))
			f.Nodes = append(f.Nodes, name)
			f.Since, f.Until = earliest(f.Since, s.at), latest(f.Until, s.at)
			kept, missed = kept && streams, missed || v.refilled(s) != "" || in.missedBefore(v, others, s.at)
			v.cleaned(f)
		}
	}
	if f.Nodes = unique(f.Nodes); len(f.Nodes) == 0 {
		return knownButEmpty(in)
	}
	sayEmpty(f, kept, missed, len(f.Nodes) > 1 && len(f.Nodes) == len(in.servers))
	return in.mixed(f)
}

// sayEmpty fits the finding to servers that have kept their streams, that another one had missed, or that are all there are.
func sayEmpty(f *finding.Finding, kept, missed, all bool) {
	switch {
	case kept:
		f.What = "a server started with its streams, but without Raft files: it ran alone or with another system account before, or they were removed"
		f.Now, f.After = []string{"copy STORE_DIR now: a cluster deletes streams that it does not know", "was its cluster block or system_account changed? Then put the old configuration back, and restart"}, nil
	case f.Certainty == "" && !missed:
		f.What, f.Status, f.Certainty = "a server joined with an empty store, while the others missed none: it is new in the cluster", results.Warn, finding.Likely
		f.Against = []string{"one that left before these logs begin, and is in nobody's routes, looks the same"}
		f.Now, f.After = []string{"nothing, if it is new; if not, its volume is lost, or not mounted: `findmnt -T STORE_DIR`"}, nil
	case f.Certainty == "":
		f.What, f.Certainty = "a server started with an empty store: it is new in the cluster, or its volume is lost, or not mounted at store_dir", finding.Possible
		f.Against = []string{"a new server in the cluster looks the same"}
	case all:
		f.What = "all came back with empty stores: their volumes are lost, not mounted, or they use other directories"
		f.Now[0] = "unless another server has the streams, let no client create them anew"
	}
}

// refilled is the line of a replica that caught up right after a start; else it is empty. A new server has no replicas yet.
func (n *node) refilled(s start) string {
	for _, l := range n.refills {
		if l.at.After(s.at) && l.at.Sub(s.at) <= s.took+writeDeadline {
			return l.line
		}
	}
	return ""
}

// knownButEmpty finds such a start without Raft files, where no other start shows more: a pod that was replaced has no older lines.
func knownButEmpty(in *incident) *finding.Finding {
	began := chosen(in.servers, func(v *view) bool { return len(v.starting) > 0 && v.starting[0].empty })
	if len(began) != 1 || began[0].several() || began[0].refilled(began[0].starting[0]) == "" { // several are a new cluster
		return nil
	}
	v, s := began[0], began[0].starting[0]
	f := finding.EmptyVolume.Says("%s started with an empty store, and at once had a replica to fill: it has lost its volume, unless a stream was restored or moved just then", v.key)
	f.Nodes, f.Since, f.Status, f.Certainty, f.For = []string{v.key}, s.at, results.Warn, finding.Possible, []string{v.refilled(s)}
	return f
}

// hadFiles says whether an earlier start found or made Raft files: any, or one under the same name.
func (n *node) hadFiles(s start, named bool) bool {
	return slices.ContainsFunc(n.lives, func(o start) bool {
		return o.at.Before(s.at) && (o.recovered || o.empty) && (!named || o.name == s.name)
	})
}

// restoredIn says whether a start is known to have found a stream.
func (n *node) restoredIn(s start) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(n.restored)), func(r sample) bool { return r.at.After(s.at) && r.at.Sub(s.at) <= s.took })
}

// missedBefore says whether a server that starts may have been in the cluster before. It was not where another one had run
// for a while, and none had named it, lost a route just then, or dialled in vain.
func (in *incident) missedBefore(starts *view, others []string, at time.Time) bool {
	watched := false
	for _, v := range chosen(in.servers, func(v *view) bool { return v != starts }) {
		life := span(v.marks, time.Time{}, at)
		if last := len(life) - 1; last >= 0 && slices.Contains(others, v.key) {
			watched = watched || life[last].kind == serverlog.Ready && at.Sub(life[last].at) > spareRoute && v.last.After(at)
		}
		went := func(l link) bool {
			return l.at.Before(at) && (at.Sub(l.at) <= spareRoute || peerOf(l.line) == starts.key)
		}
		if slices.ContainsFunc(v.left, went) || slices.ContainsFunc(v.losses, went) || v.dialsAt(at) || len(v.left) >= maxMarks {
			return true
		}
	}
	return !watched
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

// turnedOff finds that a reload has ended JetStream, and no stop or start came since. No line warns of that.
func (n *node) turnedOff() []*finding.Finding {
	if n.reloadedOff.IsZero() || n.stopped() || len(span(n.marks, n.reloadedOff, n.last)) > 0 {
		return nil
	}
	f := finding.WithoutJetStream.Says("a reload has turned JetStream off on %s: its streams and replicas do not run", n.key)
	f.Nodes, f.Since = []string{n.key}, n.reloadedOff
	return []*finding.Finding{f}
}

// madeAnew finds a server that leads a stream right after a start that did not find it. No line warns of that.
// Streams in memory are never restored, so only those count that some start had restored by then.
func madeAnew(in *incident) *finding.Finding {
	for _, v := range in.servers {
		s := v.lastStart()
		if !s.recovered || !s.ready || !slices.Contains(v.starting, s) || len(v.restored) >= maxMarks || v.several() {
			continue
		}
		lost := chosen(slices.Sorted(maps.Keys(v.led)), func(stream string) bool {
			stored := func(o *view) bool {
				return !o.restored[stream].at.IsZero() && o.restored[stream].at.Sub(v.led[stream]) <= spareRoute
			}
			return v.led[stream].After(s.at) && v.led[stream].Sub(s.at) <= s.took+spareRoute && v.restored[stream].at.Before(s.at) && slices.ContainsFunc(in.servers, stored)
		})
		if len(lost) > 0 {
			f := finding.EmptyVolume.Says("%s leads %s, which its start did not find and began empty: it has another's volume or an old copy, or files were removed", v.key, few(lost))
			f.Nodes, f.Since, f.Status, f.Certainty = []string{v.key}, s.at, results.Warn, finding.Possible
			f.Against = []string{"a stream that a client deleted, and created anew just then, looks the same"}
			f.Now, f.After = []string{"are its messages there? If not, copy the stores of all servers, and see which volume each has: `nats stream info STREAM`; `findmnt -T STORE_DIR`"}, nil
			return f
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
					f.Nodes, f.For = append(f.Nodes, o.key), append(f.For, measure.Comma(s.n)+" on "+o.key)
				}
			}
			if f.Nodes != nil {
				f.Since, f.Certainty = most.at, finding.Possible
				return f.Says("%s: %s had %s messages on %s, and %s", f.What, stream, measure.Comma(most.n), v.key, page.Names(f.For))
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
