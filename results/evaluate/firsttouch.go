package evaluate

import (
	"maps"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

const (
	// touchRounds is the least number of later rounds that have a noise.
	touchRounds = 3
	// touchFactor is how many times slower the first round must be besides: less
	// changes no verdict.
	touchFactor = 1.5
)

// firstTouches are the measurements of a run that were slower at first. The steps
// run in other orders later, so that only what was the first of all rounds of its
// step can tell.
func firstTouches(run *results.Run) []results.FirstTouch {
	var all []results.FirstTouch
	for step, m := range run.Measurements() {
		if step.Beside {
			continue // what else was done differs from one of its rounds to the next
		}
		if t, slower := firstTouch(m); slower {
			t.Step = step.Title()
			all = append(all, t)
		}
	}
	return all
}

// firstTouch compares the median of the first round with the prediction interval
// of the later ones' medians, on their logarithms, for latencies differ by
// factors.
func firstTouch(m measure.Measurement) (results.FirstTouch, bool) {
	var medians []float64
	for _, r := range m.Rounds {
		if m.Unit != measure.Seconds || r.Distribution == nil || r.Distribution.Count() == 0 {
			return results.FirstTouch{}, false
		}
		medians = append(medians, math.Log(max(r.Distribution.Quantile(0.5), minTouch)))
	}
	if len(medians) <= touchRounds {
		return results.FirstTouch{}, false
	}
	next := measure.NextInterval(medians[1:])
	t := results.FirstTouch{
		Metric: m.Metric, First: math.Exp(medians[0]), Later: math.Exp(measure.Mean(medians[1:])), Most: math.Exp(next.High),
	}
	return t, t.First > t.Most && t.First > touchFactor*t.Later
}

// minTouch is the shortest latency in seconds that is told from none.
const minTouch = 1e-6

// canaryRulesOutStall says whether the canary saw that a longest operation beyond a limit was no standstill.
func canaryRulesOutStall(run *results.Run, limit *profiles.Limit) bool {
	return limit.Stat.Name == profiles.StatMax && run.Watched() > 0 && canaryMax(run) < limit.Bound/2
}

// mayBeFirstTouch says of a limit that a step broke whether the rounds to come could let firstUse take that back.
// There are none to come once operations were given up.
func mayBeFirstTouch(f results.Finding, run *results.Run, step results.Step) bool {
	if f.Limit == nil || !canaryRulesOutStall(run, f.Limit) || step.Rounds <= touchRounds {
		return false
	}
	return slices.ContainsFunc(step.Measurements, func(m measure.Measurement) bool {
		return f.Limit.Matches(step.Subject(m)) && maps.Equal(f.Labels, step.LabelsOf(m)) &&
			len(m.Rounds) <= touchRounds && measure.MergedRounds(m.Rounds).Lost() == 0 &&
			reevaluate(&f, f.Limit, m.Rounds[1:], measure.Early).Status != results.Fail
	})
}

// discountFirstTouch lets the later rounds decide about a longest operation that only the first use of blocks made too
// long: as many slow reads or writes, one after the other. A volume that stood still fails. The canary tells
// the two apart, so that without one the first round counts.
func discountFirstTouch(f *results.Finding, run *results.Run, limit *profiles.Limit, m measure.Measurement, confidence measure.Confidence) {
	t, slower := firstTouch(m)
	if !slower || !canaryRulesOutStall(run, limit) {
		return
	}
	if f.AtLeast || !limit.Holds(*f.Observed*t.Later/t.First) {
		return // it was longer than first use made the others, or did not end at all
	}
	if later := reevaluate(f, limit, m.Rounds[1:], confidence); later.Status == results.Pass {
		*f = later
		addReason(f, "not counted is the first round, on blocks that nobody had used before (%s): a server that starts on a restored volume meets that",
			measure.Amount(t.First, measure.Seconds))
	}
}

// canaryMax is the longest write of the steps that watched the volume beside all others, in seconds. It is
// infinite where these saw no device: then they look away while a step measures.
func canaryMax(run *results.Run) (longest float64) {
	seen := false
	for step, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if !step.Beside || r.Distribution == nil {
				continue
			}
			longest = max(longest, r.Distribution.AtLeast().Max())
			d := r.Context.Device
			seen = seen || d != nil && d.Reads+d.Writes+d.Flushes > 0
		}
	}
	if !seen {
		return math.Inf(1)
	}
	return longest
}
