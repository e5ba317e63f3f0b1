package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"storebench/results/measure"
)

// Time is a moment with its date.
func Time(at time.Time) string {
	if at.IsZero() {
		return "an unknown time"
	}
	return at.Format("2006-01-02 15:04:05") + " UTC"
}

// Clock is a time of day where a date would only be in the way.
func Clock(at time.Time) string {
	if at.IsZero() {
		return "an unknown time"
	}
	return at.Format("15:04:05")
}

// Duration has three figures; from two minutes on it is as kubectl tells an age: 2m12s, 26h, 9d.
func Duration(d time.Duration) string {
	if d < 2*time.Minute {
		return measure.FormatValue(d.Seconds(), measure.Seconds)
	}
	return duration.HumanDuration(d)
}

// Seconds is a Duration.
func Seconds(s float64) string { return Duration(time.Duration(s * float64(time.Second))) }

// Size is a number of bytes.
func Size(n int64) string { return measure.Size(n).Human() }

// If is a text where something is so, and empty otherwise.
func If(is bool, format string, args ...any) string {
	if !is {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// List is all texts that are not empty, with commas between.
func List(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ", ")
}

// Names are a few names as a person says them.
func Names(list []string) string {
	const most = 6
	if more := len(list) - most; more > 1 {
		return strings.Join(list[:most], ", ") + fmt.Sprintf(" and %d more", more)
	}
	if len(list) < 2 {
		return strings.Join(list, "")
	}
	return strings.Join(list[:len(list)-1], ", ") + " and " + list[len(list)-1]
}
