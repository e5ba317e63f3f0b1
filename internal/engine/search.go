package engine

import (
	"math"
	"slices"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
)

const (
	// searchWidth is the ratio of two loads at which a bracket is narrow enough.
	searchWidth = 1.12
	// searchOffset places a trial beside a predicted boundary, so that one on each side closes the bracket.
	searchOffset = 1.05
	// searchStep is the factor between trials if nothing predicts the boundary.
	searchStep = 2.5
)

// search chooses the loads of a plan's trials, as multiples of the workload. It brackets a boundary
// like MLRsearch (draft-ietf-bmwg-mlrsearch), but starts where the last trials' headroom predicts it.
type search struct {
	trials []capacity.Trial // so far, of one sync mode
	max    float64          // the largest load that the machine can run
}

// next returns the load to try in order to find where the verdict becomes miss, which is Warn or Fail.
// It returns 0 if the bracket is narrow enough, or the machine can run no higher load.
func (s search) next(miss results.Status) float64 {
	below, above := capacity.Bracket(s.trials, miss)
	low, high := 0.0, math.Inf(1)
	if above != nil {
		high = above.Factor
	}
	if below != nil {
		low = below.Factor
	}
	high = min(high, s.undecidedAbove(low))
	if high <= low*searchWidth || s.max <= low*searchOffset {
		return 0
	}
	// A passing trial with little headroom needs no trial above it.
	if below != nil && miss == results.Warn && isWithin(predict(*below, miss), low, low*searchWidth) {
		return 0
	}
	if len(s.trials) > 0 && below == nil && above == nil {
		above = &s.trials[len(s.trials)-1] // inconclusive or partial, but it may have measured the demand
	}

	return min(s.max, between(low, high, guess(below, above, miss)))
}

// guess returns where the trials at the ends of a bracket predict the boundary, or 0. Latencies grow faster
// than the load, so that each end alone overshoots; with both, their headroom is interpolated.
func guess(below, above *capacity.Trial, miss results.Status) float64 {
	var fromBelow, fromAbove float64
	if below != nil {
		fromBelow = predict(*below, miss)
	}
	if above != nil {
		fromAbove = predict(*above, miss)
	}
	switch {
	case fromAbove == 0, below != nil && fromAbove >= above.Factor:
		return fromBelow
	case fromBelow == 0:
		return fromAbove
	}
	spare, short := math.Log(fromBelow/below.Factor), math.Log(above.Factor/fromAbove)
	return below.Factor * math.Pow(above.Factor/below.Factor, spare/(spare+short))
}

// between returns a load between low, which may be 0, and high, which may be infinite. It is next to
// guess if that is between them.
func between(low, high, guess float64) float64 {
	const apart = 1.02 // a closer load would only repeat a trial
	for _, load := range []float64{guess / searchOffset, guess * searchOffset} {
		if isWithin(load, low*apart, high/apart) {
			return load
		}
	}
	switch {
	case low == 0:
		return min(1, high/searchStep)
	case math.IsInf(high, 1):
		return low * searchStep
	}
	return math.Sqrt(low * high)
}

func isWithin(x, low, high float64) bool { return low < x && x < high }

// undecidedAbove returns the lowest load above low that was inconclusive, or infinity. The first
// inconclusive trial of a search does not count, so that a moment of CPU contention does not end it.
func (s search) undecidedAbove(low float64) float64 {
	undecided := slices.DeleteFunc(slices.Clone(s.trials), func(t capacity.Trial) bool {
		return t.Status != results.Inconclusive
	})
	lowest := math.Inf(1)
	for _, t := range undecided {
		if len(undecided) > 1 && t.Factor > low {
			lowest = min(lowest, t.Factor)
		}
	}
	return lowest
}

// predict returns the load at which the resources of a trial would give the verdict miss, or 0 if they
// do not show that.
func predict(t capacity.Trial, miss results.Status) float64 {
	resources := slices.DeleteFunc(slices.Clone(t.Resources), func(h evaluate.Headroom) bool {
		return h.IsTime() && h.AtLeast // it timed out
	})
	first := capacity.FirstToFail(resources)
	switch {
	case first == nil:
		return 0
	case miss == results.Fail:
		return t.Factor * first.Limit
	}
	return t.Factor * resources[0].Ratio
}
