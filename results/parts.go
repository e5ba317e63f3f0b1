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
	Fix               string // how to reduce it, if known
	Value             float64
	Share             float64         // of all parts, 0 to 1
	Series            *measure.Series // over the round, if recorded
}

// PeakRound returns the round of m with the largest value, or nil if none has a value.
func PeakRound(m measure.Measurement) (peak *measure.Round) {
	for i, r := range m.Rounds {
		if r.Value != nil && (peak == nil || *r.Value > *peak.Value) {
			peak = &m.Rounds[i]
		}
	}
	return peak
}

// PartsOf returns the components of one of the step's measurements in its PeakRound, which is the
// round that a threshold evaluates. The largest is first.
func (s Step) PartsOf(whole measure.Measurement) []Part {
	peak := PeakRound(whole)
	if peak == nil {
		return nil
	}
	var parts []Part
	total := 0.0
	for _, m := range s.Measurements {
		if m.Kind != measure.Part || m.PartOf != whole.Metric || !isPartOf(m.Labels, whole.Labels) {
			continue
		}
		i := slices.IndexFunc(m.Rounds, func(r measure.Round) bool { return r.Value != nil && r.Start.Equal(peak.Start) })
		if i < 0 {
			continue
		}
		r := m.Rounds[i]
		total += *r.Value
		parts = append(parts, Part{Name: m.Labels[measure.PartLabel], Description: m.Description, Fix: m.Fix, Value: *r.Value, Series: r.Series})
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
