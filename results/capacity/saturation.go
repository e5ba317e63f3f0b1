package capacity

import (
	"cmp"
	"iter"
	"math"

	"storebench/results"
	"storebench/results/measure"
)

// throughputFactor is within which factor of its bytes a second a volume must take messages for the publishers to have waited for
// it, where they wait for no flush. With more the page cache was not full yet, and with less a CPU set the rate.
const throughputFactor = 1.5

// SaturationOf is that of a plan which searched for a rate; nil where its steps do not tell.
func SaturationOf(run *results.Run, evaluate StepEvaluator) *results.Saturation {
	w, stored, written := run.Profile.Workload, results.Saturation{}, math.Inf(1)
	for step, finding := range ceilings(run, evaluate) {
		switch {
		case finding.Unit == measure.BytesPerSecond:
			written = w.Rate * *finding.Observed / w.WriteThroughput()
		case stored.Rate == 0 || *finding.Observed < stored.Rate:
			stored = stepSaturation(step, finding)
		}
	}
	flushed := w.Sync == "always"
	if math.IsNaN(written) || flushed && stored.Rate == 0 || !flushed && math.IsInf(written, 1) {
		return nil // what sets the rate was not measured
	}
	if stored.Rate > written*throughputFactor || !flushed && stored.Rate < written/throughputFactor {
		stored = results.Saturation{Rate: stored.Rate}
	}
	stored.Rate = min(cmp.Or(stored.Rate, written), written)
	return &stored
}

// stepSaturation is what a step stored without pause, whose limit on the rate held is about.
func stepSaturation(step results.Step, finding results.Finding) results.Saturation {
	s := results.Saturation{Rate: *finding.Observed, Publishers: step.Writers}
	for _, m := range step.Measurements {
		if m.Kind == measure.Unshared {
			s.Unshared = medianValue(m)
		} else if all := measure.MergedRounds(m.Rounds); finding.Threshold.Matches(step.Subject(m)) && all.Count() > 0 {
			s.P99, _ = all.QuantileOfAll(0.99)
		}
	}
	return s
}

// ceilings are the steps of a plan that went as fast as they could for its rate, with what they reached.
func ceilings(run *results.Run, evaluate StepEvaluator) iter.Seq2[results.Step, results.Finding] {
	return func(yield func(results.Step, results.Finding) bool) {
		for _, d := range run.Plan.Dimensions {
			for _, p := range d.Points {
				if d.Unit == measure.PerSecond && (Search{d, run, evaluate}).proportionalCapacity(p.Step) > 0 && !yield(run.Step(p.Step), evaluate(run, p.Step, measure.Final)) {
					return
				}
			}
		}
	}
}
