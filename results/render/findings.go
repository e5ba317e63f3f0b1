package render

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

func findingTitle(f results.Finding) string { return cmp.Or(f.Title, f.Name) }

// findingLines returns a finding's threshold, result, cause, impact and fix as labeled lines.
func findingLines(f results.Finding) (lines page.Lines) {
	if f.Threshold != nil {
		lines.Add("Threshold", f.Name)
	}
	lines.Add("Step", findingStep(f))
	if f.Observed != nil {
		result := formatObserved(f)
		if f.MeasuredSeconds > 0 {
			result += fmt.Sprintf(", measured for %.3g s", f.MeasuredSeconds)
		}
		lines.Add("Result", result)
	}
	lines.Add("Reason", f.Reason())
	lines.Add("Cause", describeCause(f, math.MaxInt))
	lines.Add("Log", f.Log...)
	lines.Add("Impact", f.Impact)
	lines.Add("Fix", f.Advice())
	return lines
}

// findingStep returns the step of a finding with its parameters.
func findingStep(f results.Finding) string {
	return strings.TrimSuffix(cmp.Or(f.Step, "overall")+": "+f.Load, ": ")
}

// formatObserved formats the value of a finding; a lower bound begins with ">".
func formatObserved(f results.Finding) string {
	if f.Observed == nil && f.Threshold == nil {
		return ""
	}
	value := formatOptional(f.Observed, f.Unit)
	if f.Observed != nil && inMinutes(f) {
		value = formatCount(*f.Observed/60) + " min"
	}
	if f.AtLeast && f.Observed != nil {
		return "> " + value
	}
	return value
}

// inMinutes reports whether a finding's threshold is so long a time that it and its value are shown in minutes.
func inMinutes(f results.Finding) bool {
	return f.Threshold != nil && f.Threshold.Unit == measure.Seconds && f.Threshold.Value >= 120
}

// formatThreshold formats the threshold of a finding, such as "< 4 s".
func formatThreshold(f results.Finding) string {
	if f.Threshold == nil {
		return ""
	}
	if f.Threshold.Relative() { // the demand was not measured
		return fmt.Sprintf("%s %g×", f.Threshold.Op, f.Threshold.Value)
	}
	if inMinutes(f) {
		return fmt.Sprintf("%s %s min", f.Threshold.Op, formatCount(f.Threshold.Value/60))
	}
	if unit := cmp.Or(f.Unit, f.Threshold.Unit); unit != measure.BytesPerSecond {
		return string(f.Threshold.Op) + " " + measure.FormatValue(f.Threshold.Value, unit)
	}
	return fmt.Sprintf("%s %s MB/s", f.Threshold.Op, measure.FormatValue(f.Threshold.Value/1e6, measure.Count))
}
