package render

import (
	"storebench/internal/measure"
	"storebench/results"
)

// heading is what a step asked; what went wrong at it does not say so.
func heading(group []results.Finding) string {
	for _, f := range group {
		if f.Asked != "" {
			return where(f)
		}
	}
	return where(group[0])
}

// where says what a finding was found at.
func where(f results.Finding) string {
	switch {
	case f.Step == "":
		return "the whole run"
	case f.Asked == "":
		return f.Step
	}
	return f.Step + ": " + f.Asked
}

func observed(f results.Finding) string {
	switch {
	case f.Observed == nil && f.Limit == nil:
		return ""
	case f.AtLeast:
		return "over " + figure(f.Observed, f.Unit)
	}
	return figure(f.Observed, f.Unit)
}

func interval(f results.Finding) string { return span(f.Low, f.High, f.Unit) }

// span writes an interval whose ends may be unknown.
func span(low, high *float64, unit measure.Unit) string {
	const unknown = "–"
	from, to := figure(low, unit), figure(high, unit)
	switch {
	case from == unknown && to == unknown:
		return ""
	case to == unknown && from == "0":
		return ""
	case to == unknown:
		return "≥ " + from
	case from == unknown:
		return "≤ " + to
	case from == to:
		return from
	}
	return from + " to " + to
}
