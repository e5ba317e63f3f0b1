package discover

// The replicas of a stream disagree while a cluster is not at rest: one may be catching up, or may have been added or
// removed between two samples. A leader is the best witness, of its stream and also of each consumer, and it can be on
// another server in each sample. This file builds one stream from the best witnesses.

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"storebench/internal/nats/monitor"
)

// replicas are the last samples of one stream on the servers that hold it.
type replicas []*stream

// isLeaderView reports whether a Raft group was reported by its leader, which omits itself from the replicas. A stream
// or consumer without a group is its own leader.
func isLeaderView(g *monitor.RaftGroup) bool {
	if g == nil {
		return true
	}
	return g.Leader != "" && !slices.ContainsFunc(g.Replicas, func(r monitor.Replica) bool { return r.Name == g.Leader })
}

func (s *stream) isLeader() bool { return isLeaderView(s.Cluster) }

// leadsGroup is like isLeader, but false if the sample does not say who leads.
func (s *stream) leadsGroup() bool { return s.Cluster != nil && s.isLeader() }

// samples returns the first and the last sample of each replica, in order of time.
func (rs replicas) samples() (all []*stream) {
	for _, s := range rs {
		if s.earlier != nil {
			all = append(all, s.earlier)
		}
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b *stream) int { return a.at.Compare(b.at) })
	return all
}

// merged returns the stream of which rs are the replicas.
func (rs replicas) merged() *stream {
	first, last := rs.witnesses()
	merged := *last
	merged.earlier = nil
	current := rs
	if first != nil {
		midpoint := halfway(first.at, last.at)
		isEarly := func(s *stream) bool { return s.at.Before(midpoint) }
		isLate := func(s *stream) bool { return !isEarly(s) }
		earlier := *first
		earlier.earlier = nil
		earlier.takeConsumers(slices.DeleteFunc(rs.samples(), isLate))
		merged.earlier = &earlier
		current = slices.DeleteFunc(slices.Clone(rs), isEarly)
	}
	merged.takeConsumers(rs) // a server that has no later sample may hold the only replica of a consumer
	merged.servers = current.servers()
	return &merged
}

func halfway(from, to time.Time) time.Time { return from.Add(to.Sub(from) / 2) }

// samplePair is two samples of a stream, which may be of different replicas.
type samplePair struct{ first, last *stream }

// staleness is the total age of the newest message in both samples. It is least for the replicas that are current.
func (p samplePair) staleness() time.Duration {
	age := func(s *stream) time.Duration {
		if !isSet(s.State.LastTime) {
			return maxLag
		}
		return s.pause()
	}
	return age(p.first) + age(p.last)
}

// witnesses returns the two samples that best show the growth of the stream. first is nil if there is only one.
func (rs replicas) witnesses() (first, last *stream) {
	// Replicas that are current differ by less than this, even if they were not sampled at the same moment.
	const slack = 2 * time.Second
	pairs := slices.DeleteFunc(rs.pairs(), func(p samplePair) bool {
		lostMessages := p.last.State.Last < p.first.State.Last
		return lostMessages || p.last.at.Sub(p.first.at) < minPeriod()
	})
	if len(pairs) == 0 {
		return rs.furthest().earlier, rs.furthest()
	}
	freshest := slices.MinFunc(pairs, func(a, b samplePair) int { return cmp.Compare(a.staleness(), b.staleness()) })
	best := slices.IndexFunc(pairs, func(p samplePair) bool { return p.staleness() <= freshest.staleness()+slack })
	return pairs[best].first, pairs[best].last
}

// pairs returns the pairs of samples that may give a rate, the most reliable first.
func (rs replicas) pairs() []samplePair {
	var ofLeader, acrossServers, ofNewLeader, others []samplePair
	for _, s := range rs {
		switch {
		case s.earlier == nil:
		case s.earlier.isLeader() && s.isLeader():
			ofLeader = append(ofLeader, samplePair{s.earlier, s})
		case s.isLeader():
			ofNewLeader = append(ofNewLeader, samplePair{s.earlier, s})
		default:
			others = append(others, samplePair{s.earlier, s})
		}
	}
	// One round of samples also takes time, and the clocks of servers differ. So samples of two servers make a pair only
	// if the leader has changed, or the later server was sampled twice.
	samples := rs.samples()
	last := rs.furthest()
	leader := slices.IndexFunc(samples, (*stream).leadsGroup)
	if leader >= 0 && (last.isLeader() || last.earlier != nil) {
		acrossServers = append(acrossServers, samplePair{samples[leader], last})
	}
	return slices.Concat(ofLeader, acrossServers, ofNewLeader, others)
}

// furthest returns the sample with the newest messages, which is an earlier one if its server has since lost its store.
// A leader's sample takes precedence unless it is older.
func (rs replicas) furthest() *stream {
	samples := rs.samples()
	furthest := slices.MaxFunc(samples, func(a, b *stream) int {
		return cmp.Or(cmp.Compare(a.State.Last, b.State.Last), a.at.Compare(b.at))
	})
	for _, s := range slices.Backward(samples) {
		if s.leadsGroup() && furthest.at.Sub(s.at) < minPeriod() {
			return s
		}
	}
	return furthest
}

// servers returns the sorted names of those that hold the stream. The latest leader decides, because a follower may not
// know yet that a replica was added or removed.
func (rs replicas) servers() (names []string) {
	leaders := slices.DeleteFunc(slices.Clone(rs), func(s *stream) bool { return !s.leadsGroup() })
	if len(leaders) > 0 {
		rs = replicas{slices.MaxFunc(leaders, func(a, b *stream) int { return a.at.Compare(b.at) })}
	}
	var listed []string // without the name that is made up for a follower whose own is unknown
	for _, s := range rs {
		names = append(names, s.servers...)
		listed = append(listed, s.knownServers("", "")...)
	}
	listed = slices.Compact(slices.Sorted(slices.Values(listed)))
	if len(rs) > 1 && len(listed) >= max(2, rs[0].Config.Replicas) {
		return listed
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// consumerReport is what a sample of one replica says about a consumer.
type consumerReport struct {
	monitor.Consumer
	in *stream
}

// isBetterThan reports whether r is a better witness than another report of its consumer. Only the leader counts the
// pending messages.
func (r consumerReport) isBetterThan(other consumerReport) bool {
	leads := isLeaderView(r.Cluster)
	switch {
	case leads != isLeaderView(other.Cluster):
		return leads
	case leads && r.in.at.Sub(other.in.at).Abs() >= minPeriod():
		return r.in.at.After(other.in.at)
	}
	return matched(r.Consumer) > matched(other.Consumer)
}

// takeConsumers gives s the best report of each consumer in some samples of its replicas.
func (s *stream) takeConsumers(samples []*stream) {
	if len(samples) == 1 { // definitions can have several consumers without a name
		return
	}
	best := map[string]consumerReport{}
	unlisted := 0
	for _, sample := range samples {
		unlisted = max(unlisted, sample.unlistedConsumers())
		for _, c := range sample.Consumers {
			report := consumerReport{c, sample}
			known, found := best[c.Name]
			if !found || report.isBetterThan(known) {
				best[c.Name] = report
			}
		}
	}
	s.Consumers = nil
	s.consumersByName = nil
	s.reporters = map[string]*stream{}
	for _, name := range slices.Sorted(maps.Keys(best)) {
		s.Consumers = append(s.Consumers, best[name].Consumer)
		s.reporters[name] = best[name].in
	}
	s.State.Consumers = len(s.Consumers) + unlisted
}

// reporter returns the sample from which s has the state of a consumer. That state is relative to its messages.
func (s *stream) reporter(c monitor.Consumer) *stream { return cmp.Or(s.reporters[c.Name], s) }
