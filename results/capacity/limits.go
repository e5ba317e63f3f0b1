package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Limits returns the capacity that the trials of one sync mode show, in the order in which they ran. As
// in MLRsearch (draft-ietf-bmwg-mlrsearch), the lowest load that missed counts, even if a higher one
// did not miss.
func Limits(trials []results.TrialResult) *results.Capacity {
	c := &results.Capacity{Trials: slices.Clone(trials)}
	slices.SortStableFunc(c.Trials, byFactor)

	passing, _ := Bracket(trials, results.Warn)
	if passing == nil {
		passing = new(results.TrialResult) // no trial is below it
	} else {
		c.Passing = &passing.Load
	}
	for _, t := range trials {
		if t.Purpose == results.Confirming && t.Status == results.Pass && t.Factor < passing.Factor {
			c.Recommended = &t.Load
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

// Refine returns resources with the headroom and the limit that the trials nearest to those boundaries
// predict, which is more accurate than the workload alone does. The scarcest is first.
func Refine(resources []results.Headroom, trials []results.TrialResult) []results.Headroom {
	// at returns a resource in the highest trial that did not miss, if that is above the workload.
	at := func(miss results.Status, resource results.Resource) (h results.Headroom, factor float64) {
		if t, _ := Bracket(trials, miss); t != nil && t.Factor > 1 {
			if i := slices.IndexFunc(t.Resources, func(h results.Headroom) bool { return h.Resource == resource }); i >= 0 {
				return t.Resources[i], t.Factor
			}
		}
		return h, 0
	}
	resources = slices.Clone(resources)
	for i, h := range resources {
		passing, factor := at(results.Warn, h.Resource)
		resources[i].Ratio = cmp.Or(factor*passing.Ratio, h.Ratio)
		belowLimit, factor := at(results.Fail, h.Resource)
		if resources[i].Limit = cmp.Or(factor*belowLimit.Limit, h.Limit); h.Limit > 0 {
			resources[i].Ratio = min(resources[i].Ratio, resources[i].Limit)
		}
	}
	slices.SortStableFunc(resources, func(a, b results.Headroom) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return resources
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

// recoverySpeed returns the bytes per second that a server recovers after a crash, or 0. If the
// run extrapolated to its workload, the speed is consistent with that.
func recoverySpeed(run *results.Run) float64 {
	value := profiles.Stat{Name: profiles.StatValue}
	for _, m := range run.Measurements() {
		times := results.FiniteStats(value, m.Rounds)
		if m.ID == measure.CrashRecovery && len(times) > 0 && slices.Max(times) > 0 {
			return float64(run.Profile.Workload.Stored) / slices.Max(times)
		}
	}
	for _, step := range run.Steps {
		if speeds := results.FiniteStats(value, step.ByID(measure.CrashRecoverySpeed).Rounds); len(speeds) > 0 {
			return slices.Min(speeds)
		}
	}
	return 0
}
