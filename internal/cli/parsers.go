package cli

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/internal/suggest"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
)

// parser converts the text of a flag. Its error states the accepted values.
type parser[T any] func(text string) (T, error)

// The patterns of a number.
const (
	groupedNumber = `[1-9]\d{0,2}(?:[,_]\d{3})+(?:\.\d+)?` // 10,000 or 1_000.5
	plainNumber   = `\d*\.?\d+`                            // 10000, 1.5 or .5
)

// quantity matches a number, with optional thousands separators, and its suffix.
var quantity = regexp.MustCompile(`^(` + groupedNumber + `|` + plainNumber + `) *(\D*)$`)

// splitQuantity splits text such as "1,024 KiB" into its number without separators, and its suffix.
func splitQuantity(text string) (digits, suffix string, ok bool) {
	match := quantity.FindStringSubmatch(text)
	if match == nil {
		return "", "", false
	}
	digits = strings.NewReplacer(",", "", "_", "").Replace(match[1])
	return digits, match[2], true
}

// exponentBySuffix translates the suffix of a number to scientific notation.
var exponentBySuffix = map[string]string{"": "", "k": "e3", "K": "e3", "M": "e6"}

// parseNumber parses a number from 0 to math.MaxInt32, such as 5000, 5k, 1.5M, 10,000 or 10_000. It rejects
// 5m, which could mean milli or per minute.
func parseNumber(text string) (number float64, ok bool) {
	digits, suffix, ok := splitQuantity(text)
	exponent, knownSuffix := exponentBySuffix[suffix]
	if !ok || !knownSuffix {
		return 0, false
	}
	number, err := strconv.ParseFloat(digits+exponent, 64)
	return number, err == nil && number <= math.MaxInt32
}

// bitUnit matches units of bits, such as Gb and Gib. An all-lowercase unit such as gb is taken as bytes.
var bitUnit = regexp.MustCompile(`^[A-Z]i?b$`)

// parseSize parses a positive size: 512, 1kb, 1K, 2KiB, "1 MiB", 9GB or 24Gi. Units with an i
// are powers of 1024 and the others powers of 1000. It rejects units of bits, such as Gb.
func parseSize(text string) (size units.Size, ok bool) {
	digits, unit, ok := splitQuantity(text)
	if bitUnit.MatchString(unit) {
		return 0, false
	}
	unit = strings.TrimSuffix(strings.ToUpper(unit), "B") + "B" // k, K, kb and KB all become KB
	err := size.UnmarshalText([]byte(digits + unit))
	return size, ok && err == nil && size > 0
}

// byteSize parses a positive size, such as 2KiB.
func byteSize(text string) (units.Size, error) {
	size, ok := parseSize(text)
	if !ok {
		return 0, errors.New("expected a size in bytes above zero, such as 512, 2KiB, 1MB or 24Gi")
	}
	return size, nil
}

// storageSize parses the size of a store or of free space.
func storageSize(text string) (units.Size, error) {
	size, err := byteSize(text)
	if err != nil {
		return 0, err
	}
	return size, checkUnit(text)
}

// checkUnit rejects a plain number that is too small to be meant as the bytes of a store: 500 is probably 500GiB.
func checkUnit(text string) error {
	const minPlainBytes = 1_000_000
	_, unit, _ := splitQuantity(text)
	size, isSize := parseSize(text)
	if isSize && unit == "" && size < minPlainBytes {
		return fmt.Errorf("the size needs a unit, as in %dGiB", int64(size))
	}
	return nil
}

// messageSize parses a positive size up to that of the largest message of a workload.
func messageSize(text string) (units.Size, error) {
	size, err := byteSize(text)
	if size > workload.MaxMessageSize {
		return 0, fmt.Errorf("expected at most %v, the largest max_payload that nats-server recommends",
			workload.MaxMessageSize)
	}
	return size, err
}

// perSecond matches the optional unit of a message rate.
var perSecond = regexp.MustCompile(` *(msgs?)?/s(ec)?$`)

// messageRate parses a rate such as "5k msg/s".
func messageRate(text string) (float64, error) {
	rate, ok := parseNumber(perSecond.ReplaceAllString(text, ""))
	if !ok || rate == 0 || rate > workload.MaxRate {
		return 0, errors.New("expected msg/s above zero and up to 100M, such as 5000, 5k or 1.5M")
	}
	return rate, nil
}

// getRate parses a rate of gets, which may be zero.
func getRate(text string) (float64, error) {
	rate, ok := parseNumber(perSecond.ReplaceAllString(text, ""))
	if !ok || rate > workload.MaxRate {
		return 0, errors.New("expected gets/s up to 100M, such as 30 or 5k")
	}
	return rate, nil
}

// positiveNumber parses a number above zero, which may be fractional.
func positiveNumber(text string) (float64, error) {
	number, ok := parseNumber(text)
	if !ok || number == 0 {
		return 0, errors.New("expected a number above zero, such as 1 or 2.5")
	}
	return number, nil
}

// syncInterval parses "default", "always" or a duration. As in nats.conf, a bare number is seconds.
func syncInterval(text string) (*workload.SyncInterval, error) {
	if d, err := parseDuration(text); err == nil {
		text = d.String()
	}
	interval := new(workload.SyncInterval)
	err := interval.UnmarshalText([]byte(strings.ToLower(text)))
	return interval, err
}

// cipherName accepts none, or a value of cipher in nats.conf.
func cipherName(text string) (string, error) {
	if strings.EqualFold(text, "chachapoly") {
		return workload.CipherChaCha, nil
	}
	return oneOf(workload.CipherNone, workload.CipherChaCha, workload.CipherAES)(text)
}

// parseDuration parses a duration such as "5 min". A bare number is seconds.
func parseDuration(text string) (time.Duration, error) {
	text = strings.NewReplacer(" ", "", "min", "m", "sec", "s").Replace(text)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	d, err := units.ParseDuration(text)
	if err != nil {
		return 0, errors.New("expected seconds or a duration with a unit, such as 90, 90s, 5m or 1h")
	}
	return d, nil
}

// runDuration parses the duration of a run.
func runDuration(text string) (time.Duration, error) {
	d, err := parseDuration(text)
	if err == nil && d < profiles.MinDuration {
		err = fmt.Errorf("expected at least %v", profiles.MinDuration)
	}
	return d, err
}

// wholeNumber returns a parser of whole numbers from low to high, inclusive.
func wholeNumber(low, high int) parser[int] {
	return func(text string) (int, error) {
		number, ok := parseNumber(text)
		isWhole := ok && number == math.Trunc(number)
		if !isWhole || number < float64(low) || number > float64(high) {
			return 0, fmt.Errorf("expected a whole number from %d to %s", low, units.Comma(int64(high)))
		}
		return int(number), nil
	}
}

// The parsers of --concurrency and --io-semaphore.
var (
	concurrency   = wholeNumber(1, 1024)
	semaphoreSize = wholeNumber(workload.MinSemaphore, workload.MaxSemaphore)
)

// oneOf returns a parser that accepts one of the choices, ignoring case.
func oneOf(choices ...string) parser[string] {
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

// nonEmpty rejects an empty value, as from an unset shell variable.
func nonEmpty(text string) (string, error) {
	if text == "" {
		return "", errors.New("empty value; set it or omit the flag")
	}
	return text, nil
}

// serverVersion accepts a supported nats-server version.
func serverVersion(text string) (string, error) {
	if natsfs.ValidateVersion(text) != nil || natsfs.TooOld(text) {
		return "", errors.New("expected a nats-server version, 2.10 or newer, such as 2.12 or 2.12.14")
	}
	return text, nil
}

// percentage parses a percentage such as 20% as a fraction. It returns a pointer so that 0% differs from a
// flag that was not given.
func percentage(text string) (*float64, error) {
	const maxPercent = 1e6
	number, isPercent := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(number, 64)
	inRange := percent >= 0 && percent < maxPercent // false for NaN
	if err != nil || !isPercent || !inRange {
		return nil, errors.New("expected a percentage such as 20%")
	}
	return new(percent / 100), nil
}

// parseReserve parses a size, or a percentage of the volume.
func parseReserve(text string) (runner.Reserve, error) {
	if number, isPercent := strings.CutSuffix(text, "%"); isPercent {
		percent, err := strconv.ParseFloat(number, 64)
		inRange := percent > 0 && percent < 100 // false for NaN
		if err != nil || !inRange {
			return runner.Reserve{}, errors.New("expected a percentage between 0% and 100%")
		}
		return runner.Reserve{Fraction: percent / 100}, nil
	}
	size, ok := parseSize(text)
	if !ok {
		return runner.Reserve{}, errors.New("expected a size above zero such as 1GiB, or a percentage such as 5%")
	}
	return runner.Reserve{Bytes: int64(size)}, checkUnit(text)
}
