//go:build e2e || race

package running

// These tests wait for a real server. Together they run all goroutines of a check, so the race detector runs them too.

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// Each group that publishes has its own measurements and findings. An idle group has its streams and consumers.
func TestCheckWithSeveralGroups(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	req, consumers := mixedRequest(t), 0
	req.Observe = func(p runner.Progress) {
		if p.Step != "workload" || consumers > 0 {
			return
		}
		for info := range js.ListStreams(t.Context()).Info() {
			consumers += info.State.Consumers
			if limit := info.Config.MaxBytes; limit <= 0 || limit > int64(confirmed) || info.Config.MaxAge != maxAge {
				t.Errorf("stream %s has max_bytes %d and max_age %v", info.Config.Name, limit, info.Config.MaxAge)
			}
		}
	}
	run, err := Check(t.Context(), login, req, confirmed)
	must(t, err)
	if left := streamNames(t, js); len(left) > 0 || len(run.Incidents) > 0 || consumers != 10 {
		t.Errorf("%d consumers, incidents %+v, streams left: %v", consumers, run.Incidents, left)
	}

	publishing, findings := []string{"events", "jobs", "kv"}, evaluate.Run(run).Findings
	for _, metric := range []metrics.Metric{metrics.PublishAck, metrics.FailedPublishes, metrics.Undelivered} {
		var evaluated []string
		for _, f := range findings {
			if f.Metric() == metric && f.Value != nil {
				evaluated = append(evaluated, f.Scope)
			}
		}
		slices.Sort(evaluated)
		if !slices.Equal(evaluated, publishing) {
			t.Errorf("%s was evaluated for %q, want %q", metric, evaluated, publishing)
		}
	}
	for _, f := range findings {
		if f.Outcome == evaluate.NotMeasured {
			t.Errorf("%s of %q was not measured", f.ID(), f.Scope)
		}
	}
	if got := run.Rounds.Readings(metrics.Delivery).Scopes(); !slices.Equal(got, []string{"events", "jobs"}) {
		t.Errorf("deliveries for %q, want the groups with messages and consumers", got)
	}
	for _, g := range run.Workload.Streams {
		acks := run.Rounds.Readings(metrics.PublishAck).Of(g.Name).Merged()
		want := int64(g.Rate * MinDuration.Seconds())
		if got := acks.Attempted(); got != want {
			t.Errorf("group %s had %d publishes, want %d", g.Name, got, want)
		}
	}
}

// Each group's gets run at their rate and find messages, even in idle streams whose messages expire.
func TestGets(t *testing.T) {
	t.Parallel()
	login, _ := startServer(t, settings{permissions: `subscribe: {allow: "replies.>"}`})
	login.Domain = "hub"
	login.InboxPrefix = "replies"
	req := mixedRequest(t)
	groups := req.Profile.Workload.Streams
	groups[0].GetRate = 0.001
	groups[0].Config.MaxAge = units.Duration(6 * time.Second)
	groups[1].GetRate = 20
	groups[1].Config.MaxMsgs = 200
	groups[3].GetRate = 10
	run, err := Check(t.Context(), login, req, confirmed)
	must(t, err)
	for name, want := range map[string]int64{"idle": 10, "events": 200, "jobs": 0, "kv": 100} {
		gets := run.Rounds.Readings(metrics.Get).Of(name).Merged()
		if gets.Count() != want || gets.Lost() > 0 {
			t.Errorf("group %s had %d gets and lost %d, want %d", name, gets.Count(), gets.Lost(), want)
		}
	}
	if seeds := run.Rounds.Readings(metrics.Delivery).Of("idle"); len(seeds) > 0 || len(run.Notes) > 0 {
		t.Errorf("%d rounds with deliveries from idle streams, notes %q", len(seeds), run.Notes)
	}
	var text strings.Builder
	must(t, checkreport.Of(run.Whole()).Write(&text, "text", page.Options{Detail: page.Full, Histogram: true}))
	for _, want := range []string{"get (kv)", "cold reads were not tested", "--memory-limit"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing:\n%s", want, &text)
		}
	}
}

// A server's error ends the load, and is the cause in the summary, in the JSON and of every miss.
func TestServerErrorIsTheCause(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		change func(context.Context, monitor.Login, jetstream.Stream) error
		want   []string
	}{
		{"publish", func(ctx context.Context, login monitor.Login, s jetstream.Stream) error {
			config := s.CachedInfo().Config
			config.MaxMsgSize = 10
			_, err := client(t, login).UpdateStream(ctx, config)
			return err
		}, []string{"Your clients would get the same error", "publish: message size exceeds maximum allowed (error 10054)"}},
		{"pull", func(ctx context.Context, _ monitor.Login, s jetstream.Stream) error {
			consumer, err := s.Consumer(ctx, jsload.ConsumerName(0))
			if err == nil {
				config := consumer.CachedInfo().Config
				config.MaxRequestBatch = 7
				_, err = s.UpdateConsumer(ctx, config)
			}
			return err
		}, []string{"Your clients would get the same error", "Exceeded MaxRequestBatch of 7"}},
		{"full store", func(ctx context.Context, login monitor.Login, _ jetstream.Stream) error {
			other := client(t, monitor.Login{URL: login.URL, User: "other", Password: "other"})
			_, err := other.CreateStream(ctx, jetstream.StreamConfig{Name: "FILL"})
			for err == nil {
				_, err = other.Publish(ctx, "FILL", make([]byte, 1<<19))
			}
			return nil
		}, []string{"Free up space", "publish: insufficient resources (error 10023)"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			login, js := startServer(t, settings{jetStream: "max_file_store: 32MB"})
			req, seconds := request(t), 0
			req.Duration, req.Profile.Workload.Streams[0].Rate = time.Minute, 20
			req.Observe = func(p runner.Progress) {
				if p.Step != "workload" {
					return
				}
				seconds++
				if seconds == 3 { // after the warm-up
					s, err := js.Stream(t.Context(), slices.Min(streamNames(t, js)))
					if err := cmp.Or(err, tt.change(t.Context(), login, s)); err != nil {
						t.Error(err)
					}
				}
			}
			run, err := Check(t.Context(), login, req, confirmed)
			must(t, err)
			verdict := evaluate.Run(run)
			for _, name := range []string{"text", "summary"} {
				var out strings.Builder
				must(t, checkreport.Of(run.Whole()).Write(&out, name, page.Options{}))
				for _, want := range tt.want {
					if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
						t.Errorf("no %q in:\n%s", want, &out)
					}
				}
			}
			for _, f := range verdict.Problems() {
				if f.Cause != nil && f.Cause.Name != cause.ServerError {
					t.Errorf("%s has the cause %+v", f.ID(), f.Cause)
				}
			}
			if left := streamNames(t, js); len(left) > 0 || verdict.Status != results.Fail || run.Cluster.Seconds >= 60 {
				t.Errorf("verdict %v after %.0f s, streams left: %v", verdict.Status, run.Cluster.Seconds, left)
			}
		})
	}
}

func TestCleanKeepsRunningCheck(t *testing.T) {
	t.Parallel()
	login, js := startServer(t, settings{})
	ctx, interrupt := context.WithCancel(t.Context())
	req := request(t)
	req.Observe = func(p runner.Progress) {
		if p.Step == "workload" && ctx.Err() == nil {
			removed, active, err := Clean(ctx, login)
			if len(removed) > 0 || len(active) != 3 || err != nil {
				t.Errorf("removed %v, active %v, error %v; want three active streams", removed, active, err)
			}
			interrupt()
		}
	}
	run, err := Check(ctx, login, req, confirmed)
	must(t, err)
	if v := evaluate.Run(run); !run.HasIncident(results.Interrupted) || v.Status < results.Inconclusive {
		t.Errorf("incidents %+v, verdict %v", run.Incidents, v.Status)
	}
	if left := streamNames(t, js); len(left) > 0 {
		t.Errorf("streams were left behind: %v", left)
	}
}
