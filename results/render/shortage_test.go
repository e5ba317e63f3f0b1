package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// shortRun returns a check of 4 streams with 31 MB/s. Its device was 98% busy in the saturation tests, and 41% under
// the workload.
func shortRun(t *testing.T, iops, throughput float64) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	run.Volume.Device.Name = "vda"
	run.Workload.Streams[0].Size = 30 << 10
	run.Workload.Streams[0].Consumers[0].Count = 4
	for _, threshold := range profiles.ForVolume(run.Workload) {
		if threshold.Metric.Is(metrics.Derived) {
			run.Thresholds = append(run.Thresholds, threshold)
		}
	}
	runtest.AddScalar(run, metrics.WriteIOPS, iops)
	runtest.AddScalar(run, metrics.WriteThroughput, throughput)
	runtest.AddScalar(run, metrics.ReadThroughput, throughput)
	runtest.AddDemand(run, runtest.Demand{IOPS: 150, Written: 31e6, Read: 31e6})
	for i, round := range run.Rounds {
		device := &measure.Device{Name: "vda", Busy: 0.98, WriteSeconds: 0.09}
		if round.Step == "workload" {
			device = &measure.Device{Name: "vda", Busy: 0.41}
		}
		run.Rounds[i].System.Device = device
	}
	return run
}

func TestShortageHasItsFigures(t *testing.T) {
	withLongQueue := func(run *results.Run) *results.Run {
		run.Volume.Device = system.Device{Name: "vda", QueueDepth: 128, MaxRequest: 1280 << 10}
		return run
	}
	for name, tt := range map[string]struct {
		run        *results.Run
		cause, fix string
	}{
		"throughput": {shortRun(t, 3000, 70e6), "the workload writes and reads 62 MB/s, and the volume delivers 70 MB/s.",
			"more throughput (the model requires 564 IOPS and 132 MB/s, with a margin of 25%)"},
		"IOPS limit the throughput": {shortRun(t, 280, 70e6), "70 MB/s, which its 280 IOPS limit",
			"more IOPS (the model requires 564 IOPS and 132 MB/s, with a margin of 25%)"},
		"IOPS": {shortRun(t, 150, 500e6), "the workload needs 268 IOPS, and the volume delivers 150.",
			"more IOPS (the model requires 564 IOPS and 132 MB/s, with a margin of 25%)"},
		"long queue": {withLongQueue(shortRun(t, 3000, 125e6)), "a stream can wait for 922 MiB of I/O, and the volume writes 125 MB/s",
			"writeback throttling (wbt_lat_usec) … more throughput for bursts of writes … IOPS and 605 MB/s"},
		"long queue, and too slow without it": {withLongQueue(shortRun(t, 3000, 55e6)), "the volume writes 55 MB/s",
			"(wbt_lat_usec) … and use a volume with more throughput (the model requires 564 IOPS and 132 MB/s, with a margin of 25%)"},
	} {
		t.Run(name, func(t *testing.T) {
			e := NewCheck(tt.run).explain()
			checkContains(t, strings.ToLower(e.Cause), strings.ToLower(tt.cause))
			checkContains(t, e.Fix, strings.Split(tt.fix, " … ")...)
			var verbose strings.Builder
			if err := NewCheck(tt.run).Write(&verbose, "text", Options{Detail: Full}); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(verbose.String(), "% utilization") {
				t.Errorf("the report quotes a utilization beside the share:\n%s", &verbose)
			}
		})
	}
}

func TestSyncFixKeepsSyncAlways(t *testing.T) {
	for interval, want := range map[workload.SyncInterval]bool{0: true, workload.SyncAlways: false} {
		run := shortRun(t, 3000, 125e6)
		run.Workload.Server.SyncInterval = interval
		threshold := runtest.Threshold(t, "write_full_state_sync.max < 4s", profiles.LevelFail)
		fix := description{Finding: evaluate.Finding{Threshold: &threshold}}.shorterSyncFix(run)
		if strings.Contains(fix, "set sync_interval") != want {
			t.Errorf("sync_interval %v: %q", interval, fix)
		}
	}
}

// With a short interval, the sync needs 87 MB/s, which is less than the steady load does.
func TestSyncFixAlsoCoversTheShare(t *testing.T) {
	run := shortRun(t, 3000, 70e6)
	run.Workload.Server.SyncInterval = workload.SyncInterval(10 * time.Second)
	threshold := runtest.Threshold(t, "write_full_state_sync.max < 4s", profiles.LevelFail)
	fix := description{Finding: evaluate.Finding{Threshold: &threshold}}.shorterSyncFix(run)
	checkContains(t, fix, "requires 590 IOPS and 138 MB/s")
}
