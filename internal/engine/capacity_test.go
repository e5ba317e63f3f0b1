package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/engine/task"
	"storebench/internal/testutil/runtest"
	"storebench/internal/worker"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// fakeVolume answers the rounds of a run with measurements that follow from its limits.
type fakeVolume struct {
	iops, throughput float64
	restartPerAsset  float64 // seconds
	fsync            float64 // seconds
	cpus             int
	// change, if set, may alter the values of a round by metric ID, and decides how it ends.
	change func(s *runner.Step, values map[string]float64) error
}

// roomy returns a volume and a machine that limit none of the tests' workloads.
func roomy() fakeVolume { return fakeVolume{iops: 1e6, throughput: 1e11, fsync: 1e-3, cpus: 256} }

func parameter(s *runner.Step, name string) float64 {
	x, _ := results.ParseQuantity(s.Parameters[name])
	return x
}

// execute records one round of s.
func (v fakeVolume) execute(_ context.Context, s *runner.Step) (err error) {
	time.Sleep(s.Warmup + s.Duration + runner.RoundOverhead)
	rate, assets := parameter(s, "rate"), parameter(s, "streams")+parameter(s, "consumers")
	values := map[string]float64{
		measure.WriteIOPS: v.iops, measure.WriteThroughput: v.throughput, measure.PublishRate: 1e6, measure.Fsync: v.fsync,
		measure.Restart: max(1e-3, assets*v.restartPerAsset), measure.WorkloadBacklog: 0, "leaders_lost": 0, measure.CrashRecoverySpeed: 1e9,
		measure.WorkloadIOPS: 1 + 10*parameter(s, "consumers"), "workload_" + measure.DemandBuffered: 2 * rate * 1024,
		measure.CrashRecovery: parameter(s, "store-size") / 1e9, "failover_" + measure.DemandSpace: parameter(s, "store-size"),
	}
	if v.change != nil {
		err = v.change(s, values)
	}
	info := s.Info()
	s.Measurements = nil
	for _, m := range info.Metrics {
		if m.Absent {
			continue
		}
		id := info.MetricID(m)
		x, known := values[id]
		if !known {
			x = 1e-3
		}
		rounds := runtest.Values(x)
		if m.Unit == measure.Seconds && !m.Scalar {
			rounds = []measure.Round{runtest.Latencies(runtest.Ops(200, time.Duration(x*float64(time.Second))))}
		}
		s.Measurements = append(s.Measurements, measure.Measurement{Metric: m.Name, ID: id, Unit: m.Unit, Kind: m.Kind, Rounds: slices.Repeat(rounds, s.Done)})
	}
	return err
}

// run runs a check or a plan of the default profile with the workload that change leaves.
func (v fakeVolume) run(t *testing.T, mode Mode, change func(*profiles.Workload)) (run *results.Run, verdict results.Verdict) {
	t.Helper()
	profile, err := profiles.Load(profiles.Default)
	must(t, err)
	change(&profile.Workload)
	profile.Steps = slices.DeleteFunc(profile.Steps, func(s profiles.Step) bool { return s.Background })
	profile.Thresholds = slices.DeleteFunc(profile.Thresholds, func(t profiles.Threshold) bool { return t.Metric == measure.IOStall })
	req := Request{Mode: mode, Options: Options{Profile: profile, CPUs: v.cpus}, Host: results.Host{CPUs: v.cpus}}
	must(t, req.ApplyCriteria(Criteria{}))
	synctest.Test(t, func(t *testing.T) {
		r, driver, err := newRunner(req)
		must(t, err)
		r.Execute = v.execute
		r.Result().Volume = system.Volume{SizeBytes: 100 << 30, AvailableBytes: 100 << 30, Durability: system.Durability{State: system.DurabilityAssumed}}
		if d, ok := driver.(*capacityDriver); ok {
			d.checkStep = func(*runner.Runner, *runner.Step) error { return nil }
		}
		driver.Prepare(r)
		driver.Schedule(t.Context(), r)
		run = r.Result()
	})
	return run, evaluate.Run(run)
}

func asGiven(*profiles.Workload) {}

// Whatever limits a volume, check passes at the loads that plan and its own headroom call passing, and
// fails at the limit.
func TestPlanAgreesWithCheck(t *testing.T) {
	random := rand.New(rand.NewPCG(66, 0))
	draw := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	for i := range 8 {
		v, load := roomy(), profiles.Workload{Rate: math.Round(draw(100, 2000)), Streams: int(draw(2, 10)), Consumers: int(draw(40, 100))}
		want := []results.Resource{results.WriteIOPS, results.Throughput, results.RestartTime, results.Space}[i%4]
		switch growth := draw(0.4, 8); want {
		case results.WriteIOPS:
			v.iops = growth * 10 * float64(load.Consumers)
		case results.Throughput:
			v.throughput = growth * load.Rate * 10e3
		case results.RestartTime:
			v.restartPerAsset = 10 / growth / float64(load.Streams+load.Consumers)
		default:
			load.Stored = measure.Size(75 << 30 / growth)
		}
		scaled := func(factor float64) func(*profiles.Workload) {
			return func(w *profiles.Workload) {
				w.Rate, w.Streams, w.Consumers, w.Stored = load.Rate, load.Streams, load.Consumers, load.Stored
				*w = w.Scaled(factor)
			}
		}
		t.Run(fmt.Sprint(i, " ", want), func(t *testing.T) {
			_, verdict := v.run(t, Capacity{}, scaled(1))
			c := verdict.Capacity
			if c.Recommended == nil || c.LimitAtLeast || c.Bottleneck != want {
				t.Fatalf("capacity %+v, want a recommended load and a limit by %s", c, want)
			}
			if c.Recommended.Factor > (1-results.Reserve)*c.Passing.Factor*1.001 || len(c.Trials) > 9 {
				t.Errorf("recommended %+v and passing %+v after %d trials", c.Recommended, c.Passing, len(c.Trials))
			}
			_, verdict = v.run(t, Check{}, scaled(1))
			if ratio := c.Passing.Factor / verdict.Headroom.Ratio; ratio < 0.85 || ratio > 1.1 {
				t.Errorf("the highest passing load is %g×, and the headroom %g×", c.Passing.Factor, verdict.Headroom.Ratio)
			}
			for _, tt := range []struct {
				factor      float64
				best, worst results.Status
			}{
				{c.Recommended.Factor, results.Pass, results.Pass},
				{0.9 * verdict.Headroom.Ratio, results.Pass, results.Pass},
				{1.1 * verdict.Headroom.Ratio, results.Warn, results.Fail},
				{c.Limit.Factor / 1.2, results.Pass, results.Warn},
				{c.Limit.Factor, results.Fail, results.Fail},
			} {
				if _, got := v.run(t, Check{}, scaled(tt.factor)); got.Status < tt.best || got.Status > tt.worst {
					t.Errorf("check at %g×: %v, want %v to %v", tt.factor, got.Status, tt.best, tt.worst)
				}
			}
		})
	}
}

// A load that only a full-length trial shows to be too high is not recommended.
func TestPlanLowersAnUnconfirmedLoad(t *testing.T) {
	v := roomy()
	v.iops = 4000
	v.change = func(s *runner.Step, values map[string]float64) error {
		if s.Duration >= 40*time.Second && parameter(s, "rate") > 6000 {
			values[measure.BlockWrite] = 3
		}
		return nil
	}
	_, verdict := v.run(t, Capacity{}, asGiven)
	if c := verdict.Capacity; c.Recommended == nil || c.Recommended.Rate > 6000 || c.Recommended.Factor > (1-results.Reserve)*c.Passing.Factor {
		t.Errorf("recommended %+v and passing %+v, want at most 6,000 msg/s with a reserve", c.Recommended, c.Passing)
	}
}

// If the restart time grows faster than the load, the headroom of a plan follows its trials.
func TestPlanCorrectsTheHeadroom(t *testing.T) {
	v := roomy()
	v.change = func(s *runner.Step, values map[string]float64) error {
		values[measure.Restart] = 0.55 * math.Pow(parameter(s, "rate")/1000, 2) // 5 s at 3,000 msg/s
		return nil
	}
	_, verdict := v.run(t, Capacity{}, asGiven)
	for name, factor := range map[string]float64{"headroom": verdict.Headroom.Ratio, "highest passing load": verdict.Capacity.Passing.Factor} {
		if factor < 2.6 || factor > 3.05 {
			t.Errorf("the %s is %g×, want about 3×", name, factor)
		}
	}
}

func TestPlanBeyondTheMachine(t *testing.T) {
	v := roomy()
	v.cpus, v.iops = 2, 43_100
	run, verdict := v.run(t, Capacity{}, asGiven)
	c := verdict.Capacity
	if !c.LimitAtLeast || run.Plan.MachineLimit != "CPUs" || c.Recommended == nil {
		t.Fatalf("capacity %+v, limited by %q; want a lower bound", c, run.Plan.MachineLimit)
	}
	if slices.ContainsFunc(c.Trials, func(t results.TrialResult) bool { return t.Partial }) {
		t.Errorf("a trial ran only in part: %+v", c.Trials)
	}
	if c.ExtrapolatedLimit < 90_000 || c.ExtrapolatedLimit > 110_000 {
		t.Errorf("extrapolated limit %g msg/s, want about 100,000", c.ExtrapolatedLimit)
	}

	// A workload that the machine runs only in part is not among the loads that ran.
	_, verdict = v.run(t, Capacity{}, func(w *profiles.Workload) { *w = w.Scaled(20) })
	if c := verdict.Capacity; c.Recommended == nil || !c.LimitAtLeast || c.Limit.Factor >= 1 {
		t.Errorf("capacity %+v, want loads below the workload", c)
	}
}

func TestPlanOutcomes(t *testing.T) {
	inTrials := func(err error) func(*runner.Step, map[string]float64) error {
		return func(s *runner.Step, _ map[string]float64) error {
			if s.Variant == "" {
				return nil
			}
			return err
		}
	}
	for _, tt := range []struct {
		name        string
		change      func(*fakeVolume)
		want        results.Status
		recommended bool
	}{
		{"a warning at any load", func(v *fakeVolume) { v.fsync = 0.02 }, results.Warn, true},
		{"a failure at any load", func(v *fakeVolume) { v.fsync = 0.2 }, results.Fail, false},
		{"a failure at a higher load", func(*fakeVolume) {}, results.Pass, true},
		{"every trial times out", func(v *fakeVolume) { v.change = inTrials(probes.ErrAborted) }, results.Inconclusive, false},
		{"a trial cannot run", func(v *fakeVolume) { v.change = inTrials(errors.New("no such port")) }, results.Inconclusive, false},
		{"a trial hangs", func(v *fakeVolume) { v.change = inTrials(worker.ErrTimeout) }, results.Fail, false},
		{"an I/O error in a trial", func(v *fakeVolume) { v.change = inTrials(&worker.Error{Kind: task.KindVolume, Text: "EIO"}) }, results.Fail, false},
	} {
		v := roomy()
		v.iops = 1000
		tt.change(&v)
		run, got := v.run(t, Capacity{}, asGiven)
		check := got.Capacity.Trials[slices.IndexFunc(got.Capacity.Trials, func(t results.TrialResult) bool { return t.Purpose == results.Checking })]
		if v.change != nil && check.Status != results.Pass {
			t.Errorf("%s: the check before the trials is %v, want pass", tt.name, check.Status)
		}
		if noted := strings.Contains(fmt.Sprint(run.Notes), "no such port"); noted != (tt.name == "a trial cannot run") {
			t.Errorf("%s: notes %q", tt.name, run.Notes)
		}
		if got.Status != tt.want || (got.Capacity.Recommended != nil) != tt.recommended {
			t.Errorf("%s: %v, recommended %+v; want %v, a recommendation: %v", tt.name, got.Status, got.Capacity.Recommended, tt.want, tt.recommended)
		}
	}
}

// Each sync mode is evaluated with its own thresholds: 20 ms fsyncs fail only with always.
func TestPlanComparesSyncModes(t *testing.T) {
	for sync, want := range map[string][]string{"default": {"120 pass", "1 pass", "0 fail"}, "10s": {"120 pass", "10 pass", "0 fail"}} {
		v := roomy()
		v.iops, v.fsync = 1000, 0.02
		_, verdict := v.run(t, Capacity{CompareSync: true}, func(w *profiles.Workload) {
			interval, _ := time.ParseDuration(sync)
			w.SyncInterval = profiles.Duration(interval)
		})
		var got []string
		for _, mode := range verdict.Capacity.SyncModes {
			got = append(got, strconv.Itoa(int(mode.Interval))+" "+mode.AtWorkload.Status.String())
			if (mode.Passing != nil) != (mode.Interval > 0) {
				t.Errorf("sync %s: %g s has the passing load %+v", sync, mode.Interval, mode.Passing)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("sync %s: modes %q, want %q", sync, got, want)
		}
	}
}
