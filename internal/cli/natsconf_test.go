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
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/render"
	"storebench/results/system"
)

// TestPlanSettingsParse parses the settings that a plan recommends with nats-server's own parser.
func TestPlanSettingsParse(t *testing.T) {
	var thresholds []profiles.Threshold
	for _, text := range []string{"write_iops>1/s", "write_throughput>1B/s", "publish_rate>1/s"} {
		thresholds = append(thresholds, runtest.Threshold(t, text, profiles.LevelFail))
	}
	value := func(id string, unit measure.Unit) []measure.Measurement {
		return []measure.Measurement{{Metric: id, ID: id, Unit: unit, Rounds: runtest.Values(1e6, 1e6)}}
	}
	run := &results.Run{
		Schema: results.Schema, Profile: profiles.Profile{Workload: profiles.Workload{Rate: 1, Streams: 1, Sync: "default"}, Thresholds: thresholds},
		Volume: system.Volume{SizeBytes: 200 << 30, AvailableBytes: 100 << 30}, Semaphore: results.Semaphore{Evaluated: []int{64}},
		Steps: []results.Step{
			{Name: "iops", Probe: "write-iops", Measurements: value(measure.WriteIOPS, measure.PerSecond)},
			{Name: "sequential", Probe: "fsync", Measurements: value(measure.WriteThroughput, measure.BytesPerSecond)},
			{Name: "cluster", Probe: "cluster", Measurements: value(measure.PublishRate, measure.PerSecond)},
			{Name: "workload", Probe: "workload", Measurements: []measure.Measurement{
				{Metric: measure.DemandIOPS, ID: measure.WorkloadIOPS, Unit: measure.PerSecond, Rounds: runtest.Values(100)},
				{Metric: measure.DemandWritten, Unit: measure.BytesPerSecond, Rounds: runtest.Values(1000)},
			}},
		},
		Plan: &results.Plan{Reserve: 5 << 30},
	}
	conf := parseRecommendedConfig(t, run)
	defaultSync := conf.SyncInterval == 2*time.Minute && !conf.SyncAlways
	if conf.JetStreamConcurrentIOs != 64 || !defaultSync || conf.JetStreamMaxStore != 95<<30 {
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
