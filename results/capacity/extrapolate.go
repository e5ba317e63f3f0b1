package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Growth is a time that has one value a round and follows a dimension, with the limit on it.
type Growth struct {
	Of          string // title of the step that was made larger
	Largest     results.Step
	Measurement measure.Measurement // of the largest
	Limit       *profiles.Threshold
	samples     []sample
}

// Growths are the times that limits at level fail judge.
func Growths(run *results.Run, d results.Dimension) []Growth {
	var all []Growth
	for i, p := range d.Points {
		if slices.ContainsFunc(d.Points[:i], func(earlier results.Point) bool { return earlier.BaseStep == p.BaseStep }) {
			continue
		}
		line := pointsOf(run, d, p.BaseStep)
		if len(line) == 0 {
			continue
		}
		largest := run.Step(line[len(line)-1].Step)
		for i := range run.Profile.Thresholds {
			limit := &run.Profile.Thresholds[i]
			for _, m := range largest.Measurements {
				if limit.Level == profiles.LevelFail && !limit.Op.HigherIsBetter() && m.Unit == measure.Seconds && limit.Matches(largest.Subject(m)) {
					g := Growth{Of: p.BaseStep, Largest: largest, Measurement: m, Limit: limit}
					for i := range line {
						if samples, whole := samplesOf(run, line[i:i+1], d.Name, m); whole && single(m) { // none of it was given up
							g.samples = append(g.samples, samples...)
						}
					}
					all = append(all, g)
				}
			}
		}
	}
	return all
}

// single says whether each round has one operation, which then is what the round is about.
func single(m measure.Measurement) bool {
	return !slices.ContainsFunc(measure.Distributions(m.Rounds), func(d *measure.Distribution) bool { return d.Count()+d.Lost() > 1 })
}

// pointsOf are the values that a step was measured at, the smallest first, each once.
func pointsOf(run *results.Run, d results.Dimension, of string) []gridCell {
	var line []gridCell
	for _, p := range d.Points {
		if p.BaseStep == of && len(run.Step(p.Step).Measurements) > 0 {
			line = append(line, gridCell{Cell: results.Cell{Step: p.Step, At: map[string]string{d.Name: d.FormatParameter(p.Value)}}})
		}
	}
	size := func(c gridCell) float64 { x, _ := results.Quantity(c.At[d.Name]); return x }
	slices.SortStableFunc(line, func(a, b gridCell) int { return cmp.Compare(size(a), size(b)) })
	return slices.CompactFunc(line, func(a, b gridCell) bool { return size(a) == size(b) })
}

// last is the largest value.
func (g Growth) last() sample { return g.samples[len(g.samples)-1] }

// At is what the time would be with a value of the dimension, and by what rule.
func (g Growth) At(value float64) (results.Estimate, string) {
	return predict(g.samples, true, measure.Seconds, value, measure.Final)
}

// Meets reports whether an end of an interval is known and keeps the limit.
func (g Growth) Meets(end *float64) bool { return end != nil && g.Limit.Passes(*end) }

// reach is the largest value between two at which an end of the interval keeps the limit, to
// one per cent.
func (g Growth) reach(from, to float64, end func(results.Estimate) *float64) float64 {
	const exact = 1.01
	holds := func(x float64) bool { e, _ := g.At(x); return g.Meets(end(e)) }
	if holds(to) {
		return to
	}
	for to > exact*from {
		if middle := math.Sqrt(from * to); holds(middle) {
			from = middle
		} else {
			to = middle
		}
	}
	return from
}

// extrapolateCapacity extrapolates how far a dimension goes above what was carried, up to what the volume
// could hold at all.
func (s Search) extrapolateCapacity(f *results.Finding, sustained float64) {
	whole := max(sustained, float64(s.Run.Volume.SizeBytes))
	low, high := whole, whole
	f.High = nil
	for _, g := range Growths(s.Run, s.Dimension) {
		e, reason := g.At(2 * sustained)
		if e.Value == nil {
			setReason(f, "all limits held up to here, and more cannot be extrapolated: %s; a longer --duration tries larger ones", reason)
			return
		}
		upTo := g.reach(sustained, whole, func(e results.Estimate) *float64 { return e.High })
		if len(f.Reasons) == 0 || upTo < low {
			setReason(f, "extrapolated from %s up to %s: %s %s %s; %s", measure.Plural(len(g.samples), "value"), measure.FormatParameter(g.last().at),
				g.Largest.Fill(cmp.Or(g.Limit.Title, g.Limit.Text)), g.Limit.Op, measure.FormatValue(g.Limit.Bound, measure.Seconds), reason)
			if lost := measure.MeanCPULost(g.Measurement.Rounds); lost >= measure.CPUContentionLow {
				addReason(f, "this machine was short of CPU %.0f %% of the time, and the volume may carry more", 100*lost)
			}
		}
		low, high = min(low, upTo), min(high, g.reach(sustained, whole, func(e results.Estimate) *float64 { return e.Low }))
	}
	if len(f.Reasons) == 0 {
		setReason(f, "all limits held up to here")
		return
	}
	f.Observed, f.Low = results.Finite(low), results.Finite(low)
	f.Headroom = results.Headroom(f.Threshold, f.Observed, f.AtLeast)
	switch {
	case low == whole:
		addReason(f, "that is all that the volume holds")
	case high < whole:
		f.High = results.Finite(high)
	}
	if low < s.Required {
		f.Status, f.Undecided = results.Fail, false
		if f.High == nil || *f.High >= s.Required {
			f.Status, f.Undecided = results.Inconclusive, true
		}
	}
}

// LargestValue returns the mean duration at the largest value that was measured.
func (g Growth) LargestValue() float64 { return measure.Mean(g.last().values) }
