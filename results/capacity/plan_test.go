package capacity_test

import (
	"math"
	"slices"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// rateOf returns the msg/s of a load, or 0 for nil.
func rateOf(l *capacity.Load) float64 {
	if l == nil {
		return 0
	}
	return l.Rate
}

func TestRecordedPlan(t *testing.T) {
	v, c := capacity.OfPlan(runtest.ReadFile(t, "../../docs/samples/capacity.json.zst").Plan)
	got := []float64{rateOf(c.Recommended), rateOf(c.Passing), rateOf(c.Limit)}
	if v.Status != results.Pass || !slices.Equal(got, []float64{1300, 1680, 2570}) ||
		c.Bottleneck != measure.Restart {
		t.Errorf("%v with the loads %v, limited by %s", v.Status, got, c.Bottleneck)
	}
	var intervals []string
	for _, mode := range c.SyncModes {
		intervals = append(intervals, mode.Interval.String())
	}
	if want := []string{"2m", "1s", "always"}; !slices.Equal(intervals, want) {
		t.Errorf("sync modes %q, want %q", intervals, want)
	}
}

// checkAt returns a check of factor times a workload of two groups, which needs 400 of a volume's 1,000 IOPS.
func checkAt(t *testing.T, factor float64) results.Run {
	run := runtest.Empty(t, "iops_share < 100%", "throughput_share < 100%")
	run.Workload = workload.Workload{Streams: []workload.StreamGroup{
		{Name: "a", Count: 3, Rate: 900, Size: 1 << 10, Replicas: 3},
		{Name: "b", Count: 1, Rate: 100, Size: 1 << 10, Replicas: 1},
	}}.Scaled(factor)
	runtest.AddDemand(run, runtest.Demand{IOPS: 400 * factor, Written: 2e6 * factor})
	runtest.AddScalar(run, measure.WriteIOPS, 1000)
	runtest.AddScalar(run, measure.WriteThroughput, 1e9)
	return *run
}

func TestOfPlan(t *testing.T) {
	for _, tt := range []struct {
		name    string
		change  func(*results.Plan)
		status  results.Status
		rates   []float64 // recommended, passing, limit
		blocker evaluate.Rule
	}{
		{"bracketed", func(*results.Plan) {}, results.Pass, []float64{1600, 2000, 3000}, ""},
		{"no trial failed", func(p *results.Plan) { p.Trials = p.Trials[1:] }, results.Pass,
			[]float64{1600, 2000, 2000}, ""},
		{"no trials", func(p *results.Plan) { p.Trials = nil }, results.Inconclusive, []float64{0, 1000, 1000}, ""},
		{"a confirmation without data", func(p *results.Plan) { p.Trials[2].Run.Rounds = nil },
			results.Pass, []float64{1000, 2000, 3000}, ""},
		{"a trial that ran in part", func(p *results.Plan) { p.Trials[1].Run.Steps[0].Fraction = .5 },
			results.Pass, []float64{1000, 1600, 3000}, ""},
		{"a hang during the trials", func(p *results.Plan) { p.Incidents = []results.Incident{{Kind: results.Stalled}} },
			results.Fail, []float64{0, 0, 0}, evaluate.RuleIncident},
		{"not durable", func(p *results.Plan) { p.Check.Volume.Durability.State = system.NotDurable },
			results.Fail, []float64{0, 0, 0}, evaluate.RuleDurable},
	} {
		plan := &results.Plan{Check: checkAt(t, 1), Trials: []results.Trial{
			{Purpose: results.Bracketing, Factor: 3, Run: checkAt(t, 3)},
			{Purpose: results.Bracketing, Factor: 2, Run: checkAt(t, 2)},
			{Purpose: results.Confirming, Factor: 1.6, Run: checkAt(t, 1.6)},
		}}
		tt.change(plan)
		v, c := capacity.OfPlan(plan)
		var blocker evaluate.Rule
		if c.Blocker != nil {
			blocker = c.Blocker.Rule
		}
		rates := []float64{rateOf(c.Recommended), rateOf(c.Passing), rateOf(c.Limit)}
		if v.Status != tt.status || !slices.Equal(rates, tt.rates) || blocker != tt.blocker {
			t.Errorf("%s: %v, %v, %q; want %v, %v, %q", tt.name, v.Status, rates, blocker, tt.status, tt.rates,
				tt.blocker)
		}
		if c.LimitAtLeast && math.Abs(c.ExtrapolatedLimit-2500) > 100 {
			t.Errorf("%s: extrapolated limit %v, want 2500", tt.name, c.ExtrapolatedLimit)
		}
	}
}
