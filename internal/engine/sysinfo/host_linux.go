package sysinfo

import (
	"runtime"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/host"
	"storebench/results"
)

// Host describes this machine without its name.
func Host() results.Host {
	facts := host.Counters()
	h := results.Host{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), Limits: facts.Limits, Clock: host.Clock()}
	var uts unix.Utsname
	if unix.Uname(&uts) == nil {
		h.Kernel = unix.ByteSliceToString(uts.Release[:])
	}
	if facts.Memory != nil {
		h.Memory = facts.Memory.Total
	}
	return h
}
