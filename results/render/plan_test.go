package render

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// planRun sustains 5,660 msg/s, the most streams that could be tried, and fewer Raft groups than
// required.
func planRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Steps, run.Profile.KeyMetrics = nil, nil
	run.Profile.Thresholds = []profiles.Threshold{
		newThreshold(t, "block-write.store p99 < 10ms", profiles.LevelFail, "Publishers wait."),
		newThreshold(t, "term-vote.election max < 4s", profiles.LevelFail, "Groups stand for election again."),
	}
	run.Profile.Thresholds[0].Title = "Storing a message at {rate} a second, p99"
	run.Profile.Thresholds[1].Title = "Election storm of {groups} Raft groups"
	busy := measure.Context{Device: &measure.Device{Name: "nvme1n1", Busy: .98, Writes: 4000, Flushes: 900, FlushSeconds: .03, WriteSeconds: .002}}
	addPoint := func(d results.Dimension, step results.Step, metric string, value float64, took time.Duration) results.Dimension {
		point := results.Point{Value: value, BaseStep: step.Name, Step: step.Name}
		if value != d.Required {
			step.Variant = d.Name + "=" + d.FormatParameter(value)
			point.Step = step.Title()
		}
		step.Parameters = map[string]string{d.Parameter: d.FormatParameter(value)}
		m := latency(metric, took/2, took, 2000)
		if value > 5000 || d.Name == "groups" && value > 1000 {
			for i := range m.Rounds {
				m.Rounds[i].Context = busy
			}
		}
		if run.Step(point.Step).Name == "" {
			addStep(run, step, m)
		}
		d.Points = append(d.Points, point)
		return d
	}
	write := results.Step{Name: "block-write", Probe: "block-write", Topic: "storing messages"}
	rate := results.Dimension{Name: "rate", Setting: "sync_interval", Title: "Messages a second", Parameter: "rate", Unit: measure.PerSecond, Required: 1000}
	for _, point := range []struct {
		value float64
		took  time.Duration
	}{{1000, 2 * time.Millisecond}, {8000, 90 * time.Millisecond}, {5660, 8 * time.Millisecond}, {6170, 30 * time.Millisecond}} {
		rate = addPoint(rate, write, "store", point.value, point.took)
	}
	streams := results.Dimension{Name: "streams", Title: "Streams written to at once", Parameter: "streams", Unit: measure.Count, Required: 4}
	streams = addPoint(streams, write, "store", 4, 0)
	streams.Points = append(streams.Points, results.Point{Value: 128, BaseStep: "block-write", Step: "block-write streams=128", SkipReason: "parameter streams: 128 is out of range: at most 64"})
	elections := results.Step{Name: "election-storm", Probe: "term-vote", Topic: "elections", Semaphore: 4096}
	groups := results.Dimension{Name: "groups", Setting: "max_concurrent_io", Title: "Raft groups", Parameter: "groups", Unit: measure.Count, Required: 2000}
	for _, value := range []float64{2000, 1190, 1090} {
		groups = addPoint(groups, elections, "election", value, time.Duration(value*3.5)*time.Millisecond)
	}
	run.Plan = &results.Plan{Dimensions: []results.Dimension{rate, streams, groups}, Reserve: 25 << 30}
	return run
}

// TestPlanSyncAlways checks the versions that fsync their Raft logs with sync_interval: always.
// createRaftGroup in nats-server's server/jetstream_cluster.go passes the setting on since v2.10.23 and
// v2.11.0.
func TestPlanSyncAlways(t *testing.T) {
	run := planRun(t)
	run.Profile.Workload.Sync = "always"
	got := renderRun(t, "text", run)
	if want := "# nats-server 2.10 and later; from 2.10.23 on in the Raft logs too\n"; !strings.Contains(string(got), want) {
		t.Errorf("%q is not in:\n%s", want, got)
	}
}

// TestUntestedConsumers checks that a report names the consumers that its probes did not cover.
func TestUntestedConsumers(t *testing.T) {
	run := passRun(t)
	run.Steps[0].ActiveConsumers = 10
	if got := notTested(run); !strings.Contains(got, "over 10 active consumers") {
		t.Error(got)
	}
}

// TestRecommendedSettings checks that a setting is not recommended if its dimension failed.
func TestRecommendedSettings(t *testing.T) {
	var names []string
	for _, s := range recommendedSettings(evaluate.Document(planRun(t))) {
		names = append(names, s.line)
	}
	if got, want := fmt.Sprint(names), `[sync_interval: "2m" max_file_store: 445440MiB]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
