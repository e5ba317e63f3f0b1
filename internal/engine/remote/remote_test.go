package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startServer starts one server with an account that has the given limits and a user with the given
// permissions. It returns that user's login, and a client without restrictions.
func startServer(t *testing.T, limits, permissions string) (monitor.Login, jetstream.JetStream) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nats.conf")
	must(t, os.WriteFile(path, fmt.Appendf(nil, `listen: "127.0.0.1:-1"
jetstream { store_dir: %q, domain: hub }
accounts { A { jetstream { %s }, users: [{user: admin, password: admin}, {user: app, password: hunter2, permissions { %s }}] } }`,
		t.TempDir(), limits, permissions), 0o600))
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
	js, err := monitor.ConnectJetStream(monitor.Login{URL: s.ClientURL(), User: "admin", Password: "admin"})
	must(t, err)
	t.Cleanup(js.Conn().Close)
	return monitor.Login{URL: s.ClientURL(), User: "app", Password: "hunter2"}, js
}

// request returns a request for two R1 streams.
func request(t *testing.T) engine.Request {
	t.Helper()
	profile, err := profiles.Load(profiles.Default)
	must(t, err)
	w := &profile.Workload
	w.Rate, w.Streams, w.Consumers, w.Replicas = 100, 2, 4, 1
	return engine.Request{Options: engine.Options{Profile: profile}, Observe: func(runner.Progress) {}}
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
	for _, tt := range []struct {
		name, limits, permissions string
		change                    func(*monitor.Login, *profiles.Workload)
		want                      string
	}{
		{name: "password", change: func(l *monitor.Login, _ *profiles.Workload) { l.Password += "x" }, want: "rejected the credentials"},
		{name: "seed for a file name", change: func(l *monitor.Login, _ *profiles.Workload) { l.NKey = "SUhunter2" }, want: "cannot read the NKey file"},
		{name: "domain", change: func(l *monitor.Login, _ *profiles.Workload) { l.Domain = "edge" }, want: "check --js-domain"},
		{name: "replicas", change: func(l *monitor.Login, w *profiles.Workload) { l.Domain, w.Replicas = "hub", 3 }, want: "too few servers for 3 replicas"},
		{name: "payload", change: func(_ *monitor.Login, w *profiles.Workload) { w.MessageSize = 2 << 20 }, want: "max_payload"},
		{name: "streams", limits: "max_streams: 3", want: "allows 3 more streams"},
		{name: "storage", limits: "max_file: 2MB", want: "too little file storage"},
		{name: "consumers", limits: "max_consumers: 1", want: "maximum consumers"},
		{name: "publish", permissions: `publish: {deny: "storebench.>"}`, want: `no permission: Publish to "storebench.`},
		{name: "ack", permissions: `publish: {deny: "$JS.ACK.>"}`, want: `no permission: Publish to "$JS.ACK.`},
		{name: "delete", permissions: `publish: {deny: "$JS.API.STREAM.DELETE.*"}`, want: `no permission: Publish to "$JS.API.STREAM.DELETE.`},
		{name: "consume", permissions: `publish: {deny: "$JS.API.CONSUMER.>"}`, want: `no permission: Publish to "$JS.API.CONSUMER.`},
		{name: "inbox", permissions: `subscribe: {deny: ">"}`, want: `no permission: Subscription to "_INBOX.`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			login, js := startServer(t, tt.limits, tt.permissions)
			req := request(t)
			if tt.change != nil {
				tt.change(&login, &req.Profile.Workload)
			}
			_, err := Check(t.Context(), login, req, nil)
			if text := fmt.Sprint(err); !strings.Contains(text, tt.want) || strings.Contains(text, "\n") || strings.Contains(text, "hunter2") {
				t.Errorf("got %v, want one line with %q", err, tt.want)
			}
			if left := streamNames(t, js); len(left) > 0 {
				t.Errorf("streams were left behind: %v", left)
			}
		})
	}
}

func TestFitAccount(t *testing.T) {
	const mib = 1 << 20
	limits := func(store, perStream int64) jetstream.Tier {
		return jetstream.Tier{Limits: jetstream.AccountLimits{MaxStore: store, StoreMaxStreamBytes: perStream}}
	}
	halfUsed := limits(96*mib, -1)
	halfUsed.Store = 48 * mib
	for _, tt := range []struct {
		name     string
		rate     float64
		info     jetstream.AccountInfo
		want     int64
		wantNote bool
	}{
		{"what is published", 1024, jetstream.AccountInfo{Tier: limits(-1, -1)}, 25 * mib, false},
		{"default limit", 1 << 20, jetstream.AccountInfo{Tier: limits(-1, -1)}, 256 * mib, true},
		{"half of what is free, for three copies", 1024, jetstream.AccountInfo{Tier: halfUsed}, 2 * mib, true},
		{"tier", 1024, jetstream.AccountInfo{Tiers: map[string]jetstream.Tier{"R3": halfUsed}}, 6 * mib, true},
		{"limit per stream", 1024, jetstream.AccountInfo{Tier: limits(-1, 10*mib)}, 10 * mib, false},
	} {
		c := &check{req: request(t), run: &results.Run{}, publisher: &jsload.Publisher{Payload: make([]byte, 1024-recordOverhead)}}
		c.req.MaxDuration = 100*time.Second - rampTime
		c.w = jsload.Workload{Rate: tt.rate, Streams: 4, Stream: jetstream.StreamConfig{Replicas: 3, MaxAge: maxAge}}
		must(t, c.fitAccount(&tt.info))
		if got := c.w.Stream.MaxBytes; got != tt.want || len(c.run.Notes) > 0 != tt.wantNote {
			t.Errorf("%s: %d bytes and notes %q, want %d and a note: %v", tt.name, got, c.run.Notes, tt.want, tt.wantNote)
		}
	}
}

// Clean needs all three marks of a run, and keeps the streams of a check that is running.
func TestClean(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, "", "")
	owned := map[string]string{ownerKey: "DEAD"}
	for _, config := range []jetstream.StreamConfig{
		{Name: "STOREBENCH-DEAD-0", Subjects: []string{"storebench.DEAD.0.>"}, Metadata: owned},
		{Name: "STOREBENCH-DEAD-1", Subjects: []string{"storebench.DEAD.1.>"}},
		{Name: "STOREBENCH-DEAD-2", Subjects: []string{"orders.>"}, Metadata: owned},
		{Name: "COPY", Subjects: []string{"storebench.DEAD.3.>"}, Metadata: owned},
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

func TestCleanKeepsRunningCheck(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, "", "")
	ctx, interrupt := context.WithCancel(t.Context())
	req := request(t)
	req.Observe = func(p runner.Progress) {
		if p.Step == "workload" && ctx.Err() == nil {
			removed, active, err := Clean(ctx, login)
			if len(removed) > 0 || len(active) != 4 || err != nil {
				t.Errorf("removed %v, active %v, error %v; want four active streams", removed, active, err)
			}
			interrupt()
		}
	}
	run, err := Check(ctx, login, req, nil)
	must(t, err)
	if v := evaluate.Run(run); !run.Interrupted || v.Status < results.Inconclusive {
		t.Errorf("interrupted: %v, verdict %v", run.Interrupted, v.Status)
	}
	if left := streamNames(t, js); len(left) > 0 {
		t.Errorf("streams were left behind: %v", left)
	}
}

func TestSupervise(t *testing.T) {
	failure := errors.New("no leader")
	for _, tt := range []struct {
		name   string
		live   bool
		millis []time.Duration // the ack latency in each second; 0 is a failure
		want   error
	}{
		{"slow but not live", false, []time.Duration{1, 900, 900}, nil},
		{"steady", true, []time.Duration{80, 90, 120}, nil},
		{"slower, but still fast", true, []time.Duration{1, 10, 40}, nil},
		{"slowed down", true, []time.Duration{10, 20, 70}, errSlowed},
		{"recent failure", false, []time.Duration{1, 0, 1}, nil},
		{"failure a round ago", false, append([]time.Duration{0}, slices.Repeat([]time.Duration{1}, 11)...), errFailed},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, abort := context.WithCancelCause(t.Context())
			defer abort(nil)
			c := &check{req: request(t), abort: abort, publisher: &jsload.Publisher{}, rounds: newSchedule(time.Now().Add(-time.Second), 0, time.Minute)}
			c.req.AllowLive, c.req.FailFast = tt.live, true
			go c.supervise(ctx)
			for _, latency := range tt.millis {
				c.totals.addPublish(&c.rounds, time.Now().Add(-latency*time.Millisecond), map[bool]error{true: failure}[latency == 0])
				time.Sleep(time.Second)
				synctest.Wait()
			}
			if got := context.Cause(ctx); !errors.Is(got, tt.want) {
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
		time.Sleep(45 * time.Second)
		s.add(&rounds, begin, nil) // warm-up
		s.add(&rounds, begin.Add(44*time.Second), nil)
		s.add(&rounds, begin.Add(44*time.Second), errors.New("rejected"))
		s.add(&rounds, begin.Add(2*time.Second), nil)
		s.add(&rounds, begin.Add(2*time.Second), errors.New("timeout"))
		all := s.rounds(&rounds)
		if len(all) != 2 || all[1].Start.Sub(all[0].Start) != 40*time.Second {
			t.Fatalf("got %+v, want the first and the last of five rounds", all)
		}
		first, last := all[0].Distribution, all[1].Distribution
		if first.Max() != 43 || first.Unfinished != 1 || last.Failed != 1 || measure.MergedRounds(all).Count() != 2 {
			t.Errorf("first round %+v, last round %+v", first, last)
		}
	})
}

// A stream of the user that would store the messages of a check gets none.
func TestCheckRefusesOverlap(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, "", "")
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ALL", Subjects: []string{"storebench.>"}})
	must(t, err)
	req := request(t)
	req.AllowLive = true
	if _, err := Check(t.Context(), login, req, nil); !strings.Contains(fmt.Sprint(err), "another stream listens") {
		t.Errorf("got %v, want a refusal", err)
	}
	info, err := stream.Info(t.Context())
	must(t, err)
	if info.State.LastSeq > 0 {
		t.Errorf("the user's stream stored %d messages", info.State.LastSeq)
	}
}

// On a live account, the first failed publish ends the load, even while it is still rising.
func TestLiveLoadStopsAtFailure(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, "", "")
	req := request(t)
	req.AllowLive = true
	req.Observe = func(p runner.Progress) {
		if p.Step != "workload" {
			return
		}
		for name := range js.StreamNames(t.Context()).Name() {
			_ = js.DeleteStream(t.Context(), name) // the result shows whether one was deleted
		}
	}
	run, err := Check(t.Context(), login, req, nil)
	must(t, err)
	if len(run.Incidents) != 1 || run.Incidents[0].Kind != results.LiveImpact || evaluate.Run(run).Status < results.Inconclusive {
		t.Errorf("incidents %+v, verdict %v", run.Incidents, evaluate.Run(run).Status)
	}
}
