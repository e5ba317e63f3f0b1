package cli

import "time"

// maxStartDelay bounds --start-at; a later time is probably a mistake.
const maxStartDelay = 24 * time.Hour

// parseStart parses --start-at: a duration from now or an RFC 3339 time. The zone is required,
// because the machines may be in different ones.
func parseStart(text string, now time.Time) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if after, durationErr := time.ParseDuration(text); durationErr == nil {
		at, err = now.Add(after), nil
	}
	ahead := at.Sub(now).Round(time.Second / 10)
	switch {
	case err != nil:
		return at, usagef("--start-at %q: expected a duration from now such as +30s, or a time with its zone such as %s", text, now.Add(time.Minute).UTC().Format(time.RFC3339))
	case ahead <= 0:
		return at, usagef("--start-at %s: that was %v ago by this machine's clock; use a future time, such as +30s", text, -ahead)
	case ahead > maxStartDelay:
		return at, usagef("--start-at %s: that is %v ahead, and the maximum is %v", text, ahead, maxStartDelay)
	}
	return at.Round(0), nil // strips the monotonic reading: machines share only the wall clock
}
