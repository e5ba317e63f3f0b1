package profiles

import (
	"slices"

	"storebench/results/measure"
)

// Condition restricts a step or a threshold to runs with one setting. The empty Condition
// always holds.
type Condition string

// The conditions that a profile may use.
const (
	WhenSyncDefault Condition = "sync=default"
	WhenSyncAlways  Condition = "sync=always"
)

// Holds reports whether c applies to a run of the given workload.
func (c Condition) Holds(w Workload) bool {
	return c == "" || w.SyncAlways() == (c == WhenSyncAlways)
}

// overlaps reports whether c and other can both hold in one run.
func (c Condition) overlaps(other Condition) bool {
	return c == other || c == "" || other == ""
}

// Resolve removes the steps and thresholds whose condition does not hold, and clears the conditions
// of the rest. It makes bounds that are relative to the message rate absolute. Call it once the
// workload is final; further calls have no effect. It does not modify the slices that p shares with a copy.
//
// Planned and MaxDuration are written for a run with default settings. If the remaining steps
// take longer, Planned grows by the difference and MaxDuration by twice the difference.
func (p *Profile) Resolve() {
	before := p.MeasuringTime()
	p.Steps = slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return !s.When.Holds(p.Workload) })
	p.Thresholds = slices.DeleteFunc(slices.Clone(p.Thresholds), func(t Threshold) bool { return !t.When.Holds(p.Workload) })
	for i := range p.Steps {
		p.Steps[i].When = ""
	}
	for i := range p.Thresholds {
		p.Thresholds[i].When = ""
		if t := p.Thresholds[i]; t.isMessageRate() {
			p.Thresholds[i] = t.absolute(p.Workload.Rate, measure.PerSecond)
		}
	}
	if extra := Duration(p.MeasuringTime() - before); extra > 0 && !p.Soak {
		p.MaxDuration += 2 * extra
		if p.Planned > 0 {
			p.Planned += extra
		}
	}
}

// condition records an error if c is unknown.
func (v *validator) condition(field string, c Condition) {
	if c == "" {
		return
	}
	reason := oneOf(string(WhenSyncDefault), string(WhenSyncAlways))(string(c))
	v.require(reason == "", field, "%s", reason)
}
