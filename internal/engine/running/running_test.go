package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/monitor"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// runServer starts a server with JetStream and the given configuration. jetStream is added to its jetstream block.
func runServer(t *testing.T, jetStream, config string) *natsserver.Server {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nats.conf")
	must(t, os.WriteFile(path, fmt.Appendf(nil, "listen: \"127.0.0.1:-1\"\njetstream { store_dir: %q\n%s }\n%s", t.TempDir(), jetStream, config), 0o600))
	opts, err := natsserver.ProcessConfigFile(path)
	must(t, err)
	opts.NoLog, opts.NoSigs = true, true
	s, err := natsserver.NewServer(opts)
	must(t, err)
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("nats-server is not ready")
	}
	return s
}

func client(t *testing.T, login monitor.Login) jetstream.JetStream {
	t.Helper()
	js, err := monitor.ConnectJetStream(login)
	must(t, err)
	t.Cleanup(js.Conn().Close)
	return js
}

// settings are added to the configuration of a server, of its account, and of the user that runs the check.
type settings struct{ server, jetStream, limits, permissions string }

// startServer starts one server. It returns the login for the check, and a client without restrictions. The user
// other has an account of its own.
func startServer(t *testing.T, with settings) (monitor.Login, jetstream.JetStream) {
	t.Helper()
	s := runServer(t, "domain: hub\n"+with.jetStream, fmt.Sprintf(`%s
accounts {
	A { jetstream { %s }, users: [{user: admin, password: admin}, {user: app, password: hunter2, permissions { %s }}] }
	B { jetstream: enabled, users: [{user: other, password: other}] }
}`, with.server, with.limits, with.permissions))
	return monitor.Login{URL: s.ClientURL(), User: "app", Password: "hunter2"}, client(t, monitor.Login{URL: s.ClientURL(), User: "admin", Password: "admin"})
}

// confirmed is the footprint that a single server requires.
const confirmed units.Size = 4 << 20

var loadDefaultProfile = sync.OnceValues(func() (*profiles.Profile, error) { return profiles.Load(profiles.Default) })

// defaultProfile returns a copy of the default profile, whose workload the caller may change.
func defaultProfile(t *testing.T) *profiles.Profile {
	t.Helper()
	shared, err := loadDefaultProfile()
	must(t, err)
	profile := *shared
	profile.Workload = shared.Workload.Clone()
	return &profile
}

// request returns a request for two R1 streams.
func request(t *testing.T) engine.Request {
	t.Helper()
	profile := defaultProfile(t)
	g := &profile.Workload.Streams[0]
	g.Rate, g.Count, g.Consumers[0].Count, g.Replicas = 100, 2, 4, 1
	quiet := runner.Runner{Observe: func(runner.Progress) {}}
	return engine.Request{Profile: profile, Duration: MinDuration, Runner: quiet}
}

// mustCheck returns a check that has not connected.
func mustCheck(t *testing.T, req engine.Request) *check {
	t.Helper()
	c, err := newCheck(req, 0)
	must(t, err)
	return c
}

// defaultRequest returns a request for the default profile, with the given groups if there are any.
func defaultRequest(t *testing.T, groups ...workload.StreamGroup) engine.Request {
	t.Helper()
	profile := defaultProfile(t)
	if len(groups) > 0 {
		profile.Workload.Streams = groups
	}
	return engine.Request{Profile: profile}
}

func streamNames(t *testing.T, js jetstream.JetStream) (names []string) {
	t.Helper()
	list := js.StreamNames(t.Context())
	for name := range list.Name() {
		names = append(names, name)
	}
	must(t, list.Err())
	return names
}

// Each obstacle gets one line, and leaves no stream.
func TestCheckRefuses(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, server, jetStream, limits, permissions string
		change                                       func(*monitor.Login, *workload.StreamGroup)
		want                                         string
	}{
		{name: "password", change: func(l *monitor.Login, _ *workload.StreamGroup) { l.Password += "x" }, want: "rejected the credentials"},
		{name: "seed for a file name", change: func(l *monitor.Login, _ *workload.StreamGroup) { l.NKey = "SUhunter2" }, want: "cannot read the NKey file"},
		{name: "domain", change: func(l *monitor.Login, _ *workload.StreamGroup) { l.Domain = "edge" }, want: "check --js-domain"},
		{name: "replicas", change: func(l *monitor.Login, g *workload.StreamGroup) { l.Domain, g.Replicas, g.Rate = "hub", 3, 10 }, want: "too few servers can take 3 replicas"},
		{name: "payload", change: func(_ *monitor.Login, g *workload.StreamGroup) { g.Size = 2 << 20 }, want: "max_payload"},
		{name: "footprint", change: func(_ *monitor.Login, g *workload.StreamGroup) { g.Rate = 1000 }, want: "needs a footprint of 14 MiB on each server, and --max-footprint allows 4.0 MiB"},
		{name: "batch headers", server: "max_payload: 1024", change: func(_ *monitor.Login, g *workload.StreamGroup) { g.AtomicBatch = 4 }, want: "max_payload is 1024"},
		{name: "list", permissions: `publish: {deny: "$JS.API.STREAM.NAMES"}`, want: `no permission: Publish to "$JS.API.STREAM.NAMES`},
		{name: "streams", limits: "max_streams: 2", want: "max_streams allows 2 more streams"},
		{name: "storage", limits: "max_file: 2MB", want: "the account's max_file allows"},
		{name: "storage per stream", limits: "disk_max_stream_bytes: 1MB", want: "disk_max_stream_bytes allows"},
		{name: "server storage", jetStream: "max_file_store: 15MB", want: "cannot reserve 16.0 MiB of max_file_store"},
		{name: "consumers", limits: "max_consumers: 1", want: "the account's max_consumers is too low"},
		{name: "control line", server: "max_control_line: 200", change: func(l *monitor.Login, _ *workload.StreamGroup) { l.InboxPrefix = strings.Repeat("x", 200) }, want: "maximum control line"},
		{name: "publish", permissions: `publish: {deny: "storebench.>"}`, want: `no permission: Publish to "storebench.`},
		{name: "ack", permissions: `publish: {deny: "$JS.ACK.>"}`, want: `no permission: Publish to "$JS.ACK.`},
		{name: "delete", permissions: `publish: {deny: "$JS.API.STREAM.DELETE.*"}`, want: `no permission: Publish to "$JS.API.STREAM.DELETE.`},
		{name: "consume", permissions: `publish: {deny: "$JS.API.CONSUMER.>"}`, want: `no permission: Publish to "$JS.API.CONSUMER.`},
		{name: "get", permissions: `publish: {deny: "$JS.API.DIRECT.GET.*"}`, change: func(_ *monitor.Login, g *workload.StreamGroup) { g.GetRate = 1 }, want: `no permission: Publish to "$JS.API.DIRECT.GET.`},
		{name: "KV get", permissions: `publish: {deny: "$JS.API.DIRECT.GET.*.>"}`, change: func(_ *monitor.Login, g *workload.StreamGroup) { g.GetRate, g.Keys = 1, 10 }, want: `no permission: Publish to "$JS.API.DIRECT.GET.`},
		{name: "inbox", permissions: `subscribe: {deny: ">"}`, want: `no permission: Subscription to "_INBOX.`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			login, js := startServer(t, settings{tt.server, tt.jetStream, tt.limits, tt.permissions})
			req := request(t)
			if tt.change != nil {
				tt.change(&login, &req.Profile.Workload.Streams[0])
			}
			_, err := Check(t.Context(), login, req, confirmed)
			if text := fmt.Sprint(err); !strings.Contains(text, tt.want) || strings.Contains(text, "\n") || strings.Contains(text, "hunter2") {
				t.Errorf("got %v, want one line with %q", err, tt.want)
			}
			if left := streamNames(t, js); len(left) > 0 {
				t.Errorf("streams were left behind: %v", left)
			}
		})
	}
}

// A single server ignores the data of other accounts when it grants a reservation.
func TestSingleServerNeedsFootprint(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	if _, err := Check(t.Context(), login, request(t), 0); !strings.Contains(fmt.Sprint(err), "confirm with --max-footprint") {
		t.Errorf("got %v, want a refusal", err)
	}
	if left := streamNames(t, js); len(left) > 0 {
		t.Errorf("streams were left behind: %v", left)
	}
}

// A server handles API requests concurrently, so a delete that only tests a permission could remove a stream of
// that name which is created soon afterwards.
func TestNoStreamIsDeletedBeforeItsCreation(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	requests, err := js.Conn().SubscribeSync("$JS.API.STREAM.*.*")
	must(t, cmp.Or(err, js.Conn().Flush()))
	_, _ = Check(t.Context(), login, request(t), 0) // refused after its first stream
	var deleted []string
	for {
		m, err := requests.NextMsg(time.Minute)
		must(t, err)
		if name, ok := strings.CutPrefix(m.Subject, "$JS.API.STREAM.DELETE."); ok {
			deleted = append(deleted, name)
		}
		if name, ok := strings.CutPrefix(m.Subject, "$JS.API.STREAM.CREATE."); ok {
			if len(deleted) != 1 || deleted[0] == name {
				t.Errorf("deleted %v before creating %s, want one other name", deleted, name)
			}
			return
		}
	}
}

func TestOldServerIsRefused(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			fmt.Fprint(conn, `INFO {"version":"2.9.10","max_payload":1048576}`+"\r\nPONG\r\n")
			_, _ = io.Copy(io.Discard, conn)
		}
	}()
	login := monitor.Login{URL: "nats://" + listener.Addr().String()}
	_, checkErr := Check(t.Context(), login, request(t), confirmed)
	if _, _, cleanErr := Clean(t.Context(), login); !errors.Is(checkErr, errOldServer) || !errors.Is(cleanErr, errOldServer) {
		t.Errorf("check: %v; clean: %v", checkErr, cleanErr)
	}
}

func TestFitAccount(t *testing.T) {
	const mib = 1 << 20
	limits := func(store, perStream int64) jetstream.Tier {
		return jetstream.Tier{Limits: jetstream.AccountLimits{MaxStore: store, StoreMaxStreamBytes: perStream}}
	}
	unlimited, halfUsed := jetstream.AccountInfo{Tier: limits(-1, -1)}, limits(3000*mib, -1)
	halfUsed.Store = 1500 * mib
	halfUsedTier := limits(3000*mib, -1)
	halfUsedTier.Store = 3 * 1500 * mib
	for _, tt := range []struct {
		name               string
		rate               float64
		change             func(*check)
		info               jetstream.AccountInfo
		footprint, reserve int64 // MiB; 0 is a refusal
		cached             bool  // blocks are deleted before writeback
	}{
		{name: "the default workload", rate: 1000, info: unlimited, footprint: 128, reserve: 512},
		{name: "all that is published", rate: 100, info: unlimited, footprint: 37, reserve: 512},
		{name: "Raft logs alone are too large", rate: 5000, info: unlimited},
		{name: "with the flag", rate: 5000, change: func(c *check) { c.maxFootprint = 300 * mib }, info: unlimited, footprint: 300, reserve: 1200, cached: true},
		{name: "--stored does not raise it", rate: 1000, change: func(c *check) { c.groups[0].Stored = 1 << 40 }, info: unlimited, footprint: 128, reserve: 512},
		{name: "small streams are the workload", rate: 1000, change: func(c *check) { c.groups[0].Config.MaxBytes = mib }, info: unlimited, footprint: 119, reserve: 512},
		{name: "account limit, for three copies", rate: 100, info: jetstream.AccountInfo{Tier: halfUsed}, footprint: 37, reserve: 400},
		{name: "account limit too low", rate: 1000, info: jetstream.AccountInfo{Tier: halfUsed}},
		{name: "tier, a third of whose reported usage counts", rate: 1000, info: jetstream.AccountInfo{Tiers: map[string]jetstream.Tier{"R3": halfUsedTier}}, footprint: 128, reserve: 512},
		{name: "limit per stream", rate: 100, info: jetstream.AccountInfo{Tier: limits(-1, 200*mib)}, footprint: 37, reserve: 200},
	} {
		req := defaultRequest(t)
		req.Profile.Workload.Streams[0].Rate = tt.rate
		c := mustCheck(t, req)
		if tt.change != nil {
			tt.change(c)
		}
		err := c.fitAccount(&tt.info, true)
		if tt.footprint == 0 && err != nil {
			continue
		}
		got := c.run.Cluster
		if err != nil || (got.Footprint+mib/2)/mib != tt.footprint || c.reserve != tt.reserve*mib || got.BlockSeconds > 0 != tt.cached {
			t.Errorf("%s: %+v, reserve %d MiB, error %v", tt.name, got, c.reserve/mib, err)
		}
	}
}

// A full leader rejects one message and steps down, and that message may be a round trip probe.
func TestRoundTripReportsFullStore(t *testing.T) {
	t.Parallel()
	_, js := startServer(t, settings{})
	_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "FILL"})
	must(t, err)
	ctx, abort := context.WithCancelCause(t.Context())
	defer abort(nil)
	c, s := &check{js: js, abort: abort}, &server{probe: &stream{subject: "FILL"}}
	c.probeRoundTrip(s)
	must(t, context.Cause(ctx))
	// A subscriber answers as a full server in a cluster does.
	_, err = js.Conn().Subscribe("full", func(m *nats.Msg) {
		_ = m.Respond([]byte(`{"error":{"code":503,"err_code":10023,"description":"insufficient resources"}}`))
	})
	must(t, err)
	c.probeRoundTrip(&server{probe: &stream{subject: "full"}})
	if stop, _ := errors.AsType[incident](context.Cause(ctx)); stop.kind != results.StoreFull {
		t.Errorf("stopped with %v, want a full store", context.Cause(ctx))
	}
}

// The load ends before a replica that stays behind can make the Raft logs outgrow the reservation.
func TestGuardStorage(t *testing.T) {
	for behind, stops := range map[time.Duration]bool{0: false, 10 * time.Second: false, 10 * time.Minute: true} {
		ctx, abort := context.WithCancelCause(t.Context())
		c := mustCheck(t, defaultRequest(t))
		c.abort, c.reserve, c.streams = abort, 512<<20, []*stream{{}}
		if behind > 0 {
			c.streams[0].degradedSince = time.Now().Add(-behind)
		}
		c.guardStorage(ctx, false)
		if stopped := ctx.Err() != nil; stopped != stops {
			t.Errorf("behind for %v: stopped with %v", behind, context.Cause(ctx))
		}
		abort(nil)
	}
}

// Clean needs all three marks of a run, and keeps the streams of a check that is running.
func TestClean(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	owned := map[string]string{ownerKey: "DEAD"}
	for _, config := range []jetstream.StreamConfig{
		{Name: "STOREBENCH-DEAD-0", Subjects: []string{"storebench.D.E.A.D.0.>"}, Metadata: owned},
		{Name: "STOREBENCH-DEAD-1", Subjects: []string{"storebench.D.E.A.D.1.>"}},
		{Name: "STOREBENCH-DEAD-2", Subjects: []string{"orders.>"}, Metadata: owned},
		{Name: "COPY", Subjects: []string{"storebench.D.E.A.D.3.>"}, Metadata: owned},
	} {
		_, err := js.CreateStream(t.Context(), config)
		must(t, err)
	}
	removed, active, err := Clean(t.Context(), login)
	must(t, err)
	if left := streamNames(t, js); !slices.Equal(removed, []string{"STOREBENCH-DEAD-0"}) || len(active) > 0 || len(left) != 3 {
		t.Errorf("removed %v, active %v, left %v", removed, active, left)
	}
}

func TestSupervise(t *testing.T) {
	failure := errors.New("no leader")
	unconnected, err := jetstream.New(&nats.Conn{})
	must(t, err)
	for _, tt := range []struct {
		name   string
		live   bool
		millis []time.Duration // the ack latency in each second; 0 is a failure
		want   string
	}{
		{"slow but not live", false, []time.Duration{1, 900, 900}, "<nil>"},
		{"steady", true, []time.Duration{80, 90, 120}, "<nil>"},
		{"slower, but still fast", true, []time.Duration{1, 10, 40}, "<nil>"},
		{"slowed down", true, []time.Duration{10, 20, 70}, "acks slowed down"},
		{"gets slowed down", true, []time.Duration{10, 20, 70}, "gets slowed down"},
		{"gets failed a round ago", false, make([]time.Duration, 12), errFailFast.Error()},
		{"recent failure", false, []time.Duration{1, 0, 1}, "<nil>"},
		{"failure a round ago", false, append([]time.Duration{0}, slices.Repeat([]time.Duration{1}, 11)...), errFailFast.Error()},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, abort := context.WithCancelCause(t.Context())
			defer abort(nil)
			c := mustCheck(t, request(t))
			c.abort, c.rounds = abort, newSchedule(time.Now().Add(-time.Second), 0, time.Minute)
			c.publisher.Clients = []jetstream.JetStream{unconnected}
			c.req.AllowLive, c.req.FailFast = tt.live, true
			requests := &c.totals.publishes
			if strings.HasPrefix(tt.name, "gets") {
				requests = &c.totals.gets
			}
			go c.supervise(ctx)
			for _, latency := range tt.millis {
				requests.add(&c.rounds, time.Now().Add(-latency*time.Millisecond), map[bool]error{true: failure}[latency == 0])
				time.Sleep(time.Second)
				synctest.Wait()
			}
			if got := context.Cause(ctx); !strings.HasPrefix(fmt.Sprint(got), tt.want) {
				t.Errorf("%s: stopped with %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

// An operation belongs to the round in which it was due, however late it ends.
func TestSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		rounds := newSchedule(begin, time.Second, 50*time.Second)
		var s series
		s.add(&rounds, begin, time.Second, nil) // warm-up
		s.add(&rounds, begin.Add(44*time.Second), time.Second, nil)
		s.add(&rounds, begin.Add(44*time.Second), time.Second, errors.New("rejected"))
		s.add(&rounds, begin.Add(2*time.Second), 43*time.Second, nil)
		s.add(&rounds, begin.Add(2*time.Second), 5*time.Second, nats.ErrTimeout)
		c := &check{run: &results.Run{}, rounds: rounds}
		c.recordSeries(stepWorkload, metrics.PublishAck, "", &s)
		all := c.run.Rounds.Readings(metrics.PublishAck)
		if len(all) != 2 || all[1].Start.Sub(all[0].Start) != 40*time.Second {
			t.Fatalf("got %+v, want the first and the last of five rounds", all)
		}
		first, last := all[0].Latency, all[1].Latency
		if first.Max() != 43 || first.Unfinished != 1 || last.Failed != 1 || all.Merged().Count() != 2 {
			t.Errorf("first round %+v, last round %+v", first, last)
		}
	})
}

// A request that fails shows neither a listener nor its absence.
func TestLostConnectionIsNoListener(t *testing.T) {
	t.Parallel()
	_, js := startServer(t, settings{})
	js.Conn().Close()
	c := &check{js: js, subject: subjectOf("TOKEN")}
	if err := c.refuseListeners(t.Context()); !errors.Is(err, nats.ErrConnectionClosed) {
		t.Errorf("got %v, want the connection's error", err)
	}
}

// On a live account, the first failed publish ends the load, even while it is still rising.
func TestLiveLoadStopsAtFailure(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	req := request(t)
	req.AllowLive, req.Profile.Workload.Streams[0].Consumers = true, nil // they would report their deletion
	req.Observe = func(p runner.Progress) {
		if p.Step != "workload" {
			return
		}
		for name := range js.StreamNames(t.Context()).Name() {
			_ = js.DeleteStream(t.Context(), name) // the result shows whether one was deleted
		}
	}
	run, err := Check(t.Context(), login, req, confirmed)
	must(t, err)
	if len(run.Incidents) != 1 || run.Incidents[0].Kind != results.LiveImpact || evaluate.Run(run).Status < results.Inconclusive {
		t.Errorf("incidents %+v, verdict %v", run.Incidents, evaluate.Run(run).Status)
	}
}

// mixedRequest returns a request for an idle group, a stream, a work queue and a KV bucket, all R1.
func mixedRequest(t *testing.T) engine.Request {
	t.Helper()
	req := request(t)
	req.Profile.Workload.Streams = []workload.StreamGroup{
		{Name: "idle", Count: 2, Size: 1, Replicas: 1, Consumers: []workload.ConsumerGroup{{Count: 2}}},
		{
			Name: "events", Count: 2, Rate: 60, Size: 2 << 10, Replicas: 1,
			Consumers: []workload.ConsumerGroup{{Count: 4, Fanout: 2}, {Count: 2}},
		},
		{
			Name: "jobs", Count: 1, Rate: 20, Size: 100, Replicas: 1, Consumers: []workload.ConsumerGroup{{Count: 2}},
			Config: workload.StreamConfig{Retention: workload.RetentionWorkQueue},
		},
		{Name: "kv", Count: 1, Rate: 10, Size: 100, Replicas: 1, Config: workload.StreamConfig{MaxMsgsPerSubject: 1}},
	}
	if invalid := req.Profile.Workload.Validate(); len(invalid) > 0 {
		t.Fatal(invalid)
	}
	return req
}
