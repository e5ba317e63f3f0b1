package compare

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"storebench/results"
)

// Baseline is an earlier run that serves as the reference of a running check.
type Baseline struct {
	Run *results.Run
	// Threshold is the fraction by which a metric may be worse; 0.2 is 20%.
	Threshold float64
}

// CheckCompatible returns an error unless the baseline is a completed check with the workload of run, made
// on the same kind of machine.
func (b *Baseline) CheckCompatible(run *results.Run) error {
	if b.Run.HasIncident(results.Interrupted) {
		return errors.New("the baseline is not a completed check")
	}
	var mismatches []string
	for _, s := range settingsOf(b.Run, run) {
		old := s.get(b.Run)
		now := s.get(run)
		if s.essential && old != now {
			mismatches = append(mismatches, fmt.Sprintf("%s is %s, was %s", s.name, now, old))
		}
	}
	if len(mismatches) > 0 {
		return fmt.Errorf("the baseline does not match this run (%s): record a new one, or use storebench compare",
			strings.Join(mismatches, "; "))
	}
	return nil
}

// Apply sets run.Baseline to the outcome of the regression gate, unless the run was interrupted. Only a
// compared metric can fail the gate: the run has its own verdict.
func (b *Baseline) Apply(run *results.Run) {
	if run.HasIncident(results.Interrupted) {
		return
	}
	groups := Sides([]Source{NewSource(b.Run, "")}, []Source{NewSource(run, "")})
	c := newComparison(groups, Options{Reference: groups[0].Name, Threshold: &b.Threshold})
	err := c.testAgainstReference()
	current := c.Candidates[1] // the baseline is first
	const includeNonessential = true
	run.Baseline = &results.Baseline{
		Started: b.Run.Started, Threshold: b.Threshold, Status: results.Inconclusive,
		Changes: c.Changes, Unmatched: current.Unmatched, Differences: differences(groups, includeNonessential),
	}
	regressed := func(change results.Change) bool { return *change.Status == results.Fail }
	switch {
	case err != nil: // the runs have no metric in common
	case *c.Status == results.Pass:
		run.Baseline.Status = results.Pass
	case slices.ContainsFunc(c.Changes, regressed):
		run.Baseline.Status = results.Fail
	}
}
