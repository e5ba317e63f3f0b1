//go:build e2e

package running

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/evaluate"
)

// A request that got no answer may be committed after the cleanup, so the check must report it.
func TestUnansweredCreationIsReported(t *testing.T) {
	t.Parallel()
	login := monitor.Login{URL: runServer(t, "", `mappings { "$JS.API.STREAM.CREATE.*": "lost.$1" }`).ClientURL()}
	ctx, interrupt := context.WithCancel(t.Context())
	nc := client(t, login).Conn()
	_, err := nc.Subscribe("lost.*", func(*nats.Msg) { interrupt() })
	must(t, cmp.Or(err, nc.Flush()))
	req, notes := request(t), ""
	req.Observe = func(p runner.Progress) { notes += p.Note }
	if _, err := Check(ctx, login, req, confirmed); err == nil || !strings.Contains(notes, "may still appear") {
		t.Errorf("error %v, notes %q", err, notes)
	}
}

// Limits that a client can work within do not fail a server.
func TestCheckWithUnusualLimits(t *testing.T) {
	t.Parallel()
	login, _ := startServer(t, settings{jetStream: "limits { max_request_batch: 100, max_ack_pending: 50, duplicate_window: 1s }", limits: "max_bytes_required: true"})
	run, err := Check(t.Context(), login, request(t), confirmed)
	must(t, err)
	deliveries := run.Rounds.Readings(metrics.Delivery).Merged().Count()
	if deliveries == 0 || len(run.Incidents) > 0 || run.Cluster.MaxAckPending != 50 {
		t.Errorf("%d deliveries, incidents %+v, %+v", deliveries, run.Incidents, run.Cluster)
	}
}

// A server's default_max_consumers does not apply to the streams of a check, and the account's limit allows its own value.
func TestCheckWithConsumerLimits(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]settings{
		"server":  {jetStream: "limits { default_max_consumers: 1 }"},
		"account": {limits: "max_consumers: 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			login, _ := startServer(t, with)
			run, err := Check(t.Context(), login, request(t), confirmed)
			must(t, err)
			if len(run.Incidents) > 0 {
				t.Errorf("incidents %+v", run.Incidents)
			}
		})
	}
}

// A stream of the user that would store the messages of a check, their deliveries or the advisories gets none, in the
// same JetStream domain or behind a leaf node.
func TestCheckRefusesListeners(t *testing.T) {
	t.Parallel()
	for _, config := range []jetstream.StreamConfig{
		{Subjects: []string{"storebench.>"}},
		{Subjects: []string{"*.*.*.*"}, NoAck: true},
		{Subjects: []string{"*.*"}, NoAck: true},
		{Subjects: []string{">"}, NoAck: true},
	} {
		for _, domain := range []string{"hub", "edge"} {
			t.Run(config.Subjects[0]+" from "+domain, func(t *testing.T) {
				t.Parallel()
				hub := runServer(t, "domain: hub", `leafnodes { listen: "127.0.0.1:-1" }`)
				config := config
				config.Name = "ALL"
				js := client(t, monitor.Login{URL: hub.ClientURL()})
				_, err := js.CreateStream(t.Context(), config)
				must(t, err)
				target := hub
				if domain == "edge" {
					varz, err := hub.Varz(nil)
					must(t, err)
					target = runServer(t, "domain: edge", fmt.Sprintf(`leafnodes { remotes: [{url: "nats://127.0.0.1:%d"}] }`, varz.LeafNode.Port))
					for !target.GlobalAccount().SubscriptionInterest(strings.NewReplacer("*", "x", ">", "x").Replace(config.Subjects[0])) {
						time.Sleep(10 * time.Millisecond)
					}
				}
				req := request(t)
				req.AllowLive = true
				if _, err := Check(t.Context(), monitor.Login{URL: target.ClientURL()}, req, confirmed); !strings.Contains(fmt.Sprint(err), "a stream or a subscriber listens") {
					t.Errorf("got %v, want a refusal", err)
				}
				// The stream also stores what this test's own requests cause, so only the subjects tell.
				stream, err := js.Stream(t.Context(), config.Name)
				must(t, err)
				info, err := stream.Info(t.Context(), jetstream.WithSubjectFilter("storebench.>"))
				must(t, err)
				if len(info.State.Subjects) > 0 {
					t.Errorf("the user's stream stored %v", info.State.Subjects)
				}
			})
		}
	}
}

// A miss names the group that had it, and no other.
func TestFailureNamesItsGroup(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	req, sealed := mixedRequest(t), false
	req.Observe = func(p runner.Progress) {
		if p.Step != "workload" || p.Remaining > MinDuration || sealed { // wait for the end of the warm-up
			return
		}
		for info := range js.ListStreams(t.Context()).Info() {
			if config := info.Config; config.Retention == jetstream.WorkQueuePolicy {
				config.MaxMsgSize, sealed = 10, true
				if _, err := js.UpdateStream(t.Context(), config); err != nil {
					t.Error(err)
				}
			}
		}
	}
	run, err := Check(t.Context(), login, req, confirmed)
	must(t, err)
	var failed []string
	for _, f := range evaluate.Run(run).With(evaluate.Failed) {
		if f.Metric() == metrics.FailedPublishes {
			failed = append(failed, f.Scope)
		}
	}
	if left := streamNames(t, js); !slices.Equal(failed, []string{"jobs"}) || len(left) > 0 {
		t.Errorf("publishes failed in %q, want only jobs; streams left: %v", failed, left)
	}
}

// A check is not mistaken for a dead one if its first group is idle.
func TestCleanKeepsCheckWithIdleGroup(t *testing.T) {
	t.Parallel()
	login, _ := startServer(t, settings{})
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	req, kept := mixedRequest(t), 0
	req.Observe = func(p runner.Progress) {
		if p.Step == "workload" && ctx.Err() == nil {
			removed, active, err := Clean(ctx, login)
			kept = len(active)
			if len(removed) > 0 || err != nil {
				t.Errorf("removed %v, error %v", removed, err)
			}
			interrupt()
		}
	}
	_, err := Check(ctx, login, req, confirmed)
	if want := req.Profile.Workload.StreamCount() + 1; err != nil || kept != want {
		t.Errorf("kept %d streams, want %d; error %v", kept, want, err)
	}
}

// A group that publishes in only some rounds is evaluated, and one that publishes in none neither passes nor
// delays the end.
func TestCheckWithQuietGroups(t *testing.T) {
	t.Parallel()
	login, _ := startServer(t, settings{})
	req := request(t)
	req.Profile.Workload.Streams = []workload.StreamGroup{
		{Name: "busy", Count: 1, Rate: 50, Size: 100, Replicas: 1},
		{Name: "rare", Count: 1, Rate: 0.2, Size: 100, Replicas: 1},
		{Name: "daily", Count: 1, Rate: 1e-5, Size: 100, Replicas: 1},
	}
	run, err := Check(t.Context(), login, req, confirmed)
	must(t, err)
	var rare []metrics.Metric
	for _, f := range evaluate.Run(run).Findings {
		switch {
		case f.Outcome == evaluate.NotMeasured, f.Reason == evaluate.MissingRounds:
			t.Errorf("%s of %q is %s (%s)", f.ID(), f.Scope, f.Outcome, f.Reason)
		case f.Scope == "daily" && f.Metric() != metrics.LeadersLost:
			t.Errorf("%s of a group without publishes is %s", f.ID(), f.Outcome)
		case f.Scope == "rare":
			rare = append(rare, f.Metric())
		}
	}
	if !slices.Contains(rare, metrics.PublishAck) || !slices.Contains(rare, metrics.FailedPublishes) {
		t.Errorf("the group rare was evaluated on %q", rare)
	}
}
