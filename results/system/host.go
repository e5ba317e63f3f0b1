package system

import (
	"fmt"
	"slices"
	"strings"
)

// Limits are the effective limits of a process's cgroup and its visible
// ancestors. Zero means no limit.
type Limits struct {
	Version int `json:"cgroup_version"` // 1 or 2
	// CPUs is the lowest quota, in processors.
	CPUs   float64   `json:"cpus,omitempty"`
	Memory int64     `json:"memory,omitempty"` // the lowest hard limit, in bytes
	IO     []IOLimit `json:"io,omitempty"`
}

// IOLimit is a cgroup's IOPS and bytes-per-second limit on a device. Zero means no limit.
type IOLimit struct {
	Device     string `json:"device"` // major:minor of a whole disk
	Name       string `json:"name,omitempty"`
	ReadBytes  int64  `json:"read_bytes,omitempty"`
	WriteBytes int64  `json:"write_bytes,omitempty"`
	Reads      int64  `json:"reads,omitempty"`
	Writes     int64  `json:"writes,omitempty"`
}

// IOLimitOn returns the limit on a block device or partition, or nil if there is none.
func (l *Limits) IOLimitOn(device string) *IOLimit {
	if l == nil {
		return nil
	}
	i := slices.IndexFunc(l.IO, func(limit IOLimit) bool { return isOnDisk(device, limit.Name) })
	if i < 0 {
		return nil
	}
	return &l.IO[i]
}

// isOnDisk reports whether device is disk or one of its partitions, such as sda1 of sda or
// nvme0n1p2 of nvme0n1.
func isOnDisk(device, disk string) bool {
	const digits = "0123456789"
	number, same := strings.CutPrefix(device, disk)
	if same && number != "" && strings.TrimRight(disk, digits) != disk {
		number, same = strings.CutPrefix(number, "p")
	}
	return disk != "" && same && strings.Trim(number, digits) == ""
}

// String formats the limit like io.max of cgroup v2.
func (l IOLimit) String() string {
	text := l.Device
	for _, limit := range []struct {
		key string
		n   int64
	}{{"rbps", l.ReadBytes}, {"wbps", l.WriteBytes}, {"riops", l.Reads}, {"wiops", l.Writes}} {
		if limit.n > 0 {
			text += fmt.Sprintf(" %s=%d", limit.key, limit.n)
		}
	}
	return text
}
