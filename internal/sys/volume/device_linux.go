package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"storebench/internal/results/system"
	"storebench/internal/sys/linux"
)

// sectorSize is the unit of sizes in sysfs, whatever the block size of the device.
const sectorSize = 512

// deviceNumber is a block device's major and minor number.
type deviceNumber struct{ major, minor uint32 }

func (n deviceNumber) String() string { return fmt.Sprintf("%d:%d", n.major, n.minor) }

// kernel holds the mount points of procfs and sysfs.
type kernel struct{ proc, sys string }

var hostKernel = kernel{"/proc", "/sys"}

// describe returns the properties of a block device. Those hidden in a container are left empty.
func (k kernel) describe(n deviceNumber) system.Device {
	device := system.Device{Number: n.String(), Name: k.diskstatsName(n)}
	dir, err := filepath.EvalSymlinks(filepath.Join(k.sys, "dev/block", n.String()))
	if err != nil {
		device.Disk = device.Name
		return device
	}
	if device.Name == "" {
		device.Name = kernelName(dir)
	}
	// A partition's directory is inside its disk's.
	if _, err := os.Stat(filepath.Join(dir, "partition")); err == nil {
		dir = filepath.Dir(dir)
	}
	device.Disk = kernelName(dir)
	device.Kind = deviceKind(dir)
	device.Model = deviceModel(dir)
	device.DiskSize = readNumber(filepath.Join(dir, "size")) * sectorSize
	addQueue(&device, filepath.Join(dir, "queue"))
	return device
}

// addQueue fills in d from dir, the device's queue directory in sysfs.
func addQueue(d *system.Device, dir string) {
	d.Rotational = readFlag(filepath.Join(dir, "rotational"))
	d.FUA = readFlag(filepath.Join(dir, "fua"))
	d.WriteCache = linux.ReadString(filepath.Join(dir, "write_cache"))
	schedulers := linux.ReadString(filepath.Join(dir, "scheduler"))
	d.Scheduler = selectedOption(schedulers)
	// Before Linux 6.5, a device without a queue shows nr_requests too. Only a real queue has a choice of schedulers.
	if d.Scheduler != schedulers {
		d.QueueDepth = readNumber(filepath.Join(dir, "nr_requests"))
	}
	d.MaxRequest = readNumber(filepath.Join(dir, "max_sectors_kb")) << 10
	d.ThrottlesWriteback = readNumber(filepath.Join(dir, "wbt_lat_usec")) > 0
	d.LogicalBlock = readNumber(filepath.Join(dir, "logical_block_size"))
	d.PhysicalBlock = readNumber(filepath.Join(dir, "physical_block_size"))
}

// readFlag returns nil unless the file contains 0 or 1.
func readFlag(path string) *bool {
	switch linux.ReadString(path) {
	case "1":
		return new(true)
	case "0":
		return new(false)
	}
	return nil
}

// readNumber returns 0 unless the file contains a number.
func readNumber(path string) int64 {
	n, err := strconv.ParseInt(linux.ReadString(path), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// selectedOption returns the bracketed word in a line such as "none [mq-deadline]".
func selectedOption(line string) string {
	_, rest, ok := strings.Cut(line, "[")
	word, _, closed := strings.Cut(rest, "]")
	if ok && closed {
		return word
	}
	return line
}

// kernelName returns the device name for a sysfs directory, in which "!" stands for "/".
func kernelName(dir string) string {
	return strings.ReplaceAll(filepath.Base(dir), "!", "/")
}

// sysDir returns the sysfs directory of a whole disk.
func (k kernel) sysDir(disk string) string {
	return filepath.Join(k.sys, "block", strings.ReplaceAll(disk, "/", "!"))
}

// numberOf returns the number of a device by its name in /sys.
func (k kernel) numberOf(name string) (deviceNumber, bool) {
	var n deviceNumber
	_, err := fmt.Sscanf(linux.ReadString(filepath.Join(k.sys, "class/block", name, "dev")), "%d:%d", &n.major, &n.minor)
	return n, err == nil
}

// diskstatsName returns the device's name in /proc/diskstats, or "".
func (k kernel) diskstatsName(n deviceNumber) string {
	for line := range strings.Lines(linux.ReadString(filepath.Join(k.proc, "diskstats"))) {
		fields := strings.Fields(line)
		if len(fields) > 2 && fields[0]+":"+fields[1] == n.String() {
			return fields[2]
		}
	}
	return ""
}
