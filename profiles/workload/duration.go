package workload

import (
	"errors"
	"fmt"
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

// UnmarshalText accepts the syntax of time.ParseDuration, but always requires a unit.
func (d *Duration) UnmarshalText(text []byte) error {
	s := strings.TrimSpace(string(text))
	if _, err := strconv.ParseFloat(s, 64); err == nil && strings.ContainsAny(s, "0123456789") {
		return fmt.Errorf("duration %q has no unit; use %q for seconds", s, s+"s")
	}
	v, err := time.ParseDuration(s)
	if err != nil {
		return fmt.Errorf("invalid duration %q; use a number with a unit, such as 1.5s, 300ms or 2m", s)
	}
	*d = Duration(v)
	return nil
}

// SyncInterval is nats-server's sync_interval: a duration or SyncAlways. 0 is DefaultSyncInterval.
type SyncInterval time.Duration

// SyncAlways makes every write wait for an fsync.
const SyncAlways SyncInterval = -1

// Period returns the time between two periodic syncs of a store. They also run with SyncAlways.
func (s SyncInterval) Period() time.Duration {
	if s <= 0 {
		return DefaultSyncInterval
	}
	return time.Duration(s)
}

// String returns the value as in nats.conf, such as 2m or always.
func (s SyncInterval) String() string {
	if s == SyncAlways {
		return "always"
	}
	return Duration(s.Period()).String()
}

// MarshalText implements encoding.TextMarshaler.
func (s SyncInterval) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText accepts always, default, or a duration of at least 1 ms.
func (s *SyncInterval) UnmarshalText(text []byte) error {
	switch d, err := time.ParseDuration(string(text)); {
	case string(text) == "always":
		*s = SyncAlways
	case string(text) == "default", d == DefaultSyncInterval:
		*s = 0
	case err != nil || d < time.Millisecond:
		return errors.New("expected default, always, or a duration of at least 1ms, such as 10s")
	default:
		*s = SyncInterval(d)
	}
	return nil
}
