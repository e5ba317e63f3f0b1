package evaluate_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/internal/units"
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
	add := func(metric metrics.Metric, x float64, bounded ...metrics.Metric) {
		if x == 0 {
			return
		}
		runtest.AddScalar(run, metric, x)
		for _, threshold := range p.Thresholds {
			if slices.Contains(bounded, threshold.Metric) && threshold.When.Holds(run.Workload) {
				run.Thresholds = append(run.Thresholds, threshold)
			}
		}
	}
	add(metrics.WriteIOPS, iops, metrics.IOPSShare)
	add(metrics.WriteThroughput, throughput, metrics.ThroughputShare, metrics.WritebackWait)
	add(metrics.ReadThroughput, throughput)
	add(metrics.PublishRate, synced, metrics.PublishRate)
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
		resource metrics.Metric
		ratio    float64
	}{
		{"gp3", capacityRun(t, unchanged, 3000, 125e6, 0), results.Pass, metrics.ThroughputShare, 33},
		// The share of the IOPS is nearer to its warning, but the state writes of the consumers are at their cap.
		{"600 IOPS", capacityRun(t, unchanged, 600, 60e6, 0), results.Pass, metrics.WritebackWait, 8.4},
		{"300 IOPS", capacityRun(t, unchanged, 300, 125e6, 0), results.Warn, metrics.IOPSShare, 0.15},
		{"200 IOPS", capacityRun(t, unchanged, 200, 125e6, 0), results.Fail, metrics.IOPSShare, 0.1},
		{"20 MB/s", capacityRun(t, unchanged, 3000, 20e6, 0), results.Warn, metrics.WritebackWait, 0.46},
		{"10 MB/s", capacityRun(t, unchanged, 3000, 10e6, 0), results.Fail, metrics.WritebackWait, 0.16},
		{"32 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 32), results.Fail, metrics.PublishRate, 0.16},
		{"150 of 100 msg/s", capacityRun(t, synced, 3000, 125e6, 150), results.Warn, metrics.PublishRate, 0.75},
	} {
		v := evaluate.Run(tt.run)
		if h := v.Headroom; h == nil || h.Resource != tt.resource || math.Abs(h.Ratio/tt.ratio-1) > 0.1 {
			t.Errorf("%s: %+v, want %g× %s", tt.name, h, tt.ratio, tt.resource)
		}
		if v.MeasuredStatus() != tt.status {
			t.Errorf("%s: %v, want %v", tt.name, v.MeasuredStatus(), tt.status)
		}
	}
}

// Every resource that can fail the workload limits its headroom, however busy the CPUs were.
func TestHeadroomOfOtherResources(t *testing.T) {
	for threshold, round := range map[string]measure.Round{
		"get.max < 2s":                   runtest.LatenciesOf(metrics.Get, runtest.Ops(1, time.Second)),
		"block_write.max < 2s":           runtest.LatenciesOf(metrics.BlockWrite, runtest.Ops(1, time.Second)),
		"write_full_state_sync.max < 2s": runtest.LatenciesOf(metrics.WriteFullStateSync, runtest.Ops(1, time.Second)),
		"stream_utilization < 90%":       runtest.Round(measure.Value(metrics.StreamUtilization, 0.45)),
	} {
		for _, busy := range []float64{0.3, 1} {
			run := capacityRun(t, unchanged, 3000, 500e6, 0)
			round.System.CPU = &measure.CPU{Busy: busy}
			runtest.AddStep(run, "other", round)
			run.Thresholds = append(run.Thresholds, runtest.Threshold(t, threshold, profiles.LevelFail))
			if h := evaluate.Run(run).Headroom; h.Resource != round.Measurements[0].Metric || math.Abs(h.Ratio-2) > 1e-3 {
				t.Errorf("%s, CPUs %g busy: %+v, want 2×", threshold, busy, h)
			}
		}
	}
}

// From a share of 31% to one of 44%, the pause doubles: 1.4 × (0.69 / 0.56)² is 2.1.
func TestHeadroomOfUncachedGets(t *testing.T) {
	h := evaluate.Run(getsRun(t, 8, 500*time.Millisecond)).Headroom
	if h == nil || h.Resource != metrics.BlockWrite || math.Abs(h.Ratio-1.4) > 0.05 {
		t.Errorf("%+v, want 1.4× for block writes", h)
	}
}

// With sync always, the latency rises faster than the rate as the IOPS run out.
func TestHeadroomOfSyncedWritesNearSaturation(t *testing.T) {
	headroomWith := func(iops float64) float64 {
		run := capacityRun(t, synced, iops, 1e10, 5000)
		run.Rounds[0].Add(measure.Latency(metrics.BlockWrite, runtest.Distribution(runtest.Ops(1000, 20*time.Millisecond))))
		run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "block_write.p99 < 100ms", profiles.LevelWarn))
		return evaluate.Run(run).Headroom.Ratio
	}
	if ample, halfUsed := headroomWith(1e6), headroomWith(880); math.Abs(ample-5) > 0.05 || halfUsed > 2 {
		t.Errorf("%g× with ample IOPS and %g× with half of them used, want 5× and under 2×", ample, halfUsed)
	}
}

func TestCapacityUnderCPULimitIsLowerBound(t *testing.T) {
	for cpu, want := range map[measure.CPU]bool{{Busy: 0.1}: false, {Throttled: 0.1}: true, {Steal: 0.3}: true} {
		run := capacityRun(t, unchanged, 3000, 125e6, 0)
		for i := range run.Rounds {
			run.Rounds[i].System.CPU = &cpu
		}
		for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
			if got := evaluate.CapacityOf(&run.Recording, m).AtLeast; got != want {
				t.Errorf("%s with %+v: lower bound %v, want %v", m, cpu, got, want)
			}
		}
	}
}

// A load that uses up the CPUs says nothing about a device that is less busy and not slow.
func TestLoadThatUsesUpCPUs(t *testing.T) {
	for device, want := range map[measure.Device]results.Status{
		{Name: "vda", Busy: 0.55, FlushSeconds: 0.002}: results.Inconclusive,
		{Name: "vda", Busy: 0.95, FlushSeconds: 0.002}: results.Fail,
		{Name: "vda", Busy: 0.55, FlushSeconds: 0.05}:  results.Fail,
	} {
		run := runtest.New(t, runtest.Values(metrics.Backlog, 2), "backlog < 250ms")
		run.Rounds[0].System = measure.SystemStats{Device: &device, CPU: &measure.CPU{Busy: 0.78, Own: 0.64, Steal: 0.14}}
		if got := evaluate.Run(run).Status; got != want {
			t.Errorf("%+v: %v, want %v", device, got, want)
		}
		run.Rounds[0].System.CPU = &measure.CPU{Busy: 0.6, Own: 0.1}
		if got := evaluate.Run(run).Status; got != results.Fail {
			t.Errorf("%+v on a half-busy machine: %v, want fail", device, got)
		}
	}
}

// With sync always, writes queue long before a closed loop reaches its highest rate.
func TestHeadroomOfWriteLatency(t *testing.T) {
	run := capacityRun(t, synced, 3000, 500e6, 1500)
	writes := func(group string, latency time.Duration) measure.Measurement {
		return measure.Latency(metrics.BlockWrite, runtest.Distribution(runtest.Ops(1000, latency))).Of(group)
	}
	run.Rounds[0].Add(writes("fast", time.Millisecond), writes("slow", 50*time.Millisecond))
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "block_write.p99 < 100ms", profiles.LevelFail))
	h := evaluate.Run(run).Headroom
	if h.Resource != metrics.BlockWrite || h.Subject != "slow" || math.Abs(h.Ratio-2) > 0.02 {
		t.Errorf("got %+v, want 2× on the block write latency of the slow group", h)
	}
}

// A workload that fails at its present size cannot grow.
func TestNoSpareHeadroomAfterFailure(t *testing.T) {
	run := capacityRun(t, unchanged, 3000, 125e6, 0)
	runtest.AddStep(run, "canary", runtest.LatenciesOf(metrics.IOStall, runtest.Ops(1, 3*time.Second)))
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "io_stall.max < 2s", profiles.LevelFail))
	if v := evaluate.Run(run); v.Status != results.Fail || v.Headroom != nil {
		t.Errorf("%v with headroom %+v, want fail without", v.Status, v.Headroom)
	}
}

// A shortage of throughput does not show which load would pass, if something else fails the run.
func TestNoHeadroomAfterUnrelatedFailure(t *testing.T) {
	missing := func(threshold string, round measure.Round) func(*results.Run) {
		return func(run *results.Run) {
			runtest.AddStep(run, "other", round)
			run.Thresholds = append(run.Thresholds, runtest.Threshold(t, threshold, profiles.LevelFail))
		}
	}
	slow := runtest.Ops(100, 3*time.Second)
	for name, fault := range map[string]func(*results.Run){
		"slow fsyncs":  missing("fsync.p50 < 150ms", runtest.LatenciesOf(metrics.Fsync, slow)),
		"a slow write": missing("block_write.max < 2s", runtest.LatenciesOf(metrics.BlockWrite, slow)),
		"a backlog":    missing("backlog < 250ms", runtest.Round(measure.Value(metrics.Backlog, 1))),
		"an I/O error": func(run *results.Run) { run.Incidents = []results.Incident{{Kind: results.VolumeError}} },
		"wrong data":   func(run *results.Run) { run.Incidents = []results.Incident{{Kind: results.Corruption}} },
	} {
		for _, throughput := range []float64{30e6, 500e6} {
			run := capacityRun(t, unchanged, 3000, throughput, 0)
			fault(run)
			if v := evaluate.Run(run); v.Status != results.Fail || v.Headroom != nil {
				t.Errorf("%s at %g B/s: %v with headroom %+v, want fail without", name, throughput, v.Status, v.Headroom)
			}
		}
	}
}

func TestDemand(t *testing.T) {
	const device, process = metrics.DemandDeviceIOPS, metrics.DemandProcessIOPS
	for _, tt := range []struct {
		name      string
		source    metrics.Metric
		fraction  float64
		delivered float64 // write IOPS at saturation
		want      evaluate.Demand
	}{
		{"device counters", device, 0, 3000, evaluate.Demand{WriteIOPS: 400, Source: device, Fraction: 1}},
		{"no visible device", process, 0, 3000, evaluate.Demand{WriteIOPS: 400, Source: process, Fraction: 1}},
		{"saturated", device, 0, 420, evaluate.Demand{WriteIOPS: 900, Source: process, Fraction: 1}},
		{"a fraction", device, 0.25, 3000,
			evaluate.Demand{WriteIOPS: 400, Source: device, Fraction: .25, LimitedBy: "cpu"}},
		{"a fraction of a load that would saturate", device, 0.25, 420,
			evaluate.Demand{WriteIOPS: 900, Source: process, Fraction: .25, LimitedBy: "cpu"}},
	} {
		run, measured := runtest.Empty(t), runtest.Demand{IOPS: 400, RequestedIOPS: 900, Written: 2e6}
		if tt.source == process {
			measured = runtest.Demand{RequestedIOPS: 400, Written: 2e6}
		}
		if step := runtest.AddDemand(run, measured); tt.fraction > 0 {
			step.Fraction, step.LimitedBy = tt.fraction, "cpu"
		}
		runtest.AddScalar(run, metrics.WriteIOPS, tt.delivered)
		tt.want.WriteThroughput = 2e6
		if got := evaluate.Run(run).Demand; *got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, *got, tt.want)
		}
	}
}

// Consumers that wait for a CPU save their state less often, which must not lower the demand. Fsyncs that share their
// commits must not raise it.
func TestDemandUnderCPUContention(t *testing.T) {
	const completed, requested = 400, 900
	contended := measure.CPU{Busy: 1, Own: 0.1}
	for name, tt := range map[string]struct {
		cpu          measure.CPU
		fsyncs, want float64
	}{
		"busy with the workload": {measure.CPU{Busy: 0.9, Own: 0.8}, 0, completed},
		"state writes":           {contended, 0, requested},
		"fsyncs":                 {contended, 300, completed},
	} {
		run := runtest.Empty(t)
		runtest.AddDemand(run, runtest.Demand{IOPS: completed, RequestedIOPS: requested, Written: 2e6})
		runtest.AddScalar(run, metrics.WriteIOPS, 3000)
		run.Rounds[0].System.CPU = &tt.cpu
		run.Rounds[0].Add(measure.Value(metrics.DemandFsyncs, tt.fsyncs))
		if got := evaluate.Run(run).Demand.WriteIOPS; got != tt.want {
			t.Errorf("%s: %v IOPS, want %v", name, got, tt.want)
		}
	}
}

// Subjects that are below their limit today reach it at a higher rate, and their overwrites then load blocks.
func TestHeadroomEndsWhereOverwritesBegin(t *testing.T) {
	const filledAt = 1.39 // 10,000 subjects of 12,000 messages, over 86.4 million messages per day
	capped := func(w *workload.Workload) {
		w.Streams[0].Config = workload.StreamConfig{MaxAge: units.Duration(24 * time.Hour), MaxMsgsPerSubject: 12_000}
	}
	run := capacityRun(t, capped, 3000, 125e6, 0)
	run.Volume.SizeBytes, run.Volume.AvailableBytes = 1<<50, 1<<50
	if h := evaluate.Run(run).Headroom; h.Ratio < 0.95*filledAt || h.Ratio > filledAt {
		t.Errorf("%+v, want just under %v×", h, filledAt)
	}
}

func TestLagInBucketIsNoEvidence(t *testing.T) {
	for kind, want := range map[string]bool{workload.KindStream: false, workload.KindKV: true} {
		w := runtest.Workload()
		w.Streams[0].SetKind(kind)
		w.Streams[0].FirstConsumers().Lag = units.Duration(time.Hour)
		if got := evaluate.MissingFor(w, nil).OldReads; got != want {
			t.Errorf("%s: reads are missing: %v, want %v", kind, got, want)
		}
	}
}

// The requested IOPS overstate the demand where the device merges writes, so a stall alone must not select them.
func TestDemandWithStalledWrites(t *testing.T) {
	const completed, requested = 400, 900
	for _, tt := range []struct {
		name            string
		slowestWrite    time.Duration
		delivered, want float64 // IOPS
	}{
		{"a stall on a busy device", time.Second, 700, requested},
		{"a stall on a mostly idle device", time.Second, 3000, completed},
		{"a busy device without a stall", 100 * time.Millisecond, 700, completed},
	} {
		run := runtest.Empty(t)
		runtest.AddDemand(run, runtest.Demand{IOPS: completed, RequestedIOPS: requested, Written: 2e6})
		run.Rounds[0].Add(measure.Latency(metrics.BlockWrite, runtest.Distribution(runtest.Ops(1, tt.slowestWrite))))
		runtest.AddScalar(run, metrics.WriteIOPS, tt.delivered)
		if got := evaluate.Run(run).Demand.WriteIOPS; got != tt.want {
			t.Errorf("%s: %g IOPS, want %g", tt.name, got, tt.want)
		}
	}
}

func TestHeadroomOfTooSmallVolume(t *testing.T) {
	const week = units.Duration(7 * 24 * time.Hour)
	run := capacityRun(t, func(w *workload.Workload) { w.Streams[0].Config.MaxAge = week }, 3000, 125e6, 0)
	if h := evaluate.Run(run).Headroom; h == nil || h.Resource != evaluate.FreeSpace || h.Ratio >= 1 {
		t.Errorf("got %+v, want a shortage of space", h)
	}
	run.Workload.Streams[0].Stored = 600 << 30
	run.Workload.Streams[0].Config.MaxAge = 0
	if h := evaluate.Run(run).Headroom; h != nil {
		t.Errorf("got %+v for a store that no lower rate shrinks", h)
	}
}

// The volume has 1 TiB, of which half is free.
func TestStoredAgainstFreeSpace(t *testing.T) {
	for _, tt := range []struct {
		name     string
		stored   units.Size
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
		if got := evaluate.Run(run).MeasuredStatus(); got != tt.want {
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
		if v := evaluate.Run(run); v.Status <= results.Warn || v.Status == results.Fail || v.Headroom != nil {
			t.Errorf("%s: %v with headroom %+v, want no verdict and no headroom", tt.name, v.Status, v.Headroom)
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
