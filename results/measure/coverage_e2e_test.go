//go:build e2e && linux

package measure

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestCoverageAsDocumented holds the tables of docs/statistics.md: how often rounds meet no burst, the
// upper end covers the true share, and a limit on p99 passes.
func TestCoverageAsDocumented(t *testing.T) {
	for _, tt := range []struct {
		sick
		missed, high, pass float64 // of 100 runs
	}{
		{sick{share: .02, burst: 1, rounds: 5}, 0, 100, 0},
		{sick{share: .02, burst: 3, rounds: 5}, 0, 99, 0},
		{sick{share: .02, burst: 10, rounds: 5}, 0, 99, 0},
		{sick{share: .02, burst: 30, rounds: 5}, 1, 96, 2},
		{sick{share: .02, burst: 100, rounds: 5}, 20, 75, 23},
		{sick{share: .02, burst: 300, rounds: 5}, 54, 43, 56},
		{sick{share: .02, burst: 1000, rounds: 5}, 75, 24, 76},
		{sick{share: .02, burst: 1, rounds: 3}, 0, 100, 0},
		{sick{share: .02, burst: 3, rounds: 3}, 0, 99, 0},
		{sick{share: .02, burst: 10, rounds: 3}, 0, 99, 0},
		{sick{share: .02, burst: 30, rounds: 3}, 4, 91, 6},
		{sick{share: .02, burst: 100, rounds: 3}, 41, 56, 42},
		{sick{share: .02, burst: 300, rounds: 3}, 68, 31, 69},
		{sick{share: .02, burst: 1000, rounds: 3}, 86, 14, 86},

		{sick{share: .01, burst: 1, rounds: 5, apart: .2}, 0, 99, 1},
		{sick{share: .01, burst: 1, rounds: 5, apart: .5}, 0, 96, 4},
		{sick{share: .01, burst: 1, rounds: 5, apart: 1}, 0, 89, 11},
		{sick{share: .01, burst: 1, rounds: 3, apart: .2}, 0, 99, 1},
		{sick{share: .01, burst: 1, rounds: 3, apart: .5}, 0, 95, 5},
		{sick{share: .01, burst: 1, rounds: 3, apart: 1}, 0, 88, 12},

		{sick{share: .002, burst: 1, rounds: 5}, 0, 100, 100},
		{sick{share: .002, burst: 1, rounds: 3}, 0, 100, 98},
		{sick{share: .005, burst: 1, rounds: 5}, 0, 100, 90},
		{sick{share: .005, burst: 1, rounds: 3}, 0, 100, 60},
		{sick{share: .002, burst: 10, rounds: 5}, 21, 76, 44},
		{sick{share: .002, burst: 10, rounds: 3}, 41, 59, 56},
	} {
		c := tt.coverage(t, 1000)
		for name, x := range map[string][2]float64{"meet no burst": {c.missed, tt.missed}, "are covered": {c.high, tt.high}, "pass": {c.pass, tt.pass}} {
			if math.Abs(x[0]-x[1]) > 1 {
				t.Errorf("%+v: %.1f %% of the runs %s, documented are %.0f %%", tt.sick, x[0], name, x[1])
			}
		}
	}
}

// TestLookingOftenAtBursts: a look at three rounds may be one that met no burst, which no confidence
// makes up for. What that adds to the error is documented.
func TestLookingOftenAtBursts(t *testing.T) {
	const runs, planned, most = 1000, 5, 16
	wrong := func(between Confidence) float64 {
		random := rand.New(rand.NewPCG(1, 2))
		passed := 0
		for range runs {
			var rounds []*Distribution
			for len(rounds) < most {
				rounds = append(rounds, sick{share: .01, burst: 10}.round(random))
				sure := between
				if len(rounds) == planned || len(rounds) == most {
					sure = Final
				}
				if len(rounds) < 3 || sure == 1 {
					continue
				}
				if share, _, _ := FractionAbove(rounds, sickBound, sure); share.High <= .01 {
					passed++
					break
				}
			}
		}
		return 100 * float64(passed) / runs
	}
	two, often := wrong(1), wrong(Early)
	t.Logf("%.1f %% pass wrongly with two looks, %.1f %% with one after each round", two, often)
	if two > 4 || often > 6 {
		t.Errorf("%.1f and %.1f %% pass wrongly, documented are 3 and 5 %%", two, often)
	}
}
