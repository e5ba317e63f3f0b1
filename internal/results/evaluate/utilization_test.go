package evaluate_test

import (
	"encoding/json"
	"math"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// Writes and reads each count against their own capacity.
func TestThroughputUtilization(t *testing.T) {
	for name, tt := range map[string]struct {
		read, readCapacity, want float64
		outcome                  evaluate.Outcome
	}{
		"one limit":                  {10e6, 100e6, 0.2, evaluate.Passed},
		"slow reads":                 {10e6, 10e6, 1.1, evaluate.Failed},
		"no reads, so none measured": {0, 0, 0.1, evaluate.Passed},
		"reads, but none measured":   {10e6, 0, 0, evaluate.NotMeasured},
	} {
		run := runtest.Empty(t, "throughput_share < 60%")
		runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 1, Written: 10e6, Read: tt.read})
		runtest.AddScalar(run, metrics.WriteThroughput, 100e6)
		if tt.readCapacity > 0 {
			runtest.AddScalar(run, metrics.ReadThroughput, tt.readCapacity)
		}
		f := evaluate.Run(run).Findings[0]
		if f.Outcome != tt.outcome || f.Value != nil && math.Abs(*f.Value-tt.want) > 1e-9 {
			t.Errorf("%s: %+v, want %s with %v", name, f, tt.outcome, tt.want)
		}
	}
}

// at returns r with its start a number of seconds into the run.
func at(seconds float64, r measure.Round) measure.Round {
	r.Start = runtest.Started.Add(units.FromSeconds(seconds))
	return r
}

// addStalls adds a canary that saw a stall of 1.5 s begin at each of the given seconds.
func addStalls(run *results.Run, begins ...float64) {
	var rounds []measure.Round
	for _, begin := range begins {
		recorder := measure.NewRecorder(1, time.Second)
		recorder.Shard(0).Record(1500*time.Millisecond, 1500*time.Millisecond)
		rounds = append(rounds, at(begin, runtest.Round(measure.Latency(metrics.IOStall, recorder.Distribution()))))
	}
	runtest.AddStep(run, "canary", rounds...)
}

// The first release measured a rate only in short rounds. These start every 10 s.
func TestCapacityWithoutSaturation(t *testing.T) {
	for name, tt := range map[string]struct {
		rates, stalls []float64
		low, value    float64
	}{
		"the median":              {[]float64{900, 3000, 1000}, nil, 1000, 1000},
		"a stall excuses nothing": {[]float64{3000, 20, 30, 3000, 22}, []float64{9.5, 20.5, 39}, 22, 30},
		"one slow round":          {[]float64{3000, 22, 3000, 3000, 3000}, nil, 3000, 3000},
		"a credit runs out":       {[]float64{3000, 3000, 3000, 300, 290}, nil, 290, 3000},
	} {
		run, rounds := runtest.Empty(t), runtest.Values(metrics.WriteIOPS, tt.rates...)
		for i, r := range rounds {
			rounds[i] = at(10*float64(i), r)
		}
		runtest.AddStep(run, "write-iops", rounds...)
		addStalls(run, tt.stalls...)
		if got := evaluate.CapacityOf(&run.Recording, metrics.WriteIOPS); got.Low != tt.low || got.Value != tt.value {
			t.Errorf("%s: %+v, want %v IOPS and at least %v", name, got.SustainedRate, tt.value, tt.low)
		}
	}
}

func TestRecurringStalls(t *testing.T) {
	for name, tt := range map[string]struct {
		begins []float64
		want   *evaluate.Stalls
	}{
		"one":              {[]float64{5}, nil},
		"every 8 s":        {[]float64{1, 9, 17, 25}, &evaluate.Stalls{Count: 4, Length: 1.5, Period: 8}},
		"one was not seen": {[]float64{1, 17, 25}, &evaluate.Stalls{Count: 3, Length: 1.5, Period: 8}},
	} {
		run := runtest.Empty(t, "io_stall.max < 2s")
		addStalls(run, tt.begins...)
		v := evaluate.Run(run)
		if tt.want == nil {
			if v.MeasuredStatus() != results.Pass {
				t.Errorf("%s: %v, want pass", name, v.MeasuredStatus())
			}
		} else if v.MeasuredStatus() != results.Warn || *v.Problems()[0].Stalls != *tt.want {
			t.Errorf("%s: %v with %+v, want a warning of %+v", name, v.MeasuredStatus(), v.Problems(), tt.want)
		}
	}
}

// A start-up keeps every CPU busy, which is no contention.
func TestCauseOfStartup(t *testing.T) {
	for name, tt := range map[string]struct {
		cached  float64
		cpu     measure.CPU
		outcome evaluate.Outcome
		cause   cause.Name
	}{
		"the volume":     {200, measure.CPU{Busy: 1, Own: 1}, evaluate.Warned, cause.Device},
		"decryption":     {1100, measure.CPU{Busy: 1, Own: 1}, evaluate.Warned, cause.CPUSpeed},
		"other programs": {1100, measure.CPU{Busy: 1, Own: 0.4}, evaluate.Undecided, cause.CPU},
	} {
		run := runtest.Empty(t)
		run.Volume.Device.Name = "vdb"
		run.Thresholds = []profiles.Threshold{runtest.Threshold(t, "crash_recovery < 15m", profiles.LevelWarn)}
		round := runtest.Round(measure.Value(metrics.CrashRecovery, 1200), measure.Value(metrics.CrashRecoveryCached, tt.cached))
		round.System.CPU = &tt.cpu
		runtest.AddStep(run, "startup", round)
		if f := evaluate.Run(run).Findings[0]; f.Outcome != tt.outcome || f.Cause.Name != tt.cause {
			t.Errorf("%s: %s because of %s, want %s because of %s", name, f.Outcome, f.Cause.Name, tt.outcome, tt.cause)
		}
	}
}

// A capacity that the load generator limited makes the utilization an upper bound, which JSON calls at_most.
func TestUtilizationOfLimitedCapacity(t *testing.T) {
	for limited, want := range map[bool]evaluate.ValueKind{false: evaluate.Exact, true: evaluate.UpperBound} {
		capacity := measure.Value(metrics.WriteIOPS, 1000)
		capacity.AtLeast = limited
		run := runtest.Empty(t, "iops_share < 60%")
		runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 100})
		runtest.AddStep(run, "iops", runtest.Round(capacity))
		f := evaluate.Run(run).Findings[0]

		data, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		var encoded struct {
			AtLeast bool `json:"at_least"`
			AtMost  bool `json:"at_most"`
		}
		if err := json.Unmarshal(data, &encoded); err != nil {
			t.Fatal(err)
		}
		if f.ValueKind != want || encoded.AtMost != limited || encoded.AtLeast {
			t.Errorf("limited %v: value kind %v in %s, want %v", limited, f.ValueKind, data, want)
		}
	}
}
