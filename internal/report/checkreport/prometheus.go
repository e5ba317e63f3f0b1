package checkreport

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// VerdictMetrics returns the samples of every run, and the verdict in the summary s.
func VerdictMetrics(command string, rec *results.Recording, s SummaryJSON) export.Metrics {
	m := report.NewMetrics(command, rec, s.Duration)
	m.Add(report.QualifiedGauge, nil, report.OneIf(s.Verdict <= results.Warn))
	for status := results.Pass; status <= results.Fail; status++ {
		m.Add(report.VerdictGauge, export.Labels{"verdict": status.String()}, report.OneIf(status == s.Verdict))
	}
	return m
}

// Metrics returns the samples of a check or a plan, with the values of its summary s.
func (r Builder) Metrics(command string, s SummaryJSON) export.Metrics {
	m := VerdictMetrics(command, &r.Run.Recording, s)
	r.addOutcomes(&m)
	addGate(&m, r.Run)
	if s.Headroom != nil {
		m.Add(report.HeadroomGauge, nil, &s.Headroom.Ratio)
	}
	if s.Capacity != nil {
		m.Add(report.RecommendedGauge, nil, rateOfLoad(s.Capacity.Recommended))
		m.Add(report.LimitGauge, nil, rateOfLoad(s.Capacity.Limit))
	}
	for _, c := range report.CapacityGauges {
		m.Add(c.Gauge, nil, s.Metrics.number(c.Metric))
	}
	for _, d := range metrics.Definitions() {
		if latency, measured := s.Metrics.latency(d.Metric); measured {
			report.CheckLatencyGauges.AddTo(&m, export.Labels{"operation": string(d.Metric)}, latency)
		}
	}
	return m
}

// addOutcomes adds the worst outcome of each check other than the regression gate, and the evidence that a run lacks.
func (r Builder) addOutcomes(m *export.Metrics) {
	for _, same := range results.GroupBy(r.Verdict.Findings, StatisticKey) {
		f := slices.MinFunc(same, evaluate.BySeverity)
		if f.Rule == evaluate.RuleRegression {
			continue
		}
		s := report.OutcomeSample{Check: f.ID(), Scope: f.Scope, Outcome: r.OutcomeOf(f)}
		if f.IsProblem() && s.Outcome != page.Skipped {
			s.Problem = r.Describe(f).Headline()
		}
		s.AddTo(m)
	}
	if r.Verdict.Status == results.Incomplete {
		missing := DescribeMissing(r.Verdict.Missing, r.Run.Workload)
		report.OutcomeSample{Check: "evidence", Outcome: page.Inconclusive, Problem: missing.Cause}.AddTo(m)
	}
}

// addGate adds the outcome of a run's regression gate, and each metric that it compared.
func addGate(m *export.Metrics, run *results.Run) {
	g := run.Gate
	if g == nil {
		return
	}
	s := report.OutcomeSample{Check: string(evaluate.RuleRegression), Outcome: report.OutcomeOfStatus(g.Status)}
	switch {
	case g.Skipped():
		s.Outcome = page.Skipped
	case g.Status != results.Pass:
		f := evaluate.Finding{Rule: evaluate.RuleRegression, Outcome: evaluate.Outcome(s.Outcome)}
		s.Problem = Problem{Claim: f.Check().Problem(run, f), Subject: subjectOf(run)}.Headline()
	}
	s.AddTo(m)
	for _, c := range g.Changes {
		labels := export.Labels{"metric": c.Name}
		m.Add(report.BaselineGauge, labels, measure.FiniteOrNil(c.Ratio()))
		m.Add(report.RegressedGauge, labels, report.OneIf(g.Status == results.Fail && c.Outcome == results.Regressed))
	}
}

// rateOfLoad returns the msg/s of a load, or nil if there is none.
func rateOfLoad(load *capacity.TrialLoad) *float64 {
	if load == nil {
		return nil
	}
	return &load.Rate
}
