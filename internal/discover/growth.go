package discover

// The growth of a replica between two samples is the rate of its stream only while the cluster is at rest. This file
// corrects it for a catch-up and for an election.

import (
	"cmp"
	"slices"

	"storebench/internal/nats/monitor"
	"storebench/internal/upstream"
)

// replacedLostLeader reports whether s took over between the samples from a leader that had failed. A leader that shuts
// down hands over at once, and is then listed as offline.
func (s *stream) replacedLostLeader() bool {
	if !s.leadsGroup() || s.earlier.Cluster == nil {
		return false
	}
	former := s.earlier.Cluster.Leader
	isSilent := func(r monitor.Replica) bool { return r.Name == former && !r.Current && !r.Offline && r.Active == 0 }
	return s.earlier.isCutOff() || slices.ContainsFunc(s.Cluster.Replicas, isSilent)
}

// withoutElection removes from the growth e the longest time for which the stream can have refused messages.
func (s *stream) withoutElection(e estimate) estimate {
	if e.messages == 0 {
		return estimate{basis: inconsistent}
	}
	elected := cmp.Or(s.Cluster.LeaderSince, s.at)
	e.period -= min(upstream.MaxElectionTimeout, max(0, elected.Sub(s.earlier.at)))
	if e.period < minPeriod() {
		return estimate{basis: tooShort}
	}
	e.basis = aroundElection
	return e
}

// withoutCatchup corrects the growth e between two samples of which one is a follower's. A follower that catches up grows
// faster than its stream, and one that falls behind grows more slowly. Its messages have the leader's timestamps, so
// their pace is the stream's. That pace may also include an idle period, so other evidence must confirm a lower one.
func (s *stream) withoutCatchup(e estimate) estimate {
	if e.messages < minMessages {
		if s.isCutOff() {
			return estimate{basis: inconsistent}
		}
		return e
	}
	if !isSet(s.State.LastTime) { // there are no timestamps to go by
		return e
	}
	pace := e
	pace.period = s.State.LastTime.Sub(s.earlier.State.LastTime)
	wasEmpty := !isSet(s.earlier.State.LastTime)
	isNew := s.State.First == s.firstSequence() && s.State.FirstTime.After(s.earlier.at)
	stillBehind := s.State.LastTime.Before(s.earlier.at)
	switch {
	case wasEmpty && isNew:
		return e
	case wasEmpty, stillBehind:
		return estimate{basis: catchingUp}
	case pace.period < minPeriod():
		return estimate{basis: tooShort}
	case pace.period <= e.period, pace.agreesWith(e, tolerance), pace.agreesWith(s.average(), tolerance):
		return pace
	}
	return estimate{basis: catchingUp}
}

// isCutOff reports whether a replica has no contact with a leader, and so gets no messages.
func (s *stream) isCutOff() bool {
	if s.isLeader() {
		return false
	}
	return !slices.ContainsFunc(s.Cluster.Replicas, func(r monitor.Replica) bool { return r.Name == s.Cluster.Leader && r.Current })
}
