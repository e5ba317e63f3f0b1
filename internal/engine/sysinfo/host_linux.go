package sysinfo

import (
	"runtime"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/host"
	"storebench/results"
)

// Host describes this machine without its name.
func Host() results.Host {
	seen := host.Own()
	h := results.Host{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), Limits: seen.Limits, Clock: seen.Clock}
	var uts unix.Utsname
	if unix.Uname(&uts) == nil {
		h.Kernel = unix.ByteSliceToString(uts.Release[:])
	}
	if seen.Memory != nil {
		h.Memory = seen.Memory.Total
	}
	return h
}
