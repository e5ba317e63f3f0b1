package results

import (
	"cmp"
	"maps"
	"slices"

	"storebench/results/measure"
)

// Part is what a part of a metric's largest value is for.
type Part struct {
	Name, What string
	Change     string  // what makes it smaller; empty where nothing is known to
	Value      float64 // mean over the rounds
	Share      float64 // of all parts, 0 to 1
	Rounds     []measure.Round
}

// PartsOf are what the values of one of the step's measurements are made of, the largest
// first; none where that was not measured.
func (s Step) PartsOf(whole measure.Measurement) []Part {
	var parts []Part
	total := 0.0
	for _, m := range s.Measurements {
		if m.Kind != measure.Part || m.Of != whole.Metric || !partOf(m.Labels, whole.Labels) {
			continue
		}
		p := Part{Name: m.Labels[measure.PartLabel], What: m.What, Change: m.Change, Rounds: m.Rounds}
		for _, r := range m.Rounds { // a round without the part has none of it
			if r.Value != nil {
				p.Value += *r.Value / float64(len(whole.Rounds))
			}
		}
		total += p.Value
		parts = append(parts, p)
	}
	for i := range parts {
		if total > 0 {
			parts[i].Share = parts[i].Value / total
		}
	}
	slices.SortStableFunc(parts, func(a, b Part) int { return cmp.Compare(b.Value, a.Value) })
	return parts
}

// partOf says whether labels are those of the whole with the part's name.
func partOf(labels, whole map[string]string) bool {
	rest := maps.Clone(labels)
	delete(rest, measure.PartLabel)
	return maps.Equal(rest, whole)
}
