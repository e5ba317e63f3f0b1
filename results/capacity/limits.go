package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Limits returns the capacity that the trials of one sync mode show. As in MLRsearch
// (draft-ietf-bmwg-mlrsearch), the lowest load that missed counts, even if a higher one did not miss.
func Limits(trials []Trial) *Capacity {
	c := &Capacity{Trials: slices.Clone(trials)}
	slices.SortStableFunc(c.Trials, byFactor)

	if passing, _ := Bracket(trials, results.Warn); passing != nil {
		const roundingError = 1e-6
		c.Passing = &passing.Load
		for _, t := range c.Trials {
			fullLength := t.Purpose == results.Checking || t.Purpose == results.Confirming
			keepsReserve := t.Factor/passing.Factor <= 1-Reserve+roundingError
			if fullLength && keepsReserve && t.Status == results.Pass {
				c.Recommended = &t.Load
			}
		}
	}

	switch highest, failed := Bracket(trials, results.Fail); {
	case failed != nil:
		c.Limit, c.Bottleneck = &failed.Load, bottleneck(*failed)
	case highest != nil:
		c.Limit, c.LimitAtLeast = &highest.Load, true
		if h := FirstToFail(highest.Resources); h != nil {
			c.Bottleneck, c.ExtrapolatedLimit = h.Resource, math.Floor(measure.RoundDown(highest.Rate*h.Limit))
		}
	}
	return c
}

func byFactor(a, b Trial) int { return cmp.Compare(a.Factor, b.Factor) }

// Bracket returns the lowest load with the verdict miss or a worse one, and the highest load below it
// with a better verdict. Either may be nil. Loads that were inconclusive or ran only in part are neither.
func Bracket(trials []Trial, miss results.Status) (below, above *Trial) {
	trials = slices.DeleteFunc(slices.Clone(trials), func(t Trial) bool {
		return t.Partial || t.Status == results.Inconclusive
	})
	// Of two trials at one load, the worse comes first.
	slices.SortStableFunc(trials, func(a, b Trial) int {
		return cmp.Or(byFactor(a, b), cmp.Compare(b.Status, a.Status))
	})
	for _, t := range trials {
		if t.Status >= miss {
			return below, &t
		}
		below = &t
	}
	return below, nil
}

// Correct returns resources with each headroom and limit moved into the range that the trials leave for
// it, the scarcest first. The trials are in ascending order of load.
func Correct(resources []evaluate.Headroom, trials []Trial) []evaluate.Headroom {
	resources = slices.Clone(resources)
	for i := range resources {
		h := &resources[i]
		passed, missed := resourceBracket(trials, h.Resource, results.Warn)
		if passed > 0 && (h.Ratio < passed || h.Ratio >= missed) {
			h.Ratio = passed
		} else {
			h.Ratio = min(h.Ratio, missed)
		}
		if below, failed := resourceBracket(trials, h.Resource, results.Fail); h.Limit > 0 {
			h.Limit = min(max(h.Limit, below), failed)
			h.Ratio = min(h.Ratio, h.Limit)
		}
	}
	slices.SortStableFunc(resources, evaluate.ByRatio)
	return resources
}

// resourceBracket is Bracket for one resource. It returns factors, which are 0 and infinite without a trial.
func resourceBracket(trials []Trial, resource measure.Metric, miss results.Status) (below, above float64) {
	for _, t := range trials {
		for _, h := range t.Resources {
			switch {
			case h.Resource != resource, h.Status == results.Inconclusive:
			case h.Status >= miss:
				return below, t.Factor
			default:
				below = t.Factor
			}
		}
	}
	return below, math.Inf(1)
}

// FirstToFail returns the resource that fails first as the workload grows, or nil if none can fail.
func FirstToFail(resources []evaluate.Headroom) (first *evaluate.Headroom) {
	for _, h := range resources {
		if h.Limit > 0 && (first == nil || h.Limit < first.Limit) {
			first = &h
		}
	}
	return first
}

// bottleneck returns what a trial failed on. A shortage comes first, since it explains high latencies.
func bottleneck(failed Trial) measure.Metric {
	if h := FirstToFail(failed.Resources); h != nil && h.Status == results.Fail {
		return h.Resource
	}
	return cmp.Or(failed.Problems[0].Metric(), measure.Metric(failed.Problems[0].ID()))
}
