package cli

import (
	"time"
)

// longestWait is how far ahead a run may begin: what is further is a mistake.
const longestWait = 24 * time.Hour

// parseStart reads when a run is to begin: a time with its zone, or how long from now. A time
// of day alone would be another moment on machines of other zones.
func parseStart(text string, now time.Time) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if after, isDuration := time.ParseDuration(text); isDuration == nil {
		at, err = now.Add(after), nil
	}
	ahead := at.Sub(now).Round(time.Second / 10)
	switch {
	case err != nil:
		return at, usagef("--start-at %q: write a duration from now such as +30s, or a time with its zone such as %s", text, now.Add(time.Minute).UTC().Format(time.RFC3339))
	case ahead <= 0:
		return at, usagef("--start-at %s: this moment was %v ago by this machine's clock: name one ahead, such as +30s", text, -ahead)
	case ahead > longestWait:
		return at, usagef("--start-at %s: that is %v ahead, and a run waits for %v at most", text, ahead, longestWait)
	}
	return at.Round(0), nil // of the wall clock, which machines have in common
}
