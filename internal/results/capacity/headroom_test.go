package capacity_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// checkOf returns a check of the default workload with the built-in thresholds, on a volume with 512 GiB free. It has
// measured only the rates that are not 0.
func checkOf(t *testing.T, iops, written, read float64, change func(*results.Run)) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	run.Volume.SizeBytes = 1 << 40
	run.Volume.AvailableBytes = 1 << 39
	for metric, rate := range map[metrics.Metric]float64{
		metrics.WriteIOPS: iops, metrics.WriteThroughput: written, metrics.ReadThroughput: read,
	} {
		if rate > 0 {
			runtest.AddScalar(run, metric, rate)
		}
	}
	if change != nil {
		change(run)
	}
	run.Thresholds = profiles.ForVolume(run.Workload)
	return run
}

// A volume that has what plan --requirements asks for at some rate has the headroom to reach that rate, and lacks
// something just above its headroom.
func TestHeadroomInvertsRequirements(t *testing.T) {
	random := rand.New(rand.NewPCG(125, 0))
	draw := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	for range 30 {
		w := runtest.Workload()
		w.Streams[0].Rate = math.Round(draw(10, 5000))
		w.Streams[0].Size = units.Size(draw(100, 64<<10))
		w.Streams[0].Consumers[0].Count = int(draw(1, 500))
		thresholds := profiles.ForVolume(w)
		factor := draw(0.1, 30)
		bought := capacity.Require(w.At(workload.Scenario{Rate: factor}), thresholds)
		iops := bought.IOPS.Required
		throughput := bought.Throughput.Required

		h := capacity.EstimateHeadroom(checkOf(t, iops, throughput, throughput, func(run *results.Run) { run.Workload = w }))
		if h == nil || h.Ratio < factor {
			t.Fatalf("%+v: headroom %+v on the volume for %.3g times the load", w, h, factor)
		}
		above := capacity.Require(w.At(workload.Scenario{Rate: 1.001 * h.Ratio}), thresholds)
		if above.IOPS.Required <= iops && above.Throughput.Required <= throughput {
			t.Errorf("%+v: the volume still suffices above the headroom %+v", w, h)
		}
	}
}

func TestHeadroomResource(t *testing.T) {
	const fast = 1e10
	keepsAWeek := func(run *results.Run) { run.Workload.Streams[0].Config.MaxAge = units.Duration(7 * 24 * time.Hour) }
	for _, tt := range []struct {
		name      string
		run       *results.Run
		want      capacity.Resource
		low, high float64
	}{
		// A replacement needs 57 MB/s of the 101 that the margin leaves, and the load takes 2.4 at each multiple.
		{"gp3", checkOf(t, 3000, 126e6, 126e6, nil), capacity.Throughput, 17, 19},
		{"slow reads", checkOf(t, 3000, fast, 126e6, nil), capacity.Throughput, 17, 19},
		{"300 IOPS", checkOf(t, 300, fast, fast, nil), capacity.IOPS, 0.005, 0.015},
		{"too few IOPS for an election", checkOf(t, 20, fast, fast, nil), capacity.IOPS, 0, 0},
		// A week at 1,000 msg/s takes 613 GiB, and JetStream uses three quarters of the volume.
		{"a week of messages", checkOf(t, 1e6, fast, fast, keepsAWeek), capacity.Space, 0.6, 0.65},
		{"a store of a fixed size", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			run.Workload.Streams[0].Stored = 600 << 30
		}), capacity.Space, 0, 0},
		{"max_file_store", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			keepsAWeek(run)
			run.Workload.Server.MaxFileStore = 61 << 30
		}), capacity.StorageLimit, 0.09, 0.11},
		// One stream makes 200 fsyncs of 5 ms per second, and may be busy for 70% of the time, less the margin.
		{"serial fsyncs", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			run.Workload.Server.SyncInterval = workload.SyncAlways
			run.Workload.Streams = []workload.StreamGroup{{Count: 1, Rate: 10, Size: 100, Replicas: 1}}
			runtest.AddStep(run, "fsync", runtest.Latencies(runtest.Ops(100, 5*time.Millisecond)))
		}), capacity.FsyncLatency, 11, 11.4},
		// 10,000 subjects of 12,000 messages fill up at 1.39 times the rate. Their overwrites then load blocks.
		{"overwrites that begin at a higher rate", checkOf(t, 3000, 126e6, 126e6, func(run *results.Run) {
			run.Host.Memory = 8 << 30
			run.Workload.Streams[0].Config = workload.StreamConfig{
				MaxAge: units.Duration(24 * time.Hour), MaxMsgsPerSubject: 12_000,
			}
		}), capacity.Throughput, 1.32, 1.39},
	} {
		if h := capacity.EstimateHeadroom(tt.run); h == nil || h.Resource != tt.want || h.Ratio < tt.low || h.Ratio > tt.high {
			t.Errorf("%s: %+v, want %s between %v and %v", tt.name, h, tt.want, tt.low, tt.high)
		}
	}
}

func TestNoHeadroomWithoutCapacity(t *testing.T) {
	for name, run := range map[string]*results.Run{
		"no IOPS":   checkOf(t, 0, 125e6, 125e6, nil),
		"no writes": checkOf(t, 3000, 0, 125e6, nil),
		"no reads":  checkOf(t, 3000, 125e6, 0, nil),
		"a hang": checkOf(t, 3000, 125e6, 125e6, func(run *results.Run) {
			run.Incidents = []results.Incident{{Kind: results.Stalled}}
		}),
		"a running cluster": runtest.Read(t, "../../../docs/samples/cluster.json.zst"),
	} {
		if h := capacity.EstimateHeadroom(run); h != nil {
			t.Errorf("%s: %+v, want none", name, h)
		}
	}
}

func TestHeadroomIgnoresSlowestWrite(t *testing.T) {
	run := runtest.Read(t, "../testdata/corpus/healthy.json.zst")
	before := *capacity.HeadroomOf(run, evaluate.Run(run))
	for _, r := range run.Rounds.Readings(metrics.BlockWrite) {
		r.Latency.Merge(runtest.Distribution(runtest.Ops(1, 900*time.Millisecond)))
	}
	if after := *capacity.HeadroomOf(run, evaluate.Run(run)); after != before {
		t.Errorf("%+v after one slow write, want %+v", after, before)
	}
}

func TestHeadroomFollowsOnlyThresholdsOnCapacity(t *testing.T) {
	before := capacity.EstimateHeadroom(checkOf(t, 3000, 126e6, 126e6, nil)).Ratio
	for threshold, wantLower := range map[string]bool{"block_write.p99<10ms": false, "throughput_share<10%": true} {
		run := checkOf(t, 3000, 126e6, 126e6, nil)
		run.Thresholds = append(run.Thresholds, runtest.Threshold(t, threshold, profiles.LevelFail))
		if after := capacity.EstimateHeadroom(run).Ratio; (after < before) != wantLower {
			t.Errorf("with %s: %v, and without it %v", threshold, after, before)
		}
	}
}

// A failure refutes spare headroom, unless it only compares the run with others.
func TestHeadroomOfFailedRuns(t *testing.T) {
	for file, want := range map[string]bool{
		"../testdata/corpus/stall-5s.json.zst":      false,
		"../../../docs/samples/regression.json.zst": true,
		"../../../docs/samples/slow.json.zst":       true, // it is overloaded, so its headroom is below 1
	} {
		run := runtest.Read(t, file)
		v := evaluate.Run(run)
		if h := capacity.HeadroomOf(run, v); v.Status != results.Fail || (h != nil) != want {
			t.Errorf("%s: %v with the headroom %+v, want a failure that has one: %v", file, v.Status, h, want)
		}
	}
}

// The headroom of a plan's check lies between the loads at which its trials passed and failed.
func TestHeadroomAgreesWithRecordedTrials(t *testing.T) {
	plan := runtest.ReadFile(t, "testdata/plan-with-failures.json.zst").Plan
	_, c := capacity.OfPlan(plan)
	_, failed := capacity.Bracket(c.Trials, results.Fail)
	if h := capacity.EstimateHeadroom(&plan.Check); h.Ratio < c.Recommended.Factor || h.Ratio > failed.Factor {
		t.Errorf("headroom %+v, but %v× passed and %v× failed", h, c.Recommended.Factor, failed.Factor)
	}
}
