package evaluate

import (
	"maps"
	"slices"

	"storebench/results"
	"storebench/results/measure"
)

// mergeRounds returns the newest run with the rounds of all runs.
func mergeRounds(runs []*results.Run) *results.Run {
	runs = slices.Clone(runs)
	slices.SortStableFunc(runs, func(a, b *results.Run) int { return a.Started.Compare(b.Started) })
	merged := *runs[len(runs)-1]
	merged.Steps = nil
	for _, run := range runs {
		for _, step := range run.Steps {
			i := slices.IndexFunc(merged.Steps, step.Same)
			if i < 0 {
				i = len(merged.Steps)
				merged.Steps = append(merged.Steps, step)
				merged.Steps[i].Measurements = nil
			}
			merged.Steps[i].Measurements = appendRounds(merged.Steps[i].Measurements, step.Measurements)
		}
	}
	return &merged
}

// appendRounds adds the rounds of measurements to those of the same metrics.
func appendRounds(all, more []measure.Measurement) []measure.Measurement {
	for _, m := range more {
		i := slices.IndexFunc(all, func(a measure.Measurement) bool {
			return a.Metric == m.Metric && maps.Equal(a.Labels, m.Labels)
		})
		if i < 0 {
			all = append(all, m)
			continue
		}
		all[i].Rounds = slices.Concat(all[i].Rounds, m.Rounds)
	}
	return all
}

// Merged evaluates several runs of one volume as one. Thresholds use the rounds of all runs.
// Run rules apply to each run, and an inconclusive one counts only if every run has it.
func Merged(runs []*results.Run) (*results.Run, results.Verdict) {
	var rules []results.Finding
	runsWith := map[string]int{} // runs that have a finding of that name
	for _, run := range runs {
		names := map[string]bool{}
		for _, f := range runFindings(run) {
			rules, names[f.Name] = append(rules, f), true
		}
		for name := range names {
			runsWith[name]++
		}
	}
	rules = slices.DeleteFunc(rules, func(f results.Finding) bool { return f.Status == results.Inconclusive && runsWith[f.Name] < len(runs) })
	merged := mergeRounds(runs)
	return merged, verdict(merged, rules)
}
