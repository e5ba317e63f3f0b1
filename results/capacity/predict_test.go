package capacity_test

import (
	"math"
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// secondsFor returns the simulated latency for size x.
func secondsFor(x float64) float64 { return 5 + x/10 }

// sizeBench returns a benchmark over sizes that extrapolates to target. Each round has a latency
// and a memory value.
func sizeBench(sizes []string, memory func(x float64) float64, target string) *results.Run {
	run := benchOf([]results.Axis{axis("size", sizes...)}, func(map[string]string) []float64 { return []float64{1} })
	run.Bench.Target = &results.Target{Parameter: "size", Value: target}
	for i := range run.Steps {
		x, _ := results.ParseQuantity(sizes[i])
		y, seconds := memory(x), secondsFor(x)
		run.Steps[i].Measurements = []measure.Measurement{
			{Metric: "write", Unit: measure.Seconds, Rounds: values(seconds, seconds*1.02, seconds*.97)},
			{Metric: "memory", Unit: measure.Bytes, Kind: measure.Memory, Rounds: values(y*.99, y, y*1.03)},
			{Metric: "other", Unit: measure.Bytes, Rounds: values(y)},
		}
	}
	return run
}

// A metric that follows a model is extrapolated, and its interval contains the true value. One that
// follows no model is not extrapolated.
func TestPredictions(t *testing.T) {
	sizes := []string{"100", "200", "400", "800"}
	for _, test := range []struct {
		name   string
		memory func(x float64) float64
		reason string
	}{
		{"linear", func(x float64) float64 { return 50 + 2*x }, "assuming linear growth; holdout error at 800 is "},
		{"logarithmic", func(x float64) float64 { return 50 * math.Log2(x) }, "assuming logarithmic growth"},
		{"bounded", func(x float64) float64 { return 50 + 2*min(x, 400) }, "assuming no growth beyond 400"},
		{"constant", func(float64) float64 { return 70 }, "; holdout error at "},
		{"quadratic", func(x float64) float64 { return x * x }, "measure larger values"},
	} {
		t.Run(test.name, func(t *testing.T) {
			all := capacity.Matrices(sizeBench(sizes, test.memory, "3200"))[0].Predictions
			if len(all) != 2 || all[0].Metric != "write" || all[1].Metric != "memory" {
				t.Fatalf("%+v, want the time and the memory", all)
			}
			if all[0].At["size"] != "3200" {
				t.Fatalf("predicted at %v, want size 3200", all[0].At)
			}
			checkPrediction(t, all[0], secondsFor(3200), "linear growth")
			checkPrediction(t, all[1], test.memory(3200), test.reason)
		})
	}
}

// checkPrediction compares p with the true value. If reason asks for larger values, p must have none.
func checkPrediction(t *testing.T, p results.Prediction, truth float64, reason string) {
	t.Helper()
	e := p.Extrapolated
	if !strings.Contains(p.Reason, reason) {
		t.Errorf("%s: %s, want it to contain %q", p.Metric, p.Reason, reason)
	}
	if refused := strings.Contains(reason, "measure larger"); refused != (e.Value == nil) {
		t.Errorf("%s: estimate = %+v, want a value: %v", p.Metric, e, !refused)
	} else if !refused {
		if math.Abs(*e.Value/truth-1) > .1 || *e.Low > truth || *e.High < truth {
			t.Errorf("%s: %v [%v to %v], want %v", p.Metric, *e.Value, *e.Low, *e.High, truth)
		}
	}
}

// Nothing is extrapolated from a round that timed out or a cell without data.
func TestPredictionsRefused(t *testing.T) {
	line := func(x float64) float64 { return x }
	run := sizeBench([]string{"1", "2", "4"}, line, "40")
	run.Steps[2].Measurements[0].Rounds[1] = measure.Round{Elapsed: 1, Distribution: &measure.Distribution{Unfinished: 1}}
	run.Steps[1].Measurements[1].Rounds = nil
	for _, p := range capacity.Matrices(run)[0].Predictions {
		if p.Extrapolated.Value != nil || !strings.Contains(p.Reason, "timed out") {
			t.Errorf("%+v, want none", p)
		}
	}
	if all := capacity.Matrices(benchOf(nil, func(map[string]string) []float64 { return []float64{100} }))[0].Predictions; all != nil {
		t.Errorf("predictions = %+v without a target, want none", all)
	}
}

// A target must exceed all of at least three measured values.
func TestPredictionTarget(t *testing.T) {
	s := results.BenchOp{Axes: []results.Axis{axis("size", "1MiB", "2MiB", "4MiB"), axis("writers", "0", "5", "9"), axis("cipher", "a", "b")}}
	for _, test := range []struct{ parameter, value, want string }{
		{"size", "1GB", ""},
		{"depth", "1GB", "not varied"},
		{"size", "much", "not a number"},
		{"size", "4MiB", "already measured"},
		{"writers", "50", "remove it"},
		{"cipher", "9", "too few"},
	} {
		target, err := capacity.PredictionTarget(s, test.parameter, test.value)
		wrongError := (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want)
		wrongTarget := err == nil && *target != (results.Target{Parameter: test.parameter, Value: test.value})
		if wrongError || wrongTarget {
			t.Errorf("%s=%s: %v, %v; want %q", test.parameter, test.value, target, err, test.want)
		}
	}
}
