package compare

import (
	"errors"
	"fmt"
	"slices"

	"storebench/results"
)

// Interference reports whether the candidates slow each other down, as volumes on a shared backend do.
type Interference struct {
	// Shared is true if at least two candidates are slower under concurrent load, false if none
	// is, and nil if that is inconclusive.
	Shared *bool    `json:"shared"`
	Slower []string `json:"slower,omitempty"`
	// Inconclusive are the candidates whose rounds are too few or too noisy to rule out a slowdown.
	Inconclusive []string `json:"inconclusive,omitempty"`
}

// minSlowdown is the smallest slowdown that is attributed to a shared backend. Processes on one
// machine cause smaller ones through CPU caches and memory.
const minSlowdown = 1.2

// sharedSlowdown is the slowdown of two volumes that take turns on one device.
const sharedSlowdown = 2

// testInterference compares each candidate's concurrent runs with its runs alone.
func (c *Comparison) testInterference() error {
	if err := checkOverlap(c.Candidates); err != nil {
		return err
	}
	result := &Interference{}
	for _, candidate := range c.Candidates {
		changes := changesBetween(candidate.Name, candidate.Runs, candidate.Concurrent)
		c.Changes = append(c.Changes, changes...)
		switch {
		case len(candidate.Concurrent) == 0:
		case slices.ContainsFunc(changes, func(x Change) bool { return x.Outcome == Worse && x.slowdown() >= minSlowdown }):
			result.Slower = append(result.Slower, candidate.Name)
		case len(changes) == 0 || slices.ContainsFunc(changes, allowsSharing):
			result.Inconclusive = append(result.Inconclusive, candidate.Name)
		}
	}
	switch {
	case len(result.Slower) > 1:
		result.Shared, c.Status = new(true), new(max(*c.Status, results.Warn))
	case len(result.Slower) == 0 && len(result.Inconclusive) == 0:
		result.Shared = new(false)
	}
	c.Interference = result
	return nil
}

// checkOverlap rejects runs whose timing cannot show interference.
func checkOverlap(candidates []*Candidate) error {
	overlaps := func(own *Candidate, run Source, side func(*Candidate) []Source) bool {
		return slices.ContainsFunc(candidates, func(other *Candidate) bool {
			return other != own && slices.ContainsFunc(side(other), func(s Source) bool {
				return run.Started.Before(s.Run.Ended) && s.Started.Before(run.Run.Ended)
			})
		})
	}
	var errs []error
	tested := 0
	for _, c := range candidates {
		if len(c.Concurrent) > 0 {
			if tested++; len(c.Runs) == 0 {
				errs = append(errs, fmt.Errorf("%s has no isolated run", c.Name))
			}
		}
		for _, run := range c.Runs {
			if overlaps(c, run, func(c *Candidate) []Source { return c.Runs }) {
				errs = append(errs, fmt.Errorf("run %s of %s was not isolated: it overlaps a run of another volume", run.ID, c.Name))
			}
		}
		for _, run := range c.Concurrent {
			if !overlaps(c, run, func(c *Candidate) []Source { return c.Concurrent }) {
				errs = append(errs, fmt.Errorf("run %s of %s does not overlap a run of another volume: start them together with check --start-at", run.ID, c.Name))
			}
		}
	}
	if tested < 2 {
		return fmt.Errorf("an interference test needs concurrent runs of at least two volumes, got %d", tested)
	}
	return errors.Join(errs...)
}

// allowsSharing reports whether a change may be as large as sharedSlowdown.
func allowsSharing(c Change) bool {
	return c.Outcome == NoiseUnknown || c.Outcome == Contended || c.slowdown()*c.noise >= sharedSlowdown
}
