//go:build !linux

package sysinfo

import (
	"runtime"

	"storebench/results"
)

// Host describes this machine, omitting its hostname. The kernel version and the
// memory size are read on Linux only.
func Host() results.Host {
	return results.Host{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU()}
}
