package servers

import (
	"slices"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Replicas of a stream, compared by their figures.

// Uncompared says whether a stream of these servers has a replica that was not compared with the others: its server
// was not asked, or not at two times.
func Uncompared(all []Watched) bool {
	wanted, compared := map[string]int{}, map[string]int{}
	for _, w := range all {
		for name, c := range streamsOf(w) {
			if c.Config != nil && c.Config.Replicas > 1 {
				wanted[name] = c.Config.Replicas
			}
			if w.apart() {
				compared[name]++
			}
		}
	}
	for name, replicas := range wanted {
		if compared[name] < replicas {
			return true
		}
	}
	return false
}

// removed is how many messages of all that there were a copy does not hold.
func removed(s *monitor.Stream) uint64 { return s.State.Last - s.State.Messages }

// gaps is how many of these lie between its first and its last one.
func gaps(s *monitor.Stream) uint64 { return removed(s) - min(removed(s), max(s.State.First, 1)-1) }

// outOfOrder is how many gaps acknowledgements may make by chance in both looks.
const outOfOrder = 20

// holed says whether a copy has the same gap in both looks, where another has none. Where gaps come and go, as in a bucket, two
// answers differ by chance. With max_msgs it has as many messages all the same: it keeps older ones.
func (c stream) holed(other stream) bool {
	stays := gaps(c.Stream) == gaps(c.was) && max(c.State.First, other.State.First) <= c.was.State.First+c.was.State.Messages/2
	return stays && gaps(other.Stream)+gaps(other.was) == 0 && gaps(c.Stream) > 0 && (gaps(c.Stream) > outOfOrder || c.Config != nil && c.Config.Retention == "limits")
}

// keepsUp says whether a server has carried out by the second look what s had by the first: of a stream, and of its consumers,
// whose acknowledgements remove messages.
func (o *server) keepsUp(s *server, c, other stream) bool {
	behind := func(group string) bool {
		g, told := o.After.Groups[group]
		return told && g.Applied < s.Before.Groups[group].Applied
	}
	return !o.sick && other.State.Last >= c.was.State.Last && !o.lagging(other) && !behind(c.Group) &&
		!slices.ContainsFunc(c.Consumers, func(n monitor.Consumer) bool { return n.Cluster != nil && behind(n.Cluster.Group) })
}

// endsEarlier says whether a copy ends before another, and both stood still. Without a leader nobody tells it what was
// committed, and it may still name one that has stepped down.
func (c stream) endsEarlier(other stream) bool {
	return !leaderless(c) && !leaderless(other) && c.State.Last < other.State.Last && c.State.Last == c.was.State.Last && other.State.Last == other.was.State.Last
}

// fewer says whether a copy has removed more messages than another, and not just those that expire at this time.
func (c stream) fewer(other stream, now time.Time) bool {
	expires := c.Config != nil && c.Config.MaxAge > 0 && now.Sub(other.State.FirstTime) > c.Config.MaxAge-clocksOff
	return removed(c.Stream) > removed(other.Stream) && c.State.Messages < other.State.Messages && !(expires && c.State.First > other.State.First)
}

// fewerAtRest says whether it has fewer, and neither removed any between the looks. One that was filled meanwhile has no earlier figure.
func (c stream) fewerAtRest(other stream, now time.Time) bool {
	filled := c.was.State.Messages == 0 && other.was.State.Messages > 0
	return c.fewer(other, now) && (removed(c.Stream) == removed(c.was) || filled) && removed(other.Stream) == removed(other.was)
}

// fewerEarlier says whether it has fewer, and lacked in the first look more than the other does in the second.
func (c stream) fewerEarlier(other stream, now time.Time) bool {
	return c.fewer(other, now) && removed(c.was) > removed(other.Stream)
}

// fewerMessages: another copy has messages that this one has not. Answers are not of one moment, so figures count that stood
// still, or that the other one has had the time to reach.
func fewerMessages(s *server, name string, c stream) string {
	for _, o := range s.others {
		other, has := o.streams[name]
		if !has || other.State.Messages == 0 || !s.apart() || !o.apart() { // of an empty mirror the leader alone knows the sequence
			continue
		}
		mine, theirs, now := c.State, other.State, s.After.Jsz.Now
		if c.endsEarlier(other) || c.fewerAtRest(other, now) || (c.fewerEarlier(other, now) || c.holed(other)) && o.keepsUp(s, c, other) {
			return page.If(!s.lagging(c), "has %s of the sequences %d to %d, and on %s %s of %d to %d", measure.Plural(int64(mine.Messages), "message"),
				mine.First, mine.Last, o.name, measure.Comma(int64(theirs.Messages)), theirs.First, theirs.Last)
		}
	}
	return ""
}

// lagging says whether a copy may still get what it lacks: its Raft group catches up, or any where that one did not tell, or
// it is still carrying out what was committed by the first look.
func (s *server) lagging(c stream) bool {
	g, told := s.After.Groups[c.Group]
	was := s.Before.Groups[c.Group]
	return g.CatchingUp || g.Paused || was.Applied < g.Applied && g.Applied < was.Committed || !told && catchingUp(s) != ""
}
