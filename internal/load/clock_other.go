//go:build !linux

package load

// newPreciseClock falls back to Go timers on systems other than Linux.
func newPreciseClock() Clock { return NewTimerClock() }
