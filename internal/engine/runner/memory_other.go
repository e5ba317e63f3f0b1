//go:build !linux

package runner

// peakMemory returns 0: it is implemented on Linux only.
func peakMemory() int64 { return 0 }

// FreeMemory returns 0, for unknown: it is implemented on Linux only.
func FreeMemory() int64 { return 0 }
