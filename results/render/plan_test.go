package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// addCapacity adds the steps and thresholds that measure a volume's IOPS and throughput, and last the workload.
func addCapacity(t testing.TB, run *results.Run, iops, throughput float64) {
	run.Profile.Thresholds = append(run.Profile.Thresholds,
		newThreshold(t, "write_iops > 1x", profiles.LevelFail, "Publishers time out."),
		newThreshold(t, "write_throughput > 1x", profiles.LevelFail, "Writeback blocks fsync."))
	addStep(run, results.Step{Name: "write-iops", Probe: "write-iops", Parameters: map[string]string{}}, stableScalar("iops", measure.PerSecond, iops))
	addStep(run, results.Step{Name: "fsync-sequential", Probe: "fsync", Parameters: map[string]string{}}, stableScalar("throughput", measure.BytesPerSecond, throughput))
	runtest.AddDemand(run, runtest.Demand{IOPS: 439, Written: 2.24e6, Buffered: 2.24e6})
}

// stableScalar returns three rounds of nearly the same value.
func stableScalar(metric string, unit measure.Unit, x float64) measure.Measurement {
	m := measure.Measurement{Metric: metric, Unit: unit}
	for _, noise := range []float64{1, 1.01, 0.99} {
		m.Rounds = append(m.Rounds, measure.Round{Elapsed: 1, Value: new(noise * x)})
	}
	return m
}

// planRun is a plan of a volume with 500 IOPS and 125 MB/s.
func planRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Steps, run.Profile.Thresholds, run.Plan = nil, nil, &results.Plan{Reserve: 25 << 30, MaxRecovery: 300}
	addCapacity(t, run, 500, 125e6)
	run.Steps[len(run.Steps)-1].Duration = 40 * time.Second
	addStep(run, results.Step{Name: "crash-recovery", Probe: "failover", Parameters: map[string]string{}}, stableScalar("throughput", measure.BytesPerSecond, 100e6))
	addTrial(run, results.Bracketing, 1.2, "default")
	addTrial(run, results.Confirming, 0.8, "default")
	addTrial(run, results.OtherSync, 1, "always")
	return run
}

// addTrial adds a trial whose demand is in proportion to its load, and four times that with sync always.
func addTrial(run *results.Run, purpose results.Purpose, factor float64, sync string) {
	trial := results.Trial{Purpose: purpose, Factor: factor, Workload: run.Profile.Workload.Scaled(factor), Thresholds: run.Profile.Thresholds}
	if trial.Workload.Sync = sync; sync == "always" {
		factor *= 4
	}
	var part results.Run
	step := *runtest.AddDemand(&part, runtest.Demand{IOPS: 439 * factor, Written: 2.24e6 * factor, Buffered: 2.24e6 * factor})
	part.Steps, step.Metrics = nil, nil
	addStep(&part, step, append(step.Measurements, latency("store", time.Millisecond, time.Duration(factor*9e6), 2000))...)
	trial.Steps = part.Steps
	run.Plan.Trials = append(run.Plan.Trials, trial)
}

func TestPlanHeadline(t *testing.T) {
	for _, tt := range []struct {
		want   string
		change func(*results.Run)
	}{
		{"Recommended load: 800 msg/s with 3 streams and 34 consumers. Limit: 1,200 msg/s, which failed. Bottleneck there: write IOPS.", func(*results.Run) {}},
		{"Recommended load: 800 msg/s with 3 streams and 34 consumers. Limit: at least 1,000 msg/s; this machine's CPUs allowed no higher load. " +
			"Extrapolated, the bottleneck is write IOPS, at 1,100 msg/s.", func(run *results.Run) {
			run.Plan.Trials, run.Plan.MachineLimit = run.Plan.Trials[1:], "CPUs"
		}},
		{"No load is recommended, because no full-length trial confirmed one. Limit: 1,200 msg/s, which failed. Bottleneck there: write IOPS.", func(run *results.Run) {
			run.Plan.Trials = run.Plan.Trials[:1]
		}},
		{"No load is recommended: the volume is not durable.", func(run *results.Run) { run.Volume.Durability.State = system.NotDurable }},
	} {
		run := planRun(t)
		tt.change(run)
		r := NewReport(run)
		if got := describeCapacity(r); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
		if recommends := strings.HasPrefix(tt.want, "Recommended"); recommends != (recommendedSettings(r.Document) != nil) {
			t.Errorf("%q: settings %v", tt.want, recommendedSettings(r.Document))
		}
	}
}

// The printed pages have every warning, not only the first.
func TestPlanListsEveryWarning(t *testing.T) {
	run := planRun(t)
	addStep(run, results.Step{Name: "fsync", Probe: "fsync", Parameters: map[string]string{}}, latency("fdatasync", 20*time.Millisecond, 30*time.Millisecond, 1000))
	for _, text := range []string{"fsync.p50 < 5ms", "fsync.p99 < 10ms"} {
		run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, text, profiles.LevelWarn, "Elections are slow."))
	}
	got := string(renderRun(t, "text", run))
	for _, want := range []string{"(threshold < 5 ms): warned", "(threshold < 10 ms): warned", "Recommended load: 800 msg/s"} {
		if !strings.Contains(got, want) {
			t.Errorf("report does not contain %q:\n%s", want, got)
		}
	}
}

func TestCheckShowsHeadroom(t *testing.T) {
	run := planRun(t)
	run.Plan = nil
	if got, want := string(renderRun(t, "text", run)), "1.14× headroom: requires 439 write IOPS, volume delivers 500."; !strings.Contains(got, want) {
		t.Errorf("report does not contain %q:\n%s", want, got)
	}
}
