package profiles

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/suggest"
	"storebench/internal/units"
)

// demandUnit is the unit of a bound that is a multiple of the workload's message rate, as in "publish_rate > 1x".
const demandUnit units.Unit = "x"

// timeUnit is a unit of a duration: seconds × 10^exponent × times.
type timeUnit struct {
	name     string
	exponent int
	times    float64
}

// timeUnits include both characters for micro: the Latin-1 sign and the Greek letter.
var timeUnits = []timeUnit{
	{"h", 0, 3600}, {"m", 0, 60}, {"min", 0, 60}, {"s", 0, 1}, {"ms", -3, 1},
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
	// maxBound keeps a bound's text short; nothing measured comes near it.
	maxBound = 1e18
	// maxExactBytes is the limit of the integers that a float64 represents exactly.
	maxExactBytes = 1 << 53
)

// boundError describes an invalid bound and how to fix it.
type boundError struct{ reason, hint string }

// parseBound converts a number and its unit to base units.
func parseBound(number, unit string) (float64, units.Unit, *boundError) {
	if unit == "" {
		return scaledBound(number, "", 0, 1)
	}
	if unit == string(demandUnit) {
		return scaledBound(number, demandUnit, 0, 1)
	}
	if unit == "%" {
		return scaledBound(number, units.Ratio, -2, 1)
	}
	for _, u := range timeUnits {
		if unit == u.name {
			return scaledBound(number, units.Seconds, u.exponent, u.times)
		}
	}
	base, isRate := strings.CutSuffix(unit, "/s")
	switch {
	case isRate && base == "":
		return scaledBound(number, units.PerSecond, 0, 1)
	case isRate && isSizeUnit(base):
		return bytesBound(number+base, units.BytesPerSecond)
	case isSizeUnit(unit):
		return bytesBound(number+unit, units.Bytes)
	}
	return 0, "", &boundError{fmt.Sprintf("unknown unit %q", unit), unitHint(unit)}
}

// scaledBound returns number × 10^exponent × times. It parses the exponent with the number, so
// that 10ms is the float64 nearest to 0.01.
func scaledBound(number string, unit units.Unit, exponent int, times float64) (float64, units.Unit, *boundError) {
	v, err := strconv.ParseFloat(number+"e"+strconv.Itoa(exponent), 64)
	if v *= times; err != nil || v > maxBound {
		return 0, "", &boundError{"value is too large", "use a smaller number"}
	}
	return v, unit, nil
}

// bytesBound parses a size such as 64MiB into bytes, and returns it with the given unit.
func bytesBound(text string, unit units.Unit) (float64, units.Unit, *boundError) {
	var s units.Size
	if err := s.UnmarshalText([]byte(text)); err != nil {
		return 0, "", &boundError{err.Error(), "expected a size such as 64MiB"}
	}
	if s > maxExactBytes {
		return 0, "", &boundError{"value is too large", "the maximum is 8192TiB"}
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
	// Any two single letters are one edit apart.
	if len(unit) > 1 {
		if near := suggest.Nearest(unit, unitWords); near != "" {
			return "did you mean " + near + "?"
		}
	}
	return "expected ns, us, ms, s, m, h, B to TiB, /s, %, x (times the message rate) or no unit"
}

// formatBound is the exact inverse of parseBound.
func formatBound(v float64, unit units.Unit) string {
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
	case demandUnit:
		return formatShifted(v, 0) + string(demandUnit)
	default:
		return formatShifted(v, 0)
	}
}

// formatSeconds uses the largest unit, up to seconds, in which v is at least 1.
func formatSeconds(v float64) string {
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
		var one, back units.Size
		if one.UnmarshalText([]byte("1"+unit)) != nil {
			continue
		}
		text := strconv.FormatFloat(v/float64(one), 'f', -1, 64) + unit
		if len(text) < len(best) && back.UnmarshalText([]byte(text)) == nil && back == units.Size(v) {
			best = text
		}
	}
	return best
}
