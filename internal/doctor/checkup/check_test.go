package checkup

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/machine"
	"storebench/internal/doctor/servers"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/system"
)

// checkups has bundles of real clusters with known faults, which its README.md describes.
const checkups = "testdata/checkups"

// recordedCluster is what is known of a recording: what was wrong, and where.
type recordedCluster struct {
	name   string
	status results.Status
	first  string // the first finding; empty where there must be none
	nodes  []string
}

var (
	node0    = []string{"nats-0"}
	allNodes = []string{"nats-0", "nats-1", "nats-2"}
)

var clusters = []recordedCluster{
	{name: "healthy", status: results.Pass},
	{name: "slow-one", status: results.Fail, first: "device", nodes: node0},
	{name: "hung-one", status: results.Fail, first: "device", nodes: node0},
	{name: "slow-all", status: results.Fail, first: "device", nodes: allNodes},
	{name: "throttle", status: results.Fail, first: "throttle", nodes: node0},
	// This version has 4 slots, for which all wait behind a slow disk.
	{name: "hung-one-2.12.4", status: results.Fail, first: "device", nodes: node0},
	{name: "slow-all-2.12.4", status: results.Fail, first: "device", nodes: allNodes},
	{name: "throttle-2.12.4", status: results.Fail, first: "throttle", nodes: node0},
	{name: "slots", status: results.Fail, first: "slots", nodes: allNodes},
	{name: "full", status: results.Fail, first: "went-off", nodes: node0}, // monitoring alone does not tell it from a permission error
	{name: "cpu", status: results.Pass, first: "cpu", nodes: allNodes},
	{name: "route", status: results.Pass, first: "network", nodes: allNodes[:2]},
	{name: "route-of-pool", status: results.Pass, first: "network", nodes: allNodes[:2]},
	{name: "route-of-system", status: results.Pass, first: "network", nodes: allNodes[:2]},
	{name: "route-no-leader", status: results.Pass, first: "network", nodes: allNodes[:2]},
	{name: "route-no-leader-2.12.4", status: results.Pass, first: "network", nodes: allNodes[:2]},
	{name: "stream", status: results.Pass, first: "stream-load", nodes: []string{"nats-1"}},
	{name: "stream-leader-behind", status: results.Pass, first: "stream-load", nodes: node0},
}

func seenOf(t *testing.T, name string) *Seen {
	t.Helper()
	file, err := os.Open(filepath.Join(checkups, name+".tar.zst"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	in, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	seen, err := ReadBundle(in)
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

// TestCheckup: the cause of what real clusters answered is right, with the names and
// without.
func TestCheckup(t *testing.T) {
	for _, c := range clusters {
		seen := seenOf(t, c.name)
		hidden, err := redact(seen)
		if err != nil {
			t.Fatal(err)
		}
		for what, seen := range map[string]*Seen{"": seen, ", redacted": hidden} {
			found := Check(seen)
			first := &finding.Finding{}
			if len(found.Findings) > 0 {
				first = found.Findings[0]
			}
			if found.Status != c.status || first.Name != c.first || !slices.Equal(first.Nodes, c.nodes) {
				t.Errorf("%s%s: %s, %q on %q; want %s, %q on %q: %+v", c.name, what, found.Status, first.Name, first.Nodes, c.status, c.first, c.nodes, found.Findings)
			}
		}
	}
}

// TestMissed: a volume that gives no answer fails, whoever named it; other things that were asked for are not
// known; what was found and may not be read stands beside the good news.
func TestMissed(t *testing.T) {
	for name, test := range map[string]struct {
		missed Missed
		status results.Status
	}{
		"found":            {Missed{What: "the log /x"}, results.Pass},
		"named":            {Missed{What: "the log /x", Named: true}, results.Inconclusive},
		"found, and hangs": {Missed{What: "the log /x", Hangs: true}, results.Fail},
	} {
		seen := seenOf(t, "healthy")
		seen.Missed = []Missed{test.missed}
		if c := Check(seen); c.Status != test.status || !strings.Contains(c.Page().Lines[0].Value, "/x") {
			t.Errorf("%s: %s, %q", name, c.Status, c.Page().Lines[0])
		}
	}
}

// TestRedactPaths: where accounts and streams have directories, an error that names one of these
// says no more than the store.
func TestRedactPaths(t *testing.T) {
	seen := seenOf(t, "healthy")
	for _, name := range []string{"SECRET", "SECRET & SECRET", "SECRET:SECRET", `SECRET"SECRET`} {
		seen.Missed = append(seen.Missed, Missed{What: "the store /data/jetstream", Why: "open /data/jetstream/" + name + "/streams/SECRET/msgs: permission denied"},
			Missed{What: "the store /data/jetstream/" + name, Why: `"/data/jetstream/SECRET" hangs`})
	}
	var bundle bytes.Buffer
	if err := WriteBundle(&bundle, Check(seen), true); err != nil {
		t.Fatal(err)
	}
	if text := bundle.String(); strings.Contains(text, "SECRET") || !strings.Contains(text, "open /data/jetstream/…: permission denied") {
		t.Errorf("the bundle has\n%.3000s", text)
	}
}

// TestSigns: what no recording shows is found in a healthy one that was changed so.
func TestSigns(t *testing.T) {
	both := func(s *servers.Watched, change func(*monitor.Look)) { change(s.Before); change(s.After) }
	emptied := func(gone bool, below string, age time.Duration) func(*Seen) {
		return func(s *Seen) {
			w := &s.Servers[0]
			dir := strings.TrimSuffix(w.After.Varz.JetStream.Config.StoreDir, "/jetstream") + below
			w.Process = &host.Server{StoreDir: dir, Store: &host.Store{Gone: gone, Available: 1, VolumeSize: 1}}
			both(w, func(l *monitor.Look) {
				for i := range l.Jsz.Accounts[0].Streams {
					l.Jsz.Accounts[0].Streams[i].Created = s.At.Add(-age)
				}
				l.Jsz.Now = s.At
			})
		}
	}
	atLog := func(cpu float64) func(*monitor.Look) {
		return func(l *monitor.Look) {
			l.Varz.CPU, l.Stacks = cpu, &monitor.Stacks{Disk: []monitor.Doing{{Function: "(*Server).Warnf.func1", Call: "write", Count: 1}}}
		}
	}
	for _, test := range []struct {
		cause  string
		nodes  []string
		change func(*Seen)
	}{
		{"write-failed", node0, func(s *Seen) {
			for name, g := range s.Servers[0].After.Groups {
				g.WriteError = map[string]any{}
				s.Servers[0].After.Groups[name] = g
			}
		}},
		{"slots", node0, func(s *Seen) { // a version that does not count its waits
			both(&s.Servers[0], func(l *monitor.Look) {
				l.Varz.DiskWait, l.Stacks = nil, &monitor.Stacks{Goroutines: 900, Slots: []monitor.Doing{{Function: "(*raft).writeTermVote", Count: 400}}}
			})
		}},
		{"cpu", node0, func(s *Seen) { s.Servers[0].After.Varz.CPU = 195 }},
		{"store-removed", node0, emptied(true, "", time.Hour)},
		{"", nil, emptied(false, "", time.Hour)},    // its files are behind a link
		{"", nil, emptied(true, "/new", time.Hour)}, // its configuration was changed for the next start
		{"", nil, emptied(true, "", time.Second)},   // its streams were made after the directory was read
		{"max-connections", node0, func(s *Seen) { s.Servers[0].After.Varz.Connections, s.Servers[0].After.Varz.MaxConnections = 3, 3 }},
		{"log-blocked", node0, func(s *Seen) { both(&s.Servers[0], atLog(1)) }},
		{"", nil, func(s *Seen) { both(&s.Servers[0], atLog(60)) }}, // it traces every message
		{"frozen", node0, func(s *Seen) { s.Servers[0].Process = &host.Server{Frozen: true} }},
		{"limit-reached", node0, func(s *Seen) { // there is room, and JetStream is on
			s.Servers[0].After.Jsz.Config.MaxStore = int64(s.Servers[0].After.Jsz.Store)
		}},
		{"", nil, func(s *Seen) { // one connection that was slow once
			i := slices.IndexFunc(s.Servers[0].After.Timings, func(t monitor.Timing) bool { return t.Endpoint == "varz" })
			s.Servers[0].After.Timings[i].Took = 1010 * time.Millisecond
		}},
		{"device", node0, func(s *Seen) { // the same twice
			both(&s.Servers[0], func(l *monitor.Look) {
				l.Timings[slices.IndexFunc(l.Timings, func(t monitor.Timing) bool { return t.Endpoint == "varz" })].Took = 1010 * time.Millisecond
			})
		}},
		{"account-miscounted", node0, func(s *Seen) { s.Servers[0].After.Jsz.Accounts[0].Store = 1 << 40 }},
		{"", nil, func(s *Seen) { // as much as the streams of all servers hold
			for _, w := range s.Servers {
				for _, stream := range w.After.Jsz.Accounts[0].Streams {
					s.Servers[0].After.Jsz.Accounts[0].Store += stream.State.Bytes
				}
			}
		}},
		{"memory", node0, func(s *Seen) {
			limit := s.Servers[0].After.Varz.Memory + 1
			s.Servers[0].After.Varz.MemoryLimit = &limit
		}},
		{"server-gone", nil, func(s *Seen) { // it does not answer, and the leader has not heard of it
			gone := s.Servers[2].Name()
			s.Servers = s.Servers[:2]
			for _, w := range s.Servers {
				for i, r := range w.After.Jsz.Meta.Replicas {
					if r.Name == gone {
						w.After.Jsz.Meta.Replicas[i].Active = time.Hour
					}
				}
			}
		}},
		{"no-answer", node0, func(s *Seen) { // it is named by the others' routes
			hung := &monitor.Look{Server: "http://10.0.0.1:8222", Timings: []monitor.Timing{{Endpoint: "routez", Took: 4 * time.Second, Hung: true, Error: "x"}}}
			s.Servers[0].Before, s.Servers[0].After, s.Servers[0].Process, s.Servers[0].Around = hung, hung, nil, nil
		}},
		{"network", []string{"nats-1"}, func(s *Seen) {
			routes := s.Servers[1].After.Routes
			routes.Routes = slices.DeleteFunc(routes.Routes, func(r monitor.Route) bool { return r.Remote == "nats-2" })
			for _, w := range s.Servers { // the leader has never heard the name of one that it has no route to
				for i, r := range w.After.Jsz.Meta.Replicas {
					if r.Name == "nats-2" {
						w.After.Jsz.Meta.Replicas[i] = monitor.Replica{Name: "Server name unknown at this time (peerID: x)", Offline: true, Active: time.Hour}
					}
				}
			}
		}},
		{"network", allNodes, func(s *Seen) { // to and from nats-1
			for i, w := range s.Servers {
				s.Servers[i].Around = nil
				for j, r := range w.After.Routes.Routes {
					if i == 1 || r.Remote == "nats-1" {
						w.After.Routes.Routes[j].RTT = "250ms"
					}
				}
			}
		}},
		{"network", []string{"nats-0", "nats-1"}, func(s *Seen) { // one route of the pool
			for i, w := range s.Servers[:2] {
				routes := w.After.Routes.Routes
				s.Servers[i].Around, routes[slices.IndexFunc(routes, func(r monitor.Route) bool { return r.Remote == allNodes[1-i] })].RTT = nil, "250ms"
			}
		}},
		{"network", []string{"nats-1"}, func(s *Seen) { // no other ping is known
			for i, w := range s.Servers {
				for j := range w.After.Routes.Routes {
					s.Servers[i].Around, w.After.Routes.Routes[j].RTT = nil, ""
				}
			}
			s.Servers[1].After.Routes.Routes[0].RTT = "250ms"
		}},
		{"", nil, func(s *Seen) { // the other pings between the two were fast
			s.Servers[1].Around, s.Servers[1].After.Routes.Routes[0].RTT = nil, "250ms"
		}},
		{"", nil, waiting(0, 50<<20)}, // for a moment
		{"network", []string{"nats-1"}, waiting(2<<20, 50<<20)},
		{"network", []string{"nats-1"}, waiting(0, 0)},
		{"meta-layer", allNodes, func(s *Seen) {
			for i := range s.Servers {
				both(&s.Servers[i], func(l *monitor.Look) { l.Jsz.Meta.Leader, l.Jsz.Meta.Replicas = "", nil })
			}
		}},
		{"unknown", []string{"nats-1"}, func(s *Seen) {
			look := s.Servers[1].After
			i := slices.IndexFunc(look.Timings, func(t monitor.Timing) bool { return t.Endpoint == "jsz" })
			look.Timings[i].Hung, look.Jsz = true, nil
		}},
		{"catch-up", node0, func(s *Seen) {
			s.Servers[0].After.Queues = map[string]monitor.Queue{"[ACC:A] stream 'S' snapshot": {Pending: 36_605}}
		}},
	} {
		t.Run(test.cause, func(t *testing.T) {
			seen := seenOf(t, "healthy")
			test.change(seen)
			found := Check(seen).Findings
			if test.cause == "" && len(found) == 0 {
				return
			}
			if len(found) == 0 || found[0].Name != test.cause || test.nodes != nil && !slices.Equal(found[0].Nodes, test.nodes) {
				t.Errorf("%+v", found)
			}
		})
	}
}

// TestLogsBesideServers: what logs tell is failing while it goes on, and a warning once it is
// over and the servers show nothing of it.
func TestLogsBesideServers(t *testing.T) {
	for ago, want := range map[time.Duration]results.Status{time.Minute: results.Fail, time.Hour: results.Warn} {
		seen := seenOf(t, "cpu")
		failing := &finding.Finding{Name: "apply-queue", Storage: true, Status: results.Fail, Until: seen.At.Add(-ago)}
		seen.Logs = &logs.Diagnosis{Status: results.Fail, Findings: []*finding.Finding{failing}}
		c := Check(seen)
		if c.Status != want || c.Findings[0].Name != failing.Name || c.Findings[1].Name != "cpu" {
			t.Errorf("%v ago: %s, %+v", ago, c.Status, c.Findings)
		}
	}
}

// TestPassingTrouble: a server that was healthy in the first look warns, as a new consumer is not current
// for a moment; one that was not is unknown.
func TestPassingTrouble(t *testing.T) {
	for lasts, want := range map[bool]results.Status{false: results.Warn, true: results.Inconclusive} {
		seen := seenOf(t, "healthy")
		said := &monitor.Health{Status: "unavailable", Error: "JetStream consumer 'A > ORDERS > new' is not current: group node unhealthy"}
		seen.Servers[0].After.Health = said
		if lasts {
			seen.Servers[0].Before.Health = said
		}
		if c := Check(seen); c.Status != want || len(c.Findings) != 1 || !strings.Contains(c.Findings[0].For[0], said.Error) {
			t.Errorf("lasts %v: %s, %+v", lasts, c.Status, c.Findings)
		}
	}
}

// TestPlainServer: a server without JetStream is not one that lost it.
func TestPlainServer(t *testing.T) {
	seen := seenOf(t, "healthy")
	seen.Servers = seen.Servers[:1]
	seen.Servers[0].After.Jsz = &monitor.Jsz{Disabled: true}
	if found := Check(seen).Findings; len(found) > 0 {
		t.Errorf("%+v", found)
	}
}

// TestEveryCheckup: none is kept that no row asks.
func TestEveryCheckup(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(checkups, "*.tar.zst"))
	if err != nil || len(files) == 0 {
		t.Fatal(len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".tar.zst")
		if !slices.ContainsFunc(clusters, func(c recordedCluster) bool { return c.name == name }) {
			t.Errorf("%s is in no table", name)
		}
	}
}

// TestFullVolume: whether a volume is full does not depend on who looks, nor on how large the
// store is.
func TestFullVolume(t *testing.T) {
	for _, test := range []struct {
		name string
		free system.Free
		full bool
	}{
		{"2 of 100 MiB", system.Free{Bytes: 22 << 20 / 10, Size: 100 << 20}, true},
		{"2 % of a large one", system.Free{Bytes: 20 << 30, Size: 1 << 40}, true},
		{"4 %", system.Free{Bytes: 41 << 30, Size: 1 << 40}, false},
		{"no inodes", system.Free{Bytes: 1 << 39, Size: 1 << 40, InodesKnown: true, Inodes: 9}, true},
		{"inodes of which no number is known", system.Free{Bytes: 1 << 39, Size: 1 << 40}, false},
	} {
		small := &storedir.Store{Bytes: 977 << 10}
		on := system.Volume{Path: "/data", MountPoint: "/data", FileSystem: "xfs"}
		on.SizeBytes, on.AvailableBytes, on.FreeBytes = test.free.Size, test.free.Bytes, test.free.Bytes
		on.Inodes, on.InodesFree = 0, 0
		if test.free.InodesKnown {
			on.Inodes, on.InodesFree = 1e6, test.free.Inodes
		}
		inspected, examined := store.Inspect(small, store.Volume{Free: &test.free}), machine.Examine(on, host.Facts{})
		running := seenOf(t, "healthy")
		running.Servers[0].Process.Store = &host.Store{Used: small.Bytes, Available: test.free.Bytes, VolumeSize: test.free.Size, Inodes: test.free.Inodes, InodesKnown: test.free.InodesKnown}
		want := map[bool]results.Status{true: results.Fail, false: results.Pass}[test.full]
		for who, got := range map[string]results.Status{
			"inspect": inspected.Status, "facts": examined.Status, "doctor, of a store": Check(&Seen{Store: inspected, Facts: examined, Logs: &logs.Diagnosis{Verdict: results.Pass}}).Status, "doctor, of a server": Check(running).Status,
		} {
			if got != want {
				t.Errorf("%s: %s says %s, want %s", test.name, who, got, want)
			}
		}
	}
}

// TestStopsAreShown: advice to stop a server says what that does to its groups, and that it is started
// again, also where it comes from a log, and how it is done in Kubernetes.
func TestStopsAreShown(t *testing.T) {
	seen := seenOf(t, "slow-one")
	advice := func() string {
		f := Check(seen).Findings[0]
		return strings.Join(append(f.Now, f.After...), "\n")
	}
	const again = "this ends the server, and a supervisor such as Kubernetes or systemd starts it again on the same volume"
	if text := advice(); !strings.Contains(text, ": `nats-server --signal ldm=16956`") || !strings.Contains(text, again) || !strings.Contains(text, "nats-0 may stop now: each of its") {
		t.Errorf("%s", text)
	}
	seen.Servers[0].Process, seen.Servers[0].After.Server = nil, "http://nats-0.nats-headless.prod.svc.cluster.local:8222"
	if text := advice(); !strings.Contains(text, ": `kubectl delete pod -n prod nats-0`") || !strings.Contains(text, again) || !strings.Contains(text, "`kubectl describe pod -n prod nats-0`; ") {
		t.Errorf("%s", text)
	}
	seen = seenOf(t, "healthy")
	seen.Logs = &logs.Diagnosis{Findings: []*finding.Finding{{Name: "io-error", Nodes: node0}}}
	if text := advice(); !strings.Contains(text, "nats-0 may stop now") {
		t.Errorf("%s", text)
	}
}

// TestLeadersAreMoved: others take over before a server is stopped, unless it shares nothing.
func TestLeadersAreMoved(t *testing.T) {
	f := Check(seenOf(t, "slow-one")).Findings[0]
	now := strings.Join(append(f.Now, f.After...), "\n")
	if move, end := strings.Index(now, "nats stream cluster step-down ORDERS-"), strings.Index(now, "--signal ldm="); move < 0 || end < move {
		t.Errorf("%s", now)
	}
	alone := seenOf(t, "slow-one")
	alone.Servers = alone.Servers[:1]
	alone.Servers[0].After.Varz.Cluster.Name = ""
	if now := strings.Join(Check(alone).Findings[0].Now, "\n"); strings.Contains(now, "step-down") || strings.Contains(now, "ldm") {
		t.Errorf("a server without others: %s", now)
	}
}

// TestSoon: what will fail soon is in the first line; what is to be changed one day is not.
func TestSoon(t *testing.T) {
	for about, want := range map[*finding.About]results.Status{
		finding.PromisedMore: results.Warn, finding.MaxFileStore: results.Warn, finding.TemporaryStore: results.Warn, finding.StoreWithoutVolume: results.Pass, finding.FUSE: results.Pass,
	} {
		seen := seenOf(t, "healthy")
		seen.Facts = &machine.Examination{Findings: []*finding.Finding{about.Says("this")}}
		if c := Check(seen); c.Status != want || strings.Contains(c.Page().Lines[0].Value, "this") != (want == results.Warn) {
			t.Errorf("%s: %s, %s", about.Name, c.Status, c.Page().Lines[0])
		}
	}
}

// TestProbeWithoutFlushes: a probe that measured nothing leaves even healthy servers unknown.
func TestProbeWithoutFlushes(t *testing.T) {
	seen := seenOf(t, "healthy")
	seen.Flushes = &results.Run{Incidents: []results.Incident{{Kind: results.ToolError, Detail: "file too large"}}}
	if c := Check(seen); c.Verdict != results.Inconclusive || !strings.Contains(c.Findings[0].What, "file too large") {
		t.Errorf("%s: %v", c.Verdict, c.Findings)
	}
}

// waiting lets 3 MiB wait for a route of nats-1, where so many did in the first look, and so many were sent since.
func waiting(before, sent int64) func(*Seen) {
	return func(s *Seen) {
		w := s.Servers[1]
		now := &w.After.Routes.Routes[0]
		first := &w.Before.Routes.Routes[slices.IndexFunc(w.Before.Routes.Routes, func(r monitor.Route) bool { return r.ID == now.ID })]
		first.Pending, now.Pending = before, 3<<20
		now.OutBytes = first.OutBytes - first.Pending + sent + now.Pending
	}
}
