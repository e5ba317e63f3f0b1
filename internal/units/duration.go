package units

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Duration is a time.Duration whose text form is "1.5s".
type Duration time.Duration

// String returns the duration as "1.5s", "2m" or "1h30m".
func (d Duration) String() string {
	s := time.Duration(d).String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// longUnits matches the years, weeks and days with which the nats CLI begins a duration.
var longUnits = regexp.MustCompile(`^(?:([\d.]+)y)?(?:([\d.]+)w)?(?:([\d.]+)d)?`)

// ParseDuration is time.ParseDuration with the units y (365 days), w and d, as in 1y2d3h0m0s.
func ParseDuration(text string) (time.Duration, error) {
	match := longUnits.FindStringSubmatch(text)
	prefix := match[0]
	if prefix == "" {
		return time.ParseDuration(text)
	}
	days := 0.0
	for i, daysPerUnit := range []float64{365, 7, 1} { // in the order of the groups of longUnits
		count, err := strconv.ParseFloat(cmp.Or(match[i+1], "0"), 64)
		if err != nil {
			return 0, err
		}
		days += count * daysPerUnit
	}
	// time.ParseDuration adds up repeated units, so 2d3h can become 48h3h.
	hours := strconv.FormatFloat(24*days, 'f', -1, 64) + "h"
	return time.ParseDuration(hours + text[len(prefix):])
}

// UnmarshalText accepts the syntax of ParseDuration, but always requires a unit.
func (d *Duration) UnmarshalText(text []byte) error {
	s := strings.TrimSpace(string(text))
	// ParseFloat also accepts words such as "inf", which lack more than a unit.
	if _, err := strconv.ParseFloat(s, 64); err == nil && strings.ContainsAny(s, "0123456789") {
		return fmt.Errorf("duration %q has no unit; use %q for seconds", s, s+"s")
	}
	v, err := ParseDuration(s)
	if err != nil {
		return fmt.Errorf("invalid duration %q; use a number with a unit, such as 1.5s, 2m or 7d", s)
	}
	*d = Duration(v)
	return nil
}

// FromSeconds converts seconds to a time.Duration.
func FromSeconds(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}
