// Package linux reads information about processes and cgroups from /proc and /sys, and limits memory. It hides the
// differences between cgroup v1, v2 and hybrid systems.
//
// Nothing is cached. Unavailable values are 0 unless an error is returned. On other operating
// systems, all values are unavailable.
package linux

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Kernel holds the mount points of procfs and sysfs.
type Kernel struct{ Proc, Sys string }

// Host is the kernel of this machine.
var Host = Kernel{Proc: "/proc", Sys: "/sys"}

// AvailableMemory returns the bytes that this process can still allocate, given the machine's
// available memory and its cgroup limits. It returns 0 if unknown, and at least 1 otherwise.
func (k Kernel) AvailableMemory() int64 {
	available := int64(0)
	if fs, err := procfs.NewFS(k.Proc); err == nil {
		if info, err := fs.Meminfo(); err == nil && info.MemAvailableBytes != nil {
			available = int64(*info.MemAvailableBytes)
		}
	}
	groups, err := k.Cgroups()
	if err != nil {
		return available
	}
	for _, g := range groups.Memory {
		m := g.Memory()
		if m.Limit <= 0 {
			continue
		}
		left := max(1, m.Limit-m.Used+m.PageCache)
		if available == 0 || left < available {
			available = left
		}
	}
	return available
}

// ReadString returns the trimmed contents of a file, or "" if it cannot be read.
func ReadString(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// ReadFields parses a file of "name number" lines.
func ReadFields(file string) map[string]int64 {
	fields := map[string]int64{}
	for line := range strings.Lines(ReadString(file)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			fields[name] = n
		}
	}
	return fields
}

// parseInt parses an integer. It returns 0 for "max" and other non-numbers.
func parseInt(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// procPath returns a path below /proc/PID. process is a PID or "self".
func (k Kernel) procPath(process string, names ...string) string {
	return filepath.Join(append([]string{k.Proc, process}, names...)...)
}
