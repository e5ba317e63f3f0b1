package logs

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// lineRefusals are as refusals, of lines that stand for themselves.
var lineRefusals = []refusal{
	{finding.JetStreamOff, []sign{serverlog.TurnedOff}},
	{finding.MessagesLost, []sign{serverlog.StreamCut}},
	{finding.ConsumersLost, []sign{serverlog.ConsumerLost}},
	{finding.UnreadableMessages, []sign{serverlog.MessageNotRead}},
	{finding.ConsumersNotWritten, []sign{serverlog.ConsumerNotWritten}},
	{finding.RemovedFromCluster, []sign{serverlog.RemovedFromMeta}}, // before what its groups do about it
	{finding.QuorumForced, []sign{serverlog.QuorumForced}},
	{finding.QueueFull, []sign{serverlog.QueueFull}},
	{finding.APISilent, []sign{serverlog.APISilent}},
	{finding.MetaReset, []sign{metaReset}},
	{finding.TemporaryStore, []sign{serverlog.TemporaryStore}},
	{finding.NotStarted, []sign{serverlog.StartFailed, serverlog.JetStreamFailed, serverlog.ListenFailed, serverlog.AddressInUse}},
	{finding.Offline, []sign{serverlog.Unsupported}},
	{finding.StreamsLost, []sign{notRecovered}},
	{finding.Killed, []sign{serverlog.UnitFailed}}, // behind what the server says itself
	{finding.DuplicateName, []sign{serverlog.DuplicateName}},
	{finding.OtherServer, []sign{streaming}},
}

// lesser are as refusals, of lines that are worth a word where nothing else is.
var lesser = []refusal{
	{finding.SnapshotMissing, []sign{serverlog.SnapshotMissing}},
	{finding.CleanUpLate, []sign{serverlog.CleanUpLate}},
	{finding.ReplicaReset, []sign{serverlog.StreamReset, serverlog.NodeSkew}},
	{finding.ApplyFailed, []sign{serverlog.ApplyFailed}},
	{finding.SourceFailed, []sign{serverlog.SourceFailed}},
	{finding.NoRoom, []sign{serverlog.PlacementFailed}},
	{finding.BackupFailed, []sign{serverlog.BackupFailed}},
	{finding.PeerSilent, []sign{serverlog.PeerSilent}},
}

// fromLines are the findings of lines that stand for themselves.
func fromLines(in *incident) (found []*finding.Finding) {
	for _, r := range lineRefusals {
		f := r.find(in)
		if f == nil || r.about == finding.MetaReset && in.awayAt(in.sum(serverlog.RaftLogReset).last).count > 0 { // which tells why
			continue
		}
		switch {
		case r.about == finding.Killed && slices.Contains(in.sum(serverlog.UnitFailed).subjects, "oom-kill"):
			f.What = "nats-server was killed because memory ran out"
		case r.about == finding.JetStreamOff && in.oldTurnedOff():
			continue // the damage tells it
		case r.about == finding.MetaReset: // there is but one
		case r.about == finding.DuplicateName && betweenOf(f.Line) < clientsFrom:
			in.naming(f, in.sum(r.signs...).subjects).What += ", on " + portOf(f.Line)
		case r.about == finding.NotStarted:
			f.What += ": " + in.sum(r.signs...).example
		case r.about == finding.StreamsLost && !slices.ContainsFunc(in.servers, (*view).staysUnloaded):
			in.naming(f, in.sum(r.signs...).subjects).Status = results.Warn
		default:
			in.naming(f, in.sum(r.signs...).subjects)
		}
		found = append(found, f)
	}
	if in.removedGroup() {
		found = append(found, in.named(finding.GroupRemoved, serverlog.NodeSkew, serverlog.StreamReset, serverlog.FileMissing))
	}
	found = append(found, copiedAgain(in), newReplica(in), killedInStart(in), longStarts(in), overrun(in))
	return slices.DeleteFunc(found, func(f *finding.Finding) bool { return f == nil })
}

// staysUnloaded says whether a second check finds a stream's directory without the stream, or an excerpt tells of it. A single
// check does so, too, while the stream is created or deleted.
func (v *view) staysUnloaded() bool {
	t := v.signs[notRecovered]
	again := !t.more && t.count >= 2*int64(len(t.subjects))
	return t.count > 0 && (again || len(v.lives) == 0 && v.last.Sub(v.first) < rareCheck)
}

// oldTurnedOff says whether JetStream was turned off for a damaged Raft log, as only old servers do.
func (in *incident) oldTurnedOff() bool {
	return in.count(serverlog.TurnedOff) > 0 && in.count(noSpace) == 0 && in.count(serverlog.RaftLogBroken) > 0
}

// removedGroup says whether the files that are missing are of one Raft group alone, which the server has reset itself.
func (in *incident) removedGroup() bool {
	t := in.sum(gone, serverlog.FileMissing)
	return len(t.subjects) == 1 && ofGroup.MatchString(t.subjects[0]) && in.count(serverlog.NodeSkew, serverlog.StreamReset) > 0
}

// copiedAgain finds replicas that drop their Raft log, and tells why by the lines that come with it.
func copiedAgain(in *incident) *finding.Finding {
	f, away := in.told(finding.RaftLogReset, serverlog.RaftLogReset), in.awayAt(in.sum(serverlog.RaftLogReset).last)
	if f == nil || in.count(metaReset) == in.count(serverlog.RaftLogReset) && away.count == 0 {
		return nil
	}
	f.Against = []string{"no line says that a log is damaged; the server copies it again by itself"}
	groups := in.sum(serverlog.RaftLogReset).subjects
	switch {
	case in.count(serverlog.AppendsPending, serverlog.HealthBehind) > 0 && groups != nil && !slices.ContainsFunc(groups, onDisk):
		f.What = "this server's replicas are too slow, and copy their Raft log again, which they hold in memory"
		f.Now = []string{"on " + page.Names(f.Nodes) + ": is the CPU busy, or the network slow? Restart nothing while the replica catches up: `top`"}
	case in.count(serverlog.AppendsPending, serverlog.HealthBehind) > 0:
		f.What = "this server's replicas are too slow, and copy their Raft log again"
		f.Storage = true
		f.Now = []string{"on " + page.Names(f.Nodes) + ": is the disk slow, or the CPU busy? Restart nothing while the replica catches up: `iostat -x 5`"}
	case away.count > 0:
		f.What = "another server is down or cannot be reached, and Raft groups begin anew without it"
		f.For = append(f.For, away.example)
		f.Now = []string{"look at the servers that the routes lead to: does their process run?"}
	case strings.Contains(f.Line, "Got an error loading"): // applyCommit in nats-server's raft.go
		f.What = "a replica did not find a committed entry in its own Raft log, and copies the log again; these lines do not say why"
		f.Storage, f.Certainty = groups == nil || slices.ContainsFunc(groups, onDisk), finding.Certain
	}
	return in.naming(f, groups)
}

// otherSequence finds the errors of a stream that is at another sequence than a message expects.
var otherSequence = regexp.MustCompile(`last sequence (?:by subject )?mismatch|expected sequence does not match`)

// diverged makes one finding of those that tell of such an error, and of a Raft log that is copied again at that time.
func (in *incident) diverged(found []*finding.Finding) []*finding.Finding {
	var wrong tally
	for _, v := range in.servers {
		for _, t := range v.signs {
			if v.has(serverlog.RaftLogReset) && otherSequence.MatchString(t.example) {
				wrong.add(t)
			}
		}
	}
	i := slices.IndexFunc(found, func(f *finding.Finding) bool { return f.Is(finding.RaftLogReset) })
	if i < 0 || wrong.count == 0 {
		return found
	}
	f := found[i]
	f.Certainty = finding.Possible // publishers meet that error, too
	f.What = "a replica has diverged: its stream is at another sequence than a message expects, and its Raft log is copied again" + page.If(wrong.subjects != nil, ": %s", few(wrong.subjects))
	f.Line, f.Told, f.For = wrong.example, quote(wrong.example, 0), append(f.For, wrong.example)
	f.Now = slices.Insert(f.Now, 0, "have all replicas the same messages and last sequence? One that is current may still differ: `storebench doctor`")
	same := func(o *finding.Finding) bool { return o == f || otherSequence.MatchString(o.Line) }
	for _, o := range found {
		if same(o) && o.Status > f.Status { // its store has refused a message, and what mends that is the next step
			f.Status, f.Storage, f.Certainty, f.Now = o.Status, o.Storage, finding.Likely, slices.Concat(f.Now[:1], o.Now, f.Now[1:])
		}
	}
	first := slices.IndexFunc(found, same)
	return slices.Insert(slices.DeleteFunc(found, same), first, f)
}

// newReplica finds replicas that have nothing yet. They are being filled, unless a catch-up has stalled and none ended since.
func newReplica(in *incident) *finding.Finding {
	f, stalled := in.named(finding.NewReplica, serverlog.ReplicaNew), in.sum(serverlog.CatchupStalled)
	if f != nil && stalled.count > 0 && !in.sum(serverlog.CatchupDone).last.After(stalled.last) {
		f.Storage, f.What = true, "a replica has applied nothing yet, so its group is one short"+in.whose(serverlog.ReplicaNew)
		f.Now = slices.Insert(f.Now, 0, "restart no other server; is the leader overloaded, or the route to it? `nats stream report`")
	}
	return f
}

// standsFor is for how long a group may apply nothing. A health check asks every 10 s: from the third one on it is
// worth a word.
const (
	standsFor  = 5 * time.Minute
	worthAWord = 2 * probeEvery
)

var appliedIndex = regexp.MustCompile(`applied (\d+)$`)

// standing takes a line of a group that is behind, and counts one that has applied nothing for long.
func (n *node) standing(e serverlog.Event, step time.Duration) {
	m := appliedIndex.FindStringSubmatch(e.Text)
	if m == nil || e.At.IsZero() {
		return
	}
	index, _ := strconv.ParseInt(m[1], 10, 64)
	before, known := n.applied[e.Subject]
	switch {
	case known && before.n == index:
		if took := e.At.Sub(before.at); took >= worthAWord-time.Second {
			e.Took = took
			n.count(standsStill, e, step)
		}
	case known || len(n.applied) < maxGroups:
		n.applied[e.Subject] = sample{at: e.At, n: index}
	}
}

// notApplying finds groups that stand still while others go on.
func notApplying(in *incident) *finding.Finding {
	t := in.sum(standsStill)
	if t.took < standsFor {
		return nil
	}
	f := in.finding(finding.NotApplying, standsStill).Says("%s on %s has applied nothing for %s: it stands still, and is not slow", page.Names(t.subjects), page.Names(in.on(standsStill)), page.Duration(t.took))
	f.For = []string{t.example}
	in.lasts(f)
	return f
}

// killedInStart finds a server that was started again while it restored a stream.
func killedInStart(in *incident) *finding.Finding {
	if restarts(in) != nil {
		return nil // which says the same
	}
	for _, v := range in.servers {
		begun, done := v.signs[serverlog.RestoreStarting], v.signs[serverlog.StreamRestored]
		of := without(begun.subjects, done.subjects)
		if of == nil || !slices.ContainsFunc(v.starting, func(s start) bool { return s.killed }) {
			continue
		}
		f := in.findingOn([]string{v.key}, finding.KilledInStart, serverlog.RestoreStarting).
			Says("%s was ended while it restored %s, mostly because of its memory or a probe", v.key, page.Names(of))
		f.For = []string{"it started again before it was ready, and had not logged a stop"}
		return f
	}
	return nil
}

// restoring names the streams that a start has begun to restore, and not finished; it is empty where a start has ended.
func restoring(nodes []*node) string {
	open := without(total(nodes, serverlog.RestoreStarting).subjects, total(nodes, serverlog.StreamRestored).subjects)
	return page.If(open != nil && total(nodes, serverlog.Ready).count == 0, "; it still restores %s", few(open))
}

// longStarts finds streams whose blocks a start had to read for minutes.
func longStarts(in *incident) *finding.Finding {
	t := in.sum(slowRestore)
	if t.count == 0 {
		return in.longToBeReady()
	}
	f := in.finding(finding.LongStart, slowRestore).Says("a start took %s for the stream %s, and its server was away meanwhile", page.Duration(t.took), subject(t))
	f.For = []string{measure.Plural(t.count, "stream") + " that took over " + page.Duration(longRestore) + ", such as: " + t.example}
	return certain(f)
}

// longToBeReady finds a server that took minutes to start, whatever it did meanwhile.
func (in *incident) longToBeReady() *finding.Finding {
	for _, v := range in.servers {
		for _, s := range v.starting {
			text := "took %s to start, and was away meanwhile"
			if s == v.lastStart() && !s.ready && !s.stopped {
				text, s.took = "is not ready %s after its start", v.last.Sub(s.at)
			}
			if s.took > 2*longRestore {
				return certain(in.findingOn([]string{v.key}, finding.LongStart, serverlog.Starting).Says("%s "+text, v.key, page.Duration(s.took)))
			}
		}
	}
	return nil
}

// overrun finds streams that are sent more than they store, where nothing else is wrong.
func overrun(in *incident) *finding.Finding {
	f := in.named(finding.StreamOverrun, serverlog.StreamLag)
	if f == nil || in.count(serverlog.StreamLag) != in.count(slices.Concat(writes, waits, follows)...) {
		return nil
	}
	f.Against = []string{"no line of a slow or failed write"}
	return f
}

// onlyOld fits the answer to an old server of which nothing else is found: what connections tell is all that is known then.
func (d *Diagnosis) onlyOld() {
	if len(d.Findings) != 1 || !d.Findings[0].Is(finding.TooOld) {
		return
	}
	well := true
	for _, f := range d.NotStorage {
		if !slices.ContainsFunc(finding.Meanings(), func(m *finding.Meaning) bool { return m.Name == f.Name && m.Marked(finding.Advice) }) {
			f.Status, well = results.Warn, false
		}
	}
	if well {
		d.Findings[0].What = "nothing is wrong in these lines; but they are of nats-server before 2.10, of which storebench knows too little to be sure"
	}
}

// unread finds warnings that nobody understood. They keep the logs from being clear.
func unread(in *incident) *finding.Finding {
	f := in.told(finding.NotUnderstood, notUnderstood)
	if f != nil {
		f.Certainty = finding.Possible
		f.What += ": " + f.Line
	}
	return f
}

// sourceRetry is a little more than the longest time between two attempts of a mirror or a source (retryMaximum in nats-server's stream.go).
const sourceRetry = 150 * time.Second

// originCame says whether mirrors and sources missed their streams only for some minutes, as when they are made first. No line tells
// the end of that: their servers run on without another attempt that fails.
func (in *incident) originCame() bool {
	return in.count(noOrigin) == in.count(serverlog.SourceFailed) && !slices.ContainsFunc(in.servers, func(v *view) bool {
		t := v.signs[noOrigin]
		return t.count > 0 && (t.last.Sub(t.first) > restartsWithin || v.ranUntil(t.last).Sub(t.last) < sourceRetry)
	})
}

// least is the first of the lesser findings that there is. A replica that is made anew is told by what it could not apply.
func (in *incident) least() *finding.Finding {
	for _, r := range lesser {
		if f := certain(in.named(r.about, r.signs...)); f != nil && (r.about != finding.SourceFailed || !in.originCame()) {
			if t := in.sum(serverlog.ApplyFailed); t.count > 0 && r.about == finding.ReplicaReset {
				f.Line = t.example
			}
			return f
		}
	}
	return nil
}
