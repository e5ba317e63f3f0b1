package evaluate_test

import (
	"math"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// defaultDemand is about what the default workload needs: 440 IOPS, and 5 MB/s written and read.
var defaultDemand = runtest.Demand{IOPS: 436, RequestedIOPS: 436, Written: 4e6, Read: 1e6}

// capacityRun returns a check with the capacity thresholds of the default profile. A value of 0 was not measured.
func capacityRun(t *testing.T, change func(*workload.Workload), iops, throughput, synced float64) *results.Run {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	run := runtest.Empty(t)
	change(&run.Workload)
	run.Volume.SizeBytes, run.Volume.AvailableBytes = 1<<40, 1<<39
	runtest.AddDemand(run, defaultDemand)
	add := func(metric, bounded measure.Metric, x float64) {
		if x == 0 {
			return
		}
		runtest.AddScalar(run, metric, x)
		for _, threshold := range p.Thresholds {
			if threshold.Metric == bounded && threshold.When.Holds(run.Workload) {
				run.Thresholds = append(run.Thresholds, threshold)
			}
		}
	}
	add(measure.WriteIOPS, measure.IOPSShare, iops)
	add(measure.WriteThroughput, measure.ThroughputShare, throughput)
	add(measure.ReadThroughput, "", throughput)
	add(measure.PublishRate, measure.PublishRate, synced)
	return run
}

// synced changes a workload to 100 msg/s with sync always.
func synced(w *workload.Workload) {
	w.Streams[0].Rate, w.Server.SyncInterval = 100, workload.SyncAlways
}

// unchanged is a workload modifier that does nothing.
func unchanged(*workload.Workload) {}

func TestHeadroom(t *testing.T) {
	for _, tt := range []struct {
		name     string
		run      *results.Run
		status   results.Status
		resource measure.Metric
		ratio    float64
	}{
		{"3,000 IOPS", capacityRun(t, unchanged, 3000, 500e6, 0), results.Pass, measure.IOPSShare, 6.8},
		// The share of the throughput is the lower one, but closer to its warning.
		{"gp3", capacityRun(t, unchanged, 3000, 125e6, 0), results.Pass, measure.ThroughputShare, 6.25},
		{"500 IOPS", capacityRun(t, unchanged, 500, 125e6, 0), results.Pass, measure.IOPSShare, 1.14},
		{"300 IOPS", capacityRun(t, unchanged, 300, 125e6, 0), results.Warn, measure.IOPSShare, 0.68},
		{"200 IOPS", capacityRun(t, unchanged, 200, 125e6, 0), results.Fail, measure.IOPSShare, 0.45},
		{"12 MB/s", capacityRun(t, unchanged, 3000, 12e6, 0), results.Warn, measure.ThroughputShare, 0.6},
		{"8 MB/s", capacityRun(t, unchanged, 3000, 8e6, 0), results.Fail, measure.ThroughputShare, 0.4},
		{"32 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 32), results.Fail, measure.PublishRate, 0.16},
		{"150 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 150), results.Warn, measure.PublishRate, 0.75},
	} {
		v := evaluate.Run(tt.run)
		if h := v.Headroom; h == nil || h.Resource != tt.resource || math.Abs(h.Ratio/tt.ratio-1) > 0.02 {
			t.Errorf("%s: %+v, want %g× %s", tt.name, h, tt.ratio, tt.resource)
		}
		if v.Status != tt.status {
			t.Errorf("%s: %v, want %v", tt.name, v.Status, tt.status)
		}
	}
}

// A restart takes longer as the workload grows, unless what it measured was CPU contention.
func TestHeadroomOfRestart(t *testing.T) {
	for busy, want := range map[float64]measure.Metric{0.3: measure.Restart, 1: measure.IOPSShare} {
		run := capacityRun(t, unchanged, 3000, 500e6, 0)
		restart := runtest.LatenciesOf(measure.Restart, runtest.Ops(1, 2*time.Second))
		restart.System.CPU = &measure.CPU{Busy: busy}
		runtest.AddStep(run, "failover", restart)
		run.Thresholds = append(run.Thresholds,
			runtest.Threshold(t, "restart.max < 5s", profiles.LevelWarn),
			runtest.Threshold(t, "restart.max < 10s", profiles.LevelFail))
		h := evaluate.Run(run).Headroom
		if h.Resource != want {
			t.Errorf("CPUs %g busy: %+v, want %s", busy, h, want)
		}
		if want == measure.Restart && (h.Ratio != 2.5 || h.Limit != 5) {
			t.Errorf("got %+v, want a headroom of 2.5 and a limit of 5", h)
		}
	}
}

// With sync always, writes queue long before a closed loop reaches its highest rate.
func TestHeadroomOfWriteLatency(t *testing.T) {
	run := capacityRun(t, synced, 500, 500e6, 1500)
	writes := func(group string, latency time.Duration) measure.Measurement {
		return measure.Latency(measure.BlockWrite, runtest.Distribution(runtest.Ops(1000, latency))).Of(group)
	}
	run.Rounds[0].Add(writes("fast", time.Millisecond), writes("slow", 50*time.Millisecond))
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "block_write.p99 < 100ms", profiles.LevelFail))
	h := evaluate.Run(run).Headroom
	if h.Resource != measure.BlockWrite || h.Subject != "slow" || math.Abs(h.Ratio-2) > 0.02 {
		t.Errorf("got %+v, want 2× on the block write latency of the slow group", h)
	}
}

// A workload that fails at its present size cannot grow.
func TestNoSpareHeadroomAfterFailure(t *testing.T) {
	run := capacityRun(t, unchanged, 3000, 125e6, 0)
	runtest.AddStep(run, "canary", runtest.LatenciesOf(measure.IOStall, runtest.Ops(1, 3*time.Second)))
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "io_stall.max < 2s", profiles.LevelFail))
	if v := evaluate.Run(run); v.Status != results.Fail || v.Headroom != nil {
		t.Errorf("%v with headroom %+v, want fail without", v.Status, v.Headroom)
	}
}

func TestDemand(t *testing.T) {
	const device, process = measure.DemandDeviceIOPS, measure.DemandProcessIOPS
	for _, tt := range []struct {
		name      string
		source    measure.Metric
		fraction  float64
		delivered float64 // write IOPS at saturation
		want      evaluate.Demand
	}{
		{"device counters", device, 0, 3000, evaluate.Demand{WriteIOPS: 400, Source: device, Fraction: 1}},
		{"no visible device", process, 0, 3000, evaluate.Demand{WriteIOPS: 400, Source: process, Fraction: 1}},
		{"saturated", device, 0, 420, evaluate.Demand{WriteIOPS: 900, Source: process, Fraction: 1}},
		{"a fraction that does not saturate", device, 0.25, 420,
			evaluate.Demand{WriteIOPS: 400, Source: device, Fraction: .25, LimitedBy: "cpu"}},
		{"a fraction that saturates", device, 0.25, 110,
			evaluate.Demand{WriteIOPS: 900, Source: process, Fraction: .25, LimitedBy: "cpu"}},
	} {
		run, measured := runtest.Empty(t), runtest.Demand{IOPS: 400, RequestedIOPS: 900, Written: 2e6}
		if tt.source == process {
			measured = runtest.Demand{RequestedIOPS: 400, Written: 2e6}
		}
		if step := runtest.AddDemand(run, measured); tt.fraction > 0 {
			step.Fraction, step.LimitedBy = tt.fraction, "cpu"
		}
		runtest.AddScalar(run, measure.WriteIOPS, tt.delivered)
		tt.want.WriteThroughput = 2e6
		if got := evaluate.Run(run).Demand; *got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, *got, tt.want)
		}
	}
}

// The volume has 1 TiB, of which half is free.
func TestStoredAgainstFreeSpace(t *testing.T) {
	for _, tt := range []struct {
		name     string
		stored   measure.Size
		liveData bool
		want     results.Status
	}{
		{"fits", 100 << 30, false, results.Pass},
		{"above the free space", 600 << 30, false, results.Fail},
		{"already on the volume", 600 << 30, true, results.Pass},
		{"above the size of the volume", 2 << 40, true, results.Fail},
	} {
		run := capacityRun(t, func(w *workload.Workload) { w.Streams[0].Stored = tt.stored }, 3000, 125e6, 0)
		run.LiveData = tt.liveData
		if got := evaluate.Run(run).Status; got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

// What a volume delivered before it hung is not its capacity, and more IOPS would not help it.
func TestHungRunHasNoHeadroom(t *testing.T) {
	for _, hung := range []bool{false, true} {
		run := capacityRun(t, unchanged, 100, 125e6, 0)
		run.Volume.Device.Name = "vdb"
		if hung {
			run.Incidents = []results.Incident{{Kind: results.Stalled}}
		}
		v := evaluate.Run(run)
		if v.Status != results.Fail {
			t.Errorf("hung %v: %v, want fail", hung, v.Status)
		}
		if (v.Headroom == nil) != hung || (v.Demand == nil) != hung {
			t.Errorf("hung %v: headroom %+v, demand %+v", hung, v.Headroom, v.Demand)
		}
		if first := v.Problems()[0]; first.IsIncident(results.Stalled) != hung {
			t.Errorf("hung %v: the first problem is %s", hung, first.ID())
		}
	}
}

func TestSharesNeedDemand(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*results.Run)
	}{
		{"no workload step", func(run *results.Run) { run.Steps, run.Rounds = run.Steps[1:], run.Rounds[1:] }},
		{"the step measured nothing", func(run *results.Run) { run.Rounds = run.Rounds[1:] }},
		{"the step counted no writes", func(run *results.Run) {
			for _, m := range run.Rounds[0].Measurements {
				*m.Value = 0
			}
		}},
		{"the step was skipped", func(run *results.Run) { run.Steps[0].Skipped, run.Rounds = true, run.Rounds[1:] }},
	} {
		run := capacityRun(t, unchanged, 1e6, 1e10, 0)
		tt.change(run)
		if v := evaluate.Run(run); v.Status != results.Inconclusive || v.Headroom != nil {
			t.Errorf("%s: %v with headroom %+v, want inconclusive without", tt.name, v.Status, v.Headroom)
		}
	}
}

// The resource that was not measured may be the scarcest.
func TestHeadroomNeedsEveryResource(t *testing.T) {
	if v := evaluate.Run(capacityRun(t, unchanged, 0, 125e6, 0)); v.Headroom != nil {
		t.Errorf("got %+v without IOPS", v.Headroom)
	}
	if v := evaluate.Run(capacityRun(t, unchanged, 100, 0, 0)); v.Headroom == nil {
		t.Error("Headroom = nil, want the IOPS shortfall even though throughput was not measured")
	}
}
