package render

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/measure"
)

// missing is the placeholder for a value that was not measured or has too few samples.
const missing = "-"

// formatMillis formats a latency given in seconds as milliseconds without a unit: three significant
// digits from 1 ms up, two below.
func formatMillis(seconds float64) string {
	ms := seconds * 1e3
	decimals := 3
	for _, from := range []float64{0.0995, 9.995, 99.95} {
		if ms >= from {
			decimals--
		}
	}
	return strconv.FormatFloat(ms, 'f', decimals, 64)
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
	return []string{cell(p.P50, .5), cell(p.P99, .99), cell(p.P999, .999), cell(p.Max, 1), measure.Comma(p.Count)}
}

// formatValue formats x with its unit. NaN and infinity are shown as missing.
func formatValue(x float64, unit measure.Unit) string {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return missing
	case unit == measure.BytesPerSecond: // decimal, as in data sheets and thresholds
		return measure.Number(x/1e6) + " MB/s"
	}
	return measure.FormatFixed(x, unit)
}

// formatOptional is formatValue for a value that may be unknown.
func formatOptional(x *float64, unit measure.Unit) string {
	if x == nil {
		return missing
	}
	return formatValue(*x, unit)
}

func formatSeconds(s float64) string { return fmt.Sprintf("%.1f s", s) }

// formatLongTime formats a time that may take from milliseconds to hours.
func formatLongTime(seconds float64) string {
	switch {
	case seconds >= 2*3600:
		return formatCount(seconds/3600) + " h"
	case seconds >= 60:
		return formatCount(seconds/60) + " min"
	}
	return formatValue(seconds, measure.Seconds)
}

func formatBytes(n int64) string { return measure.FormatFixed(float64(n), measure.Bytes) }

func formatCount(x float64) string { return measure.FormatValue(x, measure.Count) }

func formatRate(rate float64) string { return formatCount(rate) + " msg/s" }

// formatSize formats the size of a message exactly, such as "1 KiB" or "2,300 B".
func formatSize(s measure.Size) string { return measure.FormatParameter(s.String()) }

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
func sanitize(s string) string { return strings.Map(html.Printable, s) }
