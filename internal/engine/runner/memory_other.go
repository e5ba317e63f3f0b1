//go:build !linux

package runner

// peakMemory is known on Linux only.
func peakMemory() int64 { return 0 }

// FreeMemory is known on Linux only.
func FreeMemory() int64 { return 0 }
