package prose

import (
	"fmt"

	"storebench/internal/profiles"
	"storebench/internal/results/evaluate"
)

// FindingTitle names the check, the statistic and the scope of a finding, such as "block write p99 (orders)".
func FindingTitle(f evaluate.Finding) string {
	title := f.Check().Title
	switch {
	case !f.IsThreshold(), f.Threshold.Stat.Name == profiles.StatValue:
	case f.Threshold.Stat.Name == profiles.StatRate: // "delivery rate" would be the title of another metric
		title += "." + profiles.StatRate
	default:
		title += " " + f.Threshold.Stat.String()
	}
	return WithDetail(title, f.Scope)
}

// FormatObserved formats the value of a threshold's finding. A lower bound begins with ">". The utilization of a
// capacity that is a lower bound is itself an upper bound, and begins with "at most".
func FormatObserved(f evaluate.Finding) string {
	if f.Value == nil {
		return Missing
	}
	value := FormatMetric(f.Metric(), *f.Value, f.Threshold.BaseUnit())
	switch {
	case f.ValueKind == evaluate.UpperBound:
		return "at most " + value
	case f.ValueKind == evaluate.LowerBound, f.Reason == evaluate.Hung:
		return "> " + value
	}
	return value
}

// FormatThreshold formats the operator and the value of a threshold, such as "< 4 s".
func FormatThreshold(t profiles.Threshold) string {
	return fmt.Sprintf("%s %s", t.Op, FormatThresholdValue(t.Metric, t.Value, t.BaseUnit()))
}
