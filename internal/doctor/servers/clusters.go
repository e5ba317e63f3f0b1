// Package servers finds what is wrong with running nats-servers by what they answer, and by the machine of those
// that run here: the likely cause, and whether one may stop.
package servers

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/measure"
)

// Watched is a server at two moments.
type Watched struct {
	monitor.Watched
	// Process is its own, where it runs on this machine.
	Process *host.Server `json:"process,omitempty"`
	// Around is what that machine and the device below the server's store did meanwhile.
	Around *measure.Context `json:"around,omitempty"`
}

// Name is what the server calls itself, else its address.
func (w Watched) Name() string {
	for _, l := range []*monitor.Look{w.After, w.Before} {
		if l.Varz != nil && l.Varz.Name != "" {
			return l.Varz.Name
		}
		if l.Routes != nil && l.Routes.Name != "" {
			return l.Routes.Name
		}
	}
	return cmp.Or(w.After.Server, w.Before.Server)
}

// startsWithin is how long after its process a server may say that it started.
const startsWithin = 3 * time.Second

// Among finds the server's process: the one that fits best, and none of two that fit alike. It is -1 for none.
func (w Watched) Among(processes []host.Server) int {
	at, best := -1, 0
	for i, p := range processes {
		switch n := w.fits(p); {
		case n > best:
			at, best = i, n
		case n == best:
			at = -1
		}
	}
	return at
}

// fits counts what a process has of the server; 0 where that is too little. Servers elsewhere may have its name, its store or its
// start, so it takes two of these, or its monitoring port. One whose /varz hangs tells its name alone.
func (w Watched) fits(p host.Server) int {
	count := func(signs ...bool) int { return len(slices.DeleteFunc(signs, func(holds bool) bool { return !holds })) }
	v, name := w.varz(), p.NameSum != 0 && p.NameSum == host.NameSum(w.Name())
	n := count(name, w.storesIn(p.StoreDir), v != nil && v.Start.Sub(p.Started).Abs() < startsWithin)
	switch {
	case p.Monitor != "" && (w.Before.Server == p.Monitor || w.After.Server == p.Monitor):
		return n + 4 // more than all three
	case p.NameSum != 0 && !name, v != nil && n < 2:
		return 0
	}
	return n
}

// storesIn says whether it names a directory as its store_dir, which may be relative.
func (w Watched) storesIn(dir string) bool {
	v := w.varz()
	if v == nil || v.JetStream.Config == nil {
		return false
	}
	named := v.JetStream.Config.StoreDir
	for strings.HasPrefix(named, "../") {
		named = named[len("../"):]
	}
	dir = path.Join(dir, "jetstream")
	return dir == named || strings.HasSuffix(dir, "/"+named)
}

// Cluster is the servers that are compared with each other. One that is in no cluster is alone.
type Cluster struct {
	name    string // empty of a server in none, and where all are of one
	servers []*server
}

// Clusters are the servers that were asked, by cluster; one that was asked at two addresses is one.
func Clusters(watched []Watched) (list []*Cluster) {
	all := once(watched)
	named := map[string]*Cluster{}
	for _, s := range all {
		v := s.varz()
		if v == nil {
			continue
		}
		name := v.Cluster.Name
		if name == "" || named[name] == nil {
			named[name] = &Cluster{name: name}
		}
		s.cluster = named[name]
	}
	for _, s := range all {
		if s.cluster == nil {
			s.cluster = s.byRoutes(all)
		}
		if !slices.Contains(list, s.cluster) {
			list = append(list, s.cluster)
		}
		s.cluster.servers = append(s.cluster.servers, s)
	}
	for _, s := range all {
		s.asked = all
		s.others = slices.DeleteFunc(slices.Clone(s.cluster.servers), func(o *server) bool { return o == s })
	}
	if len(list) == 1 {
		list[0].name = ""
	}
	return list
}

// Has says whether one of these names is a server of it.
func (c *Cluster) Has(names []string) bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool { return slices.Contains(names, s.name) })
}

// clusterWith are the servers of the cluster that a finding is about, by one of its nodes; nil where none
// of them was asked.
func clusterWith(node string, f *finding.Finding, clusters []*Cluster) []*server {
	for _, of := range clusters {
		if (f.Cluster == "" || f.Cluster == of.name) && of.Has([]string{node}) {
			return of.servers
		}
	}
	return nil
}

// once are those that were asked, each once.
func once(watched []Watched) (all []*server) {
	served := map[string]*monitor.Cluster{}
	for _, w := range watched {
		s := &server{Watched: w, name: w.Name(), streams: streamsOf(w), served: served}
		for _, c := range s.streams {
			served[c.account.ID+" > "+c.Name] = c.Cluster
		}
		if v := s.varz(); v != nil && slices.ContainsFunc(all, func(o *server) bool { return o.name == s.name && o.varz() != nil && o.varz().ID == v.ID }) {
			continue
		}
		all = append(all, s)
	}
	nameTheLast(all)
	return all
}

// varz is what it says of itself; nil where it did not answer.
func (w Watched) varz() *monitor.Varz { return cmp.Or(w.After.Varz, w.Before.Varz) }

// inNone says whether it tells that it is in no cluster.
func (s *server) inNone() bool { return s.varz() != nil && s.varz().Cluster.Name == "" }

// byRoutes is the cluster of a server that does not name it: that of one with a route between them.
// Others may have servers of the same names, but no cluster has a name twice.
func (s *server) byRoutes(all []*server) *Cluster {
	for _, o := range all {
		if o.cluster == nil || !s.hasRoute(o) && !o.hasRoute(s) {
			continue
		}
		if !slices.ContainsFunc(all, func(p *server) bool { return p != s && p.cluster == o.cluster && p.name == s.name }) {
			return o.cluster
		}
	}
	return &Cluster{}
}

// hasRoute says whether it had one to another server in either look.
func (s *server) hasRoute(to *server) bool {
	return s.Before.Routes.To(to.name) || s.After.Routes.To(to.name)
}

// nameTheLast gives a server that did not say its name the only one that is left, which others
// have a route to.
func nameTheLast(all []*server) {
	var unnamed *server
	left := map[string]bool{}
	for _, s := range all {
		if s.After.Routes == nil {
			continue
		}
		for _, r := range s.After.Routes.Routes {
			left[r.Remote] = true
		}
	}
	for _, s := range all {
		delete(left, s.name)
		if s.name == s.After.Server && !s.Answered() {
			if unnamed != nil {
				return
			}
			unnamed = s
		}
	}
	if unnamed == nil || len(left) != 1 {
		return
	}
	for name := range left {
		unnamed.name = name
	}
}

// Tables show the servers, and their Raft groups.
func Tables(clusters []*Cluster) []page.Part {
	all := []page.Part{serverTable(clusters)}
	for _, of := range clusters {
		t := groupTable(groupsOf(of.servers))
		if len(clusters) > 1 {
			t.Title = strings.Replace(t.Title, ":", " of "+cmp.Or(of.name, of.servers[0].name)+":", 1)
		}
		all = append(all, t)
	}
	return all
}

// serverTable has a row for each server that answered; a question mark is what it did not
// tell.
func serverTable(clusters []*Cluster) page.Part {
	t := page.Part{Title: "Servers (at disk, slots: goroutines that wait there)", Columns: []string{"server", "version", "#up", "#CPU", "#memory", "slowest answer", "#at disk", "#slots", "#behind"}}
	var servers []*server
	for _, of := range clusters {
		servers = append(servers, of.servers...)
	}
	for _, s := range servers {
		row := []string{s.name, "?", "?", "?", "?", slowest(s.After), "?", "?", "?"}
		if v := s.After.Varz; v != nil {
			row[1], row[2], row[3], row[4] = v.Version, page.Duration(v.Now.Sub(v.Start).Round(time.Second)), fmt.Sprintf("%.0f %%", v.CPU), page.Size(v.Memory)
		}
		if stacks := s.Before.Stacks; stacks != nil {
			disk, _ := monitor.Sum(stacks.Disk)
			slots, _ := monitor.Sum(stacks.Slots)
			row[6], row[7] = measure.Comma(int64(disk)), measure.Comma(int64(slots))
		}
		if r := s.seenAs(after); r.groups > 0 {
			row[8] = measure.Comma(int64(r.most))
		}
		if len(clusters) > 1 {
			row = append(row, cmp.Or(s.cluster.name, "none"))
		}
		t.Rows = append(t.Rows, row)
	}
	if len(clusters) > 1 {
		t.Columns = append(t.Columns, "cluster")
	}
	return t
}

// slowest is the endpoint that took longest.
func slowest(l *monitor.Look) string {
	var most monitor.Timing
	for _, t := range l.Timings {
		if t.Took > most.Took {
			most = t
		}
	}
	return most.Endpoint + " " + page.Duration(most.Took) + page.If(most.Hung, ", no answer")
}
