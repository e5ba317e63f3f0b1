package engine

import (
	"slices"
	"testing"

	"storebench/internal/virtual"
	"storebench/results"
)

// TestBaseline holds runs of virtual volumes against a baseline: the same volume is not called slower, and one that takes
// twice as long for each commit is, though quick plans fewer rounds than that takes. Both get more rounds until it is decided.
func TestBaseline(t *testing.T) {
	quick := virtualProfiles[0]
	run := func(seed uint64, commit float64, baseline *results.Baseline) *results.Run {
		v := &virtual.Volume{Commit: virtual.Law{Kind: "lognormal", Median: commit, Spread: 0.3}, Times: 1, Bandwidth: 5e8, Read: 1e-3}
		run, _ := virtualRunAgainst(t, baseline, quick, seed, v, &virtual.Machine{Shown: virtual.Shown{Pressure: true, Sentinel: true, Device: true}})
		return run
	}
	told := map[string]int{}
	const pairs = 3
	for seed := range uint64(pairs) {
		baseline := &results.Baseline{Run: run(3*seed, 1e-3, nil), Threshold: .2}
		for name, commit := range map[string]float64{"same": 1e-3, "slower": 2e-3} {
			compared := run(3*seed+1, commit, baseline)
			outcome := "none"
			for _, in := range compared.Incidents {
				outcome = string(in.Kind)
				t.Logf("%d, %s: %s", seed, name, in.Detail)
			}
			told[name+" "+outcome]++
			rounds := 0
			for _, s := range compared.Steps {
				if !s.Beside {
					for _, m := range s.Measurements {
						rounds = max(rounds, len(m.Rounds))
					}
				}
			}
			t.Logf("%d, %s: %s after %v, %d rounds", seed, name, outcome, compared.Ended.Sub(compared.Started), rounds)
			if outcome == string(results.Regressed) && !slices.ContainsFunc(results.Judge(compared).Findings, func(f results.Finding) bool { return f.Status == results.Fail }) {
				t.Error("a regression does not fail the run")
			}
		}
	}
	if told["same regression"] > 0 || told["slower regression"] < pairs {
		t.Errorf("of %d pairs each: %v", pairs, told)
	}
}
