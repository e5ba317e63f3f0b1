package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/testutil/runtest"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/render"
)

// TestPlanSettingsParse parses the settings that a plan recommends with nats-server's own parser.
func TestPlanSettingsParse(t *testing.T) {
	plan := runtest.ReadFile(t, filepath.Join(repositoryRoot, "docs", "samples", "capacity.json.zst")).Plan
	run := &plan.Check
	run.Workload.Server.Semaphore = 64
	run.Volume.AvailableBytes, plan.Reserve = 10<<30, 5<<30
	conf := parseRecommendedConfig(t, plan)
	defaultSync := conf.SyncInterval == 2*time.Minute && !conf.SyncAlways
	if conf.JetStreamConcurrentIOs != 64 || !defaultSync || conf.JetStreamMaxStore != 5<<30 {
		t.Errorf("parsed max_concurrent_io %d, sync_interval %v (always %v), max_file_store %d", conf.JetStreamConcurrentIOs, conf.SyncInterval, conf.SyncAlways, conf.JetStreamMaxStore)
	}
	run.Workload.Server.SyncInterval = workload.SyncAlways
	if conf := parseRecommendedConfig(t, plan); !conf.SyncAlways {
		t.Error("SyncAlways = false, want true")
	}
}

// parseRecommendedConfig parses the jetstream block in the text report of plan with nats-server's
// parser.
func parseRecommendedConfig(t *testing.T, plan *results.Plan) *server.Options {
	t.Helper()
	var out bytes.Buffer
	if err := render.NewPlan(plan).Write(&out, "text", render.Options{}); err != nil {
		t.Fatal(err)
	}
	_, after, found := strings.Cut(out.String(), "    jetstream {\n")
	lines, _, closed := strings.Cut(after, "\n    }\n")
	if !found || !closed {
		t.Fatalf("no jetstream block in\n%s", out.String())
	}
	file := filepath.Join(t.TempDir(), "nats.conf")
	if err := os.WriteFile(file, []byte("jetstream {\n"+lines+"\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	conf, err := server.ProcessConfigFile(file)
	if err != nil {
		t.Fatalf("%v\n%s", err, lines)
	}
	return conf
}
