package evaluate

import (
	"maps"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// keyMetrics are the figures of the run's profile that were measured. One that a limit judges too
// is told as its finding tells it, so that a report gives one number for one thing.
func keyMetrics(run *results.Run, findings []results.Finding) []results.KeyMetric {
	var all []results.KeyMetric
	var titles, steps []string
	for _, wanted := range run.Profile.Figures {
		for step, m := range run.Measurements() {
			if step.Informative || !wanted.Of.Matches(step.Subject(m)) {
				continue
			}
			f := results.KeyMetric{Title: step.Fill(wanted.Title), Unit: wanted.Of.Stat.Unit(m.Unit)}
			if asked, ok := run.Profile.Workload.Wanted(wanted.Asked); ok {
				f.Asked = &asked
			}
			if !setValue(&f, wanted.Of.Stat, m.Rounds) {
				continue
			}
			if j := evaluated(findings, wanted.Of.Stat, step, m); j != nil {
				f.Value, f.AtLeast = *j.Observed, j.AtLeast
				if f.Asked == nil {
					f.Asked = &j.Limit.Bound
				}
			}
			all, titles, steps = append(all, f), append(titles, f.Title), append(steps, step.Title())
		}
	}
	for i, title := range disambiguate(titles, steps) {
		all[i].Title = title
	}
	return all
}

// evaluated is the finding of a limit on a statistic of a measurement, if there is one.
func evaluated(findings []results.Finding, stat profiles.Stat, step results.Step, m measure.Measurement) *results.Finding {
	i := slices.IndexFunc(findings, func(f results.Finding) bool {
		return f.Limit != nil && f.Observed != nil && f.Limit.Metric == m.Metric && f.Limit.Stat == stat &&
			f.Step == step.Title() && maps.Equal(f.Labels, step.LabelsOf(m))
	})
	if i < 0 {
		return nil
	}
	return &findings[i]
}

// setValue sets the value: of all operations together for a quantile, of the worst round for
// the longest, of the middle round for a value, and of all rounds on average for the
// rest.
func setValue(f *results.KeyMetric, stat profiles.Stat, rounds []measure.Round) (found bool) {
	values := results.FiniteStats(stat, rounds)
	if len(values) == 0 {
		return false
	}
	whole := measure.MergedRounds(rounds)
	switch stat.Name {
	case profiles.StatQuantile:
		f.Value, f.AtLeast = whole.QuantileOfAll(stat.Quantile)
	case profiles.StatMax:
		f.Value, f.AtLeast = slices.Max(values), whole.Lost() > 0
	case profiles.StatValue:
		f.Value = measure.Median(values)
	default:
		f.Value = measure.Mean(values)
	}
	return !math.IsNaN(f.Value)
}
