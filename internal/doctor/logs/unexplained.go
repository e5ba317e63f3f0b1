package logs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results/measure"
)

// longLeaderless is for how long a meta group has no leader where more is wrong than an election.
const longLeaderless = time.Minute

// grave is a sign that replicas or leaders are lost or behind, in words; %s is for how long.
type grave struct {
	sign
	says, now string
}

// gravest are those signs, the gravest first.
var gravest = []grave{
	{serverlog.NoQuorum, "there is no quorum", "do the servers with the other replicas run, and are they current? `nats stream report`"},
	{leaderless, "the meta group has no leader%s, without which JetStream does not work", "does a majority of the servers run, and do they reach each other? `nats server report jetstream`"},
	{standsStill, "Raft groups have applied nothing%s, while others went on", "does it go on? If not, restart that server alone, while the other replicas are current: `nats stream report`"},
	{serverlog.CatchupStalled, "a replica is behind, and its catch-up has stalled", "does its lag become smaller? The server tries again by itself: `nats stream report`"},
	{serverlog.CatchupFailed, "a replica is behind, and its catch-up failed", "does its lag become smaller? The server tries again by itself: `nats stream report`"},
	{serverlog.CatchupAborted, "a replica is behind, and its leader gave up the catch-up", "is the leader's own replica whole? The line says why it gave up: `nats stream info STREAM`"},
	{serverlog.LeaderOverrun, "a leader stepped down, as too many entries wait", ""},
	{serverlog.QuorumPaused, "a replica takes no more entries, as it applies them too slowly", ""},
	{serverlog.LearnerOverrun, "a replica that is being filled is given more than it can take", ""},
	{serverlog.AppendsPending, "a replica does not keep up: entries come faster than they are committed and applied", "do they become fewer? If not, lower the load, and look at CPU and disk there: `nats stream report`"},
	{serverlog.HealthBehind, "a replica is behind", "does its lag become smaller? `nats stream report`"},
	{serverlog.NotCurrent, "a replica is not current", "does its lag become smaller? `nats stream report`"},
	{serverlog.AcksPastEnd, "a consumer is ahead of its stream here, which lags or has lost its end", "does the stream's last sequence pass the consumer's? `nats stream info STREAM`"},
	{serverlog.StreamLag, "over 10,000 messages wait to be stored", "do the publishers wait for acknowledgements?"},
	{serverlog.SnapshotReplayed, "a replica gave up its catch-up, and begins it again from its snapshot", "has it a leader, and does its lag become smaller? `nats stream report`"},
	{serverlog.SteppedDown, "a leader stepped down, as another one had been elected", "nothing, if it does not repeat: `nats server report jetstream`"},
}

// countReplica counts a line of Raft by the server that it names: people paste those of several servers together.
func (n *node) countReplica(e serverlog.Event, step time.Duration) {
	if rest, is := strings.CutPrefix(e.Text, "RAFT ["); is && n.lines <= shortLog {
		e.Subject, _, _ = strings.Cut(rest, " ")
		n.count(e.Kind+byServer, e, step)
	}
}

const byServer = ": by server"

// meanwhile adds to the first finding what is graver for those who use a stream, and not told by it.
func (in *incident) meanwhile(found []*finding.Finding) {
	if len(found) == 0 || found[0].Is(finding.SlowStorage, finding.StreamDeleted) { // which tell it
		return
	}
	for _, s := range []sign{serverlog.NoQuorum, serverlog.CatchupStalled} {
		if in.count(s) > 0 && (s == serverlog.NoQuorum || in.count(serverlog.CatchupDone) == 0 && !found[0].Is(finding.CatchUp)) {
			found[0].What += "; meanwhile " + said[s] + in.whose(s)
			found[0].AddFor(true, "%s", in.sum(s).example)
			return
		}
	}
}

// ledAgain says whether all that lines are about have got a leader since.
func (in *incident) ledAgain(t tally) bool {
	return !t.last.IsZero() && !t.more && !slices.ContainsFunc(t.subjects, func(of string) bool {
		return !slices.ContainsFunc(in.servers, func(v *view) bool { return v.led[of].After(t.last) })
	})
}

// before is what explains that replicas or leaders are missing, and what to do then; empty where nothing does.
func (in *incident) before(t tally) (why, now string) {
	near := func(o tally) bool {
		led := in.count(serverlog.NoQuorum) > 0 && in.ledAgain(tally{last: o.last, subjects: t.subjects}) // they had a quorum after it
		return o.count > 0 && !led && !o.first.After(t.last) && t.began.Sub(o.last) <= backAfter
	}
	switch away, left := in.awayAt(t.last), in.lately(routeLeft); {
	case away.count > 0:
		return ", while another server cannot be reached: " + away.example, "does that server run, and is its name known to DNS? `nats server list`"
	case near(left) && left.last.Sub(in.lately(serverlog.Ready).last).Abs() > spareRoute: // every start closes spare ones
		return ", after another server closed its route: " + quote(left.example, 0), "did that server stop, and is it back? Its own log says it: `nats server list`"
	case near(in.lately(serverlog.Ready)) && t.last.Sub(t.first) < longUnhealthy:
		return ", just after a start", "does it pass within minutes, as it should? Restart no other server until then: `nats stream report`"
	}
	return "", ""
}

// awayAt are the attempts at a route that failed, unless one was made between them and a time, and none fails at the end.
func (in *incident) awayAt(at time.Time) tally {
	away := in.lately(unreachable)
	routed := func(l link) bool { return l.isRoute() && !l.ends }
	if !in.missed && slices.ContainsFunc(in.servers, func(v *view) bool { return slices.ContainsFunc(span(v.links, away.last.Add(1), at.Add(-1)), routed) }) {
		return tally{}
	}
	return away
}

// notCurrentAtStart counts the lines of replicas that were not current within a second of their server's start, as none is,
// where the log goes on and does not say it again.
func (in *incident) notCurrentAtStart() (n int64) {
	for _, v := range in.servers {
		t := v.signs[serverlog.NotCurrent]
		atStart := func(m mark) bool {
			return m.kind == serverlog.Ready && m.at.Before(t.first) && t.last.Sub(m.at) < time.Second && v.last.Sub(t.last) > time.Second
		}
		if t.count > 0 && slices.ContainsFunc(v.marks, atStart) {
			n += t.count
		}
	}
	return n
}

// unexplained finds trouble that nothing above has named.
func unexplained(in *incident) *finding.Finding {
	signs := slices.Concat(behind, lost, []sign{serverlog.CatchupAborted, serverlog.SnapshotReplayed})
	f := in.told(finding.Unknown, signs...)
	over := in.count(serverlog.CatchupStalled)*min(1, in.count(serverlog.CatchupDone)) + in.count(serverlog.HealthBehind)*min(1, in.count(serverlog.HealthRecovered))
	if f == nil || in.count(signs...) == over+in.notCurrentAtStart() { // it went on
		return nil
	}
	i := slices.IndexFunc(gravest, func(s grave) bool { return in.count(s.sign) > 0 })
	if i < 0 {
		return f
	}
	t, now := in.sum(gravest[i].sign), gravest[i].now
	what := strings.Replace(gravest[i].says, "%s", " for "+page.Duration(t.took), 1) + in.whose(gravest[i].sign) + page.If(t.n > 0, " (up to %s behind)", measure.Comma(t.n))
	if on := max(len(in.on(gravest[i].sign)), len(in.sum(gravest[i].sign+byServer).subjects)); on > 1 && strings.HasPrefix(what, "a replica") {
		what = "on each of " + strconv.Itoa(on) + " servers " + what
	}
	f.Line, f.What = t.example, what+", and the logs do not show why"
	if why, do := in.before(t); why != "" {
		f.What, now = what+why, do
	} else if r := finding.Table().Reasons.Find(t.example); r != nil {
		f.What, f.Now, now = what+", as "+r.Why, nil, cmp.Or(strings.Join(r.Now, ""), now)
	} else if strings.Contains(t.example, " error") {
		f.What = what // the line has the reason
	}
	if now != "" {
		f.Now = append([]string{now}, f.Now...)
	}
	if gravest[i].sign == serverlog.AcksPastEnd {
		f.After = slices.Concat([]string{"if not, create the consumer anew; " + finding.NewConsumer}, f.After)
	}
	f.Certainty = finding.Certain // that it is so; why is what is not known
	in.lasts(f)
	if gravest[i].sign == leaderless && !slices.ContainsFunc(in.servers, func(v *view) bool { return v.noLeader() }) {
		f.Lasts, f.What = false, strings.Replace(f.What, "has no leader", "had no leader", 1)
	}
	if gravest[i].sign == serverlog.NoQuorum && in.ledAgain(t) {
		f.Lasts, f.What = false, "for a while there was no quorum"+in.whose(serverlog.NoQuorum)+"; there is a leader again, and the logs do not show why"
	}
	f.Order = in.order(signs...)
	f.For = append(f.For, in.timeLeft()...)
	f.Against = []string{"no line about a slow or failed write, a lost route, or a process that was stopped"}
	return f
}
