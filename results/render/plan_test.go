package render

import (
	"fmt"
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
		newThreshold(t, "write_iops > 0.5x", profiles.LevelFail, "Publishers time out."),
		newThreshold(t, "write_iops > 1x", profiles.LevelWarn, "Publishers wait."),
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
	run.Steps, run.Profile.Thresholds, run.Plan = nil, nil, &results.Plan{Reserve: 25 << 30}
	run.Profile.Workload.Stored, run.Volume.SizeBytes = 61<<30, 500<<30
	addCapacity(t, run, 500, 125e6)
	addStep(run, results.Step{Name: "crash-recovery", Probe: "recovery", Parameters: map[string]string{}}, stableScalar("throughput", measure.BytesPerSecond, 100e6))
	for _, rate := range []int{1000, 4000, 8000} {
		step := results.Step{Name: "load", Probe: "workload", Variant: fmt.Sprint("rate=", rate), Informative: true, Parameters: map[string]string{"rate": fmt.Sprint(rate)}}
		addStep(run, step, latency("store", time.Millisecond, time.Duration(rate)*2*time.Microsecond, 2000))
	}
	return run
}

// A plan recommends no load for a volume that fails at any load.
func TestPlanFailedVolume(t *testing.T) {
	run := planRun(t)
	run.Volume.Durability.State = system.NotDurable
	if got := string(renderRun(t, "text", run)); !strings.Contains(got, "No load is recommended") || strings.Contains(got, "sustains up to") {
		t.Errorf("wrong recommendation:\n%s", got)
	}
}

// A shortage of IOPS does not hide a failure that a lower rate would not fix.
func TestPlanOverloadedVolume(t *testing.T) {
	run := planRun(t)
	run.Profile.Thresholds, run.Steps = nil, nil
	addCapacity(t, run, 150, 125e6)
	if got := string(renderRun(t, "text", run)); !strings.Contains(got, "sustains up to") {
		t.Errorf("wrong recommendation:\n%s", got)
	}
	addStep(run, failoverStep("failover", "4096"), latency("election", 5*time.Second, 6*time.Second, 2000))
	run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, "election.max < 4s", profiles.LevelFail, "Elections time out."))
	if got := string(renderRun(t, "text", run)); !strings.Contains(got, "No load is recommended") || strings.Contains(got, "max_file_store:") {
		t.Errorf("wrong recommendation:\n%s", got)
	}
}

func TestCheckShowsHeadroom(t *testing.T) {
	run := planRun(t)
	run.Plan = nil
	if got, want := string(renderRun(t, "text", run)), "1.14× headroom: needs 439 write IOPS, volume delivers 500."; !strings.Contains(got, want) {
		t.Errorf("report does not contain %q:\n%s", want, got)
	}
}
