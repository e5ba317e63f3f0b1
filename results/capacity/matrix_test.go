package capacity_test

import (
	"math"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

func axis(parameter string, values ...string) results.Axis {
	return results.Axis{Parameter: parameter, Values: values}
}

func TestEvaluateCells(t *testing.T) {
	run := benchOf([]results.Axis{axis("concurrency", "2", "16")}, func(at map[string]string) []float64 {
		if at["concurrency"] == "16" {
			return nil
		}
		return []float64{90, 100, 110}
	})
	run.Steps[0].Measurements[0].Rounds[0].Context.Semaphore = &measure.SemaphoreWaits{Waits: 3, Seconds: .03}
	cells := capacity.Matrices(run)[0].Cells
	if c := cells[0]; c.Latency.Count != 60 || math.Abs(*c.Throughput-100) > 1e-9 || math.Abs(*c.SemaphoreWait-.0005) > 1e-9 {
		t.Errorf("%d operations at %v/s that waited %v s, want 60, 100 and 0.0005", c.Latency.Count, *c.Throughput, *c.SemaphoreWait)
	}
	hasLatency := cells[1].Latency.Max != nil || cells[1].Mean != nil
	if c := cells[1]; hasLatency || c.Throughput != nil || c.SemaphoreWait != nil {
		t.Errorf("a cell without data has values: %+v", c)
	}
	if got := evaluate.Run(run).Status; got != results.Inconclusive {
		t.Errorf("status with a missing cell = %s, want inconclusive", got)
	}
}

func TestScaling(t *testing.T) {
	run := benchOf([]results.Axis{axis("concurrency", "1", "8", "64"), axis("io-semaphore", "4", "4096")}, func(map[string]string) []float64 { return []float64{100} })
	got := capacity.Matrices(run)[0].Scaling
	if len(got) != 1 || got[0].Lowest.Step != "disk concurrency=1 io-semaphore=4096" || got[0].Highest.Step != "disk concurrency=64 io-semaphore=4096" {
		t.Errorf("scaling = %+v, want concurrency 1 and 64 at the largest semaphore", got)
	}
}

func TestCPUBound(t *testing.T) {
	for _, test := range []struct {
		concurrency string
		used, quota float64
		want        bool
	}{
		{"1", 0.95, 0, true},
		{"1", 0.3, 0, false},
		{"64", 0.95, 0, false},
		{"64", 7.5, 0, true},
		{"64", 1.9, 2, true},
		{"64", 0, 0, false},
	} {
		run := benchOf([]results.Axis{axis("concurrency", test.concurrency)}, func(map[string]string) []float64 { return []float64{100} })
		run.Host.CPUs, run.Host.Limits = 8, &system.Limits{CPUs: test.quota}
		run.Steps[0].Measurements[0].Rounds[0].Context.CPU = &measure.CPU{Busy: 1, Used: test.used}
		if got := capacity.Matrices(run)[0].Cells[0].CPUBound; got != test.want {
			t.Errorf("%+v: CPU-bound = %v", test, got)
		}
	}
}

// The semaphore matters only if operations waited for it, for long, in every round.
func TestSemaphoreEffect(t *testing.T) {
	const timeout = 0
	for _, test := range []struct {
		name         string
		small, large []float64 // mean latency of each round, in ms
		wait         float64   // at the small size, in ms
		want         results.SemaphoreOutcome
	}{
		{"microseconds", []float64{.033, .033}, []float64{.028, .028}, .02, results.SemaphoreIrrelevant},
		{"several times as long, but short", []float64{60, 60}, []float64{10, 10}, 55, results.SemaphoreIrrelevant},
		{"a queue in place of another", []float64{1400, 1400}, []float64{1100, 1100}, 900, results.SemaphoreIrrelevant},
		{"small is faster", []float64{400, 400}, []float64{1000, 1000}, 300, results.SemaphoreIrrelevant},
		{"every round", []float64{1000, 1100}, []float64{200, 250}, 900, results.SemaphoreMatters},
		{"timed out", []float64{timeout}, []float64{200, 250}, 900, results.SemaphoreMatters},
		{"one slow round", []float64{50, 2000}, []float64{20, 20}, 900, results.SemaphoreInconclusive},
		{"a single round", []float64{1000}, []float64{200}, 900, results.SemaphoreInconclusive},
		{"slower without waiting", []float64{1000, 1100}, []float64{200, 250}, 0, results.SemaphoreInconclusive},
		{"not measured", nil, []float64{200, 250}, 0, results.SemaphoreInconclusive},
		{"both timed out", []float64{timeout}, []float64{timeout}, 900, results.SemaphoreInconclusive},
	} {
		run := benchOf([]results.Axis{axis("io-semaphore", "4", "4096")}, func(map[string]string) []float64 { return []float64{1} })
		for i, means := range [][]float64{test.small, test.large} {
			m := &run.Steps[i].Measurements[0]
			m.Rounds = nil
			for _, ms := range means {
				r := runtest.Latencies(runtest.Ops(20, time.Duration(ms*float64(time.Millisecond))))
				if ms == timeout {
					r.Distribution = &measure.Distribution{}
					r.Distribution.Censor(4, 4, 20)
				}
				r.Context.Semaphore = &measure.SemaphoreWaits{Seconds: 20 * test.wait / 1000 * float64(1-i)}
				m.Rounds = append(m.Rounds, r)
			}
		}
		if got := capacity.Matrices(run)[0].Semaphore.Outcome; got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}
