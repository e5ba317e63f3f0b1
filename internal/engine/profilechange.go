package engine

import (
	"maps"
	"slices"

	"storebench/profiles"
)

// changesProfile reports whether the options change the steps, parameters, workload or thresholds
// of the original profile, or allow less than its planned time. A longer time limit is not a change.
func (o Options) changesProfile() bool {
	original := o.Original
	if original == nil {
		return false
	}
	shorter := o.MaxDuration > 0 && o.MaxDuration < original.PlannedTime()
	return shorter || o.Profile.Workload != original.Workload ||
		!slices.Equal(thresholdTexts(o.Profile.Thresholds), thresholdTexts(original.Thresholds)) ||
		!slices.EqualFunc(o.evaluatedSteps(), Options{Profile: original, CPUs: o.CPUs}.evaluatedSteps(), maps.Equal)
}

// thresholdTexts returns the level and canonical text of each threshold.
func thresholdTexts(thresholds []profiles.Threshold) (texts []string) {
	for _, t := range thresholds {
		texts = append(texts, string(t.Level)+" "+t.Text)
	}
	return texts
}

// evaluatedSteps returns the name and parameters of each step that affects the verdict.
func (o Options) evaluatedSteps() (all []map[string]string) {
	p, err := newPlan(o)
	if err != nil { // planning the run reports it
		return nil
	}
	for _, s := range p.steps {
		if s.Informative {
			continue
		}
		step := maps.Clone(s.Parameters)
		step["step"] = s.Name
		all = append(all, step)
	}
	return all
}
