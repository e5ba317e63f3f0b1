package render

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"storebench/internal/escape"
	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/measure"
)

// missing is the placeholder for a value that was not measured or has too few samples.
const missing = "-"

// formatMillis formats a latency given in seconds as milliseconds without a unit.
func formatMillis(seconds float64) string { return formatTime(seconds * 1e3) }

// formatTime formats a time without its unit: three significant digits from 1 up, and two below.
func formatTime(x float64) string {
	if x == 0 {
		return "0"
	}
	decimals := 3
	for _, from := range []float64{0.0995, 9.995, 99.95} {
		if x >= from {
			decimals--
		}
	}
	return strconv.FormatFloat(x, 'f', decimals, 64)
}

// percentileCells returns p50, p99, p99.9 and max in milliseconds, and the sample count.
func percentileCells(p measure.Percentiles) []string {
	cell := func(seconds *float64, q float64) string {
		switch {
		case seconds == nil:
			return missing
		case p.LowerBound(q):
			return ">" + formatMillis(*seconds)
		}
		return formatMillis(*seconds)
	}
	return []string{cell(p.P50, .5), cell(p.P99, .99), cell(p.P999, .999), cell(p.Max, 1), units.Comma(p.Count)}
}

// formatValue formats x with its unit, which is ms for a time. NaN and infinity are shown as missing.
func formatValue(x float64, unit units.Unit) string {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return missing
	case unit == units.Seconds:
		return formatMillis(x) + " ms"
	}
	return units.FormatFixed(x, unit)
}

// formatMetric is formatValue for a value of m, which has the same unit in every report.
func formatMetric(m metrics.Metric, x float64, unit units.Unit) string {
	if unit == units.Seconds && m.Is(metrics.Elapsed) && measure.Finite(x) != nil {
		return formatTime(x) + " s"
	}
	return formatValue(x, unit)
}

// formatThresholdValue is formatMetric for the bound of a threshold, without trailing zeros.
func formatThresholdValue(m metrics.Metric, x float64, unit units.Unit) string {
	switch {
	case unit != units.Seconds:
		return units.FormatValue(x, unit)
	case m.Is(metrics.Elapsed):
		return fmt.Sprintf("%.9g s", x)
	}
	return fmt.Sprintf("%.9g ms", x*1e3)
}

// formatOptional is formatValue for a value that may be unknown.
func formatOptional(x *float64, unit units.Unit) string {
	if x == nil {
		return missing
	}
	return formatValue(*x, unit)
}

func formatSeconds(s float64) string { return fmt.Sprintf("%.1f s", s) }

// formatLongTime formats a duration in seconds, and repeats a long one in minutes or hours.
func formatLongTime(seconds float64) string {
	text := formatCount(seconds) + " s"
	switch {
	case seconds >= 2*3600:
		return withDetail(text, formatCount(units.RoundSignificant(seconds/3600, 2))+" h")
	case seconds >= 120:
		return withDetail(text, fmt.Sprintf("%.0f min", seconds/60))
	}
	return text
}

// formatEstimate formats a calculated time with two significant digits, such as "40 s", "33 min" or "2.5 days".
func formatEstimate(seconds float64) string {
	const minute, hour, day = 60, 3600, 86400
	inUnit := func(value float64, unit string) string {
		return formatCount(units.RoundSignificant(value, 2)) + " " + unit
	}
	switch {
	case seconds >= 2*day:
		return inUnit(seconds/day, "days")
	case seconds >= 100*minute:
		return inUnit(seconds/hour, "h")
	case seconds >= 2*minute:
		return inUnit(seconds/minute, "min")
	}
	return inUnit(math.Ceil(seconds), "s")
}

// formatWholeSeconds formats the time that a run or a part of it took.
func formatWholeSeconds(s float64) string { return formatCount(math.Round(s)) + " s" }

func formatBytes(n int64) string { return units.FormatFixed(float64(n), units.Bytes) }

func formatCount(x float64) string { return units.FormatValue(x, units.Count) }

func formatRate(rate float64) string { return formatCount(rate) + " msg/s" }

// formatSize formats the size of a message exactly, such as "1 KiB" or "2,300 B".
func formatSize(s units.Size) string { return units.FormatParameter(s.String()) }

// withDetail appends detail to text in parentheses, unless it is empty.
func withDetail(text, detail string) string {
	if detail == "" {
		return text
	}
	return text + " (" + detail + ")"
}

// capitalize starts s with a capital letter.
func capitalize(s string) string {
	if s == "" {
		return ""
	}
	first, n := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(first)) + s[n:]
}

// uncapitalize starts s with a lower-case letter, unless it starts with an acronym.
func uncapitalize(s string) string {
	if len(s) < 2 || unicode.IsUpper(rune(s[1])) || strings.HasPrefix(s, "I/O") {
		return s
	}
	first, n := utf8.DecodeRuneInString(s)
	return string(unicode.ToLower(first)) + s[n:]
}

// withPeriod ends s with a period, unless it is empty.
func withPeriod(s string) string {
	if s == "" {
		return ""
	}
	return strings.TrimSuffix(s, ".") + "."
}

func joinLabels(labels map[string]string) string {
	return strings.Join(results.LabelPairs(labels), " ")
}

// sanitize replaces control characters, which XML forbids, and invalid UTF-8.
func sanitize(s string) string { return strings.Map(escape.Printable, s) }

// formatFactor formats a multiple with about three significant digits, such as "1.14×".
func formatFactor(x float64) string {
	switch {
	case x < .01:
		return "<0.01×"
	case x < 9.995:
		return fmt.Sprintf("%.2f×", x)
	case x < 99.95:
		return fmt.Sprintf("%.1f×", x)
	case x < 1e6:
		return units.Number(x) + "×"
	}
	return ">1e6×"
}

// formatChange formats a ratio as a percentage, or as a factor if it is large.
func formatChange(ratio *float64) string {
	switch {
	case ratio == nil:
		return missing
	case *ratio >= 2:
		return formatFactor(*ratio)
	}
	return fmt.Sprintf("%+.0f%%", 100*(*ratio-1))
}

func formatOptionalMillis(seconds *float64) string {
	if seconds == nil {
		return missing
	}
	return formatMillis(*seconds)
}

// withPrefix returns text after a label, or "" if text is empty.
func withPrefix(label, text string) string {
	if text == "" {
		return ""
	}
	return label + text
}
