package benchreport

import (
	"storebench/internal/report"
	"storebench/internal/report/export"
	"storebench/internal/results/benchmark"
)

// The gauges of a benchmark. It saturates the volume on purpose, so its latencies have names of their own, which an
// alert on the latencies of checks does not match.
var (
	benchFailedGauge   = report.Gauge("bench_failed", "1 if the benchmark did not end normally, and otherwise 0.")
	benchLatencyGauges = report.NewLatencyGauges("bench_")
	benchMeanGauge     = report.Gauge("bench_mean_latency_seconds", "Mean latency of an operation.")
	benchRateGauge     = report.Gauge("bench_operations_per_second", "Rate of completed operations.")
	benchWaitGauge     = report.Gauge("bench_semaphore_wait_seconds", "Mean time that an operation waited for the I/O semaphore.")
	benchCPUGauge      = report.Gauge("bench_cpu_used_ratio", "Fraction of its usable CPUs that the probe kept busy.")
)

// metrics returns whether and why the benchmark failed, and the samples of each test case that was measured.
func (r benchBuilder) metrics() export.Metrics {
	m := report.NewMetrics("bench", &r.Recording, r.Since(r.Ended))
	failure := FailureOf(r.Bench)
	m.Add(benchFailedGauge, nil, report.OneIf(failure != nil))
	if failure != nil {
		f := failure.Finding
		report.OutcomeSample{Check: f.ID(), Outcome: report.Outcomes[f.Outcome], Problem: failure.Headline()}.AddTo(&m)
	}
	for _, t := range r.tables {
		for _, row := range t.Rows {
			if row.Latency.Count > 0 {
				addCaseSamples(&m, row)
			}
		}
	}
	return m
}

func addCaseSamples(m *export.Metrics, row benchmark.Row) {
	labels := export.Labels{"probe": row.Probe, "operation": string(row.Metric)}
	for _, s := range report.ExportedSettings(row.Settings) {
		labels[s.Name] = s.Value
	}
	benchLatencyGauges.AddTo(m, labels, row.Latency)
	m.Add(benchMeanGauge, labels, row.Mean)
	m.Add(benchRateGauge, labels, row.Rate)
	m.Add(benchWaitGauge, labels, row.SemaphoreWait)
	m.Add(benchCPUGauge, labels, row.CPUUtilization)
}
