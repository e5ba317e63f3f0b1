package evaluate

import (
	"math"
	"testing"

	"storebench/internal/metrics"
	"storebench/results"
)

// One bucket loads one block at a time, however fast the volume is, and does not split as its rate grows.
func TestHeadroomOfOneBucket(t *testing.T) {
	fast := cloneRun(readRecorded(t, "../testdata/corpus/random-reads.json.zst"))
	fast.Volume.SizeBytes = 1e12
	fast.Volume.AvailableBytes = 1e12
	for metric, value := range map[metrics.Metric]float64{
		metrics.WriteIOPS: 16_000, metrics.WriteThroughput: 1e9, metrics.ReadThroughput: 1e9,
	} {
		fast = worsened(fast, metric, CapacityOf(&fast.Recording, metric).Value/value)
	}
	verdictAt := func(puts float64) Verdict {
		run := cloneRun(fast)
		run.Workload = fast.Workload.Clone()
		g := &run.Workload.Streams[0]
		g.GetRate *= puts / g.Rate
		g.Rate = puts
		return Run(run)
	}
	for _, puts := range []float64{fast.Workload.Rate(), 22} {
		ratio := verdictAt(puts).Headroom.Ratio
		below := verdictAt(0.95 * ratio * puts).Status
		above := verdictAt(1.05 * ratio * puts).Status
		if below != results.Pass || above != results.Warn {
			t.Errorf("%v puts/s: %v just below a headroom of %.3g×, and %v just above", puts, below, ratio, above)
		}
	}
}

func TestHeadroomOfBlockWritesEndsAtWarning(t *testing.T) {
	healthy := readRecorded(t, "../testdata/corpus/healthy.json.zst")
	longest := healthy.Rounds.Readings(metrics.BlockWrite).Merged().Max()
	h := Run(worsened(healthy, metrics.BlockWrite, 0.385/longest)).Headroom
	if h.Resource != metrics.BlockWrite || math.Abs(h.Ratio-2.6) > 0.05 || math.Abs(h.Limit-6.5) > 0.1 {
		t.Errorf("got %+v, want a warning from 2.6× and a failure from 6.5×", h)
	}
}

func TestRegressionKeepsHeadroom(t *testing.T) {
	run := readRecorded(t, "../testdata/corpus/healthy.json.zst")
	run.Gate = &results.Gate{Status: results.Fail}
	if v := Run(run); v.Status != results.Fail || v.Headroom == nil {
		t.Errorf("%v with the headroom %+v, want a failure with one", v.Status, v.Headroom)
	}
}

func TestSpeedHeadroom(t *testing.T) {
	speedOf := func(run *results.Run) float64 { return SpeedHeadroomOf(run, Run(run)).Ratio }
	healthy := readRecorded(t, "../testdata/corpus/healthy.json.zst")
	want := Run(healthy).Headroom.Ratio
	if got := speedOf(healthy); got != want {
		t.Errorf("healthy: %v, want %v", got, want)
	}

	// The verdict has no headroom, and its other resources are unchanged.
	longest := healthy.Rounds.Readings(metrics.BlockWrite).Merged().Max()
	if got := speedOf(worsened(healthy, metrics.BlockWrite, 1.5/longest)); got != 1 {
		t.Errorf("with a write of 1.5 s: %v, want 1", got)
	}

	slowWrite := worsened(healthy, metrics.BlockWrite, 0.5/longest)
	got := SpeedHeadroomOf(slowWrite, Run(slowWrite))
	if math.Abs(got.Ratio-2) > 0.05 || got.WithoutTails != SpeedHeadroomOf(healthy, Run(healthy)).WithoutTails {
		t.Errorf("with a write of 0.5 s: %+v, want 2, and no change without tails", got)
	}

	overloaded := worsened(healthy, metrics.WriteThroughput, 1000)
	if got := SpeedHeadroomOf(overloaded, Run(overloaded)); got.Ratio > 1 || got.WithoutTails > 1 {
		t.Errorf("with a thousandth of the throughput: %+v, want at most 1", got)
	}

	full := readRecorded(t, "../testdata/corpus/healthy.json.zst")
	full.Workload.Streams[0].Config.MaxBytes = 1 << 40
	if v := Run(full); !v.Has(RuleSpace) || speedOf(full) <= 1 {
		t.Errorf("with too little space: %v and %v, want a failure that does not count", v.Status, speedOf(full))
	}
}

func TestExtrapolate(t *testing.T) {
	for name, tt := range map[string]struct{ measured, from, to, factor, want float64 }{
		"proportional":                      {50, 100, 400, 4, 200},
		"proportional, at a lower rate":     {50, 100, 50, 0.5, 25},
		"above a cap":                       {120, 100, 100, 4, 120},
		"below a cap":                       {50, 100, 100, 1.5, 75},
		"up to a cap":                       {50, 100, 100, 4, 100},
		"below a cap, at a far lower rate":  {80, 100, 50, 0.1, 50},
		"below a cap, at a lower rate":      {80, 100, 100, 0.5, 80},
		"only the model has it, when grown": {0, 0, 30, 2, 30},
		"only the measurement has it":       {10, 0, 0, 2, 20},
	} {
		if got := extrapolate(tt.measured, tt.from, tt.to, tt.factor); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
