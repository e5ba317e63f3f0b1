package units

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// FormatValue formats a value with up to three significant figures and a scaled unit, such as 4 s.
func FormatValue(x float64, unit Unit) string {
	number, scaled, found := strings.Cut(FormatFixed(x, unit), " ")
	number = trimZeros(number)
	if found {
		number += " " + scaled
	}
	return number
}

// trimZeros removes trailing zeros after a decimal point.
func trimZeros(number string) string {
	if !strings.Contains(number, ".") {
		return number
	}
	return strings.TrimRight(strings.TrimRight(number, "0"), ".")
}

// FormatFixed is FormatValue with trailing zeros, such as 4.00 s, for tables.
func FormatFixed(x float64, unit Unit) string {
	switch unit {
	case Seconds:
		return formatSeconds(x)
	case Bytes:
		return Size(min(max(x, 0), maxBytes)).Human()
	case BytesPerSecond: // decimal, as in data sheets
		return Number(x/1e6) + " MB/s"
	case PerSecond:
		return Number(x) + "/s"
	case Ratio:
		return Number(RoundSignificant(100*x, 3)) + "%"
	}
	return Number(x)
}

// formatSeconds formats a duration: 0, 950 ns, 12.3 µs, 4.56 ms, 1.23 s, 12 min.
func formatSeconds(s float64) string {
	switch a := math.Abs(s); {
	case a == 0:
		return "0"
	case a < 999.5e-9:
		return Significant(s*1e9) + " ns"
	case a < 999.5e-6:
		return Significant(s*1e6) + " µs"
	case a < 999.5e-3:
		return Significant(s*1e3) + " ms"
	case a < 600:
		return Significant(s) + " s"
	}
	return Number(s/60) + " min"
}

// maxBytes keeps a size from an untrusted file within int64.
const maxBytes = 1 << 62

// Significant formats x with three significant figures and no exponent.
func Significant(x float64) string {
	if x == 0 || math.IsNaN(x) || math.IsInf(x, 0) {
		return "0"
	}
	// Round first, so that 99.96 has as many digits as 100.
	rounded, err := strconv.ParseFloat(strconv.FormatFloat(x, 'e', 2, 64), 64)
	if err != nil {
		return "0"
	}
	digits := 2 - int(math.Floor(math.Log10(math.Abs(rounded))))
	return strconv.FormatFloat(x, 'f', max(0, min(maxDecimals, digits)), 64)
}

// maxDecimals caps the digits after the decimal point.
const maxDecimals = 6

// Number formats x with thousands separators, rounded to an integer from 100 on.
func Number(x float64) string {
	if math.Abs(x) < 99.5 {
		return trimZeros(Significant(x))
	}
	return Comma(int64(math.Round(x)))
}

// Plural formats a count with its noun: 1 round, 2,000 rounds.
func Plural[N int | int64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Comma(int64(n)) + " " + noun
}

// Comma formats an integer with thousands separators: 2,000.
func Comma(n int64) string {
	text := strconv.FormatInt(n, 10)
	first := 0
	if n < 0 {
		first = 1
	}
	for i := len(text) - 3; i > first; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// FormatParameter formats a parameter value for display: 2000, 4s and 1KiB become 2,000, 4 s and 1
// KiB. A size with more than four digits is rounded. Anything but an integer, a size or a single-unit
// duration is returned unchanged.
func FormatParameter(value string) string {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return Comma(n)
	}
	if at := strings.IndexFunc(value, unicode.IsLetter); at > 0 {
		if _, err := time.ParseDuration(value); err == nil && strings.IndexFunc(value[at:], unicode.IsDigit) < 0 {
			return value[:at] + " " + value[at:]
		}
	}
	var size Size
	digits := strings.TrimRight(value, "KMGTiB")
	if size.UnmarshalText([]byte(value)) != nil || digits == value {
		return value
	}
	if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
		if n > 9999 {
			return FormatValue(float64(size), Bytes)
		}
		digits = Comma(n)
	}
	return digits + " " + strings.TrimLeft(value, "0123456789.")
}

// RoundSignificant rounds x to the given number of significant digits.
func RoundSignificant(x float64, digits int) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64) // FormatFloat wrote it
	return rounded
}

// RoundDown rounds a positive x down to two significant digits.
func RoundDown(x float64) float64 {
	const roundingError = 1e-9
	unit := math.Pow(10, math.Floor(math.Log10(x))-1)
	return math.Floor(x/unit+roundingError) * unit
}
