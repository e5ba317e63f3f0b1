package evaluate

import (
	"math"

	"storebench/results"
	"storebench/results/measure"
)

// firstTouches returns the measurements whose first round was clearly slower than the later
// ones. This is a hint to use --precondition; it changes no status.
func firstTouches(run *results.Run) (all []results.FirstTouch) {
	for step, m := range run.Measurements() {
		if t, slower := firstTouch(m); slower && !step.Background { // the canary's rounds are not comparable
			t.Step = step.Title()
			all = append(all, t)
		}
	}
	return all
}

// firstTouch compares the median of the first round with the prediction interval of the later
// medians, on a logarithmic scale.
func firstTouch(m measure.Measurement) (results.FirstTouch, bool) {
	const minLaterRounds, minRatio, minSeconds = 3, 1.5, 1e-6
	var medians []float64
	for _, r := range m.Rounds {
		if m.Unit != measure.Seconds || r.Distribution == nil || r.Distribution.Count() == 0 {
			return results.FirstTouch{}, false
		}
		medians = append(medians, math.Log(max(r.Distribution.Quantile(0.5), minSeconds)))
	}
	if len(medians) <= minLaterRounds {
		return results.FirstTouch{}, false
	}
	later := medians[1:]
	t := results.FirstTouch{Metric: m.Metric, First: math.Exp(medians[0]), Later: math.Exp(measure.Mean(later)), LaterHigh: math.Exp(measure.PredictionInterval(later).High)}
	return t, t.First > t.LaterHigh && t.First > minRatio*t.Later
}
