package doctor

import (
	"math"
	"time"

	"storebench/internal/doctor/store"
	"storebench/results"
	"storebench/results/measure"
)

// FiguresOf are the figures of a run that costs are told by: medians over its rounds.
func FiguresOf(run *results.Run) store.Figures {
	value := func(_ results.Step, r measure.Round) float64 {
		if r.Value == nil {
			return 0
		}
		return *r.Value
	}
	return store.Figures{
		Recovery: medianOf(run, "recovery", "throughput", value),
		Write:    medianOf(run, "fsync", "throughput", value),
		Flush: medianOf(run, "fsync", "fdatasync", func(s results.Step, r measure.Round) float64 {
			if s.Labels["pattern"] == "sequential" || r.Distribution == nil || r.Distribution.Count() == 0 {
				return 0 // those are the flushes of large writes
			}
			return r.Distribution.Mean()
		}),
		Elections: medianOf(run, "term-vote", "groups_elected", value) / bound(run),
	}
}

// medianOf is the median of a figure above 0 over the rounds of a probe's metric, of all
// steps with one writer that count for the verdict; 0 where there is none.
func medianOf(run *results.Run, probe, metric string, of func(results.Step, measure.Round) float64) float64 {
	var values []float64
	for step, m := range run.Measurements() {
		writers := step.Labels["concurrency"]
		if step.Probe != probe || m.Metric != metric || step.Informative || writers != "" && writers != "1" {
			continue
		}
		for _, r := range m.Rounds {
			if x := of(step, r); x > 0 {
				values = append(values, x)
			}
		}
	}
	if len(values) == 0 {
		return 0
	}
	return measure.Median(values)
}

// bound is the time within which the groups of a run's election storms were counted, in
// seconds.
func bound(run *results.Run) float64 {
	for step, m := range run.Measurements() {
		if d, err := time.ParseDuration(step.Labels["bound"]); err == nil && m.Metric == "groups_elected" && d > 0 {
			return d.Seconds()
		}
	}
	return math.Inf(1)
}
