package capacity_test

import (
	"math"
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// timeOf is how long a size takes in these benchmarks.
func timeOf(x float64) float64 { return 5 + x/10 }

// grown is a benchmark over sizes of which each round has one time and one server's memory.
func grown(sizes []string, figure func(x float64) float64, wanted string) *results.Run {
	run := benchOf([]results.Axis{axis("size", sizes...)}, func(map[string]string) []float64 { return []float64{1} })
	run.Bench.Target = &results.Target{Parameter: "size", Value: wanted}
	for i := range run.Steps {
		x, _ := results.Quantity(sizes[i])
		y, seconds := figure(x), timeOf(x)
		run.Steps[i].Measurements = []measure.Measurement{
			{Metric: "write", Unit: measure.Seconds, Rounds: values(seconds, seconds*1.02, seconds*.97)},
			{Metric: "taken", Unit: measure.Bytes, Kind: measure.Memory, Rounds: values(y*.99, y, y*1.03)},
			{Metric: "other", Unit: measure.Bytes, Rounds: values(y)},
		}
	}
	return run
}

// TestPredictions: what follows a rule is extrapolated by it, and holds the truth; what
// follows none is refused.
func TestPredictions(t *testing.T) {
	sizes := []string{"100", "200", "400", "800"}
	for _, test := range []struct {
		name   string
		figure func(x float64) float64
		reason string
	}{
		{"in a line", func(x float64) float64 { return 50 + 2*x }, "if it goes on to grow in a line; found without 800, this rule misses it by "},
		{"by doublings", func(x float64) float64 { return 50 * math.Log2(x) }, "if each doubling goes on to add as much"},
		{"bounded", func(x float64) float64 { return 50 + 2*min(x, 400) }, "if it stays as it is from 400 on"},
		{"the same everywhere", func(float64) float64 { return 70 }, "this rule misses it by "},
		{"faster and faster", func(x float64) float64 { return x * x }, "measure larger values"},
	} {
		t.Run(test.name, func(t *testing.T) {
			all := capacity.Matrices(grown(sizes, test.figure, "3200"))[0].Predictions
			if len(all) != 2 || all[0].Metric != "write" || all[1].Metric != "taken" || all[0].At["size"] != "3200" {
				t.Fatalf("%+v, want the time and the memory at 3200", all)
			}
			checkPrediction(t, all[0], timeOf(3200), "in a line")
			checkPrediction(t, all[1], test.figure(3200), test.reason)
		})
	}
}

// checkPrediction holds a prediction against the truth. One that asks for larger values tells
// nothing.
func checkPrediction(t *testing.T, p results.Prediction, truth float64, reason string) {
	t.Helper()
	e := p.Extrapolated
	if !strings.Contains(p.Reason, reason) {
		t.Errorf("%s: %s, want %q in it", p.Metric, p.Reason, reason)
	}
	if refused := strings.Contains(reason, "measure larger"); refused != (e.Value == nil) {
		t.Errorf("%s: %+v", p.Metric, e)
	} else if !refused && (math.Abs(*e.Value/truth-1) > .1 || *e.Low > truth || *e.High < truth) {
		t.Errorf("%s: %v [%v to %v], and the truth is %v", p.Metric, *e.Value, *e.Low, *e.High, truth)
	}
}

// TestPredictionsRefused: a value that was given up, or a cell without one, carries nothing.
func TestPredictionsRefused(t *testing.T) {
	line := func(x float64) float64 { return x }
	run := grown([]string{"1", "2", "4"}, line, "40")
	run.Steps[2].Measurements[0].Rounds[1] = measure.Round{Elapsed: 1, Distribution: &measure.Distribution{Unfinished: 1}}
	run.Steps[1].Measurements[1].Rounds = nil
	for _, p := range capacity.Matrices(run)[0].Predictions {
		if p.Extrapolated.Value != nil || !strings.Contains(p.Reason, "given up") {
			t.Errorf("%+v, want none", p)
		}
	}
	if all := capacity.Matrices(benchOf(nil, func(map[string]string) []float64 { return around3(100) }))[0].Predictions; all != nil {
		t.Errorf("%+v, and none was asked for", all)
	}
}

// TestBeyond: a value can be wanted only beyond three or more that are measured.
func TestBeyond(t *testing.T) {
	s := results.BenchOp{Axes: []results.Axis{axis("size", "1MiB", "2MiB", "4MiB"), axis("writers", "0", "5", "9"), axis("cipher", "a", "b")}}
	for _, test := range []struct{ parameter, value, want string }{
		{"size", "1GB", ""},
		{"depth", "1GB", "not varied"},
		{"size", "much", "no quantity"},
		{"size", "4MiB", "measured already"},
		{"writers", "50", "leave it out"},
		{"cipher", "9", "too few"},
	} {
		wanted, err := capacity.PredictionTarget(s, test.parameter, test.value)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) || err == nil && *wanted != (results.Target{Parameter: test.parameter, Value: test.value}) {
			t.Errorf("%s=%s: %v, %v; want %q", test.parameter, test.value, wanted, err, test.want)
		}
	}
}
