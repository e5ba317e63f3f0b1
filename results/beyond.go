package results

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/internal/measure"
	"storebench/profiles"
)

// growth is a time that has one value a round and follows a dimension, with the limit on it.
type growth struct {
	of      string // title of the step that was made larger
	largest Step
	took    measure.Measurement // of the largest
	limit   *profiles.Limit
	samples []sample
}

// growths are the times that limits at level fail judge.
func (d Dimension) growths(run *Run) []growth {
	var all []growth
	for i, p := range d.Points {
		if slices.ContainsFunc(d.Points[:i], func(earlier Point) bool { return earlier.Of == p.Of }) {
			continue
		}
		line := d.line(run, p.Of)
		if len(line) == 0 {
			continue
		}
		largest := run.Step(line[len(line)-1].Step)
		for i := range run.Profile.Limits {
			limit := &run.Profile.Limits[i]
			for _, m := range largest.Measurements {
				if limit.Level == profiles.LevelFail && !limit.Op.Upward() && m.Unit == measure.Seconds && limit.Matches(largest.subject(m)) {
					g := growth{of: p.Of, largest: largest, took: m, limit: limit}
					for i := range line {
						if s, whole := samplesOf(run, line[i:i+1], d.Name, m); whole && single(m) { // none of it was given up
							g.samples = append(g.samples, s...)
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

// line are the values that a step was measured at, the smallest first, each once.
func (d Dimension) line(run *Run, of string) []gridCell {
	var line []gridCell
	for _, p := range d.Points {
		if p.Of == of && len(run.Step(p.Step).Measurements) > 0 {
			line = append(line, gridCell{Cell: Cell{Step: p.Step, At: map[string]string{d.Name: d.Text(p.Value)}}})
		}
	}
	size := func(c gridCell) float64 { x, _ := quantity(c.At[d.Name]); return x }
	slices.SortStableFunc(line, func(a, b gridCell) int { return cmp.Compare(size(a), size(b)) })
	return slices.CompactFunc(line, func(a, b gridCell) bool { return size(a) == size(b) })
}

// last is the largest value.
func (g growth) last() sample { return g.samples[len(g.samples)-1] }

// at is what the time would be with a value of the dimension, and by what rule.
func (g growth) at(value float64) (Estimate, string) {
	return predict(g.samples, true, measure.Seconds, value, measure.Final)
}

// keeps says whether an end of an interval is known and keeps the limit.
func (g growth) keeps(end *float64) bool { return end != nil && g.limit.Holds(*end) }

// reach is the largest value between two at which an end of the interval keeps the limit, to
// one per cent.
func (g growth) reach(from, to float64, end func(Estimate) *float64) float64 {
	const exact = 1.01
	holds := func(x float64) bool { e, _ := g.at(x); return g.keeps(end(e)) }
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

// beyond extrapolates how far a dimension goes above what was carried, up to what the volume
// could hold at all.
func (f *Finding) beyond(run *Run, d Dimension, carried float64) {
	whole := max(carried, float64(run.Volume.SizeBytes))
	low, high := whole, whole
	f.High = nil
	for _, g := range d.growths(run) {
		e, reason := g.at(2 * carried)
		if e.Value == nil {
			f.because("all limits held up to here, and more cannot be extrapolated: %s; a longer --duration tries larger ones", reason)
			return
		}
		upTo := g.reach(carried, whole, func(e Estimate) *float64 { return e.High })
		if len(f.Reasons) == 0 || upTo < low {
			f.because("extrapolated from %s up to %s: %s %s %s; %s", measure.Counted(len(g.samples), "value"), measure.Readable(g.last().at),
				filled(cmp.Or(g.limit.Title, g.limit.Text), g.largest), g.limit.Op, measure.Amount(g.limit.Bound, measure.Seconds), reason)
			if lost := measure.MeanLost(g.took.Rounds); lost >= measure.CPULittle {
				f.also("this machine was short of CPU %.0f %% of the time, and the volume may carry more", 100*lost)
			}
		}
		low, high = min(low, upTo), min(high, g.reach(carried, whole, func(e Estimate) *float64 { return e.Low }))
	}
	if len(f.Reasons) == 0 {
		f.because("all limits held up to here")
		return
	}
	f.Observed, f.Low = finite(low), finite(low)
	f.headroom(f.Limit)
	switch {
	case low == whole:
		f.also("that is all that the volume holds")
	case high < whole:
		f.High = finite(high)
	}
	if low < d.Asked {
		f.Status, f.Undecided = Fail, false
		if f.High == nil || *f.High >= d.Asked {
			f.Status, f.Undecided = Inconclusive, true
		}
	}
}

// extrapolated judges what the workload asks and no step could measure.
func extrapolated(run *Run) []Finding {
	d := run.Extrapolated
	if d == nil {
		return nil
	}
	var all []Finding
	for _, g := range d.growths(run) {
		f := newFinding(g.limit, g.largest)
		f.Title += fmt.Sprintf(", extrapolated to %s", d.amount(d.Asked))
		f.Step, f.Asked, f.Unit = fmt.Sprintf("%s %s=%s", g.of, d.Name, d.Text(d.Asked)), "", measure.Seconds
		e, reason := g.at(d.Asked)
		f.Observed, f.Low, f.High = e.Value, e.Low, e.High
		f.decide(g.keeps(e.High), e.Low != nil && !g.keeps(e.Low), "the limit lies within the interval")
		if e.Value == nil {
			f.because("it cannot be extrapolated")
		} else if e.Low != nil && e.High != nil {
			f.also("extrapolated: %s to %s", measure.Amount(*e.Low, measure.Seconds), measure.Amount(*e.High, measure.Seconds))
		}
		f.also("%s", reason)
		f.headroom(g.limit)
		f.blameGrowth(run, g)
		all = append(all, f)
	}
	if len(all) == 0 {
		return []Finding{{
			Name: d.Title, Title: fmt.Sprintf("%s: %s", d.Title, d.amount(d.Asked)), Status: Inconclusive, NoData: true,
			Reasons: []string{"no data to extrapolate from: nothing smaller was measured"},
		}}
	}
	return all
}

// blameGrowth finds why a time would grow over its limit in the largest that was measured, which was over its part of it.
func (f *Finding) blameGrowth(run *Run, g growth) {
	part := *g.limit
	if f.Observed != nil {
		part.Bound *= measure.Mean(g.last().figures) / *f.Observed
	}
	f.explain(run, &part, g.largest, g.took, against{})
}
