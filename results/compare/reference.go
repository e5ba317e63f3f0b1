package compare

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"storebench/results"
)

// ErrNothingInCommon is returned for runs that have no metric in common.
var ErrNothingInCommon = errors.New(
	"nothing to compare: the runs share none of the compared metrics, such as fsync.p50")

// testAgainstReference moves the reference to the front, tests every other candidate against
// it, and applies the regression gate.
func (c *Comparison) testAgainstReference() error {
	if err := c.moveReferenceFirst(); err != nil {
		return err
	}
	reference := c.Candidates[0]
	status := results.Pass
	for _, candidate := range c.Candidates[1:] {
		c.Changes = append(c.Changes, changesBetween(candidate.Name, reference.Runs, candidate.Runs)...)
		if len(candidate.Runs) > 0 {
			candidate.Unmatched = unmatched(reference.Runs, candidate.Runs)
		}
		status = max(status, candidate.statusAgainst(reference))
	}

	failsWithoutMetrics := c.HasGate() && status == results.Fail
	if len(c.Changes) == 0 && !failsWithoutMetrics {
		return ErrNothingInCommon
	}
	if c.HasGate() {
		for i, change := range c.Changes {
			changeStatus := gate(change, *c.Threshold)
			c.Changes[i].Status = &changeStatus
			status = max(status, changeStatus)
		}
		c.Status = &status
	}
	return nil
}

// moveReferenceFirst makes the reference the first candidate, or returns an error if no candidate has its
// name.
func (c *Comparison) moveReferenceFirst() error {
	var names []string
	for _, candidate := range c.Candidates {
		names = append(names, candidate.Name)
	}
	i := slices.Index(names, c.Reference)
	if i < 0 {
		return fmt.Errorf("no candidate is named %q; expected one of: %s", c.Reference, strings.Join(names, ", "))
	}
	reference := c.Candidates[i]
	others := slices.Delete(c.Candidates, i, i+1)
	c.Candidates = slices.Insert(others, 0, reference)
	return nil
}

// statusAgainst returns the candidate's status in the regression gate before any metric is compared. It is
// inconclusive if a result is missing on either side, or the verdict of the candidate is undecided. c.Unmatched must
// be set.
func (c *Candidate) statusAgainst(reference *Candidate) results.Status {
	partial := slices.ContainsFunc(slices.Concat(reference.Runs, c.Runs), isPartial)
	undecided := c.HasResult() && !c.Sustains() && !c.Fails()
	switch {
	case c.failsAgainst(reference):
		return results.Fail
	case len(c.Runs) == 0, undecided, len(c.Unmatched) > 0, partial, c.Missing.Any():
		return results.Inconclusive
	}
	return results.Pass
}

// Blind returns the changes in which the regression gate is blind: noise or the CPUs could have hidden a
// regression. It returns nil without a gate.
func (c *Comparison) Blind() (blind []results.Change) {
	for _, change := range c.Changes {
		if c.HasGate() && change.Blind(*c.Threshold) {
			blind = append(blind, change)
		}
	}
	return blind
}

// Failed returns the candidates that fail the regression gate whatever their metrics: they fail while a run of the
// reference does not, or their volume hung or returned an error. It returns nil without a gate.
func (c *Comparison) Failed() (failed []*Candidate) {
	if !c.HasReference() || !c.HasGate() {
		return nil
	}
	for _, candidate := range c.Candidates[1:] {
		if candidate.failsAgainst(c.Candidates[0]) {
			failed = append(failed, candidate)
		}
	}
	return failed
}

// failsAgainst reports whether the candidate fails the regression gate whatever its metrics; see Failed.
func (c *Candidate) failsAgainst(reference *Candidate) bool {
	didNotFail := func(s Source) bool { return *s.Verdict != results.Fail }
	alwaysFailed := reference.Fails() && !slices.ContainsFunc(reference.Runs, didNotFail)
	newlyFails := c.Fails() && !alwaysFailed
	return newlyFails || slices.ContainsFunc(c.Runs, hadVolumeFault)
}

// hadVolumeFault reports whether the volume hung or returned an error, which need not show in any metric.
func hadVolumeFault(s Source) bool { return s.Run.HasIncident(results.VolumeFaults...) }

// isPartial reports whether a run skipped steps, or could not finish one.
func isPartial(s Source) bool {
	run := s.Run
	return len(run.SkippedSteps()) > 0 ||
		run.HasIncident(results.Interrupted, results.ToolError, results.OutOfMemory, results.Full,
			results.LiveImpact, results.Unresponsive)
}

// unmatched returns the compared metrics and the steps that were measured on only one of two sides.
func unmatched(a, b []Source) []string {
	names := slices.Concat(missingFrom(b, a), missingFrom(a, b))
	slices.Sort(names)
	return slices.Compact(names)
}

// missingFrom returns the names of the series and steps that side lacks, although other has measured them.
func missingFrom(side, other []Source) (names []string) {
	present := seriesOf(side)
	for _, s := range seriesOf(other) {
		if findSeries(present, s.name) == nil {
			names = append(names, s.name)
		}
	}
	for _, source := range other {
		for _, step := range source.Run.Steps {
			hasRounds := func(s Source) bool { return len(s.Run.Rounds.OfStep(step.Name)) > 0 }
			scheduled := step.Rounds > 0 // unlike the stall probe, which runs alongside the other steps
			measured := scheduled && hasRounds(source)
			if measured && !slices.ContainsFunc(side, hasRounds) {
				names = append(names, step.Name)
			}
		}
	}
	return names
}
