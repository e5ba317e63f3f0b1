package discover

// A server gets a new ID at each start, and a dump does not have its name. Without this file, a server that restarted
// between two dumps would count as two.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"storebench/internal/nats/monitor"
)

// joinRestarts combines the dumps of c that different processes of one server wrote.
func (c cluster) joinRestarts() {
	ids := slices.SortedFunc(maps.Keys(c), func(a, b string) int {
		return cmp.Or(c[a].firstAt.Compare(c[b].firstAt), cmp.Compare(a, b))
	})
	seats := map[string]string{} // the ID of the latest process in each
	for _, id := range ids {
		s := c[id]
		for _, seat := range s.seats() {
			old := c[seats[seat]]
			if old != nil && old != s && s.mayFollow(old) {
				s.absorb(old)
				delete(c, seats[seat])
			}
		}
		for _, seat := range s.seats() {
			seats[seat] = id
		}
	}
}

// seats returns texts that only this server of a cluster has, whatever its ID. A member of a Raft group lists all the
// others, so its place in the group shows who it is.
func (s *Server) seats() (seats []string) {
	if s.meta != nil && listsAllOthers(s.meta.Leader, s.meta.Replicas, s.meta.Size) {
		seats = append(seats, fmt.Sprintf("%q %q", s.meta.Name, replicaNames(s.meta.Replicas)))
	}
	for _, stream := range s.sorted() {
		g := cmp.Or(stream.Cluster, &monitor.RaftGroup{})
		standalone := s.meta == nil && len(g.Replicas) == 0
		if isSet(stream.Created) && (standalone || listsAllOthers(g.Leader, g.Replicas, stream.Config.Replicas)) {
			seats = append(seats, fmt.Sprintf("%q %d %q", stream.Name, stream.Created.UnixNano(), replicaNames(g.Replicas)))
		}
	}
	return seats
}

// listsAllOthers reports whether a view of a group omits only the server itself. Without a leader, it omits none.
func listsAllOthers(leader string, listed []monitor.Replica, size int) bool {
	return leader != "" && len(listed) == size-1
}

func replicaNames(replicas []monitor.Replica) (names []string) {
	for _, r := range replicas {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return names
}

// mayFollow reports whether s can be a later process of the server that old was. A seat can also pass to another
// server, when a stream moves.
func (s *Server) mayFollow(old *Server) bool {
	name := s.peerName()
	oldName := old.peerName()
	renamed := s.meta != nil && name != "" && oldName != "" && name != oldName // a standalone server's name may be its ID
	return s.firstAt.After(old.lastAt) && !renamed
}

// absorb adds the samples of an earlier process of the server to s.
func (s *Server) absorb(old *Server) {
	s.firstAt = old.firstAt
	for id, account := range old.accounts {
		if _, known := s.accounts[id]; !known {
			s.accounts[id] = account
		}
	}
	for _, sample := range replicas(old.sorted()).samples() {
		s.add(sample.scope.account, sample.Stream, sample.at).scope = sample.scope
	}
}
