//go:build e2e

package running

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// divertGets starts a server on which gets by key receive the given status, or no response if that is empty.
func divertGets(t *testing.T, status string) monitor.Login {
	t.Helper()
	s := runServer(t, "", `mappings { "$JS.API.DIRECT.GET.*.>": "diverted.$1.>" }`)
	login := monitor.Login{URL: s.ClientURL()}
	nc := client(t, login).Conn()
	_, err := nc.Subscribe("diverted.>", func(m *nats.Msg) {
		if status != "" {
			_ = m.RespondMsg(&nats.Msg{Header: nats.Header{"Status": {status}}})
		}
	})
	must(t, cmp.Or(err, nc.Flush()))
	return login
}

// Gets that return no message never pass, even beside a group whose gets do.
func TestGetsWithoutMessages(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]evaluate.Outcome{"404": evaluate.NotMeasured, "500": evaluate.Failed, "": evaluate.Failed} {
		t.Run(cmp.Or(status, "timeout"), func(t *testing.T) {
			t.Parallel()
			req := mixedRequest(t)
			req.Profile.Workload.Streams[1].GetRate = 5
			req.Profile.Workload.Streams[3].GetRate = 5
			run, err := Check(t.Context(), divertGets(t, status), req, confirmed)
			must(t, err)
			verdict := evaluate.Run(run)
			var got evaluate.Finding
			for _, f := range verdict.Deciding() {
				if f.Metric() == metrics.Get && f.Scope == "kv" {
					got = f
				}
			}
			missedOnBusyMachine := want == evaluate.Failed && got.Reason == evaluate.CPUContention
			if got.Outcome != want && !missedOnBusyMachine || verdict.Status <= results.Warn {
				t.Errorf("outcome %q and verdict %v, want %q", got.Outcome, verdict.Status, want)
			}
		})
	}
}

// This test does not run beside the others, whose CPU use could slow the acks and stop the load first.
func TestLiveLoadStopsForGets(t *testing.T) {
	for status, want := range map[string]string{"500": "the response has no message: 500", "": "one took over 1s"} {
		t.Run(cmp.Or(status, "timeout"), func(t *testing.T) {
			t.Parallel()
			req := mixedRequest(t)
			req.AllowLive = true
			req.Profile.Workload.Streams[3].GetRate = 5
			run, err := Check(t.Context(), divertGets(t, status), req, 2*confirmed)
			must(t, err)
			if !run.HasIncident(results.LiveImpact) || !strings.Contains(fmt.Sprint(run.Incidents), want) {
				t.Errorf("incidents %+v, want %q", run.Incidents, want)
			}
		})
	}
}
