package servers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// Signs of servers that run on this machine.

// device is what the device below its store did, and for how long its slowest kind of request took; nothing where
// it is not known.
func (s *server) device() (d measure.Device, slowest float64) {
	if s.Around != nil && s.Around.Device != nil {
		d = *s.Around.Device
	}
	return d, max(d.FlushSeconds, d.WriteSeconds, d.ReadSeconds)
}

// busyDevice: the device below its store is busy, and takes long for each request.
func busyDevice(s *server) string {
	d, slowest := s.device()
	return page.If(d.Busy >= cause.DeviceBusy && slowest >= cause.DeviceSlow, "its device %s was busy %.0f %% of the time; a write took %s, a flush %s",
		d.Name, 100*d.Busy, page.Seconds(d.WriteSeconds), page.Seconds(d.FlushSeconds))
}

// fullDevice: it always has a request to do, and these take very long or do not end.
func fullDevice(s *server) string {
	d, slowest := s.device()
	if d.Busy >= cause.DeviceSaturated && slowest >= cause.DeviceStall {
		return busyDevice(s)
	}
	return page.If(d.Busy >= cause.DeviceSaturated && d.Reads+d.Writes+d.Flushes == 0, "its device %s was busy all the time and ended no request", d.Name)
}

// idleDevice speaks against a device.
func idleDevice(s *server) string {
	d, _ := s.device()
	return page.If(d.Name != "" && d.Busy < cause.DeviceBusy, "its device %s was busy %.0f %% of the time", d.Name, 100*d.Busy)
}

// frozen: the kernel says so.
func frozen(s *server) string {
	return page.If(s.Process != nil && s.Process.Frozen, "the kernel keeps a thread of it from writing")
}

// ioLimit is what its cgroup may do on the device below its store; nil for no limit.
func (s *server) ioLimit() *system.IOLimit {
	d, _ := s.device()
	if s.Process == nil || d.Name == "" {
		return nil
	}
	return s.Process.Limits.IOLimitOn(d.Name)
}

// heldBack: its writes take long, its device has little to do, and its cgroup has a limit there.
func heldBack(s *server) string {
	limit := s.ioLimit()
	if limit == nil || busyDevice(s) != "" || atDisk(s) == "" && locksHeld(s) == "" {
		return ""
	}
	return fmt.Sprintf("cgroup I/O limit on %s: %s, and %s", limit.Name, results.FormatIOLimit(*limit), idleDevice(s))
}

// quota tells how often its CPU quota ran out, and of how many periods that is.
func (s *server) quota() (text string, share float64) {
	if s.Process == nil || s.Process.Limits == nil || s.Process.Limits.Periods == 0 {
		return "", 0
	}
	l := s.Process.Limits
	text = fmt.Sprintf("it may use %.3g CPUs, and that ran out in %s of %s periods", l.CPUs, measure.Comma(l.Throttled), measure.Comma(l.Periods))
	return text, float64(l.Throttled) / float64(l.Periods)
}

// mostPeriods is the share of the periods from which on a quota is what a server waits for:
// whoever has a lock or an I/O slot waits for a processor with it, and the others for them.
const mostPeriods = 0.5

// usedUpCPU: its CPU quota runs out most of the time.
func usedUpCPU(s *server) string {
	text, share := s.quota()
	return page.If(share >= mostPeriods, "%s", text)
}

// throttledAtTimes: its CPU quota runs out again and again.
func throttledAtTimes(s *server) string {
	text, share := s.quota()
	return page.If(share >= measure.CPUContentionLow && share < mostPeriods, "%s", text)
}

// withheldCPU: the machine had no processors left for it.
func withheldCPU(s *server) string {
	lost := 0.
	if s.Around != nil {
		lost = s.Around.CPULost()
	}
	return page.If(lost >= measure.CPUContentionHigh, "CPU taken by other processes or the hypervisor: %.0f %% of the time", 100*lost)
}

// littleRoom: the volume of its store is about to be full.
func littleRoom(s *server) string {
	if s.Process == nil || s.Process.Store == nil {
		return ""
	}
	room := s.Process.Store
	full := finding.Full(system.Free{
		Bytes: room.Available, Size: cmp.Or(room.VolumeSize, room.Used+room.Available), // older bundles do not tell it
		Pool: room.Pool, Inodes: room.Inodes, InodesKnown: room.InodesKnown,
	})
	if full == nil {
		return ""
	}
	return full.What
}

// storeGone: its streams hold bytes, and the directory that it names has none: the files were removed, or something is mounted over them.
// The directory was read just before the first look, so new streams do not count.
func storeGone(s *server) string {
	p := s.Process
	if p == nil || p.Store == nil || !p.Store.Gone || !s.storesIn(p.StoreDir) {
		return ""
	}
	var stored uint64
	for _, c := range s.streams {
		if c.Config != nil && c.Config.Storage == "file" && s.Before.Jsz.Now.Sub(c.Created) > settled {
			stored += c.State.Bytes
		}
	}
	return page.If(stored > 0, "it has stored %s, and %s holds no store", page.Size(int64(stored)), p.StoreDir)
}

// Signs of what is between servers.

// members counts this server and those of some others that answered and belong to a meta group. A cluster may have servers without JetStream.
func (s *server) members(others []*server) int {
	n := 1
	for _, o := range others {
		if j := o.After.Jsz; o != s && o.After.Answered() && (j == nil || j.Meta != nil || o.off()) {
			n++
		}
	}
	return n
}

// lostServers are those that were not asked, or did not answer, and of which the meta group or a stream hears nothing.
func lostServers(s *server) (gone []monitor.Replica) {
	j := s.After.Jsz
	if j == nil || j.Meta == nil {
		return nil
	}
	for _, o := range s.others {
		if !o.After.Answered() && s.Before.Routes.To(o.name) && s.After.Routes != nil && !s.After.Routes.To(o.name) { // it ended between the looks
			gone = append(gone, monitor.Replica{Name: o.name})
		}
	}
	if s.members(s.others) >= j.Meta.Size { // where a route is cut, the leader may not know a server's name
		return nil
	}
	for _, r := range j.Meta.Replicas {
		away := s.After.Routes != nil && !s.After.Routes.To(r.Name)
		never := r.Active == 0 && !r.Current && s.Before.Jsz != nil && s.Before.Jsz.Meta != nil && s.Before.Jsz.Meta.Leader == s.name // since it leads
		if r.Offline || away && j.Meta.Leader == "" || j.Meta.Leader == s.name && (r.Active >= longGone || away && (r.Active >= longSilent || never)) {
			gone = append(gone, r)
		}
	}
	for _, c := range s.streams {
		for _, r := range s.unrouted(c) {
			gone = append(gone, monitor.Replica{Name: r.Name})
		}
	}
	slices.SortFunc(gone, func(a, b monitor.Replica) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(b.Active, a.Active))
	})
	gone = slices.CompactFunc(gone, func(a, b monitor.Replica) bool { return a.Name == b.Name })
	return slices.DeleteFunc(gone, func(r monitor.Replica) bool { // without a leader the group lists the server itself; a leader tells of those whose name this one does not know
		unnamed := strings.HasPrefix(r.Name, "Server name unknown") && slices.ContainsFunc(s.others, func(o *server) bool {
			return o.After.Jsz != nil && o.After.Jsz.Meta != nil && o.After.Jsz.Meta.Leader == o.name
		})
		return r.Name == s.name || unnamed || slices.ContainsFunc(s.others, func(o *server) bool { return o.name == r.Name && (o.sick || o.After.Answered()) })
	})
}

// goneServers: a server of the cluster is not heard of.
func goneServers(s *server) string {
	var gone []string
	for _, r := range lostServers(s) {
		gone = append(gone, cmp.Or(page.If(r.Active > 0, "%s was last heard of %s ago", r.Name, page.Duration(r.Active)), r.Name+" is gone"))
	}
	return strings.Join(gone, "; ")
}

// namesOfLost are the names of those servers.
func namesOfLost(s *server) (list []string) {
	for _, r := range lostServers(s) {
		list = append(list, r.Name)
	}
	return list
}

// renamedWithin is how long a server is away for a change of its name.
const renamedWithin = 5 * time.Minute

// oldNames are the lost servers that this one may have been. A new name is one more member, which makes their number even;
// it has no streams, and started when the old one fell silent.
func oldNames(s *server) (list []string) {
	v, j := s.After.Varz, s.After.Jsz
	if v == nil || j == nil || j.Meta == nil || j.Meta.Size%2 == 1 || len(s.streams) > 0 {
		return nil
	}
	for _, o := range s.others {
		for _, r := range lostServers(o) {
			if away := r.Active - v.Now.Sub(v.Start); o.name == j.Meta.Leader && r.Active > 0 && away > -time.Second && away < renamedWithin {
				list = append(list, r.Name)
			}
		}
	}
	return list
}

func newName(s *server) string {
	old := oldNames(s)
	return page.If(len(old) == 1, "it started just after %s was last heard of, and has no streams; a server that replaces another looks the same", page.Names(old))
}

// slowRoutes: pings to another server take long, or bytes wait for it.
func slowRoutes(s *server) string {
	if s.After.Routes == nil {
		return ""
	}
	var found []string
	for _, r := range s.After.Routes.Routes {
		rtt, _ := time.ParseDuration(r.RTT)
		text := ""
		switch {
		case rtt >= slowRoute && !s.lateOnce(r.Remote) && (withheldCPU(s) == "" || rtt >= starvedRoute):
			text = fmt.Sprintf("a ping to %s took %s", r.Remote, page.Duration(rtt))
		case r.Pending >= routeWaits && !s.keptUp(r):
			text = fmt.Sprintf("%s wait to be sent to %s", page.Size(r.Pending), r.Remote)
		default:
			continue
		}
		if !s.well(r.Remote) {
			continue // which explains it
		}
		if !slices.ContainsFunc(found, func(known string) bool { return strings.Contains(known, r.Remote) }) {
			found = append(found, text)
		}
	}
	return strings.Join(found, "; ")
}

// keptUp says whether little waited for a route in the first look, and it has sent on since: one large message fills it for a moment.
func (s *server) keptUp(now monitor.Route) bool {
	return s.Before.Routes != nil && slices.ContainsFunc(s.Before.Routes.Routes, func(r monitor.Route) bool {
		return r.ID == now.ID && r.Pending < routeWaits && r.OutBytes-r.Pending < now.OutBytes-now.Pending
	})
}

// lateOnce says whether just one of the last pings between two servers was late, as in a busy moment. Each end of each
// route of a pool has its own, of up to 30 s ago; a network may lose some packets, or be slow for one route.
func (s *server) lateOnce(other string) bool {
	all, late := 0, 0
	for _, end := range append([]*server{s}, s.others...) {
		if end.After.Routes == nil {
			continue
		}
		for _, r := range end.After.Routes.Routes {
			if rtt, _ := time.ParseDuration(r.RTT); rtt > 0 && (end == s && r.Remote == other || end.name == other && r.Remote == s.name) {
				if all++; rtt >= slowRoute {
					late++
				}
			}
		}
	}
	return late == 1 && all > 1
}

// unheard says why it hears nothing of another server: there is no route, or what that one sends on one does not arrive. Silence
// alone is no sign: two followers may have nothing to say for 10 s, and answers may go through a gateway or a leaf node.
func (s *server) unheard(o *server) string {
	if s.After.Routes != nil && !s.After.Routes.To(o.name) {
		return "it has no route to " + o.name
	}
	if s.elapsed() < settled || slices.Contains([]*monitor.Routez{s.Before.Routes, s.After.Routes, o.Before.Routes, o.After.Routes}, nil) {
		return ""
	}
	mine, theirs := s.routesTo(o), o.routesTo(s)
	heard, sent := len(mine)-howMany(mine, route.silent), howMany(theirs, route.sends)
	deaf := heard < sent && (heard == 0 && slices.ContainsFunc(mine, route.sends) || lacks(mine, theirs))
	return page.If(deaf, "within %s %s sent to it on %s, and it received on %d", page.Duration(s.elapsed()), o.name, measure.Plural(sent, "route"), heard)
}

// lacks says whether a silent route has not received what was sent before the first look. Both ends count the same bytes. The looks
// at two servers are not of one moment, but both first ones are before both second ones. So the figure of a silent route that
// works lies between the two of its other end. No answer tells which end that is.
func lacks(mine, theirs []route) bool {
	return slices.ContainsFunc(mine, func(one route) bool {
		got := one.now.InBytes
		return howMany(mine, func(r route) bool { return r.silent() && r.now.InBytes == got }) >
			howMany(theirs, func(r route) bool { return r.was.OutBytes <= got && got <= r.now.OutBytes })
	})
}

// route is one end of one in both looks; was is empty where it is new.
type route struct{ now, was monitor.Route }

// silent says whether it was there in the first look, and has received nothing since.
func (r route) silent() bool { return r.was.Remote == r.now.Remote && r.was.InBytes == r.now.InBytes }

func (r route) sends() bool { return r.now.OutBytes > r.was.OutBytes }

// routesTo are its routes to another server.
func (s *server) routesTo(o *server) (all []route) {
	before := map[uint64]monitor.Route{}
	for _, r := range s.Before.Routes.Routes {
		before[r.ID] = r
	}
	for _, r := range s.After.Routes.Routes {
		if r.Remote == o.name {
			all = append(all, route{r, before[r.ID]})
		}
	}
	return all
}

// howMany routes are such.
func howMany(all []route, such func(route) bool) (n int) {
	for _, r := range all {
		if such(r) {
			n++
		}
	}
	return n
}

// cutRoutes: it hears nothing of other servers that are well, and still answer.
func cutRoutes(s *server) string {
	var found []string
	for _, o := range s.others {
		if text := s.unheard(o); text != "" && !o.sick && o.After.Answered() {
			found = append(found, text)
		}
	}
	return strings.Join(found, "; ")
}

// cutOff: it hears nothing of a server that answers, so that its replicas may lack what a leader there has.
func cutOff(s *server) string {
	return page.If(slices.ContainsFunc(s.others, func(o *server) bool { return o.Answered() && s.unheard(o) != "" }), "a route is cut")
}
