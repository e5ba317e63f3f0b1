package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"storebench/results"
	"storebench/results/measure"

	moremath "github.com/aclements/go-moremath/stats"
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

// testInterference tests each candidate's concurrent runs against its runs alone, on the
// statistics that have a threshold. CPU contention on either side makes a change inconclusive.
func (c *Comparison) testInterference() error {
	if err := checkOverlap(c.Candidates); err != nil {
		return err
	}
	for _, candidate := range c.Candidates {
		for _, change := range changesBetween(candidate.Name, candidate.Runs, candidate.Concurrent) {
			if min(change.Base.Rounds, change.New.Rounds) < MinRounds {
				change.markTooFewRounds()
			} else if max(change.Base.CPUContention, change.New.CPUContention) >= measure.CPUContentionHigh {
				change.P, change.Outcome, change.Reason = nil, Inconclusive, "CPU contention"
			}
			if change.base.statGated {
				c.Changes = append(c.Changes, change)
			}
		}
	}
	adjustPValues(c.Changes)
	slices.SortStableFunc(c.Changes, byImportance)

	result := &Interference{}
	for _, candidate := range c.Candidates {
		changes := c.ChangesWhere(func(x Change) bool { return x.Candidate == candidate.Name })
		switch {
		case len(candidate.Concurrent) == 0:
		case slices.ContainsFunc(changes, func(x Change) bool { return x.Outcome == Worse && x.factor() >= minSlowdown }):
			result.Slower = append(result.Slower, candidate.Name)
		case !slices.ContainsFunc(changes, rulesOutDoubling):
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

// rulesOutDoubling reports whether the 95% confidence interval of a change's ratio lies between
// 1/2 and 2. Two volumes that take turns on one device change by that much. The interval is the
// one that belongs to the Mann–Whitney test (Hollander, Wolfe and Chicken, Nonparametric
// Statistical Methods, 2014, section 4.3).
func rulesOutDoubling(c Change) bool {
	if c.P == nil || min(slices.Min(c.base.values), slices.Min(c.changed.values)) <= 0 {
		return false
	}
	var ratios []float64
	for _, x := range c.base.values {
		for _, y := range c.changed.values {
			ratios = append(ratios, y/x)
		}
	}
	slices.Sort(ratios)
	n, m := float64(c.Base.Rounds), float64(c.New.Rounds)
	rank := int(n*m/2 - moremath.StdNormal.InvCDF(.975)*math.Sqrt(n*m*(n+m+1)/12))
	return rank >= 1 && ratios[rank-1] > .5 && ratios[len(ratios)-rank] < 2
}
