package logs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// pauses are times in which a process stood still: slow lines that end together.
type pauses struct {
	count   int
	lines   int // slow lines that are part of one
	all     int // slow lines there are
	longest time.Duration
	at      time.Time
	nodes   []string
}

func (p pauses) String() string {
	return fmt.Sprintf("%d of %s end within 2 ms of each other: %s of the process (CPU quota, garbage collector, VM), the longest %s at %s; they say nothing about the disk",
		p.lines, measure.Plural(p.all, "slow line"), measure.Plural(p.count, "pause"), page.Duration(p.longest), page.Clock(p.at))
}

const (
	// together is how near to each other lines end that one thing had held.
	together = 2 * time.Millisecond
	// enough is how many connections or subjects make a pause of the process.
	enough = 3
)

// paused finds the pauses of all processes.
func (in *incident) paused() (p pauses) {
	for _, v := range in.servers {
		p.all += len(v.endings)
		for rest := v.endings; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].at.Sub(rest[n-1].at) <= together {
				n++
			}
			group := rest[:n]
			rest = rest[n:]
			if onePause(group) {
				p.count++
				p.lines += n
				if took := slices.MaxFunc(group, byTook).took; took > p.longest {
					p.longest, p.at = took, group[0].at
				}
				p.nodes = slices.Compact(append(p.nodes, v.key))
			}
		}
	}
	return p
}

// onePause reports whether lines are of several connections or subjects: one that
// waits makes a line of each. Lines that all wait for JetStream's lock end together
// also when that was held for a write: up to v2.12 a new Raft group's files are made
// under it (createRaftGroup in nats-server's jetstream_cluster.go), later it is held by
// what waits for a group that writes.
func onePause(group []ending) bool {
	if len(group) >= enough && !alike(group) || !slices.ContainsFunc(group, func(e ending) bool { return !e.lock }) {
		return false
	}
	loops, subjects := map[string]bool{}, map[string]bool{}
	for i, e := range group {
		of := e.of
		if of == "" {
			of = fmt.Sprint(i)
		}
		if e.loop {
			loops[of] = true
		} else {
			subjects[of] = true
		}
	}
	return len(loops) >= enough || len(subjects) >= enough
}

// slowWithoutStorage finds slow lines that no line of storage goes with, where they do
// not tell what they wait for. The read loops of MQTT's clients wait for JetStream's API.
func slowWithoutStorage(in *incident) *finding.Finding {
	slow := in.sum(waits...)
	if slow.count == 0 || in.heldByClients() || in.count(serverlog.APISilent) > 0 || in.count(writes...) > 0 || in.starved() || in.lockSuspect() || in.stuck() != nil {
		return nil
	}
	p, raft, stalled := in.paused(), in.count(raftSlow), in.count(serverlog.ProducerStalled)
	const silent = "no line of a slow or failed write"
	evidence := []string{fmt.Sprintf("%s of subscriptions and readloops, the worst %s", measure.Plural(slow.count, "slow line"), page.Duration(slow.took)), silent}
	f := in.slowRequest()
	if f != nil {
		return f
	}
	switch {
	case 2*p.lines >= p.all && p.count > 0:
		f = in.stopped(p)
		f.For = append(evidence, p.String())
	case stalled > 0 && 2*raft < slow.count: // a client that is cut off shows nothing: any stall does that
		f = in.finding(finding.CPU, waits...).Says("subscribers take their messages too slowly, or the server is short of CPU")
		f.For = append(evidence, measure.Plural(stalled, "line")+" of stalled producers")
	default:
		f = in.findingOn(in.on(slices.Concat(waits, follows)...), finding.Unknown, waits...).
			Says("%s; these logs do not show whether it waited for CPU, a lock or the disk", in.heldUp(slow))
		f.Certainty, f.For = finding.Possible, evidence[:1]
		f.Against = []string{silent + ": WriteFullState is logged from 1 min on only, meta snapshots from 1 or 2 s on"}
		f.Now = append(f.Now, "await over 10 ms speaks for the disk; on that server, at the same time: `iostat -x 5`")
		if in.slowestRequest() != nil {
			f.Now = append(f.Now, finding.SlowRequest.Now...)
		}
		if in.count(serverlog.CleanUpLate) > 0 {
			f.Now = slices.Insert(f.Now, 0, "unused consumers pile up: do clients make many, as watchers do? `nats server report jetstream`")
		}
		in.widen(f, follows)
	}
	f.AddAgainst(raft > 0, "%s of Raft's own subscriptions, which wait for a group's lock, and so for its writes", measure.Plural(raft, "line"))
	return f
}

// heldUp says by what a server was held up, how often and how long, and whether it went on.
func (in *incident) heldUp(slow tally) string {
	with, of := "its own subscriptions", in.sum(serverlog.ReadLoopSlow)
	if of.count == slow.count {
		with, _ = end(of.example)
		with = cmp.Or(with, "a connection")
		with = "what " + page.If(len(of.subjects) > 1, "%d connections had sent, such as ", len(of.subjects)) + with + page.If(len(of.subjects) < 2, " had sent")
	} else if of.count == 0 && len(slow.subjects) == 1 {
		with = subject(slow)
	} else if m := in.slowestRequest(); m != nil {
		with = "requests such as " + m[1] + " on " + m[2]
	}
	over := slices.ContainsFunc(in.servers, func(v *view) bool { return !slow.last.IsZero() && v.last.After(slow.last) })
	return "the server was held up " + page.If(slow.count > 1, "%d times, ", slow.count) +
		page.If(slow.took > 0, "for %s%s, ", page.If(slow.count > 1, "up to "), page.Duration(slow.took)) + "by " + with + page.If(over, ", and went on")
}

// slowestRequest is what request finds in the subject of the slowest subscription.
func (in *incident) slowestRequest() []string {
	return request.FindStringSubmatch(reread(in.sum(serverlog.SubscriptionSlow).example).Subject)
}

// widen adds to a finding what came with it.
func (in *incident) widen(f *finding.Finding, with []sign) {
	t := in.sum(with...)
	if t.count == 0 {
		return
	}
	f.For = append(f.For, fmt.Sprintf("%s about replicas that are behind or leaders that were lost, such as: %s", measure.Plural(t.count, "line"), t.example))
	f.Since, f.Until = earliest(f.Since, t.began), latest(f.Until, t.last)
}

// stopped is the finding of processes that stood still.
func (in *incident) stopped(p pauses) *finding.Finding {
	return in.findingOn(p.nodes, finding.ProcessPause, waits...).
		Says("the process was stopped (%s, the longest %s): CPU quota, garbage collector or VM; nothing points to the disk", measure.Plural(p.count, "time"), page.Duration(p.longest))
}

// A server without processors is slow at everything, and so most of all at what it does
// most: it reads from clients, and puts their messages into queues. Those wait for no
// write. Slow writes hold up what makes and deletes streams and consumers, and the usage
// updates of other servers, which in v2.15.3 take JetStream's lock and do next to nothing
// else (remoteUpdateUsage in jetstream.go).

// freeWaits and heldWaits count the slow lines of either kind.
func (in *incident) freeWaits() int64 { return in.count(clientLoop, freeSlow) }
func (in *incident) heldWaits() int64 { return in.count(usageSlow, makeSlow) }

// starved reports whether servers got too little of their processors. In recordings of
// that there are 5 to 20 times as many lines of the one kind as of the other; in those of
// slow writes there are fewer (testdata/recorded).
func (in *incident) starved() bool {
	free, held := in.freeWaits(), in.heldWaits()
	return (free >= enough && free > 2*held || in.count(freeSlow, marshalSlow) > 0 && held == 0) && !in.heldByClients() && !in.oneLock()
}

// lockSuspect is what makes slow storage the first suspect though no line tells of a
// write: JetStream's lock was held for seconds. A request alone may take long for itself,
// as one for a consumer on a stream of many subjects.
func (in *incident) lockSuspect() bool {
	made := in.count(makeSlow) > 0 && in.count(serverlog.NoQuorum) > 0
	return (in.count(usageSlow) > 0 || made) && in.lockWaits() >= enough && in.heldWaits() > in.freeWaits()
}

// heldByClients says whether every slow line is of a read loop that waited for a client to take its messages, until
// write_deadline: that client is slow, and not the server (flushClients in nats-server's client.go).
func (in *incident) heldByClients() bool {
	deadline := in.sum(clientSlow).took
	other := func(e ending) bool { return !e.loop || e.took < deadline || e.took > deadline+deadline/5 }
	return deadline > 0 && !slices.ContainsFunc(in.endings(), other)
}

// stuckFor is for how long a stream's replica may lack what its consumers' clients have
// acknowledged. A new leader of a consumer may be behind for a moment.
const stuckFor = 5 * time.Second

// stuck are the nodes that store nothing for a stream, or too little, while they work:
// they lead a consumer and take acknowledgements of messages that they do not hold. One
// that has come back has those still to come.
func (in *incident) stuck() []string {
	return in.those(func(v *view) bool {
		t := v.signs[serverlog.AcksPastEnd]
		return t.last.Sub(t.first) >= stuckFor && !in.starved() && !slices.ContainsFunc(v.starting, func(s start) bool { return !s.empty })
	})
}

// standing tells what shows that these nodes are stuck.
func (in *incident) standing(stuck []string) string {
	t := in.sum(serverlog.AcksPastEnd)
	return fmt.Sprintf("%s in %s about acknowledged messages that a stream on %s does not have, up to %s of them: that server still leads consumers, but stores too little or nothing",
		measure.Plural(t.count, "line"), page.Duration(t.last.Sub(t.first)), page.Names(stuck), measure.Comma(t.n))
}

// suspected finds storage that is the first suspect though no line tells of a write.
func suspected(in *incident) *finding.Finding {
	stuck, held := in.stuck(), in.lockSuspect()
	if in.count(writes...) > 0 || stuck == nil && !held {
		return nil
	}
	f := in.findingOn(in.suspects(stuck, held), finding.SlowStorage, slices.Concat(waits, follows)...)
	f.Status, f.Certainty = results.Inconclusive, finding.Possible
	f.AddFor(stuck != nil, "%s", in.standing(stuck))
	f.AddFor(held, "%d of %s are waits for JetStream's lock, the worst %s: the lock is held while streams and consumers are created and deleted, and that waits for writes",
		in.lockWaits(), measure.Plural(in.count(waits...), "slow line"), page.Duration(in.sum(waits...).took))
	f.AddFor(true, "%s about clients or stream messages, which a lack of CPU would slow down first", measure.Plural(in.freeWaits(), "slow line"))
	in.widen(f, follows)
	f.Says("%s%s%s: probably slow storage, but no line is about a write; %s", page.If(stuck != nil, "replicas of streams store nothing while their server works"),
		page.If(stuck != nil && held, ", "), page.If(held, "JetStream's lock is held for seconds"), in.where(f.Nodes, slices.Concat(waits, follows)))
	if len(in.servers) == 1 && in.count(serverlog.AcksPastEnd) == in.count(slices.Concat(waits, follows)...) {
		f.Says("a consumer stays ahead of its stream here%s: the stream has lost its end, or this replica stores nothing, as on slow storage", in.whose(serverlog.AcksPastEnd))
		f.Now = slices.Insert(f.Now, 0, "have other replicas those messages? Then look at the disk: `nats stream info STREAM`")
		f.After = slices.Insert(f.After, 0, "if none has, create the consumer anew; "+finding.NewConsumer)
	}
	f.Order = in.order(cascade...)
	f.Against = []string{"no line about a slow or failed write; but nats-server logs WriteFullState only from 1 min on, meta snapshots from 1 or 2 s on"}
	f.Now = append(f.Now, "check the CPU there, too: nr_throttled in cpu.stat, steal")
	if held {
		f.After = append(f.After, "avoid creating and deleting consumers all the time: each is a Raft group with its own files")
	}
	return f
}

// alone is from how many lines on a leader without quorum is no matter of one slow
// follower: two servers that are well have each other, but for the moment of an election.
const alone = 5

// suspects are the nodes whose own storage may be slow: those that store nothing or hold
// a lock, and those that find themselves without quorum again and again. Others may only
// have waited for one such node, but not for several.
func (in *incident) suspects(stuck []string, held bool) []string {
	list := slices.Clone(stuck)
	if held {
		list = append(list, in.on(usageSlow, makeSlow)...)
	}
	list = append(list, in.those(func(v *view) bool { return v.signs[serverlog.NoQuorum].count >= alone })...)
	if list = unique(list); len(list) > 1 {
		list = unique(append(list, in.on(follows...)...))
	}
	return list
}

// starvation finds servers that get too little of their processors.
func starvation(in *incident) *finding.Finding {
	if !in.starved() || in.count(serverlog.StateWriteSlow) > 0 {
		return nil
	}
	f := in.finding(finding.CPU, waits...).
		Says("the server gets too little CPU, or its process was stopped for a while (quota, garbage collector, VM); nothing points to the disk")
	p := in.paused()
	if p.count > 0 && 2*p.lines >= p.all {
		f = in.stopped(p)
	}
	slow, free, encoded, snapshot := in.sum(waits...), in.sum(freeSlow), in.sum(marshalSlow), in.sum(serverlog.MetaSnapshotSlow, lockWait)
	f.AddFor(true, "%s about subscriptions and read loops, the worst %s", measure.Plural(slow.count, "slow line"), page.Duration(slow.took))
	f.AddFor(true, "%s of them are about clients or stream messages, %s about what a slow write would delay first", measure.Comma(in.freeWaits()), measure.Comma(in.heldWaits()))
	f.AddFor(free.count > 0, "%s about stream messages that only had to be queued, such as %s", measure.Plural(free.count, "line"), subject(free))
	f.AddFor(encoded.count > 0, "a metalayer snapshot took %s to encode %s, which needs no disk", page.Duration(encoded.took), page.Size(encoded.bytes))
	f.AddFor(p.count > 0, "%v", p)
	f.AddAgainst(snapshot.count > 0, "metalayer snapshot took %s, which a slow disk can cause as well as a lack of CPU", page.Duration(snapshot.took))
	if f.Line == "" {
		f.Line = encoded.example
	}
	in.widen(f, follows)
	return f
}

// lockWaits counts the slow lines of what waits for JetStream's lock.
func (in *incident) lockWaits() int {
	return len(chosen(in.endings(), func(e ending) bool { return e.lock }))
}

// endings are the slow lines of all servers.
func (in *incident) endings() (all []ending) {
	for _, v := range in.servers {
		all = append(all, v.endings...)
	}
	return all
}
