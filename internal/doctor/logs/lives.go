package logs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// start is one start of a server.
type start struct {
	at        time.Time
	name      string // its server_name
	unclean   bool   // the life before it ended without a word
	asked     bool   // it ended with one
	orderly   bool   // that life became ready, and was asked to stop
	ready     bool   // it came to its end
	took      time.Duration
	killed    bool // the next one began before this was ready, without a word
	stores    bool // it named the directory of JetStream
	recovered bool // the meta group's files were there
	empty     bool // they were not
	stopped   bool // by an error that it told
}

// starts are those of a server, in order.
func (n *node) starts() []start {
	var list []start
	ended, shutDown := false, false
	var before mark
	for _, m := range n.marks {
		last := len(list) - 1
		if m.kind == serverlog.Starting && before.kind == serverlog.LameDuck && !n.closedStore(before.at, m.at) {
			ended, shutDown = false, false // it was killed before it had stopped
		}
		if m.kind != serverlog.Signal {
			before = m
		}
		if m.kind == serverlog.Starting {
			if last >= 0 && !m.at.IsZero() && m.at.Equal(list[last].at) {
				continue // the same line in two files
			}
			if last >= 0 && !ended && !list[last].ready && !list[last].stopped {
				list[last].killed = true
			}
			lived := last >= 0 || m.at.Sub(n.first) >= time.Second // the log may begin later than that life
			orderly := shutDown && (last < 0 || list[last].ready && !list[last].stopped)
			list = append(list, start{at: m.at, unclean: lived && !ended, asked: ended, orderly: orderly})
			ended, shutDown = false, false
			continue
		}
		ended = ended || asked[m.kind]
		shutDown = shutDown || asked[m.kind] && m.kind != serverlog.Signal
		switch m.kind {
		case serverlog.Panic, serverlog.Died, serverlog.StartFailed, serverlog.AddressInUse:
			ended = true
			if last >= 0 {
				list[last].stopped = true
			}
		}
		if last < 0 {
			continue
		}
		switch m.kind {
		case serverlog.Ready:
			list[last].ready, list[last].took = true, m.at.Sub(list[last].at)
		case serverlog.ServerName:
			list[last].name = m.name
		case serverlog.StoreDirectory:
			list[last].stores = true
		case serverlog.Recovering:
			list[last].recovered = true
		case serverlog.Bootstrapping:
			list[last].empty = true
		}
	}
	return list
}

// lastStart is the zero one where the log shows none.
func (n *node) lastStart() (s start) {
	if len(n.lives) > 0 {
		s = n.lives[len(n.lives)-1]
	}
	return s
}

// killedAfter says whether one of some starts came after a time, and followed no stop.
func killedAfter(starts []start, at time.Time) bool {
	return slices.ContainsFunc(starts, func(s start) bool { return s.unclean && s.at.After(at) })
}

// closedStore says whether JetStream told its end between two times. Some versions end it in lame duck mode before
// they let the clients go, and a kill does no harm to the store from then on.
func (n *node) closedStore(from, to time.Time) bool {
	for key, t := range n.cells {
		if key.sign == serverlog.JetStreamStopped && !t.last.Before(from) && !t.first.After(to) {
			return true
		}
	}
	return false
}

// asked are the lines of a stop that somebody asked for.
var asked = map[serverlog.Kind]bool{serverlog.Signal: true, serverlog.LameDuck: true, serverlog.ShuttingDown: true, serverlog.Exiting: true}

// stopped says whether the last that is known of a server's life is such a stop. A signal shows it only where the log ends with it.
func (n *node) stopped() bool {
	last := len(n.marks) - 1
	return last >= 0 && asked[n.marks[last].kind] && (n.marks[last].kind != serverlog.Signal || n.marks[last].at.Equal(n.last))
}

// handOver is how long a meta group that works may be without a leader: one that steps
// down is followed within milliseconds, and so is one whose followers have missed it
// for an election timeout, as they say that they have none only when they vote.
const handOver = 4 * time.Second

// leaderless counts the times in which a server knew no meta leader for longer. Every
// restart and every leader that is moved makes the line, which tells nothing by itself.
// The end of a server ends it, too.
func (n *node) leaderless(step time.Duration) {
	var since time.Time
	until := func(at time.Time) {
		if d := at.Sub(since); !since.IsZero() && d > handOver {
			n.count(leaderless, serverlog.Event{At: at, Took: d, Text: "JetStream cluster no metadata leader, for " + page.Duration(d)}, step)
		}
		since = time.Time{}
	}
	for _, m := range n.leaders {
		switch {
		case m.kind == serverlog.Starting:
			since = time.Time{} // when the life before ended is not known
		case m.kind != serverlog.MetaLeaderNone:
			until(m.at)
		case since.IsZero():
			since = m.at
		}
	}
	if len(n.leaders) < maxMarks { // or what came then is not known
		until(n.last)
	}
}

// restarts finds servers that start again and again.
func restarts(in *incident) *finding.Finding {
	f := finding.RestartStorm.On("")
	f.Certainty = finding.Likely
	killed, disorderly := 0, 0
	for _, v := range in.servers {
		unready := len(chosen(v.starting, func(s start) bool { return s.killed }))
		unclean := len(chosen(v.starting, func(s start) bool { return s.unclean }))
		twice := len(v.starting) == 3 && !v.starting[0].asked && (v.starting[1].orderly || v.starting[2].orderly) // as for a change, and its correction or one kill
		if len(v.starting) < 3 && unready < 2 || twice {
			continue
		}
		killed += unready
		disorderly = max(disorderly, unready, len(chosen(v.starting[1:], func(s start) bool { return !s.orderly })))
		f.Nodes = append(f.Nodes, cmp.Or(v.looping(), v.key))
		f.Since, f.Until = earliest(f.Since, v.starting[0].at), latest(f.Until, v.starting[len(v.starting)-1].at)
		f.AddFor(true, "%s: %s, %d after a stop without a message, %d ended before the server was ready", v.key, measure.Plural(len(v.starting), "start"), unclean, unready)
	}
	if f.Nodes == nil {
		return nil
	}
	if disorderly < 2 {
		f.Status = results.Warn
	}
	if disorderly == 0 {
		f.What = "servers were asked to stop, and started again, several times"
		f.Now = []string{"nothing, if somebody meant that; a probe that fails asks for a stop, too: `kubectl describe pod POD`; `journalctl -u nats-server`"}
	}
	if killed > 0 {
		f.What = "a server is killed again and again while it recovers its streams, mostly because of its memory or a probe"
		f.Now = append(f.Now, "before the next start, raise the memory limit (and GOMEMLIMIT to 90 % of it), or the time of the startup probe")
		f.After = append(f.After, "each kill makes the next start longer, because the server has to read every block")
	}
	t := in.sum(serverlog.Panic, serverlog.Died)
	f.AddFor(t.count > 0, "the server says why: %s", t.example)
	return in.mixed(f)
}

// looping is the one of several servers in a stream that starts three times in a row without a stop in order; else it is empty.
func (v *view) looping() string {
	for i, s := range v.starting {
		if i >= 2 && !s.orderly && !v.starting[i-1].orderly && s.name == v.starting[i-1].name && s.name == v.starting[i-2].name && v.several() {
			return s.name
		}
	}
	return ""
}

// longStart is after how long a start is worth a look at the volume's reads: it is when
// the others count a server as lost (lostQuorumInterval in nats-server's raft.go).
const longStart = 10 * time.Second

// uncleanStop finds starts that read every block.
func uncleanStop(in *incident) *finding.Finding {
	t := in.sum(serverlog.StateOutdated)
	if in.those(func(v *view) bool { return v.has(serverlog.StateOutdated) && !v.updated() }) == nil {
		return nil
	}
	f := in.finding(finding.UncleanStop, serverlog.StateOutdated)
	f.For = []string{fmt.Sprintf("%s about stores with an outdated state file, such as %s", measure.Plural(t.count, "line"), subject(t))}
	f.Where = t.subjects
	orderly := ""
	for _, v := range in.servers {
		own := v.signs[serverlog.StateOutdated]
		for _, s := range v.starting {
			if s.orderly && own.first.After(s.at) && own.first.Sub(s.at) <= s.took {
				orderly = "index.db does not fit the blocks after an orderly stop (an upgrade, or their end is lost)"
			}
			if s.unclean {
				f.Certainty = finding.Certain
				f.AddFor(true, "%s started at %s, and had not logged a stop before", v.key, page.Clock(s.at))
			}
		}
		if own.count > 0 && len(v.starting) > 0 {
			if took := own.last.Sub(v.starting[len(v.starting)-1].at); took >= longStart {
				f.AddFor(true, "%s was still reading such stores %s after its start", v.key, page.Duration(took))
				f.After = append(f.After, "watch how fast that volume reads during a start (`iostat -x 5`): the recovery waits for it")
			}
		}
	}
	if !slices.ContainsFunc(in.servers, (*view).rebuilding) {
		why := cmp.Or(page.If(f.Certainty == finding.Certain, "a server was killed"), orderly, "a kill or an upgrade left index.db outdated")
		f.Says("%s, and a start has rebuilt the index of %s%s", why, page.If(t.more, "at least "), cmp.Or(in.few(t.subjects), "a stream"))
		f.Told, f.Now = quote(f.Line, 0), []string{"are its messages there, and is no consumer ahead of it? `nats stream info STREAM`"}
	}
	return f
}

// updated says whether a server made indexes of TTLs, schedules or sources alone, and while it ran: it does when a stream is
// updated to have them (UpdateConfig in nats-server's filestore.go).
func (v *view) updated() bool {
	t := v.signs[sideIndex]
	starts := func(s start) bool { return !s.at.After(t.last) && (!s.ready || !s.at.Add(s.took).Before(t.first)) }
	ran := len(v.lives) > 0 && v.lives[0].at.Before(t.first) // a log without a start may be one that shows none
	return t.count == v.signs[serverlog.StateOutdated].count && ran && !slices.ContainsFunc(v.lives, starts)
}

// rebuilding says whether a store had an outdated index, and neither its stream was restored since nor the server ready.
func (v *view) rebuilding() bool {
	own, done := v.signs[serverlog.StateOutdated], v.signs[serverlog.StreamRestored]
	if own.count == 0 || slices.ContainsFunc(v.marks, func(m mark) bool { return m.kind == serverlog.Ready && m.at.After(own.last) }) {
		return false
	}
	return own.more || own.subjects == nil || !done.last.After(own.last) || slices.ContainsFunc(own.subjects, func(name string) bool {
		return !slices.ContainsFunc(done.subjects, func(s string) bool { return strings.HasSuffix(s, " > "+name) })
	})
}

// backAfter is within what time a server that ended is back: Kubernetes waits 10, 20 and 40 s before the next starts.
const backAfter = time.Minute

// restartedFor is the finding of a server that was started again without a stop, where that explains the routes that
// others lost.
func (in *incident) restartedFor() *finding.Finding {
	all := in.sum(routeLost, routeSlow)
	for _, v := range in.servers {
		explains := func(s start) bool {
			return !s.at.Before(all.last) && s.at.Sub(all.first) <= backAfter && !s.asked
		}
		if len(in.servers) == 1 || v.has(routeLost) || v.has(routeSlow) || !slices.ContainsFunc(v.starting, explains) {
			continue
		}
		f := in.findingOn([]string{v.key}, finding.EndedSilently, serverlog.Starting)
		if !killedAfter(v.starting, all.first) {
			f.Says("%s was restarted; only its log before that start tells a stop from a kill", v.key)
		}
		f.Since = all.first
		f.For = []string{"the others lost their routes just before it started: " + all.example}
		return f
	}
	return nil
}

// endedSilently finds a server that was started again without a word of its end, while one lock was held there and
// nothing else tells of slow writes.
func endedSilently(in *incident) *finding.Finding {
	if in.count(writes...) != in.count(serverlog.StateWriteSlow) {
		return nil
	}
	for _, v := range in.servers {
		held := v.signs[serverlog.StateWriteSlow]
		if held.count == 0 || !killedAfter(v.starting, held.last) {
			continue
		}
		f := in.findingOn([]string{v.key}, finding.EndedSilently, serverlog.StateWriteSlow, serverlog.Starting).
			Says("%s ended without a word, after a lock was held there for %s: its memory may have run out", v.key, page.Duration(held.took))
		f.Status = results.Fail
		f.For = []string{"it logged no stop before it started again", "while a lock is held, what waits for it takes memory: " + held.example}
		return f
	}
	return nil
}

// unasked finds servers that were started again without a stop, and why is not shown.
func unasked(in *incident) *finding.Finding {
	nodes := in.those(func(v *view) bool { return slices.ContainsFunc(v.starting, func(s start) bool { return s.unclean }) })
	if nodes != nil {
		return in.findingOn(nodes, finding.EndedSilently, serverlog.Starting)
	}
	// Logs of warnings alone show a start by its process.
	nodes = in.those(func(v *view) bool { return v.has(anotherLife) && len(v.lives) == 0 })
	if nodes == nil {
		return nil
	}
	f := in.findingOn(nodes, finding.EndedSilently, anotherLife).Says("%s was started again, and why is not in these lines", page.Names(nodes))
	f.For = []string{"other processes wrote the later lines, such as: " + in.sum(anotherLife).example}
	return f
}
