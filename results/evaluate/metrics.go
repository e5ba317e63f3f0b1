package evaluate

import (
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// otherMetrics returns the titled metrics that have neither a threshold nor a row in the latency
// table. A distribution is represented by its maximum.
func otherMetrics(run *results.Run) (all []results.MetricValue) {
	var titles, steps []string
	for step, m := range run.Measurements() {
		hasThreshold := slices.ContainsFunc(run.Profile.Thresholds, func(t profiles.Threshold) bool { return t.Metric == m.ID })
		shownElsewhere := hasThreshold || results.IsOperation(m.ID)
		if m.Title == "" || step.Informative || shownElsewhere {
			continue
		}
		stat := profiles.Stat{Name: profiles.StatMax}
		if measure.IsScalar(m.Rounds) {
			stat.Name = profiles.StatValue
		}
		if value, ok := summarize(m, stat); ok {
			all, titles, steps = append(all, value), append(titles, value.Title), append(steps, step.Title())
		}
	}
	for i, title := range disambiguate(titles, steps) {
		all[i].Title = title
	}
	return all
}

// summarize returns a statistic over all rounds: pooled for a quantile, the worst round for a
// maximum, and otherwise the median round.
func summarize(m measure.Measurement, stat profiles.Stat) (v results.MetricValue, ok bool) {
	values := results.FiniteStats(stat, m.Rounds)
	if len(values) == 0 {
		return v, false
	}
	v = results.MetricValue{ID: profiles.StatID(m.ID, stat), Title: statTitle(m.Title, stat), Unit: stat.Unit(m.Unit)}
	whole := measure.MergedRounds(m.Rounds)
	switch stat.Name {
	case profiles.StatQuantile:
		v.Value, v.AtLeast = whole.QuantileOfAll(stat.Quantile)
	case profiles.StatMax:
		v.Value, v.AtLeast = slices.Max(values), whole.Lost() > 0
	default:
		v.Value = measure.Median(values)
	}
	return v, !math.IsNaN(v.Value)
}

// statTitle returns the label of a statistic of a metric with the given title, such as "fsync, p99".
func statTitle(title string, stat profiles.Stat) string {
	if timeBased(stat) {
		return title
	}
	return title + ", " + stat.String()
}
