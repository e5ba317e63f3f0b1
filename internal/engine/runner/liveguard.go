package runner

import (
	"slices"
)

// A run affects live data if the median of the last canaryWindow fsyncs is more than twice the
// baseline, and more than canarySlack seconds above it.
const (
	canaryWindow = 20
	canarySlack  = 1e-3
)

// liveGuard compares the latest fsyncs of a supervisor's canary with the first ones.
type liveGuard struct {
	baseline float64 // seconds; 0 until the first window is full
	window   []float64
}

// slow adds a latency and reports whether the run affects live data.
func (c *liveGuard) slow(seconds float64) bool {
	if seconds <= 0 {
		return false
	}
	c.window = append(c.window, seconds)
	if len(c.window) < canaryWindow {
		return false
	}
	c.window = c.window[len(c.window)-canaryWindow:]
	if c.baseline == 0 {
		c.baseline = c.recent()
		c.window = c.window[:0]
		return false
	}
	return c.recent() > 2*c.baseline && c.recent() > c.baseline+canarySlack
}

// recent returns the median of the window in seconds.
func (c *liveGuard) recent() float64 {
	sorted := slices.Sorted(slices.Values(c.window))
	return sorted[len(sorted)/2]
}
