// Package prose formats the numbers and joins the sentences that all reports share, so that one value reads the same in each.
package prose

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// Missing is the placeholder for a value that was not measured or has too few samples.
const Missing = "-"

// FormatMillis formats a latency given in seconds as milliseconds without a unit.
func FormatMillis(seconds float64) string { return FormatTime(seconds * 1e3) }

// FormatTime formats a time without its unit. The larger the time, the fewer its decimals:
// 0.012, 0.12, 1.23, 12.3, 123.
func FormatTime(x float64) string {
	if x == 0 {
		return "0"
	}
	// Each limit is the smallest value that rounds up to a power of ten.
	decimals := 3
	switch {
	case x >= 99.95:
		decimals = 0
	case x >= 9.995:
		decimals = 1
	case x >= 0.0995:
		decimals = 2
	}
	if decimals == 0 && x < math.MaxInt32 {
		return units.Comma(int64(math.Round(x)))
	}
	return strconv.FormatFloat(x, 'f', decimals, 64)
}

// FormatExact formats a number that the user or a profile chose, without rounding it.
func FormatExact(x float64) string {
	if x == math.Trunc(x) && x < math.MaxInt32 {
		return units.Comma(int64(x))
	}
	return fmt.Sprintf("%.9g", x)
}

// FormatUtilization formats the used part of a capacity in whole percent.
func FormatUtilization(used float64) string {
	if used < 0.01 {
		return "<1%"
	}
	return FormatCount(math.Round(100*used)) + "%"
}

// FormattedPercentiles are latencies in milliseconds, without the unit.
type FormattedPercentiles struct{ P50, P99, P999, Max string }

// FormatPercentiles formats p for a table. A percentile that is only a lower bound begins with ">".
func FormatPercentiles(p measure.Percentiles) FormattedPercentiles {
	format := func(seconds *float64, quantile float64) string {
		switch {
		case seconds == nil:
			return Missing
		case p.LowerBound(quantile):
			return ">" + FormatMillis(*seconds)
		}
		return FormatMillis(*seconds)
	}
	return FormattedPercentiles{
		P50:  format(p.P50, .5),
		P99:  format(p.P99, .99),
		P999: format(p.P999, .999),
		Max:  format(p.Max, 1),
	}
}

// FormatValue formats x with its unit, which is ms for a time. NaN and infinity are shown as missing.
func FormatValue(x float64, unit units.Unit) string {
	const leastThroughput = 10e3 // bytes per second; less would need many decimals in MB/s
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return Missing
	case unit == units.Seconds:
		return FormatMillis(x) + " ms"
	case unit == units.BytesPerSecond && x > 0 && x < leastThroughput:
		return "<" + units.FormatFixed(leastThroughput, unit)
	}
	return units.FormatFixed(x, unit)
}

// FormatMetric formats a value of m with its unit. Unlike FormatValue, it shows the elapsed time of an event,
// such as a start-up, in seconds.
func FormatMetric(m metrics.Metric, x float64, unit units.Unit) string {
	if unit == units.Seconds && m.Is(metrics.Elapsed) && measure.IsFinite(x) {
		return FormatTime(x) + " s"
	}
	return FormatValue(x, unit)
}

// FormatThresholdValue formats the value of a threshold on m, in the unit of FormatMetric but without
// trailing zeros.
func FormatThresholdValue(m metrics.Metric, x float64, unit units.Unit) string {
	switch {
	case unit != units.Seconds:
		return units.FormatValue(x, unit)
	case m.Is(metrics.Elapsed):
		return FormatExact(x) + " s"
	}
	return FormatExact(x*1e3) + " ms"
}

func FormatSeconds(s float64) string { return fmt.Sprintf("%.1f s", s) }

// FormatWholeSeconds formats a duration rounded to seconds, such as "12 s".
func FormatWholeSeconds(s float64) string { return FormatCount(math.Round(s)) + " s" }

func FormatBytes(n int64) string { return units.FormatFixed(float64(n), units.Bytes) }

// FormatSpace formats the size of a store or a volume. It has no unit above GiB, in which volumes are sold.
func FormatSpace(size units.Size) string {
	if size < 1000<<30 {
		return size.Human()
	}
	return FormatCount(math.Round(float64(size)/(1<<30))) + " GiB"
}

func FormatCount(x float64) string { return units.FormatValue(x, units.Count) }

func FormatRate(rate float64) string { return FormatCount(rate) + " msg/s" }

// FormatSize formats the size of a message exactly, such as "1 KiB" or "2,300 B".
func FormatSize(s units.Size) string { return units.FormatParameter(s.String()) }

// WithDetail returns "text (detail)", or only text if detail is empty.
func WithDetail(text, detail string) string {
	if detail == "" {
		return text
	}
	return text + " (" + detail + ")"
}

// Capitalize starts s with a capital letter.
func Capitalize(s string) string {
	if s == "" {
		return ""
	}
	first, n := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(first)) + s[n:]
}

// Uncapitalize starts s with a lower-case letter, unless it starts with an acronym.
func Uncapitalize(s string) string {
	if len(s) < 2 {
		return s
	}
	startsWithAcronym := unicode.IsUpper(rune(s[1])) || strings.HasPrefix(s, "I/O")
	if startsWithAcronym {
		return s
	}
	first, n := utf8.DecodeRuneInString(s)
	return string(unicode.ToLower(first)) + s[n:]
}

// Sentences joins the texts that are not empty, and ends each with a period.
func Sentences(texts ...string) string {
	var ended []string
	for _, text := range texts {
		if text != "" {
			ended = append(ended, strings.TrimSuffix(text, ".")+".")
		}
	}
	return strings.Join(ended, " ")
}

func JoinLabels(labels map[string]string) string {
	return strings.Join(results.LabelPairs(labels), " ")
}

// FormatFactor formats a multiple with about three significant digits, such as "1.14×".
func FormatFactor(x float64) string {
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

// FormatChange formats the ratio of a new value to its base as a change, such as "+20%". A ratio of 2 or more
// is shown as a factor, such as "3.00×".
func FormatChange(ratio *float64) string {
	switch {
	case ratio == nil:
		return Missing
	case *ratio >= 2:
		return FormatFactor(*ratio)
	}
	return fmt.Sprintf("%+.0f%%", 100*(*ratio-1))
}

func FormatOptionalMillis(seconds *float64) string {
	if seconds == nil {
		return Missing
	}
	return FormatMillis(*seconds)
}

// WithPrefix returns prefix followed by text, or "" if text is empty.
func WithPrefix(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// WithScope returns "scope: text", or only text if scope is empty, as it is for the only stream group
// of a workload.
func WithScope(scope, text string) string {
	if scope == "" {
		return text
	}
	return scope + ": " + text
}

// SentenceLines returns a line for each text, under one heading.
func SentenceLines(heading string, texts []string) (lines page.Lines) {
	for _, text := range texts {
		lines.Add(heading, Sentences(Capitalize(text)))
		heading = ""
	}
	return lines
}

// StatusLabel returns a verdict in capitals, such as PASS.
// A run that lacks evidence has the same word and exit code as any other without an answer.
func StatusLabel(s results.Status) string {
	if s == results.Incomplete {
		s = results.Inconclusive
	}
	return strings.ToUpper(s.String())
}

// Unique returns the first occurrence of each element, in order, without zero values such as "". The result
// is never nil, so JSON encodes it as a list.
func Unique[T comparable](elements []T) []T {
	var zero T
	seen := map[T]bool{zero: true}
	distinct := make([]T, 0, len(elements))
	for _, element := range elements {
		if !seen[element] {
			seen[element] = true
			distinct = append(distinct, element)
		}
	}
	return distinct
}

func FormatDate(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// FormatMinute formats a time in UTC, without its seconds.
func FormatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }
