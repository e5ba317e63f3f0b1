package results

import (
	"bytes"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/measure"
)

// axis is an axis of a benchmark.
func axis(parameter string, values ...string) Axis { return Axis{parameter, values} }

// benchOf is a benchmark of a probe named disk. rates returns the throughput of each
// round of a cell; one of 0 is a round in which nothing ended.
func benchOf(axes []Axis, rates func(at map[string]string) []float64) *Run {
	run := &Run{
		Schema: Schema, Rules: Rules, Tool: Tool{Name: toolName, Version: "test"}, ID: "1", Started: started, Ended: started, Budget: 60,
		Bench: &Bench{Operations: []BenchOp{{Probe: "disk", Axes: axes, Metric: "write"}}},
	}
	places := []map[string]string{{}}
	for _, a := range axes {
		var next []map[string]string
		for _, at := range places {
			for _, value := range a.Values {
				place := map[string]string{a.Parameter: value}
				for k, v := range at {
					place[k] = v
				}
				next = append(next, place)
			}
		}
		places = next
	}
	for _, at := range places {
		step := Step{Name: "disk", Probe: "disk", Variant: valueWords(at), Labels: at, Parameters: at, Loop: measure.Closed}
		var rounds []measure.Round
		for _, rate := range rates(at) {
			r := latencies(ops{20, ms})
			r.Elapsed = 20 / rate
			if rate == 0 {
				r.Distribution, r.Elapsed = &measure.Distribution{Unfinished: 20}, 4
			}
			rounds = append(rounds, r)
		}
		if rounds != nil {
			step.Measurements = []measure.Measurement{{Metric: "write", Unit: measure.Seconds, Rounds: rounds}}
		}
		run.Steps = append(run.Steps, step)
	}
	return run
}

// benchRun is a small benchmark with a knee.
func benchRun() *Run {
	return benchOf([]Axis{axis("concurrency", "1", "4", "16"), axis("io-semaphore", "4", "16")}, func(at map[string]string) []float64 {
		c, _ := quantity(at["concurrency"])
		return around3(min(25*c, 100))
	})
}

// around3 is three rounds close to a rate.
func around3(rate float64) []float64 { return []float64{rate, rate * 1.004, rate * .997} }

func TestBenchDocument(t *testing.T) {
	want := benchRun()
	data := encode(t, "run.json", want)
	got, err := Read("run.json", bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("run (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(Evaluate(want), Evaluate(got)); diff != "" {
		t.Errorf("matrix (-want +got):\n%s", diff)
	}
	for _, part := range []string{`"bench": {`, `"matrices": [`, `"knees": [`} {
		if !bytes.Contains(data, []byte(part)) {
			t.Errorf("%s is not in the document", part)
		}
	}
	if bytes.Contains(encode(t, "run.json", fullRun(t)), []byte(`"matrices"`)) {
		t.Error("a check has a matrix")
	}
}

func TestEvaluateCells(t *testing.T) {
	run := benchOf([]Axis{axis("concurrency", "2", "16")}, func(at map[string]string) []float64 {
		if at["concurrency"] == "16" {
			return nil
		}
		return []float64{90, 100, 110}
	})
	run.Steps[0].Measurements[0].Rounds[0].Context.Slots = &measure.SlotWaits{Waits: 3, Seconds: .03}
	cells := Evaluate(run)[0].Cells
	if c := cells[0]; c.Latency.Count != 60 || math.Abs(*c.Throughput-100) > 1e-9 || math.Abs(*c.SemaphoreWait-.0005) > 1e-9 {
		t.Errorf("%d operations at %v/s that waited %v s, want 60, 100 and 0.0005", c.Latency.Count, *c.Throughput, *c.SemaphoreWait)
	}
	if c := cells[1]; c.Latency.Max != nil || c.Mean != nil || c.Throughput != nil || c.SemaphoreWait != nil {
		t.Errorf("a cell without data has values: %+v", c)
	}
	if got := Judge(run).Status; got != Inconclusive {
		t.Errorf("status with a missing cell is %s", got)
	}
}

func TestKnee(t *testing.T) {
	for _, test := range []struct {
		name                   string
		rates                  map[string][]float64
		at                     string
		saturated, significant bool
	}{
		{"saturates", map[string][]float64{"1": around3(100), "8": around3(700), "64": around3(750)}, "8", true, true},
		{"scales", map[string][]float64{"1": around3(100), "8": around3(700), "64": around3(4000)}, "64", false, true},
		{"flat", map[string][]float64{"1": around3(100), "8": around3(100), "64": around3(100)}, "1", true, true},
		{"noisy", map[string][]float64{"1": around3(100), "8": around3(700), "64": {300, 2000, 900}}, "8", true, false},
		{"one round", map[string][]float64{"1": {100}, "8": {700}, "64": {750}}, "8", true, false},
	} {
		run := benchOf([]Axis{axis("concurrency", "1", "8", "64")}, func(at map[string]string) []float64 { return test.rates[at["concurrency"]] })
		k := Evaluate(run)[0].Knees[0]
		if k.Cell.At["concurrency"] != test.at || k.Saturated != test.saturated || k.Significant != test.significant {
			t.Errorf("%s: knee at %v, saturated %v, significant %v", test.name, k.Cell.At, k.Saturated, k.Significant)
		}
	}
}

// A semaphore size is recommended only from a measurement that the semaphore limited.
// Equal throughput at all sizes once led to a recommendation of 4.
func TestSemaphoreEffect(t *testing.T) {
	for _, test := range []struct {
		name            string
		small, large    []float64
		wait            float64 // seconds per round of 20 operations of 1 ms, at the small size
		queued, limited bool
	}{
		{"no difference", around3(3.35), around3(3.35), 0, false, false},
		{"faster without waits", around3(100), around3(400), 0, false, false},
		{"faster with negligible waits", around3(100), around3(400), .0001, true, false},
		{"waits without a difference", around3(100), around3(100), .015, true, false},
		{"waits with noise", around3(100), []float64{60, 400, 150}, .015, true, false},
		{"small is faster", around3(400), around3(100), .015, true, false},
		{"limited", around3(100), around3(400), .015, true, true},
		{"timed out", []float64{0}, around3(400), .015, true, true},
	} {
		run := benchOf([]Axis{axis("io-semaphore", "4", "4096")}, func(at map[string]string) []float64 {
			return map[string][]float64{"4": test.small, "4096": test.large}[at["io-semaphore"]]
		})
		for i := range test.small {
			run.Steps[0].Measurements[0].Rounds[i].Context.Slots = &measure.SlotWaits{Waits: uint64(math.Ceil(test.wait)), Seconds: test.wait}
		}
		e := Evaluate(run)[0].Semaphore
		if (e != nil) != test.queued || e != nil && (e.Limited != test.limited || e.Larger.At["io-semaphore"] != "4096") {
			t.Errorf("%s: %+v", test.name, e)
		}
	}
}
