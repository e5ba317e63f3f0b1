package runner

import (
	"github.com/prometheus/procfs"

	"storebench/internal/sys/linux"
)

// peakMemory returns the peak RSS of this process in bytes (VmHWM). The rusage that the parent
// gets would start at the parent's own peak, which survives exec.
func peakMemory() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	status, err := self.NewStatus()
	if err != nil {
		return 0
	}
	return int64(status.VmHWM)
}

// FreeMemory returns the bytes of memory available to this process, or 0 if unknown.
func FreeMemory() int64 { return linux.Host.AvailableMemory() }
