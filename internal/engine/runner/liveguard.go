package runner

import (
	"slices"
)

// A run affects live data if the median of the last canaryWindow fsyncs is more than twice the
// baseline, and more than canarySlack seconds above it. The slack is half of the 10 ms that a healthy
// volume may take: even a light load adds a millisecond or two to an idle one.
const (
	canaryWindow = 20
	canarySlack  = 5e-3
)

// liveGuard detects that a run slows down a live server on the same volume, by comparing the
// canary's recent fsync latency with its baseline.
type liveGuard struct {
	baseline float64 // seconds; 0 until the first window is full
	window   []float64
}

// observe records an fsync latency and reports whether the run is slowing down the live server. The first
// full window sets the baseline. After that, the window slides over the most recent latencies.
func (g *liveGuard) observe(seconds float64) bool {
	if seconds <= 0 {
		return false
	}
	g.window = append(g.window, seconds)
	if len(g.window) < canaryWindow {
		return false
	}
	g.window = g.window[len(g.window)-canaryWindow:]
	median := g.median()
	if g.baseline == 0 {
		g.baseline = median
		g.window = g.window[:0]
		return false
	}
	return median > 2*g.baseline && median > g.baseline+canarySlack
}

// median returns the median of the window in seconds. Of the two middle values it takes the higher, so that the
// run stops as soon as half of the fsyncs are slow.
func (g *liveGuard) median() float64 {
	sorted := slices.Sorted(slices.Values(g.window))
	return sorted[len(sorted)/2]
}
