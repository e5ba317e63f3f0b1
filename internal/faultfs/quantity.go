package faultfs

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"storebench/results/measure"
)

// parseSize reads a size above 0. It takes a unit: a plain number counts operations.
func parseSize(text string) (size measure.Size, err error) {
	if err = size.UnmarshalText([]byte(text)); err == nil && (size == 0 || !strings.ContainsAny(text, "bB")) {
		err = fmt.Errorf("size %q: want a number above 0 with a unit, such as 100MB or 64KiB", text)
	}
	return size, err
}

// parseDuration reads a duration of at least least and at most MaxDelay.
func parseDuration(text string, least time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("duration %q: want a number with a unit, such as 20ms or 5s", text)
	}
	if d < least || d > MaxDelay {
		return 0, fmt.Errorf("duration %q: want %v to %v", text, least, MaxDelay)
	}
	return d, nil
}

// parseCount reads a whole number from 1 to most.
func parseCount(text string, most int64) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("number %q: want a whole number from 1 to %d", text, most)
	}
	return n, nil
}

var errWords = errors.New("words missing or left over")
