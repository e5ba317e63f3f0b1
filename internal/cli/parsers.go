package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/suggest"
	"storebench/internal/text/units"
)

// parser converts the text of a flag. Its error states the accepted values.
type parser[T any] func(text string) (T, error)

// expected returns the error for a value that was refused, which describes the accepted values. cause is the error of
// package units, or nil. It is kept if the value is ambiguous, because it then shows how to write that value.
func expected(cause error, accepted string) error {
	if errors.Is(cause, units.ErrAmbiguous) {
		return cause
	}
	return errors.New("expected " + accepted)
}

// byteSize parses a positive size, such as 2KiB.
func byteSize(text string) (units.Size, error) {
	size, err := units.ParseSize(text)
	if err != nil || size == 0 {
		return 0, expected(err, "a size in bytes above zero, such as 512, 2KiB, 1MB or 24Gi")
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

// checkUnit rejects an ambiguous size, and a plain number that is too small to be meant as the bytes of a store: 500
// is probably 500GiB. It accepts any other text.
func checkUnit(text string) error {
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

// messageSize parses a positive size up to that of the largest message of a workload.
func messageSize(text string) (units.Size, error) {
	size, err := byteSize(text)
	if size > workload.MaxMessageSize {
		return 0, fmt.Errorf("expected at most %v, the largest max_payload that nats-server recommends",
			workload.MaxMessageSize)
	}
	return size, err
}

// messageRate parses a rate such as "5k msg/s".
func messageRate(text string) (float64, error) {
	rate, err := units.ParseRate(text)
	if err != nil || rate <= 0 || rate > workload.MaxRate {
		return 0, expected(err, "msg/s above zero and up to 100M, such as 5000, 5k or 1.5M")
	}
	return rate, nil
}

// getRate parses a rate of gets, which may be zero.
func getRate(text string) (float64, error) {
	rate, err := units.ParseRate(text)
	if err != nil || rate < 0 || rate > workload.MaxRate {
		return 0, expected(err, "gets/s up to 100M, such as 30 or 5k")
	}
	return rate, nil
}

// positiveNumber parses a number above zero, which may be fractional.
func positiveNumber(text string) (float64, error) {
	number, err := units.ParseNumber(text)
	if err != nil || number <= 0 || number > math.MaxInt32 {
		return 0, expected(err, "a number above zero, such as 1 or 2.5")
	}
	return number, nil
}

// syncInterval parses "default", "always" or a duration. As in nats.conf, a bare number is seconds.
func syncInterval(text string) (*workload.SyncInterval, error) {
	text = strings.ToLower(text)
	d, err := parseDuration(text)
	if errors.Is(err, units.ErrAmbiguous) {
		return nil, err
	}
	if err == nil {
		text = d.String()
	}
	interval := new(workload.SyncInterval)
	err = interval.UnmarshalText([]byte(text))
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
	if units.IsBare(text) {
		text += "s"
	}
	d, err := units.ParseDuration(text)
	if err != nil {
		return 0, expected(err, "seconds or a duration with a unit, such as 90, 90s, 5m or 1h")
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

// anyWholeNumber parses a whole number whose range the command checks.
func anyWholeNumber(text string) (int, error) {
	number, err := units.ParseCount(text)
	return int(number), err
}

// wholeNumber returns a parser of whole numbers from low to high, inclusive.
func wholeNumber(low, high int) parser[int] {
	return func(text string) (int, error) {
		number, err := units.ParseCount(text)
		if err != nil || number < int64(low) || number > int64(high) {
			return 0, expected(err, fmt.Sprintf("a whole number from %d to %s", low, units.Comma(int64(high))))
		}
		return int(number), nil
	}
}

// The parsers of --concurrency and --io-semaphore.
var (
	concurrency   = wholeNumber(1, engine.MaxConcurrency)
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
	const maxFraction = 1e4
	fraction, err := units.ParsePercentage(text)
	if err != nil || fraction < 0 || fraction >= maxFraction {
		return nil, expected(err, "a percentage such as 20%")
	}
	return &fraction, nil
}

// parseReserve parses a size, or a percentage of the volume. A size of 0 also permits a thin pool whose free space is
// unknown.
func parseReserve(text string) (runner.Reserve, error) {
	if strings.HasSuffix(text, "%") {
		fraction, err := units.ParsePercentage(text)
		if err != nil || fraction <= 0 || fraction >= 1 {
			return runner.Reserve{}, expected(err, "a percentage between 0% and 100%")
		}
		return runner.Reserve{Fraction: fraction}, nil
	}
	size, err := units.ParseSize(text)
	if err != nil {
		return runner.Reserve{}, expected(err, "a size such as 1GiB, or a percentage such as 5%")
	}
	return runner.Reserve{Bytes: int64(size)}, checkUnit(text)
}
