package cli

import (
	"strings"
	"testing"
	"time"
)

func TestParseStart(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"+30s":                      now.Add(30 * time.Second),
		"2m":                        now.Add(2 * time.Minute),
		"2026-03-01T12:00:05Z":      now.Add(5 * time.Second),
		"2026-03-01T14:00:00+01:00": now.Add(time.Hour),
	} {
		if got, err := parseStart(text, now); err != nil || !got.Equal(want) {
			t.Errorf("parseStart(%q) = %v, %v, want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"":                     "expected a duration from now",
		"soon":                 "expected a duration from now",
		"12:30":                "expected a duration from now",
		"2026-03-01T11:59:48Z": "was 12s ago",
		"-5s":                  "was 5s ago",
		"0s":                   "use a future time",
		"2026-03-03T12:00:00Z": "that is 48h0m0s ahead",
	} {
		if _, err := parseStart(text, now); err == nil || !strings.Contains(err.Error(), want) || exitCode(err) != exitUsage {
			t.Errorf("parseStart(%q) = %v, want a usage error containing %q", text, err, want)
		}
	}
}
