package servers

import (
	"maps"
	"slices"
)

// server is a sample in the context of its cluster.
type server struct {
	Sample
	name      string // as its peers know it
	label     string // name, qualified by the cluster if it is ambiguous
	cluster   *cluster
	peers     []*server          // the other sampled servers of the cluster
	streams   map[string]replica // by "ACCOUNT > STREAM"
	explained bool               // a cause was found on this server
}

// cluster is a set of servers that are analyzed together. A standalone server has its own.
type cluster struct {
	name    string
	servers []*server
	// The lag of each server by name, in the two snapshots.
	lagBefore, lagAfter map[string]lag
}

// peer returns the sampled peer with the given name, or nil.
func (s *server) peer(name string) *server {
	if i := slices.IndexFunc(s.peers, func(p *server) bool { return p.name == name }); i >= 0 {
		return s.peers[i]
	}
	return nil
}

// hasRoute reports whether s had a route to the other server in either snapshot.
func (s *server) hasRoute(to *server) bool {
	return s.Before.Routes.HasRoute(to.name) || s.After.Routes.HasRoute(to.name)
}

// groupByCluster returns the servers and their clusters. A server that was sampled at two
// addresses appears once.
func groupByCluster(samples []Sample) (all []*server, clusters []*cluster) {
	byName := map[string]*cluster{}
	for _, sample := range samples {
		s := &server{Sample: sample, name: sample.Name(), streams: streamReplicas(sample)}
		if v := s.varz(); v != nil {
			if slices.ContainsFunc(all, func(o *server) bool { return o.name == s.name && o.varz() != nil && o.varz().ID == v.ID }) {
				continue
			}
			if v.Cluster.Name == "" || byName[v.Cluster.Name] == nil {
				byName[v.Cluster.Name] = &cluster{name: v.Cluster.Name}
			}
			s.cluster = byName[v.Cluster.Name]
		}
		all = append(all, s)
	}
	nameUnresponsive(all)
	for _, s := range all {
		if s.cluster == nil {
			s.cluster = clusterByRoutes(s, all)
		}
		s.cluster.servers = append(s.cluster.servers, s)
		if len(s.cluster.servers) == 1 {
			clusters = append(clusters, s.cluster)
		}
	}
	for _, s := range all {
		s.peers = slices.DeleteFunc(slices.Clone(s.cluster.servers), func(o *server) bool { return o == s })
		s.label = s.name
		sameNameElsewhere := func(o *server) bool { return o.name == s.name && o.cluster != s.cluster }
		if s.cluster.name != "" && slices.ContainsFunc(all, sameNameElsewhere) {
			s.label = s.cluster.name + "/" + s.name
		} else if v := s.varz(); v != nil && v.Name == v.ID && s.After.Server != "" { // no server_name
			s.label = s.After.Server
		}
	}
	for _, c := range clusters {
		c.lagBefore, c.lagAfter = followerLag(c.servers...)
	}
	return all, clusters
}

// clusterByRoutes infers the cluster of a server whose /varz failed. Server names are unique
// within a cluster, but may repeat across clusters.
func clusterByRoutes(s *server, all []*server) *cluster {
	for _, o := range all {
		nameTaken := func(p *server) bool { return p.cluster == o.cluster && p.name == s.name }
		if o.cluster == nil {
			continue
		}
		routed := s.hasRoute(o) || o.hasRoute(s)
		if routed && !slices.ContainsFunc(all, nameTaken) {
			return o.cluster
		}
	}
	return &cluster{}
}

// nameUnresponsive identifies a server that never responded, if it is the only one and exactly one
// route leads to a server that is not accounted for.
func nameUnresponsive(all []*server) {
	unresponsive := slices.DeleteFunc(slices.Clone(all), (*server).Responded)
	if names := unsampledPeers(all); len(unresponsive) == 1 && len(names) == 1 && unresponsive[0].name == unresponsive[0].After.Server {
		unresponsive[0].name = names[0]
	}
}

// unsampledPeers returns the sorted names of the servers that are known only from routes.
func unsampledPeers(servers []*server) []string {
	names := map[string]bool{}
	for _, s := range servers {
		if s.After.Routes != nil {
			for _, r := range s.After.Routes.Routes {
				names[r.Remote] = true
			}
		}
	}
	for _, s := range servers {
		delete(names, s.name)
	}
	return slices.Sorted(maps.Keys(names))
}
