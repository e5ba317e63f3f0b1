package servers

import (
	"archive/tar"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
	"storebench/results/measure"
)

// bundleDir holds recordings of real clusters with known faults; see its README.md.
const bundleDir = "../testdata/bundles"

// bundles maps each recording to its expected outcome.
var bundles = map[string]string{
	"healthy":                "clear none",
	"slow-one":               "failing yes slow slow-storage nats-0",
	"slow-all":               "failing yes slow slow-storage nats-0 nats-1 nats-2",
	"slow-all-2.12.4":        "failing yes slow slow-storage nats-0 nats-1 nats-2",
	"hung-one":               "failing yes slow hung-volume nats-0",
	"hung-one-2.12.4":        "failing yes slow hung-volume nats-0",
	"throttle":               "failing yes slow io-throttled nats-0",
	"throttle-2.12.4":        "failing yes slow io-throttled nats-0",
	"semaphore":              "failing yes slow io-semaphore nats-0 nats-1 nats-2",
	"full":                   "failing likely full jetstream-disabled nats-0",
	"cpu":                    "failing none cpu cpu-quota nats-0 nats-1 nats-2",
	"route":                  "failing none network route-down nats-0 nats-1",
	"route-pooled":           "failing none network route-down nats-0 nats-1",
	"route-system":           "failing none network route-down nats-0 nats-1",
	"route-no-leader":        "failing none network route-down nats-0 nats-1",
	"route-no-leader-2.12.4": "failing none network route-down nats-0 nats-1",
	"stream":                 "failing none overload stream-overload nats-1",
	"stream-leader-behind":   "failing none overload stream-overload nats-0",
}

func readBundle(t *testing.T, name string) []Sample {
	t.Helper()
	file, err := os.Open(filepath.Join(bundleDir, name+".tar.zst"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for archive := tar.NewReader(r); ; {
		header, err := archive.Next()
		if err != nil {
			t.Fatal(err)
		}
		if header.Name == "evidence.json" {
			var bundle struct{ Servers []Sample }
			if err := json.NewDecoder(archive).Decode(&bundle); err != nil {
				t.Fatal(err)
			}
			return bundle.Servers
		}
	}
}

// diagnose validates all findings and returns the report.
func diagnose(t *testing.T, samples []Sample) *diagnosis.Report {
	t.Helper()
	a := Analyze(samples, time.Time{})
	for _, f := range a.Findings {
		if err := f.Validate(); err != nil {
			t.Error(err)
		}
	}
	return diagnosis.New(diagnosis.Node{Name: "host"}, a)
}

// checkOutcome compares the severity, answer, kind or cause, first finding and nodes of the report.
func checkOutcome(t *testing.T, samples []Sample, want string) *diagnosis.Report {
	t.Helper()
	r := diagnose(t, samples)
	got := fmt.Sprintf("%s %s %s%s", r.Severity, r.Storage, r.Kind, r.Cause)
	if len(r.Findings) > 0 {
		got += " " + r.Findings[0].ID + " " + strings.Join(r.Nodes, " ")
	}
	if got = strings.Join(strings.Fields(got), " "); got != want {
		t.Errorf("got %q, want %q: %q", got, want, r.Evidence)
	}
	return r
}

func TestBundles(t *testing.T) {
	if files, _ := filepath.Glob(filepath.Join(bundleDir, "*.tar.zst")); len(files) != len(bundles) {
		t.Errorf("%d recordings, but %d expected outcomes", len(files), len(bundles))
	}
	for name, want := range bundles {
		t.Run(name, func(t *testing.T) {
			samples := readBundle(t, name)
			r := checkOutcome(t, samples, want)
			var text strings.Builder
			if err := r.Page(true).Text(&text); err != nil {
				t.Fatal(err)
			}
			t.Log("\n" + text.String())
			for _, f := range r.Findings {
				otherKind := f.Kind != "" && f.Kind != r.Kind
				blamesStorage := f.ID == "unhealthy" && f.Storage != diagnosis.Unknown
				if otherKind || blamesStorage {
					t.Errorf("unexpected finding %+v", f)
				}
			}
			Redact(samples)
			checkOutcome(t, samples, want)
			if data, _ := json.Marshal(samples); strings.Contains(string(data), "ORDERS") || strings.Contains(string(data), "BENCH") {
				t.Error("redacted samples contain a name")
			}
		})
	}
}

// Without process and device statistics, an answer may be weaker but never wrong.
func TestBundlesFromAnotherMachine(t *testing.T) {
	for name, local := range bundles {
		samples := readBundle(t, name)
		for i := range samples {
			samples[i].Process, samples[i].System = nil, nil
		}
		r := diagnose(t, samples)
		blamed, isStorage := r.Storage == diagnosis.Yes || r.Storage == diagnosis.Likely, !strings.Contains(local, "none")
		if blamed != isStorage || (r.Severity == diagnosis.Clear) != (name == "healthy") {
			t.Errorf("%s: %s %s: %q", name, r.Severity, r.Headline, r.Evidence)
		}
		t.Logf("%s: %s", name, r.Headline)
	}
}

// Each cluster is analyzed separately, even if server names repeat.
func TestTwoClusters(t *testing.T) {
	for name, alone := range bundles {
		samples := readBundle(t, "healthy")
		for _, s := range readBundle(t, name) {
			for _, snap := range []*monitor.Snapshot{s.Before, s.After} {
				if snap.Varz != nil {
					snap.Varz.ID, snap.Varz.Cluster.Name = "W"+snap.Varz.ID, "west"
				}
			}
			samples = append(samples, s)
		}
		checkOutcome(t, samples, strings.ReplaceAll(alone, "nats-", "west/nats-"))
	}
}

func TestNoData(t *testing.T) {
	checkOutcome(t, nil, "unknown unknown")
	checkOutcome(t, []Sample{{}}, "unknown unknown")
}

// TestRules injects conditions that no recording has into the healthy one. nats-0 is s[0].
func TestRules(t *testing.T) {
	both := func(change func(*monitor.Snapshot)) func([]Sample) {
		return func(s []Sample) { change(s[0].Before); change(s[0].After) }
	}
	all := func(changes ...func([]Sample)) func([]Sample) {
		return func(s []Sample) {
			for _, change := range changes {
				change(s)
			}
		}
	}
	timing := func(snap *monitor.Snapshot, endpoint string) *monitor.Timing {
		return &snap.Timings[slices.IndexFunc(snap.Timings, func(t monitor.Timing) bool { return t.Endpoint == endpoint })]
	}
	health := func(reason string) func([]Sample) {
		return both(func(s *monitor.Snapshot) { s.Health = &monitor.Health{Error: reason} })
	}
	store := func(store host.Store) func([]Sample) { return func(s []Sample) { s[0].Process.Store = &store } }
	emptyStore := func(subdir string, age time.Duration) func([]Sample) {
		return func(s []Sample) {
			dir := strings.TrimSuffix(s[0].After.Varz.JetStream.Config.StoreDir, "/jetstream") + subdir
			s[0].Process = &host.Server{StoreDir: dir, Store: &host.Store{Empty: true, Available: 1 << 30}}
			both(func(snap *monitor.Snapshot) {
				for i := range snap.Jsz.Accounts[0].Streams {
					snap.Jsz.Accounts[0].Streams[i].Created = s[0].Before.Jsz.Now.Add(-age)
				}
			})(s)
		}
	}
	logging := func(cpu float64) func([]Sample) {
		return both(func(s *monitor.Snapshot) {
			s.Varz.CPU, s.Stacks = cpu, &monitor.Stacks{Disk: monitor.Sites{{Function: "(*Server).Warnf.func1", Count: 1}}}
		})
	}
	setRTT := func(rtt string, routes ...*monitor.Route) {
		for _, r := range routes {
			r.RTT = rtt
		}
	}
	routeTo := func(s []Sample, from int, to string) *monitor.Route {
		s[from].System = nil
		routes := s[from].After.Routes.Routes
		return &routes[slices.IndexFunc(routes, func(r monitor.Route) bool { return r.Remote == to })]
	}
	sendBuffer := func(pendingBefore, sent int64) func([]Sample) {
		return func(s []Sample) {
			after, routes := routeTo(s, 0, "nats-1"), s[0].Before.Routes.Routes
			before := &routes[slices.IndexFunc(routes, func(r monitor.Route) bool { return r.ID == after.ID })]
			before.Pending, after.Pending = pendingBefore, 3<<20
			after.OutBytes = before.OutBytes - before.Pending + sent + after.Pending
		}
	}
	walError := func(s []Sample) { s[0].After.Groups["G"] = monitor.Group{WriteError: map[string]any{"Path": "SECRET"}} }
	highCPU := func(s []Sample) { s[0].After.Varz.CPU = 195 }
	highMemory := func(s []Sample) { s[0].After.Varz.MemoryLimit = &s[0].After.Varz.Memory }
	catchup := func(s []Sample) {
		s[0].After.Queues = map[string]monitor.Queue{"[ACC:SECRET] stream 'SECRET' snapshot": {Pending: 36_605}, "[ACC:A] stream mirror 'M' of 'SECRET' msgs": {Pending: 1}}
	}
	ingest := both(func(s *monitor.Snapshot) {
		s.Queues = map[string]monitor.Queue{"[ACC:A] stream 'S' messages": {Pending: 9000}}
	})
	notCurrent := health("JetStream is not current with the meta leader")

	for name, tt := range map[string]struct {
		change func([]Sample)
		want   string
	}{
		"WAL error":                {walError, "failing likely io-error write-error nats-0"},
		"WAL error with low space": {all(walError, store(host.Store{Available: 20 << 30, VolumeSize: 1 << 40})), "failing yes full volume-full nats-0"},
		"EIO":                      {health("JetStream stream 'SECRET > SECRET' write error: write /SECRET/1.blk: input/output error"), "failing yes io-error write-error nats-0"},
		"EROFS":                    {health("JetStream meta layer apply error: open /SECRET/1.blk: read-only file system"), "failing yes io-error write-error nats-0"},
		"ENOSPC":                   {health("JetStream stream 'A > S' write error: write /SECRET/1.blk: no space left on device"), "failing yes full volume-full nats-0"},
		"EACCES":                   {health("JetStream stream 'A > S' write error: open /SECRET/1.blk: permission denied"), "failing yes permission write-denied nats-0"},
		"stream not recovered":     {health("JetStream stream 'A > SECRET' could not be recovered"), "failing likely damaged stream-not-recovered nats-0"},
		"no free space":            {store(host.Store{VolumeSize: 1 << 30}), "failing yes full volume-full nats-0"},
		"2% free":                  {store(host.Store{Available: 20 << 30, VolumeSize: 1 << 40}), "warning yes full low-free-space nats-0"},
		"4% free":                  {store(host.Store{Available: 41 << 30, VolumeSize: 1 << 40}), "clear none"},
		"few inodes":               {store(host.Store{Available: 1 << 30, Inodes: 9, InodesKnown: true}), "warning yes full low-free-space nats-0"},
		"max_file_store":           {func(s []Sample) { s[0].After.Jsz.Config.MaxStore = int64(s[0].After.Jsz.Store) }, "failing yes full max-file-store nats-0"},
		"store removed":            {emptyStore("", time.Hour), "failing yes damaged store-missing nats-0"},
		"store_dir changed":        {emptyStore("/new", time.Hour), "clear none"},
		"streams are new":          {emptyStore("", time.Second), "clear none"},
		"frozen":                   {func(s []Sample) { s[0].Process.Frozen = true }, "failing yes slow frozen-file-system nats-0"},
		"semaphore before 2.12.14": {both(func(s *monitor.Snapshot) {
			s.Varz.DiskWait, s.Stacks = nil, &monitor.Stacks{Semaphore: monitor.Sites{{Count: 400}}}
		}), "failing yes slow io-semaphore nats-0"},
		"one slow response":  {func(s []Sample) { timing(s[0].After, "varz").Took = 1010 * time.Millisecond }, "clear none"},
		"two slow responses": {both(func(s *monitor.Snapshot) { timing(s, "varz").Took = 1010 * time.Millisecond }), "failing likely slow slow-storage nats-0"},
		"jsz hangs":          {func(s []Sample) { timing(s[0].After, "jsz").Hung, s[0].After.Jsz = true, nil }, "unknown unknown endpoint-timeout nats-0"},
		"no response": {both(func(s *monitor.Snapshot) {
			*s = monitor.Snapshot{Server: "http://10.0.0.1:8222", Timings: []monitor.Timing{{Endpoint: "routez", Took: 4 * time.Second, Hung: true, Error: "SECRET"}}}
		}), "unknown unknown unresponsive nats-0"},
		"log blocked":              {logging(1), "failing unknown log-blocked nats-0"},
		"trace logging":            {logging(60), "clear none"},
		"high CPU":                 {highCPU, "warning none cpu cpu-saturated nats-0"},
		"high CPU and unhealthy":   {all(highCPU, notCurrent), "failing none cpu cpu-saturated nats-0"},
		"high memory":              {highMemory, "warning none memory memory-limit nats-0"},
		"high memory and catch-up": {all(highMemory, catchup), "warning likely catchup-memory catchup-memory nats-0"},
		"catch-up":                 {catchup, "unknown unknown replica-lag nats-0"},
		"ingest backlog":           {ingest, "failing none overload stream-overload nats-0"},
		"ingest backlog, busy device": {all(ingest, func(s []Sample) {
			s[0].System.Device = &measure.Device{Name: "sda", Busy: 0.8, Writes: 1, WriteSeconds: 0.05}
		}), "unknown unknown backlog nats-0"},
		"lasting health failure": {notCurrent, "failing unknown unhealthy nats-0"},
		"new health failure":     {all(notCurrent, func(s []Sample) { s[0].Before.Health = &monitor.Health{Status: "ok"} }), "unknown unknown unhealthy nats-0"},
		"no meta leader":         {both(func(s *monitor.Snapshot) { s.Jsz.Meta.Leader = "" }), "failing unknown no-meta-leader nats-0"},
		"no route": {func(s []Sample) {
			s[0].After.Routes.Routes = slices.DeleteFunc(s[0].After.Routes.Routes, func(r monitor.Route) bool { return r.Remote == "nats-2" })
		}, "failing none network route-down nats-0"},
		"one slow ping":  {func(s []Sample) { setRTT("250ms", routeTo(s, 0, "nats-1")) }, "clear none"},
		"two slow pings": {func(s []Sample) { setRTT("250ms", routeTo(s, 0, "nats-1"), routeTo(s, 1, "nats-0")) }, "warning none network slow-route nats-0 nats-1"},
		"slow pings and unhealthy": {all(notCurrent, func(s []Sample) {
			setRTT("3s", routeTo(s, 0, "nats-1"), routeTo(s, 1, "nats-0"))
		}), "failing unknown unhealthy nats-0"},
		"send buffer drains":     {sendBuffer(0, 50<<20), "clear none"},
		"send buffer stays full": {sendBuffer(2<<20, 50<<20), "warning none network slow-route nats-0"},
		"send buffer is stuck":   {sendBuffer(0, 0), "warning none network slow-route nats-0"},
	} {
		t.Run(name, func(t *testing.T) {
			samples := readBundle(t, "healthy")
			tt.change(samples)
			checkOutcome(t, samples, tt.want)
			Redact(samples)
			checkOutcome(t, samples, tt.want)
			if data, _ := json.Marshal(samples); strings.Contains(string(data), "SECRET") {
				t.Error("redacted samples contain a name")
			}
		})
	}
}

// A hung disk on a server that was not queried must not give a clear result.
func TestUnsampledPeer(t *testing.T) {
	r := checkOutcome(t, readBundle(t, "hung-one")[1:], "unknown unknown peer-lag nats-1 nats-2")
	if !slices.Contains(r.NotChecked, "monitoring of nats-0") {
		t.Errorf("not checked: %q", r.NotChecked)
	}
}
