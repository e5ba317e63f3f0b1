package results

import (
	"cmp"
	"maps"
	"slices"

	"storebench/results/measure"
)

// Part is a component of a metric's peak value.
type Part struct {
	Name, Description string
	Fix               string  // how to reduce it, if known
	Value             float64 // mean over the rounds
	Share             float64 // of all parts, 0 to 1
	Rounds            []measure.Round
}

// PartsOf returns the components of one of the step's measurements, largest first, if they were
// measured.
func (s Step) PartsOf(whole measure.Measurement) []Part {
	var parts []Part
	total := 0.0
	for _, m := range s.Measurements {
		if m.Kind != measure.Part || m.PartOf != whole.Metric || !isPartOf(m.Labels, whole.Labels) {
			continue
		}
		p := Part{Name: m.Labels[measure.PartLabel], Description: m.Description, Fix: m.Fix, Rounds: m.Rounds}
		for _, r := range m.Rounds { // a round without the part counts as 0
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

// isPartOf reports whether labels equal those of the whole, apart from the part's name.
func isPartOf(labels, whole map[string]string) bool {
	rest := maps.Clone(labels)
	delete(rest, measure.PartLabel)
	return maps.Equal(rest, whole)
}
