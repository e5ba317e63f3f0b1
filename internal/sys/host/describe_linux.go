package host

import (
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"storebench/results/system"
)

// Describe describes this machine, omitting its hostname.
func Describe() system.Host {
	h := system.Host{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU(), Memory: TotalMemory(), Limits: Limits(), Writeback: writebackSettings()}
	var uts unix.Utsname
	if unix.Uname(&uts) == nil {
		h.Kernel = unix.ByteSliceToString(uts.Release[:])
	}
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo") // the model is optional
	if m := modelName.FindSubmatch(cpuinfo); m != nil {
		h.CPUModel = string(m[1])
	}
	return h
}

var modelName = regexp.MustCompile(`(?m)^model name\s*: *(.+)$`)

// writebackSettings returns the sysctls that determine when dirty pages reach the disk.
func writebackSettings() map[string]int64 {
	settings := map[string]int64{}
	for _, name := range []string{"dirty_expire_centisecs", "dirty_writeback_centisecs", "dirty_background_ratio", "dirty_background_bytes", "dirty_ratio", "dirty_bytes"} {
		text, _ := os.ReadFile("/proc/sys/vm/" + name) // a missing sysctl is omitted
		if value, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
			settings[name] = value
		}
	}
	return settings
}
