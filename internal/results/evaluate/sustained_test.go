package evaluate

import (
	"slices"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

func TestThresholdsOnSustainedRates(t *testing.T) {
	type rounds = []measure.Round
	short := func(rate float64) measure.Round { return runtest.Round(measure.Value(metrics.WriteIOPS, rate)) }
	windows := func(rates ...float64) measure.Round { return runtest.Saturated(metrics.WriteIOPS, rates...) }
	steady := func(rate float64, seconds int) measure.Round {
		return windows(slices.Repeat([]float64{rate}, seconds)...)
	}
	unsettled := func(rate float64) measure.Round {
		round := steady(rate, 12)
		round.Measurements[0].Saturation.Unsettled = true
		return round
	}
	for name, tt := range map[string]struct {
		rounds  rounds
		iops    float64
		outcome Outcome
		reason  Reason
		repeats bool
	}{
		"far above the need":             {rounds{steady(3000, 3)}, 3000, Passed, "", false},
		"credit cannot save a volume":    {rounds{windows(11_000, 300, 300)}, 300, Failed, "", false},
		"credit could explain a pass":    {rounds{steady(800, 3)}, 800, Inconclusive, RateUncertain, true},
		"but not for that long":          {rounds{steady(800, 3), steady(800, 12)}, 800, Passed, "", false},
		"and it was credit":              {rounds{steady(800, 3), steady(480, 12)}, 480, Failed, "", false},
		"too close to call":              {rounds{steady(520, 3), steady(520, 12), steady(520, 24)}, 520, Inconclusive, RateUncertain, false},
		"one slow window":                {rounds{windows(3000, 3000, 100, 3000)}, 1550, Inconclusive, RateUncertain, true},
		"one fast window":                {rounds{windows(300, 300, 600, 300)}, 450, Inconclusive, RateUncertain, true},
		"a repeat erases no slow rate":   {rounds{steady(400, 3), steady(3000, 12)}, 3000, Inconclusive, RateUncertain, true},
		"slower in the latest round":     {rounds{steady(3000, 3), short(100)}, 3000, Inconclusive, RateUncertain, true},
		"faster in the latest round":     {rounds{steady(300, 3), short(11_000)}, 300, Failed, "", false},
		"unsettled":                      {rounds{unsettled(3000)}, 3000, Inconclusive, RateUnsettled, true},
		"unsettled, and too slow":        {rounds{unsettled(300)}, 300, Failed, "", false},
		"settled in a round as long":     {rounds{unsettled(3000), steady(2000, 12)}, 2000, Inconclusive, RateUnsettled, true},
		"settled in a longer round":      {rounds{unsettled(3000), steady(2000, 12), steady(2000, 24)}, 2000, Passed, "", false},
		"a repeat erases no slow window": {rounds{windows(3000, 3000, 3000, 50), steady(3000, 12)}, 3000, Inconclusive, RateUncertain, true},
		"unsettled in every round":       {rounds{unsettled(3000), unsettled(2500), unsettled(2000)}, 2000, Inconclusive, RateUnsettled, false},
	} {
		for _, threshold := range []string{"iops_share < 100%", "write_iops > 500/s"} {
			run := runWithIOPS(t, threshold, tt.rounds...)
			f := Run(run).Findings[0]
			iops := *ValueOf(run, metrics.WriteIOPS)
			repeats := slices.Contains(UndecidedSteps(run.Whole()), "write-iops")
			if iops != tt.iops || f.Outcome != tt.outcome || f.Reason != tt.reason || repeats != tt.repeats {
				t.Errorf("%s, %s: %v IOPS, %s (%s), repeats: %v; want %v, %s (%s), %v",
					name, threshold, iops, f.Outcome, f.Reason, repeats, tt.iops, tt.outcome, tt.reason, tt.repeats)
			}
		}
	}
}

// runWithIOPS returns a check of a workload that needs 500 IOPS.
func runWithIOPS(t *testing.T, threshold string, rounds ...measure.Round) *results.Run {
	t.Helper()
	run := runtest.Empty(t, threshold)
	runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 500, RequestedIOPS: 500, Written: 1e6}).Seconds = MinLoad.Seconds()
	run.Rounds[0].Elapsed = MinLoad.Seconds()
	runtest.AddStep(run, "write-iops", rounds...).Rounds = 1
	return run
}

func TestWarningGetsOneLongerSaturation(t *testing.T) {
	closeCall := runtest.Saturated(metrics.WriteIOPS, 520, 520, 520)
	for rounds, want := range map[int]int{1: 1, 2: 0} {
		run := runWithIOPS(t, "iops_share < 100%", runtest.Repeat(rounds, closeCall)...)
		run.Thresholds[0].Level = profiles.LevelWarn
		if got := UndecidedSteps(run.Whole()); len(got) != want {
			t.Errorf("after %d rounds, the steps %q are repeated", rounds, got)
		}
	}
}

// Three servers need 1,500 of the 2,000 IOPS of a pool, which only a longer saturation can show.
func TestWorstCaseGetsLongerSaturation(t *testing.T) {
	run := runWithIOPS(t, "iops_share < 100%", runtest.Saturated(metrics.WriteIOPS, 2000, 2000, 2000))
	run.Volume.FileSystem = "nfs4"
	if got := UndecidedSteps(run.Whole()); !Run(run).Has(RuleBackend) || !slices.Equal(got, []string{"write-iops"}) {
		t.Errorf("the steps %q are repeated for %+v", got, Run(run).Problems())
	}
}

// The reads are the smaller part of the utilization here.
func TestAnyUnsettledRatePreventsPass(t *testing.T) {
	run := runtest.Empty(t, "throughput_share < 80%")
	runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 500, RequestedIOPS: 500, Written: 10e6, Read: 1e6})
	reads := runtest.Saturated(metrics.ReadThroughput, 125e6, 125e6, 125e6)
	reads.Measurements[0].Saturation.Unsettled = true
	runtest.AddStep(run, "throughput", runtest.Saturated(metrics.WriteThroughput, 125e6, 125e6, 125e6), reads)
	if v := Run(run); v.Status != results.Inconclusive || v.Findings[0].Reason != RateUnsettled {
		t.Errorf("%s with %+v, want a rate that has not settled", v.Status, v.Findings[0])
	}
}
