package units

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// Size is a number of bytes. Its text form has a case-insensitive unit: 2300B, 64MiB, 9GB. KB to TB
// are powers of 1000, and KiB to TiB powers of 1024. A plain number means bytes.
type Size int64

type sizeUnit struct {
	name  string
	bytes int64
}

// sizeUnits are in the order that String prefers.
var sizeUnits = []sizeUnit{
	{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10},
	{"TB", 1e12}, {"GB", 1e9}, {"MB", 1e6}, {"KB", 1e3},
	{"B", 1},
}

// maxSizeText is the longest text of a size, in bytes. It limits the cost of parsing with arbitrary
// precision.
const maxSizeText = 64

// String returns the exact size with the fewest digits, preferring binary units: 1KiB, 64MB, 2300B.
// UnmarshalText reverses it for any size that is not negative.
func (s Size) String() string {
	number := strconv.FormatInt(int64(s), 10)
	unit := "B"
	if s <= 0 {
		return number + unit
	}
	for _, u := range sizeUnits {
		if int64(s)%u.bytes != 0 {
			continue
		}
		if scaled := strconv.FormatInt(int64(s)/u.bytes, 10); len(scaled) < len(number) {
			number = scaled
			unit = u.name
		}
	}
	return number + unit
}

// MarshalText implements encoding.TextMarshaler.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses a size, rounding a fraction such as 1.5GiB to the nearest byte. It rejects a
// negative size, 8 EiB or more, a fraction of a byte and an unknown unit, and then leaves s
// unchanged.
func (s *Size) UnmarshalText(text []byte) error {
	t := strings.TrimSpace(string(text))
	n, err := parseSize(t)
	if err != nil {
		return fmt.Errorf("size %.40q: %w", t, err)
	}
	*s = n
	return nil
}

// parseSize parses a size without surrounding spaces. Its errors are phrases that follow the quoted text.
func parseSize(text string) (Size, error) {
	switch {
	case text == "":
		return 0, fmt.Errorf("is empty; use a number with a unit, such as 64MiB")
	case strings.HasPrefix(text, "-"):
		return 0, fmt.Errorf("is negative; use 0 or more")
	case len(text) > maxSizeText:
		return 0, fmt.Errorf("is longer than %d characters", maxSizeText)
	}
	suffix := strings.TrimLeft(text, "0123456789.")
	number, ok := new(big.Rat).SetString(strings.TrimSuffix(text, suffix))
	if !ok {
		return 0, fmt.Errorf("does not begin with a number; use a number with a unit, such as 64MiB")
	}
	name := cmp.Or(strings.TrimSpace(suffix), "B")
	i := slices.IndexFunc(sizeUnits, func(u sizeUnit) bool { return strings.EqualFold(name, u.name) })
	if i < 0 {
		return 0, fmt.Errorf("has unknown unit %q; use B, KB, MB, GB, TB, KiB, MiB, GiB or TiB", name)
	}
	unit := sizeUnits[i]
	if unit.bytes == 1 && !number.IsInt() {
		return 0, fmt.Errorf("is not a whole number of bytes")
	}
	number.Mul(number, big.NewRat(unit.bytes, 1))
	bytes, err := strconv.ParseInt(number.FloatString(0), 10, 64) // FloatString rounds half up
	if err != nil {
		return 0, fmt.Errorf("is too large; use less than 8EiB")
	}
	return Size(bytes), nil
}

// Human formats the size for display, rounded and in a binary unit: 512 B, 1.5 KiB, 120 MiB.
func (s Size) Human() string {
	value := float64(s)
	unit := "B"
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if value < 1000 {
			break
		}
		value /= 1024
		unit = larger
	}
	decimals := 0
	if value < 100 && unit != "B" {
		decimals = 1
	}
	return strconv.FormatFloat(value, 'f', decimals, 64) + " " + unit
}
