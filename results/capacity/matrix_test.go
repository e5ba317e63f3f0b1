package capacity_test

import (
	"math"
	"testing"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

func axis(parameter string, values ...string) results.Axis {
	return results.Axis{Parameter: parameter, Values: values}
}

// roundsNear returns the throughput of three rounds, each within 0.4% of rate.
func roundsNear(rate float64) []float64 { return []float64{rate, rate * 1.004, rate * .997} }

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

func TestKnee(t *testing.T) {
	for _, test := range []struct {
		name                   string
		rates                  map[string][]float64
		at                     string
		saturated, significant bool
	}{
		{"saturates", map[string][]float64{"1": roundsNear(100), "8": roundsNear(700), "64": roundsNear(750)}, "8", true, true},
		{"scales", map[string][]float64{"1": roundsNear(100), "8": roundsNear(700), "64": roundsNear(4000)}, "64", false, true},
		{"flat", map[string][]float64{"1": roundsNear(100), "8": roundsNear(100), "64": roundsNear(100)}, "1", true, true},
		{"noisy", map[string][]float64{"1": roundsNear(100), "8": roundsNear(700), "64": {300, 2000, 900}}, "8", true, false},
		{"one round", map[string][]float64{"1": {100}, "8": {700}, "64": {750}}, "8", true, false},
	} {
		run := benchOf([]results.Axis{axis("concurrency", "1", "8", "64")}, func(at map[string]string) []float64 { return test.rates[at["concurrency"]] })
		k := capacity.Matrices(run)[0].Knees[0]
		if k.Cell.At["concurrency"] != test.at || k.Saturated != test.saturated || k.Significant != test.significant {
			t.Errorf("%s: knee at %v, saturated %v, significant %v", test.name, k.Cell.At, k.Saturated, k.Significant)
		}
	}
}

// A semaphore size is recommended only from a measurement that the semaphore limited.
func TestSemaphoreEffect(t *testing.T) {
	for _, test := range []struct {
		name            string
		small, large    []float64
		wait            float64 // seconds per round of 20 operations of 1 ms, at the small size
		queued, limited bool
	}{
		{"no difference", roundsNear(3.35), roundsNear(3.35), 0, false, false},
		{"faster without waits", roundsNear(100), roundsNear(400), 0, false, false},
		{"faster with negligible waits", roundsNear(100), roundsNear(400), .0001, true, false},
		{"waits without a difference", roundsNear(100), roundsNear(100), .015, true, false},
		{"waits with noise", roundsNear(100), []float64{60, 400, 150}, .015, true, false},
		{"small is faster", roundsNear(400), roundsNear(100), .015, true, false},
		{"limited", roundsNear(100), roundsNear(400), .015, true, true},
		{"timed out", []float64{0}, roundsNear(400), .015, true, true},
	} {
		run := benchOf([]results.Axis{axis("io-semaphore", "4", "4096")}, func(at map[string]string) []float64 {
			return map[string][]float64{"4": test.small, "4096": test.large}[at["io-semaphore"]]
		})
		for i := range test.small {
			run.Steps[0].Measurements[0].Rounds[i].Context.Semaphore = &measure.SemaphoreWaits{Waits: uint64(math.Ceil(test.wait)), Seconds: test.wait}
		}
		e := capacity.Matrices(run)[0].Semaphore
		wrongEffect := e != nil && (e.Limited != test.limited || e.Larger.At["io-semaphore"] != "4096")
		if (e != nil) != test.queued || wrongEffect {
			t.Errorf("%s: effect = %+v, want queued %v, limited %v", test.name, e, test.queued, test.limited)
		}
	}
}
