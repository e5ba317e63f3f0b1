package capacity_test

import (
	"math"
	"strings"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// capacityRun returns a plan with the capacity thresholds of the default profile. A value of 0 was not measured.
func capacityRun(t *testing.T, change func(*profiles.Workload), iops, throughput, synced float64) *results.Run {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	change(&p.Workload)
	run := &results.Run{Profile: profiles.Profile{Workload: p.Workload}, Plan: &results.Plan{}}
	run.Volume.SizeBytes, run.Volume.AvailableBytes = 1<<40, 1<<39
	add := func(probe, metric string, unit measure.Unit, x float64, fail, warn string) {
		if x == 0 {
			return
		}
		m := measure.Measurement{Metric: metric, Unit: unit, Rounds: runtest.Values(x, 1.01*x, 0.99*x)}
		if unit == measure.Seconds {
			m.Rounds = runtest.Repeat(3, runtest.Latencies(runtest.Ops(int(x), ms)))
			for i := range m.Rounds {
				m.Rounds[i].Elapsed = 1
			}
		}
		run.Steps = append(run.Steps, results.Step{Name: probe + "-max", Probe: probe, Parameters: map[string]string{"mode": "closed"}, Measurements: []measure.Measurement{m}})
		run.Profile.Thresholds = append(run.Profile.Thresholds,
			runtest.Threshold(t, probe+"."+metric+fail, profiles.LevelFail), runtest.Threshold(t, probe+"."+metric+warn, profiles.LevelWarn))
	}
	add("write-iops", "iops", measure.PerSecond, iops, " value > 0.5x", " value > 1x")
	add("fsync", "throughput", measure.BytesPerSecond, throughput, " value > 1x", " value > 3.5x")
	add("block-write", "store", measure.Seconds, synced, " rate > 1x", " rate > 2x")
	run.Profile.Resolve(false)
	return run
}

// unchanged is a workload modifier that does nothing.
func unchanged(*profiles.Workload) {}

func TestHeadroom(t *testing.T) {
	consumers := func(n int) func(*profiles.Workload) { return func(w *profiles.Workload) { w.Consumers = n } }
	synced := func(rate float64) func(*profiles.Workload) {
		return func(w *profiles.Workload) {
			w.Rate, w.Streams, w.Consumers, w.Replicas, w.Sync = rate, 1, 1, 1, "always"
		}
	}
	for _, tt := range []struct {
		name     string
		run      *results.Run
		status   results.Status
		resource results.Resource
		ratio    float64
	}{
		{"gp3", capacityRun(t, unchanged, 3000, 125e6, 0), results.Pass, results.WriteIOPS, 6.8},
		{"500 IOPS", capacityRun(t, unchanged, 500, 125e6, 0), results.Pass, results.WriteIOPS, 1.14},
		{"300 IOPS", capacityRun(t, unchanged, 300, 125e6, 0), results.Warn, results.WriteIOPS, 0.68},
		{"500 IOPS, 150 consumers", capacityRun(t, consumers(150), 500, 125e6, 0), results.Fail, results.WriteIOPS, 0.33},
		{"500 IOPS, 300 consumers", capacityRun(t, consumers(300), 500, 125e6, 0), results.Fail, results.WriteIOPS, 0.25},
		{"12 MB/s", capacityRun(t, unchanged, 3000, 12e6, 0), results.Warn, results.Throughput, 1.19},
		{"32 fsync/s for 100 msg/s", capacityRun(t, synced(100), 3000, 125e6, 32), results.Fail, results.SyncedMessages, 0.32},
		{"32 fsync/s for 50 msg/s", capacityRun(t, synced(50), 3000, 125e6, 32), results.Fail, results.SyncedMessages, 0.64},
		{"too full", capacityRun(t, func(w *profiles.Workload) { w.Stored = 1 << 39 }, 3000, 125e6, 0), results.Warn, results.Space, 1.5},
		{"too small", capacityRun(t, func(w *profiles.Workload) { w.Stored = 1 << 40 }, 3000, 125e6, 0), results.Fail, results.Space, 0.75},
	} {
		v := evaluate.Run(tt.run)
		h := v.Headroom
		wrongHeadroom := h == nil || h.Resource != tt.resource || math.Abs(h.Ratio/tt.ratio-1) > 0.02
		if v.Status != tt.status || wrongHeadroom {
			t.Errorf("%s: %v with %+v, want %v with %g× %s", tt.name, v.Status, h, tt.status, tt.ratio, tt.resource)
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
		// Two state writes per message.
		{"150 IOPS", 150, 125e6, results.Capacity{Rate: 74, RecommendedRate: 52, Bottleneck: results.WriteIOPS, Consumers: 14}},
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
