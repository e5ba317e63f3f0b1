package render

import (
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// maxStacked is how many parts a chart shows, besides one for all others: with it there
// are as many as colours.
const maxStacked = 5

// stackCharts show over time what the measurements of a step were made of, each in the
// round with its largest value, as far as that was kept.
func stackCharts(step results.Step) []chart {
	var all []chart
	for _, m := range step.Measurements {
		if round := largestRound(m); round != nil && m.Kind != measure.Part {
			if parts := partsOver(step.PartsOf(m), round); len(parts) > 0 {
				all = append(all, stackChart(m, round, parts))
			}
		}
	}
	return all
}

// largestRound is the one with the largest value of those that have it over time; nil
// where none has.
func largestRound(m measure.Measurement) (largest *measure.Round) {
	for i, r := range m.Rounds {
		if r.Series != nil && len(r.Series.Values) > 0 && r.Value != nil && (largest == nil || *r.Value > *largest.Value) {
			largest = &m.Rounds[i]
		}
	}
	return largest
}

// partOver is a part in one round.
type partOver struct {
	name   string
	values []float64
}

// partsOver are the largest parts that were kept over time in a round.
func partsOver(parts []results.Part, whole *measure.Round) []partOver {
	var all []partOver
	for _, p := range parts {
		for _, r := range p.Rounds {
			if r.Start.Equal(whole.Start) && r.Series != nil && len(r.Series.Values) == len(whole.Series.Values) && len(all) < maxStacked {
				all = append(all, partOver{p.Name, r.Series.Values})
			}
		}
	}
	return all
}

// stackChart draws parts on top of each other, the largest at the bottom, and marks where
// the round began and ended.
func stackChart(m measure.Measurement, round *measure.Round, parts []partOver) chart {
	of := page.If(len(m.Labels) > 0, " (%s)", strings.Join(valuesIn(m.Labels), " "))
	c := chart{
		Kind: "stack", Unit: m.Unit, caption: capital(m.Metric) + of + " over time, by what it is for",
		x: "seconds since the beginning", words: tenths, Syncs: []float64{0, round.Elapsed}, marks: []htmlMark{{"sync", "begin and end"}},
	}
	c.Data = make([][]*float64, len(parts)+2)
	add := func(column int, x float64) { c.Data[column] = append(c.Data[column], short(x)) }
	for i, whole := range round.Series.Values {
		add(0, float64(i)*round.Series.Interval-round.Series.Before)
		rest := whole
		for at, p := range parts {
			add(at+1, p.values[i])
			rest -= p.values[i]
		}
		add(len(parts)+1, max(0, rest))
	}
	for _, p := range parts {
		c.Series = append(c.Series, p.name)
	}
	c.Series = append(c.Series, "all others")
	return c
}
