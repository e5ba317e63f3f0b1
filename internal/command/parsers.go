package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/results/volumetype"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/suggest"
	"storebench/internal/text/units"
)

// Parser converts the text of a flag. Its error states the accepted values.
type Parser[T any] func(text string) (T, error)

// Expected returns the error for a value that was refused, which describes the accepted values. cause is the error of
// package units, or nil. It is kept if the value is ambiguous, because it then shows how to write that value.
func Expected(cause error, accepted string) error {
	if errors.Is(cause, units.ErrAmbiguous) {
		return cause
	}
	return errors.New("expected " + accepted)
}

// ByteSize parses a positive size, such as 2KiB.
func ByteSize(text string) (units.Size, error) {
	size, err := units.ParseSize(text)
	if err != nil || size == 0 {
		return 0, Expected(err, "a size in bytes above zero, such as 512, 2KiB, 1MB or 24Gi")
	}
	return size, nil
}

// StorageSize parses the size of a store or of free space.
func StorageSize(text string) (units.Size, error) {
	size, err := ByteSize(text)
	if err != nil {
		return 0, err
	}
	return size, CheckUnit(text)
}

// CheckUnit rejects an ambiguous size, and a plain number that is too small to be meant as the bytes of a store: 500
// is probably 500GiB. It accepts any other text.
func CheckUnit(text string) error {
	const minPlainBytes = 1_000_000
	size, err := units.ParseSize(text)
	switch {
	case errors.Is(err, units.ErrAmbiguous):
		return err
	case units.IsBare(text) && size > 0 && size < minPlainBytes:
		return fmt.Errorf("the size needs a unit, as in %dGiB", int64(size))
	}
	return nil
}

// ParseDuration parses a duration such as "5 min". A bare number is seconds.
func ParseDuration(text string) (time.Duration, error) {
	if units.IsBare(text) {
		text += "s"
	}
	d, err := units.ParseDuration(text)
	if err != nil {
		return 0, Expected(err, "seconds or a duration with a unit, such as 90, 90s, 5m or 1h")
	}
	return d, nil
}

// AnyWholeNumber parses a whole number whose range the command checks.
func AnyWholeNumber(text string) (int, error) {
	number, err := units.ParseCount(text)
	return int(number), err
}

// OneOf returns a parser that accepts one of the choices, ignoring case.
func OneOf(choices ...string) Parser[string] {
	return func(text string) (string, error) {
		text = strings.ToLower(text)
		if slices.Contains(choices, text) {
			return text, nil
		}
		last := len(choices) - 1
		return "", fmt.Errorf("expected %s or %s%s",
			strings.Join(choices[:last], ", "), choices[last], suggest.Hint(text, choices))
	}
}

// WholeNumber returns a parser of whole numbers from low to high, inclusive.
func WholeNumber(low, high int) Parser[int] {
	return func(text string) (int, error) {
		number, err := units.ParseCount(text)
		if err != nil || number < int64(low) || number > int64(high) {
			return 0, Expected(err, fmt.Sprintf("a whole number from %d to %s", low, units.Comma(int64(high))))
		}
		return int(number), nil
	}
}

// NonEmpty rejects an empty value, as from an unset shell variable.
func NonEmpty(text string) (string, error) {
	if text == "" {
		return "", errors.New("empty value; set it or omit the flag")
	}
	return text, nil
}

// Percentage parses a percentage such as 20% as a fraction. It returns a pointer so that 0% differs from a
// flag that was not given.
func Percentage(text string) (*float64, error) {
	const maxFraction = 1e4
	fraction, err := units.ParsePercentage(text)
	if err != nil || fraction < 0 || fraction >= maxFraction {
		return nil, Expected(err, "a percentage such as 20%")
	}
	return &fraction, nil
}

// CheckSameVendor returns a usage error if the types of a volume and of an instance are from different vendors.
func CheckSameVendor(volumeType, instanceType string) error {
	t, unknownErr := volumetype.Find(volumeType)
	instance, listed := volumetype.FindInstance(instanceType)
	if unknownErr != nil || !listed || t.Vendor == instance.Vendor {
		return nil
	}
	return cmderr.Usagef("%s is a volume type of %s, but %s is an instance type of %s: change --volume-type or --instance-type",
		t.Name, t.Vendor, instance.Name, instance.Vendor)
}
