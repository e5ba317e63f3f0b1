package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Limits returns the capacity that the trials of one sync mode show. As in MLRsearch
// (draft-ietf-bmwg-mlrsearch), the lowest load that missed counts, even if a higher one did not miss.
func Limits(trials []results.TrialResult) *results.Capacity {
	c := &results.Capacity{Trials: slices.Clone(trials)}
	slices.SortStableFunc(c.Trials, byFactor)

	if passing, _ := Bracket(trials, results.Warn); passing != nil {
		const roundingError = 1e-6
		c.Passing = &passing.Load
		for _, t := range c.Trials {
			fullLength := t.Purpose == results.Checking || t.Purpose == results.Confirming
			keepsReserve := t.Factor/passing.Factor <= 1-results.Reserve+roundingError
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
			c.Bottleneck, c.ExtrapolatedLimit = h.Resource, roundDown(highest.Rate*h.Limit)
		}
	}
	return c
}

func byFactor(a, b results.TrialResult) int { return cmp.Compare(a.Factor, b.Factor) }

// Bracket returns the lowest load with the verdict miss or a worse one, and the highest load below it
// with a better verdict. Either may be nil. Loads that were inconclusive or ran only in part are neither.
func Bracket(trials []results.TrialResult, miss results.Status) (below, above *results.TrialResult) {
	trials = slices.DeleteFunc(slices.Clone(trials), func(t results.TrialResult) bool { return t.Partial || t.Status == results.Inconclusive })
	// Of two trials at one load, the worse comes first.
	slices.SortStableFunc(trials, func(a, b results.TrialResult) int { return cmp.Or(byFactor(a, b), cmp.Compare(b.Status, a.Status)) })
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
func Correct(resources []results.Headroom, trials []results.TrialResult) []results.Headroom {
	resources = slices.Clone(resources)
	for i := range resources {
		h := &resources[i]
		if passed, missed := resourceBracket(trials, h.Resource, results.Warn); passed > 0 && (h.Ratio < passed || h.Ratio >= missed) {
			h.Ratio = passed
		} else {
			h.Ratio = min(h.Ratio, missed)
		}
		if below, failed := resourceBracket(trials, h.Resource, results.Fail); h.Limit > 0 {
			h.Limit = min(max(h.Limit, below), failed)
			h.Ratio = min(h.Ratio, h.Limit)
		}
	}
	slices.SortStableFunc(resources, func(a, b results.Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return resources
}

// resourceBracket is Bracket for one resource. It returns factors, which are 0 and infinite without a trial.
func resourceBracket(trials []results.TrialResult, resource results.Resource, miss results.Status) (below, above float64) {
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
func FirstToFail(resources []results.Headroom) (first *results.Headroom) {
	for _, h := range resources {
		if h.Limit > 0 && (first == nil || h.Limit < first.Limit) {
			first = &h
		}
	}
	return first
}

// bottleneck returns what a trial failed on. A shortage comes first, since it explains high latencies.
func bottleneck(failed results.TrialResult) results.Resource {
	if h := FirstToFail(failed.Resources); h != nil && h.Status == results.Fail {
		return h.Resource
	}
	return results.Resource(cmp.Or(failed.Problems[0].Metric, failed.Problems[0].Name))
}

// roundDown rounds x down to two significant digits, or to a whole number below 10.
func roundDown(x float64) float64 {
	unit := max(1, math.Pow(10, math.Floor(math.Log10(x))-1))
	return math.Floor(x/unit) * unit
}

// MaxStored returns the stored bytes up to which a check passes, the resource that allows no more, and
// the speed of a crash recovery in bytes per second. All are zero if the run measured no recovery.
func MaxStored(run *results.Run) (bytes float64, by results.Resource, speed float64) {
	if speed = recoverySpeed(run); speed == 0 {
		return 0, "", 0
	}
	bytes, by = profiles.StoreShare*float64(run.Volume.AvailableBytes), results.Space
	if required, available := Space(run); required > 0 { // with the measured overhead
		bytes = float64(run.Profile.Workload.Stored) * available / required
	}
	if inTime := speed * run.Plan.MaxRecovery; inTime > 0 && inTime < bytes {
		bytes, by = inTime, results.RecoveryTime
	}
	return bytes, by, speed
}

// recoverySpeed returns the bytes per second that a server recovers after a crash, or 0.
func recoverySpeed(run *results.Run) float64 {
	value := profiles.Stat{Name: profiles.StatValue}
	for _, step := range run.Steps {
		if speeds := results.FiniteStats(value, step.ByID(measure.CrashRecoverySpeed).Rounds); len(speeds) > 0 {
			return slices.Min(speeds)
		}
	}
	return 0
}
