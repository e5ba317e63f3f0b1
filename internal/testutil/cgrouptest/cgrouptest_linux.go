// Package cgrouptest limits the block I/O, the CPU time or the memory of processes, as a container runtime does. It needs
// root, and a program that calls faultfs.ServeIfChild.
package cgrouptest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"storebench/internal/faultfs"
	"storebench/internal/sys/linux"
)

// Throttle is a cgroup's I/O limit on one device. Zero means unlimited.
type Throttle struct {
	ReadIOPS, WriteIOPS           int64
	ReadBytesPerS, WriteBytesPerS int64
}

// cgroupRoot returns the hierarchy that has the block I/O controller: blkio in cgroup v1, io in v2.
func cgroupRoot() (dir string, v2 bool, err error) {
	const (
		v1     = "/sys/fs/cgroup/blkio"
		root   = "/sys/fs/cgroup"
		hybrid = "/sys/fs/cgroup/unified"
	)
	if _, err := os.Stat(filepath.Join(v1, "blkio.throttle.write_iops_device")); err == nil {
		return v1, false, nil
	}
	for _, dir := range []string{root, hybrid} {
		have, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
		if err == nil && strings.Contains(" "+strings.TrimSpace(string(have))+" ", " io ") {
			return dir, true, nil
		}
	}
	return "", false, errors.New("no cgroup controller for block I/O (blkio or io) is mounted")
}

var errNeedsRoot = errors.New("creating a cgroup requires root")

// CanThrottle returns an error if NewIOLimit is not supported here.
func CanThrottle() error {
	if os.Geteuid() != 0 {
		return errNeedsRoot
	}
	_, _, err := cgroupRoot()
	return err
}

// NewIOLimit creates a cgroup that throttles I/O to a device, such as loop3. Cgroup v1 throttles
// reads, direct writes and fsync, but not background writeback.
func NewIOLimit(device string, t Throttle) (*faultfs.Cgroup, error) {
	if err := CanThrottle(); err != nil {
		return nil, err
	}
	root, v2, err := cgroupRoot()
	if err != nil {
		return nil, err
	}
	dev, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "dev"))
	if err != nil {
		return nil, fmt.Errorf("device %s: %w", device, err)
	}
	number := strings.TrimSpace(string(dev))
	return newCgroup(root, func(dir string) error {
		if v2 {
			return limitV2(root, dir, number, t)
		}
		return limitV1(dir, number, t)
	})
}

// quotaPeriod is the period of a CPU quota in microseconds, as container runtimes set it.
const quotaPeriod = 100_000

// cpuV1 is the CPU controller of cgroup v1.
const cpuV1 = "/sys/fs/cgroup/cpu"

// NewCPUQuota creates a cgroup with a quota of the given number of CPUs.
func NewCPUQuota(processors float64) (*faultfs.Cgroup, error) {
	if os.Geteuid() != 0 {
		return nil, errNeedsRoot
	}
	const v2 = "/sys/fs/cgroup"
	if _, err := os.Stat(filepath.Join(cpuV1, "cpu.cfs_quota_us")); err == nil {
		return newCgroup(cpuV1, func(dir string) error { return SetCPUQuota(dir, processors) })
	}
	return newCgroup(v2, func(dir string) error {
		if err := writeControl(v2, "cgroup.subtree_control", "+cpu"); err != nil {
			return err
		}
		return SetCPUQuota(dir, processors)
	})
}

// SetCPUQuota changes the quota of the cgroup in dir.
func SetCPUQuota(dir string, processors float64) error {
	quota := int64(processors * quotaPeriod)
	if filepath.Dir(dir) == cpuV1 {
		return errors.Join(writeControl(dir, "cpu.cfs_period_us", strconv.Itoa(quotaPeriod)),
			writeControl(dir, "cpu.cfs_quota_us", strconv.FormatInt(quota, 10)))
	}
	return writeControl(dir, "cpu.max", fmt.Sprintf("%d %d", quota, quotaPeriod))
}

// NewMemoryLimit creates a cgroup whose processes and page cache may use the given bytes, without swap. In
// cgroup v1 it is a child of this process's own. Version 2 allows no limit below a cgroup that has processes.
func NewMemoryLimit(bytes int64) (*faultfs.Cgroup, error) {
	if os.Geteuid() != 0 {
		return nil, errNeedsRoot
	}
	groups, err := linux.Host.Cgroups()
	if err != nil {
		return nil, err
	}
	limit := strconv.FormatInt(bytes, 10)
	if groups.Version == 1 && len(groups.Memory) > 0 {
		return newCgroup(groups.Memory[0].Dir(), func(dir string) error {
			return errors.Join(writeControl(dir, "memory.limit_in_bytes", limit), writeControl(dir, "memory.swappiness", "0"))
		})
	}
	const root = "/sys/fs/cgroup"
	return newCgroup(root, func(dir string) error {
		if err := writeControl(root, "cgroup.subtree_control", "+memory"); err != nil {
			return err
		}
		_ = writeControl(dir, "memory.swap.max", "0") // a kernel without swap lacks the file
		return writeControl(dir, "memory.max", limit)
	})
}

// newCgroup creates a cgroup under root, and calls limit with its directory.
func newCgroup(root string, limit func(dir string) error) (*faultfs.Cgroup, error) {
	c, err := faultfs.NewCgroup(root)
	if err != nil {
		return nil, err
	}
	if err := limit(c.Dir()); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// limitV1 applies t in cgroup v1 to the device with the given major:minor number.
func limitV1(dir, number string, t Throttle) error {
	for name, limit := range map[string]int64{
		"read_iops_device":  t.ReadIOPS,
		"write_iops_device": t.WriteIOPS,
		"read_bps_device":   t.ReadBytesPerS,
		"write_bps_device":  t.WriteBytesPerS,
	} {
		if limit == 0 {
			continue
		}
		if err := writeControl(dir, "blkio.throttle."+name, fmt.Sprintf("%s %d", number, limit)); err != nil {
			return err
		}
	}
	return nil
}

// limitV2 applies t in cgroup v2 to the device with the given major:minor number.
func limitV2(root, dir, number string, t Throttle) error {
	if err := writeControl(root, "cgroup.subtree_control", "+io"); err != nil {
		return err
	}
	line := number
	for _, l := range []struct {
		name  string
		limit int64
	}{
		{"riops", t.ReadIOPS}, {"wiops", t.WriteIOPS}, {"rbps", t.ReadBytesPerS}, {"wbps", t.WriteBytesPerS},
	} {
		if l.limit != 0 {
			line += fmt.Sprintf(" %s=%d", l.name, l.limit)
		}
	}
	return writeControl(dir, "io.max", line)
}

// writeControl writes text to a control file of the cgroup in dir.
func writeControl(dir, name, text string) error {
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0); err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	return nil
}
