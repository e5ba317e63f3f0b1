package report

import (
	"maps"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

func gauge(name, help string) export.Gauge {
	return export.Gauge{Name: "storebench_" + name, Help: help}
}

// The gauges of every run.
var (
	startGauge    = gauge("run_timestamp_seconds", "Start of the run, in Unix time.")
	durationGauge = gauge("run_duration_seconds", "Duration of the run.")
	outcomeGauge  = gauge("check_outcome", "1 for the outcome of each check. Unless that passed, a label has its problem.")
)

// The gauges of a check and of a plan.
var (
	qualifiedGauge   = gauge("qualified", "1 if the verdict is pass or warn, and otherwise 0.")
	verdictGauge     = gauge("verdict", "1 for the verdict of the run, and 0 for the other verdicts.")
	headroomGauge    = gauge("headroom_ratio", "Estimated factor by which the rates of the workload can grow.")
	recommendedGauge = gauge("recommended_messages_per_second", "Highest load that passed.")
	limitGauge       = gauge("limit_messages_per_second", "Highest load that passed or warned.")

	requiredIOPSGauge       = gauge("required_iops", "IOPS that a server needs for another load, by the model.")
	requiredThroughputGauge = gauge("required_bytes_per_second", "Throughput that a server needs for another load, by the model.")

	baselineGauge  = gauge("baseline_ratio", "Value of a metric divided by its baseline.")
	regressedGauge = gauge("regressed", "1 if a metric has a confirmed regression from its baseline, and otherwise 0.")

	// capacityGauges are the metrics of the summary that are exported, apart from the latencies.
	capacityGauges = []struct {
		metric metrics.Metric
		gauge  export.Gauge
	}{
		{metrics.WriteIOPS, gauge("write_iops", "Write IOPS of the volume.")},
		{metrics.WriteThroughput, gauge("write_bytes_per_second", "Write throughput of the volume.")},
		{metrics.ReadThroughput, gauge("read_bytes_per_second", "Read throughput of the volume.")},
		{metrics.IOPSUtilization, gauge("iops_used_ratio", "Fraction of the volume's IOPS that the workload uses.")},
		{metrics.ThroughputUtilization, gauge("throughput_used_ratio", "Fraction of the volume's throughput that the workload uses.")},
	}

	sharedGauges = map[metrics.Metric]export.Gauge{
		metrics.IOPSUtilization:       gauge("iops_shared", "1 if volumes that were tested together share a limit on IOPS, and 0 if not."),
		metrics.ThroughputUtilization: gauge("throughput_shared", "1 if they share a limit on throughput, and 0 if not."),
	}

	checkLatencyGauges = newLatencyGauges("")
)

// The gauges of a benchmark. It saturates the volume on purpose, so its latencies have names of their own, which an
// alert on the latencies of checks does not match.
var (
	benchFailedGauge   = gauge("bench_failed", "1 if the benchmark did not end normally, and otherwise 0.")
	benchLatencyGauges = newLatencyGauges("bench_")
	benchMeanGauge     = gauge("bench_mean_latency_seconds", "Mean latency of an operation.")
	benchRateGauge     = gauge("bench_operations_per_second", "Rate of completed operations.")
	benchWaitGauge     = gauge("bench_semaphore_wait_seconds", "Mean time that an operation waited for the I/O semaphore.")
	benchCPUGauge      = gauge("bench_cpu_used_ratio", "Fraction of its usable CPUs that the probe kept busy.")
)

// ownLabels are the names of all labels that storebench sets.
var ownLabels = []string{
	"command", "volume", "verdict", "operation", "stat", "probe", "concurrency", "io_semaphore", "size_bytes", "cipher",
	"check", "subject", "outcome", "problem", "metric", "nats_code", "nats_defaults", "nats_binary",
}

// latencyGauges describe a latency distribution.
type latencyGauges struct{ latency, operations, incomplete export.Gauge }

func newLatencyGauges(prefix string) latencyGauges {
	return latencyGauges{
		latency:    gauge(prefix+"latency_seconds", "Percentile or max of the latency of an operation."),
		operations: gauge(prefix+"operations", "Number of timed operations, including incomplete ones."),
		incomplete: gauge(prefix+"incomplete_operations",
			"Number of operations that failed or timed out. Unless it is 0, the latencies are lower bounds."),
	}
}

// addTo adds the samples of one distribution to m.
func (g latencyGauges) addTo(m *export.Metrics, labels export.Labels, p measure.Percentiles) {
	for _, s := range statisticsOf(p) {
		withStat := maps.Clone(labels)
		withStat["stat"] = s.name
		m.Add(g.latency, withStat, s.seconds)
	}
	m.Add(g.operations, labels, new(float64(p.Count)))
	m.Add(g.incomplete, labels, new(float64(p.Incomplete)))
}

// newMetrics returns the labels and the samples that every run has. The label command keeps the series of a check, a
// plan and a benchmark of one volume apart, so that node_exporter can serve all three files.
func newMetrics(command string, rec *results.Recording, seconds float64) export.Metrics {
	m := export.Metrics{
		Labels:     export.Labels{"command": command, "volume": rec.VolumeName()},
		UserLabels: rec.Labels,
		Reserved:   ownLabels,
	}
	m.Add(startGauge, nil, new(float64(rec.Started.Unix())))
	m.Add(durationGauge, nil, &seconds)
	return m
}

// verdictMetrics returns the samples of every run, and the verdict in the summary s.
func verdictMetrics(command string, rec *results.Recording, s summaryJSON) export.Metrics {
	m := newMetrics(command, rec, s.Duration)
	m.Add(qualifiedGauge, nil, oneIf(s.Verdict <= results.Warn))
	for status := results.Pass; status <= results.Fail; status++ {
		m.Add(verdictGauge, export.Labels{"verdict": status.String()}, oneIf(status == s.Verdict))
	}
	return m
}

// metrics returns the samples of a check or a plan, with the values of its summary s.
func (r checkBuilder) metrics(command string, s summaryJSON) export.Metrics {
	m := verdictMetrics(command, &r.Run.Recording, s)
	r.addOutcomes(&m)
	addGate(&m, r.Run)
	if s.Headroom != nil {
		m.Add(headroomGauge, nil, &s.Headroom.Ratio)
	}
	if s.Capacity != nil {
		m.Add(recommendedGauge, nil, rateOfLoad(s.Capacity.Recommended))
		m.Add(limitGauge, nil, rateOfLoad(s.Capacity.Limit))
	}
	for _, c := range capacityGauges {
		m.Add(c.gauge, nil, s.Metrics.number(c.metric))
	}
	for _, d := range metrics.Definitions() {
		if latency, measured := s.Metrics.latency(d.Metric); measured {
			checkLatencyGauges.addTo(&m, export.Labels{"operation": string(d.Metric)}, latency)
		}
	}
	return m
}

// outcomeSample is the labels of outcomeGauge.
type outcomeSample struct {
	findingKey
	outcome page.CheckResult
	problem string
}

func (s outcomeSample) addTo(m *export.Metrics) {
	labels := export.Labels{"check": s.id, "subject": s.scope, "outcome": string(s.outcome), "problem": s.problem}
	m.Add(outcomeGauge, labels, new(1.0))
}

// addOutcomes adds the worst outcome of each check other than the regression gate, and the evidence that a run lacks.
func (r checkBuilder) addOutcomes(m *export.Metrics) {
	for _, same := range results.GroupBy(r.Verdict.Findings, statisticKey) {
		f := slices.MinFunc(same, evaluate.BySeverity)
		if f.Rule == evaluate.RuleRegression {
			continue
		}
		s := outcomeSample{findingKey: statisticKey(f), outcome: r.outcomeOf(f)}
		if f.IsProblem() && s.outcome != page.Skipped {
			s.problem = describe(r.Run, f).headline()
		}
		s.addTo(m)
	}
	if r.Verdict.Status == results.Incomplete {
		missing := describeMissing(r.Verdict.Missing, r.Run.Workload)
		outcomeSample{findingKey{id: "evidence"}, page.Inconclusive, missing.Cause}.addTo(m)
	}
}

// addGate adds the outcome of a run's regression gate, and each metric that it compared.
func addGate(m *export.Metrics, run *results.Run) {
	g := run.Gate
	if g == nil {
		return
	}
	s := outcomeSample{findingKey: findingKey{id: string(evaluate.RuleRegression)}, outcome: outcomeOfStatus(g.Status)}
	switch {
	case g.Skipped():
		s.outcome = page.Skipped
	case g.Status != results.Pass:
		f := evaluate.Finding{Rule: evaluate.RuleRegression, Outcome: evaluate.Outcome(s.outcome)}
		s.problem = problem{claim: f.Check().Problem(run, f), subject: subjectOf(run)}.headline()
	}
	s.addTo(m)
	for _, c := range g.Changes {
		labels := export.Labels{"metric": c.Name}
		m.Add(baselineGauge, labels, measure.FiniteOrNil(c.Ratio()))
		m.Add(regressedGauge, labels, oneIf(g.Status == results.Fail && c.Outcome == results.Regressed))
	}
}

func oneIf(condition bool) *float64 {
	if condition {
		return new(1.0)
	}
	return new(0.0)
}

// rateOfLoad returns the msg/s of a load, or nil if there is none.
func rateOfLoad(load *capacity.TrialLoad) *float64 {
	if load == nil {
		return nil
	}
	return &load.Rate
}

// metrics returns whether and why the benchmark failed, and the samples of each test case that was measured.
func (r benchBuilder) metrics() export.Metrics {
	m := newMetrics("bench", &r.Recording, r.Since(r.Ended))
	failure := failureOf(r.Bench)
	m.Add(benchFailedGauge, nil, oneIf(failure != nil))
	if failure != nil {
		outcomeSample{statisticKey(failure.finding), outcomes[failure.finding.Outcome], failure.headline()}.addTo(&m)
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
	for _, s := range exportedSettings(row.Settings) {
		labels[s.Name] = s.Value
	}
	benchLatencyGauges.addTo(m, labels, row.Latency)
	m.Add(benchMeanGauge, labels, row.Mean)
	m.Add(benchRateGauge, labels, row.Rate)
	m.Add(benchWaitGauge, labels, row.SemaphoreWait)
	m.Add(benchCPUGauge, labels, row.CPUUtilization)
}
