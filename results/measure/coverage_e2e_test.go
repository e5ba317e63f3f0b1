//go:build e2e && linux && !race

package measure

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestCoverageAsDocumented checks the rates behind docs/methodology.md: how often the rounds miss all
// bursts, the upper end covers the true fraction, and a p99 threshold passes.
func TestCoverageAsDocumented(t *testing.T) {
	for _, tt := range []struct {
		burstyVolume
		missed, high, pass float64 // of 100 runs
	}{
		{burstyVolume{share: .02, burst: 1, rounds: 5}, 0, 100, 0},
		{burstyVolume{share: .02, burst: 3, rounds: 5}, 0, 99, 0},
		{burstyVolume{share: .02, burst: 10, rounds: 5}, 0, 99, 0},
		{burstyVolume{share: .02, burst: 30, rounds: 5}, 1, 96, 2},
		{burstyVolume{share: .02, burst: 100, rounds: 5}, 20, 75, 23},
		{burstyVolume{share: .02, burst: 300, rounds: 5}, 54, 43, 56},
		{burstyVolume{share: .02, burst: 1000, rounds: 5}, 75, 24, 76},
		{burstyVolume{share: .02, burst: 1, rounds: 3}, 0, 100, 0},
		{burstyVolume{share: .02, burst: 3, rounds: 3}, 0, 99, 0},
		{burstyVolume{share: .02, burst: 10, rounds: 3}, 0, 99, 0},
		{burstyVolume{share: .02, burst: 30, rounds: 3}, 4, 91, 6},
		{burstyVolume{share: .02, burst: 100, rounds: 3}, 41, 56, 42},
		{burstyVolume{share: .02, burst: 300, rounds: 3}, 68, 31, 69},
		{burstyVolume{share: .02, burst: 1000, rounds: 3}, 86, 14, 86},

		{burstyVolume{share: .01, burst: 1, rounds: 5, logStdDev: .2}, 0, 99, 1},
		{burstyVolume{share: .01, burst: 1, rounds: 5, logStdDev: .5}, 0, 96, 4},
		{burstyVolume{share: .01, burst: 1, rounds: 5, logStdDev: 1}, 0, 89, 11},
		{burstyVolume{share: .01, burst: 1, rounds: 3, logStdDev: .2}, 0, 99, 1},
		{burstyVolume{share: .01, burst: 1, rounds: 3, logStdDev: .5}, 0, 95, 5},
		{burstyVolume{share: .01, burst: 1, rounds: 3, logStdDev: 1}, 0, 88, 12},

		{burstyVolume{share: .002, burst: 1, rounds: 5}, 0, 100, 100},
		{burstyVolume{share: .002, burst: 1, rounds: 3}, 0, 100, 98},
		{burstyVolume{share: .005, burst: 1, rounds: 5}, 0, 100, 90},
		{burstyVolume{share: .005, burst: 1, rounds: 3}, 0, 100, 60},
		{burstyVolume{share: .002, burst: 10, rounds: 5}, 21, 76, 44},
		{burstyVolume{share: .002, burst: 10, rounds: 3}, 41, 59, 56},
	} {
		c := tt.coverage(t, 1000)
		for name, x := range map[string][2]float64{"miss all bursts": {c.missed, tt.missed}, "are covered": {c.high, tt.high}, "pass": {c.pass, tt.pass}} {
			if math.Abs(x[0]-x[1]) > 1 {
				t.Errorf("%+v: %.1f%% of the runs %s, documented as %.0f%%", tt.burstyVolume, x[0], name, x[1])
			}
		}
	}
}

// An interim analysis of three rounds may have missed all bursts, which no confidence level
// corrects. The added error must be as documented.
func TestInterimAnalysesWithBursts(t *testing.T) {
	const runs, planned, maxRounds = 1000, 5, 16
	falsePassRate := func(interim Confidence) float64 {
		random := rand.NewPCG(1, 2)
		passed := 0
		for range runs {
			var rounds []*Distribution
			for len(rounds) < maxRounds {
				rounds = append(rounds, burstyVolume{share: .01, burst: 10}.round(random))
				level := interim
				if len(rounds) == planned || len(rounds) == maxRounds {
					level = Final
				}
				if len(rounds) < 3 || level == 1 {
					continue
				}
				if share, _, _ := FractionAbove(rounds, slowThreshold, level); share.High <= .01 {
					passed++
					break
				}
			}
		}
		return 100 * float64(passed) / runs
	}
	two, frequent := falsePassRate(1), falsePassRate(Early)
	t.Logf("%.1f%% false passes with two analyses, %.1f%% with one after each round", two, frequent)
	if two > 4 || frequent > 6 {
		t.Errorf("%.1f%% and %.1f%% false passes, documented as 3%% and 5%%", two, frequent)
	}
}
