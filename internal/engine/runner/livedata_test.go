package runner

import (
	"slices"
	"testing"
)

func TestLiveGuard(t *testing.T) {
	const ms = 1e-3
	steady := func(seconds float64, n int) []float64 { return slices.Repeat([]float64{seconds}, n) }
	tests := []struct {
		name      string
		latencies []float64
		first     int // index of the first fsync that is too slow, -1 for none
	}{
		{"steady", steady(2*ms, 200), -1},
		{"no fsyncs", steady(0, 100), -1},
		{"slow baseline", steady(500*ms, 100), -1},
		{"baseline incomplete", steady(50*ms, canaryWindow-1), -1},
		// Ten slow fsyncs out of twenty move the median.
		{"three times as slow", slices.Concat(steady(4*ms, 2*canaryWindow), steady(12*ms, 20)), 2*canaryWindow + 9},
		{"exactly twice as slow", slices.Concat(steady(8*ms, 40), steady(16*ms, 60)), -1},
		{"increase below 5ms", slices.Concat(steady(0.1*ms, 40), steady(5.05*ms, 60)), -1},
		{"increase above 5ms", slices.Concat(steady(0.1*ms, 40), steady(5.2*ms, 60)), 49},
		{"single spikes", slices.Repeat(slices.Concat(steady(2*ms, 4), steady(80*ms, 1)), 40), -1},
		{"zero samples are ignored", slices.Concat(steady(2*ms, 40), slices.Repeat([]float64{0, 8 * ms}, 20)), 40 + 2*10 - 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var c liveGuard
			first := slices.IndexFunc(test.latencies, c.observe)
			if first != test.first {
				t.Errorf("triggered at fsync %d, want %d (baseline %v, recent %v)", first, test.first, c.baseline, c.median())
			}
		})
	}
}
