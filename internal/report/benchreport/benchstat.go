package benchreport

import (
	"storebench/internal/report"
	"storebench/internal/report/export"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
)

// rateUnit is the unit of a benchmark's rate in benchstat.
const rateUnit = "ops/s"

// benchmarks returns a sample for each round of each test case. benchstat ignores comments, so a failure is a sample too.
func (r benchBuilder) benchmarks() export.Benchmarks {
	b := export.Benchmarks{
		Comments:       []string{"volume " + r.Volume.Path, "date " + report.FormatTimestamp(r.Started), r.natsServer().String()},
		HigherIsBetter: []string{rateUnit},
	}
	for _, pair := range results.LabelPairs(r.Labels) {
		b.Comments = append(b.Comments, "label "+pair)
	}
	if f := FailureOf(r.Bench); f != nil {
		b.Comments = append(b.Comments, "FAIL "+prose.Sentences(f.Headline(), f.Cause))
		b.Results = append(b.Results, export.Result{
			Name: "FAILED", Settings: []export.Setting{{Name: "cause", Value: f.Finding.Check().Title}},
			Operations: 1, Values: []export.Value{{Value: 1, Unit: "failures"}},
		})
	}
	for _, benchCase := range r.Cases {
		for _, round := range benchmark.RoundRows(r.Bench, benchCase) {
			b.Results = append(b.Results, resultOfRound(round))
		}
	}
	return b
}

// resultOfRound returns the sample of one round.
func resultOfRound(round benchmark.Row) export.Result {
	latency := round.Latency
	result := export.Result{Name: round.Probe, Settings: report.ExportedSettings(round.Settings), Operations: latency.Count}
	result.Add(round.Mean, "sec/op")
	for _, s := range report.StatisticsOf(latency) {
		result.Add(s.Seconds, s.Name+"-sec/op")
	}
	result.Add(round.Rate, rateUnit)
	if latency.Incomplete > 0 {
		result.Add(new(float64(latency.Incomplete)), "incomplete-ops")
	}
	return result
}
