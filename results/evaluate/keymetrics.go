package evaluate

import (
	"maps"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// keyMetrics returns the measured key metrics of the profile. One that has a threshold takes
// the value of its finding, so that a report shows one number for it.
func keyMetrics(run *results.Run, findings []results.Finding) []results.KeyMetric {
	var all []results.KeyMetric
	var titles, steps []string
	for _, spec := range run.Profile.KeyMetrics {
		for step, m := range run.Measurements() {
			if step.Informative || !spec.Selector.Matches(step.Subject(m)) {
				continue
			}
			f, ok := summarize(spec.Selector.Stat, m.Rounds)
			if !ok {
				continue
			}
			f.Title, f.Unit = step.ExpandTitle(spec.Title), spec.Selector.Stat.Unit(m.Unit)
			if required, ok := run.Profile.Workload.Value(spec.Required); ok {
				f.Required = &required
			}
			if finding := findingFor(findings, spec.Selector.Stat, step, m); finding != nil {
				f.Value, f.AtLeast = *finding.Observed, finding.AtLeast
				if f.Required == nil {
					f.Required = &finding.Threshold.Value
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

// findingFor returns the finding for a statistic of a measurement, or nil.
func findingFor(findings []results.Finding, stat profiles.Stat, step results.Step, m measure.Measurement) *results.Finding {
	i := slices.IndexFunc(findings, func(f results.Finding) bool {
		if f.Threshold == nil || f.Observed == nil {
			return false
		}
		sameStat := f.Threshold.Metric == m.Metric && f.Threshold.Stat == stat
		return sameStat && f.Step == step.Title() && maps.Equal(f.Labels, step.LabelsOf(m))
	})
	if i < 0 {
		return nil
	}
	return &findings[i]
}

// summarize returns a statistic over all rounds: pooled for a quantile, the worst round for a
// maximum, the median round for a value, and otherwise the mean.
func summarize(stat profiles.Stat, rounds []measure.Round) (f results.KeyMetric, ok bool) {
	values := results.FiniteStats(stat, rounds)
	if len(values) == 0 {
		return f, false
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
	return f, !math.IsNaN(f.Value)
}
