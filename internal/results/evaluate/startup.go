package evaluate

import (
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// Startup is the time that a server needs to start, in seconds.
type Startup struct {
	Seconds float64
	Cached  float64 // with a warm page cache
}

// cachedStartups maps each start-up metric to its counterpart with a warm page cache.
var cachedStartups = map[metrics.Metric]metrics.Metric{
	metrics.Startup: metrics.StartupCached, metrics.CrashRecovery: metrics.CrashRecoveryCached,
}

// StartupOf returns the start-up time that a metric measured. It is zero for any other metric, or without
// data.
func StartupOf(run *results.Run, metric metrics.Metric) Startup {
	cached, isStartup := cachedStartups[metric]
	if !isStartup {
		return Startup{}
	}
	seconds := func(m metrics.Metric) float64 {
		if run.Prediction == nil {
			return run.Rounds.Readings(m).Median()
		}
		d, _ := predictedValue(profiles.Threshold{Metric: m}, ValueInScope(run, m, ""))(run) // its value is 0 if the model has none
		return d.value
	}
	return Startup{Seconds: seconds(metric), Cached: seconds(cached)}
}

// LongestStart returns the most seconds for which a run shows that a server fails its startup probe: after a clean stop, after a
// crash, or as a replacement.
func LongestStart(run *results.Run) float64 {
	seconds := max(StartupOf(run, metrics.Startup).Seconds, StartupOf(run, metrics.CrashRecovery).Seconds)
	if r := ReplacementOf(run); r != nil {
		return max(seconds, r.Seconds)
	}
	return seconds
}

// cpusAloneExceed reports whether f is about a start-up that exceeds its threshold even with a warm page cache.
func cpusAloneExceed(run *results.Run, f Finding) bool {
	cached := StartupOf(run, f.Metric()).Cached
	return cached > 0 && !f.Threshold.Passes(cached)
}

// CPUBound reports whether the CPUs set the time rather than the volume. A start with a warm page cache needs
// only them.
func (s Startup) CPUBound() bool {
	if s.Seconds <= 0 {
		return false
	}
	cpuUtilization := s.Cached / s.Seconds
	return measure.IsCPUBound(cpuUtilization, 1-cpuUtilization)
}
