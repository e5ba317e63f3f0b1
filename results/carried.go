package results

import (
	"maps"
	"math"
	"slices"

	"storebench/internal/measure"
	"storebench/profiles"
)

// Carried is what a volume carries, in one number.
type Carried struct {
	Title string       `json:"title"`
	Value float64      `json:"value"` // base unit
	Unit  measure.Unit `json:"unit"`
	// AtLeast says that the value is a lower bound: operations were given up.
	AtLeast bool     `json:"at_least,omitempty"`
	Asked   *float64 `json:"asked,omitempty"` // by the workload, or the bound of a limit; absent where there is neither
}

// carried are the figures of the run's profile that were measured. One that a limit judges too
// is told as its finding tells it, so that a report gives one number for one thing.
func carried(run *Run, findings []Finding) []Carried {
	var all []Carried
	var titles, steps []string
	for _, wanted := range run.Profile.Figures {
		for step, m := range run.Measurements() {
			if step.Informative || !wanted.Of.Matches(step.subject(m)) {
				continue
			}
			f := Carried{Title: filled(wanted.Title, step), Unit: wanted.Of.Stat.Unit(m.Unit)}
			if asked, ok := run.Profile.Workload.Wanted(wanted.Asked); ok {
				f.Asked = &asked
			}
			if !f.take(wanted.Of.Stat, m.Rounds) {
				continue
			}
			if j := judged(findings, wanted.Of.Stat, step, m); j != nil {
				f.Value, f.AtLeast = *j.Observed, j.AtLeast
				if f.Asked == nil {
					f.Asked = &j.Limit.Bound
				}
			}
			all, titles, steps = append(all, f), append(titles, f.Title), append(steps, step.Title())
		}
	}
	for i, title := range tellApart(titles, steps) {
		all[i].Title = title
	}
	return all
}

// judged is the finding of a limit on a statistic of a measurement, if there is one.
func judged(findings []Finding, stat profiles.Stat, step Step, m measure.Measurement) *Finding {
	i := slices.IndexFunc(findings, func(f Finding) bool {
		return f.Limit != nil && f.Observed != nil && f.Limit.Metric == m.Metric && f.Limit.Stat == stat &&
			f.Step == step.Title() && maps.Equal(f.Labels, step.LabelsOf(m))
	})
	if i < 0 {
		return nil
	}
	return &findings[i]
}

// take sets the value: of all operations together for a quantile, of the worst round for
// the longest, of the middle round for a value, and of all rounds on average for the
// rest.
func (f *Carried) take(stat profiles.Stat, rounds []measure.Round) (found bool) {
	values := finiteStats(stat, rounds)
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
