package evaluate

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// hours is a steady run of one step with a round of some seconds each minute, whose
// operations take what latency says of the minute. Between two rounds the latencies differ
// as those of shared disks do, and bad minutes come in bunches.
func hours(t *testing.T, minutes int, seed uint64, latency func(minute float64) time.Duration) *results.Run {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 7))
	begin := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	var all []measure.Round
	var traffic []results.Traffic
	neighbour := 0.0
	for i := range minutes {
		recorder := measure.NewRecorder(1, 10*time.Second)
		neighbour = 0.7*neighbour + 0.3*rng.NormFloat64()
		for n := range 100 {
			at := float64(n) / 10
			took := time.Duration(float64(latency(float64(i)+at/60)) * math.Exp(neighbour+0.4*rng.NormFloat64()))
			recorder.Shard(0).Record(time.Duration(at*float64(time.Second))+took, took)
		}
		all = append(all, measure.Round{Start: begin.Add(time.Duration(i) * time.Minute), Elapsed: 10, Distribution: recorder.Distribution()})
		traffic = append(traffic, results.Traffic{At: float64(60 * (i + 1)), Operations: uint64(1000 * (i + 1)), Bytes: uint64(i+1) << 20})
	}
	run := runOf(t, all, "disk.write p90 < 100ms")
	run.Started, run.Ended, run.Traffic = begin, begin.Add(time.Duration(minutes)*time.Minute), traffic
	run.Profile.Steady, run.Steps[0].Loop = true, measure.AtRate
	return run
}

// from is slow from one minute until another.
func from(slow time.Duration, begin, end float64) func(float64) time.Duration {
	return func(minute float64) time.Duration {
		if begin <= minute && minute < end {
			return slow
		}
		return 2 * ms
	}
}

func TestCliff(t *testing.T) {
	t.Parallel()
	const never = 1e9
	tests := []struct {
		name    string
		minutes int
		latency func(float64) time.Duration
		at      float64 // minute of the cliff; 0: none
		status  results.Status
	}{
		{"even", 60, from(0, never, never), 0, 0},
		{"a credit that ends", 60, from(20*ms, 40, never), 40, results.Warn},
		{"in the middle of a round", 60, from(20*ms, 40+5./60, never), 40 + 5./60, results.Warn},
		{"of half an hour", 30, from(20*ms, 20, never), 20, results.Warn},
		{"of six hours", 360, from(20*ms, 300, never), 300, results.Warn},
		{"a limit breaks after it, which the hours together keep", 360, from(98*ms, 320, never), 320, results.Fail},
		{"one stall", 60, from(3*time.Second, 30, 31), 0, 0},
		{"a stall at the end", 60, from(3*time.Second, 58, never), 0, 0},
		{"a stall once in ten minutes", 60, func(minute float64) time.Duration { return from(3*time.Second, 9, 10)(math.Mod(minute, 10)) }, 0, 0},
		{"a backup that ends", 120, from(40*ms, 50, 70), 0, 0},
		{"slower, but not by much", 60, from(4*ms, 30, never), 0, 0},
		{"slow at first", 60, from(20*ms, 0, 20), 0, 0},
		{"a run of few rounds", 8, from(20*ms, 4, never), 0, 0},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			run := hours(t, tc.minutes, 1, tc.latency)
			v := Run(run)
			if tc.at == 0 {
				if v.Cliff != nil {
					t.Fatalf("found %+v", *v.Cliff)
				}
				return
			}
			if v.Cliff == nil {
				t.Fatal("found none")
			}
			if off := math.Abs(v.Cliff.At/60 - tc.at); off > 1 {
				t.Errorf("at minute %.2f, want %.2f", v.Cliff.At/60, tc.at)
			}
			if want := 1000 * tc.at; math.Abs(float64(v.Cliff.Spent.Operations)-want) > 0.05*want {
				t.Errorf("%d operations, want %.0f", v.Cliff.Spent.Operations, want)
			}
			f := v.Findings[slices.IndexFunc(v.Findings, func(f results.Finding) bool { return f.Name == results.RuleCliff })]
			if f.Status != tc.status || !strings.Contains(f.Reason(), "into the run") {
				t.Errorf("%s: %s", f.Status, f.Reason())
			}
		})
	}
}

// Noise of shared disks, without any change, is hardly ever taken for one.
func TestCliffFalseAlarms(t *testing.T) {
	t.Parallel()
	alarms := 0
	for seed := range uint64(60) {
		if cliffOf(hours(t, 30, seed, from(0, 1e9, 1e9))) != nil {
			alarms++
		}
	}
	if alarms > 1 {
		t.Errorf("%d alarms in 60 even half hours", alarms)
	}
}

func TestPettitt(t *testing.T) {
	if at, p := pettitt([]float64{1, 2, 1, 2, 1, 2, 1, 2, 9, 8, 9, 8, 9, 8, 9, 8}); at != 8 || p > 0.01 {
		t.Errorf("a step: before %d, p %v", at, p)
	}
	if at, p := pettitt(nil); at != 0 || p != 1 {
		t.Errorf("nothing: before %d, p %v", at, p)
	}
}
