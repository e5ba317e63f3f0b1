package engine

import (
	"slices"

	"storebench/internal/engine/runner"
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
		!slices.EqualFunc(o.evaluatedSteps(), Options{Profile: original, CPUs: o.CPUs}.evaluatedSteps(), sameStep)
}

// thresholdTexts returns the level and canonical text of each threshold.
func thresholdTexts(thresholds []profiles.Threshold) (texts []string) {
	for _, t := range thresholds {
		texts = append(texts, string(t.Level)+" "+t.Text)
	}
	return texts
}

// evaluatedSteps returns the steps that affect the verdict.
func (o Options) evaluatedSteps() []*runner.Step {
	p, err := newPlan(o)
	if err != nil { // planning the run reports it
		return nil
	}
	return slices.DeleteFunc(p.steps, func(s *runner.Step) bool { return s.Informative })
}
