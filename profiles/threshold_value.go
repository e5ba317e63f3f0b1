package profiles

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/suggest"
	"storebench/internal/units"
)

// This file parses and formats the value of a threshold, such as the 10ms of "fsync.p99 < 10ms".

// relativeUnit is the unit of a multiple of the workload's message rate, as in "publish_rate > 1x".
const relativeUnit units.Unit = "x"

// timeUnit is a unit of a duration. It equals 10^exponent × factor seconds.
type timeUnit struct {
	name     string
	exponent int
	factor   float64
}

// timeUnits include both characters for micro: the Latin-1 sign and the Greek letter.
var timeUnits = []timeUnit{
	{"d", 0, 86400}, {"h", 0, 3600}, {"m", 0, 60}, {"min", 0, 60}, {"s", 0, 1}, {"ms", -3, 1},
	{"us", -6, 1}, {"µs", -6, 1}, {"μs", -6, 1}, {"ns", -9, 1},
}

// sizeUnits are those of units.Size. They are case-insensitive.
var sizeUnits = []string{"B", "KB", "MB", "GB", "TB", "KiB", "MiB", "GiB", "TiB"}

// unitWords are the suggestions for a mistyped unit.
var unitWords = []string{
	"ns", "us", "ms", "s", "m", "h", "B", "KB", "MB", "GB", "TB",
	"KiB", "MiB", "GiB", "TiB", "/s", "MB/s", "MiB/s", "%",
}

const (
	// maxValue keeps the text of a value short; nothing measured comes near it.
	maxValue = 1e18
	// maxExactBytes is the limit of the integers that a float64 represents exactly.
	maxExactBytes = 1 << 53
)

// parseValue converts a number and its unit to a base unit: "10" and "ms" become 0.01 and units.Seconds. Its
// errors suggest what to write instead.
func parseValue(number, unit string) (float64, units.Unit, error) {
	switch unit {
	case "":
		return parseScaled(number, "", 0, 1)
	case string(relativeUnit):
		return parseScaled(number, relativeUnit, 0, 1)
	case "%":
		return parseScaled(number, units.Ratio, -2, 1)
	}
	for _, u := range timeUnits {
		if unit == u.name {
			return parseScaled(number, units.Seconds, u.exponent, u.factor)
		}
	}
	base, isRate := strings.CutSuffix(unit, "/s")
	switch {
	case isRate && base == "":
		return parseScaled(number, units.PerSecond, 0, 1)
	case isRate && isSizeUnit(base):
		return parseBytes(number+base, units.BytesPerSecond)
	case isSizeUnit(unit):
		return parseBytes(number+unit, units.Bytes)
	}
	if d, err := units.ParseDuration(number + unit); err == nil { // such as 1h30m or 1w
		return d.Seconds(), units.Seconds, nil
	}
	return 0, "", fmt.Errorf("unknown unit %q; %s", unit, unitHint(unit))
}

// parseScaled returns number × 10^exponent × factor, with the given unit. It parses the exponent with the
// number, so that 10ms is the float64 nearest to 0.01.
func parseScaled(number string, unit units.Unit, exponent int, factor float64) (float64, units.Unit, error) {
	v, err := strconv.ParseFloat(number+"e"+strconv.Itoa(exponent), 64)
	v *= factor
	if err != nil || v > maxValue {
		return 0, "", errors.New("value is too large; use a smaller number")
	}
	return v, unit, nil
}

// parseBytes parses a size such as 64MiB into bytes, and returns it with the given unit.
func parseBytes(text string, unit units.Unit) (float64, units.Unit, error) {
	var s units.Size
	if err := s.UnmarshalText([]byte(text)); err != nil {
		return 0, "", fmt.Errorf("%w; expected a size such as 64MiB", err)
	}
	if s > maxExactBytes {
		return 0, "", errors.New("value is too large; the maximum is 8192TiB")
	}
	return float64(s), unit, nil
}

func isSizeUnit(name string) bool {
	return slices.ContainsFunc(sizeUnits, func(unit string) bool { return strings.EqualFold(name, unit) })
}

// unitHint suggests what to write instead of an unknown unit.
func unitHint(unit string) string {
	if _, per, ok := strings.Cut(unit, "/"); ok && per != "s" {
		return "rates are per second, as in 1000/s or 50MB/s"
	}
	// A single letter gets no suggestion, because it is one edit away from every other letter.
	if len(unit) > 1 {
		if near := suggest.Nearest(unit, unitWords); near != "" {
			return "did you mean " + near + "?"
		}
	}
	return "expected ns, us, ms, s, m, h, d, B to TiB, /s, %, x (times the message rate) or no unit"
}

// formatValue is the exact inverse of parseValue.
func formatValue(v float64, unit units.Unit) string {
	switch unit {
	case units.Seconds:
		return formatSeconds(v)
	case units.Bytes:
		return formatBytes(v)
	case units.BytesPerSecond:
		return formatBytes(v) + "/s"
	case units.PerSecond:
		return formatShifted(v, 0) + "/s"
	case units.Ratio:
		return formatShifted(v, 2) + "%"
	case relativeUnit:
		return formatShifted(v, 0) + string(relativeUnit)
	default:
		return formatShifted(v, 0)
	}
}

// formatSeconds uses the largest unit, up to seconds, in which v is at least 1. From 10 minutes on, it prefers a whole
// number of days, hours or minutes.
func formatSeconds(v float64) string {
	const tenMinutes = 600
	for _, u := range timeUnits {
		if v >= tenMinutes && u.factor > 1 && math.Mod(v, u.factor) == 0 {
			return formatShifted(v/u.factor, 0) + u.name
		}
	}
	switch {
	case v == 0 || v >= 1:
		return formatShifted(v, 0) + "s"
	case v >= 1e-3:
		return formatShifted(v, 3) + "ms"
	case v >= 1e-6:
		return formatShifted(v, 6) + "us"
	default:
		return formatShifted(v, 9) + "ns"
	}
}

// formatBytes formats a size as units.Size does, or with a fraction if that is shorter:
// 2.5MB rather than 2500KB.
func formatBytes(v float64) string {
	best := units.Size(v).String()
	for _, unit := range sizeUnits {
		var unitSize units.Size
		if unitSize.UnmarshalText([]byte("1"+unit)) != nil {
			continue
		}
		text := strconv.FormatFloat(v/float64(unitSize), 'f', -1, 64) + unit
		if len(text) < len(best) && parsesAs(text, units.Size(v)) {
			best = text
		}
	}
	return best
}

// parsesAs reports whether text is exactly the size want.
func parsesAs(text string, want units.Size) bool {
	var got units.Size
	return got.UnmarshalText([]byte(text)) == nil && got == want
}
