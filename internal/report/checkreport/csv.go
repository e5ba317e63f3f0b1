package checkreport

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/results/measure"
)

// records returns a record per row of a check's latency table, with the values of its summary s. Like that table, it
// shows only the worst stream group if one of them has a problem.
func (r Builder) records(s SummaryJSON) [][]string {
	records := report.NewRecords(
		[]string{"metric", "group"}, report.CountColumns, report.PercentileColumns, []string{"threshold", "outcome", "verdict"})
	for _, m := range report.Operations() {
		var group, threshold, outcome string
		latency, measured := s.Metrics.latency(m)
		f := r.worstOf(m)
		if f == nil && !measured {
			continue
		}
		if f != nil {
			threshold = f.Threshold.String()
			outcome = string(f.Outcome)
		}
		if f != nil && f.IsProblem() && f.Scope != "" {
			group = f.Scope
			latency, _ = s.Groups[group].latency(m)
		}
		records = append(records, slices.Concat(
			[]string{string(m), group},
			report.CountFields(latency),
			report.PercentileFields(latency),
			[]string{threshold, outcome, s.Verdict.String()},
			report.OriginOf(&r.Run.Recording)))
	}
	return records
}

// latency returns the percentiles of a latency, and whether the run has any operation of that kind.
func (m MetricsJSON) latency(metric metrics.Metric) (p measure.Percentiles, measured bool) {
	p, _ = m[metric].(measure.Percentiles)
	return p, p.Count > 0
}

// number returns the value of a metric that is not a latency, or nil if it was not measured.
func (m MetricsJSON) number(metric metrics.Metric) *float64 {
	value, _ := m[metric].(*float64)
	return value
}
