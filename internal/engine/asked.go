package engine

import (
	"maps"
	"slices"

	"storebench/profiles"
)

// Resolve applies the conditions of the profile's steps and limits, and those of the profile
// as written, so that a condition alone does not count as a change to it.
func (o Options) Resolve(failOnWarn bool) {
	o.Profile.Resolve(failOnWarn)
	if o.Written != nil {
		o.Written.Resolve(failOnWarn)
	}
}

// asksOtherwise says whether flags make a run ask for something else than its profile does as it
// is written: other steps or parameters, another workload, other limits, or the same in less time.
// A longer budget asks for the same.
func (o Options) asksOtherwise() bool {
	written := o.Written
	if written == nil {
		return false
	}
	now, alone := o.Profile, Options{Profile: written, CPUs: o.CPUs}
	shorter := !o.Plan && o.Budget > 0 && o.Budget < written.PlannedTime()
	return shorter || now.Workload != written.Workload || !slices.Equal(limitTexts(now.Limits), limitTexts(written.Limits)) ||
		!slices.EqualFunc(o.judgedSteps(), alone.judgedSteps(), maps.Equal)
}

// limitTexts are the limits in the form that CheckLimits gives them, with their levels.
func limitTexts(limits []profiles.Limit) (texts []string) {
	checked, _ := CheckLimits(limits) // what it refuses ends the run elsewhere
	for _, l := range checked {
		texts = append(texts, string(l.Level)+" "+l.Text)
	}
	return texts
}

// judgedSteps are the parameters of the steps that count, with their names.
func (o Options) judgedSteps() (all []map[string]string) {
	plan, err := newPlan(o)
	if err != nil { // it ends the run elsewhere
		return nil
	}
	for _, s := range plan.steps {
		if s.Informative {
			continue
		}
		step := maps.Clone(s.Parameters)
		step["step"] = s.Name
		all = append(all, step)
	}
	return all
}
