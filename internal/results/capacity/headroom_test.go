package capacity_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// checkOf returns a check of the default workload with the built-in thresholds, on a volume with 512 GiB free. Of the
// rates, it has measured only those that are not 0. Its demand is that of the model, and its waits are 1 ms.
func checkOf(t *testing.T, iops, written, read float64, change func(*results.Run)) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	run.Volume.SizeBytes = 1 << 40
	run.Volume.AvailableBytes = 1 << 39
	for metric, rate := range map[metrics.Metric]float64{
		metrics.WriteIOPS: iops, metrics.WriteThroughput: written, metrics.ReadThroughput: read,
	} {
		if rate > 0 {
			step := runtest.AddScalar(run, metric, rate)
			if metric == metrics.ReadThroughput {
				step.Metrics = append(step.Metrics, metrics.ReplacementWait)
			}
		}
	}
	if change != nil {
		change(run)
	}
	d := run.Workload.Demand()
	load := runtest.AddDemand(run, runtest.WorkloadIO{IOPS: d.WriteIOPS, Written: d.WriteThroughput, Read: d.ReadThroughput})
	if serial := run.Workload.SerialFsyncs(); serial > 0 {
		load.Metrics = append(load.Metrics, metrics.StreamUtilization)
		run.Rounds[len(run.Rounds)-1].Add(measure.Value(metrics.StreamUtilization, serial*evaluate.SpeedOf(run).Fsync))
	}
	for _, wait := range []metrics.Metric{metrics.Election, metrics.BlockWrite, metrics.WriteFullStateSync} {
		runtest.AddStep(run, string(wait), runtest.LatenciesOf(wait, runtest.Ops(1000, time.Millisecond)))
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
		thresholds := slices.DeleteFunc(profiles.ForVolume(w), func(th profiles.Threshold) bool {
			return th.Metric == metrics.WriteFullStateSync && th.Level == profiles.LevelWarn // the requirements tolerate it
		})
		factor := draw(0.1, 30)
		bought := capacity.Require(w.At(workload.Scenario{Rate: factor}), thresholds)
		iops := bought.IOPS.Required
		throughput := bought.Throughput.Required

		run := checkOf(t, iops, throughput, throughput, func(run *results.Run) { run.Workload = w })
		run.Thresholds = thresholds
		h := capacity.EstimateHeadroom(run)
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
		// At f times the load, the busiest stream syncs 0.26 + 8.16f MB, and the other I/O leaves it 122.9 - 1.7f MB/s. That
		// takes 0.07 s at the tested load, and the 2 s more that warn at f = 21.7. A replacement would warn only at 29.
		{"gp3", checkOf(t, 3000, 126e6, 126e6, nil), capacity.Throughput, 21.5, 21.8},
		{"slow reads", checkOf(t, 3000, fast, 126e6, nil), capacity.Throughput, 21.5, 21.8},
		// The load takes 462 IOPS, of which the state writes of 43 consumers stay at their cap of 430. The other 32 fall to 20
		// at 0.575 times the rate. That is 150% of the volume, below which the check no longer fails.
		{"300 IOPS", checkOf(t, 300, fast, fast, nil), capacity.IOPS, 0.57, 0.58},
		// The model allows an fsync the time of 4 requests, and 200 ms fail at any rate.
		{"too few IOPS for an fsync", checkOf(t, 20, fast, fast, nil), capacity.IOPS, 0, 0},
		// A week at 1,000 msg/s takes 613 GiB, and JetStream uses three quarters of the volume.
		{"a week of messages", checkOf(t, 1e6, fast, fast, keepsAWeek), capacity.Space, 0.6, 0.65},
		{"a store of a fixed size", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			run.Workload.Streams[0].Stored = 600 << 30
		}), capacity.Space, 0, 0},
		{"max_file_store", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			keepsAWeek(run)
			run.Workload.Server.MaxFileStore = 61 << 30
		}), capacity.StorageLimit, 0.09, 0.11},
		// One stream makes 200 fsyncs of 5 ms per second, and may be busy for 70% of the time.
		{"serial fsyncs", checkOf(t, 1e6, fast, fast, func(run *results.Run) {
			run.Workload.Server.SyncInterval = workload.SyncAlways
			run.Workload.Streams = []workload.StreamGroup{{Count: 1, Rate: 10, Size: 100, Replicas: 1}}
			runtest.AddStep(run, "fsync", runtest.Latencies(runtest.Ops(100, 5*time.Millisecond)))
		}), capacity.FsyncLatency, 13.9, 14},
		// 10,000 subjects of 6,000 messages fill up at 1.39 times the rate. Their overwrites then load blocks.
		{"overwrites that begin at a higher rate", checkOf(t, 3000, 126e6, 126e6, func(run *results.Run) {
			run.Host.Memory = 2 << 30
			run.Workload.Streams[0].Config = workload.StreamConfig{
				MaxAge: units.Duration(12 * time.Hour), MaxMsgsPerSubject: 6000,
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

func TestHeadroomFollowsTheUsersThresholds(t *testing.T) {
	builtIn := capacity.EstimateHeadroom(checkOf(t, 3000, 126e6, 126e6, nil)).Ratio
	for threshold, want := range map[string]float64{
		"throughput_share<10%":      4.21, // the load takes 3.12 + 2.25f MB/s
		"write_full_state.p50<50ms": builtIn,
	} {
		run := checkOf(t, 3000, 126e6, 126e6, nil)
		runtest.AddStep(run, "idle", runtest.LatenciesOf(metrics.WriteFullState, runtest.Ops(1000, time.Millisecond)))
		run.Thresholds = profiles.Override(run.Thresholds, run.Workload.Rate(), runtest.Threshold(t, threshold, profiles.LevelFail))
		if h := capacity.EstimateHeadroom(run); h == nil || math.Abs(h.Ratio/want-1) > 0.01 {
			t.Errorf("with %s: %+v, want %v", threshold, h, want)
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
