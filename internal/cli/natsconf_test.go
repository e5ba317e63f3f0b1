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
	"storebench/results"
	"storebench/results/render"
)

// TestPlanSettingsParse parses the settings that a plan recommends with nats-server's own parser.
func TestPlanSettingsParse(t *testing.T) {
	run := runtest.Read(t, filepath.Join(repositoryRoot, "docs", "samples", "capacity.json.zst"))
	run.Semaphore.Evaluated = []int{64}
	run.Volume.AvailableBytes, run.Plan.Reserve = 10<<30, 5<<30
	conf := parseRecommendedConfig(t, run)
	defaultSync := conf.SyncInterval == 2*time.Minute && !conf.SyncAlways
	if conf.JetStreamConcurrentIOs != 64 || !defaultSync || conf.JetStreamMaxStore != 5<<30 {
		t.Errorf("parsed max_concurrent_io %d, sync_interval %v (always %v), max_file_store %d", conf.JetStreamConcurrentIOs, conf.SyncInterval, conf.SyncAlways, conf.JetStreamMaxStore)
	}
	run.Profile.Workload.Sync = "always"
	if conf := parseRecommendedConfig(t, run); !conf.SyncAlways {
		t.Error("SyncAlways = false, want true")
	}
}

// parseRecommendedConfig parses the jetstream block in the text report of run with nats-server's
// parser.
func parseRecommendedConfig(t *testing.T, run *results.Run) *server.Options {
	t.Helper()
	text, err := render.Find("text")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := text.Render(&out, render.NewReport(run)); err != nil {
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
