package logs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// The steps of the storage cascade.
var (
	writes = []sign{serverlog.StateWriteSlow, serverlog.StoreWorkSlow, serverlog.MetaSnapshotSlow, lockWait, serverlog.SnapshotFailed,
		serverlog.WriteError, serverlog.RaftStateNotWritten, serverlog.MessageNotStored}
	waits  = []sign{serverlog.SubscriptionSlow, serverlog.ReadLoopSlow}
	behind = []sign{serverlog.StreamLag, serverlog.AcksPastEnd, serverlog.AppendsPending, serverlog.QuorumPaused, serverlog.LeaderOverrun,
		serverlog.LearnerOverrun, serverlog.IngestDropped, serverlog.HealthBehind, serverlog.NotCurrent}
	// failed is where in writes those begin that failed.
	failed  = slices.Index(writes, serverlog.SnapshotFailed)
	lost    = []sign{serverlog.SteppedDown, leaderless, serverlog.NoQuorum, serverlog.CatchupStalled, serverlog.CatchupFailed}
	follows = slices.Concat(behind, lost)
	cascade = slices.Concat([]sign{serverlog.MetaSnapshotBuildSlow, raftSlow}, writes[:3], writes[failed:], waits, behind, lost)
)

// longSnapshot is from when on one slow snapshot of the meta group is no lack of CPU: in recordings of that they took up to
// 5.3 s (testdata/recorded).
const longSnapshot = 10 * time.Second

// slowStorage finds writes that take too long, and what waits for them.
func slowStorage(in *incident) *finding.Finding {
	slow := in.sum(writes[:failed]...)
	if slow.count == 0 || slow.count == in.count(serverlog.MetaSnapshotSlow) && in.manyAssets() != "" {
		return nil
	}
	if slow.count == in.count(serverlog.MetaSnapshotSlow, lockWait) && in.starved() && slow.took <= in.sum(clientLoop, freeSlow).took {
		return nil // a snapshot takes long without CPU too, but no longer than what waits for CPU alone
	}
	// What waits for a lock on a node waits for that node's writes.
	own := slices.Concat(writes, []sign{raftSlow, usageSlow})
	f := in.findingOn(in.on(own...), finding.SlowStorage, slices.Concat(writes, []sign{raftSlow}, behind)...)
	f.Status, f.Certainty = results.Warn, finding.Possible
	effects := in.count(slices.Concat(waits, follows)...)
	if in.count(serverlog.StateWriteSlow, lockWait) > 0 {
		f.Status = results.Fail
	}
	if effects > 0 {
		f.Status, f.Certainty = results.Fail, finding.Likely
	}
	f.What = "storage is too slow: " + in.chain() + "; " + in.where(f.Nodes, own)
	if state := in.sum(serverlog.StateWriteSlow); effects == 0 && state.count == in.count(writes...) && bytesOf(state) < littleWrite {
		f.Says("the store of %s was held up for %s%s: by a lock, for want of I/O slots, or by the disk",
			subject(state), cmp.Or(page.If(state.took > 0, "%s", page.Duration(state.took)), "over 1m"), page.If(bytesOf(state) > 0, ", to write %s", page.Size(bytesOf(state))))
		if bytesOf(state) == 0 { // the line was cut off before its size
			f.What = strings.Replace(f.What, "by a lock,", "by a very large state, by a lock,", 1)
			f.Now = slices.Insert(f.Now, 0, "has it millions of subjects or deleted messages, and is memory or CPU short? `nats stream info STREAM`")
		}
	}
	switch meta, alone := in.sum(serverlog.MetaSnapshotSlow), effects == 0 && len(in.servers) == 1; {
	case meta.count == 1 && meta.took < longSnapshot && in.count(writes...) == 1:
		f.Says("a snapshot of the meta group took %s: the disk is slow, or the processors are busy", page.Duration(meta.took))
		f.Status, f.Certainty = min(f.Status, results.Inconclusive), finding.Possible
	case alone && meta.count == in.count(writes...):
		f.Says("storage is too slow, or the processors are busy: snapshots of the meta group took up to %s", page.Duration(meta.took))
	case alone && in.count(serverlog.StateWriteSlow) == in.count(writes...) && bytesOf(slow) >= littleWrite:
		f.Says("storage is too slow, or the stream has millions of subjects or deleted messages: the store of %s took %s to write its index of %s", subject(slow), page.Duration(slow.took), page.Size(bytesOf(slow)))
	}
	f.Order = in.order(cascade...)
	in.argue(f)
	if len(f.Nodes) == 1 && len(in.servers) > 1 {
		f.Now = append(f.Now, finding.MoveLeaders(f.Nodes[0]))
	} else {
		f.Now = append(f.Now, "reduce the load: publishers, consumers that are created and deleted, snapshots and backups on the same storage")
	}
	if slices.ContainsFunc(in.servers, func(v *view) bool { return v.version != "" && !natsfs.HasMaxConcurrentIO(v.version) }) {
		f.After = append(f.After, "nats-server 2.12.14, 2.14.4 and later have 4,096 I/O slots instead of 4 to 16")
	}
	if slow.first.IsZero() {
		f.Status = results.Inconclusive
		f.Certainty = finding.Possible
		f.Against = append(f.Against, "no line has a time, so it is unknown what came first")
	}
	return f
}

// littleWrite is a state that every disk writes at once.
const littleWrite = 1 << 20

// chain names what came of it.
func (in *incident) chain() string {
	var steps []string
	for _, s := range []struct {
		text  string
		signs []sign
	}{
		{"writes", writes}, {"Raft and connections wait", waits}, {"replicas fall behind", behind}, {"leaders lost", lost},
	} {
		if in.count(s.signs...) > 0 {
			steps = append(steps, s.text)
		}
	}
	return strings.Join(steps, " → ")
}

// where says whether it is one node's disk or what all share.
func (in *incident) where(slow []string, signs []sign) string {
	var first, last time.Time
	for _, v := range in.servers {
		began := v.signs.sum(signs...).began
		first, last = earliest(first, began), latest(last, began)
	}
	switch {
	case len(in.servers) == 1:
		return "the logs are of one node"
	case len(slow) == 1:
		return fmt.Sprintf("1 of %d nodes, so its disk", len(in.servers))
	default:
		return fmt.Sprintf("%d of %d nodes within %s, so storage that they share, or the load", len(slow), len(in.servers), page.Duration(last.Sub(first)))
	}
}

// argue gathers what speaks for slow storage and what against it.
func (in *incident) argue(f *finding.Finding) {
	state, lock, snapshot, errors, raft := in.sum(serverlog.StateWriteSlow), in.sum(lockWait), in.sum(serverlog.MetaSnapshotSlow), in.sum(writes[failed:]...), in.sum(raftSlow)
	f.AddFor(state.count > 0, "WriteFullState over 1 min: %s, the worst %s%s", measure.Plural(state.count, "line"), worst(serverlog.StateWriteSlow, state),
		page.If(bytesOf(state) > 0 && bytesOf(state) < littleWrite, ": so little data means that it waited, for an I/O slot or for a lock that a slow write holds"))
	f.AddFor(lock.count > 0, "metalayer snapshot took %s, nearly all of it waiting for JetStream's lock", page.Duration(lock.took))
	f.AddFor(snapshot.count > 0, "metalayer snapshot with its installation took %s", page.Duration(snapshot.took))
	f.AddFor(errors.count > 0, "%s failed: %s", measure.Plural(errors.count, "write"), errors.example)
	unlogged := slices.ContainsFunc(in.servers, func(v *view) bool { return !natsfs.LogsFailedSync(v.version) })
	f.AddAgainst(errors.count == 0, "no write error in the log%s", page.If(unlogged, "; but up to 2.12 nats-server does not log a failed fsync of a block"))
	f.AddFor(raft.count > 0, "Raft's own subscriptions waited: %s, %s", worst(raftSlow, raft), subject(raft))
	stuck, paused := in.stuck(), in.paused()
	f.AddFor(stuck != nil, "%s", in.standing(stuck))
	f.For = append(f.For, in.timeLeft()...)
	f.AddAgainst(paused.lines > 0, "%v", paused)
	routes, clients := in.count(routeLost, routeSlow), in.count(serverlog.ProducerStalled, clientSlow)
	f.AddAgainst(routes > 0, "%s about routes that were lost or not read: the network may be part of it", measure.Plural(routes, "line"))
	f.AddAgainst(clients > 0, "%s about slow clients or stalled producers: a lack of CPU may be part of it", measure.Plural(clients, "line"))
}

// What a follower keeps in memory of entries that are not committed, and from when on
// it says so; see cachePendingEntry in nats-server's raft.go.
const (
	pendingLimit = 20_000
	pendingBytes = 256 << 20
)

// timeLeft tells when groups reach the bound of pending entries, and what that means.
func (in *incident) timeLeft() []string {
	all := in.sum(serverlog.AppendsPending)
	if all.count == 0 {
		return nil
	}
	left, rate, group := time.Duration(-1), 0., ""
	for _, v := range in.servers {
		for name, list := range v.pending {
			if l, r, ok := in.leftOf(list); ok && (left < 0 || l < left) {
				left, rate, group = l, r, name
			}
		}
	}
	text := fmt.Sprintf("%s append entries pending on %s", measure.Comma(all.n), page.Names(in.on(serverlog.AppendsPending)))
	switch {
	case all.n >= pendingLimit || all.bytes >= pendingBytes:
		text += "; the limit of 20,000 entries or 256 MiB is reached"
	case left >= 0:
		text += fmt.Sprintf("; %s grows by %s entries/s and reaches 20,000 in %s", group, measure.Comma(int64(rate)), page.Duration(left))
	default:
		text += "; how fast they grow is unknown, with one line for each group (the limit is 20,000, or 256 MiB since 2.14.6)"
	}
	return []string{text + ". Nothing is lost: above the limit, entries stay in the log on disk and are read again"}
}

// leftOf is the time to the bound at the rate of the last rise.
func (in *incident) leftOf(list []sample) (left time.Duration, rate float64, ok bool) {
	during := chosen(list, func(s sample) bool { return !s.at.Before(in.from) && s.at.Before(in.to.Add(quiet)) })
	if len(during) < 2 {
		return 0, 0, false
	}
	a, b := during[len(during)-2], during[len(during)-1]
	if b.n <= a.n || !b.at.After(a.at) || b.n >= pendingLimit {
		return 0, 0, false
	}
	rate = float64(b.n-a.n) / b.at.Sub(a.at).Seconds()
	return time.Duration(float64(pendingLimit-b.n) / rate * float64(time.Second)), rate, true
}

// applyQueue finds groups that apply more slowly than they agree, most of all after a
// pause: the one place where millions of Raft entries can wait in memory.
func applyQueue(in *incident) *finding.Finding {
	signs := []sign{serverlog.QuorumPaused, serverlog.LeaderOverrun, serverlog.LearnerOverrun, serverlog.SnapshotReplayed, serverlog.HealthBehind}
	t := in.sum(signs...)
	if t.count == 0 || t.count == in.count(serverlog.HealthBehind, serverlog.SnapshotReplayed) && t.n < pendingLimit/2 {
		return nil
	}
	f := in.naming(in.finding(finding.ApplyQueue, signs...), t.subjects)
	f.What += page.If(t.n > 0, " (up to %s entries)", measure.Comma(t.n))
	f.For = []string{fmt.Sprintf("up to %s entries committed and not applied: %s", measure.Comma(t.n), page.Names(t.subjects))}
	if n := in.count(serverlog.SnapshotReplayed); n > 0 {
		f.For = append(f.For, measure.Plural(n, "group")+" paused for a catch-up and then took a snapshot instead of the waiting entries")
	}
	return f
}

// assetsOf finds how many streams and consumers a meta snapshot has.
var assetsOf = regexp.MustCompile(`\(streams: (\d+), consumers: (\d+)`)

// manyMeta is from how many on a slow snapshot needs no slow disk: ten times what `nats audit` accepts on a server.
const manyMeta = 10_000

// manyAssets names the streams and consumers of a slow meta snapshot that has very many; else it is empty.
func (in *incident) manyAssets() string {
	for _, s := range []sign{serverlog.MetaSnapshotSlow, serverlog.MetaSnapshotBuildSlow} {
		m := assetsOf.FindStringSubmatch(in.sum(s).example)
		if m == nil {
			continue
		}
		streams, _ := strconv.ParseInt(m[1], 10, 64)
		consumers, _ := strconv.ParseInt(m[2], 10, 64)
		if streams+consumers >= manyMeta {
			return measure.Plural(streams, "stream") + " and " + measure.Plural(consumers, "consumer")
		}
	}
	return ""
}

// metaLayer finds API requests that the meta layer cannot keep up with.
func metaLayer(in *incident) *finding.Finding {
	signs := []sign{serverlog.APIQueueFull, serverlog.APIQueueLong, serverlog.MetaLogLarge}
	t := in.sum(signs...)
	built, many := in.sum(serverlog.MetaSnapshotBuildSlow), in.manyAssets()
	if t.count == 0 && built.count == in.count(lockWait, marshalSlow) && many == "" {
		return nil
	}
	f := in.finding(finding.MetaLayer, append(signs, serverlog.MetaSnapshotBuildSlow, serverlog.MetaSnapshotSlow)...).
		Says("the meta leader cannot keep up with API requests, or with streams and consumers that are created and deleted")
	if many != "" {
		built.add(in.sum(serverlog.MetaSnapshotSlow))
		f.Says("%s are too many for one meta group: it writes all of them into each snapshot", many)
		f.Status, f.Storage = results.Warn, true
		f.Now = []string{"who creates that many, and are they used? `nats consumer report STREAM`"}
	}
	t.add(built)
	f.For = []string{measure.Plural(t.count, "line") + ", such as: " + t.example}
	return f
}

// catchupRetries is for how long Raft groups may fail at their catch-up: after a restart
// many begin it again, as what a follower gets first is not the snapshot that it waits for.
const catchupRetries = 30 * time.Second

// catchups finds streams that do not get through their catch-up.
func catchups(in *incident) *finding.Finding {
	signs := []sign{serverlog.CatchupStalled, serverlog.CatchupFailed, serverlog.CatchupAborted, serverlog.RaftCatchupFailed, serverlog.StreamReset}
	t := in.sum(signs...)
	if t.count < 2 || t.count == in.count(serverlog.StreamReset) || t.count == in.count(serverlog.RaftCatchupFailed) && t.last.Sub(t.first) < catchupRetries {
		return nil
	}
	f := in.finding(finding.CatchUp, signs...).Says("replicas do not finish their catch-up%s", page.If(t.subjects != nil, ": %s", in.all(t.subjects)))
	if in.count(serverlog.CatchupFailed, serverlog.CatchupAborted) > 0 {
		f.What += because(f)
	}
	f.Storage = true
	f.For = []string{fmt.Sprintf("%s for %s, such as: %s", measure.Plural(t.count, "line"), page.Names(t.subjects), t.example)}
	if in.starved() {
		f.Storage = false
		f.Against = []string{"servers that are short of CPU do not finish a catch-up either"}
	}
	return f
}
