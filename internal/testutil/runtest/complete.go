package runtest

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// healthyValues are the measurements of a fast volume that a verdict needs. Any latency is 1 ms.
var healthyValues = []measure.Measurement{
	measure.Value(metrics.WriteIOPS, 1e5),
	measure.Value(metrics.WriteThroughput, 1e9),
	measure.Value(metrics.DemandProcessIOPS, 400),
	measure.Value(metrics.DemandWriteThroughput, 2e6),
	measure.Value(metrics.DemandReadThroughput, 0),
	measure.Value(metrics.Backlog, 0),
}

// Complete gives the check of a volume the evidence that exit code 0 needs, and returns run. It adds the missing
// failure thresholds, and a step with healthy values of the metrics that no step measures. The workload must
// have the default sync mode and no random reads.
func Complete(run *results.Run) *results.Run {
	const loadSeconds = 8
	measured := slices.Clone(healthyValues)
	for _, t := range profiles.Omitted(run.Thresholds, profiles.ForVolume(run.Workload)) {
		if t.Metric == metrics.ReplacementWait && run.StepOf(metrics.ReadThroughput).Name == "" { // it derives from that
			continue
		}
		t.Why = "test rationale"
		t.Source = ""
		run.Thresholds = append(run.Thresholds, t)
		if t.Metric.Is(metrics.Histogram) {
			measured = append(measured, measure.Latency(t.Metric, Distribution(Ops(10, ms))))
		}
	}
	measured = slices.DeleteFunc(measured, func(m measure.Measurement) bool { return run.StepOf(m.Metric).Name != "" })
	AddStep(run, "rest", Repeat(3, Round(measured...))...)

	for i, s := range run.Steps {
		if s.Measures(metrics.Backlog) {
			run.Steps[i].Seconds = max(s.Seconds, loadSeconds)
		}
	}
	for _, r := range run.Rounds.Readings(metrics.Backlog) {
		r.Elapsed = loadSeconds
	}
	return run
}
