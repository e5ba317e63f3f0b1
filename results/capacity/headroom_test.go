package capacity_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// defaultDemand is about what the default workload needs: 440 IOPS, and 10 MB/s during writeback.
var defaultDemand = runtest.Demand{IOPS: 440, RequestedIOPS: 440, Written: 2.24e6, Buffered: 2.24e6}

// capacityRun returns a check with the capacity thresholds of the default profile. A value of 0 was not measured.
func capacityRun(t *testing.T, change func(*profiles.Workload), iops, throughput, synced float64) *results.Run {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	change(&p.Workload)
	p.Resolve()
	run := &results.Run{Profile: profiles.Profile{Workload: p.Workload}}
	run.Volume.SizeBytes, run.Volume.AvailableBytes = 1<<40, 1<<39
	runtest.AddDemand(run, defaultDemand)
	add := func(id string, unit measure.Unit, x float64) {
		if x == 0 {
			return
		}
		runtest.AddScalar(run, id, unit, x)
		for _, threshold := range p.Thresholds {
			if threshold.Metric == id {
				run.Profile.Thresholds = append(run.Profile.Thresholds, threshold)
			}
		}
	}
	add(measure.WriteIOPS, measure.PerSecond, iops)
	add(measure.WriteThroughput, measure.BytesPerSecond, throughput)
	add(measure.PublishRate, measure.PerSecond, synced)
	return run
}

// unchanged is a workload modifier that does nothing.
func unchanged(*profiles.Workload) {}

func TestHeadroom(t *testing.T) {
	synced := func(w *profiles.Workload) { w.Rate, w.Sync = 100, "always" }
	for _, tt := range []struct {
		name     string
		run      *results.Run
		status   results.Status
		resource results.Resource
		ratio    float64
	}{
		{"3,000 IOPS", capacityRun(t, unchanged, 3000, 500e6, 0), results.Pass, results.WriteIOPS, 6.8},
		// Throughput exceeds its demand by more than IOPS do, but is closer to its warning.
		{"gp3", capacityRun(t, unchanged, 3000, 125e6, 0), results.Pass, results.Throughput, 3.56},
		{"500 IOPS", capacityRun(t, unchanged, 500, 125e6, 0), results.Pass, results.WriteIOPS, 1.14},
		{"300 IOPS", capacityRun(t, unchanged, 300, 125e6, 0), results.Fail, results.WriteIOPS, 0.68},
		{"12 MB/s", capacityRun(t, unchanged, 3000, 12e6, 0), results.Warn, results.Throughput, 0.34},
		{"32 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 32), results.Fail, results.SyncedMessages, 0.16},
		{"150 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 150), results.Warn, results.SyncedMessages, 0.75},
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
	for busy, want := range map[float64]results.Resource{0.3: results.RestartTime, 1: results.WriteIOPS} {
		run := capacityRun(t, unchanged, 3000, 500e6, 0)
		runtest.AddScalar(run, measure.Restart, measure.Seconds, 2)
		for i := range 3 {
			run.Steps[len(run.Steps)-1].Measurements[0].Rounds[i].Context.CPU = &measure.CPU{Busy: busy}
		}
		run.Profile.Thresholds = append(run.Profile.Thresholds,
			runtest.Threshold(t, "restart < 5s", profiles.LevelWarn), runtest.Threshold(t, "restart < 10s", profiles.LevelFail))
		h := evaluate.Run(run).Headroom
		if h.Resource != want {
			t.Errorf("CPUs %g busy: %+v, want %s", busy, h, want)
		}
		if want == results.RestartTime && (h.Ratio != 2.5 || h.Limit != 5) {
			t.Errorf("got %+v, want a headroom of 2.5 and a limit of 5", h)
		}
	}
}

// With sync always, writes queue long before a closed loop reaches its highest rate.
func TestHeadroomOfWriteLatency(t *testing.T) {
	run := capacityRun(t, func(w *profiles.Workload) { w.Rate, w.Sync = 100, "always" }, 500, 500e6, 1500)
	run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{
		Metric: "store", ID: measure.BlockWrite, Unit: measure.Seconds, Rounds: []measure.Round{runtest.Latencies(runtest.Ops(1000, 50*time.Millisecond))},
	})
	run.Profile.Thresholds = append(run.Profile.Thresholds, runtest.Threshold(t, "block_write.p99 < 100ms", profiles.LevelFail))
	if h := evaluate.Run(run).Headroom; h.Resource != results.WriteLatency || math.Abs(h.Ratio-2) > 0.02 {
		t.Errorf("got %+v, want 2× on block write latency", h)
	}
}

// A workload that fails at its present size cannot grow.
func TestNoSpareHeadroomAfterFailure(t *testing.T) {
	run := capacityRun(t, unchanged, 3000, 125e6, 0)
	runtest.AddScalar(run, measure.IOStall, measure.Seconds, 3)
	run.Profile.Thresholds = append(run.Profile.Thresholds, runtest.Threshold(t, "io_stall < 2s", profiles.LevelFail))
	if v := evaluate.Run(run); v.Status != results.Fail || v.Headroom != nil {
		t.Errorf("%v with headroom %+v, want fail without", v.Status, v.Headroom)
	}
}

func TestDemand(t *testing.T) {
	const device, process = measure.SourceDevice, measure.SourceProcess
	for _, tt := range []struct {
		name, source string
		fraction     float64
		delivered    float64 // write IOPS at saturation
		want         results.Demand
	}{
		{"device counters", device, 0, 3000, results.Demand{WriteIOPS: 400, Source: device, Fraction: 1}},
		{"no visible device", process, 0, 3000, results.Demand{WriteIOPS: 400, Source: process, Fraction: 1}},
		{"saturated", device, 0, 420, results.Demand{WriteIOPS: 900, Source: process, Fraction: 1}},
		{"a fraction that does not saturate", device, 0.25, 420, results.Demand{WriteIOPS: 400, Source: device, Fraction: .25, LimitedBy: "cpu"}},
		{"a fraction that saturates", device, 0.25, 110, results.Demand{WriteIOPS: 900, Source: process, Fraction: .25, LimitedBy: "cpu"}},
	} {
		run := &results.Run{}
		step := runtest.AddDemand(run, runtest.Demand{IOPS: 400, RequestedIOPS: 900, Written: 2e6, Source: tt.source})
		step.Fraction, step.LimitedBy = tt.fraction, "cpu"
		runtest.AddScalar(run, measure.WriteIOPS, measure.PerSecond, tt.delivered)
		tt.want.MeanThroughput, tt.want.Throughput = 2e6, 2e6
		if got := capacity.Demand(run); *got != tt.want {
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
		run := capacityRun(t, func(w *profiles.Workload) { w.Stored = tt.stored }, 3000, 125e6, 0)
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
		if fix := v.Problems()[0].Advice(); strings.Contains(fix, "IOPS") == hung {
			t.Errorf("hung %v: fix %q", hung, fix)
		}
	}
}

func TestRelativeThresholdsNeedDemand(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*results.Run)
	}{
		{"no workload step", func(run *results.Run) { run.Steps = run.Steps[1:] }},
		{"the step measured nothing", func(run *results.Run) { run.Steps[0].Measurements = nil }},
		{"the step counted no writes", func(run *results.Run) {
			for i := range run.Steps[0].Measurements {
				run.Steps[0].Measurements[i].Rounds = runtest.Values(0)
			}
		}},
		{"the step is informative", func(run *results.Run) { run.Steps[0].Informative = true }},
		{"the step was skipped", func(run *results.Run) {
			run.Steps, run.Skipped, run.SkippedMetrics = run.Steps[1:], []string{"workload"}, []string{measure.WorkloadIOPS}
		}},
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

// Demand scales with the number of streams, but one stream's fsyncs do not run in parallel.
func TestPartialStreamThatSyncsCannotPass(t *testing.T) {
	for _, tt := range []struct {
		name             string
		fraction, fsyncs float64
		want             results.Status
	}{
		{"one of four streams", 0.25, 400, results.Pass},
		{"part of a stream with buffered writes", 0.1, 4, results.Pass},
		{"part of a stream that syncs", 0.1, 400, results.Inconclusive},
	} {
		run := capacityRun(t, unchanged, 3000, 125e6, 0)
		step := &run.Steps[0]
		step.Fraction, step.LimitedBy = tt.fraction, "space"
		fsyncs := measure.Measurement{Metric: measure.DemandFsyncs, Unit: measure.PerSecond, Rounds: runtest.Values(tt.fsyncs)}
		step.Measurements = slices.Insert(step.Measurements, 0, fsyncs)
		if got := evaluate.Run(run).Status; got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
