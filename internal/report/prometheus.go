package report

import (
	"maps"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

func Gauge(name, help string) export.Gauge {
	return export.Gauge{Name: "storebench_" + name, Help: help}
}

// The gauges of every run.
var (
	startGauge    = Gauge("run_timestamp_seconds", "Start of the run, in Unix time.")
	durationGauge = Gauge("run_duration_seconds", "Duration of the run.")
	outcomeGauge  = Gauge("check_outcome", "1 for the outcome of each check. Unless that passed, a label has its problem.")
)

// The gauges of a check and of a plan.
var (
	QualifiedGauge   = Gauge("qualified", "1 if the verdict is pass or warn, and otherwise 0.")
	VerdictGauge     = Gauge("verdict", "1 for the verdict of the run, and 0 for the other verdicts.")
	HeadroomGauge    = Gauge("headroom_ratio", "Estimated factor by which the rates of the workload can grow.")
	RecommendedGauge = Gauge("recommended_messages_per_second", "Highest load that passed.")
	LimitGauge       = Gauge("limit_messages_per_second", "Highest load that passed or warned.")

	RequiredIOPSGauge       = Gauge("required_iops", "IOPS that a server needs for another load, by the model.")
	RequiredThroughputGauge = Gauge("required_bytes_per_second", "Throughput that a server needs for another load, by the model.")

	BaselineGauge  = Gauge("baseline_ratio", "Value of a metric divided by its baseline.")
	RegressedGauge = Gauge("regressed", "1 if a metric has a confirmed regression from its baseline, and otherwise 0.")

	// CapacityGauges are the metrics of the summary that are exported, apart from the latencies.
	CapacityGauges = []struct {
		Metric metrics.Metric
		Gauge  export.Gauge
	}{
		{metrics.WriteIOPS, Gauge("write_iops", "Write IOPS of the volume.")},
		{metrics.WriteThroughput, Gauge("write_bytes_per_second", "Write throughput of the volume.")},
		{metrics.ReadThroughput, Gauge("read_bytes_per_second", "Read throughput of the volume.")},
		{metrics.IOPSUtilization, Gauge("iops_used_ratio", "Fraction of the volume's IOPS that the workload uses.")},
		{metrics.ThroughputUtilization, Gauge("throughput_used_ratio", "Fraction of the volume's throughput that the workload uses.")},
	}

	SharedGauges = map[metrics.Metric]export.Gauge{
		metrics.IOPSUtilization:       Gauge("iops_shared", "1 if volumes that were tested together share a limit on IOPS, and 0 if not."),
		metrics.ThroughputUtilization: Gauge("throughput_shared", "1 if they share a limit on throughput, and 0 if not."),
	}

	CheckLatencyGauges = NewLatencyGauges("")
)

// ownLabels are the names of all labels that storebench sets.
var ownLabels = []string{
	"command", "volume", "verdict", "operation", "stat", "probe", "concurrency", "io_semaphore", "size_bytes", "cipher",
	"check", "subject", "outcome", "problem", "metric", "nats_code", "nats_defaults", "nats_binary",
}

// latencyGauges describe a latency distribution.
type latencyGauges struct{ latency, operations, incomplete export.Gauge }

func NewLatencyGauges(prefix string) latencyGauges {
	return latencyGauges{
		latency:    Gauge(prefix+"latency_seconds", "Percentile or max of the latency of an operation."),
		operations: Gauge(prefix+"operations", "Number of timed operations, including incomplete ones."),
		incomplete: Gauge(prefix+"incomplete_operations",
			"Number of operations that failed or timed out. Unless it is 0, the latencies are lower bounds."),
	}
}

// AddTo adds the samples of one distribution to m.
func (g latencyGauges) AddTo(m *export.Metrics, labels export.Labels, p measure.Percentiles) {
	for _, s := range StatisticsOf(p) {
		withStat := maps.Clone(labels)
		withStat["stat"] = s.Name
		m.Add(g.latency, withStat, s.Seconds)
	}
	m.Add(g.operations, labels, new(float64(p.Count)))
	m.Add(g.incomplete, labels, new(float64(p.Incomplete)))
}

// NewMetrics returns the labels and the samples that every run has. The label command keeps the series of a check, a
// plan and a benchmark of one volume apart, so that node_exporter can serve all three files.
func NewMetrics(command string, rec *results.Recording, seconds float64) export.Metrics {
	m := export.Metrics{
		Labels:     export.Labels{"command": command, "volume": rec.VolumeName()},
		UserLabels: rec.Labels,
		Reserved:   ownLabels,
	}
	m.Add(startGauge, nil, new(float64(rec.Started.Unix())))
	m.Add(durationGauge, nil, &seconds)
	return m
}

// OneIf returns the value of a gauge that stands for a condition.
func OneIf(condition bool) *float64 {
	if condition {
		return new(1.0)
	}
	return new(0.0)
}

// OutcomeSample is the outcome of one check, with its problem unless it passed.
type OutcomeSample struct {
	Check, Scope string
	Outcome      page.CheckResult
	Problem      string
}

// AddTo adds the sample to m.
func (s OutcomeSample) AddTo(m *export.Metrics) {
	labels := export.Labels{"check": s.Check, "subject": s.Scope, "outcome": string(s.Outcome), "problem": s.Problem}
	m.Add(outcomeGauge, labels, new(1.0))
}
