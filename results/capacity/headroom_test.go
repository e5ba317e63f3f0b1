package capacity_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// defaultDemand is about what the default workload needs: 440 IOPS, and 10 MB/s during writeback.
var defaultDemand = runtest.Demand{IOPS: 440, RequestedIOPS: 440, Written: 2.24e6, Buffered: 2.24e6}

// capacityRun returns a plan with the capacity thresholds of the default profile. A value of 0 was not measured.
func capacityRun(t *testing.T, change func(*profiles.Workload), iops, throughput, synced float64) *results.Run {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	change(&p.Workload)
	p.Resolve()
	run := &results.Run{Profile: profiles.Profile{Workload: p.Workload}, Plan: &results.Plan{}}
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
		{"gp3", capacityRun(t, unchanged, 3000, 125e6, 0), results.Pass, results.WriteIOPS, 6.8},
		{"500 IOPS", capacityRun(t, unchanged, 500, 125e6, 0), results.Pass, results.WriteIOPS, 1.14},
		{"300 IOPS", capacityRun(t, unchanged, 300, 125e6, 0), results.Fail, results.WriteIOPS, 0.68},
		{"12 MB/s", capacityRun(t, unchanged, 3000, 12e6, 0), results.Warn, results.Throughput, 1.19},
		{"32 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 32), results.Fail, results.SyncedMessages, 0.32},
		{"150 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 150), results.Warn, results.SyncedMessages, 1.5},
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
	if v := evaluate.Run(capacityRun(t, unchanged, 0, 125e6, 0)); v.Headroom != nil || v.Capacity != nil {
		t.Errorf("got %+v and %+v without IOPS", v.Headroom, v.Capacity)
	}
	if v := evaluate.Run(capacityRun(t, unchanged, 100, 0, 0)); v.Headroom == nil {
		t.Error("Headroom = nil, want the IOPS shortfall even though throughput was not measured")
	}
}

func TestLimits(t *testing.T) {
	for _, tt := range []struct {
		name             string
		iops, throughput float64
		want             results.Capacity
	}{
		// At 3.5 times 10.08 kB/s per message, and with 43 consumers that cannot use more than 430 IOPS.
		{"gp3", 3000, 125e6, results.Capacity{Rate: 3500, RecommendedRate: 2400, Bottleneck: results.Throughput, Consumers: 290}},
		// The whole workload shrinks in proportion.
		{"150 IOPS", 150, 125e6, results.Capacity{Rate: 340, RecommendedRate: 230, Bottleneck: results.WriteIOPS, Consumers: 14}},
	} {
		c := evaluate.Run(capacityRun(t, unchanged, tt.iops, tt.throughput, 0)).Capacity
		if got := (results.Capacity{Rate: c.Rate, RecommendedRate: c.RecommendedRate, Bottleneck: c.Bottleneck, Consumers: c.Consumers}); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// 61 GiB take over 8 minutes to read at the baseline of gp3, and need more space than that.
func TestVolumeTypes(t *testing.T) {
	w := profiles.Workload{Rate: 1000, MessageSize: 1024, Streams: 2, Consumers: 50, Stored: 61 << 30}
	for _, v := range capacity.VolumeTypes(w.Demand()) {
		switch {
		case strings.Contains(v.Title, "sc1") && v.MinSize != 0:
			t.Errorf("%+v: want MinSize 0 for 500 IOPS", v)
		case strings.Contains(v.Title, "gp3") && !v.Provisioned:
			if v.MinSize < 80<<30 || v.CrashRecovery < 480 || v.CrashRecovery > 530 {
				t.Errorf("got %+v, want at least 80 GiB and a crash recovery of 480 to 530 s", v)
			}
			return
		}
	}
	t.Error("gp3 is not listed")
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
