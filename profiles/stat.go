package profiles

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/suggest"
	"storebench/internal/units"
)

// Stat is a statistic of a metric.
type Stat struct {
	Name string
	// Quantile is in 0 to 1 when Name is StatQuantile: p99.9 is 0.999.
	Quantile float64
}

// The names that a Stat can have.
const (
	StatMin      = "min"
	StatMean     = "mean"
	StatMax      = "max"
	StatRate     = "rate"  // operations per second
	StatValue    = "value" // of a measurement that is one number
	StatQuantile = "quantile"
)

// namedStats are the statistics with a name; quantiles are written p99.
var namedStats = []string{StatMin, StatMean, StatMax, StatRate, StatValue}

// statWords are the suggestions for a mistyped statistic.
var statWords = append([]string{"p50", "p90", "p99", "p99.9", "p99.99"}, namedStats...)

// statSynonyms maps the names that other tools use to ours.
var statSynonyms = map[string]string{
	"avg": StatMean, "average": StatMean, "median": "p50",
	"minimum": StatMin, "maximum": StatMax, "p0": StatMin, "p100": StatMax,
	"throughput": StatRate, "count": StatValue,
}

// String returns the text form, such as max or p99.9. It is empty for the zero Stat.
func (s Stat) String() string {
	if s.Name != StatQuantile {
		return s.Name
	}
	return "p" + formatShifted(s.Quantile, 2)
}

// parseStat parses a statistic. reason and hint are set if it is invalid.
func parseStat(text string) (s Stat, reason, hint string) {
	if slices.Contains(namedStats, text) {
		return Stat{Name: text}, "", ""
	}
	percent, isQuantile := strings.CutPrefix(text, "p")
	if !isQuantile || !isDecimal(percent) {
		return Stat{}, fmt.Sprintf("unknown statistic %q", text), statHint(text)
	}
	// Shifting the text and not the number keeps p99.9 the nearest to 0.999.
	q, err := strconv.ParseFloat(percent+"e-2", 64)
	if err != nil || q <= 0 || q >= 1 {
		return Stat{}, fmt.Sprintf("percentile %q must be above 0 and below 100", text),
			"use min, max or a percentile such as p99.9"
	}
	return Stat{Name: StatQuantile, Quantile: q}, "", ""
}

// statHint suggests what to write instead of an unknown statistic.
func statHint(text string) string {
	if meant, ok := statSynonyms[strings.ToLower(text)]; ok {
		return "did you mean " + meant + "?"
	}
	if near := suggest.Nearest(text, statWords); near != "" {
		return "did you mean " + near + "?"
	}
	return "expected " + strings.Join(namedStats, ", ") + " or a percentile such as p99.9"
}

// isDecimal reports whether text is digits with an optional fraction.
func isDecimal(text string) bool {
	whole, fraction, dotted := strings.Cut(text, ".")
	return isDigits(whole) && (!dotted || isDigits(fraction))
}

func isDigits(text string) bool {
	return text != "" && strings.Trim(text, "0123456789") == ""
}

// formatShifted formats f × 10^places without rounding error, by moving the decimal point in the
// shortest text of f. f must be finite and not negative.
func formatShifted(f float64, places int) string {
	if f == 0 {
		return "0"
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
	digits := strings.Replace(mantissa, ".", "", 1)
	e, _ := strconv.Atoi(exponent) // FormatFloat wrote it
	switch dot := 1 + e + places; {
	case dot <= 0:
		return "0." + strings.Repeat("0", -dot) + digits
	case dot >= len(digits):
		return digits + strings.Repeat("0", dot-len(digits))
	default:
		return digits[:dot] + "." + digits[dot:]
	}
}

// Unit returns the unit of s for a metric in the given unit.
func (s Stat) Unit(metric units.Unit) units.Unit {
	if s.Name == StatRate {
		return units.PerSecond
	}
	return metric
}

// PerRound reports whether s is computed for each round rather than over operations.
func (s Stat) PerRound() bool { return s.Name == StatRate || s.Name == StatValue }

// ID returns the stable ID of the statistic of a metric: fsync.p99, or write_throughput for a metric that
// is a single value.
func (s Stat) ID(metric metrics.Metric) string {
	if s.Name == StatValue {
		return string(metric)
	}
	return string(metric) + "." + s.String()
}
